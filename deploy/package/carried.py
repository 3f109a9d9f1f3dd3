"""Outside programs for machines that have no mirror, taken from Debian 12 with every library that they load.

They run on Debian's own loader and glibc, so they need nothing of the machine but its kernel and /bin/sh.
"""

import re
import shutil
import subprocess
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path
from urllib.parse import quote

ROOT = Path(__file__).resolve().parents[2]
KEYRING = "/usr/share/keyrings/debian-archive-keyring.gpg"
SOURCES = f"""\
deb [signed-by={KEYRING}] http://deb.debian.org/debian bookworm main
deb [signed-by={KEYRING}] http://deb.debian.org/debian-security bookworm-security main
"""
PROGRAMS = ["ffmpeg", "genisoimage", "poppler-utils", "fontconfig"]
PACKAGES = [*PROGRAMS, "libssl3", "poppler-data", "fonts-noto-cjk", "fonts-noto-core"]
# Poppler has the folder of its encodings compiled in. Ours is reached through the launcher's descriptor.
POPPLER_DATA = (b"/usr/share/poppler\0", b"/proc/self/fd/9/pd\0")
# genisoimage converts names for Joliet with this module of glibc.
CONVERTERS = "module UTF-16BE// INTERNAL UTF-16 1\nmodule INTERNAL UTF-16BE// UTF-16 1\n"
# A descriptor names the kit, because a folder's name may hold the separators of a search path.
LAUNCHER = """\
#!/bin/sh
own=$0
[ ! -L "$own" ] || own=$(readlink -f "$own")
here=${{own%/*}} kit=/proc/self/fd/9
export FONTCONFIG_FILE="$here/fonts/fonts.conf" GCONV_PATH=$kit
exec "$here/{kit}/ld.so" --inhibit-cache --library-path $kit $kit/{name} "$@" 9<"$here/{kit}"
"""
# So few fonts need no cache, and the package owns no folder for one.
FONTS_CONF = """\
<?xml version="1.0"?>
<fontconfig><dir prefix="relative">.</dir><cachedir>/dev/null/none</cachedir></fontconfig>
"""


@dataclass(frozen=True, order=True)
class Component:
    """Something in a package that others wrote."""

    name: str
    version: str
    licence: str
    source: str
    # The package URL, by which scanners look it up.
    purl: str
    # The package URL of what it is compiled into; empty if a package holds it as a file.
    within: str = ""


def purl(kind: str, name: str, version: str) -> str:
    return f"pkg:{kind}/{quote(name, safe='')}" + (f"@{quote(version, safe=':')}" if version else "")


def output(*command: str | Path, cwd: Path | None = None) -> str:
    return subprocess.run(command, check=True, text=True, stdout=subprocess.PIPE, cwd=cwd).stdout


def needed(program: Path) -> list[str]:
    return re.findall(r"\(NEEDED\).*\[(.*)\]", output("readelf", "--dynamic", program))


def put(source: Path, target: Path, mode: int = 0o644) -> None:
    target.parent.mkdir(parents=True, exist_ok=True)
    shutil.copyfile(source, target)
    target.chmod(mode)


def put_text(text: str, target: Path, mode: int = 0o644) -> None:
    target.parent.mkdir(parents=True, exist_ok=True)
    target.write_text(text)
    target.chmod(mode)


def described(package: Path, copyright: Path) -> Component:
    fields = "${Package} ${Version} ${Architecture} ${source:Package} ${source:Version}"
    shown = output("dpkg-deb", "--show", "--showformat", fields, package)
    name, version, architecture, source, source_version = shown.split()
    named = sorted(set(re.findall(r"^License: *(\S.*?) *$", copyright.read_text(errors="replace"), re.M)))
    licence = "; ".join(named) or f"see licences/{name}/copyright"
    # Debian's advisories name the source package.
    url = f"{purl('deb/debian', name, version)}?arch={architecture}&distro=debian-12&upstream={quote(source)}"
    return Component(name, version, licence, f"Debian 12: apt-get source {source}={source_version}", url)


