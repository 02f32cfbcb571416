"""Steps for the system of one host.

users        owners of replicated data, with the same numbers on all hosts of a volume
packages     Debian packages, installed without starting services
environment  the Python packages of a release that Debian doesn't have
patch_targets
             whether packages have what the patches need
clocks       time synchronisation, and warnings about clocks
programs     the package with Quorate's own programs
files        configuration files and secrets
own_settings tests the site's own settings with the installed services
interfaces   the hosts' interfaces to provider networks
paths        verifies the MTU of its networks, and DNS names
units        systemd units: enabled, started, restarted
hypervisors  whether a host can be a compute node of this cloud
"""
