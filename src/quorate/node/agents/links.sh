#!/bin/sh
# Resource agent `ocf:quorate:links`: monitors the watcher of links.py, which has all other actions and the reasons.
#
# A monitor starts no program. The watcher sets the modification time of its file to the moment until which it counts as
# working. The entry of this shell in /proc is as old as the shell itself.

watcher=${HA_RSCTMP:-/run/resource-agents}/quorate-links-$OCF_RESOURCE_INSTANCE.watcher

# A probe has the interval 0, and with Pacemaker 3.0 none.
if [ "$1" = monitor ] && [ "${OCF_RESKEY_CRM_meta_interval:-0}" != 0 ] && [ "$watcher" -nt "/proc/$$" ]; then
    exit 0
fi
exec /usr/bin/python3 -IS "$0.py" "$@"
