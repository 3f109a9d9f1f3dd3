#!/usr/bin/env -S python3 -B
"""Districts of two nodes at 4+2, each behind a slow line, with MinIO over the same lines.

Every measure gets a new cluster. docs/dev/benchmarks.md defines the figures. MB are 10^6 bytes.
"""

import argparse
import math
import os
import secrets
import select
import shutil
import signal
import socket
import statistics
import subprocess
import sys
import tempfile
import threading
import time
import wave
from collections.abc import Callable, Iterator
from contextlib import ExitStack, chdir, contextmanager, suppress
from functools import partial
from http.client import HTTPConnection, HTTPException
from pathlib import Path
from urllib.parse import urlsplit

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "tests/common"))

import trial
from districts import FAST_MBIT, FRAME_BYTES, HEADER_BYTES, Cluster, District, Traffic, lay_lines, spawn, within
from minio import Minio, start_minio
from trial import Failed, call, retry

MB = 10**6
WAYS = ("outward", "inward")
FACTS = "--device D1 --unit U1 --recorded-start 2026-03-01T09:00:00"
VIEW_TIMEOUT_SECONDS = 30
ICMP_ECHO = b"\x08" + bytes(7)
say = partial(print, flush=True)


def rate(stack: ExitStack, mbit: float) -> None:
    """Footage that is acknowledged, as a share of what the lines allow."""
    cluster = Cluster(stack, arguments.strongroom, districts)
    stations = add_stations(cluster)
    shape(mbit)
    with watched(cluster):
        for district, station in stations:
            start(stack, cluster.command(district, f"--as {station} ingest {batch(mbit)} {FACTS} --receipts receipts"))
        time_batches(mbit, lambda: len(list(Path("receipts").rglob("*.receipt"))))
    committed, status = sum(cluster.committed_bytes().values()), cluster.run("cluster status")
    narrow = sum(volume["user_bytes"] for volume in status["volumes"] if len(volume["nodes"]) < len(cluster.homes))
    say(
        f"  {committed / MB:.1f} MB committed with unfinished films, {narrow / MB:.1f} MB on fewer than six nodes;",
        f"{status['repair_queue']} shards wait for repair",
    )


def minio(stack: ExitStack, mbit: float) -> None:
    """The same batches as in `rate`."""
    password, ports = secrets.token_hex(16), (9001, 9002)
    homes = {f"{district.address}:{port}": district for district in districts for port in ports}
    pids = start_minio(stack, arguments.minio, password, {at: within(home.machines) for at, home in homes.items()})
    with within(districts[0].machines):
        Minio(pids, password, "films", list(homes))
    curl = ["curl", "-sS", "--noproxy", "*", "--cacert", "certs/public.crt", "--retry", "9", "--retry-all-errors"]
    curl += ["-H", "x-amz-server-side-encryption: AES256", "--write-out", "%{stderr}status %{http_code}\n"]
    shape(mbit)
    with watched(None):
        for district in districts:
            for number in range(arguments.stations):
                films = ",".join(map(str, batch(mbit).iterdir()))
                bucket = f"https://{district.address}:{ports[number % len(ports)]}/films/"
                with within(district.machines):
                    start(stack, [*curl, "--upload-file", f"{{{films}}}", bucket])
        time_batches(mbit, lambda: Path("clients.log").read_text().count("status 200"))
    stored = [film.name for film in Path().glob("drive-*/films/*.bin")]
    say(f"  {sum(stored.count(film) < len(homes) for film in set(stored))} films are on fewer than six drives")


