#!/usr/bin/env bash
# Prints the folder of a tool at its pinned version, and fills it the first time. Everything goes below
# ~/.cache/strongroom and nothing needs root; scripts/bootstrap.sh installs what this script needs of the system.
#
#   scripts/tools.sh typst | cargo-nextest | cargo-deny   conda-forge's build where micromamba exists, else compiled
#   scripts/tools.sh --no-compile NAME                    the same, but fails where it would have to compile
#   scripts/tools.sh typst-for TARGET                     Typst for a Rust target; compiled, under scripts/cross.sh, for another's
#   scripts/tools.sh ffmpeg VERSION                       conda-forge's build
#   scripts/tools.sh typst-licences                       the licences of Typst and of what is linked into it
#   scripts/tools.sh minio-server                         conda-forge's build; fails without micromamba
#   scripts/tools.sh prometheus                           with promtool: those on PATH, else Debian's, whose package would start a server
#   scripts/tools.sh sshd | qemu-user-static              Debian's, unpacked, because their packages change the whole machine
#   scripts/tools.sh python-client                        a virtual environment with tests/clients/requirements.txt
#   scripts/tools.sh cyclonedx                            one with tests/package/requirements.txt
#   scripts/tools.sh oidc-provider                        npm's, as a second OpenID provider
#   scripts/tools.sh java-8                               conda-forge's JDK 8, and Debian's Jackson compiled for it
#   scripts/tools.sh linters                              shellcheck, and what scripts/lint/ pins from PyPI and npm
set -euo pipefail
# Without this, Ctrl-C fails one step, and the next way is tried.
trap 'exit 130' INT
shopt -s inherit_errexit nullglob
cd "$(dirname "${BASH_SOURCE[0]}")"

# crates/forms/src/printer.rs names Typst's folder too.
declare -A versions=([typst]=0.15.1 [cargo-nextest]=0.9.132 [cargo-deny]=0.19.0 [shellcheck]=0.9.0 [minio-server]=2025.01.20.14.49.07
    [prometheus]=2.42.0 [openssh-server]=1:9.2p1 [qemu-user-static]=1:7.2 [openjdk]=8 [oidc-provider]=9.17.0)
cache=$HOME/.cache/strongroom

say() { printf '%s\n' "tools: $*" >&2; }
fail() { say "$@" && exit 1; }
# Only programs count, because functions here have the names of tools.
has() { type -P "$1" >/dev/null; }
runs() { "$1" --version >/dev/null 2>&1; }

# Two runs may want one tool at once: the second waits for the first.
lock() {
    mkdir -p "$cache"
    exec 9>"$1.lock"
    flock 9
}

# from_conda FOLDER NAME
from_conda() { ./conda.sh "$1" "$2=${versions[$2]}"; }

# from_debian FOLDER NAME REMEDY: unpacks the package, and installs nothing.
from_debian() {
    rm -rf "$1"
    mkdir -p "$1"
    (cd "$1" && apt-get download -qq -o APT::Sandbox::User="$(id -un)" "$2=${versions[$2]}*" >&2) ||
        fail "could not fetch $2 ${versions[$2]}: on Debian 12 run apt-get update, elsewhere $3"
    dpkg-deb --extract "$1/$2"_*.deb "$1"
    ln -s usr/bin "$1/bin"
}

# rust_program NAME CRATE
rust_program() {
    local folder=$cache/$1-${versions[$1]}
    lock "$folder"
    if ! runs "$folder/bin/$1" && ! from_conda "$folder" "$1"; then
        [ "$may_compile" ] || exit 1
        say "compiling $1 ${versions[$1]}, once; this takes many minutes, which micromamba saves where it works"
        rm -rf "$folder"
        env -u CARGO_TARGET_DIR cargo install --locked --root "$folder" --version "${versions[$1]}" "$2" >&2
    fi
    echo "$folder"
}

# Typst downloads nothing here, but links OpenSSL for it. Forms are short, so it is optimised only a little.
typst_for() {
    local folder=$cache/typst-${versions[typst]}-$1
    if [ "$1" = "$(rustc --print host-tuple)" ]; then rust_program typst typst-cli && return; fi
    lock "$folder"
    if [ ! -e "$folder/bin/typst" ]; then
        say "compiling Typst ${versions[typst]} for $1, once; this takes many minutes"
        env -u CARGO_TARGET_DIR CARGO_PROFILE_RELEASE_OPT_LEVEL=1 CARGO_PROFILE_RELEASE_STRIP=true \
            cargo install --quiet --locked --root "$folder" --version "${versions[typst]}" --target "$1" \
            --no-default-features --features embedded-fonts,vendor-openssl typst-cli >&2
    fi
    echo "$folder"
}

