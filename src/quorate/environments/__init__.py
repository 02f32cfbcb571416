"""The Python packages of a release of OpenStack that Debian doesn't have, on the operator's machine.

lock        the version and the hashes of each package; Quorate's own locks are the files `RELEASE.lock`
projects    what each project of a release needs, and what comes from Debian
contents    the packages that one host needs
resolving   makes a new lock: renewed, or with a pinned package
collecting  downloads the packages once, and packs them for the hosts
uv          runs the resolver and installer
"""
