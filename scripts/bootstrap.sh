#!/usr/bin/env bash
# Installs what a bare Debian with only Rust lacks, and names a compiled RocksDB in .cargo/local.toml. Says nothing and asks
# for nothing where all is there. Every purpose gets a C compiler, make, and libclang for RocksDB's bindings; clang comes
# only where RocksDB is compiled from source.
#
#   scripts/bootstrap.sh           for building, also what we ship
#   scripts/bootstrap.sh --dev     for building in the dev profile alone
#   scripts/bootstrap.sh --demo    at a terminal, where the demo ends in the console, also tries to install ffmpeg for
#                                  footage that plays and, if it need not be compiled, Typst with its font
#   scripts/bootstrap.sh --forms   also Typst and a Chinese font, which print forms as PDF
#   scripts/bootstrap.sh --lint    as --dev, and the linters of scripts
#   scripts/bootstrap.sh --quick   as --dev, and cargo-nextest and the programs that scripts/programs.txt declares for `make test`
#   scripts/bootstrap.sh --check   as --quick and --lint
#   scripts/bootstrap.sh --test    as --quick and --forms, and what all other tests run: Chromium, axe-core, ffmpeg, Go, Java and more;
#                                  MinIO needs micromamba, unless WITHOUT=minio leaves its tests out
#   scripts/bootstrap.sh --dist    as --forms, and rpm, QEMU and Perl for the offline bundle
#   scripts/bootstrap.sh --machines  for building, and debootstrap, iproute2 and poppler for the tests of the package
#   scripts/bootstrap.sh --browser | --station | --ceph | --whisper | --deny   what these parts of the soak and the gate need, such as QEMU
#   scripts/bootstrap.sh --bench   as --test, and iproute2 for the benchmarks
#   scripts/bootstrap.sh --soak    all of it
set -euo pipefail
# Without this, Ctrl-C fails one step, and the next way is tried.
trap 'exit 130' INT
cd "$(dirname "${BASH_SOURCE[0]}")/.."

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

# stddef.h and the like, without which libclang reads no header of RocksDB.
has_clang_headers() {
    local folder
    for folder in /usr/lib/llvm-*/lib /usr/lib /usr/lib64 /usr/local/lib ${LIBCLANG_PATH:+"$LIBCLANG_PATH"}; do
        compgen -G "$folder/clang/*/include/stddef.h" >/dev/null && return 0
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

can_install() { has apt-get && { [ "$(id -u)" -eq 0 ] || has sudo; }; }

updated=
update() {
    [ -z "$updated" ] || return 0
    updated=yes
    as_root apt-get update -qq >&2 || say "apt-get update failed; going on with the lists that apt has"
}

install() {
    can_install && update &&
        as_root env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends --no-remove "$@" >&2
}

require() {
    say "installing $*"
    install "$@" && return
    if can_install; then
        say "apt could not install $*, for the reason above."
    else
        say "could not install $*: that needs apt, and root or sudo."
    fi
    say "On Debian, as root: apt-get install $*. Elsewhere, install the same programs by your system's names."
    exit 1
}

case "${1:-}" in
    '') needs=(release) ;;
    --dev) needs=(dev) ;;
    --demo) needs=(demo) ;;
    --forms) needs=(forms) ;;
    --lint) needs=(lint) ;;
    --quick) needs=(quick) ;;
    --check) needs=(lint quick) ;;
    --test) needs=(forms quick test) ;;
    --dist) needs=(forms dist) ;;
    --browser) needs=(browser) ;;
    --machines) needs=(machines release) ;;
    --station) needs=(machines station release) ;;
    --ceph) needs=(forms quick test ceph) ;;
    --whisper) needs=(forms quick test whisper) ;;
    --bench) needs=(forms quick test bench) ;;
    --deny) needs=(deny) ;;
    --soak) needs=(lint forms quick test dist browser machines station ceph whisper deny release) ;;
    *)
        say "usage: scripts/bootstrap.sh [--dev | --demo | --forms | --lint | --quick | --check | --test | --dist | --browser | --machines | --station | --ceph | --whisper | --deny | --bench | --soak]"
        exit 2
        ;;
esac
needs() { [[ " ${needs[*]} " == *" $1 "* ]]; }

