#!/usr/bin/env bash
# Installs what a bare Debian with only Rust lacks: a C compiler, make, clang and libclang for RocksDB and its bindings, and
# ccache, which compiles RocksDB once. Says nothing and asks for nothing where all is there.
#
#   scripts/bootstrap.sh           for building
#   scripts/bootstrap.sh --test    also Python with venv, for the test of a client in another language, and tries to
#                                  install libfaketime, for the test of clocks, which is skipped without it
#                                  and Chromium, a Chinese font, ffmpeg and axe-core for the tests of the console
#   scripts/bootstrap.sh --demo    also tries to install ffmpeg, which makes the demo's footage; goes on without it
#   scripts/bootstrap.sh --forms   also Typst and a Chinese font, which print forms as PDF; --test and --demo do so too
set -euo pipefail

say() { printf '%s\n' "bootstrap: $*" >&2; }

has() { command -v "$1" >/dev/null 2>&1; }

has_libclang() {
    local folders=(/usr/lib/llvm-*/lib /usr/lib/*-linux-gnu /usr/lib /usr/lib64 /usr/local/lib)
    [ -n "${LIBCLANG_PATH:-}" ] && folders=("$LIBCLANG_PATH" "${folders[@]}")
    local folder
    for folder in "${folders[@]}"; do
        compgen -G "$folder/libclang.so*" >/dev/null && return 0
        compgen -G "$folder/libclang-[0-9]*.so*" >/dev/null && return 0
    done
    return 1
}

as_root() {
    if [ "$(id -u)" -eq 0 ]; then
        "$@"
    else
        sudo "$@"
    fi
}

install() {
    if ! has apt-get || { [ "$(id -u)" -ne 0 ] && ! has sudo; }; then
        return 1
    fi
    as_root apt-get update -qq >&2 &&
        as_root env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "$@" >&2
}

purpose=build
case "${1:-}" in
    '') ;;
    --demo) purpose=demo ;;
    --test) purpose=test ;;
    --forms) purpose=forms ;;
    *)
        say "usage: scripts/bootstrap.sh [--demo | --test | --forms]"
        exit 2
        ;;
esac

missing=()
if ! has cc || ! has c++ || ! has make; then missing+=(build-essential); fi
if ! has clang; then missing+=(clang); fi
if ! has ccache; then missing+=(ccache); fi
if ! has_libclang; then missing+=(libclang-dev); fi
if [ "$purpose" = test ] && ! python3 -c 'import ensurepip, venv' 2>/dev/null; then missing+=(python3-venv); fi

# The checker of accessibility; crates/strongroom/tests/cluster/console/chromium.rs names the same file.
axe_version=4.14.1
axe_sha256=e6b0ce02b84d892e2e33e403485e7f3d6c29e2be6df65daf44d89ba564139745
axe=$HOME/.cache/strongroom/axe-core-$axe_version.js
if [ "$purpose" = test ]; then
    if ! has openssl; then missing+=(openssl); fi
    if ! has genisoimage; then missing+=(genisoimage); fi
    if ! has 7z; then missing+=(p7zip-full); fi
    if ! has unzip; then missing+=(unzip); fi
    if ! has chromedriver; then missing+=(chromium chromium-driver); fi
    if ! has go || [ ! -d /usr/share/gocode/src/golang.org/x/mod ]; then missing+=(golang-go golang-golang-x-mod-dev); fi
    if [ -z "$(fc-list :lang=zh-cn 2>/dev/null)" ]; then missing+=(fontconfig fonts-noto-cjk); fi
    if ! has ffmpeg; then missing+=(ffmpeg); fi
    if [ ! -e "$axe" ] && ! has npm; then missing+=(npm); fi
fi

if [ "${#missing[@]}" -gt 0 ]; then
    say "installing ${missing[*]}"
    if ! install "${missing[@]}"; then
        say "could not install ${missing[*]}."
        say "On Debian, as root: apt-get install ${missing[*]}. Elsewhere: a C++ compiler, make, clang, libclang and ccache."
        exit 1
    fi
fi

if ! has cargo; then
    say "there is no cargo. Install Rust (https://rustup.rs), then try again."
    exit 1
fi

# Plain cargo builds where make does.
if [ -n "${CARGO_TARGET_DIR:-}" ] && [ ! -e target ] && [ ! -L target ]; then
    mkdir -p "$CARGO_TARGET_DIR"
    ln -s "$CARGO_TARGET_DIR" target
fi

# The typesetter of forms; crates/forms/src/printer.rs names the same folder.
typst_version=0.15.1
typst=$HOME/.cache/strongroom/typst-$typst_version

has_typst() { "${STRONGROOM_TYPST:-$typst/bin/typst}" --version >/dev/null 2>&1; }

install_for_forms() {
    if [ -z "$(find /usr/share/fonts -name NotoSerifCJK-Regular.ttc 2>/dev/null)" ]; then
        say "installing fonts-noto-cjk for forms"
        install fonts-noto-cjk || return 1
    fi
    if ! has_typst && has micromamba; then
        say "installing Typst $typst_version from conda-forge"
        rm -rf "$typst"
        micromamba create --yes --quiet --prefix "$typst" -c conda-forge "typst=$typst_version" >&2
    fi
    if ! has_typst; then
        say "building Typst $typst_version, which takes many minutes; STRONGROOM_TYPST names one that you have"
        pkg-config --exists openssl 2>/dev/null || install pkg-config libssl-dev
        env -u CARGO_TARGET_DIR cargo install --locked --root "$typst" --version "$typst_version" typst-cli >&2
    fi
    has_typst
}

if [ "$purpose" = test ] && ! has pdftotext; then install poppler-utils; fi
if [ "$purpose" != build ] && ! install_for_forms; then
    say "could not install Typst $typst_version or the font Noto Serif CJK: see docs/forms.md"
    [ "$purpose" = demo ] || exit 1
fi

if [ "$purpose" = demo ] && ! has ffmpeg; then
    say "installing ffmpeg for the demo's footage"
    install ffmpeg || say "could not install ffmpeg; the demo goes on without it"
fi

if [ "$purpose" = test ] && ! has faketime; then
    say "installing faketime for the test of clocks"
    install faketime || say "could not install faketime; the test of clocks is skipped"
fi

if [ "$purpose" = test ] && [ ! -e "$axe" ]; then
    say "fetching axe-core $axe_version from npm"
    fetched=$(mktemp -d)
    trap 'rm -r "$fetched"' EXIT
    archive=$fetched/$(cd "$fetched" && npm pack --loglevel=error "axe-core@$axe_version")
    echo "$axe_sha256  $archive" | sha256sum --check --quiet
    mkdir -p "$(dirname "$axe")"
    tar -xzOf "$archive" package/axe.min.js >"$axe.part"
    mv "$axe.part" "$axe"
fi
