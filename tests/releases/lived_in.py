#!/usr/bin/env python3
"""Has a release's own program bring a cluster into every state, and keeps it as tests/releases/COMMIT/lived-in.tar.xz.

    tests/releases/lived_in.py COMMIT

Run it once for each release. The steps are those of the release's own tests/whole/states.py. `running` starts such a
cluster with any program, and always at the same time of the same day.
"""

import contextlib
import importlib
import json
import os
import re
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime, timedelta
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "common"))

from trial import CHECKOUT, Outcome, Trial, execute, reserve_ports, wait_for

HERE = Path(__file__).resolve().parent
NODES = ["n1", "n2", "n3"]
# These stages need addresses and folders outside the cluster.
STAGES_LEFT_OUT = {"archive", "operations", "witness", "maintenance"}
LAST_STEPS = """
    legal: {copy} {_ended}
    approver: request approve {request}
    legal: item restrict {_ended} --kind suspected-secret {why}
    legal: {copy} {_granted}
    approver: request approve {request}
    ops: cluster quota set --unit U1 --stored 50TB {why}
    auditor: ledger checkpoint --to checkpoint
    auditor: ledger rows --to rows.jsonl
    auditor~ ledger export --to records.jsonl
"""
# By then, whatever lasts minutes has ended, and whatever lasts days has not.
STOPPED_SECONDS = 3 * 3600
PATIENCE_SECONDS = 300


@dataclass
class Cluster:
    trial: Trial
    # The item of each film, by its name.
    films: dict[str, str]
    # The month in which most things were done, and the one more than half a year before.
    months: dict[str, str]
    # When it was started, in UTC: by its machines' clocks, and by its own, which was set ahead.
    starts: list[datetime]

    def run(self, program: str, words: list[str]) -> Outcome:
        """The client may be another program than that of the nodes."""
        return execute(program, *words, cwd=self.trial.work, env=self.trial.environment)


def built(commit: str) -> str:
    return subprocess.check_output([HERE / "build.sh", commit], text=True).strip()


def archive_of(commit: str) -> Path:
    return HERE / commit / "lived-in.tar.xz"


@contextlib.contextmanager
def running(archive: Path, program: str, later_seconds: int = 0) -> Iterator[Cluster]:
    """A copy of a stored cluster, whose nodes run `program`. A later program has upgraded it."""
    with tempfile.TemporaryDirectory() as work:
        folder = Path(work)
        subprocess.run(["tar", "--extract", "--file", archive, "--directory", folder], check=True)
        facts = json.loads((folder / "lived-in.json").read_text())
        move_to_free_ports(folder / "c")
        start = facts["stopped"] + STOPPED_SECONDS + later_seconds
        starts = [datetime(1970, 1, 1) + timedelta(days, start) for days in (0, facts["days_ahead"])]
        with Trial(program, folder, "c", environment(folder, start)) as trial:
            trial.run("dev start --dir c", *NODES)
            settle(trial)
            yield Cluster(trial, facts["films"], facts["months"], starts)