def life(stack: ExitStack, mbit: float) -> None:
    """Bytes over the lines from docking to a dropped spool and the archive, and the bandwidth that follows."""
    cluster = Cluster(stack, arguments.strongroom, districts)
    docks = [
        cluster.command(it, f"station run --as {cluster.add_station(it, 0)} --config {dock(it)}") for it in districts
    ]
    count, size_bytes = films_of(allowed(mbit) * arguments.seconds)
    for number in range(count * len(districts)):
        record(districts[number % len(districts)], number, size_bytes)
    footage_bytes = len(districts) * count * size_bytes
    shape(mbit)
    meter = Meter()
    time.sleep(5)
    idle = meter.carried_bytes() / meter.seconds()

    def step(name: str, is_done: Callable[[], bool]) -> None:
        part = Meter()
        if not comes_about(is_done):
            raise TimeoutError(f"{name}: not done after {part.seconds():.0f} s")
        say(f"  {name}: {part.carried_bytes() / footage_bytes:.2f} bytes a byte in {part.seconds():.0f} s")

    def is_archived() -> bool:
        archive = cluster.run("archive status")["archives"][0]
        return bool(archive["metadata_at"]) and not archive["waiting_bytes"]

    with watched(cluster):
        meter = Meter()
        # A station reviews its spool when it starts, and then daily.
        for name, left in (("upload, read-back, cleared card", "*.WAV"), ("read-back, dropped spool", "*.enc")):
            with ExitStack() as running:
                for words in docks:
                    start(running, words)
                step(name, partial(are_gone, left))
        Path("nas").mkdir()
        cluster.run(f"archive approve {cluster.run('archive add bench nas --every 1m --reason bench')['record']}")
        step("archive", is_archived)
        carried, idle_bytes = meter.carried_bytes(), idle * meter.seconds()
        payload = carried - HEADER_BYTES * sum(it.packets for it in meter.traffic("outward"))
        busiest = max(it.size_bytes for way in WAYS for it in meter.traffic(way)) * len(districts)
        say(
            f"  {footage_bytes / MB:.0f} MB of footage: {carried / footage_bytes:.2f} bytes a byte,",
            f"{payload / footage_bytes:.2f} without packets' headers",
        )
        say(
            f"  1 Mbit/s of footage a district needs {(carried - idle_bytes) / footage_bytes:.2f} Mbit/s each way,",
            f"{(busiest - idle_bytes) / footage_bytes:.2f} on the busiest;",
            f"an idle line carries {idle * 8 / MB / len(districts):.2f} Mbit/s more",
        )


def view(stack: ExitStack, mbit: float) -> None:
    """A view's first byte in the third district: idle, and during uploads and the rebuild of a disk there."""
    cluster = Cluster(stack, arguments.strongroom, districts)
    stations = add_stations(cluster)
    # No film is viewed twice, so that no cache has it.
    count = 2 * arguments.views
    films = card(count, max(5 * MB, int(allowed(mbit) * arguments.seconds / count)))
    items = [row["item"] for row in cluster.run(f"--as station ingest {films} {FACTS} --timeout 1m")]
    shape(mbit)
    idle = time_views(cluster, "idle", items[::2])
    disk = next(node for node in cluster.run("cluster status")["nodes"] if node["name"] == "n6")["disks"][0]["disk"]
    for change in ("add-disk cluster/nodes/n6/disk1", "remove-disk --failed cluster/nodes/n6/disk0"):
        call(*cluster.command(districts[2], f"node {change} --config cluster/nodes/n6/node.toml"))
    retry(lambda: cluster.run(f"cluster lost n6 --disk {disk} --reason bench"))
    if not comes_about(lambda: bool(cluster.run("cluster repair")["moves"])):
        raise TimeoutError("no rebuild began")
    flood(stack, cluster, stations, allowed(mbit) * (arguments.warm_up + count * VIEW_TIMEOUT_SECONDS))
    time.sleep(arguments.warm_up)
    with watched(cluster):
        say(f"  {time_views(cluster, 'full', items[1::2]) / idle:.1f} times the idle line's")
        if not cluster.run("cluster repair")["moves"]:
            say("  the rebuild ended before the views did: raise --seconds")


def calm(stack: ExitStack, mbit: float) -> None:
    """Elections and nodes that are called down, while uploads fill all lines."""
    cluster = Cluster(stack, arguments.strongroom, districts)
    stations = add_stations(cluster)
    shape(mbit)
    with watched(cluster):
        flood(stack, cluster, stations, allowed(mbit) * arguments.seconds)
        time.sleep(arguments.seconds)
        say(f"  {sum(cluster.committed_bytes().values()) / MB:.0f} MB committed")


