# shellcheck shell=bash
# The town of town.sh with a real sshd on every machine, for deploy.sh and restore.sh. The operator chen has the offline bundle, which is
# the script's first argument. The machines in `rpm_machines` have rpm in place of dpkg.

sshd=$("$(dirname "$0")/../../scripts/tools.sh" sshd)/usr/sbin/sshd
if [ $$ != 1 ]; then exec unshare --net --pid --mount-proc --kill-child "$0" "$@"; fi
bundle=$(realpath "$1")
package=$(echo "$bundle"/strongroom_*_"$(dpkg --print-architecture)".deb)
# shellcheck source=tests/machines/town.sh
source "$(dirname "$0")/town.sh"

lay_town() {
    lay_lines
    lines 10 1
    "$here/base-rpm.sh" "$town"
    mkdir -p "$town/chen/.ssh"
    install -D -m 644 -t "$town/chen/bundle" "$bundle/SHA256SUMS" "$bundle"/*_"$(dpkg --print-architecture)".deb "$bundle"/*."$(uname -m)".rpm
    ssh-keygen -q -N '' -t ed25519 -f "$town/host-key"
    ssh-keygen -q -N '' -t ed25519 -f "$town/chen/.ssh/id_ed25519"
    echo "*.example.org,*.jlzx.example $(cat "$town/host-key.pub")" > "$town/chen/.ssh/known_hosts"
    echo "$passphrase" > "$town/passphrase"
}

# In the person's own account.
own() { typed "$1" "setpriv --reuid $1 --regid $1 --clear-groups bash -ec $(printf %q "$2")"; }

# set_up NAME DISTRICT NUMBER ACCOUNT...
set_up() {
    local account
    machine "$1" "$2" "$3"
    if [ "$1" = office ]; then at "$1" dpkg --install "$package"; fi
    if [[ " ${rpm_machines:-} " == *" $1 "* ]]; then
        at "$1" rm /usr/bin/dpkg-query /usr/bin/apt-get
        at "$1" sh -c 'mkdir -p /etc/rpm && echo "%_dbpath /var/lib/rpm" > /etc/rpm/macros'
        at "$1" rpm --install "$town/base.rpm"
    fi
    for account in "${@:4}"; do
        mkdir -p "$town/$account"
        at "$1" useradd --password '*' --home-dir "$town/$account" "$account"
        if [ "$1" = office ]; then at office chown "$account" "$town/$account"; fi
    done
    if [ "$1" != office ]; then
        at "$1" mkdir /srv/a /srv/b
        echo 'chen ALL=(ALL) NOPASSWD: ALL' | at "$1" tee /etc/sudoers.d/chen
        at "$1" usermod --home "$town/$1" chen
    fi
    at "$1" mkdir /run/sshd
    at "$1" sh -c 'getent passwd sshd || useradd --system sshd'
    at "$1" "$sshd" -f /dev/null -h "$town/host-key" -o "AuthorizedKeysFile=$town/chen/.ssh/id_ed25519.pub" -o StrictModes=no
}

as_chen() { at chen env STRONGROOM_PASSPHRASE_FILE="$town/passphrase" setpriv --reuid chen --regid chen --clear-groups strongroom --yes "$@"; }

healthy_nodes() { [ "$(at chen strongroom cluster status | grep -c '^n[0-9] .* healthy')" = "$1" ]; }
