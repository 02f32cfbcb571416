# What `quorate discover` needs in addition to `bare.sh`. Changes nothing. `quorate.hosts.bare` provides `row`.

row connection "$SSH_CONNECTION"
row routes "$(ip -json -4 route show)"
row neighbours "$(ip -json -4 neighbour show)"
row bmc "$(timeout 15 ipmitool -I open lan print | sed -n 's/^IP Address  *: //p')"

seen=
for path in /dev/disk/by-id/* /dev/disk/by-partuuid/* /dev/disk/by-path/*; do
    real=$(readlink -e -- "$path") || continue
    case "$seen " in *" $real "*) continue ;; esac
    seen="$seen $real"
    row device "$path"
done
