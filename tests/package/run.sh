#!/usr/bin/env bash
# Tests the papers of the offline bundle. With a bundle, it judges that one's list and OpenAPI file; without, it makes them.
#
#   tests/package/run.sh path/to/strongroom [BUNDLE]
set -euo pipefail
STRONGROOM_TEST_BINARY=$(realpath "${1:?usage: $0 path/to/strongroom [BUNDLE]}")
STRONGROOM_TEST_BUNDLE=${2:+$(realpath "$2")}
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
tools=$(scripts/tools.sh cyclonedx)
export STRONGROOM_TEST_BINARY STRONGROOM_TEST_BUNDLE PYTHONPATH=$PWD/deploy/package
"$tools/bin/python" -B -m pytest -q --tb=short -p no:cacheprovider --basetemp "$work/t" tests/package
