#!/usr/bin/env python3
"""How soon the console plays H.265 at 1080p, and its memory while a package is made and fetched.

Usage: console.py STRONGROOM [PACKAGE_MB]. It writes four times the package to the temporary folder.
"""

import http.client
import json
import os
import re
import statistics
import subprocess
import sys
import tempfile
import time
import urllib.parse
from pathlib import Path
from typing import Any

FILM = "-v error -f lavfi -i testsrc2=s=1920x1080:r=25:d=20,noise=alls=8:allf=t -f lavfi -i sine=d=20 -c:v libx265"
FILM += " -preset ultrafast -b:v 4M -x265-params keyint=50:log-level=error -pix_fmt yuv420p"


class Visitor:
    """A browser's requests, as somebody of the trial."""

    def __init__(self, origin: str, who: str) -> None:
        self.origin = origin
        self.cookies: dict[str, str] = {}
        self.submit("/login", {"who": who}, "/login/trial")

    def ask(self, path: str, form: dict[str, str] | None = None) -> http.client.HTTPResponse:
        link = http.client.HTTPConnection(self.origin.removeprefix("http://"))
        headers = {"cookie": "; ".join(self.cookies.values()), "origin": self.origin}
        headers["content-type"] = "application/x-www-form-urlencoded"
        headers["sec-fetch-dest"] = "video" if "/converted" in path else "document"
        link.request("POST" if form else "GET", path, urllib.parse.urlencode(form or {}), headers)
        answer = link.getresponse()
        if answer.status >= 400:
            sys.exit(f"{path}: {answer.status}")
        for cookie in answer.headers.get_all("set-cookie", []):
            self.cookies[cookie.split("=")[0]] = cookie.split(";")[0]
        return answer

    def submit(self, path: str, form: dict[str, str], to: str = "") -> str:
        page = self.ask(path).read().decode()
        needed = dict.fromkeys(re.findall(r'name="([^"]+)" (?:value=""|rows="\d+") required', page), "bench")
        key = re.findall(r'name="_key" value="([^"]+)"', page)[0]
        return self.ask(to or path, needed | form | {"_key": key}).headers["location"]


def run(words: str) -> Any:
    command = [binary, "--context", "cluster/context.toml", "--output", "json", "--yes", *words.split()]
    return json.loads(subprocess.run(command, check=True, stdout=subprocess.PIPE).stdout or "null")


def ingest(name: str) -> str:
    sealed = run(f"ingest {name} --device D1 --unit U1 --recorded-start 2026-03-01T09:00:00")
    return str(re.findall(r'"item": "(\w+)"', json.dumps(sealed))[0])


def first_second(legal: Visitor, item: str, at_s: int) -> float:
    """From the press of the button until a second of film has arrived, which is two fragments."""
    began, film = time.monotonic(), b""
    viewing = legal.submit(f"/view/{item}", {})
    legal.ask(viewing).read()
    with legal.ask(f"{viewing}/converted?at={at_s}") as answer:
        while film.count(b"moof") < 3:
            film += answer.read1() or sys.exit("the film ended")
    return time.monotonic() - began


def measure(package_mb: int) -> None:
    origin = run("dev up --dir cluster --nodes 3 --scheme 2+1")["consoles"][0]
    subprocess.run(["ffmpeg", *FILM.split(), "film.mp4"], check=True)
    legal, item = Visitor(origin, "legal"), ingest("film.mp4")
    times = [first_second(legal, item, at_s) for at_s in (0, 3, 7, 11, 15)]
    print(f"H.265 at 1080p plays after {statistics.median(times):.2f} s (median of 5; at most {max(times):.2f} s)")

    with Path("large.mp4").open("wb") as file:
        file.writelines(os.urandom(10**6) for _ in range(package_mb))
    run(f"--as legal request submit --act copy --item {ingest('large.mp4')} --reason bench")
    Path("large.mp4").unlink()
    run("--as head request approve REQ-1")
    archivist, began = Visitor(origin, "archivist"), time.monotonic()
    files = archivist.submit("/package/REQ-1", {"carrier": "zip"})
    while 'id="progress"' in (page := archivist.ask(files).read().decode()):
        time.sleep(0.5)
    answer = archivist.ask(re.findall(r'href="([^"]+\.zip)"', page)[0])
    size = sum(len(piece) for piece in iter(lambda: answer.read(1 << 20), b""))
    statuses = [Path(f"/proc/{pid.read_text().strip()}/status") for pid in Path("cluster/consoles").glob("*/pid")]
    peak = max(int(re.findall(r"VmHWM:\s+(\d+)", status.read_text())[0]) for status in statuses) >> 10
    print(f"a package of {size / 1e9:.1f} GB takes {time.monotonic() - began:.0f} s, and the console {peak} MiB")


if __name__ == "__main__":
    binary = str(Path(sys.argv[1]).resolve())
    with tempfile.TemporaryDirectory() as folder:
        os.chdir(folder)
        os.environ["XDG_STATE_HOME"] = folder
        try:
            measure(int(sys.argv[2]) if len(sys.argv) > 2 else 5000)
        finally:
            subprocess.run([binary, "dev", "down", "--dir", "cluster"], check=True)
