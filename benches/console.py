#!/usr/bin/env python3
"""How soon the console shows a list with its pictures, plays a film and the next one, and makes a package.

Usage: console.py STRONGROOM [PACKAGE_MB [EARLIER]]. It writes 1 GB and four times the package to the temporary folder.
EARLIER is another binary, of which only the list is timed. Times end when the bytes have arrived: no browser draws.
"""

import html
import json
import os
import re
import statistics
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "tests/common"))

from trial import Answer, Browser, form_key, temporary_trial, wait_for

FILM = "-v error -f lavfi -i testsrc2=s=1920x1080:r=25:d=20,noise=alls=8:allf=t -f lavfi -i sine=d=20 -c:v libx265"
FILM += " -preset ultrafast -b:v 4M -x265-params keyint=50:log-level=error -pix_fmt yuv420p"
# Two chunks long, with its index at the end. A picture reads as much of a longer film, but for its longer index.
LISTED = "-v error -f lavfi -i testsrc2=s=1920x1080:r=25:d=6,noise=alls=8:allf=t -preset ultrafast -b:v 10M"
VISITS, FILMS_PER_VISIT = 10, 5
PACKAGE_TIMEOUT_SECONDS = 3600


class Visitor(Browser):
    """Somebody of the trial, who is refused nothing."""

    def __init__(self, origin: str, who: str) -> None:
        super().__init__(origin)
        self.submit("/login", {"who": who}, "/login/trial")

    def get(self, path: str) -> Answer:
        return accepted(path, self.visit(path))

    def post(self, path: str, form: dict[str, str]) -> str:
        """Where the form leads."""
        return accepted(path, self.visit(path, form)).location or sys.exit(f"{path} leads nowhere")

    def submit(self, path: str, form: dict[str, str], to: str = "") -> str:
        page = self.get(path).text
        needed = dict.fromkeys(re.findall(r'name="([^"]+)" (?:value=""|rows="\d+") required', page), "bench")
        return self.post(to or path, needed | form | {"_key": form_key(page)})


def accepted(path: str, answer: Answer) -> Answer:
    return answer if answer.status < 400 else sys.exit(f"{path}: {answer.status}")


def ingest(name: str) -> str:
    sealed = trial.run(f"ingest {name} --device D1 --unit U1 --recorded-start 2026-03-01T09:00:00")
    return str(re.findall(r'"item": "(\w+)"', json.dumps(sealed))[0])


def start_cluster() -> str:
    """Gives the address of a console."""
    return str(trial.up("--nodes 3 --scheme 2+1")["consoles"][0])


def timed(work: Callable[[], object], count: int) -> str:
    times = []
    for _ in range(count):
        began = time.monotonic()
        work()
        times.append(1000 * (time.monotonic() - began))
    spread = f" (median of {count}; at most {max(times):.0f} ms)" if count > 1 else ""
    return f"{statistics.median(times):.0f} ms{spread}"


def add_visit(day: int, film: str, count: int) -> None:
    about = f"--unit U1 --kind patrol --officer recorder:1 --place gate --party shop --started 2026-02-{day:02}T09:00"
    trial.run(f"activity open A-{day} {about}")
    paths = [Path(f"202602{day:02}-09{minute:02}00.mp4") for minute in range(count)]
    for path in paths:
        # The same bytes would be one item.
        path.write_bytes(Path(film).read_bytes() + b"\0\0\0\x10free" + os.urandom(8))
    trial.run(f"ingest {' '.join(map(str, paths))} --device D1 --unit U1 --activity A-{day}")
    for path in paths:
        path.unlink()


def list_page(origin: str) -> str:
    """Fills the cluster with one page of films, and times that page."""
    subprocess.run(["ffmpeg", *LISTED.split(), "listed.mp4"], check=True)
    for day in range(1, VISITS + 1):
        add_visit(day, "listed.mp4", FILMS_PER_VISIT)
    legal = Visitor(origin, "legal")
    return timed(lambda: legal.get("/items"), 41)


def list_with_pictures(visitor: Visitor) -> None:
    page = visitor.get("/items").text
    query = "&".join(f"item={item}" for item in re.findall(r'data-preview="(\w+)"', page))
    lines = visitor.ask("PUT", f"/previews?{query}", headers={"x-form-key": form_key(page)}).body
    if lines.count(b" /9j/") != VISITS * FILMS_PER_VISIT:
        sys.exit("pictures are missing")


