#!/usr/bin/env python3
"""Uploads by the Python package, in turn with `strongroom ingest`: rate and peak memory at two file sizes.

Each upload is a process of its own, timed from its start until its receipt is verified and stored.
"""

import argparse
import os
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

SCRIPTS = Path(__file__).resolve().parents[1] / "scripts"
RATE_GOAL = 0.7
UPLOAD = """
from strongroom import Client, Dock, Recording
with Client("D/context.toml", "station") as client:
    Dock(client, "U1", "dock").upload("D1", Recording("film.mp4", start=None))
"""


def run(*command: str | Path) -> str:
    done = subprocess.run(command, check=False, capture_output=True, text=True)
    return done.stdout.strip() if done.returncode == 0 else sys.exit(done.stderr)


def upload(command: list[str], size_mib: int) -> tuple[float, float]:
    """Sends a new film, and returns MiB/s and the client's peak memory in MiB."""
    piece = os.urandom(1 << 20)
    Path("film.mp4.receipt").unlink(missing_ok=True)
    with open("film.mp4", "wb") as film:
        film.writelines(piece for _ in range(size_mib))
        os.fsync(film.fileno())
    began = time.monotonic()
    with subprocess.Popen(command, stdout=subprocess.DEVNULL) as client:
        _, status, usage = os.wait4(client.pid, 0)
    if status != 0:
        sys.exit(f"{command[0]} failed, for the reason above")
    return size_mib / (time.monotonic() - began), usage.ru_maxrss / 1024


def measure(clients: dict[str, list[str]], size_mib: int, rounds: int) -> None:
    results = [{name: upload(command, size_mib) for name, command in clients.items()} for _ in range(rounds)]
    medians = {}
    for name in clients:
        rates, peaks = zip(*(result[name] for result in results), strict=True)
        medians[name] = statistics.median(rates)
        listed = ", ".join(f"{rate:.0f}" for rate in rates)
        print(f"{size_mib} MiB by {name}: {listed} MiB/s, in at most {max(peaks):.0f} MiB of memory")
    share = medians["Python"] / medians["strongroom ingest"]
    print(f"{size_mib} MiB: Python has {share:.0%} of the median rate (goal: {RATE_GOAL:.0%})")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("strongroom", type=Path)
    parser.add_argument("--mib", type=int, nargs=2, default=[256, 1024], help="the two sizes")
    parser.add_argument("--rounds", type=int, default=3)
    arguments = parser.parse_args()
    binary, python = str(arguments.strongroom.resolve()), run(SCRIPTS / "tools.sh", "python-client") + "/bin/python"
    clients = {
        "strongroom ingest": [binary, "--as", "station", "ingest", "film.mp4", "--device", "D1", "--unit", "U1"],
        "Python": [python, "-c", UPLOAD],
    }
    with tempfile.TemporaryDirectory() as folder:
        os.chdir(folder)
        run(SCRIPTS / "clients.sh", "python", folder)
        os.environ["PYTHONPATH"], os.environ["STRONGROOM_STATE"] = f"{folder}/site", f"{folder}/state"
        os.environ["STRONGROOM_CONTEXT"] = f"{folder}/D/context.toml"
        run(binary, "dev", "up", "--dir", "D", "--nodes", "3", "--scheme", "2+1", "--no-console")
        try:
            # The first uploads open volumes and compile Python's modules.
            for command in clients.values():
                upload(command, 8)
            for size_mib in arguments.mib:
                measure(clients, size_mib, arguments.rounds)
        finally:
            run(binary, "dev", "down", "--dir", "D")


if __name__ == "__main__":
    main()
