#!/usr/bin/env bash
# Tests scripts/declared.sh, in a home folder whose name needs quoting.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
home="$folder/案卷 1"
mkdir -p "$folder"/{bin,packages} "$home/.cache/strongroom/typst"
ln -s "$(type -P true)" "$folder/bin/ffmpeg"
touch "$folder/packages/cv2.py"
# Rustup and version managers of Python find their programs through the home folder.
path=$folder/bin:$(rustc --print sysroot)/bin:$(python3 -c 'import os, sys; print(os.path.dirname(sys.executable))'):$PATH

# succeeds TIER COMMAND...
succeeds() {
    local machine=(env HOME="$home" PATH="$path" PYTHONPATH="$folder/packages" LC_ALL=C) launcher
    launcher=$("${machine[@]}" scripts/declared.sh "$1") || exit 1
    "${machine[@]}" "$launcher" "${@:2}" >/dev/null 2>&1
}

untrue() { echo "declared-test: it is not true that $1" >&2 && exit 1; }

succeeds base ls || untrue "the demo has the base system"
succeeds quick python3 -c 'import json' || untrue "tests have Python's standard library"
succeeds console ffmpeg || untrue "the console has ffmpeg"
succeeds base jq --version && untrue "the demo lacks the programs of the tests"
succeeds quick ffmpeg && untrue "tests lack ffmpeg"
succeeds quick python --version && untrue "tests lack the name python, as Debian does"
succeeds quick python3 -c 'import cv2' && untrue "tests lack Python's packages"
succeeds quick python3 -c 'import ensurepip' && untrue "tests lack what Debian ships apart from Python"
succeeds quick bash -c 'ls ~/.cache/strongroom/typst' && untrue "tests lack the tools below the home folder"

# In a copy, with a line more in the list and no line feed after it.
with_line() {
    install -D -t "$folder/copy/scripts" scripts/{declared.sh,programs.txt}
    printf %s "$1" >>"$folder/copy/scripts/programs.txt"
    (cd "$folder/copy" && succeeds quick ffmpeg) 2>/dev/null
}

with_line 'quick ffmpeg ffmpeg kill' || untrue "a last line counts, and may repeat a program"
for line in 'test ffmpeg ffmpeg' 'quick ffmpeg' 'quick ffmpeg ffmpeg # why'; do
    with_line "$line" || true
    said=$("$folder/copy/scripts/declared.sh" quick 2>&1) && untrue "the line '$line' is refused"
    [[ $said == *"$line"* ]] || untrue "the refusal shows the line '$line'"
done
