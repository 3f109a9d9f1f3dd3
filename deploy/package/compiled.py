"""What is compiled into our program and into Typst. Listing it also copies its licence files."""

import json
import os
import re
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from carried import ROOT, Component, output, purl, put

PROGRAM = purl("generic", "strongroom", "")
# Linked into every program that we build.
RUNTIMES = [
    ("Rust standard library", "rust-std", "MIT OR Apache-2.0", "rustc"),
    ("libstdc++ and libgcc", "gcc", "GPL-3.0-or-later WITH GCC-exception-3.1", os.environ.get("TARGET_CC", "cc")),
]
ICONS = ROOT / "crates/console/assets/lucide"
TYPST_FONTS = {
    "DejaVu Sans Mono": "Bitstream-Vera",
    "Foxit": "BSD-3-Clause",
    "Libertinus Serif": "OFL-1.1",
    "New Computer Modern": "see licences/typst/fonts/NOTICE",
    "New Computer Modern Math": "see licences/typst/fonts/NOTICE",
}


@dataclass
class Library:
    """C or C++ that a crate brings along. It has a version and advisories of its own."""

    name: str
    licence: str
    header: str
    # Matches each macro of the header that holds the version or a part of it, in their order.
    macros: str

    def version(self, crate: Path) -> str:
        parts = re.findall(rf'^#\s*define\s+(?:{self.macros})\s+"?([\d.]+)', (crate / self.header).read_text(), re.M)
        # mimalloc has one number, such as 30302.
        if len(parts) == 1 and parts[0].isdigit():
            parts = [str(int(part)) for part in (parts[0][:-4], parts[0][-4:-2], parts[0][-2:])]
        if not re.fullmatch(r"\d+\.\d+\.\d+", version := ".".join(parts)):
            sys.exit(f"{crate / self.header} no longer names the version of {self.name}: correct {__file__}")
        return version


JITTER = "aws-lc/third_party/jitterentropy/jitterentropy-library/jitterentropy.h"
# Every crate that runs a C compiler. An empty list says that the code is the crate's own.
LIBRARIES = {
    "aws-lc-sys": [
        Library("AWS-LC", "see licences/aws-lc-sys-*", "aws-lc/include/openssl/base.h", "AWSLC_VERSION_NUMBER_STRING"),
        Library("jitterentropy", "BSD-3-Clause", JITTER, "JENT_M..VERSION|JENT_PATCHLEVEL"),
    ],
    "blake3": [],
    "libmimalloc-sys": [Library("mimalloc", "MIT", "mimalloc/include/mimalloc.h", "MI_MALLOC_VERSION")],
    "librocksdb-sys": [
        Library(
            "RocksDB",
            "(Apache-2.0 OR GPL-2.0-only) AND BSD-3-Clause",
            "rocksdb/include/rocksdb/version.h",
            "ROCKSDB_(?:MAJOR|MINOR|PATCH)",
        )
    ],
    "lz4-sys": [Library("LZ4", "BSD-2-Clause", "liblz4/lib/lz4.h", "LZ4_VERSION_[A-Z]+")],
    "reed-solomon-erasure": [],
    "ring": [],
    "zstd-sys": [Library("zstd", "BSD-3-Clause OR GPL-2.0-only", "zstd/lib/zstd.h", "ZSTD_VERSION_[A-Z]+")],
}


