#!/usr/bin/env bash
# What `apt install` alone gives: on a minimal Debian 12 in a temporary folder, an unprivileged user runs clerk.sh.
#
#   sudo tests/machines/installed.sh PACKAGE.deb...
#
# It needs debootstrap, pdftotext, isoinfo and 7z, and installs nothing on this machine. MIRROR names another mirror of Debian
# than debootstrap's own.
set -euo pipefail
# shellcheck source=tests/machines/root.sh
source "$(dirname "$0")/root.sh"

# inside USER COMMANDS: their processes and mounts end with them.
inside() {
    unshare --pid --fork --kill-child --mount-proc --root "$system" \
        /usr/bin/env -i /sbin/runuser --login "$1" --shell /bin/bash --command "set -euxo pipefail; $2"
}

install_packages() {
    # No service is started: a time daemon would set this machine's clock.
    printf '#!/bin/sh\nexit 101\n' >/usr/sbin/policy-rc.d
    chmod +x /usr/sbin/policy-rc.d
    apt-get update
    DEBIAN_FRONTEND=noninteractive apt-get install --yes /packages/*.deb
    test -s /usr/share/doc/strongroom/licences/typst/LICENSE
    useradd --create-home --home-dir /srv/clerk clerk
}

[ $# -gt 0 ] || fail "name the package: sudo $0 PACKAGE.deb..."
hash debootstrap pdftotext isoinfo 7z || fail "a program is missing: run scripts/bootstrap.sh --machines"
install -D -m 644 -t "$system/packages" "$@" "$here/clerk.sh" || fail "could not read $*"
say "making a minimal Debian 12"
debootstrap --variant=minbase bookworm "$system" ${MIRROR:+"$MIRROR"} || fail "debootstrap failed"
say "installing $*"
inside root "$(declare -f install_packages); install_packages" || fail "apt could not install $*"
say "the clerk works"
inside clerk "sh /packages/clerk.sh /usr/bin" || fail "the clerk could not do the work"
check_papers
say "all of it works"
