#!/usr/bin/env python3
"""Compares how many small originals several binaries seal in a second, each on its own trial cluster of six nodes.

    benches/small.py OLD_BINARY NEW_BINARY

Each client is one `strongroom ingest` with its own files. Only one cluster runs at a time. The originals and their
receipts lie in TMPDIR, beside the cluster's disks and the clients' state.
"""

import argparse
import json
import os
import resource
import statistics
import subprocess
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path


def call(*words: object) -> str:
    done = subprocess.run([str(word) for word in words], check=False, capture_output=True, text=True)
    if done.returncode != 0:
        raise OSError(f"{words[:8]}: {done.stderr}")
    return done.stdout


def clocks(pids: list[str]) -> list[float]:
    """Seconds on the wall, of the nodes' processors, and of the clients'."""
    ticks = sum(int(it) for pid in pids for it in Path(f"/proc/{pid}/stat").read_text().split(") ")[1].split()[11:13])
    return [time.monotonic(), ticks / os.sysconf("SC_CLK_TCK"), sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])]


def one_round(binary: str, home: Path, count: int) -> list[float]:
    """What each clock took for one original, when each client sends `count`."""
    folder = Path(tempfile.mkdtemp(dir=home))
    shares = [[folder / f"{client}-{n}.bin" for n in range(count)] for client in range(arguments.clients)]
    for share in shares:
        for file in share:
            file.write_bytes(os.urandom(arguments.kib << 10))
    words = [binary, "--context", home / "trial/context.toml", "--output", "json", "--as", "station", "ingest"]
    pids = call("pgrep", "--full", f"node run.*{home}/trial").split()
    os.sync()
    before = clocks(pids)
    with ThreadPoolExecutor(len(shares)) as pool:
        printed = list(pool.map(lambda share: call(*words, "--device", "D1", "--unit", "U1", *share), shares))
    after = clocks(pids)
    items = {row["item"] for text in printed for row in json.loads(text)}
    if len(items) != count * len(shares):
        raise OSError(f"{count * len(shares)} originals became {len(items)} items")
    return [(now - then) / len(items) for now, then in zip(after, before, strict=True)]


def measure(binary: str) -> list[list[float]]:
    with tempfile.TemporaryDirectory() as home:
        os.environ["STRONGROOM_STATE"] = f"{home}/state"
        try:
            call(binary, "dev", "up", "--dir", f"{home}/trial", "--no-console")
            # The first uploads open volumes and connections.
            one_round(binary, Path(home), 2)
            return [one_round(binary, Path(home), arguments.count) for _ in range(arguments.rounds)]
        finally:
            call(binary, "dev", "down", "--dir", f"{home}/trial")


def main() -> None:
    print(f"{'binary':24}{'a second':>9}{'to first':>9}{'nodes CPU-ms':>14}{'clients CPU-ms':>16}  rounds")
    first = 0.0
    for binary in arguments.binaries:
        rounds = measure(binary)
        wall, nodes, clients = map(statistics.median, zip(*rounds, strict=True))
        first = first or wall
        each = " ".join(f"{1 / it[0]:.0f}" for it in rounds)
        print(f"{binary[-23:]:24}{1 / wall:9.0f}{first / wall:9.2f}{nodes * 1e3:14.2f}{clients * 1e3:16.2f}  {each}")


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binaries", type=os.path.abspath, nargs="+")
    parser.add_argument("--clients", type=int, default=16)
    parser.add_argument("--count", type=int, default=128, help="originals of each client in a round")
    parser.add_argument("--kib", type=int, default=4, help="the size of an original")
    parser.add_argument("--rounds", type=int, default=3)
    arguments = parser.parse_args()
    main()
