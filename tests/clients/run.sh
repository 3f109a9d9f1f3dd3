#!/usr/bin/env bash
# Builds a client library and plays the tests of this folder with it, against a trial cluster of three nodes.
#
#   tests/clients/run.sh path/to/strongroom python|java [OPTIONS OF PYTEST]
set -euo pipefail
usage="usage: $0 path/to/strongroom python|java [OPTIONS OF PYTEST]"
STRONGROOM_TEST_BINARY=$(realpath "${1:?$usage}")
CLIENT_LANGUAGE=${2:?$usage}
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
CLIENT_BUILD=$(mktemp -d)
trap 'rm -rf "$CLIENT_BUILD"' EXIT
tools=$(scripts/tools.sh python-client)
scripts/clients.sh "$CLIENT_LANGUAGE" "$CLIENT_BUILD"
export STRONGROOM_TEST_BINARY CLIENT_LANGUAGE CLIENT_BUILD LC_ALL=C.UTF-8 PYTHONDONTWRITEBYTECODE=1
export PYTHONPATH=$CLIENT_BUILD/site:$PWD/tests/common${PYTHONPATH:+:$PYTHONPATH}
"$tools/bin/python" -m pytest -q --tb=short -p no:cacheprovider --basetemp "$CLIENT_BUILD/tests" tests/clients "${@:3}"
