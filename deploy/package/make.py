#!/usr/bin/env python3
"""Packs a built binary. `make deb` and `make dist` run this; deploy/README.md says what the files are."""

import argparse
import os
import platform
import re
import shutil
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path

import contents
import papers
from carried import ROOT, Debian, needed, output, put, put_text

DEBIAN_NAMES = {"x86_64": "amd64", "aarch64": "arm64"}
# What a build under scripts/cross.sh may ask of a system, by the prefix of its symbols' versions.
NEWEST = {"GLIBC": (2, 28), "GCC": (7, 0, 0)}
SERVICES = " ".join(sorted(unit.name for unit in ROOT.glob("deploy/*.service")))
INSTALLED = (Path(__file__).parent / "installed.sh").read_text()
# Keys and footage stay, whatever becomes of the package.
STOP = f"if [ -d /run/systemd/system ]; then systemctl stop {SERVICES} || true; fi"
DISABLE = f'for unit in {SERVICES}; do rm -f "/etc/systemd/system/multi-user.target.wants/$unit"; done'
RELOAD = "if [ -d /run/systemd/system ]; then systemctl daemon-reload; fi"
ABOUT = {
    "strongroom": "keeps law-enforcement footage as evidence\n"
    "One program: a storage node, an ingest station, a web console and the command line.\n"
    "It brings Typst, which prints forms. Consoles and offices also need strongroom-tools.",
    "strongroom-tools": "ffmpeg, fonts and other programs for Strongroom\n"
    "They play, cut and mask footage, show PDF files and write images of discs.\n"
    "They bring their own libraries, and only Strongroom finds them.",
}


@dataclass
class Package:
    name: str
    # All that `strongroom --version` prints.
    line: str
    architecture: str
    # Holds `usr`.
    tree: Path
    # The newest version that the binary asks of each library; empty for the tools.
    asks: dict[str, str]

    @property
    def version(self) -> str:
        return self.line.split()[1]

    def deb(self, folder: Path) -> None:
        architecture = DEBIAN_NAMES[self.architecture]
        fields = {
            "Package": self.name,
            "Version": self.version,
            "Strongroom-Version": self.line,
            "Architecture": architecture,
            "Maintainer": "The Strongroom authors <strongroom@localhost>",
            "Installed-Size": output("du", "-sk", self.tree / "usr").split()[0],
            "Section": "admin",
            "Priority": "optional",
        }
        if self.asks:
            cpp = ", libstdc++6" if "GLIBCXX" in self.asks else ""
            fields["Depends"] = f"libc6 (>= {self.asks['GLIBC']}), libgcc-s1 | libgcc1{cpp}, passwd"
            instead = ["ffmpeg", "fontconfig", "fonts-noto-cjk", "fonts-noto-core", "genisoimage", "poppler-utils"]
            fields["Recommends"] = ", ".join(["chrony | time-daemon", *(f"{it} | strongroom-tools" for it in instead)])
            fields["Suggests"] = "python3-opencv"
            for name, script in {
                "postinst": f'if [ "$1" = configure ]; then\n{INSTALLED}fi',
                "prerm": f'if [ "$1" = remove ]; then {STOP}; fi',
                "postrm": f'if [ "$1" = purge ]; then {DISABLE}; fi\n{RELOAD}',
            }.items():
                put_text(f"#!/bin/sh\nset -e\n{script}\n", self.tree / "DEBIAN" / name, 0o755)
        fields["Description"] = ABOUT[self.name].replace("\n", "\n ")
        put_text("".join(f"{name}: {value}\n" for name, value in fields.items()), self.tree / "DEBIAN/control")
        file = folder / f"{self.name}_{self.version}_{architecture}.deb"
        output("dpkg-deb", "--build", "--root-owner-group", "-Zgzip", "-z6", self.tree, file)
        shutil.rmtree(self.tree / "DEBIAN")

    def rpm(self, folder: Path) -> None:
        summary, description = ABOUT[self.name].split("\n", 1)
        licence = "Apache-2.0" if self.asks else "GPL-2.0-or-later"
        spec = f"Name: {self.name}\nVersion: {self.version}\nRelease: 1\nSummary: {summary}\n"
        # `cluster upgrade` reads the whole version here, since rpm has no fields of a package's own.
        spec += f"Distribution: {self.line}\n"
        # Left to itself, rpm would offer the carried libraries to the whole system.
        spec += f"License: {licence}, and those in components.csv\nAutoReqProv: no\n"
        if self.asks:
            spec += f"Requires: libc.so.6(GLIBC_{self.asks['GLIBC']})(64bit), libgcc_s.so.1()(64bit)\n"
            spec += "Requires(post): /usr/sbin/useradd\n"
        spec += f"%description\n{description}\n%install\ncp -al {self.tree}/usr %{{buildroot}}/\n"
        if self.asks:
            spec += f"%post\nset -e\n{INSTALLED}"
            spec += f'%preun\nif [ "$1" = 0 ]; then {STOP}; {DISABLE}; fi\n%postun\n{RELOAD}\n'
        spec += "%files\n"
        for path in sorted(self.tree.rglob("*")):
            name = f"/{path.relative_to(self.tree)}"
            if not path.is_dir():
                spec += f'"{name}"\n'
            elif "/strongroom" in name:
                spec += f'%dir "{name}"\n'
        with tempfile.TemporaryDirectory(dir=self.tree.parent) as work:
            put_text(spec, Path(work, "spec"))
            macros = {
                "_topdir": work,
                "_rpmdir": folder,
                "_build_name_fmt": "%%{NAME}-%%{VERSION}-%%{RELEASE}.%%{ARCH}.rpm",
                "_buildhost": "localhost",
                "_binary_payload": "w6.gzdio",
                "_build_id_links": "none",
                "__os_install_post": "%{nil}",
            }
            defined = [f"--define={name} {value}" for name, value in macros.items()]
            output("rpmbuild", "--quiet", "-bb", "--target", self.architecture, *defined, Path(work, "spec"))


