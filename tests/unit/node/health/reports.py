"""The settings of the reference cloud, and the reports of its hosts while all is well."""

from pathlib import Path

from quorate.design import health
from quorate.node.health import model
from quorate.site import Site

SITE = Site.open(Path(__file__).parents[4] / "examples/cloud-ceph.yaml")
SETTINGS = {name: health.settings_of(SITE.design, name) for name in SITE.design.all_hosts}
GATEWAYS, ROUTER = ("cmp1", "cmp2", "ctl3"), "198.19.0.1"


def result(value=None, state="ok", seconds=1000, detail=""):
    return {"state": state, "value": value, "seconds": seconds, "detail": detail}


def tunnels(host, up=2, down=(), answered=True):
    ids = {name: SETTINGS["ctl1"]["hosts"][name]["chassis"] for name in GATEWAYS if name != host}
    return result({"up": up, "down": [ids[each] for each in down], "asked": [*ids.values()], "answered": answered})


def healthy():
    found = {}
    for host, own in SETTINGS.items():
        checks = {"root": result()} | {f"store {use}": result() for use in own["stores"]}
        checks |= {"tunnels": tunnels(host), "chassis": result(True)} if own["is_chassis"] else {}
        checks |= {"backends": result(dict.fromkeys(own["backends"], True))} if "backends" in own else {}
        uplink = {"nic": "ext0", "carrier": True, "routers": {ROUTER: 100}, "seen": [ROUTER]}
        found[host] = {
            "checks": checks,
            "uplinks": dict.fromkeys(own["uplinks"], uplink),
            "links": dict.fromkeys(own["addresses"], True),
            "servers": int(host == "cmp1"),
            "standby": False,
        }
    return found


def conditions(reports):
    return [*model.conditions(SETTINGS["ctl1"], reports, SETTINGS)]


def faults(reports):
    """Each as `KIND HOST STATE`, with `local`."""
    found = (each for each in conditions(reports) if each.state != "healthy")
    return {" ".join(filter(None, (each.kind, each.host, each.state, "local" * each.is_local))) for each in found}