def greedy(stack: ExitStack, mbit: float) -> None:
    """The share of a station with many programs, among others of its district that run one each."""
    cluster = Cluster(stack, arguments.strongroom, districts)
    stations = [(districts[0], cluster.add_station(districts[0], number)) for number in range(1 + arguments.modest)]
    shape(mbit)
    programs = stations[:1] * arguments.programs + stations[1:]
    flood(stack, cluster, programs, allowed(mbit) * (arguments.warm_up + arguments.seconds))
    time.sleep(arguments.warm_up)
    with watched(cluster):
        before = cluster.committed_bytes()
        time.sleep(arguments.seconds)
        after = cluster.committed_bytes()
        sent = [after.get(name, 0) - before.get(name, 0) for _, name in stations]
        if not (equal := statistics.mean(sent)):
            raise TimeoutError("nothing was committed")
        others = ", ".join(f"{it / equal:.2f}" for it in sorted(sent[1:]))
        say(f"  the greedy station got {sent[0] / equal:.2f} shares of {equal / MB:.0f} MB, the others {others}")


def rebuild(stack: ExitStack, mbit: float) -> None:
    """The time to rebuild a lost node, beside what the planners said, and beside an earlier release."""
    seconds = []
    for binary in filter(None, [arguments.strongroom, arguments.earlier]):
        say(f"  {call(binary, '--version').strip()}")
        shape(FAST_MBIT)
        with chdir(tempfile.mkdtemp(dir=".")), ExitStack() as own:
            seconds.append(seconds_per_rebuilt_byte(Cluster(own, binary, districts), mbit))
    if arguments.earlier:
        say(f"  {seconds[1] / seconds[0]:.1f} times as fast as the earlier release")


def fill_small_volumes(cluster: Cluster, mbit: float) -> None:
    """Uploads over the slow lines, from which the nodes learn their rate. No upload shares them afterwards."""
    stations = add_stations(cluster)
    shape(mbit)

    def is_filled() -> bool:
        # A city's node has thousands of volumes. Changing the span closes the open ones, so these are many and small.
        for span in (len(districts), "all"):
            cluster.run(f"cluster span set {span} --reason bench")
            time.sleep(0.3)
        return len(list(Path("receipts").rglob("*.receipt"))) == len(stations) * batch_films(mbit)[0]

    with ExitStack() as uploads:
        for district, station in stations:
            words = f"--as {station} ingest {batch(mbit)} {FACTS} --receipts receipts"
            start(uploads, cluster.command(district, words))
        if not comes_about(is_filled, pause_seconds=0):
            raise TimeoutError("the uploads are not done: raise --timeout")
    cluster.wait_for_repairs()


def seconds_per_rebuilt_byte(cluster: Cluster, mbit: float) -> float:
    fill_small_volumes(cluster, mbit)
    lost = districts[-1].nodes[-1]
    cluster.processes[lost].kill()
    retry(partial(cluster.plan_loss, lost))
    planned = cluster.plan_loss(lost)
    cluster.run(f"cluster lost {lost} --reason bench")
    meter, size_bytes = Meter(), planned["moving_bytes"]
    if not comes_about(lambda: not cluster.run("cluster repair")["waiting_volumes"]):
        raise TimeoutError(f"the rebuild is not done after {meter.seconds():.0f} s: raise --timeout")
    seconds, inward = meter.seconds(), "/".join(f"{it.size_bytes / MB:.0f}" for it in meter.traffic("inward"))
    # A camera that records next to nothing leaves the lines idle, and its centuries make the rounding to hours small.
    city = cluster.run(
        f"cluster size --cameras 1 --hours 0.1 --bit-rate 1mbit --retention-days 36600 --line {mbit:g}mbit "
        f"--districts {len(districts)} --nodes {len(cluster.homes)}"
    )
    sized = city["node_rebuild_ms"] / 1000 * size_bytes / (city["stored_bytes"] / city["nodes"])
    volumes = planned["moving_volumes"]
    say(f"    {size_bytes / MB:.0f} MB in {volumes} volumes took {seconds:.0f} s; {inward} MB came in")
    say(f"    `cluster size` gives {sized:.0f} s, and `cluster lost` gave {planned['lasts_ms'] / 1000:.0f} s")
    return float(seconds / size_bytes)