ffmpeg() {
    local folder=$cache/ffmpeg-$1
    lock "$folder"
    [ -x "$folder/bin/ffmpeg" ] || ./conda.sh "$folder" "ffmpeg=$1" || fail "other versions of ffmpeg come through micromamba"
    echo "$folder"
}

# crates/strongroom/tests/cluster/archives/place.rs names the folder too.
minio_server() {
    local folder=$cache/minio-server-${versions[minio-server]}
    lock "$folder"
    runs "$folder/bin/minio" || from_conda "$folder" minio-server || fail "MinIO comes from conda-forge, through micromamba"
    echo "$folder"
}

# crates/strongroom/tests/cluster/input.rs and health/monitoring.rs name the folder too.
prometheus() {
    local folder=$cache/prometheus program
    lock "$folder"
    if has prometheus && has promtool; then
        mkdir -p "$folder/bin"
        for program in prometheus promtool; do
            [ "$(type -P "$program")" -ef "$folder/bin/$program" ] || ln -sf "$(type -P "$program")" "$folder/bin/"
        done
    fi
    if ! runs "$folder/bin/prometheus" || ! runs "$folder/bin/promtool"; then
        from_debian "$folder" prometheus "put prometheus and promtool on PATH"
    fi
    echo "$folder"
}

# unpacked PACKAGE
unpacked() {
    local folder=$cache/$1
    lock "$folder"
    [ -L "$folder/bin" ] || from_debian "$folder" "$1" "run this on Debian 12"
    echo "$folder"
}

typst_licences() {
    local typst package
    typst=$(rust_program typst typst-cli)
    lock "$typst"
    if [ ! -d "$typst/licences" ]; then
        rm -rf "$typst/licences.part"
        if [ -d "$typst/conda-meta" ]; then
            package=$(sed -n 's/.*"extracted_package_dir": "\(.*\)".*/\1/p' "$typst"/conda-meta/typst-*.json)
            cp -r "$package/info/licenses" "$typst/licences.part" ||
                fail "micromamba no longer keeps Typst's licences: delete $typst and try again"
        else
            licences_of_crates "$typst/licences.part"
        fi
        mv "$typst/licences.part" "$typst/licences"
    fi
    echo "$typst/licences"
}

# Copies the licence files of every crate that typst-cli is compiled from. Typst's own are in the crate typst-assets.
licences_of_crates() {
    local sources=${CARGO_HOME:-$HOME/.cargo}/registry/src manifests crate file
    cargo info --quiet "typst-cli@${versions[typst]}" >/dev/null
    manifests=("$sources"/*/"typst-cli-${versions[typst]}/Cargo.toml")
    cargo metadata --quiet --locked --format-version 1 --filter-platform host-tuple --manifest-path "${manifests[0]}" |
        grep -o '"manifest_path":"[^"]*"' | cut -d'"' -f4 | xargs -d '\n' dirname | while read -r crate; do
        for file in "$crate"/{LICEN[CS]E,licen[cs]e,NOTICE,COPYING,COPYRIGHT}*; do
            mkdir -p "$1/${crate##*/}"
            cp -r "$file" "$1/${crate##*/}/"
        done
    done
    cp "$1/typst-assets-${versions[typst]}"/{LICENSE,NOTICE} "$1/"
}

# python_tools NAME REQUIREMENTS PURPOSE
python_tools() {
    local folder requirements=$2
    folder=$cache/$1-$(cksum <"$requirements" | cut -d' ' -f1)
    lock "$folder"
    if [ ! -e "$folder/complete" ] || ! runs "$folder/bin/python"; then
        say "installing $3"
        rm -rf "$folder"
        python3 -m venv "$folder" >&2
        "$folder/bin/pip" install --quiet --disable-pip-version-check --requirement "$requirements" >&2
        touch "$folder/complete"
    fi
    echo "$folder"
}