def environment(folder: Path, start: int) -> dict[str, str]:
    """Nodes and clients find that it is `start`, and nodes that their machines were started again."""
    faketime = next(Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"), None)
    if not faketime:
        raise RuntimeError("libfaketime is missing: scripts/bootstrap.sh --test installs it")
    boot = folder / "boot.so"
    subprocess.run(["cc", "-shared", "-fPIC", "-o", boot, CHECKOUT / "crates/testkit/shim/boot.c", "-ldl"], check=True)
    for node in NODES:
        (folder / "c/nodes" / node / "boot-id").write_text("00000001-0000-4000-8000-000000000000\n")
    return {
        "PATH": os.environ["PATH"],
        "HOME": str(folder),
        "LANG": "C",
        "TZ": "UTC",
        "LD_PRELOAD": f"{faketime}:{boot}",
        "FAKETIME": f"{start - int(time.time()):+}",
        "FAKETIME_DONT_FAKE_MONOTONIC": "1",
        "NO_FAKE_STAT": "1",
        # Otherwise each command starts twice on AMD.
        "GLIBC_TUNABLES": "glibc.cpu.x86_rep_movsb_threshold=0x10000000",
        "STRONGROOM_PATIENCE": f"{PATIENCE_SECONDS}s",
        "STRONGROOM_TRIAL_SPEED": "10",
    }


def move_to_free_ports(cluster: Path) -> None:
    stored = re.findall(r"127\.0\.0\.1:\d+", (cluster / "dev.toml").read_text())
    ports = [port for _ in NODES for port in reserve_ports()]
    moved = {old: f"127.0.0.1:{port}" for old, port in zip(stored, ports, strict=True)}
    peers = "".join(f'{node} = "127.0.0.1:{port}"\n' for node, port in zip(NODES, ports[1::3], strict=True))
    for file in [*cluster.glob("*.toml"), *cluster.glob("nodes/*/node.toml")]:
        text = re.sub(r"127\.0\.0\.1:\d+", lambda found: moved.get(found[0], found[0]), file.read_text())
        if file.name == "node.toml":
            text += f"\n[peer-addresses]\n{peers}"
        file.write_text(text)


def settle(trial: Trial) -> None:
    """Waits for the program's own rules, for whole indexes, and for two ticks of the clock that leave no record."""
    rules = int(re.findall(r"rules version (\d+)", trial.execute("--version").out)[0])

    def is_upgraded() -> bool:
        status = trial.run("cluster status")
        return status["rules_version"] == rules and not status.get("fillings")

    def tick() -> datetime:
        return datetime.fromisoformat(trial.run("cluster clock")["wall"])

    def await_tick() -> None:
        last = tick()
        wait_for("a tick of the clock", lambda: tick() > last, PATIENCE_SECONDS)

    def is_quiet() -> bool:
        before = trial.run("ledger checkpoint")["size"]
        await_tick()
        await_tick()
        return bool(trial.run("ledger checkpoint")["size"] == before)

    wait_for("the upgrade", is_upgraded, PATIENCE_SECONDS)
    wait_for("a quiet ledger", is_quiet, PATIENCE_SECONDS)


def store(commit: str, program: str, archive: Path) -> None:
    with tempfile.TemporaryDirectory() as sources, tempfile.TemporaryDirectory() as folder:
        packed = subprocess.check_output(["git", "archive", commit, "tests", "profiles"], cwd=CHECKOUT)
        subprocess.run(["tar", "--extract", "--directory", sources], input=packed, check=True)
        sys.path[:0] = [f"{sources}/tests/whole", f"{sources}/tests/common"]
        # Otherwise the release's steps would get today's module, and through it today's profiles.
        del sys.modules["trial"]
        states = importlib.import_module("states")
        office = states.Office(program, Path(folder))
        first_month = office.time()[:7]
        try:
            for stage in states.STAGES:
                if stage.__name__ not in STAGES_LEFT_OUT:
                    stage(office)
            office.films("ended granted")
            office.play(LAST_STEPS)
        finally:
            office.stop()
        facts = {
            "stopped": int(time.time()),
            "days_ahead": office.days,
            "films": {name[1:]: item for name, item in office.facts.items() if name.startswith("_")},
            "months": {"first_month": first_month, "month": office.time()[:7]},
        }
        office.write("lived-in.json", json.dumps(facts, indent=2))
        unwanted = ["reserve", "samples", "node.log", "console.log", "LOG", "pid", "./b", "./home"]
        options = ["--sparse", "--owner=0", "--group=0", "--numeric-owner", *(f"--exclude={it}" for it in unwanted)]
        subprocess.run(["tar", "--create", "--xz", "--file", archive, *options, "--directory", folder, "."], check=True)


def main(commit: str) -> None:
    if archive_of(commit).exists():
        sys.exit(f"{archive_of(commit)} is there, and stays as it is")
    store(commit, built(commit), archive_of(commit))


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    main(sys.argv[1])
