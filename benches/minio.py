#!/usr/bin/env python3
"""Strongroom and MinIO take turns at the same jobs: six processes at 4+2 each, with TLS, encryption and retention.

MinIO's client is a plain HTTPS client that signs nothing. `minio+sha` also has the server check the SHA-256 of an
upload, and the client that of a download. Everything runs in its own network namespace. Clients' files are in memory.
"""

import argparse
import base64
import filecmp
import hashlib
import http.client
import itertools
import json
import os
import resource
import secrets
import shutil
import ssl
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ProcessPoolExecutor
from contextlib import AbstractContextManager, ExitStack, contextmanager, nullcontext
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "tests/common"))

from trial import Trial, call, retry

MIB = 1 << 20
# MinIO refuses a loopback address for a server of several.
ADDRESS = "198.51.100.1"
ENDPOINTS = [f"{ADDRESS}:{port}" for port in range(9001, 9007)]
Work = Callable[[], object]


@dataclass(frozen=True)
class Load:
    count: int
    size_bytes: int
    clients: int
    read_count: int


LOADS = {
    "film": Load(1, 1024 * MIB, 1, 1),
    "clips": Load(32, 32 * MIB, 4, 0),
    "photos": Load(600, MIB // 4, 4, 200),
    "notes": Load(3200, 4096, 16, 0),
}
JOB_NAMES = {
    "put-film": "upload a film of 1 GiB",
    "get-film": "read that film",
    "put-clips": "upload 32 clips of 32 MiB",
    "put-photos": "upload 600 photos of 256 KiB",
    "get-photos": "read 200 photos",
    "put-notes": "upload 3,200 notes of 4 KiB",
}


def side_by_side(work: Callable[..., Any], shares: list[tuple[Any, ...]]) -> list[Any]:
    with ProcessPoolExecutor(len(shares)) as pool:
        return [future.result() for future in [pool.submit(work, *share) for share in shares]]


class Ours:
    def __init__(self, stack: ExitStack, binary: str, folder: Path) -> None:
        folder.mkdir()
        self.trial = stack.enter_context(Trial(binary, folder))
        self.pids = [self.trial.pid(node["name"]) for node in self.trial.up("--no-console")["nodes"]]
        self.items: dict[str, str] = {}

    def upload(self, files: list[Path], clients: int) -> Work:
        line = "--output json --as station ingest --device D1 --unit U1"
        # Our clients start through a pool, as MinIO's do. A trial cannot be sent there.
        ingest = partial(call, self.trial.binary, *line.split(), cwd=self.trial.work, env=self.trial.environment)

        def work() -> None:
            for sealed in side_by_side(ingest, [tuple(files[n::clients]) for n in range(clients)]):
                self.items |= {Path(row["file"]).name: row["item"] for row in json.loads(sealed)}

        return work

    def download(self, files: list[Path], to: Path) -> Work:
        items = [f"--item={self.items[file.name]}" for file in files]
        request = self.trial.run("--as legal request submit --act copy --reason bench", *items)["request"]
        self.trial.run("--as approver request approve", request)
        return lambda: self.trial.run("--as archivist copy-out", request, "--to", to)


def s3(endpoint: str) -> http.client.HTTPSConnection:
    trust = ssl.create_default_context(cafile="certs/public.crt")
    return http.client.HTTPSConnection(endpoint, context=trust, blocksize=MIB, timeout=300)


def answer_of(server: http.client.HTTPSConnection) -> http.client.HTTPResponse:
    answer = server.getresponse()
    if answer.status != 200:
        raise OSError(f"MinIO answered {answer.status}: {answer.read(300)!r}")
    return answer


def put(endpoint: str, bucket: str, digests: dict[Path, str]) -> None:
    server = s3(endpoint)
    for file, digest in digests.items():
        headers = {"content-length": str(file.stat().st_size), "x-amz-server-side-encryption": "AES256"}
        if digest:
            headers["x-amz-checksum-sha256"] = digest
        with file.open("rb") as body:
            server.request("PUT", f"/{bucket}/{file.name}", body, headers)
        answer_of(server).read()


def get(endpoint: str, bucket: str, digests: dict[Path, str], to: Path) -> None:
    server, buffer = s3(endpoint), memoryview(bytearray(MIB))
    for file, digest in digests.items():
        server.request("GET", f"/{bucket}/{file.name}")
        answer, sha256 = answer_of(server), hashlib.sha256()
        with (to / file.name).open("wb", buffering=0) as copy:
            while length := answer.readinto(buffer):
                copy.write(buffer[:length])
                sha256.update(buffer[: length if digest else 0])
            os.fsync(copy.fileno())
        if digest and base64.b64decode(digest) != sha256.digest():
            raise OSError(f"the copy of {file.name} has another SHA-256")


def start_minio(
    stack: ExitStack, binary: str, password: str, places: dict[str, AbstractContextManager[None]]
) -> list[int]:
    """Starts a server for each endpoint, within its place, such as a network namespace."""
    hosts = ",".join({f"IP:{endpoint.split(':')[0]}" for endpoint in places})
    Path("certs/CAs").mkdir(parents=True)
    names = f"-subj /CN=minio -addext subjectAltName={hosts} -keyout certs/private.key -out certs/public.crt"
    call(*f"openssl req -x509 -noenc -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 {names}".split())
    shutil.copy("certs/public.crt", "certs/CAs")
    settings = {
        "ROOT_USER": "bench",
        "ROOT_PASSWORD": password,
        "KMS_SECRET_KEY": f"key:{base64.b64encode(secrets.token_bytes(32)).decode()}",
        "STORAGE_CLASS_STANDARD": "EC:2",
        # Allows drives on the system's disk.
        "CI_CD": "on",
        "BROWSER": "off",
        "UPDATE": "off",
    }
    environment = {"HOME": str(Path.cwd()), "PATH": os.defpath} | {f"MINIO_{k}": v for k, v in settings.items()}
    drives, pids = [f"https://{endpoint}{Path.cwd()}/drive-{n}" for n, endpoint in enumerate(places)], []
    for endpoint, place in places.items():
        line = [binary, "server", "--certs-dir", "certs", "--address", endpoint, *drives]
        with place:
            server = subprocess.Popen(line, env=environment, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        stack.enter_context(server)
        stack.callback(server.kill)
        pids.append(server.pid)
    return pids


class Minio:
    def __init__(self, pids: list[int], password: str, bucket: str, endpoints: list[str] = ENDPOINTS) -> None:
        self.pids, self.bucket, self.password, self.endpoints = pids, bucket, password, endpoints
        retry(lambda: self.configure("", "", "x-amz-bucket-object-lock-enabled: true"))
        rule = "<Rule><DefaultRetention><Mode>COMPLIANCE</Mode><Years>1</Years></DefaultRetention></Rule>"
        lock = (
            f"<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled>{rule}</ObjectLockConfiguration>"
        )
        self.configure("?object-lock=", lock, "content-type: text/xml")
        allowed = {"Effect": "Allow", "Principal": "*", "Action": "s3:*", "Resource": f"arn:aws:s3:::{bucket}/*"}
        policy = json.dumps({"Version": "2012-10-17", "Statement": [allowed]})
        self.configure("?policy=", policy, "content-type: application/json")
        retry(self.check_width)

    def configure(self, query: str, body: str, header: str) -> None:
        options = f"--fail-with-body -sS --noproxy * --cacert certs/public.crt -X PUT -u bench:{self.password}"
        signing = ("--aws-sigv4", "aws:amz:us-east-1:s3", "-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD")
        address = f"https://{self.endpoints[0]}/{self.bucket}{query}"
        call("curl", *options.split(), *signing, "-H", header, "--data-binary", "@-", address, given=body)

    def check_width(self) -> None:
        """A server that misses a drive writes fewer shards."""
        for endpoint in self.endpoints:
            probe = Path(secrets.token_hex(8))
            probe.write_bytes(bytes(2 * MIB))
            put(endpoint, self.bucket, {probe: ""})
            if len(list(Path().glob(f"drive-*/{self.bucket}/{probe}/*/part.1"))) != len(self.endpoints):
                raise OSError(f"the server at {endpoint} does not write to every drive")

    def digests(self, files: list[Path]) -> dict[Path, str]:
        if self.bucket != "hashed":
            return dict.fromkeys(files, "")
        return {file: base64.b64encode(hashlib.sha256(file.read_bytes()).digest()).decode() for file in files}

    def upload(self, files: list[Path], clients: int) -> Work:
        endpoints = itertools.cycle(self.endpoints)
        shares = [(next(endpoints), self.bucket, self.digests(files[n::clients])) for n in range(clients)]
        return lambda: side_by_side(put, shares)

    def download(self, files: list[Path], to: Path) -> Work:
        digests = self.digests(files)
        return lambda: side_by_side(get, [(self.endpoints[0], self.bucket, digests, to)])


@contextmanager
def profiled(name: str) -> Iterator[None]:
    if not arguments.profiles:
        yield
        return
    line = ["perf", "record", "--quiet", "--all-cpus", "--freq", "999", "--output", f"{arguments.profiles}/{name}"]
    with subprocess.Popen(line) as perf:
        time.sleep(1)
        yield
        perf.terminate()


def timed(job: str, name: str, pids: list[int], work: Work) -> tuple[float, ...]:
    """Seconds on the wall, of the servers' processors, and of the clients'."""

    def clocks() -> list[float]:
        ticks = sum(
            int(it) for pid in pids for it in Path(f"/proc/{pid}/stat").read_text().split(") ")[1].split()[11:13]
        )
        return [
            time.monotonic(),
            ticks / os.sysconf("SC_CLK_TCK"),
            sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]),
        ]

    os.sync()
    with profiled(f"{job}-{name}"):
        before = clocks()
        work()
        return tuple(now - then for now, then in zip(clocks(), before, strict=True))