if ! has cargo; then
    say "there is no cargo. Install Rust (https://rustup.rs), then try again."
    exit 1
fi

# Debian 12 has only Node.js 18.
has_node() { has node && has npm && [ "$(node --print 'parseInt(process.versions.node) >= 26')" = true ]; }
if { needs lint || needs test; } && ! has_node; then
    say "the linters and the tests beyond \`make test\` need Node.js 26 with npm. Install it (https://nodejs.org), then try again."
    exit 1
fi

has_font() { [ -n "$(find /usr/share/fonts -name NotoSerifCJK-Regular.ttc 2>/dev/null)" ]; }
has_rocksdb() { compgen -G "$HOME/.cache/strongroom/rocksdb-*/librocksdb.*" >/dev/null; }
has_artifact() { [ -d "/usr/share/maven-repo/$1" ]; }

missing=()
if ! has cc || ! has c++ || ! has make; then missing+=(build-essential); fi
if ! has clang++ && { needs release || { ! scripts/conda.sh && ! has_rocksdb; }; }; then
    # It brings libclang and the headers.
    missing+=(clang)
elif ! has_libclang || ! has_clang_headers; then
    missing+=(libclang-dev)
fi
if needs forms && ! has_font; then missing+=(fonts-noto-cjk); fi
if needs lint || needs test; then
    if ! has git; then missing+=(git); fi
    if ! python3 -c 'import ensurepip, venv' 2>/dev/null; then missing+=(python3-venv); fi
fi
while read -r tier package programs; do
    [ "$tier" = base ] || { [ "$tier" = quick ] && needs quick; } || continue
    for program in $programs; do
        # Tests start the program, and `has` would find the shell's own command.
        if ! type -P "$program" >/dev/null && [[ " ${missing[*]} " != *" $package "* ]]; then missing+=("$package"); fi
    done
done < <(grep . scripts/programs.txt)

# The checker of accessibility; crates/strongroom/tests/cluster/console/chromium.rs names the same file.
axe_version=4.14.2
axe_sha256=e371a5d1ea99627ab4c1a55c4bcea983e309887f5e86d91472c28a56c84f4d5c
axe=$HOME/.cache/strongroom/axe-core-$axe_version.js
if needs test; then
    if ! has pdftotext; then missing+=(poppler-utils); fi
    if [ -z "$(find /usr/share/fonts -name NotoSerifTibetan-Regular.ttf 2>/dev/null)" ]; then missing+=(fonts-noto-core); fi
    if ! has genisoimage; then missing+=(genisoimage); fi
    if ! has qemu-x86_64; then missing+=(qemu-user); fi
    if ! has 7z; then missing+=(p7zip-full); fi
    if ! has faketime; then missing+=(faketime); fi
    if ! has unzip; then missing+=(unzip); fi
    if ! has chromedriver; then missing+=(chromium chromium-driver); fi
    if ! has go || [ ! -d /usr/share/gocode/src/golang.org/x/mod ]; then missing+=(golang-go golang-golang-x-mod-dev); fi
    if [ -z "$(fc-list :lang=zh-cn 2>/dev/null)" ]; then missing+=(fontconfig fonts-noto-cjk); fi
    if ! has ffmpeg; then missing+=(ffmpeg); fi
    if ! /usr/bin/python3 -I -c 'import cv2' 2>/dev/null; then missing+=(python3-opencv); fi
    if ! has firefox-esr && ! has firefox; then missing+=(firefox-esr); fi
    if ! has softhsm2-util; then missing+=(softhsm2); fi
    if [ ! -x /usr/sbin/pkcsslotd ]; then missing+=(opencryptoki); fi
    if ! compgen -G '/usr/lib/*/rsyslog/lmnsd_ossl.so' >/dev/null; then missing+=(rsyslog rsyslog-openssl); fi
    if [ ! -x /usr/sbin/nginx ]; then missing+=(nginx-light); fi
    if [ ! -d /usr/share/lemonldap-ng/portal ] || ! has twiggy; then
        missing+=(nginx-light liblemonldap-ng-portal-perl libio-string-perl libstring-random-perl twiggy)
    fi
    if ! has javac; then missing+=(default-jdk-headless); fi
    if ! has mvn; then missing+=(maven); fi
    for plugin in compiler jar resources; do
        has_artifact "org/apache/maven/plugins/maven-$plugin-plugin" || missing+=("libmaven-$plugin-plugin-java")
    done
    # The compiler plugin reads it, and its package does not depend on it.
    has_artifact org/junit/junit-bom || missing+=(junit5)
    has_artifact org/bouncycastle/bcprov || missing+=(libbcprov-java)
    has_artifact com/fasterxml/jackson/core/jackson-databind || missing+=(libjackson2-databind-java)
    has_artifact com/fasterxml/jackson/dataformat/jackson-dataformat-cbor || missing+=(libjackson2-dataformat-cbor)
