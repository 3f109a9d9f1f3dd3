"""Holds the output that the manual shows against what its commands printed. guide.sh calls it.

    outputs.py split|check|update FOLDER PAGE…

`split` writes each `sh` block to FOLDER/NAME.sh, and prints the names. guide.sh runs them into FOLDER/NAME.txt.
`check` compares that with the `text` block that directly follows, if there is one. A line `…` stands for any number of
lines, and what differs from run to run is masked on both sides. `update` rewrites the blocks that `check` would refuse.
"""

import difflib
import re
import sys
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

GAP = "…"
# Most commands end with this line, so a block may leave it out without a gap.
REMINDER = "this is a trial cluster: its clock can be set, and nothing in it is evidence"
BLOCK = re.compile(r"^```sh\n(?P<commands>(?:(?!```).*\n)*)```\n(?:\n```text\n(?P<shown>(?:(?!```).*\n)*)```$)?", re.M)
# An upload prints the first two lines only on a slow machine, and a new cluster the third only for a second.
PASSING = re.compile(r"waiting for the cluster|\d+ / \d+ files, ")

# What varies, and the word that stands for it. The patterns apply in this order.
MASKS = [
    (r"\d{4}-\d\d-\d\dT[\d:.]+\+08:00|\d{8}T\d{6}", "TIME"),
    (r"\d{4}-\d\d-\d\d \d\d:\d\d:\d\d\b", "TIME"),  # in an item's name
    (r"\d\d:?\d\d:?\d\d\.\d{3}", "POSITION"),  # in a film: it depends on ffmpeg's release
    (r"[A-Za-z0-9+/]{43}=", "DIGEST"),
    (r"\b[0-9a-f]{8,}\b", "ID"),  # also a digest, and a time or date in digits
    (r"\b[\d.]+ (B|KiB|MiB)\b", "SIZE"),
    (r"(localhost|127\.0\.0\.1):\d+", "ADDRESS"),
    (r"(#|\brecord +|\bledger prove |\bof size |\brunning +)\d+", r"\1NUMBER"),  # a record, or a process
    (r"\s+", " "),  # the padding of columns
]


@dataclass
class Block:
    name: str
    match: re.Match[str]


def main() -> int:
    action, folder, pages = sys.argv[1], Path(sys.argv[2]), [Path(page) for page in sys.argv[3:]]
    if action == "split":
        split(folder, pages)
    elif action == "update":
        for page in pages:
            update(folder, page)
    elif sum(check(folder, page) for page in pages):
        print("If the program is right, run this again with UPDATE_OUTPUTS=1, and read the changes.", file=sys.stderr)
        return 1
    return 0


def split(folder: Path, pages: list[Path]) -> None:
    folder.mkdir(parents=True, exist_ok=True)
    for page in pages:
        for block in blocks(page):
            commands = re.sub(r"^make .*\n", "", block.match["commands"], flags=re.M)
            commands = re.sub(r"^strongroom (.*)  # refused$", r"refused \1", commands, flags=re.M)
            (folder / f"{block.name}.sh").write_text(commands, "utf-8")
            print(block.name)


def check(folder: Path, page: Path) -> int:
    """Reports the blocks that differ, and returns their number."""
    wrong = list(differing(folder, page))
    for block, shown, printed in wrong:
        line = block.match.string.count("\n", 0, block.match.start("shown"))
        changes = list(difflib.unified_diff(masked(shown), masked(rewritten(shown, printed)), lineterm=""))[2:]
        report = [f"{page}:{line}: the output differs", *changes, "The commands printed:", *printed, ""]
        print("\n".join(report), file=sys.stderr)
    return len(wrong)


def update(folder: Path, page: Path) -> None:
    text = page.read_text("utf-8")
    for block, shown, printed in reversed(list(differing(folder, page))):
        start, end = block.match.span("shown")
        text = text[:start] + "".join(f"{line}\n" for line in rewritten(shown, printed)) + text[end:]
        page.write_text(text, "utf-8")


def blocks(page: Path) -> Iterator[Block]:
    for number, match in enumerate(BLOCK.finditer(page.read_text("utf-8")), 1):
        yield Block(f"{page.stem}-{number}", match)


def differing(folder: Path, page: Path) -> Iterator[tuple[Block, list[str], list[str]]]:
    for block in blocks(page):
        if block.match["shown"] is not None:
            shown = block.match["shown"].splitlines()
            output = (folder / f"{block.name}.txt").read_text("utf-8-sig").rstrip()
            lines = [line.rstrip() for line in output.splitlines() if not PASSING.match(line)]
            printed = [line for line in lines if line != REMINDER or REMINDER in shown]
            if not fits(shown, printed):
                yield block, shown, printed


def fits(shown: list[str], printed: list[str]) -> bool:
    pattern = "".join(r"(?:.*\n)*?" if line == GAP else re.escape(line) + "\n" for line in masked(shown))
    return re.fullmatch(pattern, "".join(f"{line}\n" for line in masked(printed))) is not None


def rewritten(shown: list[str], printed: list[str]) -> list[str]:
    """What was printed, with gaps where the page has them. A changed line beside a gap becomes its closest match."""
    old, new = masked(shown), masked(printed)
    lines: list[str] = []
    for _, old_start, old_end, start, end in difflib.SequenceMatcher(None, old, new, autojunk=False).get_opcodes():
        keep = new[start:end]
        if GAP in old[old_start:old_end]:
            keep = [near for line in old[old_start:old_end] for near in difflib.get_close_matches(line, keep, 1)]
        for index in range(start, end):
            if new[index] in keep:
                keep.remove(new[index])
                lines.append(printed[index])
            elif lines[-1:] != [GAP]:
                lines.append(GAP)
    return lines


def masked(lines: list[str]) -> list[str]:
    for pattern, word in MASKS:
        lines = [re.sub(pattern, word, line).strip() for line in lines]
    return lines


if __name__ == "__main__":
    sys.exit(main())
