#!/usr/bin/env python3
"""Has a release's own program bring a cluster into every state, and keeps it as tests/releases/COMMIT/lived-in.tar.xz.

    tests/releases/lived_in.py COMMIT

Run it once for each release. The steps are those of the release's own tests/whole/states.py.
"""

import importlib
import json
import subprocess
import sys
import tempfile
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "common"))

from trial import CHECKOUT

HERE = Path(__file__).resolve().parent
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


def built(commit: str) -> str:
    return subprocess.check_output([HERE / "build.sh", commit], text=True).strip()


def archive_of(commit: str) -> Path:
    return HERE / commit / "lived-in.tar.xz"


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
    archive_of(commit).parent.mkdir(exist_ok=True)
    store(commit, built(commit), archive_of(commit))


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    main(sys.argv[1])
