#!/bin/sh
# The fence agent fence_ipmilan, except that a reboot begins at once, and is complete as soon as the node is off.
#
# fence_ipmilan opens a session with the BMC for each question, which takes a slow BMC about five seconds. So this agent
# uses a single one: it asks for the state, sends "off", and waits for "off". A node that was off before needs no wait. If
# that fails, fence_ipmilan does it in its own way.
#
# For a reboot, fence_ipmilan also waits until the node is on again. Pacemaker starts no service elsewhere in the
# meantime, although it could: a slow BMC needs seconds for that, and a node with a dead power supply never comes on. So
# this agent switches the node on in the background, and repeats that for five minutes if the BMC is slow or unreachable.
# The journal has the result.
#
# Pacemaker writes the options to the standard input, a line each (FenceAgentAPI.md in fence-agents).

agent=/usr/sbin/fence_ipmilan

value() {
    printf '%s\n' "$options" | sed -n "s/^$1=//p"
}

switch_off_at_once() {
    # ipmitool repeats a message after a second, which makes a slow BMC twice as slow. After two, as in fence_ipmilan:
    set -- -I lanplus -N 2 -H "$(value ip)" -U "$(value username)"
    cipher=$(value cipher)
    [ -z "$cipher" ] || set -- "$@" -C "$cipher"
    folder=$(mktemp -d) && mkfifo "$folder/commands" && exec 3<>"$folder/commands" && rm -r "$folder" || return
    printf 'chassis power %s\n' status off >&3
    timeout "$(value power_timeout)" "$(value ipmitool_path)" "$@" shell <&3 2>&1 | {
        is_off=false is_switching=false
        while read -r line; do
            case $line in
                *'ipmitool>'*) continue ;; # the command itself
                'Chassis Power is off') is_off=true && echo exit && continue ;;
                'Chassis Power is on')
                    $is_switching || continue # "off" is the next command
                    sleep 1
                    ;;
                # The answer to "off". A BMC may report a wrong state right after the change.
                *)
                    $is_off && continue
                    is_switching=true
                    sleep "$(value power_wait)"
                    ;;
            esac
            echo chassis power status
        done >&3
        $is_off
    }
}

switch() {
    printf '%s\n' "$options" | sed "s/^action=.*/action=$1/" | "$agent"
}

switch_on() {
    end=$(($(date +%s) + 300))
    until switch on; do
        if [ "$(date +%s)" -ge "$end" ]; then
            echo "The node couldn't be switched on. It stays off until somebody switches it on."
            return
        fi
        sleep 5
    done
}

[ $# -eq 0 ] || exec "$agent" "$@"
options=$(cat)
if ! printf '%s\n' "$options" | grep -qx 'action=reboot'; then
    printf '%s\n' "$options" | "$agent"
    exit
fi
switch_off_at_once || switch off || exit
# Without the agent's standard output, because Pacemaker reads that until its end.
(switch_on 2>&1 | logger --tag fence_quorate) >/dev/null 2>&1 &
