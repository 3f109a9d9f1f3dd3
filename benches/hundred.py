#!/usr/bin/env python3
"""A hundred node processes in ten districts take uploads, lose a node and a district, rebuild, and dispose of a series.

Ten nodes first do the same work without the losses, for the ratios. It fails if anything is lost or a goal is missed.
It needs `ss`. `docs/reference/performance.md` says how the figures are defined.
"""

import argparse
import hashlib
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "tests/common"))

from trial import Failed, Trial, retry

CATALOGUES_PER_DISTRICT = 2
# A clip is just too long for a single call, so it takes the commands of a film. A series needs over 1,000 items.
CLIP_BYTES, FILM_BYTES, PHOTO_BYTES, PHOTOS = (1 << 20) + 1, 9 << 20, 2000, 1001
IDLE_SECONDS, TIMEOUT_SECONDS = 10, 400
RATIO_MAX, STORAGE_MIB_MAX = 2, 128
BYTES, TIME, RECORDS = "leader's bytes sent for a seal", "leader's ms for a seal", "records for the series"
STORAGE_MIB = "MiB of the largest idle storage node"
BEGAN = time.monotonic()


def expect(is_so: object, otherwise: object) -> None:
    if not is_so:
        raise Failed(otherwise)


def eventually(attempt: Callable[..., Any], *given: Any) -> Any:
    return retry(lambda: attempt(*given), TIMEOUT_SECONDS)


def processor_ms(pid: int) -> float:
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) * 1000 / os.sysconf("SC_CLK_TCK")


def resident_mib(pid: int) -> float:
    return int(re.findall(r"VmRSS:\s+(\d+)", Path(f"/proc/{pid}/status").read_text())[0]) / 1024


def sent_bytes(pid: int) -> dict[str, int]:
    """By the two ends of each open connection."""
    lines = subprocess.run(["ss", "-tinpHO"], check=True, capture_output=True, text=True).stdout.splitlines()
    own = (line for line in lines if f"pid={pid}," in line)
    return {" ".join(line.split()[3:5]): int(count) for line in own for count in re.findall(r"bytes_acked:(\d+)", line)}


def cost(pid: int, work: Callable[[], object]) -> tuple[float, float, float]:
    """The bytes that a process sends during the work, its processor time, and the seconds that pass."""
    sent, spent, began = sent_bytes(pid), processor_ms(pid), time.monotonic()
    work()
    spent, seconds = processor_ms(pid) - spent, time.monotonic() - began
    return sum(count - sent.get(ends, 0) for ends, count in sent_bytes(pid).items()), spent, seconds


def sha256(path: str) -> str:
    return hashlib.sha256(Path(path).read_bytes()).hexdigest()


def naming(items: list[str]) -> str:
    return " ".join(f"--item {item}" for item in items)


