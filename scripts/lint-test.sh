#!/usr/bin/env bash
# Tests scripts/lint.sh in a repository of its own: each linter fails a bad new file and passes over an exempt one.
set -euo pipefail

scripts=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
repository=$(mktemp -d)
trap 'rm -rf "$repository"' EXIT
cd "$repository"
# In a hook, git's variables name the real repository.
unset "${!GIT_@}"
git init --quiet
mkdir -p scripts
cp -r "$scripts"/{lint,lint.sh,tools.sh,conda.sh} scripts/
exempt=scripts/lint/exempt.txt
# Linting these scripts again in every case would only cost time.
printf '%s\n' scripts/{lint,tools,conda}.sh scripts/lint/browsers.mjs >"$exempt"
git add .

# expect CLAIM FAILED [TEXT...]: lint.sh fails by exactly the linters FAILED and says each TEXT, or passes if FAILED is empty.
expect() {
    local report text unsaid=() status=0
    report=$(scripts/lint.sh 2>&1) || status=$?
    if [ "$2" ]; then
        for text in "${@:3}"; do [[ $report == *"$text"* ]] || unsaid+=("lint.sh does not say: $text"); done
        [[ $status == 1 && ${#unsaid[@]} == 0 && $report == *"; failed: $2" ]] && return
    else
        [ "$status" = 0 ] && return
    fi
    printf '%s\n' "$report" "${unsaid[@]}" "lint-test: it is not true that $1 (exit code $status)" >&2
    exit 1
}

write() { mkdir -p "$(dirname "$1")" && printf '%b\n' "$2" >"$1"; }
forget() { git clean --quiet --force -d && git checkout --quiet -- .; }

# bad LINTER FILE TEXT
bad() {
    write "$2" "$3"
    expect "$1 fails the new file $2" "$1" "$2"
    echo "$2" >>"$exempt"
    expect "$1 passes over the exempt file $2" ''
    forget
}

bad_shell='#!/bin/sh\ncd folder\nls'
untyped_python='def twice(number):\n    return 2 * number'
untyped_javascript='export const twice = (number) => 2 * number;'

bad shellcheck 'with space.sh' "$bad_shell"
bad shellcheck bin/shell "$bad_shell"
bad ruff unused.py 'import os'
bad ruff tests/unused '#!/usr/bin/env python3\nimport os'
bad mypy untyped.py "$untyped_python"
bad mypy bin/untyped "#!/usr/bin/python3\n$untyped_python"
bad biome stop.js 'debugger;'
bad biome tests/stop '#!/usr/bin/env node\ndebugger;'
bad tsc untyped.js "$untyped_javascript"
bad tsc bin/mistyped '#!/usr/bin/env node\nMath.abs("one");'

write tests/untyped.py "$untyped_python"
write tests/untyped.js "$untyped_javascript"
expect "tests need no types" ''
forget

write old.py "$untyped_python"
write old.js "$untyped_javascript"
printf '%s\n' old.py old.js >>"$exempt"
write new.py 'import old\n\nprint(old.__name__)'
write new.js 'import { twice } from "./old.js";\ndocument.title = String(twice(1));'
write new.mjs 'import { readFileSync } from "node:fs";\nreadFileSync(process.argv[2]);'
write new.sh '#!/bin/sh\ncd folder || exit'
expect "good files pass, also where they import exempt ones" ''
forget

# too_new FILE LINE WORDS...: each pair adds a line to an exempt file, and what lint.sh must say of that line.
too_new() {
    local file=crates/web/$1 count=0
    shift
    mkdir -p "$(dirname "$file")"
    echo "$file" >>"$exempt"
    while [ $# -gt 0 ]; do
        echo "$1" >>"$file"
        findings+=("$file:$((++count)): $2")
        shift 2
    done
}

findings=()
lacks='Chromium 80 lacks'
too_new assets/assign.js 'let a; a ??= 1;' 'not the syntax'
too_new assets/await.js 'await fetch("/");' 'not the syntax'
too_new assets/calls.js \
    'document.body.replaceChildren();' "$lacks replaceChildren" \
    '[{ at: 1 }].at(-1);' "$lacks at" \
    'AbortSignal.timeout(1);' "$lacks timeout" \
    'structuredClone(1);' "$lacks structuredClone" \
    'document.querySelector("a:is(.b)"); // newer hasOwn: the mark of another name.' "$lacks is" \
    '"a".replaceAll("a", "b");' "$lacks replaceAll"
too_new assets/styles.css \
    'a { inset: 0; }' "$lacks inset" \
    'a:has(b) { color: red; }' "$lacks has" \
    'a { display: flex; gap: 1px; }' "$lacks flex-gap" \
    'a { height: 1dvh; }' "$lacks dvh" \
    'a { overflow: clip; }' "$lacks clip"
too_new page/page.html \
    '<style>a { aspect-ratio: 1; }</style>' "$lacks aspect-ratio" \
    '<script>Object.hasOwn({}, "a");</script>' "$lacks hasOwn"
expect "what Chromium 80 lacks is reported, also in exempt files" browsers "${findings[@]}"
forget

write crates/web/assets/good.js '// newer replaceChildren: it is asked for.\ndocument.body.replaceChildren?.();\nalert({ at: 1 }.at);'
write crates/web/assets/good.css 'a { display: grid; gap: 1px; }\nb { display: flex; gap: 1px; }
@supports not (gap: revert) { b > * { margin: 1px; } }\n/* newer accent-color: it only adorns. */\na { accent-color: red; }'
expect "old forms, marked uses and flex gaps with margins pass" ''
forget

echo gone.sh >>"$exempt"
expect "an exempt file that is gone is reported" "$exempt" "gone.sh is gone"
forget

write tracked.sh "$bad_shell"
write tracked.py 'import os'
git add .
expect "tracked files are linted, and one failure hides no other" "shellcheck ruff"

echo "lint-test: passed"
