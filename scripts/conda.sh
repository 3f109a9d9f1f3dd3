#!/usr/bin/env bash
# Installs packages of conda-forge with micromamba, and shows micromamba's output only if it fails.
#
#   scripts/conda.sh FOLDER PACKAGE...   replaces the folder
#   scripts/conda.sh                     succeeds where micromamba exists
set -euo pipefail

# Micromamba's installer makes it a function of the interactive shell, and names the program in MAMBA_EXE.
micromamba=$(command -v micromamba || command -v "${MAMBA_EXE:-micromamba}")
[ $# -gt 0 ] || exit 0
echo "conda: installing ${*:2} from conda-forge" >&2
rm -rf "$1"
if ! told=$("$micromamba" create --yes --prefix "$1" --override-channels --channel conda-forge "${@:2}" 2>&1); then
    printf '%s\n' "$(tail -n 20 <<<"$told")" "conda: micromamba could not install ${*:2}, for the reason above" >&2
    exit 1
fi
