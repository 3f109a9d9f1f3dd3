#!/usr/bin/env python3
"""Kills all nodes of a release's cluster at once and under load, and keeps it as tests/releases/COMMIT/killed.tar.xz.

    tests/releases/killed.py COMMIT

Run it once for a release. The nodes write their rows at a clean stop after the original `before`, and are killed in
their second run. So the rows look whole, while only the logs have what was acknowledged later.

    cluster/             four nodes in four districts, with the scheme 2+2
    files/               every original whose upload had begun, and a receipt beside each that was acknowledged
    items.json           the item of each acknowledged original
    acknowledged.json    "holds": the item of each acknowledged hold
                         "unanswered": the originals and holds that were under way, which may or may not have arrived
"""

import itertools
import json
import os
import random
import signal
import subprocess
import sys
import tempfile
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "common"))

from lived_in import HERE, built
from trial import Failed, Trial, isolated_environment, wait_for

NODES = ["n1", "n2", "n3", "n4"]
SENDERS = ["a", "b", "c", "d"]
LAWYERS = ["A", "B"]
UPLOADS_MIN = 24
HOLDS_MIN = 8
# The last is stored in shards, and the others whole.
SIZES = [2000, 3000, 4000, 70_000]
TIMES = "--recorded-start 2026-03-01T09:30:00+08:00 --recorded-end 2026-03-01T09:31:00+08:00"


class Load:
    def __init__(self, trial: Trial) -> None:
        self.trial = trial
        self.killed = threading.Event()
        self.items: dict[str, str] = {}
        self.holds: dict[str, str] = {}
        self.unanswered: dict[str, list[str]] = {"files": [], "holds": []}

    def upload(self, sender: str) -> None:
        for number, size in enumerate(itertools.cycle(SIZES)):
            if not self.ingest(f"{sender}{number}", size):
                return

    def ingest(self, name: str, size: int) -> bool:
        (self.trial.work / "files" / name).write_bytes(random.Random(name).randbytes(size))
        answer = self.ask(f"ingest files/{name} --unit U1 --device D1 {TIMES}")
        if answer is None:
            self.unanswered["files"].append(name)
            return False
        self.items[name] = answer[0]["item"]
        return True

    def place_holds(self, lawyer: str) -> None:
        for number in itertools.count():
            name = f"H-{lawyer}{number}"
            item = list(self.items.values())[-1]
            if self.ask(f"--as legal hold place {name} --authority 市法院 --reason 诉讼 --item {item}") is None:
                self.unanswered["holds"].append(name)
                return
            self.holds[name] = item

    def ask(self, line: str) -> Any:
        """None if the nodes were killed before they answered."""
        done = self.trial.attempt(line)
        if not done and not self.killed.is_set():
            raise Failed(f"{line}: {done.err}")
        return done.json if done else None

    def kill_nodes_when_busy(self) -> None:
        pids = [self.trial.pid(node) for node in NODES]
        try:
            wait_for("the load", lambda: len(self.items) >= UPLOADS_MIN and len(self.holds) >= HOLDS_MIN, 300, 0.001)
        finally:
            self.killed.set()
            for pid in pids:
                os.kill(pid, signal.SIGKILL)


def store(program: str, folder: Path, archive: Path) -> None:
    (folder / "files").mkdir()
    environment = isolated_environment(folder) | {"STRONGROOM_PATIENCE": "30s"}
    with Trial(program, folder, "cluster", environment) as trial:
        trial.up("--nodes 4 --districts 4 --scheme 2+2 --no-console")
        load = Load(trial)
        load.ingest("before", SIZES[0])
        trial.down()
        trial.up("--no-console")
        with ThreadPoolExecutor(len(SENDERS) + len(LAWYERS)) as threads:
            work = [threads.submit(load.upload, sender) for sender in SENDERS]
            work += [threads.submit(load.place_holds, lawyer) for lawyer in LAWYERS]
            load.kill_nodes_when_busy()
            for one in work:
                one.result()
    (folder / "items.json").write_text(json.dumps(load.items, indent=2))
    acknowledged = {"holds": load.holds, "unanswered": load.unanswered}
    (folder / "acknowledged.json").write_text(json.dumps(acknowledged, indent=2))
    unwanted = ["reserve", "node.log", "LOG", "pid", "./home"]
    options = ["--sparse", "--owner=0", "--group=0", "--numeric-owner", *(f"--exclude={it}" for it in unwanted)]
    subprocess.run(["tar", "--create", "--xz", "--file", archive, *options, "--directory", folder, "."], check=True)


def main(commit: str) -> None:
    archive = HERE / commit / "killed.tar.xz"
    if archive.exists():
        sys.exit(f"{archive} is there, and stays as it is")
    archive.parent.mkdir(exist_ok=True)
    with tempfile.TemporaryDirectory() as folder:
        store(built(commit), Path(folder), archive)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    main(sys.argv[1])
