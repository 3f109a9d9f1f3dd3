#!/usr/bin/env python3
"""What each of 100 stations gets of 12 nodes while one of them sends with 16 programs at once, and the nodes' memory.

Usage: city.py STRONGROOM [SECONDS]. Shares even out once every station has sent a few films to every node.
Give a slow machine 1500 seconds. It writes up to 300 MiB a second, and 70 GiB in all, to the temporary folder.
"""

import json
import os
import re
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Any

STATIONS = [f"station-{number}" for number in range(100)]
GREEDY, GREEDY_PROGRAMS = STATIONS[0], 16
FILES, FILE_MIB, WARM_UP_SECONDS = 100, 4, 60


def command(words: str) -> list[str]:
    return [binary, "--context", "cluster/context.toml", "--output", "json", "--yes", *words.split()]


def run(words: str) -> Any:
    done = subprocess.run(command(words), check=False, capture_output=True)
    return json.loads(done.stdout or "null") if done.returncode == 0 else sys.exit(done.stderr.decode())


def card() -> str:
    """Sparse files, which cost the cluster as much as any: it encrypts them."""
    folder = tempfile.mkdtemp(dir=".")
    for number in range(FILES):
        with Path(folder, f"{number}.mp4").open("wb") as file:
            file.write(os.urandom(16))
            file.truncate(FILE_MIB << 20)
    return folder


def sent_mib() -> dict[str, float]:
    stored = {one["name"]: one["stored_bytes"] / 2**20 for one in run("cluster quota")}
    return {name: stored.get(name, 0) for name in STATIONS}


def measure(seconds: int) -> None:
    run("dev up --dir cluster --nodes 12")
    for name in STATIONS:
        run(f"pki issue-client {name} --authorities cluster/pki --to cluster/identities")
        run(f"principal register {name} --certificate cluster/identities/{name}.pem --role station")
        with Path("cluster/context.toml").open("a") as context:
            context.write(f'[identities.{name}]\ncertificate = "identities/{name}.pem"\n')
            context.write(f'key = "identities/{name}.key"\n')
    facts = "--device D1 --unit U1 --recorded-start 2026-03-01T09:00:00"
    lines = [f"--as {name} ingest {card()} {facts}" for name in [GREEDY] * (GREEDY_PROGRAMS - 1) + STATIONS]
    quiet = subprocess.DEVNULL
    # Linux shares processors out by session. In one, the stations would wait for each other and never for a node.
    senders = [subprocess.Popen(command(line), stdout=quiet, stderr=quiet, start_new_session=True) for line in lines]
    try:
        time.sleep(WARM_UP_SECONDS)
        before, began = sent_mib(), time.monotonic()
        time.sleep(seconds)
        sent = {name: mib - before[name] for name, mib in sent_mib().items()}
        rate, ended = sum(sent.values()) / (time.monotonic() - began), sum(one.poll() is not None for one in senders)
    finally:
        for sender in senders:
            sender.kill()
    equal = statistics.mean(sent.values())
    greedy = sent.pop(GREEDY) / equal
    print(f"{rate:.0f} MiB/s in all; an equal share is {equal:.0f} MiB; {ended} programs ended early")
    print(f"the greedy station got {greedy:.2f} shares, the median {statistics.median(sent.values()) / equal:.2f},")
    print(f"and the slowest {min(sent.values()) / equal:.2f}")
    statuses = [Path(f"/proc/{pid.read_text().strip()}/status") for pid in Path("cluster/nodes").glob("*/pid")]
    peaks = sorted(int(re.findall(r"VmHWM:\s+(\d+)", status.read_text())[0]) >> 10 for status in statuses)
    print(f"the nodes' peak memory is {peaks[0]} to {peaks[-1]} MiB")


if __name__ == "__main__":
    binary = str(Path(sys.argv[1]).resolve())
    with tempfile.TemporaryDirectory() as folder:
        os.chdir(folder)
        os.environ["XDG_STATE_HOME"] = folder
        try:
            measure(int(sys.argv[2]) if len(sys.argv) > 2 else 180)
        finally:
            subprocess.run([binary, "dev", "down", "--dir", "cluster"], check=True)