def up(stack: ExitStack, mbit: float) -> None:
    """Measures nothing, and leaves the cluster to a person."""
    cluster = Cluster(stack, arguments.strongroom, districts)
    shape(mbit)
    say(f"  Logs are in {Path.cwd()}/cluster/nodes. Run a command in a district:")
    user = ["nsenter", f"--user=/proc/{os.getpid()}/ns/user", "--preserve-credentials"] * (arguments.inside == "user")
    for district in districts:
        say("   ", *user, *cluster.command(district, "cluster status"))
    os.mkfifo("line")
    say(f"  Change a line, in Mbit/s outward and inward:\n    echo d1 6 20 > {Path.cwd()}/line")
    say(f"  End with Ctrl-C, or: kill {os.getpid()}")
    while True:
        for order in Path("line").read_text().splitlines():
            try:
                name, *rates = order.split()
                for way, wanted in dict(zip(WAYS, map(float, rates), strict=True)).items():
                    {it.name: it for it in districts}[name].shape(way, wanted, arguments.buffer_ms)
            except (Failed, KeyError, OSError, ValueError):
                say(f"  {order!r} is not a district and two rates")


def shape(mbit: float) -> None:
    for district in districts:
        for way in WAYS:
            district.shape(way, mbit, arguments.buffer_ms)


def allowed(mbit: float) -> float:
    """A district's footage in bytes a second. Four shards of a quarter each must leave it, in full packets."""
    return mbit * MB / 8 * (FRAME_BYTES - HEADER_BYTES) / FRAME_BYTES


def add_stations(cluster: Cluster) -> list[tuple[District, str]]:
    return [(it, cluster.add_station(it, number)) for it in districts for number in range(arguments.stations)]


def start(stack: ExitStack, words: list[str]) -> None:
    """Starts a client with a state folder of its own."""
    environment = os.environ | {"STRONGROOM_STATE": tempfile.mkdtemp(prefix="state-", dir=Path.cwd())}
    with Path("clients.log").open("a") as log:
        spawn(stack, words, stdout=log, stderr=log, env=environment)


def films_of(total_bytes: float) -> tuple[int, int]:
    """The count and size of the fewest equal films that make up so much."""
    count = math.ceil(total_bytes / (arguments.film_mb * MB))
    return count, int(total_bytes / count)


def card(count: int, size_bytes: int) -> Path:
    """Sparse files, which cost the lines as much as any: both systems encrypt them."""
    folder = Path(tempfile.mkdtemp(prefix="card-", dir="."))
    for _ in range(count):
        with (folder / f"{secrets.token_hex(8)}.bin").open("wb") as film:
            film.write(secrets.token_hex(16).encode())
            film.truncate(size_bytes)
    return folder


def batch_films(mbit: float) -> tuple[int, int]:
    return films_of(allowed(mbit) * arguments.seconds / arguments.stations)


def batch(mbit: float) -> Path:
    return card(*batch_films(mbit))


def time_batches(mbit: float, acknowledged: Callable[[], int]) -> None:
    (count, size_bytes), meter = batch_films(mbit), Meter()
    count *= arguments.stations * len(districts)
    comes_about(lambda: acknowledged() == count, pause_seconds=0.1)
    done, seconds = acknowledged(), meter.seconds()
    share = done * size_bytes / seconds / (len(districts) * allowed(mbit))
    say(
        f"  {share:.0%} of what the lines allow: {done} of {count} films, {done * size_bytes / MB:.1f} MB",
        f"in {seconds:.1f} s",
    )


def flood(stack: ExitStack, cluster: Cluster, programs: list[tuple[District, str]], each_bytes: float) -> None:
    size_bytes = int(arguments.film_mb * MB)
    for district, station in programs:
        films = card(math.ceil(each_bytes / size_bytes), size_bytes)
        start(stack, cluster.command(district, f"--as {station} ingest {films} {FACTS}"))


def dock(district: District) -> Path:
    """Writes the settings of a station that clears its cards and keeps no copy for a restore."""
    config = Path(f"docks/{district.name}/station.toml")
    (config.parent / "bays/1/DCIM").mkdir(parents=True)
    places = "unit = 'U1'\nstate = 'state'\nmounts = 'bays'\nwall = '127.0.0.1:0'\n"
    config.write_text(f"{places}clear = ['dcim']\nkeep = '1s'\n[[bay]]\nname = '1'\n")
    return config


def record(district: District, number: int, size_bytes: int) -> None:
    began = time.strftime("%Y%m%d%H%M%S", time.gmtime(1_767_225_600 + 3600 * number))
    with wave.open(f"docks/{district.name}/bays/1/DCIM/D1_000001{began}_{number:04}.WAV", "wb") as sound:
        sound.setparams((1, 1, 192_000, 0, "NONE", ""))
        sound.writeframes(os.urandom(16).ljust(size_bytes))


