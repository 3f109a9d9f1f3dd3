# shellcheck shell=bash
# What the tests of a fresh system share. The system is the folder $system, and the clerk's home in it is /srv/clerk.

# shellcheck disable=SC2034 # The tests use it.
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
say() { printf '%5ds  %s\n' "$SECONDS" "$*" >&3; }
fail() { say "FAILED: $*" && exit 1; }
exec 3>&2
[ "$(id -u)" = 0 ] || fail "a new system needs root: run this with sudo"
folder=$(mktemp -d)
system=$folder/system

end() {
    if [ "$?" != 0 ]; then tail -n 25 "$folder/told" >&3; fi
    if [ -n "${KEEP:-}" ]; then say "kept: $folder"; else rm -rf --one-file-system "$folder"; fi
}
trap end EXIT
trap 'exit 1' INT TERM
exec >"$folder/told" 2>&1 </dev/null

# After clerk.sh, with this machine's own programs.
check_papers() {
    local home=$system/srv/clerk
    pdftotext -raw "$home"/form/*.pdf - | tr -d ' \n' | grep '制作（提取）说明.*占道经营事实' ||
        fail "the form's PDF lacks its title or what was filled in"
    for kind in iso udf; do
        LANG=C.UTF-8 7z l "-t$kind" "$home/out/REQ-1.iso" | grep 说明 || fail "the disc has no Chinese name as $kind"
    done
    local original=("$home"/out/REQ-1/data/originals/*.mp4)
    isoinfo -R -i "$home/out/REQ-1.iso" -x "${original[0]#"$home"/out/REQ-1}" | cmp - "$home/film.mp4" ||
        fail "the disc does not hold the film"
}
