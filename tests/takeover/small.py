"""A small old store with a takeover of its own."""

import csv
import os
from pathlib import Path

from trial import Outcome
from world import World, require


class Store:
    def __init__(self, world: World, name: str) -> None:
        self.world, self.name, self.folder = world, name, world.folder / name
        self.state = world.folder / f"{name}.state"
        world.must("legal", f"takeover open {name} --system s --custodian custodian")

    def put(self, path: str) -> Path:
        (file := self.folder / path).parent.mkdir(parents=True, exist_ok=True)
        file.write_bytes(os.urandom(500))
        return file

    def export(self, rows: list[dict[str, str]]) -> None:
        with self.folder.with_suffix(".index").open("w", encoding="utf-8", newline="") as index:
            csv.writer(index).writerows([rows[0], *(row.values() for row in rows)])

    def run(self, options: str = "") -> Outcome:
        source = f"--folder {self.name} --index {self.name}.index --unit U1 --list {self.name}.list"
        return self.world.run("custodian", f"takeover run {self.name} {source} --state {self.state} {options}")

    def finish(self, options: str = "") -> Outcome:
        line = f"takeover finish {self.name} --report {self.name}.report --state {self.state} {options}"
        return self.world.run("custodian", line)

    def lines(self, paper: str) -> list[dict[str, str]]:
        """Of the `list` or the `report`."""
        with self.folder.with_suffix(f".{paper}").open(encoding="utf-8-sig", newline="") as file:
            return [{head.lower(): cell.strip() for head, cell in line.items()} for line in csv.DictReader(file)]


def same(found: object, expected: object, rule: str) -> None:
    require(found == expected, rule, f"{found!r} is not {expected!r}")
