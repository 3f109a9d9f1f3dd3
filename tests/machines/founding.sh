#!/bin/bash
# The life of a cluster, as its administrators would live it, on machines that share nothing but files which are carried by hand
# (town.sh). It is installed as docs/operate/install.md says, takes footage, loses a district, heals, drains a node, admits another, renews
# every certificate, is upgraded, backed up, destroyed and restored. In the end every receipt verifies and all footage comes out as it
# went in.
#
# sudo tests/machines/founding.sh PACKAGE.deb [NEXT.deb]
#
# NEXT.deb is what it is upgraded to; without it the same package is installed again. MIB=64 is the size of the films whose rate is told,
# KEEP=1 keeps the folder below /tmp. It needs sudo, iproute2, python3 and a C compiler, and installs nothing on this machine.
set -euo pipefail

if [ $$ != 1 ]; then exec unshare --net --pid --mount-proc --kill-child "$0" "$@"; fi
package=$(realpath "$1")
next=$(realpath "${2:-$1}")
# shellcheck source=tests/machines/town.sh
source "$(dirname "$0")/town.sh"

nodes=(n1 n2 n3 n4 n5 n6)
people=(wang li chen zhao station)
# For people's commands without a terminal.
key_passphrase_file=$town/key-passphrase
echo "$passphrase" > "$key_passphrase_file"
declare -A district=([office]=d1 [n1]=d1 [n2]=d2 [n3]=d3 [n4]=d1 [n5]=d2 [n6]=d3 [n7]=d2 [n8]=d1)

story() {
    lay_lines
    lines 10 1
    found
    measure
    lose_a_district
    while_a_station_writes drain
    while_a_station_writes renew
    while_a_station_writes upgrade
    back_up_and_destroy
    restore
    ingest restored 5
    check_everything
    say "all of it works"
}

found() {
    local who
    set_up office 100
    for who in "${nodes[@]}"; do prepare "$who"; done
    for who in wang li chen zhao; do readme 3 "$who"; done
    passphrase='' readme 3 station
    for who in "${people[@]}"; do carry "$who" "$who.request" founder; done
    readme 4 founder
    for who in "${nodes[@]}"; do carry founder "cluster/admissions/$who.admission" "$who"; readme 5 "$who"; done
    for who in "${people[@]}"; do carry founder "cluster/people/$who.welcome" "$who"; readme 6 "$who"; done
    for who in zhao station; do carry founder "cluster/people/$who.pem" wang; done
    await "a healthy cluster" is_healthy
    readme 7 wang
    readme 8 zhao
    head -c 5M /dev/urandom > "$town/station/clip.mp4"
    readme 9 station
    say "six machines are a cluster, by the words of the install page"
    for who in legal approver archivist head; do
        readme 3 "$who"
        carry "$who" "$who.request" founder
        typed founder "strongroom --context cluster/context.toml pki sign $who.request --authorities cluster/authorities"
        carry founder "$who.pem" wang
        typed wang "strongroom principal register $who --certificate $who.pem --role $who"
        carry founder "$who.welcome" "$who"
        readme 6 "$who"
        people+=("$who")
    done
}

measure() {
    local delay_ms began mib=${MIB:-64}
    for delay_ms in 0 15 10; do
        lines "$delay_ms" $((delay_ms > 0))
        head -c "${mib}M" /dev/urandom > "$town/station/rate-$delay_ms.mp4"
        began=$(date +%s%3N)
        upload "rate-$delay_ms"
        say "$delay_ms ms each way, 0.$((delay_ms > 0)) % lost: one upload takes $((mib * 1000 / ($(date +%s%3N) - began))) MiB/s"
    done
}

# A fire: n2 comes back, n5 never.
lose_a_district() {
    local node
    for node in n2 n5; do ip link set "$node" down; at "$node" systemctl kill -s KILL strongroom; done
    ingest without-d2 10
    copy_out clip.mp4 without-d2.mp4
    say "without d2, footage goes in and comes out"
    ip link set n2 up
    at n2 systemctl start strongroom
    admit n7
    at chen strongroom cluster lost n5 --reason "a fire"
    remove n5
    say "what n5 held is made anew on n7"
}

drain() {
    at chen strongroom cluster drain n4 --reason "an old machine"
    admit n8
    remove n4
    say "n4 is drained and gone, n8 has its place"
}

# Those of people and among nodes by the keeper. What nodes show clients is brought near its end, and they renew it by themselves.
renew() {
    local who
    for who in "${nodes[@]}"; do
        reissue "$who" /var/lib/strongroom/tls/server.pem "--days 20"
        reissue "$who" /var/lib/strongroom/tls/peer.pem ""
    done
    for who in "${people[@]}"; do reissue "$who" ".config/strongroom/identities/$who.pem" ""; done
    for who in "${nodes[@]}"; do
        await "a new certificate of $who" at "$who" grep -q "clients are shown was renewed" /var/log/strongroom.log
    done
    say "every certificate is renewed, and no node was started again for it"
}

upgrade() {
    local node
    for node in "${nodes[@]}"; do
        at chen strongroom cluster ok-to-stop "$node" --wait 5m
        cp "$next" "$town/$node/next.deb"
        typed "$node" "sudo apt install --reinstall ./next.deb && sudo systemctl restart strongroom && rm next.deb"
    done
    await "a healthy cluster" is_healthy
    say "every node is upgraded, one after the other"
}