fi
if needs forms && ! has python3; then missing+=(python3); fi
if needs test || needs machines; then
    if ! has gpg || ! has gpg-agent || ! has gpgv; then missing+=(gpg gpg-agent gpgv); fi
fi
if needs dist; then
    if ! has rpmbuild; then missing+=(rpm); fi
    if ! has qemu-aarch64; then missing+=(qemu-user); fi
    if ! perl -MFindBin -e1 2>/dev/null; then missing+=(perl); fi
fi
if needs browser; then
    for package in python3-venv ffmpeg libnss3 libasound2 libgl1 libglib2.0-0 libdbus-1-3 libfontconfig1 libgssapi-krb5-2 \
        libx11-xcb1 libxcomposite1 libxcursor1 libxdamage1 libxi6 libxkbcommon0 libxrandr2 libxtst6; do
        dpkg-query --status "$package" >/dev/null 2>&1 || missing+=("$package")
    done
fi
if needs machines; then
    if ! has 7z; then missing+=(p7zip-full); fi
    if ! has isoinfo; then missing+=(genisoimage); fi
    if ! has busybox || ldd "$(command -v busybox)" >/dev/null 2>&1; then missing+=(busybox-static); fi
    if [ ! -x /usr/sbin/debootstrap ]; then missing+=(debootstrap e2fsprogs); fi
    if ! has ip; then missing+=(iproute2); fi
    if ! has sudo; then missing+=(sudo); fi
    if ! has ssh; then missing+=(openssh-client); fi
    if ! compgen -G '/usr/lib/*/libwrap.so.0' >/dev/null; then missing+=(libwrap0); fi
    if ! python3 -c 'import ensurepip, venv' 2>/dev/null; then missing+=(python3-venv); fi
    if ! has pdftotext; then missing+=(poppler-utils); fi
fi
if needs station && ! has qemu-system-x86_64; then missing+=(qemu-system-x86); fi
if needs ceph && ! has radosgw; then missing+=(ceph-mon ceph-osd ceph-common radosgw); fi
if needs bench && ! { has ip && has pgrep; }; then missing+=(iproute2 procps); fi
if needs whisper && ! { has espeak-ng && python3 -c 'import pip' 2>/dev/null; }; then missing+=(espeak-ng python3-pip); fi

if [ "${#missing[@]}" -gt 0 ]; then require "${missing[@]}"; fi

# Plain cargo builds where make does.
if [ -n "${CARGO_TARGET_DIR:-}" ]; then
    mkdir -p "$CARGO_TARGET_DIR"
    if [ ! target -ef "$CARGO_TARGET_DIR" ] && { [ -L target ] || [ ! -e target ]; }; then ln -sfn "$CARGO_TARGET_DIR" target; fi
    if [ ! target -ef "$CARGO_TARGET_DIR" ]; then
        say "make builds in $CARGO_TARGET_DIR, and target is another folder. Delete target, and it becomes a link to the first."
    fi
fi

# Cargo judges our crates by the times of their files, so it would take what another checkout has built for this one's.
if [ -n "${CARGO_TARGET_DIR:-}" ] && [ "$(cat "$CARGO_TARGET_DIR/checkout" 2>/dev/null)" != "$(pwd -P)" ]; then
    rm -rf "$CARGO_TARGET_DIR"/{,*/}{debug,release}/build/{strongroom,strongroom-*,xtask}
    pwd -P >"$CARGO_TARGET_DIR/checkout"
fi

