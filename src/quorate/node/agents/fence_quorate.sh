#!/bin/sh
# The fence agent fence_ipmilan, except that a reboot begins at once, and is complete as soon as the node is off.
#
# fence_ipmilan opens a session with the BMC for each question, which takes a slow BMC about five seconds. So this agent
# uses a single one: it asks for the state, sends "off", and waits for "off". A node that was off before needs no wait,
# and the agent doesn't wait for the end of the session. If that fails, fence_ipmilan does it in its own way.
#
# For a reboot, fence_ipmilan also waits until the node is on again. Pacemaker starts no service elsewhere in the
# meantime, although it could: a slow BMC needs seconds for that, and a node with a dead power supply never comes on. So
# this agent switches the node on in the background, and repeats that for five minutes if the BMC is slow or unreachable.
# The journal has the result. A later "off" from this host ends these attempts; one from another host can't.
#
# Pacemaker writes the options to the standard input, a line each (FenceAgentAPI.md in fence-agents).

agent=/usr/sbin/fence_ipmilan

# Sets `options` to all of them, and a variable for each that this agent needs.
read_options() {
    options='' action='' ip='' username='' cipher='' power_timeout='' power_wait='' ipmitool=''
    while IFS= read -r line || [ "$line" ]; do
        options="$options$line
"
        case $line in
            action=*) action=${line#*=} ;;
            ip=*) ip=${line#*=} ;;
            username=*) username=${line#*=} ;;
            cipher=*) cipher=${line#*=} ;;
            power_timeout=*) power_timeout=${line#*=} ;;
            power_wait=*) power_wait=${line#*=} ;;
            ipmitool_path=*) ipmitool=${line#*=} ;;
        esac
    done
}

# Prints a line as soon as the node is off.
switch_off_at_once() {
    # ipmitool repeats a message after a second, which makes a slow BMC twice as slow. After two, as in fence_ipmilan:
    set -- -I lanplus -N 2 -H "$ip" -U "$username"
    [ -z "$cipher" ] || set -- "$@" -C "$cipher"
    folder=$(mktemp -d) && mkfifo "$folder/commands" && exec 3<>"$folder/commands" && rm -r "$folder" || return
    printf 'chassis power %s\n' status off >&3
    timeout "$power_timeout" "$ipmitool" "$@" shell <&3 2>&1 | {
        is_off=false is_switching=false
        while read -r line; do
            case $line in
                *'ipmitool>'*) continue ;; # the command itself
                'Chassis Power is off') is_off=true && echo exit && echo off >&4 && continue ;;
                'Chassis Power is on')
                    $is_switching || continue # "off" is the next command
                    sleep 1
                    ;;
                # The answer to "off". A BMC may report a wrong state right after the change.
                *)
                    $is_off && continue
                    is_switching=true
                    sleep "$power_wait"
                    ;;
            esac
            echo chassis power status
        done 4>&1 >&3
        $is_off
    }
}

switch() {
    printf %s "$options" | sed "s/^action=.*/action=$1/" | "$agent"
}

# Has a lock during the attempt, so that "off" can't overtake it.
switch_on_unless_off() {
    flock 9 && [ -e "$wanted" ] || return 0
    switch on
} 9>"$wanted.lock"

switch_on() {
    end=$(($(date +%s) + 300))
    until switch_on_unless_off; do
        if [ "$(date +%s)" -ge "$end" ]; then
            echo "The node couldn't be switched on. It stays off until somebody switches it on."
            return
        fi
        sleep 5
    done 2>&1 | logger --tag fence_quorate
}

[ $# -eq 0 ] || exec "$agent" "$@"
read_options
wanted=/run/quorate-switch-on-$ip
if [ "$action" = off ]; then
    rm -f "$wanted"
    flock --wait "${power_timeout:-20}" "$wanted.lock" true
    (switch_off_at_once 2>/dev/null &) | read -r _ && exit
fi
if [ "$action" != reboot ]; then
    printf %s "$options" | "$agent"
    exit
fi
touch "$wanted"
# What goes on in the background doesn't have the agent's output, because Pacemaker reads that until its end.
({ switch_off_at_once && switch_on; } 2>/dev/null &) | read -r _ && exit
switch off || exit
switch_on >/dev/null 2>&1 &
