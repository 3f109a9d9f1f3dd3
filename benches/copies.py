#!/usr/bin/env python3
"""Counts copies in user space and syncs, in the client and all six nodes at 4+2. Fails if a count exceeds its limit.

The counts depend little on the machine's load, so they show a regression that a timing would hide. `copies.c` sees
the calls of the C library, and not the kernel's copies. What the idle nodes do meanwhile counts too.
"""

import argparse
import bisect
import math
import os
import re
import struct
import subprocess
import sys
from collections import Counter
from dataclasses import dataclass
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "tests/common"))

from trial import temporary_trial

# The file that copies.c writes.
HEAD, SAMPLE = struct.Struct("3Q"), struct.Struct("24Q")
SAMPLE_BYTES, SAMPLES = 262139, 16384
CALLER = re.compile(r"<?(strongroom|rustls|tokio_rustls|tokio_util|tokio::io::util|h2|hyper|tonic|prost)")


@dataclass(frozen=True)
class Job:
    name: str
    copies_max: float = math.inf
    syncs_max: float = math.inf


@dataclass(frozen=True)
class Load:
    count: int
    size_bytes: int
    upload: Job
    read: Job


LOADS = {
    "film": Load(1, 256 << 20, Job("upload a film", copies_max=8), Job("read a film", copies_max=6)),
    # The first photo goes alone, and the first batches are short. Among this many, the count is that of a batch.
    "photos": Load(256, 256 << 10, Job("upload 256 photos", syncs_max=3), Job("read 256 photos", syncs_max=1)),
}
Counts = dict[Path, tuple[int, ...]]


def read_counts() -> Counts:
    """Bytes copied, bytes zeroed and syncs of each process."""
    counts = {}
    for path in Path("counts").iterdir():
        with path.open("rb") as file:
            counts[path] = HEAD.unpack(file.read(HEAD.size))
    return counts


def read_symbols() -> list[tuple[int, str]]:
    line = ["nm", "--demangle", "--defined-only", "--no-sort", arguments.strongroom]
    listed = subprocess.check_output(line, text=True)
    return sorted([(0, ""), *((int(row[:16], 16), row[19:]) for row in listed.splitlines() if row[17] in "tT")])


def print_callers(before: Counts, after: Counts, total_bytes: int) -> None:
    callers: Counter[str] = Counter()
    for path, (copied_bytes, *_) in after.items():
        ring = path.read_bytes()[HEAD.size :]
        for sample in range(before.get(path, (0,))[0] // SAMPLE_BYTES, copied_bytes // SAMPLE_BYTES):
            frames = SAMPLE.unpack_from(ring, sample % SAMPLES * SAMPLE.size)
            names = (symbols[bisect.bisect(symbols, (frame, "")) - 1][1] for frame in frames)
            callers[f"{'nodes' if path in before else 'client':8}{next(filter(CALLER.match, names), 'other')}"] += 1
    for caller, samples in callers.most_common(16):
        print(f"{samples * SAMPLE_BYTES / total_bytes:8.2f}  {caller[:140]}")


def measure(job: Job, load: Load, line: str, *more: object) -> Any:
    # While the machine has much to write, a client syncs each file by itself.
    os.sync()
    before, answer, after = read_counts(), trial.run(line, *more), read_counts()
    total_bytes, shown = load.count * load.size_bytes, f"{job.name:18}"
    columns = [
        ("copies", total_bytes, job.copies_max),
        ("zeroed", total_bytes, math.inf),
        ("syncs", load.count, job.syncs_max),
    ]
    for n, (name, divisor, limit) in enumerate(columns):
        client = sum(after[path][n] for path in after if path not in before) / divisor
        both = client + sum(after[path][n] - before[path][n] for path in before) / divisor
        shown += f"{both:14.2f}{client:8.2f}"
        if both > limit:
            exceeded.append(f"{job.name}: {both:.2f} {name}, and the limit is {limit}")
    print(shown, flush=True)
    if arguments.callers:
        print_callers(before, after, total_bytes)
    return answer


def upload_and_read(kind: str) -> None:
    load = LOADS[kind]
    files = [Path(f"{kind}-{n}.bin") for n in range(load.count)]
    for file in files:
        file.write_bytes(os.urandom(load.size_bytes))
    sealed = measure(load.upload, load, "--as station ingest --device D1 --unit U1", *files)
    items = [f"--item={row['item']}" for row in sealed]
    request = trial.run("--as legal request submit --act copy --reason bench", *items)["request"]
    trial.run("--as approver request approve", request)
    measure(load.read, load, f"--as archivist copy-out {request} --to {kind}")


def main() -> None:
    trial.up("--no-console")
    print(f"{'job':18}" + "".join(f"{name:>14}  client" for name in ("copies/byte", "zeroed/byte", "syncs/item")))
    for kind in arguments.only or LOADS:
        upload_and_read(kind)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("strongroom", type=os.path.abspath)
    parser.add_argument("--only", choices=LOADS, action="append")
    parser.add_argument("--callers", action="store_true", help="also name the functions that copy most")
    arguments = parser.parse_args()
    source, symbols = Path(__file__).resolve().with_suffix(".c"), read_symbols() if arguments.callers else []
    exceeded: list[str] = []
    with temporary_trial(arguments.strongroom) as trial:
        os.mkdir("counts")
        subprocess.run(["cc", "-O2", "-fno-builtin", "-shared", "-fPIC", "-o", "copies.so", source, "-ldl"], check=True)
        trial.environment |= {"LD_PRELOAD": str(trial.work / "copies.so"), "COUNTS": str(trial.work / "counts")}
        main()
    sys.exit("\n".join(exceeded) or None)
