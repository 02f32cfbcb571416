#!/bin/sh
# Resource agent `ocf:quorate:backing-disk`: the monitor of backing_disk.py, which has all other actions and the reasons.
#
# Nearly always, no request waits for the disk. To find that, a monitor starts no program.

observed=${HA_RSCTMP:-/run/resource-agents}/quorate-backing-disk-$OCF_RESOURCE_INSTANCE # empty: no request waited

# Whether the volume has no request of applications (`ap`), or none for its disk (`lo`).
is_idle() {
    while read -r minor _; do
        if [ "$minor" = "${OCF_RESKEY_minor:-0}:" ]; then
            read -r counters
            case " $counters " in
                *" ap:0 "* | *" lo:0 "*) return 0 ;;
            esac
        fi
    done </proc/drbd
    return 1
}

# A probe has the interval 0, and with Pacemaker 3.0 none.
if [ "$1" = monitor ] && [ "${OCF_RESKEY_CRM_meta_interval:-0}" != 0 ]; then
    [ -e "$observed" ] && [ ! -s "$observed" ] && is_idle && exit 0
fi
exec /usr/bin/python3 -IS "${0%/*}/backing_disk.py" "$@"
