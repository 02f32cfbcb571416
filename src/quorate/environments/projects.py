"""What each project of a release needs, and what comes from Debian."""

from quorate.cluster.releases import GAZPACHO

PYTHON, MACHINE, LIBC = "3.13", "x86_64", "manylinux_2_40"
"""Of the hosts."""
DRIVERS = ("pymysql", "python-memcached", "pymemcache")
BUILD = "build"
"""In place of a project: the tools that make wheels of the few packages without one. No host gets them."""

REQUIREMENTS = {
    GAZPACHO: {
        "keystone": ("keystone~=29.0", "pyasn1-modules", *DRIVERS),
        "glance": ("glance~=32.0", "glance-store[s3,cinder,swift]", *DRIVERS),
        "placement": ("openstack-placement~=15.0", *DRIVERS),
        "nova": ("nova~=33.0", *DRIVERS),
        "neutron": ("neutron~=28.0", *DRIVERS),
        "cinder": ("cinder~=28.0", "six", *DRIVERS),
        "heat": ("openstack-heat~=26.0", *DRIVERS),
        "barbican": ("barbican~=22.0", *DRIVERS),
        "octavia": ("octavia~=18.0", "ovn-octavia-provider~=10.0", *DRIVERS),
        "horizon": ("horizon~=25.7.0", *DRIVERS),
        BUILD: ("setuptools", "wheel", "pbr", "hatchling", "hatch-vcs"),
    }
}
"""The ranges keep a renewal or a pin within the release."""
BY_DATE = ("certifi", "pytz", "tzdata")
"""These have no series with patch releases."""

_COMPILED = ("libvirtmod", "libvirtmod_qemu", "rados", "rbd", "_ldap", "ovs/_json")
FROM_DEBIAN = (
    *("libvirt.py", "libvirt_qemu.py", "MySQLdb", "ldap", "ldappool", "ldapurl.py", "ldif.py", "rtslib_fb"),
    *(f"{each}.cpython-{PYTHON.replace('.', '')}-{MACHINE}-linux-gnu.so" for each in _COMPILED),
)
"""Bindings of the host's own libraries. An environment links to them. Only Debian's rtslib saves the
iSCSI targets where a failover finds them.
"""
LEFT_OUT = (
    r"(?!.*/static/)(?!.*/octavia/tests/common/)(?!.*/glance_store/tests/\w+\.py).*/tests/"
    r"|.*/discovery_cache/documents/(?!storage\.)|.*\.po$|.*/site-packages/rtslib(_fb)?(/|\.py$)"
)
"""The paths that no host gets: tests, 90 MB that describe Google's APIs, sources of translations, and rtslib."""
NOT_COMPILED = (
    r"/cinder/volume/drivers/\w+/|/openstackclient/|/setuptools/"
    r"|/os_ken/services/|/openstack_dashboard/(test/|.*/tests\.py)|/(sqlalchemy|alembic|numpy)/(testing|f2py)/"
)
"""Large parts that no service loads with Quorate's settings. They also work without saved byte code."""
