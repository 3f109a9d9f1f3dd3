#!/usr/bin/env bash
# Builds a client library into a folder, with pinned tools, and writes nothing to the checkout.
#
#   scripts/clients.sh python FOLDER   the wheel, and FOLDER/site with the wheel installed
#   scripts/clients.sh java FOLDER     the jar, and links to Debian's jars that it needs; a warning is an error
set -euo pipefail
usage="usage: $0 python|java FOLDER"
repository=$(realpath "$(dirname "${BASH_SOURCE[0]}")/..")
mkdir -p "${2:?$usage}"
folder=$(realpath "$2")
scratch=$(mktemp -d)
trap 'rm -r "$scratch"' EXIT

fail() { echo "clients: $*" >&2 && exit 1; }

build_python() {
    local tools told
    tools=$("$repository/scripts/tools.sh" python-client)
    cd "$repository/clients/python"
    told=$("$tools/bin/python" -B -m hatchling build --target wheel --directory "$scratch" 2>&1) || fail "$told"
    rm -rf "$folder/site"
    "$tools/bin/python" -m zipfile --extract "$scratch"/*.whl "$folder/site"
    mv "$scratch"/*.whl "$folder/"
}

build_java() {
    local libraries=/usr/share/maven-repo plugin version
    local versions=(-Djackson.version=2.x -Dbouncycastle.artifact=bcprov -Dbouncycastle.version=debian)
    for plugin in compiler jar resources; do
        version=$(printf '%s\n' "$libraries/org/apache/maven/plugins/maven-$plugin-plugin"/* | sort -V | tail -n 1)
        [ -d "$version" ] || fail "Maven's $plugin plugin is missing: run scripts/bootstrap.sh --test"
        versions+=("-D$plugin-plugin.version=${version##*/}")
    done
    cd "$scratch"
    cp -r "$repository"/clients/java/{pom.xml,src} .
    echo "<settings><mirrors><mirror><id>debian</id><mirrorOf>*</mirrorOf><url>file://$libraries</url></mirror></mirrors></settings>" >settings.xml
    # A short run ends before the second compiler pays.
    MAVEN_OPTS='-XX:TieredStopAtLevel=1 -XX:+UseSerialGC' mvn --batch-mode --quiet --offline --settings settings.xml \
        -Daether.offline.protocols=file -Dmaven.repo.local="$scratch/repository" "${versions[@]}" package >&2
    mv target/strongroom-client.jar "$folder/"
    ln -sf /usr/share/java/{bcprov,jackson-{annotations,core,databind,dataformat-cbor}}.jar "$folder/"
}

case $1 in
    python) build_python ;;
    java) build_java ;;
    *) fail "$usage" ;;
esac
