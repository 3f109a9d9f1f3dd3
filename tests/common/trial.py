"""Starts and drives trial clusters, for the tests and benchmarks that are written in Python.

It needs only Python's own library, and shares no code with the product or its client libraries.
"""

import contextlib
import fcntl
import http.client
import json
import os
import re
import signal
import socket
import ssl
import subprocess
import tempfile
import time
import tomllib
import urllib.parse
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import IO, Any, NamedTuple, Self, TypeVar

CHECKOUT = Path(__file__).resolve().parents[2]
# Only something that never happens takes so long.
PATIENCE_SECONDS = 90
# Those of crates/testkit/src/ports.rs, with its locks.
PORTS = range(9000, 10_200, 3)

Found = TypeVar("Found")
port_locks: list[IO[str]] = []


class Failed(AssertionError):
    """A command was refused, or something is not as it should be."""


@dataclass
class Outcome:
    """How a program has ended. It is true if the program has succeeded."""

    code: int
    out: str
    err: str

    def __bool__(self) -> bool:
        return self.code == 0

    @property
    def json(self) -> Any:
        return json.loads(self.out)


class Answer(NamedTuple):
    """An answer over HTTP. `location` is where a redirect leads."""

    status: int
    location: str | None
    body: bytes

    @property
    def text(self) -> str:
        return self.body.decode()


class Trial:
    """The cluster in the folder `name` of `work`. Commands run in `work`, with the cluster's context.

    The end of a `with` block stops the nodes and what was spawned. The nodes also stop if this process is killed.
    """

    # For one command.
    timeout_seconds: float | None = None

    def __init__(
        self, binary: str | Path, work: Path, name: str = "c", environment: Mapping[str, str] | None = None
    ) -> None:
        """`environment` takes the place of this process's own."""
        self.binary = os.path.abspath(binary)
        self.work = work.absolute()
        self.name = name
        self.folder = self.work / name
        if environment is None:
            environment = os.environ | {"STRONGROOM_STATE": str(self.work / "state")}
        self.environment = {**environment, "STRONGROOM_CONTEXT": f"{name}/context.toml"}
        self.spawned: list[subprocess.Popen[bytes]] = []

    def __enter__(self) -> Self:
        # By default, SIGTERM ends Python without leaving its `with` blocks.
        if signal.getsignal(signal.SIGTERM) == signal.SIG_DFL:
            signal.signal(signal.SIGTERM, signal.default_int_handler)
        # Nodes outlive whoever starts them. This ends them when its input ends, as it does when this process dies.
        reap = ["sh", "-c", 'read -r _; exec "$0" dev down --dir "$1" >/dev/null 2>&1', self.binary, self.name]
        self.reaper = subprocess.Popen(
            reap, cwd=self.work, env=self.environment, stdin=subprocess.PIPE, process_group=0
        )
        return self

    def __exit__(self, *_: object) -> None:
        with self.reaper:
            for process in self.spawned:
                process.kill()
                process.wait()
            if self.folder.exists():
                self.down()
            self.reaper.kill()

    def up(self, options: str = "", *more: object) -> Any:
        """Creates the cluster, or starts it again. Answers where its nodes and consoles are."""
        return self.run(f"dev up --dir {self.name} {options}", *more)

    def down(self) -> None:
        if not (done := self.execute("dev", "down", "--dir", self.name)):
            raise Failed(f"dev down: {done.err}")

    def run(self, line: str, *more: object) -> Any:
        """The JSON of a command that must succeed. `line` is split at its spaces, and `more` is not."""
        if not (done := self.attempt(line, *more)):
            raise Failed(f"{line[:200]}: exits {done.code}: {done.err}{done.out[:2000]}")
        return done.json if done.out else None

    def attempt(self, line: str, *more: object, lang: str = "en") -> Outcome:
        """As `run`, for a command that may fail."""
        return self.execute("--yes", "--lang", lang, "--output", "json", *line.split(), *more)

    def execute(self, *words: object, **variables: str) -> Outcome:
        """Runs the binary with exactly these words."""
        environment = self.environment | variables
        return execute(self.binary, *words, cwd=self.work, env=environment, timeout=self.timeout_seconds)

    def spawn(self, *words: str, **streams: Any) -> "subprocess.Popen[bytes]":
        """Starts the binary with exactly these words."""
        process = subprocess.Popen([self.binary, *words], cwd=self.work, env=self.environment, **streams)
        self.spawned.append(process)
        return process

    def pid(self, node: str) -> int:
        return int((self.folder / "nodes" / node / "pid").read_text())

    @property
    def context(self) -> Path:
        return self.work / self.environment["STRONGROOM_CONTEXT"]

    @property
    def endpoints(self) -> list[str]:
        return list(tomllib.loads(self.context.read_text())["endpoints"])

    def identity(self, who: str) -> tuple[str, str]:
        """The files of a certificate and its key."""
        return f"{self.folder}/identities/{who}.pem", f"{self.folder}/identities/{who}.key"

    def tls(self, who: str | None) -> ssl.SSLContext:
        authority = self.context.parent / tomllib.loads(self.context.read_text())["ca"]
        tls = ssl.create_default_context(cafile=authority)
        if who:
            tls.load_cert_chain(*self.identity(who))
        return tls

    def request(
        self, who: str, method: str, path: str, body: str | bytes, headers: Mapping[str, str] = {}, node: int = 0
    ) -> Answer:
        """Sends JSON to a node over HTTP, on a connection of its own."""
        link = http.client.HTTPSConnection(self.endpoints[node], context=self.tls(who), timeout=PATIENCE_SECONDS)
        with contextlib.closing(link):
            link.request(method, path, body, {"Content-Type": "application/json", **headers})
            return read_answer(link.getresponse())


