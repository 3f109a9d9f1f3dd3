#!/usr/bin/env bash
# Runs the `sh` blocks of the README, of the user guide or of the pages on HTTP. Each page runs in an empty folder and a
# shell of its own, so it cannot use what another page made.
# A `text` block that directly follows an `sh` block must show what those commands printed: see outputs.py.
# Every command must succeed, except one whose line ends with `# refused`.
#
#   tests/docs/guide.sh path/to/strongroom readme|guide|http [PAGE]
#
# PAGE, such as `disposal` or docs/use/disposal.md, runs only that page.
# UPDATE_OUTPUTS=1 rewrites the `text` blocks that differ. KEEP_OUTPUTS=FOLDER keeps all that each block printed.
#
# The guide is docs/use/basics.md and the pages of its numbered list. The first block of basics.md starts a trial cluster
# for each of those; the other pages start their own. The README's `make` lines are left out: they run this test.
set -euo pipefail
usage="usage: $0 path/to/strongroom readme|guide|http [PAGE]"
binary=$(realpath "${1:?$usage}")
kept=${KEEP_OUTPUTS:+$(realpath "$KEEP_OUTPUTS")}
root=$(realpath "$(dirname "$0")/../..")

# PAGE…: their commands, without comments.
commands() {
    awk '/^```/ { inside = $0 == "```sh"; next } inside && !/^make / { sub(/  +# .*/, ""); print }' "$@"
}

case ${2:-} in
    readme)
        pages=("$root/README.md")
        diff <(commands "$root/README.md") <(commands "$root/README.zh-CN.md")
        ;;
    http) pages=("$root"/docs/use/{http,actions}.md) ;;
    guide)
        cd "$root/docs/use"
        mapfile -t pages < <(echo basics.md && sed -n 's/^[0-9]*\. \[.*\](\(.*\))$/\1/p' basics.md)
        for page in *.md; do
            if [[ -n $(commands "$page") && " ${pages[*]} http.md actions.md " != *" $page "* ]]; then
                echo "$page has commands, but basics.md does not list it" >&2
                exit 1
            fi
        done
        ;;
    *) echo "$usage" >&2 && exit 2 ;;
esac
mapfile -t pages < <(realpath "${pages[@]}")
if [[ ${3:-} ]]; then
    mapfile -t pages < <(printf '%s\n' "${pages[@]}" | grep -F "/$(basename "$3" .md).md")
    ((${#pages[@]})) || { echo "$2 has no page $3" >&2 && exit 2; }
fi
outputs=(python3 "$root/tests/docs/outputs.py")
basics=$root/docs/use/basics.md
part=$2

work=$(mktemp -d)
blocks=${kept:-$work/blocks}
folder=$work
trap 'stop_trial; rm -rf "$work"' EXIT
trap 'exit 143' INT TERM
# Descriptor 3 stays the test's stderr while a block prints to its file, which is shown if the block fails.
exec 3>&2
export LANG=C TZ=CST-8 STRONGROOM_PATIENCE=1m
unset STRONGROOM_CONTEXT

# The nodes are killed first: an orderly stop takes seconds, and their data is deleted anyway.
stop_trial() {
    (cd "$folder/trial/nodes" && "$binary" dev kill --dir .. n*) >/dev/null 2>&1 || true
    "$binary" dev down --dir "$folder/trial" --delete >/dev/null 2>&1 || true
}

# A reader types more slowly than the cluster works, so what is refused as unfinished is repeated.
unfinished='^why: (DISPOSAL_INCOMPLETE|RECEIPT_PENDING)|there is a proof when it is drawn'
strongroom() {
    local deadline=$((SECONDS + 90))
    echo "\$ strongroom $*" >&3
    until attempt "$@"; do
        if ((SECONDS > deadline)) || ! grep -qE "$unfinished" "$folder/attempt"; then
            cat "$folder/attempt" >&3
            return 1
        fi
        sleep 0.5
    done
    if [[ /dev/stdout -ef $printed ]]; then cat "$folder/attempt"; else cat "$folder/attempt" >&2; fi
}

# outputs.py puts this in place of `strongroom` on a line that ends with `# refused`. A rule must refuse the command.
refused() {
    local status=0
    echo "\$ strongroom $*" >&3
    "$binary" "$@" 3>&- || status=$?
    ((status == 3))
}

# A page shows data and messages in the order of a terminal, but a pipe must get only the data.
attempt() {
    if [[ /dev/stdout -ef $printed ]]; then
        "$binary" "$@" >"$folder/attempt" 2>&1 3>&-
    else
        "$binary" "$@" 2>"$folder/attempt" 3>&-
    fi
}

# FILE OUTPUT: runs a block in this shell, so that the next block has its variables.
run_block() {
    printed=$2
    eval "$(<"$1")" </dev/null >"$printed" 2>&1
    cat "$printed"
    printed=/dev/null
}

# PAGE: follows the page in $folder, up to the first command that fails, and compares or updates its outputs.
follow() (
    set -e
    printed=/dev/null
    trap 'cat "$printed" >&3' EXIT
    cd "$folder"
    cp -r "$root/profiles" .
    export STRONGROOM_STATE=$folder/state
    month=$(date +%m)
    names=$("${outputs[@]}" split "$blocks" "$1")
    if [[ $part == guide && $1 != "$basics" ]]; then run_block "$blocks/basics-1.sh" "$work/start.txt"; fi
    for block in $names; do run_block "$blocks/$block.sh" "$blocks/$block.txt"; done

    if [[ $(date +%m) != "$month" ]]; then
        echo "the month ended during this page and may have split its figures, so its outputs are not compared" >&2
    elif [[ ${UPDATE_OUTPUTS:-} ]]; then
        "${outputs[@]}" update "$blocks" "$1"
    else
        "${outputs[@]}" check "$blocks" "$1"
    fi
)

if [[ $part == guide ]]; then "${outputs[@]}" split "$blocks" "$basics" >/dev/null; fi
failed=()
for page in "${pages[@]}"; do
    name=${page#"$root"/} began=$SECONDS
    folder=$work/$(basename "$page" .md)
    mkdir "$folder"
    echo "== $name" >&2
    # Behind `if` or before `||`, bash would ignore the `set -e` in `follow`.
    set +e
    follow "$page"
    status=$?
    set -e
    stop_trial
    ((status == 0)) || failed+=("$name")
    echo "== $name took $((SECONDS - began)) s" >&2
done

if ((${#failed[@]})); then
    echo "a command failed or an output differs in: ${failed[*]}" >&2
    exit 1
fi
echo "every command ran"