def are_gone(pattern: str) -> bool:
    return not any(Path("docks").rglob(pattern))


def time_views(cluster: Cluster, name: str, items: list[str]) -> float:
    times = [first_byte_seconds(cluster, item) for item in items]
    say(f"  {name}: first byte after {statistics.median(times):.2f} s, of", *(f"{it:.2f}" for it in times))
    return statistics.median(times)


def first_byte_seconds(cluster: Cluster, item: str) -> float:
    """From the start of `view`, so with the record of the viewing. Infinite if it fails."""
    began, words = time.monotonic(), cluster.command(districts[2], f"--as legal view {item} --reason bench")
    with ExitStack() as stack, within(districts[2].machines), suppress(OSError, HTTPException):
        told = spawn(stack, words, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL).stdout
        if told and select.select([told], [], [], VIEW_TIMEOUT_SECONDS)[0] and (line := told.readline().strip()):
            player = HTTPConnection(urlsplit(line).netloc, timeout=VIEW_TIMEOUT_SECONDS)
            # With an open range, what is read ahead would still be on the line during the next view.
            player.request("GET", urlsplit(line).path, headers={"Range": "bytes=0-65535"})
            answer = player.getresponse()
            if answer.status == 206 and answer.read(1):
                return time.monotonic() - began
    return math.inf


def comes_about(is_so: Callable[[], bool], pause_seconds: float = 1) -> bool:
    return trial.within(arguments.timeout or 3 * arguments.seconds + 30, is_so, pause_seconds)


class Meter:
    """What the lines have carried since it was made."""

    def __init__(self) -> None:
        self.began = time.monotonic()
        self.before = {(it, way): it.traffic(way) for it in districts for way in WAYS}

    def seconds(self) -> float:
        return time.monotonic() - self.began

    def traffic(self, way: str) -> list[Traffic]:
        return [it.traffic(way) - self.before[it, way] for it in districts]

    def carried_bytes(self) -> int:
        """A byte counts once, where it leaves a district."""
        return sum(it.size_bytes for it in self.traffic("outward"))


def ping(times_ms: list[float], ended: threading.Event) -> None:
    """From the first district to the third. A lost ping takes infinitely long."""
    while not times_ms or not ended.wait(0.25):
        with within(districts[0].machines), socket.socket(type=socket.SOCK_DGRAM, proto=socket.IPPROTO_ICMP) as probe:
            began = time.monotonic()
            probe.sendto(ICMP_ECHO, (districts[2].address, 0))
            # It passes four buffers.
            answered = select.select([probe], [], [], 1 + (arguments.round_trip_ms + 4 * arguments.buffer_ms) / 1000)[0]
            times_ms.append(1000 * (time.monotonic() - began) if answered else math.inf)


def idle_seconds() -> float:
    return float(Path("/proc/uptime").read_text().split()[1]) / (os.cpu_count() or 1)


@contextmanager
def watched(cluster: Cluster | None) -> Iterator[None]:
    """Tells afterwards how lines, processors and nodes fared, also if the measure fails."""
    times_ms: list[float] = []
    before, ended = cluster.upsets() if cluster else {}, threading.Event()
    meter, idle, pings = Meter(), idle_seconds(), threading.Thread(target=ping, args=(times_ms, ended))
    pings.start()
    try:
        yield
    finally:
        ended.set()
        seconds, ways = meter.seconds(), [meter.traffic(way) for way in WAYS]
        outward, inward = ("/".join(f"{it.size_bytes * 8 / MB / seconds:.1f}" for it in way) for way in ways)
        say(
            f"  carried {meter.carried_bytes() / MB:.1f} MB, at {outward} Mbit/s out and {inward} in;",
            f"{sum(it.drops for way in ways for it in way)} drops; CPU {(idle_seconds() - idle) / seconds:.0%} idle",
        )
        pings.join()
        heard = sorted(filter(math.isfinite, times_ms)) or [math.inf]
        say(
            f"  pings: {heard[0]:.0f} to {heard[-1]:.0f} ms, median {statistics.median(heard):.0f};",
            f"{times_ms.count(math.inf)} of {len(times_ms)} lost",
        )
        if cluster:
            say("  " + "; ".join(f"{name}: {count - before[name]}" for name, count in cluster.upsets().items()))


