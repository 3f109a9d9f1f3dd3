#!/usr/bin/env bash
# Runs the parts of the gate or of the soak, from tests/LIST/parts.txt, and notes each pass with its commit in
# tests/LIST/passed.txt. Commit that file, and a run on any machine goes on from there. A failed part does not stop the others.
#
#   scripts/parts.sh gate|soak           the parts that have not passed on this code; those that have waited longest go first
#   scripts/parts.sh gate|soak PART...   these parts, also if they have passed
#   scripts/parts.sh gate|soak --list    where each part stands
set -euo pipefail
shopt -s inherit_errexit
trap 'exit 130' INT
cd "$(dirname "${BASH_SOURCE[0]}")/.."

help() { sed -n '2,/^set/s/^# \?//p' scripts/parts.sh; }

if [[ " $* " =~ \ (-h|--help)\  ]]; then help && exit; fi
if [[ ! ${1:-} =~ ^(gate|soak)$ ]]; then help >&2 && exit 2; fi
list=$1
shift
parts=tests/$list/parts.txt
passed=tests/$list/passed.txt
# A pass stays valid while only the lists of passes and the manual change. But parts follow these pages, or the binary has them.
code=(. ':!tests/*/passed.txt' ':!*.md')
followed=(README.md README.zh-CN.md docs/{formats/archive.md,guide,operate,reference/commands.md,use,verify.md})
# With one of these, a part would do less than its line says. Make exports what its command line sets.
narrowing=(MAKEFLAGS TESTS ARGS VERSIONS ROUNDS SEED WITHOUT STRONGROOM_TRIAL_SPEED LAWS_SEED)
# Parts test the binary that we ship for x86-64, unless they name another.
export FOR=x86_64

say() { printf '%s: %s\n' "$list" "$*" >&2; }
names() { awk '/^[a-z]/ { print $1 }' "$parts"; }
command_of() { awk -v part="$1" '$1 == part { sub(/^[^ ]+ +/, ""); print }' "$parts"; }
commit_of() { awk -v part="$1" '$1 == part { print $2 }' "$passed"; }

# is_this_code COMMIT
is_this_code() {
    git diff --quiet "$1" -- "${code[@]}" && git diff --quiet "$1" -- "${followed[@]}" &&
        [ -z "$(git ls-files --others --exclude-standard -- "${code[@]}")" ] &&
        [ -z "$(git ls-files --others --exclude-standard -- "${followed[@]}")" ]
}

# Prints the commits since a part passed, its name and its state.
state_of() {
    local commit age
    commit=$(commit_of "$1")
    if [ -z "$commit" ]; then
        echo "999999 $1 has no pass"
    elif ! git cat-file -e "$commit^{commit}" 2>/dev/null; then
        echo "999998 $1 passed at $commit, which this clone does not have"
    elif is_this_code "$commit"; then
        echo "0 $1 has passed on this code"
    else
        age=$(git rev-list --count "$commit..HEAD")
        echo "$((age + 1)) $1 passed at $commit, on other code"
    fi
}

states() { for part in $(names); do state_of "$part"; done; }

# note PART [LINE]: replaces the part's line.
note() {
    local lines
    lines=$(awk -v part="$1" '$1 != part' "$passed" && echo "${2:-}")
    sed '/^$/d' <<<"$lines" | LC_ALL=C sort >"$passed"
}

run() {
    local commit began=$SECONDS
    commit=$(git rev-parse --short=8 HEAD)
    # Tests compare their commit with the binary's, and one may commit passes between the two builds.
    local -x STRONGROOM_COMMIT=${STRONGROOM_COMMIT:-$(git rev-parse --short=7 HEAD)}
    say "$1: $(command_of "$1")"
    if ! env "${narrowing[@]/#/--unset=}" bash -o pipefail -ec "$(command_of "$1")" </dev/null; then
        note "$1"
        return 1
    fi
    if ! is_this_code "$commit"; then
        say "the checkout changed while $1 ran, so its pass counts for no commit"
        return 1
    fi
    note "$1" "$1 $commit $(((SECONDS - began + 59) / 60))"
}

# check FILE REST REMEDY: each line is a comment, or a part's name and then REST, and no name comes twice.
check() {
    if grep -nvE "^(#.*|[a-z][a-z0-9-]* +$2)?\$" "$1" >&2 || awk '/^[a-z]/ && seen[$1]++ { print NR ":" $0 }' "$1" | grep . >&2; then
        say "these lines of $1 are malformed, or name a part again. $3"
        exit 2
    fi
}

is_committed() {
    is_this_code HEAD && return
    git status --short >&2
    say "a pass is noted for a commit, so commit or move these changes first"
    return 1
}

[ -e "$passed" ] || : >"$passed"
check "$parts" '[^ ].*' "Give each part a name of small letters, digits and hyphens, then spaces and its command"
check "$passed" '[0-9a-f]+ [0-9]+' "After a merge, keep one line for each part"
if [ "$*" = --list ]; then
    states | cut -d' ' -f2-
    exit
fi
for part; do
    if ! grep -qxF -- "$part" <<<"$(names)"; then
        say "there is no part $part. The parts are: $(names | xargs)"
        exit 2
    fi
done
is_committed || exit 2
if [ $# -gt 0 ]; then wanted=$*; else wanted=$(states | sort --stable -k1,1nr | awk '$1 > 0 { print $2 }'); fi
failed=()
for part in $wanted; do
    run "$part" || failed+=("$part")
    is_committed || break
done
states | cut -d' ' -f2-
if [ "${#failed[@]}" -gt 0 ]; then
    say "failed: ${failed[*]}"
    exit 1
fi
