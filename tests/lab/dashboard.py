"""Prints the dashboard's list of servers, and saves a screenshot; a program for the lab's network."""

import sys
from urllib.parse import urlsplit

import openstack

from . import chromium

if __name__ == "__main__":
    login = openstack.connect().auth
    with chromium.opened(f"https://{urlsplit(login['auth_url']).hostname}/project/instances/") as page:
        page.type("#id_username", login["username"])
        page.type("#id_password", login["password"])
        page.click("#loginBtn")
        print(page.wait("document.querySelector('#instances').innerText"))
        page.screenshot(sys.argv[1])