# Each with its default rates and seconds.
MEASURES = {
    "rate": (rate, [2, 6, 20, 100], 120),
    "minio": (minio, [2, 6, 20, 100], 120),
    "life": (life, [100], 60),
    "view": (view, [20], 120),
    "calm": (calm, [20], 600),
    "greedy": (greedy, [100], 180),
    "rebuild": (rebuild, [20], 90),
    "up": (up, [20], 0),
}
# These run only when they are asked for.
ANY_DISTRICTS = {"rebuild", "up"}


def measure(name: str) -> bool:
    """Answers whether it came to a figure at every rate."""
    (work, rates, seconds), is_whole = MEASURES[name], True
    arguments.seconds = arguments.length or seconds
    for mbit in arguments.mbit or rates:
        say(f"{name} at {mbit:g} Mbit/s")
        shape(FAST_MBIT)
        folder = tempfile.mkdtemp(prefix=f"{name}-{mbit:g}-", dir=arguments.keep or Path.cwd())
        with chdir(folder), ExitStack() as stack:
            os.environ["STRONGROOM_STATE"] = f"{folder}/state"
            try:
                work(stack, mbit)
            except (Failed, OSError) as error:
                say(f"  failed: {error}")
                is_whole = False
        if not arguments.keep:
            shutil.rmtree(folder)
    return is_whole


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    option = parser.add_argument
    option("strongroom", type=os.path.abspath)
    option("minio", type=os.path.abspath, nargs="?", help="without it, only Strongroom is measured")
    option("--only", choices=MEASURES, nargs="+", help="`up` only starts the cluster, for trying things by hand")
    option("--districts", type=int, default=3, choices=range(3, 9), help="only `rebuild` and `up` take more than 3")
    option("--earlier", type=os.path.abspath, help="an earlier release's binary, for `rebuild`")
    option("--mbit", type=float, nargs="+", help="the rates of each line, each way")
    option("--seconds", type=float, dest="length", help="how long the footage of a measure fills the lines")
    option("--timeout", type=float, help="seconds until a step is given up (three times --seconds, and 30)")
    option("--warm-up", type=float, default=15, help="seconds of load before `view` and `greedy` measure (15)")
    option("--film-mb", type=float, default=100, help="a batch that is smaller has smaller films (100)")
    option("--stations", type=int, default=2, help="in each district (2)")
    option("--programs", type=int, default=16, help="of the greedy station (16)")
    option("--modest", type=int, default=5, help="stations beside the greedy one (5)")
    option("--views", type=int, default=5, help="on the idle line, and again on the full one (5)")
    option("--round-trip-ms", type=int, default=20, help="between idle districts (20)")
    option("--buffer-ms", type=float, default=100, help="of a line's queue, each way (100)")
    option("--congestion", default="cubic", help="TCP's congestion control between districts (cubic)")
    option("--keep", type=os.path.abspath, help="a folder that keeps each measure's cluster and logs")
    option("--inside", help=argparse.SUPPRESS)
    parsed = parser.parse_args()
    if "minio" in (parsed.only or ()) and not parsed.minio:
        parser.error("name MinIO's binary to measure it")
    usual = [name for name in MEASURES if name not in ANY_DISTRICTS and (parsed.minio or name != "minio")]
    parsed.only = parsed.only or usual
    if parsed.districts > 3 and not set(parsed.only) <= ANY_DISTRICTS:
        parser.error("only `rebuild` and `up` take more than three districts")
    return parsed


if __name__ == "__main__":
    arguments = parse()
    if not arguments.inside:
        who, user = ("user", ["--map-root-user"]) if os.geteuid() else ("root", [])
        os.execvp("unshare", ["unshare", "--net", *user, sys.executable, "-B", *sys.argv, f"--inside={who}"])
    for ending in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(ending, lambda number, _: sys.exit(128 + number))
    if arguments.keep:
        os.makedirs(arguments.keep, exist_ok=True)
    call("ip", "link", "set", "lo", "up")
    with tempfile.TemporaryDirectory() as home, chdir(home), ExitStack() as lines:
        districts = lay_lines(lines, arguments.districts, arguments.round_trip_ms, arguments.congestion)
        say(f"{arguments.round_trip_ms} ms round trip, buffers of {arguments.buffer_ms:g} ms, {arguments.congestion}")
        outcomes = [measure(name) for name in arguments.only]
    sys.exit(0 if all(outcomes) else 1)
