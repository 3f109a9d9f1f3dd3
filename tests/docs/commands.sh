#!/usr/bin/env bash
# Prints docs/reference/commands.md from the program's own help.
#
#   tests/docs/commands.sh path/to/strongroom > docs/reference/commands.md
set -euo pipefail
binary=${1:?usage: $0 path/to/strongroom}

# WORDS…: "name summary" for each subcommand.
subcommands() {
    "$binary" --lang en "$@" --help | sed -n '/^Commands:$/,/^$/s/^  \([a-z][a-z0-9-]*\)  */\1 /p' | sed '/^help /d'
}

cat <<'PAGE'
# Commands

<!-- Generated: tests/docs/commands.sh path/to/strongroom > docs/reference/commands.md -->

`strongroom COMMAND --help` and the manual pages describe each subcommand and option. [Basics](../use/basics.md) has the common options.

PAGE
subcommands | LC_ALL=C sort | while read -r command summary; do
    names=$(subcommands "$command" | sed "s/ .*//; s/.*/\`&\`/" | paste -s -d ' ')
    echo "- **$command**: $summary.${names:+ ${names// /, }}"
done
