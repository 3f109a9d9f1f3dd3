#!/usr/bin/env bash
# The offline bundle on a system that has glibc 2.28, BusyBox and no network. rpm installs it, an unprivileged user runs
# clerk.sh, and rpm upgrades and removes it. The tarball then runs from that user's home.
#
#   sudo scripts/cross.sh x86_64 tests/machines/portable.sh BUNDLE
#   sudo scripts/cross.sh aarch64 tests/machines/emulated.sh tests/machines/portable.sh BUNDLE
#
# The glibc is that of the cross compilers' sysroot. rpm and useradd are this machine's.
set -euo pipefail
# shellcheck source=tests/machines/root.sh
source "$(dirname "$0")/root.sh"
bundle=$(realpath "$1") architecture=$CROSS_ARCHITECTURE

# Runs one of this machine's programs in the system, on libraries that nothing else there finds.
borrow() {
    local program library
    program=$(command -v "$1")
    for library in "$program" $(ldd "$program" | grep -o '/[^ ]*'); do install -D -t "$system/opt/borrowed" "$library"; done
    printf '#!/bin/sh\nexec /opt/borrowed/ld-linux* --library-path /opt/borrowed /opt/borrowed/%s "$@"\n' "$1" |
        install -D /dev/stdin "$system/usr/sbin/$1"
}

make_system() {
    mkdir -p "$system"/{bin,lib,lib64,dev,etc,proc,tmp,var/tmp,var/lib,srv,usr/bin}
    chmod 1777 "$system"/{tmp,var/tmp}
    cp -a "$CROSS_SYSROOT"/lib64/*.so* "$system/lib64/"
    ln -s ../lib64/ld-2.28.so "$system/lib/ld-linux-$architecture.so.1"
    cp "$CROSS_SYSROOT/usr/bin/getent" "$system/usr/bin/"
    cp "$(command -v busybox)" "$system/bin/"
    chroot "$system" /bin/busybox --install -s /bin
    for program in useradd groupadd install; do borrow "$program"; done
    echo 'root:x:0:0::/:/bin/sh' >"$system/etc/passwd"
    echo 'root:x:0:' >"$system/etc/group"
    echo '127.0.0.1 localhost' >"$system/etc/hosts"
    touch "$system"/dev/{null,urandom}
    install -t "$system/opt" "$here/clerk.sh"
}

# apart COMMAND...: with the system's own /proc and /dev, and no network but loopback. Its processes end with it.
apart() {
    # shellcheck disable=SC2016 # The inner shell expands these.
    unshare --net --pid --fork --kill-child --mount-proc="$system/proc" sh -ec '
        ip link set lo up
        for device in null urandom; do mount --bind "/dev/$device" "$0/dev/$device"; done
        exec "$@"' "$system" "$@"
}

as_clerk() {
    apart chroot --userspec 1000:1000 "$system" /bin/env -i HOME=/srv/clerk PATH=/usr/bin:/bin QEMU_CPU="${QEMU_CPU:-}" sh -ec "cd; $1"
}

package() { apart rpm --root "$system" --dbpath /var/lib/rpm "$@"; }

(cd "$bundle" && sha256sum --check --ignore-missing --quiet SHA256SUMS) || fail "the checksums are wrong"
make_system
"$here/base-rpm.sh" "$folder"
packages=("$bundle"/strongroom*."$architecture".rpm)
if package --install --ignorearch "${packages[@]}"; then fail "rpm installed it on a system that names no glibc"; fi
package --install "$folder/base.rpm" "$folder/strongroom.rpm"
package --upgrade --ignorearch "${packages[@]}" || fail "rpm could not install it"
[ "$(package --query strongroom | wc -l)" = 1 ] || fail "the earlier version is still installed"
apart chroot "$system" /usr/sbin/useradd --uid 1000 --user-group --create-home --home-dir /srv/clerk clerk
as_clerk /lib64/libc.so.6 | grep 'version 2\.28' || fail "the system's glibc is not 2.28"
node=$(grep ^strongroom: "$system/etc/passwd" | cut -d: -f3)
[ "$(stat -c '%u %a' "$system/var/lib/strongroom")" = "$node 700" ] || fail "the node has no folder of its own"
say "rpm has installed it on glibc 2.28 for $architecture"

as_clerk '/opt/clerk.sh /usr/lib/strongroom' || fail "the clerk could not do the work"
check_papers
say "the clerk has run the demo, and made a disc, a form, a clip, a still and a masked copy"

echo key >"$system/var/lib/strongroom/key"
echo broken >"$system/usr/bin/strongroom"
package --upgrade --replacepkgs --replacefiles --ignorearch "${packages[@]}" || fail "rpm could not replace it"
package --verify --nouser --nogroup strongroom strongroom-tools || fail "the files are not those of the package"
as_clerk 'strongroom --version' || fail "the replaced program does not run"
package --erase strongroom strongroom-tools || fail "rpm could not remove it"
left=$(find "$system/usr" -path '*strongroom*')
[ -z "$left" ] || fail "files are left: $left"
grep key "$system/var/lib/strongroom/key" || fail "the node's keys are gone"
grep ^strongroom: "$system/etc/passwd" || fail "the node's user is gone"
say "rpm has replaced and removed it, and the node's folder is kept"

mkdir "$system/srv/clerk/软件 a;b"
tar --extract --directory "$system/srv/clerk/软件 a;b" --file "$bundle"/strongroom-*-"$architecture".tar.gz
# shellcheck disable=SC2016 # The clerk's shell expands these.
as_clerk 'PATH=$(echo "$PWD"/*/strongroom-*/bin):$PATH STRONGROOM_CONTEXT=$PWD/cluster/context.toml; export STRONGROOM_CONTEXT
    strongroom dev up --dir cluster --no-console
    strongroom --as archivist derive stills out/REQ-1/data/originals/*.mp4 --request REQ-1 --at 4 --to again
    strongroom --as archivist form fill production-note REQ-1 --to again --field purpose_of_proof=事实 --field transcript=无
    test -s again/*.png && test -s again/*.pdf' || fail "the tarball does not work where it was unpacked"
say "the tarball works from a user's home; all of it works"
