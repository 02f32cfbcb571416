"""Entry points and patches of OpenStack's programs, which run in their Python. See docs/patches.md.

launchers        start the programs, with their patches
safety           rules that keep a server from running twice, and data from being lost
corrections      of upstream bugs, and of gaps in the handling of failures
savings          of time and memory
targets          how a patch declares and replaces upstream code
checking         compares those declarations with a host's files, and with its updates
dashboard_assets builds the static files that Horizon's wheel lacks
dashboard_uploads
                 a middleware that keeps uploads from filling the disk
database_plugin  lets the services wait for the database. It can't move: running services look it up by this name
"""
