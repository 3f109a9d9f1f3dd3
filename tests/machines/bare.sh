#!/usr/bin/env bash
# Follows the README on a minimal Debian 12 in a temporary folder: a user with sudo runs `make demo` and `make test` in a
# clone of the last commit. The system starts with make, sudo and this machine's Rust, and has no micromamba.
#
#   sudo tests/machines/bare.sh
#
# It needs debootstrap, and installs nothing on this machine. MIRROR names another mirror of Debian than debootstrap's own.
set -euo pipefail
# shellcheck source=tests/machines/root.sh
source "$(dirname "$0")/root.sh"

# Runs in namespaces of its own, so its mounts and processes end with it. A chroot would forbid user namespaces.
enter() {
    mount --bind "$1" "$1"
    mount --bind --read-only "$2" "$1/opt/rust"
    mount --rbind /dev "$1/dev"
    mount --rbind /sys "$1/sys"
    mount --types proc proc "$1/proc"
    cd "$1"
    pivot_root . mnt
    /usr/bin/umount --lazy /mnt
    # The shell stays as the first process, and collects the nodes that tests leave behind.
    /usr/bin/env -i /sbin/runuser --login "$3" --command "set -euo pipefail; PATH=/opt/rust/bin:\$PATH; $4" &
    wait $!
}

# inside USER COMMANDS
inside() {
    unshare --mount --pid --fork --kill-child bash -euc "$(declare -f enter)"'; enter "$@"' bash "$system" "$rust" "$@"
}

prepare() {
    printf '#!/bin/sh\nexit 101\n' >/usr/sbin/policy-rc.d
    chmod +x /usr/sbin/policy-rc.d
    echo '127.0.0.1 localhost' "$(uname -n)" >/etc/hosts
    update-ca-certificates
    useradd --create-home --home-dir /srv/clerk --shell /bin/bash clerk
    echo 'clerk ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/clerk
    mv /strongroom /srv/clerk/
    chown -R clerk: /srv/clerk
}

hash debootstrap git || fail "a program is missing: run scripts/bootstrap.sh --machines"
checkout=$(realpath "$here/../..")
rust=$(cd "$checkout" && rustc --print sysroot) || fail "root needs Rust on its PATH"
say "making a minimal Debian 12"
# Whoever has fetched Rust has the certificates.
debootstrap --variant=minbase --include=ca-certificates,make,sudo bookworm "$system" ${MIRROR:+"$MIRROR"} ||
    fail "debootstrap failed"
mkdir "$system/opt/rust"
# This machine may reach its mirrors through a proxy with an authority of its own.
cp -rT /usr/local/share/ca-certificates "$system/usr/local/share/ca-certificates"
git clone --quiet --no-hardlinks "$checkout" "$system/strongroom" || fail "could not clone $checkout"
inside root "$(declare -f prepare); prepare" || fail "could not prepare the system"

say "make demo"
inside clerk 'cd strongroom && make demo | tee ../demo.txt' || fail "make demo failed"
grep 'Where to look next' "$system/srv/clerk/demo.txt" || fail "the demo did not tell its whole story"
say "make test"
inside clerk 'cd strongroom && make test' || fail "make test failed"
say "both pass, and leave $(du -sh "$system/srv/clerk" | cut -f1) in the home folder"