def measure_list(origin: str) -> None:
    print(f"the page of a list of 50 takes {list_page(origin)}")
    legal, auditor = Visitor(origin, "legal"), Visitor(origin, "auditor")
    print(f"  for a role that gets no pictures: {timed(lambda: auditor.get('/items'), 41)}")
    print(f"  with all pictures, the first time: {timed(lambda: list_with_pictures(legal), 1)}")
    logins = [Visitor(origin, "legal") for _ in range(9)]
    print(f"  with all pictures, in a later login: {timed(lambda: list_with_pictures(logins.pop()), 9)}")
    print(f"  with all pictures, again: {timed(lambda: list_with_pictures(legal), 41)}")


def first_second(legal: Visitor, viewing: str, at_s: int = 0) -> str:
    """Fetches a view's page and a second of its film, and returns the page."""
    page, film, path = legal.get(viewing).text, b"", viewing.partition("?")[0]
    if "data-converted" not in page:
        legal.get(f"{path}/footage")
        return page
    with legal.stream("GET", f"{path}/converted?at={at_s}", headers={"sec-fetch-dest": "video"}) as answer:
        # A second is two fragments.
        while film.count(b"moof") < 3:
            film += answer.read1() or sys.exit("the film ended")
    return page


def next_films(legal: Visitor, visit: str) -> str:
    page = first_second(legal, legal.submit(f"/review/visit/{visit}", {"asked": "yes"}))

    def press_next() -> None:
        nonlocal page
        playlist = page.partition('id="playlist"')[2].partition("</form>")[0]
        fields = re.findall(r'(?:type="hidden"|id="later") name="([^"]+)" value="([^"]*)"', playlist)
        viewing = legal.post(f"/review/visit/{visit}", {name: html.unescape(value) for name, value in fields})
        page = first_second(legal, viewing)

    return timed(press_next, FILMS_PER_VISIT - 1)


def measure_playing(origin: str) -> None:
    subprocess.run(["ffmpeg", *FILM.split(), "film.mp4"], check=True)
    legal, item, positions = Visitor(origin, "legal"), ingest("film.mp4"), [0, 3, 7, 11, 15]
    taken = timed(lambda: first_second(legal, legal.submit(f"/view/{item}", {}), positions.pop()), len(positions))
    print(f"H.265 at 1080p plays after {taken}")
    add_visit(VISITS + 1, "film.mp4", FILMS_PER_VISIT)
    print(f"the next film of a playlist, H.264 at 1080p: {next_films(legal, 'A-1')}")
    print(f"the next film of a playlist, H.265 at 1080p: {next_films(legal, f'A-{VISITS + 1}')}")


def measure_package(origin: str, package_mb: int) -> None:
    with Path("large.mp4").open("wb") as file:
        file.writelines(os.urandom(10**6) for _ in range(package_mb))
    trial.run(f"--as legal request submit --act copy --item {ingest('large.mp4')} --reason bench")
    Path("large.mp4").unlink()
    trial.run("--as head request approve REQ-1")
    archivist, began = Visitor(origin, "archivist"), time.monotonic()
    files = archivist.submit("/package/REQ-1", {"carrier": "zip"})
    wait_for("the package", lambda: 'id="progress"' not in archivist.get(files).text, PACKAGE_TIMEOUT_SECONDS, 0.5)
    link = re.findall(r'href="([^"]+\.zip)"', archivist.get(files).text)[0]
    with archivist.stream("GET", link) as answer:
        if answer.status != 200:
            sys.exit(f"{link}: {answer.status}")
        size = sum(len(piece) for piece in iter(lambda: answer.read(1 << 20), b""))
    statuses = [Path(f"/proc/{pid.read_text().strip()}/status") for pid in trial.folder.glob("consoles/*/pid")]
    peak = max(int(re.findall(r"VmHWM:\s+(\d+)", status.read_text())[0]) for status in statuses) >> 10
    print(f"a package of {size / 1e9:.1f} GB takes {time.monotonic() - began:.0f} s, and the console {peak} MiB")


if __name__ == "__main__":
    current, *earlier = [Path(name).resolve() for name in [sys.argv[1], *sys.argv[3:]]]
    for other in earlier:
        with temporary_trial(other) as trial:
            print(f"{other.name}: the page of a list of 50 takes {list_page(start_cluster())}")
    with temporary_trial(current) as trial:
        console = start_cluster()
        measure_list(console)
        measure_playing(console)
        measure_package(console, int(sys.argv[2]) if len(sys.argv) > 2 else 5000)