def program(target: str, licences: Path) -> list[Component]:
    """The console's icons, the compilers' libraries, the crates, and the C libraries in those."""
    components = [icons(licences)]
    for name, short, licence, compiler in RUNTIMES:
        version = re.findall(r"\d+\.\d+\.\d+", output(compiler, "--version"))[0]
        components.append(Component(name, version, licence, "the compiler", purl("generic", short, version), PROGRAM))
    tree = ["cargo", "tree", "--locked", "--package=strongroom", "--edges=normal", "--prefix=none", "--target", target]
    used = {tuple(line.split()[:2]) for line in output(*tree, cwd=ROOT).splitlines()}
    metadata = output("cargo", "metadata", "--locked", "--format-version=1", "--filter-platform", target, cwd=ROOT)
    for crate in json.loads(metadata)["packages"]:
        name, version, folder = crate["name"], crate["version"], Path(crate["manifest_path"]).parent
        if crate["source"] and (name, f"v{version}") in used:
            licence = crate["license"] or "see its licence file"
            components.append(Component(name, version, licence, "crates.io", purl("cargo", name, version), PROGRAM))
            components += libraries(crate)
            for file in (file for depth in ["*", "*/*", "*/*/*", "*/*/*/*"] for file in folder.glob(depth)):
                if file.is_file() and re.match(r"licen[cs]e|copying|copyright|notice", file.name, re.I):
                    put(file, licences / f"{name}-{version}" / file.relative_to(folder))
    return components


def icons(licences: Path) -> Component:
    """Each file names the release that it was taken from."""
    versions = {re.findall(r"lucide-static v([\d.]+)", file.read_text())[0] for file in ICONS.glob("*.svg")}
    if len(versions) != 1:
        sys.exit(f"the icons in {ICONS} are of several releases: take all from one")
    version = versions.pop()
    put(ICONS / "LICENSE", licences / f"lucide-static-{version}" / "LICENSE")
    return Component("Lucide", version, "ISC AND MIT", "npm", purl("npm", "lucide-static", version), PROGRAM)


def libraries(crate: dict[str, Any]) -> list[Component]:
    """Of a package in cargo's metadata. Refuses one whose C nobody has looked at, which the list would leave out."""
    name, within = crate["name"], purl("cargo", crate["name"], crate["version"])
    compiles_c = any(it["kind"] == "build" and it["name"] in ("cc", "cmake") for it in crate["dependencies"])
    if compiles_c and name not in LIBRARIES:
        sys.exit(f"the crate {name} can compile C: name the libraries in it under LIBRARIES in {__file__}")
    components = []
    for library in LIBRARIES.get(name, []):
        version = library.version(Path(crate["manifest_path"]).parent)
        url = purl("generic", library.name.lower(), version)
        components.append(Component(library.name, version, library.licence, f"crates.io: {name}", url, within))
    return components


def typst(binary: Path, licences: Path) -> list[Component]:
    """Typst, its crates and the fonts that are built into it."""
    texts = Path(output(ROOT / "scripts/tools.sh", "typst-licences").strip())
    for file in texts.rglob("*"):
        if file.is_file():
            put(file, licences / file.relative_to(texts))
    release = texts.parent.name.removeprefix("typst-")
    own = purl("cargo", "typst-cli", release)
    components = [Component("typst", release, "Apache-2.0, and those in licences/typst", "crates.io: typst-cli", own)]
    # Only conda-forge's build comes with this list.
    for listing in texts.glob("THIRDPARTY.yml"):
        rows = re.findall(r"_name: (.*)\n.*_version: (.*)\n(?:.*\n)?.* license: (.*)", listing.read_text())
        for name, version, licence in rows:
            url = purl("cargo", name, version)
            components.append(Component(name, version, licence, "crates.io, in Typst", url, own))
    for version in {found.decode() for found in re.findall(rb"OpenSSL (3\.\d+\.\d+) \d", binary.read_bytes())}:
        url = purl("generic", "openssl", version)
        components.append(Component("OpenSSL", version, "Apache-2.0", "crates.io: openssl-src, in Typst", url, own))

    # That build lacks the fonts' licences. `cargo info` unpacks the crate that has them.
    output("cargo", "info", "--quiet", f"typst-assets@{release}", cwd=ROOT)
    cargo = Path(os.environ.get("CARGO_HOME", Path.home() / ".cargo"))
    put(next(cargo.glob(f"registry/src/*/typst-assets-{release}/NOTICE")), licences / "fonts/NOTICE")
    for family, licence in TYPST_FONTS.items():
        name = f"{family} fonts"
        url = purl("generic", name.lower().replace(" ", "-"), "")
        components.append(Component(name, "", licence, f"crates.io: typst-assets {release}, in Typst", url, own))
    return components
