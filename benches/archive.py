#!/usr/bin/env python3
"""How fast a cluster fills an archive beside a plain upload to the same target, and what that costs a paced ingest.

Usage: archive.py STRONGROOM MINIO [MIB]. It needs curl, and fifteen times MIB in the temporary folder.
"""

import os
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "tests/common"))

from trial import reserve_ports, temporary_trial, wait_for

FILM_MIB, ROUNDS = 128, 3
TIMEOUT_SECONDS = 3600
KEY, SECRET = "bench", "bench-secret"


def curl(*words: str) -> None:
    signed = [
        "--aws-sigv4",
        "aws:amz:us-east-1:s3",
        "--user",
        f"{KEY}:{SECRET}",
        "-H",
        "x-amz-content-sha256: UNSIGNED-PAYLOAD",
    ]
    subprocess.run(
        ["curl", "--fail", "--silent", "--noproxy", "*", "--retry", "9", "--retry-all-errors", *signed, *words],
        check=True,
    )


def seconds(work: Callable[[], object]) -> float:
    began = time.monotonic()
    work()
    return time.monotonic() - began


def ingest(film: Path) -> None:
    """With other first bytes, because the cluster stores a recording once."""
    with film.open("r+b") as file:
        file.write(os.urandom(16))
    facts = "--device D1 --unit U1 --recorded-start 2026-03-01T09:00:00"
    trial.run(f"ingest {film} {facts} --receipts {tempfile.mkdtemp(dir='.')}")


def decide(proposal: str) -> None:
    record = trial.run(f"archive {proposal} --reason bench")["record"]
    trial.run(f"archive approve {record}")


def archive_status() -> Any:
    return trial.run("archive status")["archives"][0]


def wait_until_copied() -> None:
    wait_for("the last pack", lambda: not archive_status()["waiting_bytes"], TIMEOUT_SECONDS)


def archiving(place: str) -> float:
    """From the first head, which shows where the archive is, to the last pack."""
    decide(f"add bench {place} --every 1m")
    wait_for("the first head", lambda: archive_status()["metadata_at"], TIMEOUT_SECONDS, pause=0.1)
    taken = seconds(wait_until_copied)
    decide("remove bench")
    return taken


def paced(films: list[Path], pause: float) -> tuple[float, float]:
    """Begins an upload every `pause` seconds or when the last has ended. Answers MiB/s, and the median time of one."""
    began, times = time.monotonic(), []
    for number, film in enumerate(films, 1):
        times.append(seconds(lambda film=film: ingest(film)))  # type: ignore[misc]
        time.sleep(max(0, began + number * pause - time.monotonic()))
    return len(films) * FILM_MIB / (time.monotonic() - began), statistics.median(times)


def measure(bucket: str, mib: int) -> None:
    films = [Path(f"{number}.bin") for number in range(mib // FILM_MIB)]
    for film in films:
        film.write_bytes(os.urandom(FILM_MIB << 20))
    trial.up()
    fastest, _ = paced(films, 0)
    curl("-X", "PUT", "-H", "x-amz-bucket-object-lock-enabled: true", bucket)
    Path("keys").write_text(f"aws_access_key_id={KEY}\naws_secret_access_key={SECRET}\n")
    targets: dict[str, tuple[str, Callable[[Path], object]]] = {
        "folder": (
            "nas",
            lambda film: subprocess.run(
                ["dd", f"if={film}", f"of=nas/{film}", "bs=4M", "conv=fsync", "status=none"], check=True
            ),
        ),
        "bucket": (f"{bucket} --credentials keys", lambda film: curl("-T", str(film), f"{bucket}/{film}")),
    }
    for name, (place, upload) in targets.items():
        plain, ours = [], []
        for _ in range(ROUNDS):
            Path("nas").mkdir()
            with ThreadPoolExecutor(2) as pool:
                plain.append(mib / seconds(lambda: list(pool.map(upload, films))))  # noqa: B023
            ours.append(mib / archiving(place))
            shutil.rmtree("nas")
        peer, own = statistics.median(plain), statistics.median(ours)
        print(f"{name}: plain upload {peer:.0f} MiB/s, archiving {own:.0f} MiB/s, {own / peer:.0%}")
    pause = 4 * FILM_MIB / fastest
    alone = paced(films, pause)
    decide(f"add bench {targets['bucket'][0]} --every 1m")
    beside = paced(films, pause)
    print(f"ingest at a quarter of {fastest:.0f} MiB/s keeps {beside[0] / alone[0]:.0%} of its rate;", end=" ")
    print(f"one film takes {beside[1]:.2f} s, and {alone[1]:.2f} s without")


if __name__ == "__main__":
    binary, minio = (str(Path(path).resolve()) for path in sys.argv[1:3])
    with temporary_trial(binary) as trial:
        address = f"127.0.0.1:{reserve_ports()[0]}"
        settings = {
            "HOME": str(trial.work),
            "MINIO_ROOT_USER": KEY,
            "MINIO_ROOT_PASSWORD": SECRET,
            "MINIO_UPDATE": "off",
            "MINIO_BROWSER": "off",
        }
        server = subprocess.Popen(
            [minio, "server", "minio", "--address", address, "--quiet"], env=os.environ | settings
        )
        try:
            measure(f"http://{address}/bench", int(sys.argv[3]) if len(sys.argv) > 3 else 1024)
        finally:
            server.kill()
