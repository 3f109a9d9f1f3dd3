#!/usr/bin/env bash
# What `apt install` alone gives. On a minimal Debian 12 in a temporary folder, an unprivileged user runs the demo, prints a
# form, and makes the image of a disc, a clip and a still.
#
#   sudo tests/machines/installed.sh PACKAGE.deb...
#
# It needs debootstrap and pdftotext, and installs nothing on this machine. MIRROR names another mirror of Debian than
# debootstrap's own.
set -euo pipefail

say() { printf '%5ds  %s\n' "$SECONDS" "$*" >&3; }
fail() { say "FAILED: $*" && exit 1; }
exec 3>&2

main() {
    [ $# -gt 0 ] || fail "name the package: sudo $0 PACKAGE.deb..."
    [ "$(id -u)" = 0 ] || fail "debootstrap and chroot need root: run this with sudo"
    hash debootstrap pdftotext || fail "a program is missing: apt-get install debootstrap poppler-utils"
    folder=$(mktemp -d)
    system=$folder/system
    trap end EXIT
    trap 'exit 1' INT TERM
    exec >"$folder/told" 2>&1 </dev/null

    install -D -m 644 -t "$system/packages" "$@" || fail "could not read $*"
    say "making a minimal Debian 12"
    debootstrap --variant=minbase bookworm "$system" ${MIRROR:+"$MIRROR"} || fail "debootstrap failed"
    say "installing $*"
    inside root install_packages || fail "apt could not install $*"
    say "running the demo"
    inside clerk run_demo || fail "the demo failed, or had no real footage"
    say "making a form, a disc, a clip and a still"
    inside clerk work || fail "the clerk could not do the work"
    pdftotext -raw "$system"/srv/clerk/form/*.pdf - | tr -d ' \n' | grep '制作（提取）说明.*占道经营事实' ||
        fail "the form's PDF lacks its title or what was filled in"
    say "all of it works"
}

end() {
    local status=$?
    if [ "$status" != 0 ]; then tail -n 25 "$folder/told" >&3; fi
    rm -rf --one-file-system "$folder"
}

# inside USER FUNCTION: runs one of the functions below in the new system. Its processes and mounts end with it.
inside() {
    unshare --pid --fork --kill-child --mount-proc --root "$system" \
        /usr/bin/env -i /sbin/runuser --login "$1" --shell /bin/bash \
        --command "set -euxo pipefail; export LANG=C.UTF-8; $(declare -f "$2"); $2"
}

install_packages() {
    # No service is started: a time daemon would set this machine's clock.
    printf '#!/bin/sh\nexit 101\n' >/usr/sbin/policy-rc.d
    chmod +x /usr/sbin/policy-rc.d
    apt-get update
    DEBIAN_FRONTEND=noninteractive apt-get install --yes /packages/*.deb
    test -s /usr/share/doc/strongroom/typst/LICENSE
    useradd --create-home --home-dir /srv/clerk clerk
}

run_demo() {
    strongroom --lang en demo | tee demo.txt
    grep '_0001.MP4 copied out, identical to the original' demo.txt
    if grep 'ffmpeg is not at hand' demo.txt; then return 1; fi
}

work() {
    local item seconds
    local fields=(--field purpose_of_proof=占道经营事实 --field transcript=见询问笔录)
    strongroom dev up --dir cluster
    export STRONGROOM_CONTEXT=$PWD/cluster/context.toml
    ffmpeg -v error -f lavfi -i testsrc=rate=5:duration=6 -c:v libx264 -g 5 -bf 0 -pix_fmt yuv420p film.mp4
    strongroom --as recorder activity open A-1 --unit U1 --kind patrol --place 湖滨南路88号 --party 某某商行 \
        --matter 占道经营 --officer 王某:ZF001 --officer 李某:ZF002 --started 2026-03-01T09:00:00
    strongroom --as station device dock-check D1 --offset-ms 0 --un-ingested 0
    item=$(strongroom --as station --output json ingest film.mp4 --device D1 --unit U1 --activity A-1 \
        --recorded-start 2026-03-01T09:01:00 --recorded-end 2026-03-01T09:01:06 | sed -n 's/.*"item": "\([^"]*\)".*/\1/p')
    strongroom --as legal case open C-1 --unit U1 --title 占道经营
    strongroom --as legal case bind C-1 --item "$item"
    strongroom --as legal request submit --act copy --reason 行政复议 --item "$item"
    strongroom --as approver request approve REQ-1 --yes

    strongroom --as archivist package make REQ-1 --to out --disc dvd "${fields[@]}" --field witness=陈某 --field category=行政检查
    local original=(out/REQ-1/data/originals/*.mp4)
    isoinfo -R -i out/REQ-1.iso -x "${original[0]#out/REQ-1}" | cmp - film.mp4

    strongroom --as archivist form fill production-note REQ-1 --to form "${fields[@]}"

    strongroom --as archivist derive clip "${original[0]}" --request REQ-1 --start 2 --end 4 --to clip
    seconds=$(ffprobe -v error -show_entries format=duration -of csv=p=0 clip/*.mp4)
    test "${seconds%.*}" = 2
    strongroom --as archivist derive stills "${original[0]}" --request REQ-1 --at 3 --to still
    test "$(ffprobe -v error -show_entries stream=codec_name -of csv=p=0 still/*.png)" = png
    strongroom dev down --dir cluster
}

main "$@"
