"""A stranger can check the bundle, as the manual says. run.sh starts these tests."""

import json
import os
import platform
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import carried
import compiled
import papers
import pytest
from carried import ROOT, output, put_text
from cyclonedx.schema import SchemaVersion
from cyclonedx.validation.json import JsonStrictValidator
from license_expression import get_spdx_licensing
from packageurl import PackageURL

BINARY = Path(os.environ["STRONGROOM_TEST_BINARY"])
BUNDLE = os.environ["STRONGROOM_TEST_BUNDLE"]
ARCHITECTURE = platform.machine()
PACKAGE = "strongroom_1.0.0_amd64.deb"
Json = dict[str, Any]


@pytest.fixture(scope="module")
def typst() -> Path:
    return Path(output(ROOT / "scripts/tools.sh", "typst").strip()) / "bin/typst"


@pytest.fixture(scope="module")
def bill(typst: Path, tmp_path_factory: pytest.TempPathFactory) -> Json:
    if BUNDLE:
        return json.loads(Path(BUNDLE, f"components-{ARCHITECTURE}.cdx.json").read_text())
    work = tmp_path_factory.mktemp("bill")
    program = compiled.program(f"{ARCHITECTURE}-unknown-linux-gnu", work) + compiled.typst(typst, work)
    # Debian's packages are too large to fetch here. Like them, this one has an epoch, a plus and no SPDX licence.
    control = "Package: ffmpeg\nSource: ff++ (1)\nVersion: 7:5.1-0+deb12u1\nArchitecture: amd64\n"
    put_text(f"{control}Maintainer: none\nDescription: none\n", work / "deb/DEBIAN/control")
    put_text("License: Expat\n", work / "copyright")
    (work / "deb/DEBIAN").chmod(0o755)
    output("dpkg-deb", "--build", work / "deb")
    packages = {"strongroom": program, "strongroom-tools": [carried.described(work / "deb.deb", work / "copyright")]}
    return papers.bill(output(BINARY, "--version").strip(), ARCHITECTURE, packages)


def held(bill: Json, holder: str) -> dict[str, Json]:
    """What the components of this name hold, by name."""
    entries = {it["bom-ref"]: it for it in bill["components"]}
    edges = [it for it in bill["dependencies"] if entries.get(it["ref"], {}).get("name") == holder]
    return {entries[it]["name"]: entries[it] for edge in edges for it in edge["dependsOn"]}


def test_the_validator_of_cyclonedx_accepts_the_list_and_not_a_damaged_one(bill: Json) -> None:
    validator = JsonStrictValidator(SchemaVersion.V1_5)
    assert validator.validate_str(json.dumps(bill)) is None
    assert validator.validate_str(json.dumps(bill | {"components": [{"type": "library"}]})) is not None


def test_references_urls_and_licences_are_valid_which_the_schema_does_not_check(bill: Json) -> None:
    references = [it["bom-ref"] for it in bill["components"]]
    assert sorted(references) == sorted({it for edge in bill["dependencies"] for it in edge["dependsOn"]})
    assert {edge["ref"] for edge in bill["dependencies"]} <= {*references, bill["metadata"]["component"]["bom-ref"]}
    for url in (it["purl"] for it in bill["components"] if it["type"] == "library"):
        assert PackageURL.from_string(url).to_string() == url
    spdx = get_spdx_licensing()
    licences = [licence for it in bill["components"] for licence in it.get("licenses", [])]
    for expression in {it["expression"] for it in licences if "expression" in it}:
        assert not spdx.validate(expression).errors, expression


def test_the_list_has_what_is_shipped_and_nothing_that_only_tests_use(bill: Json) -> None:
    program = held(bill, "strongroom")
    assert {"Rust standard library", "openraft", "rustls", "typst", "Lucide"} <= program.keys()
    assert not {"proptest", "fantoccini"} & program.keys()
    assert "ffmpeg" in held(bill, "strongroom-tools")
    assert {"AWS-LC", "jitterentropy"} == held(bill, "aws-lc-sys").keys()
    # These crates end their own version with their library's.
    for crate, library in [("librocksdb-sys", "RocksDB"), ("lz4-sys", "LZ4"), ("zstd-sys", "zstd")]:
        assert re.search(r"\d+\.\d+\.\d+$", program[crate]["version"])[0] == held(bill, crate)[library]["version"]


