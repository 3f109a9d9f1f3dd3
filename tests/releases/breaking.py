#!/usr/bin/env python3
"""Fails if proto/ breaks a client of the last release, unless interface/broken-calls.txt names that break.

    tests/releases/breaking.py

proto/buf.yaml has the rules. The calls between nodes are no part of the interface.
"""

import json
import subprocess
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent
CHECKOUT = HERE.parents[1]
BASELINE = HERE / "interface/protos.binpb.gz"
INTENDED = HERE / "interface/broken-calls.txt"
# With this code buf says that it has findings. Any other failure is its own.
FOUND = 100


def buf() -> str:
    return subprocess.check_output([CHECKOUT / "scripts/tools.sh", "linters"], text=True).strip() + "/bin/buf"


def main() -> None:
    words = [buf(), "breaking", "proto", "--against", str(BASELINE), "--error-format", "json"]
    done = subprocess.run(words, cwd=CHECKOUT, stdout=subprocess.PIPE, text=True, check=False)
    if done.returncode not in (0, FOUND):
        sys.exit(f"buf failed with {done.returncode}: {done.stdout}")
    intended = INTENDED.read_text().splitlines()
    found = [json.loads(line)["message"] for line in done.stdout.splitlines()]
    if breaks := [message for message in found if message not in intended]:
        advice = f"Undo these breaks. If users gain by one, copy its line to {INTENDED.relative_to(CHECKOUT)}."
        sys.exit("\n".join([*breaks, advice]))


if __name__ == "__main__":
    main()
