#!/bin/sh
# Makes a Debian package of a built binary: deploy/deb.sh BINARY FOLDER. It brings the program, the services and their users, and
# Typst, which Debian lacks; what is a node's own, `strongroom node init` writes.
set -eu

binary=$1
out=$2
here=$(dirname "$0")
headers=$(objdump -p "$binary")
if echo "$headers" | grep -q 'NEEDED.*librocksdb'; then
    echo "deb: $binary links RocksDB dynamically, so it is a development build and runs on no other machine: use make deb" >&2
    exit 1
fi
if ! nm "$binary" | grep -q jent_entropy_init; then
    echo "deb: $binary lacks aws-lc's jitter entropy, so it was built with the settings for development: use make deb" >&2
    exit 1
fi
typst=$("$here/../scripts/tools.sh" typst)
typst_licences=$("$here/../scripts/tools.sh" typst-licences)
version=$("$binary" --version | cut -d ' ' -f 2)
architecture=$(dpkg --print-architecture)
tree=$(mktemp -d)
trap 'rm -r "$tree"' EXIT
chmod 755 "$tree"

install -D -m 755 "$binary" "$tree/usr/bin/strongroom"
strip --strip-debug "$tree/usr/bin/strongroom"
install -D -m 644 -t "$tree/usr/lib/systemd/system" "$here"/*.service
sed -i 's,/usr/local/bin/,/usr/bin/,' "$tree"/usr/lib/systemd/system/*.service
# The manual keeps its paths, because pages link to each other and messages name them.
(cd "$here/.." && find ./*.md deploy docs \( -name '*.md' -o -name '*.png' \) -exec install -D -m 644 {} "$tree/usr/share/doc/strongroom/{}" \;)
install -D -m 644 -t "$tree/usr/share/strongroom/profiles" "$here"/../profiles/*.toml
install -m 755 "$here/whisper.py" "$tree/usr/share/strongroom/whisper.py"
install -D -m 644 "$here/../LICENSE" "$tree/usr/share/doc/strongroom/copyright"
"$binary" pages --to "$tree/usr/share"
find "$tree/usr/share/man" -name '*.1' -exec gzip -9n {} +
(
    cd "$tree/usr/share"
    install -D -m 644 completions/strongroom.bash bash-completion/completions/strongroom
    install -D -m 644 completions/_strongroom zsh/vendor-completions/_strongroom
    install -D -m 644 completions/strongroom.fish fish/vendor_completions.d/strongroom.fish
    rm -r completions
)

# Off the PATH, so that it stands in no other Typst's way; crates/forms/src/printer.rs names the same place.
install -D -m 755 "$typst/bin/typst" "$tree/usr/lib/strongroom/typst"
cp -r "$typst_licences" "$tree/usr/share/doc/strongroom/typst"
chmod -R u=rwX,go=rX "$tree/usr/share/doc/strongroom/typst"
cat >> "$tree/usr/share/doc/strongroom/copyright" <<COPYRIGHT

/usr/lib/strongroom/typst is $("$tree/usr/lib/strongroom/typst" --version), by the Typst Project Developers, under the Apache License 2.0.
Its licence and notices, and those of the libraries and fonts in it, are in /usr/share/doc/strongroom/typst.
COPYRIGHT

# What they need of the system, as the programs say themselves. dpkg-shlibdeps wants to stand in a source package.
mkdir "$tree/debian" "$tree/DEBIAN"
: > "$tree/debian/control"
needs=$(cd "$tree" && dpkg-shlibdeps -O --warnings=0 "$tree/usr/bin/strongroom" "$tree/usr/lib/strongroom/typst")
needs=${needs#shlibs:Depends=}
rm -r "$tree/debian"

cat > "$tree/DEBIAN/control" <<CONTROL
Package: strongroom
Version: $version
Strongroom-Version: $("$binary" --version)
Architecture: $architecture
Maintainer: The Strongroom authors <strongroom@localhost>
Installed-Size: $(du -sk "$tree/usr" | cut -f 1)
Depends: $needs, adduser
Recommends: chrony | time-daemon, ffmpeg, fontconfig, fonts-noto-cjk, fonts-noto-core, genisoimage, poppler-utils
Suggests: python3-opencv
Section: admin
Priority: optional
Description: keeps law-enforcement footage as evidence
 One program: a storage node, an ingest station, and the command line.
 It brings Typst, which prints forms as PDF in the font of fonts-noto-cjk.
 Clips and stills need ffmpeg, and images of discs genisoimage. A machine that
 is only a node needs none of these three packages.
 After the installation: sudo -u strongroom strongroom node init --help
CONTROL
cat > "$tree/DEBIAN/postinst" <<'POSTINST'
#!/bin/sh
set -e
if [ "$1" = configure ]; then
    for user in strongroom strongroom-console strongroom-station; do
        adduser --system --group --quiet --home "/var/lib/$user" --shell /usr/sbin/nologin "$user"
        chmod 700 "/var/lib/$user"
    done
    # Running nodes are left alone: an upgrade starts them one by one.
    if [ -d /run/systemd/system ]; then systemctl daemon-reload; fi
fi
POSTINST
cat > "$tree/DEBIAN/prerm" <<'PRERM'
#!/bin/sh
set -e
# Keys and footage stay, whatever becomes of the package.
if [ "$1" = remove ] && [ -d /run/systemd/system ]; then
    systemctl stop strongroom.service strongroom-console.service strongroom-station.service strongroom-bays.service || true
fi
PRERM
cat > "$tree/DEBIAN/postrm" <<'POSTRM'
#!/bin/sh
set -e
if [ "$1" = purge ]; then
    for unit in strongroom strongroom-console strongroom-station strongroom-bays; do
        rm -f "/etc/systemd/system/multi-user.target.wants/$unit.service"
    done
fi
if [ -d /run/systemd/system ]; then systemctl daemon-reload; fi
POSTRM
chmod 755 "$tree/DEBIAN/postinst" "$tree/DEBIAN/prerm" "$tree/DEBIAN/postrm"

mkdir -p "$out"
dpkg-deb --build --root-owner-group "$tree" "$out/strongroom_${version}_${architecture}.deb"