@contextlib.contextmanager
def temporary_trial(binary: str | Path, name: str = "c") -> Iterator[Trial]:
    """A trial in a temporary folder, which is the current one meanwhile. Its cluster is not up yet."""
    binary = os.path.abspath(binary)
    with tempfile.TemporaryDirectory() as work, contextlib.chdir(work), Trial(binary, Path(work), name) as trial:
        yield trial


def isolated_environment(work: Path) -> dict[str, str]:
    """With short timers, and without the settings and the state of whoever runs the test."""
    inherited = {name: value for name, value in os.environ.items() if not name.startswith("STRONGROOM_")}
    return inherited | {
        # Otherwise each command starts twice on AMD.
        "GLIBC_TUNABLES": "glibc.cpu.x86_rep_movsb_threshold=0x10000000",
        "STRONGROOM_PATIENCE": f"{PATIENCE_SECONDS}s",
        "STRONGROOM_TRIAL_SPEED": "3",
        "XDG_CONFIG_HOME": str(work / "home"),
        "XDG_STATE_HOME": str(work / "home"),
    }


class Browser:
    """Asks the console at `origin`, or another site by its full address. It keeps cookies, and follows no redirect."""

    def __init__(self, origin: str) -> None:
        self.origin = origin
        # What each Set-Cookie said, by site and name.
        self.cookies: dict[tuple[str, str], str] = {}

    def visit(
        self,
        address: str,
        fields: Mapping[str, str] | None = None,
        headers: Mapping[str, str] = {},
        cookies: Mapping[str, str] | None = None,
    ) -> Answer:
        """Gets a page, or posts a form with these fields."""
        if fields:
            return self.ask("POST", address, urllib.parse.urlencode(fields), headers, cookies)
        return self.ask("GET", address, None, headers, cookies)

    def ask(
        self,
        method: str,
        address: str,
        body: str | None = None,
        headers: Mapping[str, str] = {},
        cookies: Mapping[str, str] | None = None,
    ) -> Answer:
        """`cookies` are sent in place of those that it has."""
        with self.stream(method, address, body, headers, cookies) as response:
            return read_answer(response)

    @contextlib.contextmanager
    def stream(
        self,
        method: str,
        address: str,
        body: str | None = None,
        headers: Mapping[str, str] = {},
        cookies: Mapping[str, str] | None = None,
    ) -> Iterator[http.client.HTTPResponse]:
        """As `ask`, for an answer that is read in pieces."""
        path = re.sub("^https?://[^/]*", "", address)
        site = address.removesuffix(path) or self.origin
        usual = {}
        if sent := self.cookies_for(site) if cookies is None else cookies:
            usual["cookie"] = "; ".join(f"{name}={value}" for name, value in sent.items())
        if site == self.origin:
            usual["origin"] = self.origin
        if method != "GET":
            usual["content-type"] = "application/x-www-form-urlencoded"
        # The console gives footage only to a player.
        if path.endswith("/footage"):
            usual |= {"sec-fetch-dest": "video", "range": "bytes=0-"}
        with contextlib.closing(self.connect(site)) as connection:
            connection.request(method, path, body, {**usual, **headers})
            with connection.getresponse() as response:
                for cookie in response.headers.get_all("set-cookie", []):
                    self.cookies[site, cookie.partition("=")[0]] = cookie
                yield response

    def connect(self, site: str) -> http.client.HTTPConnection:
        return http.client.HTTPConnection(site.removeprefix("http://"), timeout=PATIENCE_SECONDS)

    def cookies_for(self, site: str) -> dict[str, str]:
        """A site ends a cookie by emptying it."""
        found = {}
        # Another thread may get a cookie meanwhile.
        for (owner, name), cookie in self.cookies.copy().items():
            value = cookie.partition(";")[0].partition("=")[2]
            if owner == site and value:
                found[name] = value
        return found


