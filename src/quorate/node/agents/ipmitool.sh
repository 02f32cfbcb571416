#!/bin/sh
# Runs ipmitool with the password in /etc/quorate/bmc/ADDRESS, where ADDRESS is the argument of -H.
#
# fence_ipmilan would pass the password as -P PASSWORD, and every process on a host can read the arguments of others. So
# it has no password and passes -P '', which this script removes. A shell script, because fencing runs it up to five
# times, and Python takes longer to start.

previous='' address=''
for word do
    shift
    case $previous in
        -H) address=$word ;;
        -P) previous='' && continue ;;
    esac
    previous=$word
    [ "$word" = -P ] || set -- "$@" "$word"
done

case $address in
    '' | *[!0-9A-Za-z.:-]* | .*)
        echo "-H needs the address of a BMC, not '$address'" >&2
        exit 2
        ;;
esac
exec /usr/bin/ipmitool -f "/etc/quorate/bmc/$address" "$@"
