#!/usr/bin/env bash
# Runs the `sh` blocks of the README, of the user guide or of the pages on HTTP, in order, in an empty folder.
# A `text` block that directly follows an `sh` block must show what those commands printed: see outputs.py.
#
#   tests/docs/guide.sh path/to/strongroom readme|guide|http
#
# UPDATE_OUTPUTS=1 rewrites the `text` blocks that differ. KEEP_OUTPUTS=FOLDER keeps all that each block printed.
#
# The guide is docs/use/basics.md and the pages of its numbered list. The README's `make` lines are left out: they run this test.
set -euo pipefail
usage="usage: $0 path/to/strongroom readme|guide|http"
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
outputs=(python3 "$root/tests/docs/outputs.py")

folder=$(mktemp -d)
# Descriptor 3 stays the test's stderr while a block prints to its file, which is shown if the block fails.
exec 3>&2
printed=/dev/null
trap 'cat "$printed" >&3; "$binary" dev down --dir "$folder/trial" >/dev/null 2>&1 || true; rm -rf "$folder"' EXIT
trap 'exit 143' INT TERM
cd "$folder"
cp -r "$root/profiles" .
export LANG=C TZ=CST-8 STRONGROOM_STATE=$folder/state STRONGROOM_PATIENCE=1m
unset STRONGROOM_CONTEXT

# A reader types more slowly than the cluster works, so what is refused as unfinished is repeated.
unfinished='^why: (DISPOSAL_INCOMPLETE|RECEIPT_PENDING|WRONG_STATE .general rule C7)'
strongroom() {
    local deadline=$((SECONDS + 90))
    echo "\$ strongroom $*" >&3
    until attempt "$@"; do
        if ((SECONDS > deadline)) || ! grep -qE "$unfinished" "$folder/attempt"; then
            cat "$folder/attempt" >&3
            return 1
        fi
        sleep 0.2
    done
    if [[ /dev/stdout -ef $printed ]]; then cat "$folder/attempt"; else cat "$folder/attempt" >&2; fi
}

# A page shows data and messages in the order of a terminal, but a pipe must get only the data.
attempt() {
    if [[ /dev/stdout -ef $printed ]]; then
        "$binary" "$@" >"$folder/attempt" 2>&1 3>&-
    else
        "$binary" "$@" 2>"$folder/attempt" 3>&-
    fi
}

blocks=${kept:-$folder/blocks}
"${outputs[@]}" split "$blocks" "${pages[@]}" >"$folder/order"
mapfile -t order <"$folder/order"
month=$(date +%m)
for block in "${order[@]}"; do
    printed=$blocks/$block.txt
    eval "$(<"$blocks/$block.sh")" </dev/null >"$printed" 2>&1
    cat "$printed"
done
printed=/dev/null

if [[ $(date +%m) != "$month" ]]; then
    echo "the month ended during this run and split the report's figures, so the outputs are not compared" >&2
elif [[ ${UPDATE_OUTPUTS:-} ]]; then
    "${outputs[@]}" update "$blocks" "${pages[@]}"
else
    "${outputs[@]}" check "$blocks" "${pages[@]}"
fi
echo "every command ran"