def asked_of_the_system(binary: Path, is_portable: bool) -> dict[str, str]:
    """Refuses a binary that would not run on other machines."""
    if any("rocksdb" in name for name in needed(binary)):
        sys.exit(f"{binary} links RocksDB dynamically, so it is a development build: use make deb or make dist")
    if "jent_entropy_init" not in output("readelf", "--syms", "--wide", binary):
        sys.exit(f"{binary} lacks aws-lc's jitter entropy, so it is a development build: use make deb or make dist")
    versions = re.findall(r"Name: (\w+)_([\d.]+) ", output("readelf", "--version-info", "--wide", binary))
    asks = dict(sorted((name, tuple(map(int, version.split(".")))) for name, version in versions))
    if is_portable and (newer := [name for name, version in asks.items() if version > NEWEST.get(name, ())]):
        sys.exit(f"{binary} asks more of {', '.join(newer)} than an old system has: {asks}")
    return {name: ".".join(map(str, version)) for name, version in asks.items()}


def tarball(packages: list[Package], folder: Path) -> None:
    """Both packages in one folder, which runs wherever it is unpacked. Its units are for /usr/local."""
    first = packages[0]
    top = first.tree.parent / f"strongroom-{first.version}"
    top.mkdir()
    for package in packages:
        output("cp", "-al", f"{package.tree}/usr/.", top)
    for unit in ROOT.glob("deploy/*.service"):
        put(unit, top / "lib/systemd/system" / unit.name)
    put_text(f"#!/bin/sh\nset -e\n{INSTALLED}", top / "share/strongroom/add-users", 0o755)
    file = folder / f"{top.name}-{first.architecture}.tar.gz"
    output("tar", "--create", "--gzip", "--sort=name", "--owner=0", "--group=0", "-f", file, top.name, cwd=top.parent)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", type=Path)
    parser.add_argument("folder", type=Path)
    parser.add_argument("--bundle", action="store_true", help="also the tools, rpm, a tarball and the papers")
    arguments = parser.parse_args()
    binary, folder = arguments.binary.resolve(strict=True), arguments.folder.resolve()
    architecture = os.environ.get("CROSS_ARCHITECTURE", platform.machine())
    asks = asked_of_the_system(binary, is_portable="CROSS_ARCHITECTURE" in os.environ)
    run: list[str | Path] = [binary]
    if architecture != platform.machine():
        run = [f"qemu-{architecture}", "-L", os.environ["CROSS_SYSROOT"], binary]
    line = output(*run, "--version").strip()

    os.umask(0o022)
    folder.mkdir(parents=True, exist_ok=True)
    # An earlier version's packages would get into the checksums, and be installed in place of these.
    for name in (architecture, DEBIAN_NAMES[architecture]):
        for earlier in folder.glob(f"strongroom*{name}.*"):
            earlier.unlink()
    debian = Debian(DEBIAN_NAMES[architecture], Path.home() / f".cache/strongroom/debian-{architecture}")
    with tempfile.TemporaryDirectory(dir=folder.parent) as work:
        packages = [Package("strongroom", line, architecture, Path(work, "program"), asks)]
        target = f"{architecture}-unknown-linux-gnu"
        components = {"strongroom": contents.program(binary, run, target, debian, packages[0].tree / "usr")}
        if arguments.bundle:
            packages.append(Package("strongroom-tools", line, architecture, Path(work, "tools"), {}))
            components["strongroom-tools"] = contents.tools(debian, packages[1].tree / "usr")
        for package in packages:
            print(f"packing {package.name} for {architecture}", file=sys.stderr)
            package.deb(folder)
            if arguments.bundle:
                package.rpm(folder)
        if arguments.bundle:
            tarball(packages, folder)
            contents.listed(sum(components.values(), []), folder / f"components-{architecture}.csv")
            papers.put_json(papers.bill(line, architecture, components), folder / f"components-{architecture}.cdx.json")
            # It is the same for every architecture, and an emulated binary cannot start its nodes.
            if architecture == platform.machine():
                papers.put_json(papers.openapi(binary), folder / "openapi.json")
            papers.put_checksums(folder)


if __name__ == "__main__":
    main()
