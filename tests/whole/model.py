"""What really happened to one camera's recordings, and what must follow from it. It shares no code with the product."""

import hashlib
import os
import struct
import time
from dataclasses import dataclass, field

from world import require

FLOOR_DAYS = 180
# What was taken over stays so long, however old it is.
GRACE_DAYS = 90
REQUEST_DAYS = 29


@dataclass
class Shift:
    officer: str
    # A whole second in it.
    start: int
    has_camera: bool


@dataclass(eq=False)
class Visit:
    """What a case system calls a matter."""

    name: str
    case: str
    shift: Shift
    system: str
    day: int


@dataclass
class Tags:
    """What the case systems have made of one item."""

    # The visits of its officer at its time.
    fitting: list = field(default_factory=list)
    # They have changed since it was matched.
    is_new: bool = False
    # The visit that it is in.
    visit: Visit | None = None
    # The visits that a person is asked about.
    choices: list = field(default_factory=list)
    is_answered: bool = False
    # A person has put it in an activity that is no matter.
    has_rival: bool = False
    # The case that an old store names, while the item is in quarantine.
    old_case: str = ""
    # Every case that it was bound to, and by whom.
    cases: dict = field(default_factory=dict)


@dataclass(eq=False)
class Film:
    """A recording. Its bytes begin with a marker that no other has."""

    path: str
    marker: bytes
    data: bytes
    is_marked: bool = False
    is_misdated: bool = False
    # Its name fits no model of camera.
    is_stray: bool = False
    events: list = field(default_factory=list)
    # The ways by which it was sent, in order.
    routes: list = field(default_factory=list)
    # Its row in the catalogue when that was last read; None before it is there and when it has gone.
    row: dict | None = None
    # Its newest item, also one that has gone.
    item: str | None = None
    sealed_day: int = 0
    # "disposed" or "removed".
    fate: str | None = None
    has_returned: bool = False
    was_secret: bool = False
    # Holds, cases and extensions.
    kept_by: set = field(default_factory=set)
    # "suspected" and "classed".
    secret: set = field(default_factory=set)
    # The absence of the archive during which it was first sent.
    sent_while_away: int | None = None
    stays_out_of_archive: bool = False
    # It was in a spool, unsent, when its camera was sealed.
    is_withheld: bool = False
    # Whether a station can know that its date is wrong.
    is_provably_misdated: bool = False
    has_rotted: bool = False
    is_written_off: bool = False
    # Stations, each with its disk, that had it when it rotted.
    last_copies: set = field(default_factory=set)
    # Stations, each with its disk, that have had the time to register their copy.
    registered_at: set = field(default_factory=set)
    # Stations that two offices have told to erase it.
    discarded_at: set = field(default_factory=set)
    transcript: str | None = None
    # The visits that fit the time in its name.
    recorded_on: list = field(default_factory=list)
    tags: Tags = field(default_factory=Tags)
    is_taken_over: bool = False
    floor_days: int = FLOOR_DAYS

    @property
    def seconds(self):
        return len(self.data) / 8000

    @property
    def sha256(self):
        return hashlib.sha256(self.data).hexdigest()

    @property
    def name(self):
        return self.path.rpartition("/")[2]


@dataclass(eq=False)
class Request:
    name: str
    film: Film
    item: str
    day: int
    is_approved: bool = False
    is_open: bool = True
    # Its film became a secret after it was approved.
    is_older_than_secret: bool = False


@dataclass(eq=False)
class Matter:
    """A disposal or a removal."""

    name: str
    film: Film
    day: int
    supervisor: str | None = None
    is_certified: bool = False
    # What the film had for `registered_at` at the execution, and how often it had been sent.
    copies: set = field(default_factory=set)
    routes: int = 0

    @property
    def is_removal(self):
        return self.name.startswith("RMV")


def sound(marker, serial):
    body = (marker + os.urandom(6000 + 2 * serial))[: 6000 + 2 * serial]
    form = struct.pack("<4sI8sIHHIIHH", b"RIFF", len(body) + 36, b"WAVEfmt ", 16, 1, 1, 8000, 8000, 1, 8)
    return form + struct.pack("<4sI", b"data", len(body)) + body