class Debian:
    """Debian's current packages for an architecture, each unpacked in a folder of its own. Nothing is installed."""

    def __init__(self, architecture: str, cache: Path) -> None:
        for folder in ["lists/partial", "archives/partial", "none", "unpacked"]:
            (cache / folder).mkdir(parents=True, exist_ok=True)
        put_text(SOURCES, cache / "sources.list")
        put_text("", cache / "status")
        settings = {
            "APT::Architecture": architecture,
            "APT::Architectures::": architecture,
            "APT::Sandbox::User": output("id", "-un").strip(),
            "Dir::Cache": cache,
            "Dir::Cache::archives": cache / "archives",
            "Dir::Etc::sourcelist": cache / "sources.list",
            "Dir::Etc::sourceparts": cache / "none",
            "Dir::State": cache,
            "Dir::State::status": cache / "status",
        }
        apt = ["apt-get", "-qq", *(f"--option={name}={value}" for name, value in settings.items())]
        output(*apt, "update", "--error-on=any")
        install = [*apt, "install", "--yes", "--no-install-recommends", *PACKAGES]
        output(*install, "--download-only")
        # With an empty folder of archives, apt lists all that it has chosen. Earlier versions stay in the real one.
        (cache / "none/partial").mkdir(exist_ok=True)
        chosen = output(*install, "--print-uris", f"--option=Dir::Cache::archives={cache / 'none'}")
        self.files: dict[str, tuple[Path, Path]] = {}
        self.packages: dict[str, Path] = {}
        self.cache = cache
        self.used: set[Path] = set()
        for line in sorted(chosen.splitlines()):
            self.unpack(cache / "archives" / line.split()[1])

    def unpack(self, package: Path) -> None:
        self.packages[package.name.split("_")[0]] = package
        root = self.cache / "unpacked" / package.name
        if not root.exists():
            output("dpkg-deb", "--extract", package, f"{root}.part")
            Path(f"{root}.part").rename(root)
        for folder in ["lib", "usr/lib", "usr/bin", "usr/share/fonts"]:
            # Of two files with one name, the less deep one is the usual one.
            for path in sorted((root / folder).rglob("*"), key=lambda path: len(path.parts)):
                if path.is_file() and path.resolve().is_relative_to(root.resolve()):
                    self.files.setdefault(path.name, (path, package))

    def take(self, name: str) -> Path:
        path, package = self.files[name]
        self.used.add(package)
        return path

    def carry(self, programs: Iterable[Path], folder: Path, kit: str) -> None:
        """Puts programs with their libraries into `folder/kit`, and a launcher for each into `folder`."""
        wanted = []
        for program in programs:
            put(program, folder / kit / program.name, 0o755)
            put_text(LAUNCHER.format(kit=kit, name=program.name), folder / program.name, 0o755)
            wanted += needed(program)
        while wanted:
            name = wanted.pop()
            is_loader = name.startswith("ld-linux")
            target = folder / kit / ("ld.so" if is_loader else name)
            if not target.exists():
                put(self.take(name), target, 0o755 if is_loader else 0o644)
                wanted += needed(target)
        put(self.take("UTF-16.so"), folder / kit / "UTF-16.so")
        put_text(CONVERTERS, folder / kit / "gconv-modules")

    def carry_encodings(self, kit: Path) -> None:
        """Without them, Poppler leaves out Chinese text whose font is not in the PDF."""
        package = self.packages["poppler-data"]
        self.used.add(package)
        shutil.copytree(self.cache / "unpacked" / package.name / "usr/share/poppler", kit / "pd")
        (library,) = kit.glob("libpoppler.so.*")
        code = library.read_bytes()
        if POPPLER_DATA[0] not in code:
            raise SystemExit(f"{library.name} no longer names its folder of encodings")
        library.write_bytes(code.replace(*POPPLER_DATA))

    def carry_fonts(self, names: Iterable[str], folder: Path) -> None:
        for name in names:
            put(self.take(name), folder / "fonts" / name)
        put_text(FONTS_CONF, folder / "fonts/fonts.conf")

    def account(self, licences: Path) -> list[Component]:
        """Copies the copyright file of each package that was used since the last call, and lists these packages."""
        components = []
        for package in sorted(self.used):
            name = package.name.split("_")[0]
            copyright = self.copyright_of(name, package)
            put(copyright, licences / name / "copyright")
            components.append(described(package, copyright))
        # The copyright files refer to these texts.
        shutil.copytree("/usr/share/common-licenses", licences / "common-licenses")
        self.used.clear()
        return components

    def copyright_of(self, name: str, package: Path) -> Path:
        folder = self.cache / "unpacked" / package.name / "usr/share/doc" / name
        if not folder.is_symlink():
            return folder / "copyright"
        other = folder.readlink().name
        return self.copyright_of(other, self.packages[other])
