#!/usr/bin/env bash
# Prints the path of a launcher: a program that runs its arguments with only what scripts/programs.txt declares for a tier.
# So a test that needs more fails on every machine, and not only on a bare one.
#
#   scripts/declared.sh base | quick | console
#
# The launcher hides other programs on PATH, Python's packages, and the tools below the home folder. It cannot hide a
# file that is opened by its full path: tests/machines/bare.sh finds those.
set -euo pipefail
shopt -s inherit_errexit
script=$(realpath "${BASH_SOURCE[0]}")
cd "$(dirname "$script")/.."

fail() { printf 'declared: %s\n' "$*" >&2 && exit 1; }

tier=${1:-}
help() { sed -n '2,/^set/s/^# \?//p' "$script"; }
if [[ $tier =~ ^(-h|--help)$ ]]; then help && exit; fi
if [[ ! $tier =~ ^(base|quick|console)$ ]]; then help >&2 && exit 2; fi
if grep -nvE '^(#.*|(base|quick|console)( +[[:alnum:]._+-]+){2,} *)?$' scripts/programs.txt >&2; then
    fail "these lines of scripts/programs.txt are malformed. Write base, quick or console, then the Debian package, then its programs"
fi
cache=$HOME/.cache/strongroom

# Prints the path of each program of the tier.
programs() {
    local of names name
    while read -r of _ names; do
        [ "$of" = base ] || [ "$of" = "$tier" ] || continue
        for name in $names; do
            type -P "$name" || [ "$of" = console ] || fail "$name is missing: run scripts/bootstrap.sh --quick"
        done
    done < <(grep . scripts/programs.txt)
    # The README asks for Rust, and a test reads cargo's metadata.
    if [ "$tier" = quick ]; then printf '%s\n' "$(rustc --print sysroot)"/bin/{cargo,rustc}; fi
}

# A virtual environment has none of the machine's packages. Debian ships parts of the standard library apart, too.
make_python() {
    python3 -I -m venv --without-pip "$folder"
    # Debian has the name python3 alone.
    local python
    python=$(realpath "$folder/bin/python3")
    rm "$folder"/bin/*
    ln -s "$python" "$folder/bin/python3"
    local packages=("$folder"/lib/python3*/site-packages)
    echo "import sys; sys.modules.update(dict.fromkeys(['distutils', 'ensurepip', 'lib2to3', 'tkinter']))" \
        >"${packages[0]}/apart.pth"
}

# Tests share their locks on ports, and their compiled shims, with every other run on this machine.
make_home() {
    local shared
    mkdir -p "$folder/home/.cache/strongroom"
    for shared in test-ports test-shims; do
        ln -s "$cache/$shared" "$folder/home/.cache/strongroom/"
    done
}

make_launcher() {
    printf '#!%s\n' "$BASH"
    printf 'export PATH=%s\n' "${folder@Q}/bin"
    # The console may use Typst, which lies below the home folder or is named by a variable.
    if [ "$tier" != console ]; then
        printf 'export HOME=%s\n' "${folder@Q}/home"
        echo 'unset PYTHONHOME PYTHONPATH STRONGROOM_MODELS STRONGROOM_PROGRAMS STRONGROOM_RECOGNISER STRONGROOM_TRACKER STRONGROOM_TYPST'
    fi
    echo 'exec "$@"'
}

paths=$(programs | sort -u)
# Another list, or a program in another place, gets another folder, so a run never loses the one that it uses.
folder=$cache/declared-$tier-$(cat "$script" - <<<"$paths" | cksum | cut -d' ' -f1)
mkdir -p "$cache"/{test-ports,test-shims}
exec 9>"$cache/declared.lock"
flock 9
if [ ! -x "$folder/run" ] || [ -n "$(find "$folder/bin" -xtype l)" ]; then
    rm -rf "$folder"
    mkdir -p "$folder/bin"
    if [ "$tier" = quick ]; then make_python; fi
    grep -v '/python3$' <<<"$paths" | xargs -d '\n' ln -s -t "$folder/bin"
    make_home
    make_launcher >"$folder/run"
    chmod +x "$folder/run"
fi
echo "$folder/run"