oidc_provider() {
    local folder=$cache/oidc-provider-${versions[oidc-provider]}
    lock "$folder"
    if [ ! -e "$folder/complete" ]; then
        has npm || fail "oidc-provider needs Node.js 26 with npm (https://nodejs.org)"
        rm -rf "$folder"
        mkdir "$folder"
        npm install --prefix "$folder" --loglevel=error --ignore-scripts --no-audit --no-fund \
            "oidc-provider@${versions[oidc-provider]}" >&2
        touch "$folder/complete"
    fi
    echo "$folder"
}

java_8() {
    local folder=$cache/openjdk-${versions[openjdk]}
    lock "$folder"
    [ -x "$folder/bin/javac" ] || from_conda "$folder" openjdk || fail "Java 8 comes from conda-forge, through micromamba"
    [ -d "$folder/databind" ] || (databind_for "$folder" >&2)
    echo "$folder"
}

# Debian compiles jackson-databind for Java 17, and its other jars for Java 8. The system's apt lists stay as they are.
databind_for() {
    local apt=(apt-get -qq -o Dir::Etc::SourceList="$1/source/list" -o Dir::Etc::SourceParts=- -o Dir::Cache="$1/source"
        -o Dir::State::Lists="$1/source/lists" -o APT::Sandbox::User="$(id -un)")
    rm -rf "$1/source"
    mkdir -p "$1"/source/{lists/partial,classes}
    cd "$1/source"
    apt-get indextargets --format "deb-src \$(REPO_URI) \$(RELEASE) main" 'Codename: bookworm' 'Origin: Debian' | sort -u >list
    "${apt[@]}" update
    "${apt[@]}" source jackson-databind
    mv jackson-databind-*/src .
    sed 's/@package@/com.fasterxml.jackson.databind.cfg/' src/main/java/com/fasterxml/jackson/databind/cfg/PackageVersion.java.in \
        >src/main/java/PackageVersion.java
    find src/main/java -name '*.java' >files
    "$1/bin/javac" -J-XX:TieredStopAtLevel=1 -nowarn -encoding UTF-8 -d classes \
        -cp /usr/share/java/jackson-core.jar:/usr/share/java/jackson-annotations.jar @files
    mv classes "$1/databind"
}

linters() {
    local folder
    folder=$cache/linters-$(cat lint/requirements.txt lint/package.json - <<<"${versions[shellcheck]}" | cksum | cut -d' ' -f1)
    lock "$folder"
    if [ ! -e "$folder/complete" ] || ! runs "$folder/bin/python"; then
        if ! has npm || ! python3 -c 'import ensurepip, venv' 2>/dev/null; then
            fail "the linters need npm and Python with venv: run scripts/bootstrap.sh --lint"
        fi
        say "installing the linters"
        rm -rf "$folder"
        python3 -m venv "$folder"
        from_conda "$folder/shellcheck" shellcheck || from_debian "$folder/shellcheck" shellcheck "install micromamba"
        "$folder/bin/pip" install --quiet --disable-pip-version-check --requirement lint/requirements.txt >&2
        cp lint/package.json "$folder/"
        npm install --prefix "$folder" --loglevel=error --ignore-scripts --no-audit --no-fund --no-package-lock >&2
        ln -s ../shellcheck/bin/shellcheck ../node_modules/.bin/{biome,buf,tsc} "$folder/bin/"
        touch "$folder/complete"
    fi
    echo "$folder"
}

may_compile=yes
if [ "${1:-}" = --no-compile ]; then
    may_compile=
    shift
fi
case "${1:-}" in
    typst) rust_program typst typst-cli ;;
    cargo-nextest | cargo-deny) rust_program "$1" "$1" ;;
    typst-for) typst_for "$2" ;;
    ffmpeg) ffmpeg "$2" ;;
    typst-licences) typst_licences ;;
    minio-server) minio_server ;;
    prometheus) prometheus ;;
    sshd) unpacked openssh-server ;;
    qemu-user-static) unpacked "$1" ;;
    python-client) python_tools "$1" ../tests/clients/requirements.txt "the tools of the Python package" ;;
    cyclonedx) python_tools "$1" ../tests/package/requirements.txt "the validator of CycloneDX" ;;
    oidc-provider) oidc_provider ;;
    java-8) java_8 ;;
    linters) linters ;;
    *)
        say "usage: scripts/tools.sh [--no-compile] typst | cargo-nextest | cargo-deny | typst-for TARGET | ffmpeg VERSION | typst-licences | minio-server | prometheus | sshd | qemu-user-static | python-client | cyclonedx | oidc-provider | java-8 | linters"
        exit 2
        ;;
esac