class City(Trial):
    """A trial cluster in a folder that is named by its number of nodes."""

    timeout_seconds = TIMEOUT_SECONDS

    def __init__(self, size: int) -> None:
        super().__init__(arguments.strongroom, Path.cwd(), str(size))
        self.size = size
        self.figures: dict[str, float] = {}
        self.originals: dict[str, str] = {}
        self.films: list[str] = []

    def dev(self, words: str) -> Any:
        return self.run(f"dev {words} --dir {self.size}")

    def nodes(self, **wanted: str) -> list[str]:
        return [node["name"] for node in self.run("cluster status")["nodes"] if wanted.items() <= node.items()]

    def note(self, name: str, value: float) -> None:
        self.figures[name] = value
        print(f"{time.monotonic() - BEGAN:4.0f} s  {self.size:3} nodes  {value:10.2f}  {name}", flush=True)

    @contextmanager
    def timed(self, what: str) -> Iterator[None]:
        began = time.monotonic()
        yield
        self.note(f"seconds to {what}", time.monotonic() - began)

    def start(self) -> None:
        """The last storage node joins a running cluster."""
        storage = max(0, self.size - CATALOGUES_PER_DISTRICT * arguments.districts)
        later = min(storage, 1)
        shape = f"--nodes {self.size - later} --storage-nodes {storage - later} --districts {arguments.districts}"
        with self.timed("create and start"):
            self.up(f"--no-console {shape}")
        if later:
            with self.timed("admit a storage node, until all see it healthy"):
                self.dev(f"add-node --storage --district d{arguments.districts}")
        eventually(self.check_health)

    def check_health(self) -> None:
        status = self.run("cluster status")
        expect(status["healthy"] and status["repair_queue"] == 0, status["concerns"])

    def card(self, count: int, size_bytes: int) -> str:
        folder = tempfile.mkdtemp(dir=".")
        for number in range(count):
            Path(folder, f"{number}.mp4").write_bytes(os.urandom(size_bytes))
        return folder

    def upload(self, card: str) -> list[str]:
        sealed = self.run(f"ingest {card} --device D1 --unit U1 --recorded-start 2026-03-01T09:00:00")
        self.originals.update((one["item"], one["file"]) for one in sealed)
        return [one["item"] for one in sealed]

    def measure_leader(self) -> None:
        """The leader takes no uploads and no shards meanwhile: its share of those would shrink with more nodes."""
        status, usual = self.run("cluster status"), self.context.read_text()
        leader, district = status["leader"], f"d{arguments.districts}"
        near = [one["address"] for one in status["nodes"] if (one["district"], one["kind"]) == (district, "catalogue")]
        self.context.write_text(re.sub(r"endpoints = \[[^]]*]", f"district = '{district}'\nendpoints = {near}", usual))
        self.run(f"cluster drain {leader} --reason bench")
        self.upload(self.card(arguments.clips // 10, CLIP_BYTES))
        card, pids = self.card(arguments.clips, CLIP_BYTES), [self.pid(node) for node in self.nodes()]
        spent, began = sum(map(processor_ms, pids)), time.monotonic()
        idle = cost(self.pid(leader), lambda: time.sleep(IDLE_SECONDS))
        self.note("cores of all idle nodes", (sum(map(processor_ms, pids)) - spent) / (time.monotonic() - began) / 1000)
        self.note("idle leader's bytes sent in a second", idle[0] / idle[2])
        self.note("idle leader's ms in a second", idle[1] / idle[2])
        busy = cost(self.pid(leader), lambda: self.upload(card))
        expect(self.run("cluster status")["term"] == status["term"], "there was an election during the measure")
        self.note("seals in a second", arguments.clips / busy[2])
        for index, name in enumerate([BYTES, TIME]):
            self.note(name, (busy[index] - idle[index] / idle[2] * busy[2]) / arguments.clips)
            self.note(f"{name}, with its idle work", busy[index] / arguments.clips)
        self.run(f"cluster undrain {leader} --reason bench")
        self.context.write_text(usual)

    def lose(self, what: str, nodes: list[str]) -> None:
        self.note(f"MiB of shards on {what}", sum(map(self.used_bytes().__getitem__, nodes)) / 2**20)
        self.dev(f"kill {' '.join(nodes)}")
        for node in nodes:
            shutil.rmtree(f"{self.size}/nodes/{node}/disk0")
        with self.timed(f"upload 5 films right after losing {what}"):
            self.films += self.upload(self.card(5, FILM_BYTES))
        with self.timed(f"declare {what} lost and rebuild it"):
            for node in nodes:
                eventually(self.run, f"cluster lost {node} --reason bench")
            eventually(self.check_rebuilt)
        for node in nodes:
            eventually(self.run, f"cluster remove {node} --reason bench")
            # Otherwise the disposal would wait for its disk and its catalogue.
            for person in ("legal", "head"):
                self.run(f"--as {person} disposal close-lost --node {node} --destroyed --reason bench")

    def used_bytes(self) -> dict[str, int]:
        nodes = self.run("cluster status")["nodes"]
        return {node["name"]: sum(disk["used_bytes"] for disk in node["disks"]) for node in nodes}

    def check_rebuilt(self) -> None:
        repair = self.run("cluster repair")
        expect(repair["waiting_volumes"] == 0 and not repair["moves"], repair)

    def read_back(self, items: list[str]) -> None:
        for part in (items[first : first + 1000] for first in range(0, len(items), 1000)):
            request = self.run(f"--as legal request submit --act copy --reason bench {naming(part)}")["request"]
            self.run(f"--as approver request approve {request}")
            with tempfile.TemporaryDirectory(dir=".") as folder:
                copies = self.run(f"--as archivist copy-out {request} --to {folder}")["items"]
                read = {copy["item"]: sha256(copy["path"]) for copy in copies}
            expect(read == {item: sha256(self.originals[item]) for item in part}, "a copy is missing or differs")
        self.note("items read back identical", len(items))

    def dispose(self) -> None:
        """Of everything but the films."""
        self.run(f"hold place films --authority court --reason bench {naming(self.films)}")
        self.run("cluster advance-clock --days 200 --reason bench")
        before = self.run("cluster status")["ledger_size"]
        eventually(self.run, "--as archivist disposal propose --due --basis due")
        self.run("cluster advance-clock --days 8 --reason bench")
        for person in ("legal", "head"):
            self.run(f"--as {person} disposal approve DSP-1")
        with self.timed("execute the series and erase everywhere"):
            self.run("--as custodian disposal execute DSP-1 --supervisor inspector --supervisor approver")
            eventually(self.check_erased)
        for person in ("inspector", "approver"):
            series = self.run(f"--as {person} disposal sign DSP-1")
        status = self.run("cluster status")
        expect(series["state"] == "closed" and status["items"] == len(self.films), series)
        self.note("items disposed of", series["execution"]["disposed"])
        self.note(RECORDS, status["ledger_size"] - before)

    def check_erased(self) -> None:
        execution = self.run("--as legal disposal show DSP-1")["execution"]
        left = len(self.originals) - len(self.films) - execution["disposed"]
        expect(left == execution["disks_pending"] == execution["replicas_pending"] == 0, execution)

    def check_disks(self) -> None:
        """Stops the cluster."""
        folders = " ".join(f"{self.size}/nodes/{node}" for node in self.nodes())
        self.down()
        report = self.run(f"fsck {folders}")
        good, *bad = (sum(disk[f"shards_{it}"] for disk in report["disks"]) for it in ("good", "missing", "corrupt"))
        expect(not any([*bad, report["lost_items"], report["unchecked_disks"]]), report)
        self.note("good shards by fsck, and none missing", good)

    def live(self, with_losses: bool) -> None:
        self.start()
        self.measure_leader()
        with self.timed(f"upload {PHOTOS} photos and 20 films"):
            self.upload(self.card(PHOTOS, PHOTO_BYTES))
            self.films += self.upload(self.card(20, FILM_BYTES))
        with self.timed("show the status"):
            used = self.used_bytes()
        if with_losses:
            self.lose("a storage node", [max(self.nodes(kind="storage"), key=used.__getitem__)])
            self.lose("a district", self.nodes(district=f"d{arguments.districts}"))
            eventually(self.check_health)
            self.read_back(list(self.originals))
        self.dispose()
        self.read_back(self.films)
        eventually(self.check_health)
        for kind in ("catalogue", "storage"):
            if pids := [self.pid(node) for node in self.nodes(kind=kind)]:
                self.note(f"MiB of the largest idle {kind} node", max(map(resident_mib, pids)))
        self.note("elections", self.run("cluster status")["term"] - 1)
        self.check_disks()


def main() -> None:
    small, large = City(arguments.districts), City(arguments.nodes)
    for city in (small, large):
        with city:
            city.live(with_losses=city is large)
    ratios = {name: large.figures[name] / small.figures[name] for name in (BYTES, TIME, RECORDS)}
    for name, ratio in ratios.items():
        large.note(f"times the {name} of {small.size} nodes", ratio)
    expect(all(0 < ratio <= RATIO_MAX for ratio in ratios.values()), f"a ratio is not within 0 to {RATIO_MAX}")
    expect(large.figures[STORAGE_MIB] < STORAGE_MIB_MAX, f"a storage node has over {STORAGE_MIB_MAX} MiB")


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("strongroom", type=lambda path: Path(path).resolve(), help="the binary")
    parser.add_argument("--nodes", type=int, default=100)
    parser.add_argument("--districts", type=int, default=10, help="the small cluster has one node in each")
    parser.add_argument("--clips", type=int, default=200, help="the seals over which the leader is measured")
    arguments = parser.parse_args()
    if arguments.districts < 4 or arguments.nodes < CATALOGUES_PER_DISTRICT * arguments.districts + 2:
        parser.error("it takes 4 districts, 2 nodes for each, and 2 storage nodes")
    if arguments.clips < 10:
        parser.error("it takes 10 clips")
    home = tempfile.mkdtemp(prefix="hundred-")
    os.chdir(home)
    try:
        main()
    except (Failed, subprocess.TimeoutExpired) as error:
        sys.exit(f"{error}\nThe clusters' folders are kept in {home}")
    shutil.rmtree(home)
