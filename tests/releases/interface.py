#!/usr/bin/env python3
"""Writes a release's interface into tests/releases/interface, in place of that of the release before.

    tests/releases/interface.py COMMIT

    commands.txt      the commands, flags and values that its help shows
    records.txt       the numbers and names of acts, facts and reasons
    protos.binpb.gz   its calls and messages, for tests/releases/breaking.py

Afterwards, empty the two lists of intended breaks in that folder.
"""

import re
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from breaking import BASELINE, buf

HERE = Path(__file__).resolve().parent


@dataclass
class Release:
    sources: Path
    binary: str

    def found(self, pattern: str, files: str) -> Iterator[Any]:
        for file in self.sources.glob(files):
            yield from re.findall(pattern, file.read_text().split("#[cfg(test)]\nmod tests {")[0], re.MULTILINE)

    def help(self, *words: str) -> subprocess.CompletedProcess[str]:
        # 0.4.0 never ends if a flag refuses the name of a role or a media type.
        command = ["prlimit", "--cpu=2", "--core=0", self.binary, *words, "--help"]
        return subprocess.run(command, capture_output=True, text=True, env={"LANG": "C"})


def commands(release: Release) -> Iterator[str]:
    """Walks the help, so hidden commands and flags are left out. Other words for a value count if they are taken."""
    aliases = set(release.found(r'#\[value\(alias = "([^"]+)"', "crates/*/src/**/*.rs"))
    common = set(arguments(release.help().stdout))

    def walk(path: list[str]) -> Iterator[str]:
        text, name = release.help(*path).stdout, " ".join(["strongroom", *path])
        usage = text.split("Usage: ")[1].split("\n")[0]
        if not usage.endswith("<COMMAND>"):
            yield f"{name}: runs"
        position = 0
        for head, about in arguments(text):
            if "--help" in head or "--version" in head or (path and (head, about) in common):
                continue
            flags = re.findall(r"(?:^| )(--?[\w-]+)", head)
            position += not flags
            facts = ["value" if "<" in head or not flags else "switch"]
            facts += [f"{kind} {value}" for kind, value in re.findall(r"\[(env|default): ([^]]*?)=?\]", about)]
            facts += ["many"] * head.endswith("...")
            # In the usage, what is optional has square brackets, and a choice has bars.
            needed = re.sub(r"\[[^]]*\]|<\S*(?: <\w+>)?\|.*>", "", usage).split()
            facts += ["required"] * ((flags[-1] in needed) if flags else head.startswith("<"))
            listed = re.findall(r"^ +- ([^\s:]+)", about, re.MULTILINE)
            for values in re.findall(r"\[possible values: ([^]]*)\]", about):
                listed += values.split(", ")
            if flags and "value" in facts:
                listed += accepted(release, path, flags[-1], about, aliases if listed else set())
            facts += [f"takes {value}" for value in listed]
            yield from (f"{name}: {argument} {fact}" for argument in flags or [f"#{position}"] for fact in facts)
        if "\nCommands:\n" in text:
            shown = re.findall(r"^  (\S+)", text.split("\nCommands:\n")[1].split("\n\n")[0], re.MULTILINE)
            for word in set(shown) - {"help"}:
                yield from walk([*path, word])

    return walk([])


def arguments(text: str) -> list[tuple[str, str]]:
    """The head of each argument in a help, with what is said of it."""
    parts = re.split(r"^ {2,6}((?:-\w, )?--[\w-]+(?: \[?<\S+)*|[<\[]\S+)", text.split("Usage: ")[1], flags=re.MULTILINE)
    abouts = (re.split(r"\n\n\S", about)[0].strip() for about in parts[2::2])
    return list(zip(parts[1::2], abouts, strict=True))


def accepted(release: Release, path: list[str], flag: str, about: str, aliases: set[str]) -> list[str]:
    """Of the words that a flag's help quotes or its refusal lists, those that it takes. None if it takes any word."""
    refusal = release.help(*path, f"{flag}=no-such-word").stderr.split("\n")[0]
    words = re.findall(r"`([\w-]+)`", about) + re.findall(r"([\w-]+)(?=, | or |$)", refusal) + list(aliases)
    return [word for word in set(words) if refusal and release.help(*path, f"{flag}={word}").returncode == 0]


def records(release: Release) -> Iterator[str]:
    """The numbers in records with their names, which packages hold too."""
    for kind, pattern, file in [
        ("act", r'^    (\d+) \w+ "([^"]+)" \[', "declarations/src/table.rs"),
        ("fact", r'^        (\d+) \w+ = "(\w+)",', "*/src/**/record.rs"),
        ("reason", r'^    (\d+) \w+ "(\w+)" \w+;', "types/src/reason.rs"),
    ]:
        yield from (f"{kind} {number}: {name}" for number, name in release.found(pattern, f"crates/{file}"))


def main(commit: str) -> None:
    binary = subprocess.check_output([HERE / "build.sh", commit], text=True).strip()
    with tempfile.TemporaryDirectory() as sources:
        packed = subprocess.check_output(["git", "archive", commit], cwd=HERE.parents[1])
        subprocess.run(["tar", "--extract", "--directory", sources], input=packed, check=True)
        subprocess.run([buf(), "build", f"{sources}/proto", "--exclude-source-info", "-o", BASELINE], check=True)
        for make in [records, commands]:
            lines = sorted(set(make(Release(Path(sources), binary))))
            (HERE / f"interface/{make.__name__}.txt").write_text("".join(f"{line}\n" for line in lines))


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    main(sys.argv[1])
