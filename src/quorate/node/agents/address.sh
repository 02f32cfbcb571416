#!/bin/sh
# Resource agent `ocf:quorate:address`: an IPv4 address that moves with a service.
#
# Pacemaker runs a monitor for each address every few seconds, on nodes that may have no processor time to spare. So this
# agent starts ip(8) and the sender of ARP packets, and nothing else. ocf:heartbeat:IPaddr2 starts 30 programs for a
# monitor.
#
# - The address is added to the interface that is up and has an address in the same network.
# - An address on an interface that is down counts as missing. Pacemaker then moves it to another node.
# - Gratuitous ARP packets announce the address after a start, and again with each monitor. If another host has used the
#   address, clients and routers learn the right one in that time. They may otherwise keep a wrong entry for hours.
# - With `requires=quorum`, the last owner may not be fenced yet. A start then waits until no other host has the address.
#   Pacemaker doesn't pass that attribute to agents, so the list of these addresses comes from membership.json.
# - If the resource has a program in /usr/lib/quorate/before-stop, a stop runs that first. Its argument is the name of a
#   file that it may create. If it has, it is called again with `undo` when the address is gone.

ip=$OCF_RESKEY_ip
prefix=$OCF_RESKEY_cidr_netmask
send_arp=/usr/libexec/heartbeat/send_arp
sender=${HA_RSCTMP:-/run/resource-agents}/send_arp-$ip # the file with the pid of a sender that runs
before_stop=/usr/lib/quorate/before-stop/$OCF_RESOURCE_INSTANCE
leaving=/run/quorate-leaving-$OCF_RESOURCE_INSTANCE

SUCCESS=0 ERR_GENERIC=1 ERR_UNIMPLEMENTED=3 ERR_INSTALLED=5 ERR_CONFIGURED=6 NOT_RUNNING=7

start() {
    validate
    undo # after an interrupted stop
    find_interface up to "$ip/32"
    if [ -z "$interface" ]; then
        find_interface up to "$ip/$prefix"
        [ "$interface" ] || fail "no interface that is up has an address in the network of $ip/$prefix"
        ! grep -qsF "\"$ip/$prefix\"" /etc/quorate/membership.json || /usr/lib/quorate/await-vacancy "$interface" "$ip"
        why=$(ip address add "$ip/$prefix" broadcast + dev "$interface" 2>&1) || fail "ip address add: $why"
    fi
    announce 5
}

stop() {
    if [ -x "$before_stop" ] && find_interface up to "$ip/32" && [ "$interface" ]; then
        timeout 30 "$before_stop" "$leaving" # a stop that takes too long causes fencing
    fi
    # It would still announce the address when another node has it.
    if [ -e "$sender" ]; then
        read -r pid <"$sender" && kill "$pid"
    fi 2>/dev/null
    while find_interface to "$ip/32" && [ "$interface" ]; do
        why=$(ip address delete "$found" dev "$interface" 2>&1) || fail "ip address delete: $why"
    done
    undo
}

undo() {
    [ ! -e "$leaving" ] || "$before_stop" "$leaving" undo
}

monitor() {
    find_interface up to "$ip/32"
    [ "$interface" ] || exit $NOT_RUNNING
    announce 1
}

validate() {
    case $ip in
        '' | *[!0-9.]*) fail "ip: '$ip' is not an IPv4 address" $ERR_CONFIGURED ;;
    esac
    case $prefix in
        '' | *[!0-9]*) fail "cidr_netmask: '$prefix' is not the length of a prefix" $ERR_CONFIGURED ;;
    esac
    for program in ip "$send_arp"; do
        command -v "$program" >/dev/null || fail "$program isn't installed on this host" $ERR_INSTALLED
    done
}

# Sets `interface` and `found`, its address with the prefix, to the first ones that match. Both are empty without a match.
find_interface() {
    set -- $(ip -4 -oneline address show "$@") # 2: eth0    inet 10.20.0.100/24 brd 10.20.0.255 scope global ...
    interface=${2-} found=${4-}
}

# Sends this number of ARP announcements in the background, each as a request and as an answer.
announce() {
    "$send_arp" -i 200 -r "$1" -p "$sender" "$interface" "$ip" auto unused unused >/dev/null 2>&1 &
}

# Ends the action with a reason, which Pacemaker shows to operators, and an exit code.
fail() {
    echo "${OCF_EXIT_REASON_PREFIX:-ocf-exit-reason:}$1" >&2
    exit "${2:-$ERR_GENERIC}"
}

describe() {
    cat <<'END'
<?xml version="1.0"?>
<!DOCTYPE resource-agent SYSTEM "ra-api-1.dtd">
<resource-agent name="address" version="1.0">
  <version>1.1</version>
  <longdesc lang="en">Adds an IPv4 address to the interface with the same network, and announces it by ARP</longdesc>
  <shortdesc lang="en">An IPv4 address that moves with a service</shortdesc>
  <parameters>
    <parameter name="ip" required="1" unique="1">
      <longdesc lang="en">The IPv4 address</longdesc>
      <shortdesc lang="en">The IPv4 address</shortdesc>
      <content type="string"/>
    </parameter>
    <parameter name="cidr_netmask" required="1">
      <longdesc lang="en">The length of the network's prefix, such as 24</longdesc>
      <shortdesc lang="en">The length of the network's prefix</shortdesc>
      <content type="integer"/>
    </parameter>
  </parameters>
  <actions>
    <action name="start" timeout="20s"/>
    <action name="stop" timeout="20s"/>
    <action name="monitor" timeout="60s" interval="10s"/>
    <action name="validate-all" timeout="10s"/>
    <action name="meta-data" timeout="5s"/>
  </actions>
</resource-agent>
END
}

case $1 in
    start | stop | monitor) "$1" ;;
    validate-all) validate ;;
    meta-data) describe ;;
    *) echo "usage: $0 start|stop|monitor|validate-all|meta-data" >&2 && exit $ERR_UNIMPLEMENTED ;;
esac
exit $SUCCESS
