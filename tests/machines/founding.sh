#!/bin/bash
# Founds a cluster as docs/operations.md says, on six machines that share nothing: network namespaces with addresses and names of their
# own, the program from the Debian package, each node as the user `strongroom`, and files that are carried by hand. Then a district
# is lost and comes back while a station writes, and a seventh machine joins.
#
# sudo tests/machines/founding.sh PACKAGE.deb    installs the package here; everything else is below /tmp and goes at the end
set -euo pipefail

package=$1
town=$(mktemp -d /tmp/strongroom-town.XXXXXX)
chmod 755 "$town"
machines=(n1 n2 n3 n4 n5 n6 n7)
here=$(cd "$(dirname "$0")/../.." && pwd)

say() { printf '%5ds  %s\n' "$SECONDS" "$*"; }
fail() { say "FAILED: $*"; exit 1; }

# One machine's command, as one user, with that machine's own /var/lib/strongroom and /srv.
on() {
    local machine=$1 user=$2
    shift 2
    ip netns exec "sr-$machine" sh -c 'mount --bind "$1/lib" /var/lib/strongroom && mount --bind "$1/srv" /srv && cd "$1" &&
        user=$2 && shift 2 && exec runuser -u "$user" -- "$@"' sh "$town/$machine" "$user" "$@"
}
# Somebody at their own machine, which is on the same network.
as() {
    local person=$1
    shift
    mkdir -p "$town/$person"
    (cd "$town/$person" && ip netns exec sr-town env -u STRONGROOM_CONTEXT HOME="$town/$person" LANG=C strongroom "$@" < /dev/null 2>> "$town/told")
}
value() { sed -n "s/^ *\"$1\": \"\\(.*\\)\",*\$/\\1/p" | head -n 1; }

end() {
    if [ "$?" != 0 ]; then tail -n 15 "$town/told"; fi
    for machine in "${machines[@]}"; do
        if [ -e "$town/$machine/lib/pid" ]; then kill -KILL "$(cat "$town/$machine/lib/pid")" 2> /dev/null || true; fi
        ip netns del "sr-$machine" 2> /dev/null || true
        rm -rf "/etc/netns/sr-$machine"
    done
    ip netns del sr-town 2> /dev/null || true
    rm -rf /etc/netns/sr-town
    if [ -z "${KEEP:-}" ]; then rm -rf "$town"; else echo "kept: $town"; fi
}
trap end EXIT

dpkg -i "$package" > /dev/null
say "$(strongroom --version) is installed"

# The network: a switch, and a cable from it to each machine.
hosts="127.0.0.1 localhost"
for number in "${!machines[@]}"; do hosts+=$'\n'"10.77.0.$((number + 1)) ${machines[$number]}.example.org"; done
ip netns add sr-town
ip -n sr-town link add switch type bridge
ip -n sr-town addr add 10.77.0.100/24 dev switch
ip -n sr-town link set switch up
ip -n sr-town link set lo up
mkdir -p /etc/netns/sr-town
echo "$hosts" > /etc/netns/sr-town/hosts
for number in "${!machines[@]}"; do
    machine=${machines[$number]}
    mkdir -p "/etc/netns/sr-$machine" "$town/$machine"/{lib,srv/a,srv/b}
    echo "$hosts" > "/etc/netns/sr-$machine/hosts"
    chown -R strongroom: "$town/$machine"
    chmod 700 "$town/$machine"/{lib,srv/a,srv/b}
    ip netns add "sr-$machine"
    ip -n "sr-$machine" link add cable type veth peer name "$machine" netns sr-town
    ip -n "sr-$machine" addr add "10.77.0.$((number + 1))/24" dev cable
    ip -n "sr-$machine" link set cable up
    ip -n "sr-$machine" link set lo up
    ip -n sr-town link set "$machine" master switch up
done

