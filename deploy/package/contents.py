"""The files of our two packages, as they lie below /usr."""

import csv
import gzip
import os
import re
from pathlib import Path

import compiled
from carried import ROOT, Component, Debian, output, put, put_text

TOOLS = ["ffmpeg", "ffprobe", "genisoimage", "pdfinfo", "pdftoppm", "fc-list"]
COMPLETIONS = {
    "strongroom.bash": "bash-completion/completions/strongroom",
    "_strongroom": "zsh/vendor-completions/_strongroom",
    "strongroom.fish": "fish/vendor_completions.d/strongroom.fish",
}


def program(binary: Path, run: list[str | Path], target: str, debian: Debian, usr: Path) -> list[Component]:
    """The program, its services and manual, and Typst. `run` runs the binary on this machine."""
    put(binary, usr / "bin/strongroom", 0o755)
    output(os.environ.get("CROSS_PREFIX", "") + "strip", "--strip-debug", usr / "bin/strongroom")
    for unit in ROOT.glob("deploy/*.service"):
        put_text(unit.read_text().replace("/usr/local/bin/", "/usr/bin/"), usr / "lib/systemd/system" / unit.name)
    share, doc = usr / "share", usr / "share/doc/strongroom"
    for profile in ROOT.glob("profiles/*.toml"):
        put(profile, share / "strongroom/profiles" / profile.name)
    put(ROOT / "deploy/whisper.py", share / "strongroom/whisper.py", 0o755)
    for script in ROOT.glob("deploy/models/*.py"):
        put(script, share / "strongroom/models" / script.name, 0o755)
    output(*run, "pages", "--to", share)
    for page in list(share.glob("man/**/*.1")):
        Path(f"{page}.gz").write_bytes(gzip.compress(page.read_bytes(), mtime=0))
        page.unlink()
    for name, place in COMPLETIONS.items():
        (share / place).parent.mkdir(parents=True)
        (share / "completions" / name).rename(share / place)
    (share / "completions").rmdir()
    manual(doc)
    put(ROOT / "LICENSE", doc / "copyright")

    typst = Path(output(ROOT / "scripts/tools.sh", "typst-for", target).strip()) / "bin/typst"
    debian.carry([typst], usr / "lib/strongroom", "typesetter")
    components = compiled.program(target, doc / "licences") + compiled.typst(typst, doc / "licences/typst")
    components += debian.account(doc / "licences")
    return listed(components, doc / "components.csv")


def tools(debian: Debian, usr: Path) -> list[Component]:
    """What consoles and offices need to play, cut and mask footage, to print forms and to write discs."""
    debian.carry([debian.take(name) for name in TOOLS], usr / "lib/strongroom", "tools")
    debian.carry_encodings(usr / "lib/strongroom/tools")
    fonts = re.findall(r'"(Noto[\w-]+\.tt[cf])"', (ROOT / "crates/forms/src/printer.rs").read_text())
    debian.carry_fonts(fonts, usr / "lib/strongroom")
    doc = usr / "share/doc/strongroom-tools"
    return listed(debian.account(doc / "licences"), doc / "components.csv")


def manual(doc: Path) -> None:
    """Every page, and all that one links to. They keep their paths, because links and messages name them."""
    pages = [*ROOT.glob("*.md"), *ROOT.glob("deploy/*.md"), *ROOT.glob("docs/**/*.md")]
    for page in pages:
        links = [link for link in re.findall(r"\]\(([^)#\s]+)", page.read_text()) if "://" not in link]
        for path in [page, *((page.parent / link).resolve(strict=True) for link in links)]:
            for file in path.rglob("*") if path.is_dir() else [path]:
                if file.is_file():
                    put(file, doc / file.relative_to(ROOT), 0o755 if os.access(file, os.X_OK) else 0o644)


def listed(components: list[Component], path: Path) -> list[Component]:
    rows = sorted({(it.name, it.version, it.licence, it.source) for it in components})
    with path.open("w", newline="") as file:
        csv.writer(file).writerows([("name", "version", "licence", "source"), *rows])
    return components
