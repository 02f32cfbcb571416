#!/bin/busybox sh
# Prints the numbers of all blocks that `writer.sh` has written to $VOLUME, in any order. They come from the disk, not from
# the kernel's memory. The web server sets GATEWAY_INTERFACE, and needs a header.
[ -n "$GATEWAY_INTERFACE" ] && printf 'Content-Type: text/plain\r\n\r\n'
dd if="$VOLUME" bs=64k count=64 iflag=direct 2>/dev/null | tr -d '\0 '
