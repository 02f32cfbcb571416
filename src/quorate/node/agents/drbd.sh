#!/bin/sh
# Resource agent `ocf:quorate:drbd`: a replica of a DRBD 8.4 volume. ocf:linbit:drbd starts and stops it, and does all that
# isn't described here.
#
# - A monitor reads /proc/drbd and starts no program, unless the promotion score changes. The monitor of ocf:linbit:drbd
#   calls drbdsetup(8). That blocks while DRBD waits for the handler of any volume, such as `before-resync-source`, which
#   waits until the cluster has agreed. So monitors of healthy volumes timed out, and Pacemaker restarted their services.
# - The score says how good this node's data is, with the values of ocf:linbit:drbd. A later monitor repeats a change that
#   has failed. Every twelfth one sets the score in any case, as the cluster may have lost it. On a primary in sync it also
#   calls the `unfence-peer` handler, in case DRBD's own call after the resync has failed.
# - A promotion or demotion is one call of drbdadm(8). If that fails, ocf:linbit:drbd repeats it until it succeeds or times
#   out.

agent=/usr/lib/ocf/resource.d/linbit/drbd
resource=$OCF_RESKEY_drbd_resource
saved=${HA_RSCTMP:-/run/resource-agents}/quorate-drbd-$OCF_RESOURCE_INSTANCE # remaining monitors without a change, score

SUCCESS=0 ERR_GENERIC=1 PROMOTED=8
UNCHANGED=11
NO_CURRENT_DATA=17 # drbdadm's exit status, also if the `fence-peer` handler has refused the promotion

monitor() {
    read_state || return # ocf:linbit:drbd finds out why there is none
    left=0 score=''
    [ ! -e "$saved" ] || read -r left score <"$saved"
    rate
    if [ "${left:-0}" -gt 0 ] && [ "$found" = "$score" ]; then
        echo "$((left - 1)) $score" >"$saved"
    elif set_score "$found"; then
        echo "$UNCHANGED $found" >"$saved"
        [ "$roles $disks" != "ro:Primary/Secondary ds:UpToDate/UpToDate" ] || limited drbdadm unfence-peer "$resource"
    fi
    case $roles in
        ro:Primary/*) exit $PROMOTED ;;
        *) exit $SUCCESS ;;
    esac
}

# Sets `roles` and `disks` to the volume's words in /proc/drbd, such as ro:Primary/Secondary and ds:UpToDate/UpToDate.
read_state() {
    while read -r setting _ _ minor; do # device /dev/drbd0 minor 0;
        [ "$setting" != device ] || break
    done <"/etc/drbd.d/$resource.res"
    while read -r number _ roles disks _; do
        [ "$number" != "${minor%;}:" ] || break
    done </proc/drbd
    [ "$disks" ]
}

# Sets `found` to the promotion score for the volume's state; 0: none.
rate() {
    case "$roles $disks" in
        "ro:Primary/"*" ds:UpToDate/"*) found=10000 ;;
        *" ds:UpToDate/DUnknown") found=1000 ;; # the peer may have newer data
        *" ds:UpToDate/"*) found=10000 ;;
        *" ds:"*"/UpToDate") found=10 ;; # the data would come from the peer
        *" ds:Attaching/"* | *" ds:Negotiating/"* | *" ds:Failed/"*) found=${score:-0} ;; # for a moment
        *) found=0 ;;
    esac
}

set_score() {
    : >"$saved" # Pacemaker may kill this monitor after the change, before it has saved the new score
    if [ "$1" = 0 ]; then
        limited crm_attribute --promotion --lifetime reboot --quiet --delete
    else
        limited crm_attribute --promotion --lifetime reboot --quiet --update "$1"
    fi
}

# Runs a program, but not for so long that the monitor times out on a busy node.
limited() {
    timeout $((${OCF_RESKEY_CRM_meta_timeout:-60000} / 3000)) "$@" >/dev/null
}

promote() {
    drbdadm primary "$resource"
    case $? in
        0) exit $SUCCESS ;;
        "$NO_CURRENT_DATA")
            echo "${OCF_EXIT_REASON_PREFIX:-ocf-exit-reason:}this node has no access to current data" >&2
            sleep 10 # Pacemaker tries again at once
            exit $ERR_GENERIC
            ;;
    esac
}

demote() {
    drbdadm secondary "$resource" && exit $SUCCESS
}

case $1 in
    # A probe has the interval 0, and with Pacemaker 3.0 none.
    monitor) [ "${OCF_RESKEY_CRM_meta_interval:-0}" = 0 ] || monitor ;;
    promote | demote) "$1" ;;
esac
rm -f "$saved" # ocf:linbit:drbd changes the score, too
exec "$agent" "$@"
