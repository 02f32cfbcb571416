#!/bin/busybox sh
# writer.sh STATUS: writes a numbered block to $VOLUME every second, and the last number that is on the disk to the file
# STATUS. The blocks are in a ring of 2 MiB. After a restart it continues with the next number in a second ring,
# and so on in turn. So a number is on the disk twice if the earlier writer still ran.
status=$1
ring=4096
number=0 start=0 failed=0
for half in 0 1; do
    last=$(dd if="$VOLUME" bs=2M skip=$half count=1 2>/dev/null | tr -d '\0 ' | sort -n | tail -n 1)
    [ "${last:-0}" -le "$number" ] || number=$last start=$(((1 - half) * ring))
done

while :; do
    printf '{"written": %d, "failed": %d}\n' "$number" "$failed" >"$status.new"
    mv "$status.new" "$status"
    sleep 1
    next=$((number + 1))
    if printf '%-511d\n' "$next" | dd of="$VOLUME" bs=512 seek=$((start + next % ring)) conv=notrunc,fsync 2>/dev/null; then
        number=$next
    else
        failed=$((failed + 1))
    fi
done