# 1. On each machine.
init() {
    on "$1" strongroom strongroom node init --district "$2" --address "$1.example.org" --disk /srv/a --disk /srv/b > "$town/$1.told"
    mkdir -p "$town/founder"
    cp "$town/$1/lib/node.request" "$town/founder/$1.request"
}
districts=(d1 d2 d3 d1 d2 d3 d1)
for number in 0 1 2 3 4 5; do init "${machines[$number]}" "${districts[$number]}"; done

# 2. The people, and 3. the founder.
for person in wang li chen; do
    as "$person" identity new "$person" > /dev/null
    cp "$(find "$town/$person" -name "$person.request")" "$town/founder/"
done
echo "correct horse battery staple" > "$town/founder/passphrase"
cp "$here/profiles/dev.toml" "$town/founder/"
fingerprint=$(as founder cluster create --profile dev.toml --security wang.request --security li.request --ops chen.request \
    --passphrase-file passphrase --output json n1.request n2.request n3.request n4.request n5.request n6.request | value fingerprint)
say "founded: $fingerprint"

# 4. On each machine again, all at once: the first voters wait for one another.
join() {
    install -o strongroom -m 600 "$2" "$town/$1/lib/$1.admission"
    on "$1" strongroom strongroom node join "/var/lib/strongroom/$1.admission" --fingerprint "$fingerprint" > "$town/$1.joined" 2>&1
}
joining=()
for machine in n1 n2 n3 n4 n5 n6; do
    join "$machine" "$town/founder/cluster/admissions/$machine.admission" &
    joining+=($!)
done
for pid in "${joining[@]}"; do wait "$pid" || fail "a machine did not join: $(tail -n 3 "$town"/n?.joined)"; done
say "six machines are in service"

# 5. The people, and a station.
accept() {
    cp "$2" "$town/$1/"
    as "$1" identity accept "$1.welcome" --fingerprint "$fingerprint" > /dev/null
}
for person in wang li chen; do accept "$person" "$town/founder/cluster/people/$person.welcome"; done
compared=$(as station identity new station --output json | value fingerprint)
cp "$(find "$town/station" -name station.request)" "$town/founder/"
as founder --context cluster/context.toml pki sign station.request --authorities cluster/authorities --passphrase-file passphrase \
    --fingerprint "$compared" > /dev/null
cp "$town/founder/station.pem" "$town/wang/"
as wang principal register station --certificate station.pem --role station --unit U1 > /dev/null
accept station "$town/founder/station.welcome"

ingest() {
    head -c "$2" /dev/urandom > "$town/station/$1"
    as station ingest "$1" --device D1 --unit U1 > /dev/null || fail "$1 was not taken"
    as station verify "$1" > /dev/null || fail "the receipt of $1 does not verify"
}
ingest before.mp4 200000000
say "200 MB are evidence"

# A district is lost, and comes back.
for machine in n1 n4; do kill -KILL "$(cat "$town/$machine/lib/pid")"; done
ingest meanwhile.mp4 50000000
say "50 MB more without d1"
for machine in n1 n4; do on "$machine" strongroom strongroom node join "/var/lib/strongroom/$machine.admission" > /dev/null; done
until as chen cluster status 2> /dev/null | grep -q '^healthy'; do
    [ "$SECONDS" -lt 900 ] || fail "$(as chen cluster status | head -n 1)"
    sleep 2
done
say "d1 is back, and what it missed is made good"

# A seventh machine.
init n7 d1
cp "$town/founder/n7.request" "$town/chen/"
proposed=$(as chen cluster admit n7.request --output json)
as wang cluster admission approve "$(sed -n 's/^ *"proposal": \([0-9]*\),*$/\1/p' <<< "$proposed")" > /dev/null
as founder cluster admission write n7.request --node n7 --from cluster --passphrase-file passphrase \
    --fingerprint "$(value fingerprint <<< "$proposed")" > /dev/null
join n7 "$town/founder/n7.admission" || fail "$(tail -n 3 "$town/n7.joined")"
as chen cluster status | head -n 1
say "a seventh joined; all of it works"