back_up_and_destroy() {
    local node
    at chen strongroom backup write backup
    at chen strongroom backup check backup
    for node in "${nodes[@]}"; do at "$node" systemctl kill -s KILL strongroom; done
    for node in "${nodes[@]}"; do at "$node" rm -r /var/lib/strongroom/data; done
    say "backed up, and the metadata of every node is destroyed"
}

restore() {
    local who
    install -d -m 777 "$town/stick" "$town/safe"
    cp -r "$town/chen/backup" "$town/stick/"
    at founder strongroom recovery restore cluster/recovery-shares/share-{1,3}.txt --genesis cluster/genesis.cbor --to "$town/safe/kek"
    at n1 chown -R strongroom: "$town/stick" "$town/safe"
    for who in "${nodes[@]}"; do runbook 1 "$who"; done
    runbook 2 n1
    for who in wang chen; do runbook 3 "$who"; done
    for who in "${nodes[@]}"; do runbook 4 "$who"; done
    await "a cluster that has frozen disposal" status_has '^  DISPOSAL_FROZEN'
    for who in legal head; do at "$who" strongroom disposal resume --reason "no hold is missing"; done
    await "a cluster with one concern" status_has '^needs attention: 1$'
    status_has '^  BACKUP_DUE' || fail "the cluster asks for no backup"
    runbook 5 chen
    at chen strongroom backup write backup
    await "a healthy cluster" is_healthy
    say "restored, by the words of the runbook"
}

# Receipts are judged by the policy that the founder published.
check_everything() {
    local films=("$town"/station/*.mp4)
    at court strongroom verify "${films[@]}" --policy "$town/founder/cluster/policy.tlog-policy"
    copy_out "${films[@]##*/}"
    say "${#films[@]} receipts verify, and as many films came out identical"
}

# readme STEP WHO, with their own name and district. The Chinese one has the same commands.
readme() {
    local words
    words=$(block docs/operate/install.md "## Bootstrap" "$1")
    [ "$words" = "$(block docs/operate/install.zh-CN.md "## 创建集群" "$1")" ] || fail "the two languages differ in step $1"
    if [ "$2" != founder ]; then words=$(sed -E "s/\b(n1|wang)\b/$2/g; s/\bd1\b/${district[$2]:-}/" <<< "$words"); fi
    typed "$2" "$words"
}

runbook() {
    typed "$2" "$(block docs/operate/restore.md "### All metadata is gone" "$1")"
    # The file system of a stick knows no owners.
    chmod -R a+rwX "$town/stick"
}

set_up() {
    machine "$1" "${district[$1]}" "$2"
    cp "$package" "$town/$1/"
    readme 1 "$1"
    rm "$town/$1"/*.deb
}

prepare() {
    set_up "$1" "${1#n}"
    readme 2 "$1"
    carry "$1" "$1.request" founder
}

admit() {
    prepare "$1"
    carry "$1" "$1.request" chen
    typed wang "strongroom cluster admission approve $(at chen strongroom cluster admit "$1.request" --output json | value proposal)"
    typed founder "strongroom cluster admission write $1.request --node $1 --from cluster"
    carry founder "$1.admission" "$1"
    readme 5 "$1"
    nodes+=("$1")
    await "$1 in service" status_has "^$1 .* healthy"
}

# It is refused while the node holds anything.
remove() {
    await "the removal of $1" at chen strongroom cluster remove "$1" --reason "it is empty"
    at "$1" systemctl stop strongroom
    read -ra nodes <<< "${nodes[*]/$1/}"
    await "a healthy cluster" is_healthy
}

# reissue WHO FILE OPTIONS
reissue() {
    at "$1" cat "$2" > "$town/founder/renewed.pem"
    typed founder "strongroom pki renew renewed.pem --authorities cluster/authorities $3"
    carry founder renewed.pem "$1"
    if at "$1" cmp -s renewed.pem "$2"; then fail "$2 of $1 is as it was"; fi
    at "$1" cp renewed.pem "$2.new"
    at "$1" mv "$2.new" "$2"
}

# No upload may fail meanwhile.
while_a_station_writes() {
    local station number=0
    until [ -e "$town/$1.over" ]; do ingest "$1-$((++number))" 1; sleep 3; done &
    station=$!
    "$1"
    touch "$town/$1.over"
    wait "$station"
}

# ingest NAME MIB
ingest() {
    head -c "$2M" /dev/urandom > "$town/station/$1.mp4"
    upload "$1"
}

upload() { at station strongroom ingest "$1.mp4" --device D1 --unit U1 --timeout 2m || fail "$1 was not taken"; }

# Three people get films of the station out, and they are what the station has.
copy_out() {
    local film request items=()
    for film in "$@"; do items+=(--item "$(value item < "$town/station/$film.receipt")"); done
    request=$(at legal strongroom request submit --act copy "${items[@]}" --reason "a hearing" --output json | value request)
    typed approver "strongroom request approve $request"
    at archivist strongroom copy-out "$request" --to "$request"
    for film in "$@"; do
        cmp "$town/station/$film" "$(find "$town/archivist/$request" -name "*$film")" || fail "$film came out different"
    done
}

status_has() { at chen strongroom cluster status | tee -a "$town/told" | grep "$1" > /dev/null; }
is_healthy() { status_has '^healthy'; }

story
