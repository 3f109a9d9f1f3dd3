"""The real parts of the product as processes: a cluster, a console, two stations and an archive in a folder."""

import contextlib
import functools
import http.client
import json
import math
import os
import re
import shutil
import socket
import subprocess
import threading
import time
from collections.abc import Callable
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

import trial
from trial import CHECKOUT, PATIENCE_SECONDS, Answer, Outcome, Trial, call, form_key, isolated_environment, within

if TYPE_CHECKING:
    import peers

SPOOL_BYTES = 8 << 20
# More than all short films of a world together.
NARROW_BYTES = 4 << 20
SHARES = "--share c/recovery-shares/share-1.txt --share c/recovery-shares/share-3.txt"

# One object of a command's JSON.
Row = dict[str, Any]


class Line(NamedTuple):
    """Something that a life has done, or the world if `life` is None."""

    life: int | None
    text: str


class Broken(Exception):
    """The product has contradicted the model. `rule` names what must hold, and is the same for each such fault."""

    def __init__(self, rule: str, detail: object = "") -> None:
        super().__init__(f"{rule}: {detail}")
        self.rule = rule


def require(holds: object, rule: str, detail: object = "") -> None:
    if not holds:
        raise Broken(rule, detail)


def eventually(look: Callable[[], Any], rule: str, detail: Callable[[], object] = lambda: "") -> Any:
    if not (answer := within(PATIENCE_SECONDS, look, pause=0.15, pause_max=2)):
        raise Broken(rule, detail())
    return answer


@functools.cache
def subcommands(binary: str, *words: str) -> list[str]:
    text = call(binary, "--lang", "en", *words, "-h")
    listed = re.search(r"^Commands:\n(.*?)\n\n", text, re.M | re.S)
    return [name for name in re.findall(r"^  (\S+)", listed[1] if listed else "", re.M) if name != "help"]


