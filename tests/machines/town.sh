# shellcheck shell=bash
# A town for the scripts beside it: three districts with long lines between them, and machines in them. A machine is a set of namespaces with its
# own name, addresses, processes and disks, and its own layer over /etc, /usr and /var: what is installed there is installed nowhere else.
#
#   n1 n4 office ─ d1 ─┐
#          n2 n5 ─ d2 ─┼─ delay and loss: netem, or switch.c where the kernel has none
#          n3 n6 ─ d3 ─┘

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
town=$(mktemp -d /tmp/strongroom-town.XXXXXX)
chmod 755 "$town"
cp "$here/systemctl" "$here/typist.py" "$town/"
passphrase="correct horse battery staple"
declare -A first_process

say() { printf '%5ds  %s\n' "$SECONDS" "$*" >&3; }
fail() { say "FAILED: $*"; exit 1; }
# What commands print and say goes to a file, whose end is shown after a failure.
exec 3>&1 >> "$town/told" 2>&1 < /dev/null

end() {
    if [ "$?" != 0 ]; then tail -n 25 "$town/told" >&3; fi
    # A machine ends with its first process.
    kill -KILL "${first_process[@]}" || true
    if [ -n "${KEEP:-}" ]; then say "kept: $town"; else sleep 1 && rm -rf "$town"; fi
}
trap end EXIT
trap 'exit 1' INT TERM

lay_lines() {
    local district
    ip link add core up type bridge
    has_netem=$(if tc qdisc add dev lo root netem delay 0ms; then echo yes; fi)
    for district in d1 d2 d3; do
        ip link add "$district" up type bridge mcast_snooping 0
        if [ "$has_netem" ]; then
            ip link add "line-$district" type veth peer name "core-$district"
            ip link set "core-$district" master core up
        else
            ip tuntap add "line-$district" mode tap
        fi
        ip link set "line-$district" master "$district" txqueuelen 30000 up
    done
    if [ ! "$has_netem" ]; then
        cc -O2 -Wall -Wextra -o "$town/switch" "$here/switch.c"
        # Wires do not wait for a processor.
        exec 4> >(exec nice -n -10 "$town/switch" line-d1 line-d2 line-d3)
    fi
}

# lines MILLISECONDS LOST_OF_A_THOUSAND, each way between any two districts.
lines() {
    local district
    if [ ! "$has_netem" ]; then echo "$1 $2" >&4 && return; fi
    for district in d1 d2 d3; do
        tc qdisc replace dev "line-$district" root netem limit 30000 delay "$1ms" loss "$(($2 / 10)).$(($2 % 10))%"
    done
}

# The name of n6 has an IPv6 address and no other, where the kernel knows IPv6.
hosts() {
    local number
    echo "127.0.0.1 localhost $1"
    echo "10.77.0.100 office.example.org"
    for number in 1 2 3 4 5 7 8; do echo "10.77.0.$number n$number.example.org"; done
    echo "10.77.0.9 a.jlzx.example"
    if [ -e /proc/net/if_inet6 ]; then echo "fd77::6 n6.example.org"; else echo "10.77.0.6 n6.example.org"; fi
}

# machine NAME DISTRICT NUMBER
machine() {
    local own=$town/machines/$1 folder
    mkdir -p "$own"/{etc,usr,var}{,.work} "$own/srv"
    # Its first process says its number, and then only waits for those that end.
    # shellcheck disable=SC2016
    read -r "first_process[$1]" < <(unshare --mount --net --uts --pid --fork \
        bash -c 'read -r pid _ < /proc/self/stat; echo "$pid"; while :; do sleep 1d; done')
    at "$1" mount -t proc proc /proc
    for folder in etc usr var; do
        at "$1" mount -t overlay -o "lowerdir=/$folder,upperdir=$own/$folder,workdir=$own/$folder.work" overlay "/$folder"
    done
    for folder in /run /var/lib/apt/lists; do at "$1" mount -t tmpfs tmpfs "$folder"; done
    at "$1" mount --bind "$own/srv" /srv
    # Neither a node of the host nor its index of manual pages.
    at "$1" rm -rf /var/lib/strongroom /var/lib/man-db/auto-update
    if getent passwd strongroom; then at "$1" sh -c "dpkg --purge strongroom && userdel strongroom"; fi
    at "$1" install "$town/systemctl" /usr/local/bin/
    at "$1" hostname "$1"
    hosts "$1" | at "$1" tee /etc/hosts > /dev/null
    ip link add "$1" master "$2" up type veth peer name cable netns "${first_process[$1]}"
    at "$1" ip address add "10.77.0.$3/24" dev cable
    if [ -e /proc/net/if_inet6 ]; then at "$1" ip address add "fd77::$3/64" dev cable nodad; fi
    at "$1" ip link set cable up
    at "$1" ip link set lo up
}

# at WHO COMMAND...: as the administrator of a machine, or as a person in the office, in the folder $town/WHO.
at() {
    mkdir -p "$town/$1"
    nsenter --target "${first_process[$1]:-${first_process[office]}}" --mount --net --uts --pid env -i -C "$town/$1" HOME="$town/$1" \
        PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin LANG=C.UTF-8 STICK="$town/stick" SAFE="$town/safe" \
        STRONGROOM_KEY_PASSPHRASE_FILE="${key_passphrase_file:-}" "${@:2}"
}

# typed WHO TEXT: the same at a terminal, where questions are answered.
typed() {
    echo "$1\$ $2"
    if [ -z "$2" ] || ! key_passphrase_file='' at "$1" python3 "$town/typist.py" "$passphrase" bash -ec "$2"; then fail "$1: $2"; fi
}

# carry FROM FILE TO
carry() { install -D -m 644 -t "$town/$3" "$town/$1/$2"; }

# block PAGE HEADING NUMBER [LANGUAGE]: the commands of that block below a heading.
block() {
    awk -v heading="$2" -v wanted="$3" -v language="${4:-sh}" '$0 == heading { below = 1 } /^```$/ { inside = 0 } inside && count == wanted
        below && $0 == "```" language { inside = 1; count++ }' "$here/../../$1"
}

# await WHAT COMMAND...
await() {
    local deadline=$((SECONDS + 300))
    until "${@:2}"; do
        [ "$SECONDS" -lt "$deadline" ] || fail "$1 did not come about"
        sleep 2
    done
}

# A field of the JSON on the input, the first of its name.
value() { sed -n "s/^ *\"$1\": \"\\?\\([^\",]*\\)\"\\?,\\?\$/\\1/p" | sed -n 1p; }
