#!/usr/bin/env bash
# Runs a command with compilers that build for an architecture against glibc 2.28, and fetches them the first time.
#
#   scripts/cross.sh x86_64 | aarch64 COMMAND...
#
# Cargo then builds for that target. Other builds find the compilers as ${CROSS_PREFIX}gcc and so on, and the target's
# glibc in $CROSS_SYSROOT. They come from conda-forge and run on x86-64.
set -euo pipefail
shopt -s inherit_errexit
scripts=$(dirname "$(realpath "${BASH_SOURCE[0]}")")

glibc=2.28
gcc=14.3.0

say() { printf '%s\n' "cross: $*" >&2; }
fail() { say "$@" && exit 1; }

architecture=${1:-}
case $architecture in
    x86_64) platform=linux-64 ;;
    aarch64) platform=linux-aarch64 ;;
    *) fail "usage: scripts/cross.sh x86_64 | aarch64 COMMAND..." ;;
esac
shift
target=$architecture-unknown-linux-gnu
toolchain=$HOME/.cache/strongroom/toolchain-$architecture-gcc-$gcc-glibc-$glibc
export CROSS_ARCHITECTURE=$architecture
export CROSS_PREFIX=$toolchain/bin/$architecture-conda-linux-gnu-
export CROSS_SYSROOT=$toolchain/$architecture-conda-linux-gnu/sysroot

install_compilers() {
    "$scripts/conda.sh" || fail "the compilers come from conda-forge: install micromamba"
    "$scripts/conda.sh" "$toolchain" "gxx_impl_$platform=$gcc" "sysroot_$platform=$glibc" nasm
    # These compilers write their own folder into every program as a place to look for libraries.
    sed -i "s|%{!static:-rpath $toolchain/lib}||" "$toolchain"/lib/gcc/*/"$gcc"/specs
    # An old system's libstdc++ is too old for RocksDB. The linker finds the static one first in this folder.
    mkdir "$toolchain/static"
    ln -s "$("${CROSS_PREFIX}g++" -print-file-name=libstdc++.a)" "$toolchain/static/"
    # A real system has it, and programs that are emulated in the sysroot need it.
    cp -L "$("${CROSS_PREFIX}gcc" -print-file-name=libgcc_s.so.1)" "$CROSS_SYSROOT/lib64/"
    touch "$toolchain/complete"
}

# Where rustup cannot fetch the target's standard library, it is compiled from the same version's source. Only this step
# uses an unstable option of cargo.
compile_std() {
    local version=$1 folder=$2 work=$2.part
    say "rustup has no standard library for $target, so it is compiled once"
    "$scripts/conda.sh" "$work" --no-deps "rust-src=$version"
    mkdir -p "$work/empty/src" "$work/root/lib/rustlib/$target/lib"
    printf '[package]\nname = "empty"\nedition = "2024"\n[workspace]\n' >"$work/empty/Cargo.toml"
    : >"$work/empty/src/lib.rs"
    (cd "$work/empty" && RUSTC_BOOTSTRAP=1 __CARGO_TESTS_ONLY_SRC_ROOT=$work/lib/rustlib/src/rust/library \
        RUSTFLAGS="-Cembed-bitcode=yes -Cforce-frame-pointers=non-leaf -Zunstable-options" \
        cargo build --quiet --release -Zbuild-std=std,panic_unwind,proc_macro,test --target "$target" --target-dir "$work/target")
    rm -r "$work/target/$target/release/build/empty"
    cp "$work/target/$target"/release/build/*/*/out/*.{rlib,rmeta} "$work/root/lib/rustlib/$target/lib/"
    mv "$work/root" "$folder"
    rm -r "$work"
}

mkdir -p "${toolchain%/*}"
exec 9>"$toolchain.lock"
flock 9
[ -e "$toolchain/complete" ] || install_compilers
# Rust's own linker, as in a build for this machine. GNU's does not look back from RocksDB to the libraries that it needs.
ln -sf "$(rustc --print target-libdir)/../bin/gcc-ld/ld.lld" "$toolchain/libexec/gcc/$architecture-conda-linux-gnu/$gcc/ld"
flags="-L native=$toolchain/static"
rust=$(rustc --version | cut -d' ' -f2)
std=$HOME/.cache/strongroom/rust-std-$rust-$target
if [ ! -d "$std" ] && [ ! -d "$(rustc --print target-libdir --target "$target")" ]; then
    rustup target add "$target" 2>/dev/null || compile_std "$rust" "$std"
fi
[ ! -d "$std" ] || flags+=" --sysroot $std"
exec 9>&-

# Build scripts and macros run on this machine, and keep its own compilers.
variable=${target//-/_}
export HOST_CC=cc HOST_CXX=c++ HOST_AR=ar
export TARGET_CC=${CROSS_PREFIX}gcc TARGET_CXX=${CROSS_PREFIX}g++ TARGET_AR=${CROSS_PREFIX}ar
export CARGO_BUILD_TARGET=$target
export "CARGO_TARGET_${variable^^}_RUSTFLAGS=$flags -C linker=${CROSS_PREFIX}gcc"
# This machine's headers do for x86-64. Its variable would have cargo compile all that uses RocksDB at each change of target.
[ "$architecture" = x86_64 ] || export "BINDGEN_EXTRA_CLANG_ARGS_$variable=--sysroot=$CROSS_SYSROOT"
export PATH=$PATH:$toolchain/bin
exec "$@"
