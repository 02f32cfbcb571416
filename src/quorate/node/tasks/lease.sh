#!/bin/sh
# lease.sh take|release FILE KEY SECONDS HOLDER
#
# Takes, renews or releases this node's part of the cluster's lock (`quorate.hosts.lease`). If another key has it, the
# exit status is 75, and the output names its holder. A new host has no Python yet.
set -eu
action=$1 file=$2 key=$3 seconds=$4 holder=$5
umask 077
exec 9>>"$file"
flock 9
read -r now _ </proc/uptime # the wall clock can be set
now=${now%.*}
if read -r other end who <"$file" && [ "$other" != "$key" ] && [ "$end" -gt "$now" ]; then
    printf '%s\n' "$who"
    exit 75
fi
if [ "$action" = take ]; then
    printf '%s %s %s\n' "$key" $((now + seconds)) "$holder"
fi >"$file"
