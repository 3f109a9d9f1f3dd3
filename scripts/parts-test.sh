#!/usr/bin/env bash
# Tests scripts/parts.sh in a repository of its own, with three parts that only note that they ran.
set -euo pipefail

script=$(realpath "$(dirname "${BASH_SOURCE[0]}")/parts.sh")
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
# In a hook, git's variables name the real repository.
unset "${!GIT_@}"
git init --quiet "$folder/repository"
cd "$folder/repository"
install -D "$script" scripts/parts.sh
list=gate
mkdir -p tests/{gate,soak} docs/{operate,formats}
touch tests/gate/passed.txt
for part in a b c; do echo "$part  printf $part >>../ran; . ../$part"; done >tests/gate/parts.txt
echo "s  printf s >>../ran" >tests/soak/parts.txt
touch ../{a,b,c}

commit() { echo "$RANDOM" >>"$1" && git add . && git -c user.name=test -c user.email=test commit --quiet -m "$1"; }

# expect CLAIM EXIT_CODE PARTS_RUN [ARGUMENT...]
expect() {
    local report status=0
    : >../ran
    report=$(scripts/parts.sh "$list" "${@:4}" 2>&1) || status=$?
    [ "$status $(cat ../ran)" = "$2 $3" ] && return
    printf '%s\n' "$report" "parts-test: it is not true that $1 (exit code $status, ran '$(cat ../ran)')" >&2
    exit 1
}

commit code
echo false >../b
expect "a failure stops no other part" 1 abc
: >../b
expect "a second run goes on with what failed" 0 b
commit STYLE.md
expect "neither the passes nor the manual count as code" 0 ''
list=soak expect "the soak has parts of its own" 0 s
expect "the soak's passes take none from the gate" 0 ''
list=other expect "an unknown list is refused" 2 ''
commit code
expect "a named part runs alone" 0 a a
commit docs/operate/install.md
expect "the parts that have waited longest go first" 0 bca
echo '! printenv TESTS' >../a
TESTS=few expect "a part is not narrowed from outside" 0 a a
echo false >../c
expect "a named part runs again" 1 c c
echo 'touch new' >../c
expect "a failure takes the earlier pass away, and a pass on changing code does not count" 1 c
expect "uncommitted code is refused" 2 ''
rm new
expect "no part runs after one that has changed the checkout" 1 c c a
rm new
(cd docs/operate && touch new.md)
expect "an uncommitted page that parts follow is refused" 2 ''
(cd docs/operate && rm new.md)
expect "an unknown part is refused" 2 '' a d
expect "the list runs nothing" 0 '' --list
expect "the list takes no part" 2 '' --list a
# shellcheck disable=SC2016 # The part expands these.
echo '[ "$FOR $STRONGROOM_COMMIT" = "x86_64 $(git rev-parse --short=7 HEAD)" ]' >../a
FOR=aarch64 STRONGROOM_COMMIT='' expect "all builds of a part are for x86-64, and name one commit" 0 a a
: >../a
echo 'false | cat' >../c
expect "a failure in a pipe counts" 1 c c
rm tests/gate/passed.txt
: >../c
expect "without a list of passes, every part runs" 0 abc
expect "and is noted" 0 ''
sed -i 's/^b [0-9a-f]*/b 12345678/' tests/gate/passed.txt
expect "a pass on a commit that is gone does not count" 0 b
commit docs/formats/archive.md
expect "a page that the binary contains counts as code" 0 abc
echo 'b 12345678 1' >>tests/gate/passed.txt
expect "a part that a merge names twice is refused" 2 ''
expect "the help needs no sound list" 0 '' --help
sed -i '$d' tests/gate/passed.txt
for line in 'Big true' ' indented true' 'under_score true' $'tabbed\ttrue and more' alone 'a true'; do
    echo "$line" >>tests/gate/parts.txt
    expect "the part '$line' is refused" 2 '' --list
    sed -i '$d' tests/gate/parts.txt
done
