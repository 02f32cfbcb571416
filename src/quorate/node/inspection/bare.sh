# The basic facts of a host that may have no Python, as in `host.py`. The arguments are devices. Changes nothing.
# `quorate.hosts.bare` provides `row`.

row hostname "$(uname -n)"
(. /etc/os-release && row release "$ID" "$VERSION_ID" "$PRETTY_NAME")
for path in / /usr /var; do
    row free "$path" "$(stat -L -c %d "$path")" "$(($(stat -f -c '%a * %S' "$path")))"
done
row interfaces "$(ip -json -details address show)"
modules=/lib/modules/$(uname -r)
if [ -d /sys/module/drbd ] || grep -Eqs '(^|/)drbd\.ko' "$modules/modules.dep" "$modules/modules.builtin"; then
    row drbd "$(sed -n 's/^version: \([^ ]*\).*/\1/p' /proc/drbd)"
fi

edge=1048576
for path; do
    real=$(readlink -e -- "$path") || continue
    row "$path real" "$real"
    [ -b "$real" ] || continue
    name=${real##*/}
    sys=/sys/class/block/$name
    bytes=$(($(cat "$sys/size" || echo 0) * 512))
    signature=$(timeout 10 blkid --probe --output export "$real")
    probed=$?
    row "$path block" "$bytes" "$(cat "$sys/ro")" "$probed"
    for key in TYPE PTTYPE LABEL UUID; do
        row "$path signature" "$key" "$(printf '%s\n' "$signature" | sed -n "s/^$key=//p")"
    done
    row "$path mounted" "$(findmnt --raw --noheadings --output TARGET --source "$real")"
    row "$path holders" "$(ls "$sys/holders")"
    row "$path partitions" "$(cd "$sys" && ls -d "$name"*)"
    if timeout 10 cmp -s -n $edge "$real" /dev/zero && timeout 10 cmp -s -n $edge -i $((bytes - edge)):0 "$real" /dev/zero; then
        row "$path zero"
    fi
done