def form_key(page: str) -> str:
    """What the console wants back with a form of this page."""
    if not (found := re.search(r'name="_key" value="([^"]*)', page)):
        raise Failed(f"this page has no form: {page[:300]}")
    return found[1]


def read_answer(response: http.client.HTTPResponse) -> Answer:
    return Answer(response.status, response.getheader("location"), response.read())


def execute(*words: object, given: str = "", **options: Any) -> Outcome:
    """Runs any program, with `given` as its input. The options are those of `subprocess.run`."""
    command = [str(word) for word in words]
    done = subprocess.run(command, input=given, capture_output=True, encoding="utf-8", check=False, **options)
    return Outcome(done.returncode, done.stdout, done.stderr)


def call(*words: object, **options: Any) -> str:
    """What a program prints. It must succeed."""
    if not (done := execute(*words, **options)):
        raise Failed(f"{words[:8]}: exits {done.code}: {done.err}{done.out[-2000:]}")
    return done.out


def within(seconds: float, look: Callable[[], Found], pause: float = 0.25, pause_max: float = 0) -> Found:
    """The first true answer of `look`, or its last. The pauses between two looks grow to `pause_max`."""
    end = time.monotonic() + seconds
    while not (found := look()) and time.monotonic() < end:
        time.sleep(pause)
        if pause < pause_max:
            pause = min(pause * 1.5, pause_max)
    return found


def wait_for(what: str, look: Callable[[], Found], seconds: float = PATIENCE_SECONDS, pause: float = 0.25) -> Found:
    """The first true answer of `look`, which must come."""
    if not (found := within(seconds, look, pause)):
        raise Failed(f"waited in vain for {what}")
    return found


def retry(attempt: Callable[[], Found], seconds: float = PATIENCE_SECONDS) -> Found:
    """The answer of the first attempt that does not fail. After so long, the failure is passed on."""
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        with contextlib.suppress(Failed, OSError):
            return attempt()
        time.sleep(1)
    return attempt()


def reserve_ports() -> range:
    """Three free ports of the loopback address. No other test takes them until this process ends."""
    folder = Path.home() / ".cache/strongroom/test-ports"
    folder.mkdir(parents=True, exist_ok=True)
    for first in PORTS:
        ports = range(first, first + PORTS.step)
        lock = (folder / str(first)).open("w")
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            for port in ports:
                with socket.socket() as probe:
                    probe.bind(("127.0.0.1", port))
        except OSError:
            lock.close()
        else:
            port_locks.append(lock)
            return ports
    raise Failed(f"no three ports of {PORTS} are free")