def test_the_list_has_the_allocator_that_the_binary_reports(bill: Json) -> None:
    said = subprocess.run([BINARY, "--version"], env={"MIMALLOC_VERBOSE": "1"}, capture_output=True, text=True).stderr
    assert f"v{held(bill, 'libmimalloc-sys')['mimalloc']['version']}" in re.findall(r"v[\d.]+", said)


def test_the_list_has_every_font_that_typst_reports(bill: Json, typst: Path) -> None:
    families = output(typst, "fonts", "--ignore-system-fonts").splitlines()
    assert families and {f"{family} fonts" for family in families} <= held(bill, "typst").keys()


def test_packing_stops_at_a_crate_whose_c_nobody_has_named() -> None:
    with pytest.raises(SystemExit, match="libz-sys can compile C"):
        compiled.libraries({"name": "libz-sys", "version": "1.0.0", "dependencies": [{"kind": "build", "name": "cc"}]})


def test_the_openapi_file_has_the_calls_of_this_version() -> None:
    document = json.loads(Path(BUNDLE, "openapi.json").read_text()) if BUNDLE else papers.openapi(BINARY)
    assert document["info"]["version"] == output(BINARY, "--version").split()[1]
    assert "/strongroom.catalog.v1.CatalogService/ShowItem" in document["paths"]


class Person:
    """Has a home folder with a key of their own, and types the manual's commands."""

    def __init__(self, home: Path) -> None:
        self.environment = {"HOME": str(home), "PATH": os.environ["PATH"], "KEY": "Builder"}
        self.home = home
        assert self.type("gpg --batch --passphrase '' --quick-generate-key Builder ed25519", home).returncode == 0

    def type(self, commands: str, folder: Path) -> subprocess.CompletedProcess[str]:
        shell = ["bash", "-c", commands]
        return subprocess.run(shell, cwd=folder, env=self.environment, capture_output=True, text=True)

    def follow(self, page: str, start: str, folder: Path) -> subprocess.CompletedProcess[str]:
        (block,) = re.findall(rf"```sh\n({start}.*?)```", (ROOT / page).read_text(), re.S)
        return self.type(block, folder)

    def sign(self, bundle: Path) -> None:
        papers.put_checksums(bundle)
        assert self.follow("deploy/README.md", "gpg ", bundle).returncode == 0
        assert (bundle / "SHA256SUMS.asc").exists()


@pytest.fixture(scope="module")
def people(tmp_path_factory: pytest.TempPathFactory) -> Iterator[list[Person]]:
    people = [Person(tmp_path_factory.mktemp(name)) for name in ("builder", "forger")]
    yield people
    for person in people:
        person.type("gpgconf --kill gpg-agent", person.home)


@pytest.mark.parametrize("page", ["install.md", "install.zh-CN.md"])
@pytest.mark.parametrize("fate", ["whole", "part", "changed", "added", "listed anew", "signed anew", "unsigned"])
def test_only_the_builders_packages_are_verified(people: list[Person], tmp_path: Path, page: str, fate: str) -> None:
    builder, forger = people
    for name in (PACKAGE, "strongroom-1.0.0-1.aarch64.rpm", "openapi.json"):
        put_text(name, tmp_path / name)
    builder.sign(tmp_path)
    signature = (tmp_path / "SHA256SUMS.asc").read_text()
    if fate in ("changed", "listed anew", "signed anew"):
        put_text("forged", tmp_path / PACKAGE)
    match fate:
        case "part":
            (tmp_path / "strongroom-1.0.0-1.aarch64.rpm").unlink()
        case "added":
            put_text("forged", tmp_path / "strongroom-more_1.0.0_amd64.deb")
        case "listed anew":
            papers.put_checksums(tmp_path)
            put_text(signature, tmp_path / "SHA256SUMS.asc")
        case "signed anew":
            forger.sign(tmp_path)
        case "unsigned":
            (tmp_path / "SHA256SUMS.asc").unlink()
    checked = builder.follow(f"docs/operate/{page}", "gpgv ", tmp_path)
    assert checked.stdout.endswith("verified\n") == (fate in ("whole", "part")), checked


def test_packing_again_neither_keeps_nor_lists_the_old_signature(tmp_path: Path) -> None:
    for name in (PACKAGE, "SHA256SUMS", "SHA256SUMS.asc"):
        put_text(name, tmp_path / name)
    papers.put_checksums(tmp_path)
    assert not (tmp_path / "SHA256SUMS.asc").exists()
    assert (tmp_path / "SHA256SUMS").read_text() == output("sha256sum", PACKAGE, cwd=tmp_path)
