#!/bin/bash
# From the offline bundle to a film that is copied out, with one inventory over a real sshd, as docs/operate/install.md says. Then the
# same file adds a node, replaces two machines, changes a setting, and upgrades all. The machines are those of town.sh; n3
# and n6 have rpm in place of dpkg.
#
# sudo tests/machines/deploy.sh BUNDLE
#
# It needs what founding.sh needs, ssh and rpm.
set -euo pipefail

# shellcheck source=tests/machines/ssh-town.sh
source "$(dirname "$0")/ssh-town.sh"

manual() { block docs/operate/install.md "## With an inventory" "$@"; }

# refused PATTERN
refused() {
    if at chen setpriv --reuid chen --regid chen --clear-groups strongroom cluster deploy inventory.toml --bundle bundle --yes 2> "$town/said"; then
        fail "the inventory was taken"
    fi
    cat "$town/said"
    for pattern in "$@"; do grep -q "$pattern" "$town/said" || fail "nothing was said of $pattern"; done
}

rpm_machines="n3 n6"
lay_town
set_up office d1 100 chen wang li legal approver archivist station
at office chown -R chen "$town/chen"
for number in 1 2 3 4 5 6 7; do set_up "n$number" "d$(((number - 1) % 3 + 1))" "$number" chen; done
set_up console d1 9 chen
manual 1 toml > "$town/chen/inventory.toml"
[ "$(manual 1 toml)" = "$(block docs/operate/install.zh-CN.md "## 用清单文件创建" 1 toml)" ] || fail "the two languages differ"

at n3 rmdir /srv/b
refused 'n3.example.org.*/srv/b' 'a.jlzx.example.*web.pem'
if at n1 test -e /var/lib/strongroom/node.toml; then fail "a machine was changed before all were checked"; fi
at n3 rpm --query strongroom || fail "n3 did not get its package from rpm"
at console test -x /usr/lib/strongroom/ffmpeg || fail "the console lacks the tools"
at n1 test ! -e /usr/lib/strongroom/ffmpeg || fail "a node has got the tools"
say "each machine has its packages, all that is missing is told at once, and no node is set up"
at n3 mkdir /srv/b
at console setpriv --reuid strongroom-console env -C /var/lib/strongroom-console \
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=a.jlzx.example -keyout web.key -out web.pem

# The last node cannot start its service, so the first run breaks off.
at n6 chmod -x /usr/local/bin/systemctl
if at chen env STRONGROOM_PASSPHRASE_FILE="$town/passphrase" setpriv --reuid chen --regid chen --clear-groups \
    strongroom cluster deploy inventory.toml --yes; then fail "n6 was overlooked"; fi
at n6 chmod +x /usr/local/bin/systemctl
own chen "$(manual 1)"
head -c 5M /dev/urandom > "$town/station/clip.mp4"
while read -r line; do own "${line##*# }" "$line"; done < <(manual 2)
cmp "$town/station/clip.mp4" "$(find "$town/archivist" -name '*clip.mp4')" || fail "the film came out different"
say "a film came out identical after $({ manual 1 && manual 2; } | wc -l) commands, of which the first had broken off once"
await "the console" at office curl --fail --silent --insecure --noproxy '*' --output /dev/null https://a.jlzx.example:8443/login
if grep -rl 'PRIVATE KEY' "$town/chen/cluster"/{people,admissions}; then fail "a private key has travelled"; fi

sed -i '/n6.example.org/a { address = "n7.example.org", district = "d1" },' "$town/chen/inventory.toml"
own chen "$(manual 1)"
own wang "$(grep -o 'strongroom cluster admission approve [0-9]*' "$town/told" | tail -n 1)"
own chen "$(manual 1)"
await "seven healthy nodes" healthy_nodes 7
say "a seventh node has joined"

# advised PEOPLE PATTERN: they run each command of this kind that the last run of deploy has printed.
advised() {
    local lines line person
    lines=$(grep -o "strongroom cluster $2[^\`]*" "$town/advice" | sort -u) || fail "nothing was said of $2"
    while read -r line; do for person in $1; do own "$person" "$line"; done; done <<< "$lines"
}

deploy() { as_chen cluster deploy inventory.toml | tee "$town/advice"; }

# reinstall NAME FOLDER...: the machine loses the node's folder, and these too.
reinstall() {
    at "$1" systemctl stop strongroom
    at "$1" find /var/lib/strongroom "${@:2}" -mindepth 1 -delete
    at "$1" rm /run/strongroom.enabled
    await "the silence of $1" healthy_nodes 6
    deploy
    advised chen lost
    deploy
    own wang "$(grep -o 'strongroom cluster admission approve [0-9]*' "$town/advice")"
    deploy
}

reinstall n2
advised 'chen wang' transfer-disk
advised wang 'voter approve'
deploy
[ "$(at n2 grep -c '^path = "/srv/' /var/lib/strongroom/node.toml)" = 2 ] || fail "the old disks are not in use"
await "the removal of n2" as_chen cluster remove n2 --reason reinstalled
say "a voter was reinstalled, and has its name, its disks and its vote again"
reinstall n5 /srv/a /srv/b
await "the removal of n5" as_chen cluster remove n5 --reason replaced
say "a machine was replaced without its disks"

# Five nodes have the setting already, and ssh does not get into n6.
for number in 1 2 3 4 5; do at "n$number" sed -i '1i memory-budget = "2GiB"' /var/lib/strongroom/node.toml; done
printf '[settings]\nmemory-budget = "2GiB"\n' >> "$town/chen/inventory.toml"
at n6 usermod --lock chen
before=$(at n7 cat /run/strongroom.pid)
refused 'n7.example.org.*memory-budget changes' 'left out.*n6.example.org'
at n6 usermod --unlock chen
at n7 grep 2GiB /var/lib/strongroom/node.toml || fail "n7 lacks the setting"
[ "$(at n7 cat /run/strongroom.pid)" != "$before" ] || fail "n7 was not restarted for its setting"
say "a setting was applied while one machine was out of reach"

# One deb does not do for machines with rpm, so the next two runs leave those out.
if as_chen cluster upgrade inventory.toml "bundle/${package##*/}" 2> "$town/said"; then fail "a deb was taken for a machine with rpm"; fi
grep 'not a complete package.*n3' "$town/said" || fail "$(cat "$town/said")"
grep -v 'n[36].example.org' "$town/chen/inventory.toml" > "$town/chen/debian.toml"

# The program in this package only says that it is the first one that had a package.
mkdir -p "$town/old/usr/bin"
dpkg-deb --control "$package" "$town/old/DEBIAN"
sed -i /^Strongroom-Version/d "$town/old/DEBIAN/control"
printf '#!/bin/sh\necho strongroom 0.1.0\n' | install /dev/stdin "$town/old/usr/bin/strongroom"
dpkg-deb --build "$town/old" "$town/old.deb"
if at chen setpriv --reuid chen --regid chen --clear-groups strongroom cluster upgrade debian.toml "$town/old.deb" --yes 2> "$town/said"; then
    fail "an earlier release was installed"
fi
grep 'no node would start' "$town/said" || fail "$(cat "$town/said")"

# A later release with the same rules, whose node ends at once.
rules=$(at chen strongroom --version | grep -o 'rules version [0-9]*')
sed -i "s/0.1.0/'99.0.0 ($rules)'/" "$town/old/usr/bin/strongroom"
dpkg-deb --extract "$package" "$town/files"
cp -r "$town/files/usr/lib" "$town/old/usr/"
dpkg-deb -Znone --build "$town/old" "$town/broken.deb"
if as_chen cluster upgrade debian.toml "$town/broken.deb"; then fail "a broken release went unnoticed"; fi
healthy_nodes 6 || fail "a broken release did not stop exactly one node"
say "a broken release stopped the upgrade at the first node"

before=$(at n7 cat /run/strongroom.pid) with_rpm=$(at n6 cat /run/strongroom.pid)
own chen "strongroom cluster upgrade inventory.toml bundle"
[ "$(at n7 cat /run/strongroom.pid)" != "$before" ] || fail "n7 was not restarted"
[ "$(at n6 cat /run/strongroom.pid)" != "$with_rpm" ] || fail "n6 was not restarted"
await "seven healthy nodes" healthy_nodes 7
say "that node was rolled back, and every machine has the package; all of it works"