class World:
    """Lives share one. Each has its own camera, and its own bay at both stations."""

    def __init__(self, binary: str, folder: Path, lives: list[int]) -> None:
        self.binary, self.folder, self.lives = binary, folder, lives
        # How far the cluster's clock was set forward.
        self.days = 0
        # All that was done, for the report of a fault.
        self.told: list[Line] = []
        self.serial = iter(range(1, 1 << 30))
        # The principals that the test has registered. Each has a context file of its own.
        self.added: set[str] = set()
        self.cores = threading.Semaphore(os.cpu_count() + 1)
        # By person and day.
        self.browsers: dict[tuple[str, int], Browser] = {}
        # Counts how often the archive has gone away or come back.
        self.archive_moves = 0
        self.centre: peers.Centre | None = None
        # The key device of each voter, while the keys are under devices.
        self.tokens: dict[str, peers.Token] = {}
        self.storage_nodes: list[str] = []
        # The number of the record that has ordered the execution of a series.
        self.series_order: int | None = None
        self.archive, self.has_rotten_metadata = folder / "archive", False
        # An older binary may lack the register of holders, and the feed.
        self.has_register = "holder" in subcommands(binary)
        self.has_systems = "event" in subcommands(binary)
        self.stations = {"a": Station(self, "a"), "b": Station(self, "b")}
        # Stations are cut off by sending them to a port that is ours, and where nothing listens.
        self.nowhere = socket.socket()
        self.nowhere.bind(("127.0.0.1", 0))
        settings = isolated_environment(folder) | {"SOFTHSM2_CONF": str(folder / "softhsm2.conf")}
        self.trial = Trial(binary, folder, "c", settings)
        self.environment = self.trial.environment

    def start(self) -> None:
        profile = (CHECKOUT / "profiles/dev.toml").read_text().replace("[acts.copy]\n", "[acts.copy]\npaper = true\n")
        (self.folder / "profile.toml").write_text(profile)
        require(not self.run(None, "cluster inventory --to profile.toml"), "an inventory is written over no file")
        require(not self.run(None, "cluster restore run nowhere.toml --reason r"), "a restore needs an inventory")
        up = self.must(None, "dev up --dir c --nodes 3 --scheme 2+1 --profile profile.toml", lang="en")
        self.console = re.search(r"http://localhost:\d+", up.out + up.err)[0]
        if self.has_systems:
            self.must("security", "unit add U2 --name u --profile dev")
            self.add_principal("outsider", "--role system --unit U2")
            self.add_principal("dispatch", "--role system --unit U1")
        self.archive.mkdir()
        self.add_archive()
        (self.folder / "other.mp4").write_bytes(os.urandom(3000))
        self.other_item = self.must("station", "ingest other.mp4 --device D1 --unit U1").json[0]["item"]
        self.must(None, "secret key receiver --to keys")
        for station in self.stations.values():
            station.found()

    def add_archive(self) -> None:
        adding = f"archive add nas {self.archive} --every 15s --key-lock 10m --reason r"
        added = eventually(lambda: self.run("ops", adding), "an archive can be added")
        self.must("security", f"archive approve {added.json['record']}")

    def archive_status(self) -> Row:
        return self.look("ops", "archive status")["archives"][0]

    def stop(self) -> None:
        for station in self.stations.values():
            station.kill()
        self.trial.execute("dev", "down", "--dir", "c")
        self.nowhere.close()

    @property
    def is_archive_away(self) -> bool:
        return self.archive_moves % 2 == 1

    def now(self) -> float:
        """The cluster's time."""
        return time.time() + self.days * 86400

    def wait_until(self, moment: float) -> None:
        time.sleep(max(0, moment + 0.1 - self.now()))

    def pass_days(self, days: int) -> None:
        self.must("ops", f"cluster advance-clock --days {days} --reason r")
        self.days += days

    def tell(self, life: int | None, text: str) -> None:
        self.told.append(Line(life, text))

    def run(
        self, who: str | None, line: str, life: int | None = None, lang: str | None = None, is_look: bool = False
    ) -> Outcome:
        """Runs a command; its output is JSON unless a language is named. None may crash or be misunderstood.
        `␣` is a space within an argument."""
        words = (["--context", f"c/{who}.toml"] if who in self.added else []) + (["--as", who] if who else [])
        form = ["--lang", lang] if lang else ["--lang", "en", "--output", "json"]
        arguments = [it.replace("␣", " ") for it in re.findall(r"(?a)\S+", line)]
        with self.cores:
            done = self.trial.execute("--yes", *form, *words, *arguments)
        if not is_look:
            why = re.search(r"\b[A-Z]+(_[A-Z]+)+\b|\b(DISPOSED|REMOVED|QUARANTINED|RESTRICTED)\b", done.err)
            ending = f"   # exits {done.code} {why[0] if why else ''}" if done.code else ""
            self.tell(life, f"strongroom {' '.join([*words, line])}{ending}")
        is_understood = done.code in (0, 1, 3) or re.search("INVALID_ARGUMENT|FIELD_MISSING", done.err)
        is_orderly = is_understood and not re.search("panicked|INTERNAL", done.err)
        require(is_orderly, "every command ends in an orderly way", f"{line}: {done.err[-600:]}")
        return done

    def must(
        self, who: str | None, line: str, life: int | None = None, lang: str | None = None, is_look: bool = False
    ) -> Outcome:
        done = self.run(who, line, life, lang, is_look)
        require(done, "what nothing forbids is done", f"{line}: {done.err[-600:]}")
        return done

    def look(self, who: str | None, line: str) -> Any:
        return self.must(who, line, is_look=True).json

    def add_principal(self, name: str, rights: str, life: int | None = None) -> None:
        self.must(None, f"pki issue-client {name} --authorities c/pki --to c/identities", life)
        self.must("security", f"principal register {name} --certificate c/identities/{name}.pem {rights}", life)
        identity = f'[identities."{name}"]\ncertificate = "identities/{name}.pem"\nkey = "identities/{name}.key"\n'
        context = (self.folder / "c/context.toml").read_text().split("[identities.")[0]
        (self.folder / f"c/{name}.toml").write_text(context + identity)
        self.added.add(name)

    def browser(self, who: str) -> "Browser":
        """Logins end when days pass."""
        if (who, self.days) not in self.browsers:
            self.browsers[who, self.days] = Browser(self.console, who)
        return self.browsers[who, self.days]

    def give_up_holders(self, life: int | None = None) -> None:
        """Two people close the folders of stations that have lost their disk or were revoked."""
        for station in self.stations.values():
            for holder in list(station.former_holders):
                for who in ("legal", "head"):
                    self.run(who, f"holder close {holder} --reason r", life)

    def rot(self, item: str) -> None:
        """Damages every shard of an item, by the documented format of segments."""
        for path in self.folder.glob("c/nodes/*/disk0/segments/*.seg"):
            with path.open("r+b") as segment:
                at = 4096
                while len(header := os.pread(segment.fileno(), 120, at)) == 120:
                    payload = int.from_bytes(header[112:116], "big") if header.startswith(b"SRrecord") else 0
                    at += math.ceil((192 + payload) / 4096) * 4096
                    if payload and header[10] == 1 and header[16:32].hex() == item:
                        os.pwrite(segment.fileno(), bytes(32), at - payload // 2)


class Station:
    """Station `a` clears cards and watches a share, and `b` does neither. A folder that is moved to a bay is docked."""

    def __init__(self, world: World, name: str, unit: str = "U1") -> None:
        self.world, self.name, self.folder, self.unit = world, name, world.folder / name, unit
        self.process: subprocess.Popen[bytes] | None = None
        self.is_online = True
        # Counts the disks that it has had.
        self.disk = 0
        # The names under which the cluster knows its folder of copies, and those on its earlier disks.
        self.holder: str | None = None
        self.former_holders: list[str] = []

    def found(self) -> None:
        """Sets it up under a new name."""
        self.identity = f"{self.name}{self.disk}"
        self.world.add_principal(self.identity, f"--role station --unit {self.unit}")
        (self.folder / "bays").mkdir(parents=True, exist_ok=True)
        (self.folder / "share").mkdir(exist_ok=True)
        settings = f'unit = "{self.unit}"\nstate = "state"\nmounts = "bays"\nwall = "127.0.0.1:0"\n'
        settings += f'spool-max = "{SPOOL_BYTES >> 20}MiB"\n'
        if self.name == "a":
            settings += 'clear = ["dcim"]\n[[folder]]\nname = "share"\npath = "share"\nscan = "1s"\nsettle = "1s"\n'
        settings += "".join(f'[[bay]]\nname = "{bay}"\n' for bay in ["spare", *self.world.lives])
        (self.folder / "station.toml").write_text(settings)
        self.replace_disk()

    def replace_disk(self) -> None:
        self.kill()
        shutil.rmtree(self.folder / "state", ignore_errors=True)
        self.disk += 1
        if self.holder:
            self.former_holders.append(self.holder)
        self.start(is_online=True)
        if self.world.has_register:
            self.holder = eventually(self.new_holder, "a station registers its folder")

    def new_holder(self) -> str | None:
        names = [row["holder"] for row in self.world.look("legal", "holder list")]
        return next((it for it in names if it.startswith(f"{self.identity}/") and it not in self.former_holders), None)

    def start(self, is_online: bool) -> None:
        self.kill()
        self.is_online, world = is_online, self.world
        context = (world.folder / f"c/{self.identity}.toml").read_text()
        if not is_online:
            context = re.sub(r"endpoints = .*", f'endpoints = ["127.0.0.1:{world.nowhere.getsockname()[1]}"]', context)
            context = f"only-endpoints = true\n{context}"
        (world.folder / f"c/{self.name}.toml").write_text(context)
        (self.folder / "state/wall").unlink(missing_ok=True)
        line = f"--context c/{self.name}.toml --as {self.identity} station run --config {self.name}/station.toml"
        world.tell(None, f"strongroom {line} &   # {'connected' if is_online else 'cut off'}, on disk {self.disk}")
        with (self.folder / "log").open("a") as log:
            self.process = world.trial.spawn(*line.split(), stdout=log, stderr=log)
        eventually((self.folder / "state/wall").exists, "a station starts")
        eventually(lambda: self.status()["connected"] == is_online, "a station connects")

    def kill(self) -> None:
        if self.process:
            self.process.kill()
            self.process.wait()

    def status(self) -> Row:
        with contextlib.closing(http.client.HTTPConnection((self.folder / "state/wall").read_text())) as wall:
            wall.request("GET", "/en/status")
            return json.load(wall.getresponse())

    def tile(self, bay: int | str) -> Row:
        return next(tile for tile in self.status()["bays"] if tile["bay"] == str(bay))

    def dock(self, bay: int | str, card: Path, life: int | None = None, waits: bool = True) -> Row:
        """Docks a card until the station has done what it can, pulls it, and returns the tile that it had."""
        self.world.tell(life, f"mv {card.name} {self.name}/bays/{bay}   # and back{'' if waits else ' at once'}")
        card.rename(self.folder / f"bays/{bay}")

        def is_done() -> object:
            tile = self.tile(bay)
            is_stopped = not self.is_online or troubles(tile) - {"unregistered"}
            return tile["docked"] and not tile["must_stay"] and (is_stopped or tile["sealed"] == tile["files"])

        try:
            eventually(lambda: self.tile(bay)["docked"], "a station sees a card")
            if waits:
                eventually(is_done, "a docking ends", lambda: self.tile(bay))
                # The card is cleared after its last receipt.
                time.sleep(0.6)
                eventually(is_done, "a docking ends", lambda: self.tile(bay))
            return self.tile(bay)
        finally:
            (self.folder / f"bays/{bay}").rename(card)
            eventually(lambda: not self.tile(bay)["docked"], "a station sees a card go")

    def spooled(self) -> set[int]:
        """The lengths of its copies. No two films have the same, so a copy is known also where it is encrypted."""
        sizes = set()
        for path in (self.folder / "state/spool").rglob("*.*"):
            with contextlib.suppress(FileNotFoundError):
                sizes.add(path.stat().st_size)
        return sizes


class Spool(NamedTuple):
    """A station's copies on one of its disks. They are lost with that disk."""

    station: Station
    disk: int

    @property
    def is_in_use(self) -> bool:
        return self.station.disk == self.disk


def troubles(tile: Row) -> set[str]:
    return {told["trouble"] for told in tile["troubles"]}


class Browser(trial.Browser):
    """One person at the console."""

    def __init__(self, origin: str, who: str) -> None:
        super().__init__(origin)
        self.post("/login/trial", "/login", who=who)

    def get_in(self, lang: str, path: str) -> Answer:
        return self.visit(path, cookies=self.cookies_for(self.origin) | {"lang": lang})

    def get(self, path: str) -> bytes:
        """As much of the body as comes: the console cuts off footage that may no longer be seen."""
        try:
            return self.visit(path).body
        except http.client.IncompleteRead as cut:
            return cut.partial

    def previews(self, item: str) -> bool:
        """Whether the console would send the item's picture. These films have none, so only their id comes."""
        key = form_key(self.visit("/").text)
        return self.ask("PUT", f"/previews?item={item}", headers={"x-form-key": key}).body.startswith(item.encode())

    def post(self, path: str, page: str = "/", **fields: str) -> str | None:
        """Where a form leads; None if it is refused."""
        return self.visit(path, {"_key": form_key(self.visit(page).text), **fields}).location
