#!/usr/bin/env bash
# Prints a folder for ROCKSDB_LIB_DIR, and fills it the first time. With that variable set, the crate librocksdb-sys
# links the library in the folder and does not compile its 343 source files one by one.
#
#   scripts/rocksdb.sh source   a static library with hardware CRC, compiled from the crate's sources; what we ship
#   scripts/rocksdb.sh dev      conda-forge's build of the same version where micromamba can install it, else `source`
set -euo pipefail
# Without this, Ctrl-C fails one step, and the next way is tried.
trap 'exit 130' INT
shopt -s inherit_errexit
cd "$(dirname "${BASH_SOURCE[0]}")/.."

say() { printf '%s\n' "rocksdb: $*" >&2; }

# The crate's version ends in RocksDB's: 0.19.0+11.8.1.
crate_version=$(sed -n '/^name = "librocksdb-sys"$/{n;s/^version = "\(.*\)"$/\1/p;}' Cargo.lock)
version=${crate_version#*+}
cache=$HOME/.cache/strongroom

# The definitions that the crate's build script passes on Linux with the features lz4 and zstd.
flags=(
    -std=c++20 -O2 -fPIC -ffunction-sections -fdata-sections -w -include cstdint
    -DNDEBUG=1 -DLZ4=1 -DZSTD=1 -DHAVE_ALIGNED_NEW -DHAVE_UINT128_EXTENSION -DOS_LINUX
    -DROCKSDB_PLATFORM_POSIX -DROCKSDB_LIB_IO_POSIX -DROCKSDB_SCHED_GETCPU_PRESENT
    -DROCKSDB_AUXV_GETAUXVAL_PRESENT -DROCKSDB_FALLOCATE_PRESENT -DROCKSDB_RANGESYNC_PRESENT
)
# Under scripts/cross.sh, the library is for that target.
compiler=${TARGET_CXX:-clang++}
case ${CROSS_ARCHITECTURE:-$(uname -m)} in
    x86_64) flags+=(-msse4.2 -mpclmul) ;;
    # RocksDB asks the kernel before it uses these, and the compiler uses them only where the code names them.
    aarch64) flags+=(-march=armv8-a+crc+crypto) ;;
esac
# Each unit parses RocksDB's headers once, and takes about 2 GiB of memory.
units=8

source_folder=$cache/rocksdb-$crate_version-source-$(cksum <<<"${flags[*]}${TARGET_CXX:-}" | cut -d' ' -f1)
conda_folder=$cache/rocksdb-$version-conda

# The folder into which cargo has unpacked a dependency.
sources_of() {
    cargo metadata --locked --format-version 1 --filter-platform host-tuple |
        grep -o "\"manifest_path\":\"[^\"]*/$1-[0-9][^\"/]*/Cargo.toml\"" | cut -d'"' -f4 | xargs -d '\n' dirname
}

compile() {
    local crate lz4 zstd work=$source_folder/work jobs memory_gib
    crate=$(sources_of librocksdb-sys)
    lz4=$(sources_of lz4-sys)
    zstd=$(sources_of zstd-sys)
    say "compiling RocksDB $version in $units units, once; this takes some minutes"
    rm -rf "$work"
    mkdir -p "$work"
    # The crate brings its own build_version.cc in place of the one that RocksDB's makefile generates.
    sed -e 's/[[:space:]]//g' -e '/^$/d' -e '\|^util/build_version.cc$|d' -e 's|.*|#include "rocksdb/&"|' \
        "$crate/rocksdb_lib_sources.txt" >"$work/all"
    echo '#include "build_version.cc"' >>"$work/all"
    split --number="l/$units" --numeric-suffixes=1 --additional-suffix=.cc "$work/all" "$work/unit-"
    memory_gib=$(awk '/^MemAvailable:/ { print int($2 / 1048576) }' /proc/meminfo)
    jobs=$((memory_gib / 2 < $(nproc) ? memory_gib / 2 : $(nproc)))
    # shellcheck disable=SC2016 # the inner shell expands these
    (cd "$work" && printf '%s\n' unit-*.cc | xargs -P "$((jobs > 0 ? jobs : 1))" -I{} \
        sh -c '"$@" -c "$0" && echo "rocksdb: compiled $0" >&2' {} "$compiler" "${flags[@]}" \
        -I"$crate" -I"$crate/rocksdb" -I"$crate/rocksdb/include" \
        -I"$crate/rocksdb/third-party/gtest-1.8.1/fused-src" -I"$lz4/liblz4/lib" -I"$zstd/zstd/lib")
    "${TARGET_AR:-ar}" crs "$work/librocksdb.a" "$work"/unit-*.o
    mv "$work/librocksdb.a" "$source_folder/"
    rm -r "$work"
}

# Conda-forge's shared library exports all of its C++, and resolving those names takes a sixth of a short command's time.
# So its static library is linked into one that exports only the C functions. Conda-forge's assembler marks more
# instructions as relaxable than older linkers know, and GNU ld 2.40 turns a push of an address into a call of it.
link_c_library() {
    local lib=$conda_folder/env/lib
    echo '{ global: rocksdb_*; local: *; };' >"$conda_folder/exports"
    cc -shared -o "$1" -Wl,--no-relax,--gc-sections,--as-needed,--no-undefined -Xlinker "--version-script=$conda_folder/exports" \
        -Wl,--whole-archive "$lib/librocksdb.a" -Wl,--no-whole-archive \
        -L"$lib" -Xlinker "-rpath=$lib" -lgflags -lsnappy -l:libz.so.1 -llz4 -lzstd -lstdc++ -lm
}

# Programs are linked against a stub with RocksDB's C functions, whose soname is the full path of the real library. So
# they find that library, and it finds its own libstdc++, without an rpath or a variable of theirs.
install_from_conda() {
    local real=$conda_folder/librocksdb-c.so
    { [ -e "$conda_folder/librocksdb.so" ] || scripts/conda.sh "$conda_folder/env" "rocksdb=$version=*_default"; } &&
        link_c_library "$real.part" &&
        nm --dynamic --defined-only "$real.part" | awk '$3 ~ /^rocksdb_/ { print "void " $3 "(void) {}" }' |
        cc -shared -x c - -Xlinker "-soname=$real" -o "$conda_folder/stub" &&
        mv "$conda_folder/stub" "$conda_folder/librocksdb.so" &&
        mv "$real.part" "$real"
}

# Two builds may start at once: the second waits for the first.
lock() {
    mkdir -p "$1"
    exec 9>"$1/lock"
    flock 9
}

from_source() {
    lock "$source_folder"
    [ -e "$source_folder/librocksdb.a" ] || compile
    echo "$source_folder"
}

case "${1:-}" in
    source) from_source ;;
    dev)
        lock "$conda_folder"
        # A library that an earlier version of this script has linked is linked again.
        if [ "$conda_folder/librocksdb-c.so" -nt scripts/rocksdb.sh ] || install_from_conda; then
            echo "$conda_folder"
        else
            from_source
        fi
        ;;
    *)
        say "usage: scripts/rocksdb.sh source | dev"
        exit 2
        ;;
esac
