#!/bin/busybox sh
# The first process of the guest. It never ends, because the kernel would panic.
/bin/busybox --install -s /bin
# The first disk is that of the image, and the second one the volume.
export PATH=/bin VOLUME=/dev/vdb
mount -t proc proc /proc
mount -t sysfs sysfs /sys
mount -t devtmpfs dev /dev
exec </dev/console >/dev/console 2>&1
for module in /modules/*; do insmod "$module"; done

# Nova waits for minutes if a server ignores its power button.
for device in /sys/class/input/event*; do
    if [ "$(cat "$device/device/name")" = "Power Button" ]; then
        (dd if="/dev/input/${device##*/}" of=/dev/null bs=24 count=1 && poweroff -f) &
    fi
done

# The config drive has the server's data, so no metadata server is needed.
if mount -t iso9660 -o ro /dev/sr0 /config; then
    hostname "$(sed 's/.*"hostname": "\([^"]*\)".*/\1/' /config/openstack/latest/meta_data.json)"
fi
ip link set lo up
udhcpc -b -i eth0 -s /lease.sh -O mtu

httpd -h /www -c /httpd.conf
echo "$(hostname) is ready"
if [ -e "$VOLUME" ]; then /writer.sh /www/status.json; else echo "{}" >/www/status.json; fi
while :; do sleep 3600; done
