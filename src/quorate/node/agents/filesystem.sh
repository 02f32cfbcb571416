#!/bin/sh
# Resource agent `ocf:quorate:filesystem`: a local file system on a device that only one node can use at a time.
#
# An action starts one or two programs. ocf:heartbeat:Filesystem starts dozens, which lengthens each failover.
#
# - A start runs no fsck(8): the mount replays the journal.
# - A stop unmounts the device wherever it is mounted on this node. Until that succeeds, the processes that use it get
#   SIGTERM, and after five seconds SIGKILL. Pacemaker fences the node if the stop exceeds its time-out.
# - If the resource has a program in /usr/lib/quorate/before-stop, a stop runs that first. Its argument is the name of a
#   file that it may create, and that the stop removes at its end.

device=$OCF_RESKEY_device
directory=$OCF_RESKEY_directory
type=$OCF_RESKEY_fstype
options=${OCF_RESKEY_options:-defaults}
before_stop=/usr/lib/quorate/before-stop/$OCF_RESOURCE_INSTANCE
leaving=/run/quorate-leaving-$OCF_RESOURCE_INSTANCE

SUCCESS=0 ERR_GENERIC=1 ERR_UNIMPLEMENTED=3 ERR_INSTALLED=5 ERR_CONFIGURED=6 NOT_RUNNING=7

start() {
    validate
    [ ! -e "$leaving" ] || rm "$leaving" # of an interrupted stop
    is_mounted --mountpoint "$directory" && return
    [ -d "$directory" ] || mkdir --parents "$directory" || fail "$directory can't be created"
    why=$(mount --types "$type" --options "$options" "$device" "$directory" 2>&1) || fail "$why"
}

stop() {
    since='' signal=TERM
    [ ! -x "$before_stop" ] || ! is_mounted || "$before_stop" "$leaving"
    while is_mounted; do
        why=$(umount --all-targets --recursive "$device" 2>&1) && continue
        now=$(date +%s)
        [ "$since" ] || echo "$why; ending the processes that use it" >&2
        [ $((now - ${since:=$now})) -lt 5 ] || signal=KILL
        # With --ismountpoint it does nothing if the directory isn't mounted. It would end all processes of the node.
        fuser --kill -$signal --ismountpoint --mount "$directory" >/dev/null 2>&1
        sleep 0.2
    done
    [ ! -e "$leaving" ] || rm "$leaving"
}

monitor() {
    is_mounted --mountpoint "$directory" || exit $NOT_RUNNING
}

validate() {
    for value in "$device" "$directory" "$type"; do
        [ "$value" ] || fail "device, directory and fstype are required" $ERR_CONFIGURED
    done
    for program in findmnt fuser; do
        command -v "$program" >/dev/null || fail "$program isn't installed on this host" $ERR_INSTALLED
    done
}

# Whether the device is mounted, with more options of findmnt(8). It reads the kernel's list, not the device.
is_mounted() {
    findmnt --source "$device" "$@" >/dev/null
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
<resource-agent name="filesystem" version="1.0">
  <version>1.1</version>
  <longdesc lang="en">Mounts a file system, and ends the processes that use it before it is unmounted</longdesc>
  <shortdesc lang="en">A local file system on a device that only one node can use at a time</shortdesc>
  <parameters>
    <parameter name="device" required="1" unique="1">
      <longdesc lang="en">The path of the block device</longdesc>
      <shortdesc lang="en">The path of the block device</shortdesc>
      <content type="string"/>
    </parameter>
    <parameter name="directory" required="1" unique="1">
      <longdesc lang="en">The mount point, which is created if it doesn't exist</longdesc>
      <shortdesc lang="en">The mount point</shortdesc>
      <content type="string"/>
    </parameter>
    <parameter name="fstype" required="1">
      <longdesc lang="en">The type of the file system, such as ext4</longdesc>
      <shortdesc lang="en">The type of the file system</shortdesc>
      <content type="string"/>
    </parameter>
    <parameter name="options">
      <longdesc lang="en">Mount options, separated by commas</longdesc>
      <shortdesc lang="en">Mount options</shortdesc>
      <content type="string" default="defaults"/>
    </parameter>
  </parameters>
  <actions>
    <action name="start" timeout="60s"/>
    <action name="stop" timeout="60s"/>
    <action name="monitor" timeout="60s" interval="20s"/>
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
