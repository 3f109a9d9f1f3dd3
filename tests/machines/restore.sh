#!/bin/bash
# The two guided restores of docs/operate/restore.md, word for word, over a real sshd. First all catalogue nodes are lost, and three storage
# nodes become the cluster from a backup. Then every machine burns, and new ones become it from the archive.
#
# sudo tests/machines/restore.sh BUNDLE
#
# It needs what deploy.sh needs.
set -euo pipefail

# shellcheck source=tests/machines/ssh-town.sh
source "$(dirname "$0")/ssh-town.sh"

# manual NUMBER: that block of commands. The Chinese page has the same.
manual() {
    block docs/operate/restore.md "## With an inventory" "$1"
    [ "$(block docs/operate/restore.md "## With an inventory" "$1")" = "$(block docs/operate/restore.zh-CN.md "## 用清单文件重建" "$1")" ] ||
        fail "the two languages differ in block $1"
}

as() { at "$1" setpriv --reuid "$1" --regid "$1" --clear-groups strongroom --yes "${@:2}"; }
status_has() { as chen cluster status | tee -a "$town/told" | grep "$1" > /dev/null; }

# The archive is a share that the office and the nodes have mounted.
mount_archive() { at "$1" sh -c "mkdir -p /srv/archive && mount --bind '$town/archive' /srv/archive"; }

node() {
    set_up "n$1" "d$((($1 - 1) % 3 + 1))" "$1" chen
    mount_archive "n$1"
}

burn() {
    local name
    for name in "$@"; do
        kill -KILL "${first_process[$name]}"
        ip link delete "$name" || true
        unset "first_process[$name]"
        mv "$town/machines/$name" "$town/machines/$name.burnt"
    done
}

store() {
    head -c "$2" /dev/urandom > "$town/station/$1"
    as station ingest "$1" --device D1 --unit U1
}

comes_out() {
    local request
    request=$(as legal --output json request submit --act copy --item "$1" --reason hearing | value request)
    as approver request approve "$request"
    as archivist copy-out "$request" --to "$request" && cmp "$town/station/$1" "$(find "$town/archivist/$request" -name "*$1")"
}

# restore NUMBER: the operator runs that block, and two people sign when the order reaches them.
restore() {
    local commands run person
    commands=$(manual "$1")
    own chen "$commands" &
    run=$!
    for person in wang li; do
        await "the order at the desk of $person" test -s "$town/$person/strongroom-restore.order"
        own "$person" "$(manual 3)"
    done
    wait "$run" || fail "the restore broke off"
}

end_freeze() { for person in legal head; do as "$person" disposal resume --reason "nothing is missing"; done; }

lay_town
install -d -m 777 "$town/archive" "$town/safe"
set_up office d1 100 chen wang li legal approver archivist station head
mount_archive office
at office chown -R chen "$town/chen"
for number in 1 2 3 4 5 6; do node "$number"; done
block docs/operate/install.md "## With an inventory" 1 toml | sed -e '/^console/d' -e '/n[456].example.org/s/ }/, storage = true }/' \
    -e '/name = "legal"/a { name = "head", roles = ["head"], ssh = "head@office.example.org" },' \
    -e '1a scheme = "2+3"' > "$town/chen/inventory.toml"
as_chen cluster deploy inventory.toml --bundle bundle
at office install -o chen -t "$town/safe" "$town"/chen/cluster/recovery-shares/share-{1,3}.txt
store first.mp4 5M
if as_chen cluster restore run inventory.toml --reason "a mistake" 2> "$town/said"; then fail "a healthy cluster was restored"; fi
grep 'needs no restore' "$town/said" || fail "$(cat "$town/said")"
at chen mkdir -m 777 proofs
as_chen backup write backup
say "three catalogue nodes and three storage nodes hold a film, and have a backup"

burn n1 n2
at n3 systemctl kill -s KILL strongroom
ip link set n3 down
restore 1
status_has 'DISPOSAL_FROZEN' || fail "disposal is not frozen"
await "the first film" comes_out first.mp4
if at n4 test -e /var/lib/strongroom/restoring; then fail "the backup was left on a machine"; fi
say "the storage nodes are the cluster after one command"

ip link set n3 up
# It has the record of the backup, which the backup itself lacks.
own chen "$(manual 1) --set-aside"
await "the return of n3" status_has '^n3 .* healthy'
end_freeze
say "the same command has brought back a voter that was only cut off"

store second.mp4 1M
as wang archive approve "$(as_chen --output json archive add nas /srv/archive --node n4 --every 1m --reason off-site | value record)"
is_archived() { [ "$(as chen --output json archive status | value archived)" = 2 ]; }
await "two films in the archive" is_archived

burn n3 n4 n5 n6
# Each machine of the town has an account of its own for the nodes, and a real share would map them.
chmod -R a+rwX "$town/archive"
for number in 1 2 3 4 5 6; do node "$number"; done
at office ip neighbour flush all
at chen mv restore "$town/safe/"
sed -i 's/, storage = true//' "$town/chen/inventory.toml"
restore 2
for film in first.mp4 second.mp4; do await "the film $film" comes_out "$film"; done
end_freeze
store third.mp4 1M
comes_out third.mp4 || fail "a new film did not come out"
say "after a fire, new machines are the cluster, and both films came out identical"
