"""The library under test, in a process of its own, and a camera that is docked with it."""

import hashlib
import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

from cluster import PATIENCE_S
from trial import CHECKOUT, call

LANGUAGE, BUILD = os.environ["CLIENT_LANGUAGE"], Path(os.environ["CLIENT_BUILD"])
MIB = 1 << 20


class Failure(Exception):
    """The name and the message of the library's error."""


class Library:
    def __init__(self, cluster):
        self.cluster, self.process = cluster, None
        page = (CHECKOUT / "docs/clients" / ("dock.md" if LANGUAGE == "python" else "java.md")).read_text()
        self.dock_source = re.search(f"```{LANGUAGE}\n(.*?)```", page, re.S)[1]
        dock = BUILD / ("dock.py" if LANGUAGE == "python" else "SafeDock.java")
        dock.write_text(self.dock_source)
        if LANGUAGE == "python":
            self.driver, self.dock = [sys.executable, Path(__file__).with_name("driver.py")], [sys.executable, dock]
            return
        jdk, path = Path(shutil.which("javac")).parents[1], f"{BUILD}:{BUILD}/*"
        if os.environ.get("JAVA_8"):
            jdk = Path(call(CHECKOUT / "scripts/tools.sh", "java-8").strip())
            path = f"{jdk}/databind:{path}"
        classes, quick = ["-cp", path], ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]
        sources = [dock, Path(__file__).with_name("Driver.java")]
        call(jdk / "bin/javac", f"-J{quick[0]}", *classes, "-Xlint:all,-path", "-Werror", "-d", BUILD, *sources)
        self.driver, self.dock = ([jdk / "bin/java", *quick, *classes, main] for main in ("Driver", "SafeDock"))

    def do(self, job, who="station", **fields):
        if not self.process:
            # Many an office has a proxy for its browsers. This port of our own cluster is none.
            proxies = dict.fromkeys(["http_proxy", "https_proxy", "grpc_proxy"], f"http://{self.cluster.endpoints[0]}")
            pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
            self.process = subprocess.Popen(self.driver, env=os.environ | proxies, encoding="utf-8", **pipes)
        usual = {"job": job, "who": who, "context": self.cluster.context, "silence_s": 30, "patience_s": PATIENCE_S}
        print(json.dumps(usual | fields, default=str), file=self.process.stdin, flush=True)
        if not (line := self.process.stdout.readline()):
            self.close()
            raise Failure("the process has ended")
        if "error" in (answer := json.loads(line)):
            raise Failure(answer["error"])
        return answer["done"]

    def close(self):
        if self.process:
            self.process.kill()
            self.process.communicate()
            self.process = None


class Camera:
    def __init__(self, library, folder, device):
        self.library, self.device, self.card, self.state = library, device, folder / "card", folder / "state"
        self.films = {}
        self.card.mkdir()

    def record(self, size_bytes, name=None):
        path, content = self.card / (name or f"执法{len(self.films)}.mp4"), os.urandom(size_bytes)
        path.write_bytes(content)
        self.films[path] = hashlib.sha256(content).digest()
        return path

    def take(self, **options):
        usual = {"device": self.device, "files": list(self.films), "state": self.state, "start": None, "end": None}
        return self.library.do("take", **usual | options)

    def dock(self, **options):
        items = self.take(**options)
        assert self.library.do("clear") == len(items)
        return items

    def receipt(self, item):
        return (self.state / f"receipts/{item}.receipt").read_text()

    def assert_kept(self):
        assert {path: hashlib.sha256(path.read_bytes()).digest() for path in self.card.iterdir()} == self.films

    def assert_stored_once(self):
        assert self.library.cluster.digests(self.device) == sorted(self.films.values())

    def assert_cleared(self):
        self.assert_stored_once()
        assert not list(self.card.iterdir())
