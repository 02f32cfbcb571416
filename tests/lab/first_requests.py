"""Sends many requests to new processes of an API, all at once, and prints their statuses; a program for a node.

Its arguments are the API's unit, a URL and a token. The requests wait at the socket while uWSGI has no processes.
"""

import http.client
import os
import signal
import subprocess
import sys
import urllib.parse

if __name__ == "__main__":
    unit, url, token = sys.argv[1], urllib.parse.urlsplit(sys.argv[2]), sys.argv[3]
    master = int(subprocess.check_output(["systemctl", "show", "--value", "--property=MainPID", unit]))
    connections = [http.client.HTTPConnection(url.netloc, timeout=100) for _ in range(24)]
    os.kill(master, signal.SIGSTOP)
    try:
        subprocess.run(["pkill", "-KILL", f"--parent={master}"], check=True)
        while not subprocess.call(["pgrep", "--runstates=R,S,D", f"--parent={master}"], stdout=subprocess.DEVNULL):
            pass
        for connection in connections:
            connection.request("GET", url.path, headers={"X-Auth-Token": token})
    finally:
        os.kill(master, signal.SIGCONT)
    for connection in connections:
        try:
            print(connection.getresponse().status)
        except OSError as error:
            print(type(error).__name__)