# Where conda-forge lets it down, rocksdb.sh compiles after all.
if ! rocksdb=$(scripts/rocksdb.sh dev) && { has clang++ || ! { require clang && rocksdb=$(scripts/rocksdb.sh dev); }; }; then
    say "could not provide RocksDB: scripts/rocksdb.sh dev failed, and says why above. Mend that and try again,"
    say "or delete .cargo/local.toml and run plain cargo, which compiles RocksDB by itself."
    exit 1
fi
# Gathering entropy from the processor's jitter is half the time of a short command. Development builds use the kernel's.
settings=$(printf '[env]\nAWS_LC_SYS_NO_JITTER_ENTROPY = "1"\nROCKSDB_LIB_DIR = "%s"' "$(sed 's/["\\]/\\&/g' <<<"$rocksdb")")
if [ "$(cat .cargo/local.toml 2>/dev/null)" != "$settings" ]; then
    echo "$settings" >".cargo/local.toml.$$"
    mv ".cargo/local.toml.$$" .cargo/local.toml
fi

has_typst_prebuilt() {
    if [ -n "${STRONGROOM_TYPST:-}" ]; then
        "$STRONGROOM_TYPST" --version >/dev/null 2>&1 && return
        say "STRONGROOM_TYPST names $STRONGROOM_TYPST, which does not run: correct it or unset it"
        needs demo || exit 1
        return 1
    fi
    scripts/tools.sh --no-compile typst >/dev/null
}

if needs forms && ! has_typst_prebuilt; then
    pkg-config --exists openssl 2>/dev/null || require pkg-config libssl-dev
    if ! scripts/tools.sh typst >/dev/null; then
        say "could not install Typst. STRONGROOM_TYPST names one that you have: see docs/use/forms.md"
        exit 1
    fi
fi

# The story needs none of this. Only a visitor gets the console, where footage is played and forms are printed.
if needs demo && [ -t 0 ] && [ -t 1 ]; then
    extras=()
    if ! has ffmpeg; then extras+=(ffmpeg); fi
    if ! has_typst_prebuilt; then
        say "the demo's console prints forms as PDF only after scripts/bootstrap.sh --forms"
    elif ! has_font; then
        extras+=(fonts-noto-cjk)
    fi
    if [ "${#extras[@]}" -gt 0 ]; then
        say "installing ${extras[*]} for the demo's console"
        install "${extras[@]}" || say "could not install ${extras[*]}; the demo goes on without"
    fi
fi

# Cargo finds its subcommands in its own folder, whatever PATH says.
cargo_subcommand() {
    local folder bin=${CARGO_HOME:-$HOME/.cargo}/bin
    cargo "$1" --version >/dev/null 2>&1 && return
    if ! folder=$(scripts/tools.sh "cargo-$1"); then
        say "could not install cargo-$1, for the reason above. Put one on PATH and try again."
        exit 1
    fi
    mkdir -p "$bin"
    ln -sf "$folder/bin/cargo-$1" "$bin/"
}

if needs lint; then
    # Without micromamba, shellcheck is taken out of Debian's package.
    if ! scripts/conda.sh && can_install && ! apt-cache show shellcheck >/dev/null 2>&1; then update; fi
    scripts/tools.sh linters >/dev/null
fi
if needs lint || needs test; then scripts/tools.sh python-client >/dev/null; fi
if needs test; then scripts/tools.sh oidc-provider >/dev/null; fi
if needs quick; then cargo_subcommand nextest; fi
if needs deny; then cargo_subcommand deny; fi

if needs test && ! scripts/tools.sh prometheus >/dev/null 2>&1; then
    if can_install; then update; fi
    scripts/tools.sh prometheus >/dev/null
fi

if needs test && [ "${WITHOUT:-}" != minio ] && ! scripts/tools.sh minio-server >/dev/null; then
    say "two tests need MinIO. Install micromamba, or skip them: make test-all WITHOUT=minio"
    exit 1
fi

if needs test && [ ! -e "$axe" ]; then
    say "fetching axe-core $axe_version from npm"
    fetched=$(mktemp -d)
    trap 'rm -r "$fetched"' EXIT
    archive=$fetched/$(cd "$fetched" && npm pack --loglevel=error "axe-core@$axe_version")
    echo "$axe_sha256  $archive" | sha256sum --check --quiet
    mkdir -p "$(dirname "$axe")"
    tar -xzOf "$archive" package/axe.min.js >"$axe.part"
    mv "$axe.part" "$axe"
fi