def make_files(folder: Path, load: Load) -> list[Path]:
    files = [folder / f"{secrets.token_hex(8)}.bin" for _ in range(load.count)]
    filling = os.urandom(min(load.size_bytes, 8 * MIB))
    for file in files:
        with file.open("wb") as written:
            written.writelines(filling for _ in range(load.size_bytes // len(filling)))
            # The cluster stores a recording once.
            written.seek(0)
            written.write(file.name.encode())
    return files


def one_round(
    kind: str, systems: dict[str, Ours | Minio], folder: Path
) -> Iterator[tuple[str, str, tuple[float, ...]]]:
    load, copies = LOADS[kind], folder / "copies"
    files = make_files(folder, load)
    for name, system in systems.items():
        yield f"put-{kind}", name, timed(f"put-{kind}", name, system.pids, system.upload(files, load.clients))
    wanted = files[: load.read_count]
    for name, system in systems.items() if wanted else ():
        copies.mkdir()
        yield f"get-{kind}", name, timed(f"get-{kind}", name, system.pids, system.download(wanted, copies))
        for file in wanted:
            if not filecmp.cmp(file, next(copies.glob(f"*{file.name}")), shallow=False):
                sys.exit(f"{name} gave other bytes for {file.name}")
        shutil.rmtree(copies)


def peak_mib(pid: int) -> int:
    return int(Path(f"/proc/{pid}/status").read_text().split("VmHWM:")[1].split()[0]) // 1024


def draw(speeds: dict[str, float]) -> str:
    """A bar for each job, as SVG. The dashed line is MinIO's speed."""
    left, unit, row = 250, 110, 30
    bottom = row * len(speeds) + 10
    parts = ['<rect width="100%" height="100%" fill="white"/>']
    for number, (job, speed) in enumerate(speeds.items()):
        top, width = 10 + row * number, round(unit * speed)
        parts.append(f'<text x="{left - 10}" y="{top + 16}" text-anchor="end">{JOB_NAMES[job]}</text>')
        parts.append(f'<rect x="{left}" y="{top}" width="{width}" height="22" fill="#5b8fc7"/>')
        parts.append(f'<text x="{left + max(width, unit) + 8}" y="{top + 16}">{speed:.2f} times</text>')
    parts.append(f'<path d="M{left + unit} 4V{bottom}" stroke="black" stroke-dasharray="4 3"/>')
    parts.append(f'<text x="{left + unit}" y="{bottom + 16}" text-anchor="middle">as fast as MinIO</text>')
    size = f'width="{left + round(unit * max(1, *speeds.values())) + 100}" height="{bottom + 26}"'
    head = f'<svg xmlns="http://www.w3.org/2000/svg" {size} font-family="sans-serif" font-size="14">'
    return "\n".join([head, *parts, "</svg>\n"])


def measure(stack: ExitStack) -> None:
    systems: dict[str, Ours | Minio] = {"strongroom": Ours(stack, arguments.strongroom, Path.cwd() / "ours")}
    if arguments.earlier:
        systems["earlier"] = Ours(stack, arguments.earlier, Path.cwd() / "earlier")
    if arguments.minio:
        password = secrets.token_hex(16)
        pids = start_minio(stack, arguments.minio, password, dict.fromkeys(ENDPOINTS, nullcontext()))
        systems["minio"] = Minio(pids, password, "plain")
        if not arguments.no_sha:
            systems["minio+sha"] = Minio(pids, password, "hashed")
    results: dict[str, dict[str, list[tuple[float, ...]]]] = {}
    for _ in range(arguments.rounds):
        for kind in arguments.only or ("film", "clips", "photos"):
            with tempfile.TemporaryDirectory(dir="/dev/shm") as folder:
                for job, name, figures in one_round(kind, systems, Path(folder)):
                    results.setdefault(job, {}).setdefault(name, []).append(figures)
        systems = dict(reversed(systems.items()))
    print(f"{'job':12}{'system':12}{'seconds':>8}{'servers CPU-s':>15}{'clients CPU-s':>15}{'our speed':>11}  rounds")
    speeds = {}
    for job, of_systems in results.items():
        ours = statistics.median(wall for wall, *_ in of_systems["strongroom"])
        for name, rounds in of_systems.items():
            wall, servers, clients = map(statistics.median, zip(*rounds, strict=True))
            each = " ".join(f"{wall:.2f}" for wall, *_ in rounds)
            print(f"{job:12}{name:12}{wall:8.2f}{servers:15.2f}{clients:15.2f}{wall / ours:11.2f}  {each}")
            if name == "minio":
                speeds[job] = wall / ours
    if arguments.picture:
        Path(arguments.picture).write_text(draw(speeds))
    print("largest process, MiB:", {name: max(map(peak_mib, system.pids)) for name, system in systems.items()})


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("strongroom", type=os.path.abspath)
    parser.add_argument("minio", type=os.path.abspath, nargs="?", help="without it, only Strongroom is measured")
    parser.add_argument("--earlier", type=os.path.abspath, help="another Strongroom binary, which takes turns too")
    parser.add_argument("--no-sha", action="store_true", help="leave out `minio+sha`")
    parser.add_argument("--rounds", type=int, default=3, help="each needs up to 4 GiB in TMPDIR for each system")
    parser.add_argument("--only", choices=LOADS, action="append", help="may be repeated; without it, all but `notes`")
    parser.add_argument("--profiles", type=os.path.abspath, help="a folder for `perf record` of each job; needs root")
    parser.add_argument("--picture", type=os.path.abspath, help="an SVG file for our speed over MinIO's")
    parser.add_argument("--inside", action="store_true", help=argparse.SUPPRESS)
    arguments = parser.parse_args()
    if arguments.picture and not arguments.minio:
        parser.error("name MinIO's binary to draw the comparison")
    if not arguments.inside:
        user = ["--map-root-user"] if os.geteuid() else []
        os.execvp("unshare", ["unshare", "--net", *user, sys.executable, *sys.argv, "--inside"])
    call("ip", "-batch", "-", given=f"link set lo up\naddress add {ADDRESS} dev lo\n")
    with tempfile.TemporaryDirectory() as home, ExitStack() as running:
        os.chdir(home)
        measure(running)