class Life:
    """One camera with its films. Every second one writes a number into its files that nobody has registered yet."""

    def __init__(self, world, number):
        self.world, self.number, self.camera = world, number, f"C{number}"
        self.own_number = f"N{number}" if number % 2 else self.camera
        self.is_known, self.is_sealed, self.is_camera_held = not number % 2, False, False
        self.was_sealed = False
        self.card = world.folder / f"card{number}"
        self.films, self.requests, self.matters, self.views, self.side_files = [], [], [], [], set()
        self.holds, self.cases, self.dismissed, self.supervisor, self.has_visitor = {}, {}, set(), None, False
        # The station, with its disk, at which the card was last docked, if that took all of it.
        self.read_whole_at = None
        # From when to when the officers of shifts had the camera, and the shifts that no visit is known of yet.
        self.lent_during, self.early_shifts = [], []
        self.closed_cases, self.takeovers = set(), 0
        # What the feed must tell of each item and of each hold, and the items that may or must be told as lost.
        self.histories, self.hold_histories, self.rotted, self.seen_lost = {}, {}, set(), set()
        self.lang, self.fault = "zh", None

    def begin(self):
        self.card.mkdir()
        self.must("custodian", f"device add {self.camera} --unit U1 --type bwc")

    def do(self, who, line):
        """For people: its text is rendered in one language or the other."""
        self.lang = "en" if self.lang == "zh" else "zh"
        return self.world.run(who, line, self.number, self.lang)

    def ask(self, who, line):
        return self.world.run(who, line, self.number)

    def must(self, who, line):
        return self.world.must(who, line, self.number)

    def new_name(self, kind):
        return f"{kind}{next(self.world.serial)}"

    def new_film(self, number=None, start=None, **traits):
        """Without a `start`, it was recorded on no visit."""
        serial, at = next(self.world.serial), start or time.time() - 600
        while not start and any(began - 5 < at < ended + 2 for began, ended in self.lent_during):
            at -= 1
        at += 8 * 3600
        stamp = time.strftime("20200101%H%M%S" if traits.get("is_misdated") else "%Y%m%d%H%M%S", time.gmtime(at))
        name = f"{number or self.own_number}_000001{stamp}_{serial:04}{'_IMP' * traits.get('is_marked', False)}"
        marker = f"<film {serial} of life {self.number}>".encode()
        path = f"VOICE/NOTE{serial}.WAV" if traits.get("is_stray") else f"DCIM/{name}.WAV"
        return Film(path, marker, sound(marker, serial), **traits)

    def write(self, path, film):
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(film.data)
        self.world.tell(self.number, f"record {film.marker.decode()} > {path.relative_to(self.world.folder)}")

    def on_card(self):
        return [film for film in self.films if (self.card / film.path).exists()]

    def note_sent(self, film, route):
        if not film.routes and self.world.archive_moves % 2:
            film.sent_while_away = self.world.archive_moves
        film.routes.append(route)
        film.is_withheld = False

    def note_bound(self, film, case, by):
        if case not in film.tags.cases:
            film.tags.cases[case] = by
            self.histories[film.item].append(("bound", case))
        if not self.cases[case]:
            film.kept_by.add(case)

    def keepers(self, film):
        """Why a film must not be disposed of today."""
        days = self.world.days
        asked = [it for it in self.requests if it.item == film.item and it.is_open and days - it.day < REQUEST_DAYS]
        reasons = {
            "a hold, a case or an extension keeps an item": film.kept_by,
            "a hold on a camera keeps its films": self.is_camera_held and self.is_known and not film.is_stray,
            "an open request keeps its item": asked,
            "an important mark keeps a film": film.is_marked,
            "an item stays for its minimum": days - film.sealed_day < film.floor_days and not film.has_returned,
        }
        return [rule for rule, applies in reasons.items() if applies]

    def see(self, ending=None, catalogue=None):
        """Compares the catalogue with the model. Only the film of the matter that is `ending` may have gone."""
        devices = {self.camera, self.own_number}
        listed = catalogue or [row for it in devices for row in self.world.look("legal", f"item list --device {it}")]
        rows = {row["item"]: row for row in listed if row["device"] in devices}
        for row in rows.values():
            require(row["sha256"] not in self.side_files, "only recordings are sealed", row["media"]["path"])
        for film in self.films:
            own = [row for row in rows.values() if row["sha256"] == film.sha256]
            require(len(own) <= 1, "a recording is one item", f"{film.name}: {[row['device'] for row in own]}")
            if film.row and film.item not in rows:
                self.see_gone(film, ending)
            if own and own[0]["item"] != film.item:
                self.see_new(film, own[0])
            if own:
                self.see_stored(film, own[0])

    def is_late(self, row):
        """A list does not say so."""
        return self.world.look("legal", f"item show {row['item']}")["ingest"] == "late"

    def see_gone(self, film, ending):
        require(ending and ending.film is film, "only a disposal or a removal ends an item", film.name)
        for rule in [] if ending.is_removal else self.keepers(film):
            require(False, rule, f"{ending.name} has erased {film.name}")
        ending.copies, ending.routes = set(film.registered_at), len(film.routes)
        film.row, film.fate = None, "removed" if ending.is_removal else "disposed"
        self.histories[film.item].append((film.fate, "" if ending.is_removal else ending.name))

    def see_new(self, film, row):
        require(film.fate != "removed", "a removed secret is never sealed again", film.name)
        require(not film.is_withheld, "what a sealed camera left in a spool waits for the secrecy office", film.name)
        if film.fate:
            require(row["quarantined"], "disposed footage comes back only into quarantine", film.name)
            require(not self.is_late(row), "disposed footage that comes back is not late", film.name)
            film.has_returned, film.stays_out_of_archive, film.sent_while_away = True, False, None
            film.has_rotted, film.transcript, film.last_copies = False, None, set()
        elif film.is_provably_misdated:
            is_told = "CLOCK_FAULT" in row["findings"] and not self.is_late(row)
            require(is_told, "an impossible date is a finding, and is not late", f"{film.name}: {row['findings']}")
        # Only the cluster's clock is set forward, so from then on every camera's is wrong.
        elif not film.is_misdated and not self.world.days:
            require("CLOCK_FAULT" not in row["findings"], "a right clock is not called wrong", film.name)
        is_secret = row["restriction"] or row["class"]
        require(is_secret or not film.secret, "a secret that comes back is still one", film.name)
        if is_secret and not film.secret:
            require(self.was_sealed or film.was_secret, "nothing becomes a secret without a cause", film.name)
            film.secret, film.was_secret = {"suspected"}, True
        film.item, film.fate, film.sealed_day = row["item"], None, min(self.world.days, film.sealed_day)
        self.histories[film.item], film.is_taken_over = [("sealed", "")], film.routes[-1:] == ["takeover"]
        is_timed = not (film.is_taken_over or film.has_returned) and "CLOCK_FAULT" not in row["findings"]
        film.tags = Tags(film.recorded_on * is_timed, is_new=bool(film.recorded_on))

    def see_stored(self, film, row):
        starts = {it["retention"]["start"] for it in (film.row or row, row)}
        require(len(starts) == 1, "nothing moves the start of an item's retention", f"{film.name}: {starts}")
        film.row = row
        self.seen_lost.update([film.item] * bool(row["loss"] or row["recovered_record"]))
        if self.is_known and not film.is_stray:
            require(row["device"] == self.camera, "a film is filed under its camera", f"{film.name}: {row['device']}")
        require(film.has_rotted or not row["loss"], "only what has rotted is called lost", film.name)
        if film.stays_out_of_archive:
            states = [copy["state"] for copy in self.world.look("legal", f"item show {film.item}")["archives"]]
            require("archived" not in states, "a secret is not sent to an archive", film.name)
        self.see_last_copies(film)

    def copies(self, film):
        """The stations that have it now, each with its disk."""
        return {(it, it.disk) for it in self.world.stations.values() if len(film.data) in it.spooled()}

    def see_last_copies(self, film):
        if not film.row["loss"] or film.is_written_off:
            return
        dropped = {it for it, disk in film.last_copies - self.copies(film) if it.disk == disk} - film.discarded_at
        # It may have been recovered, read back and dropped since the catalogue was read.
        is_lost = dropped and self.world.look("legal", f"item show {film.item}")["loss"]
        require(not is_lost, "the last copy of a lost film is kept", film.name)
