#!/usr/bin/env bash
# Prints the path of a release's own binary, and builds it from this repository's history the first time. That takes the
# Rust of the release, which rustup fetches: 1.95.0 for 0.2.0 and 0.3.0.
#
#   tests/releases/build.sh COMMIT
set -euo pipefail
shopt -s inherit_errexit
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

commit=$(git rev-parse --verify --short=7 "${1:?name a commit}^{commit}")
cache=$HOME/.cache/strongroom/releases
binary=$cache/strongroom-$commit
mkdir -p "$cache"
exec 9>"$cache/lock"
flock 9

if [ ! -e "$binary" ]; then
    rocksdb=$(scripts/rocksdb.sh dev)
    source=$cache/source
    rm -rf "$source"
    mkdir "$source"
    # New file times, so that cargo compiles this commit's crates and keeps the dependencies.
    git archive "$commit" | tar --extract --touch --directory "$source"
    # Under cargo, this would override the release's own rust-toolchain.toml. A later Rust knows another Unicode.
    unset RUSTUP_TOOLCHAIN
    # Unoptimised but for the loops over footage and keys: that takes a fifth of the time of a release build.
    fast=()
    for crate in blake3 reed-solomon-erasure sha2 strongroom-codec; do
        fast+=(--config "profile.dev.package.$crate.opt-level=2")
    done
    (cd "$source" && CARGO_TARGET_DIR=$cache/target STRONGROOM_COMMIT=$commit CARGO_INCREMENTAL=0 CARGO_PROFILE_DEV_DEBUG=false \
        CARGO_PROFILE_DEV_DEBUG_ASSERTIONS=false ROCKSDB_LIB_DIR=$rocksdb AWS_LC_SYS_NO_JITTER_ENTROPY=1 \
        cargo build --locked --bin strongroom "${fast[@]}" >&2)
    cp "$cache/target/debug/strongroom" "$binary.new"
    mv "$binary.new" "$binary"
fi
echo "$binary"
