#!/usr/bin/env bash
# Lints the scripts that git tracks or would add, except those in scripts/lint/exempt.txt. It runs every linter, also
# after one has failed, and writes nothing to the checkout.
#
#                all files    source, not tests
#   shell        shellcheck
#   Python       ruff         mypy --strict
#   JavaScript   biome        tsc --checkJs --strict
#
# What the product sends to browsers, exempt or not, is also held against Chromium 80: see scripts/lint/browsers.mjs.
set -euo pipefail
shopt -s inherit_errexit lastpipe
cd "$(dirname "${BASH_SOURCE[0]}")/.."

exempt_list=scripts/lint/exempt.txt
declare -A exempt
shell=() python=() python_source=() python_package=() javascript=() browser_source=() node_source=() pages=() failed=()

main() {
    local file linters
    if ! git rev-parse --git-dir >/dev/null; then
        echo "lint: git lists the files to check, so work in a clone, or run git init here" >&2
        exit 1
    fi
    linters=$(scripts/tools.sh linters)
    PATH=$linters/bin:$PATH
    scratch=$(mktemp -d)
    trap 'rm -r "$scratch"' EXIT

    read_exempt || failed+=("$exempt_list")
    git ls-files -z --cached --others --exclude-standard --deduplicate | while IFS= read -r -d '' file; do
        if [ ! -f "$file" ] || [ -L "$file" ]; then continue; fi
        if [[ $file =~ ^crates/[^/]+/(assets|page)/.*\.(js|css|html)$ ]]; then pages+=("$file"); fi
        if [ -z "${exempt[$file]:-}" ]; then sort_in "./$file"; fi
    done

    lint shellcheck run_shellcheck "${shell[@]}"
    lint ruff run_ruff "${python[@]}"
    lint mypy run_mypy "${python_source[@]}"
    lint mypy run_mypy_on_package "${python_package[@]}"
    lint biome run_biome "${javascript[@]}"
    lint tsc run_tsc "${browser_source[@]}"
    types=node lint tsc run_tsc "${node_source[@]}"
    lint browsers run_browsers "${pages[@]}"
    if [ "${#failed[@]}" -gt 0 ]; then
        echo "lint: mend what is reported above; failed: ${failed[*]}" >&2
        exit 1
    fi
}

read_exempt() {
    local file status=0
    while IFS= read -r file || [ "$file" ]; do
        case $file in '' | '#'*) continue ;; esac
        exempt[$file]=yes
        if [ ! -f "$file" ]; then
            echo "$exempt_list: $file is gone: delete its line, or correct it if the file was moved" >&2
            status=1
        fi
    done <"$exempt_list"
    return "$status"
}

# Files go by their ending, or else by their shebang.
sort_in() {
    local line=
    case $1 in
        *.sh | *.bash) line='#!/sh' ;;
        *.py | *.pyi) line='#!/python' ;;
        *.js | *.mjs | *.cjs) line='#!/node' ;;
        *) IFS= read -r -n 200 line <"$1" || true ;;
    esac
    case "$line " in
        '#!'*[/\ ]sh\ * | '#!'*[/\ ][bd]ash\ *) shell+=("$1") ;;
        '#!'*[/\ ]python*)
            python+=("$1")
            # The benchmarks import tests/common, and rely on its types.
            if is_test "$1" && [[ $1 != ./tests/common/* ]]; then return; fi
            if [[ $1 == ./clients/python/* ]]; then python_package+=("$1"); else python_source+=("$1"); fi
            ;;
        '#!'*[/\ ]node\ * | '#!'*[/\ ]nodejs\ *)
            javascript+=("$1")
            if is_test "$1"; then return; fi
            # Node's types contradict the browser's, so only a program that names Node gets them.
            if grep -qE "^#!|[\"']node:" "$1"; then node_source+=("$1"); else browser_source+=("$1"); fi
            ;;
    esac
}

is_test() { [[ $1 == */tests/* || ${1##*/} =~ ^test_.*\.py$|_test\.py$|^conftest\.py$|\.test\.[cm]?js$ ]]; }

# lint NAME FUNCTION FILE...
lint() { [ $# -eq 2 ] || "${@:2}" || failed+=("$1"); }

run_shellcheck() { shellcheck --norc --external-sources --source-path=SCRIPTDIR "$@"; }

run_ruff() { ruff check --quiet --no-cache --config scripts/lint/ruff.toml "$@"; }

# One by one, because scripts in different folders may have one name. What a file imports is read and not reported.
run_mypy() {
    local file status=0
    for file; do
        MYPYPATH=tests/common mypy --config-file= --strict --python-version 3.11 --follow-imports=silent --no-error-summary \
            --cache-dir "$linters/mypy-cache" "$file" || status=1
    done
    return "$status"
}

# The package imports its dependencies and generated messages, so it is checked as its wheel has it.
run_mypy_on_package() {
    scripts/clients.sh python "$scratch" || return
    mypy --config-file=scripts/lint/package.ini --strict --python-version 3.11 --follow-imports=silent --no-error-summary \
        --python-executable "$(scripts/tools.sh python-client)/bin/python" --cache-dir "$linters/mypy-cache-package" \
        "${@/#.\/clients\/python\/src/$scratch/site}" | sed "s|^$scratch/site|clients/python/src|"
}

run_biome() {
    with_endings biome lint --config-path=scripts/lint/biome-rules.json --error-on-warnings --colors=off -- "$@"
}

run_browsers() { node scripts/lint/browsers.mjs "$linters" "$@"; }

# tsc also reports on what a file imports, so its findings in exempt files are dropped.
run_tsc() {
    local report
    report=$(with_endings tsc --ignoreConfig --allowJs --checkJs --strict --noEmit --pretty false \
        --target es2022 --module preserve --moduleDetection force ${types:+--types "$types"} --typeRoots "$linters/node_modules/@types" -- "$@") && return
    awk 'NR == FNR { exempt[$0]; next }
        !/^ / { file = $0; sub(/\([0-9]+,[0-9]+\): .*/, "", file); is_shown = !(file in exempt) }
        is_shown { print; status = 1 }
        END { exit status }' "$exempt_list" - <<<"${report:-tsc failed without a report}"
}

# with_endings COMMAND... -- FILE...: biome and tsc know JavaScript only by its ending, so a file without one is copied.
with_endings() {
    local command=() file
    while [ "$1" != -- ]; do command+=("$1") && shift; done
    for file in "${@:2}"; do
        case $file in
            *.js | *.mjs | *.cjs) command+=("$file") ;;
            *) install -D "$file" "$scratch/$file.js" && command+=("$scratch/$file.js") ;;
        esac
    done
    "${command[@]}"
}

main
