"""What really happened to one camera's recordings, and what must follow from it. It shares no code with the product."""

import hashlib
import os
import struct
import time
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass, field
from enum import Enum, auto
from pathlib import Path
from typing import NamedTuple, TypeVar

from trial import Outcome
from world import Broken, Browser, Row, Spool, Station, World, require

FLOOR_DAYS = 180
# What was taken over stays so long, however old it is.
GRACE_DAYS = 90
REQUEST_DAYS = 29
CORRECTION_DAYS = 7
SUSPECTED = "suspected-secret"

Way = TypeVar("Way")


class Route(Enum):
    """How a film is sent if no station takes it from a card."""

    SHARE = auto()
    INGEST = auto()
    TAKEOVER = auto()


class Ground(Enum):
    """Why a recording counts as a state secret."""

    SUSPECTED = auto()
    CLASSED = auto()


class Fate(Enum):
    """How an item has ended, in the feed's word."""

    DISPOSED = "disposed"
    REMOVED = "removed"


class Told(NamedTuple):
    """An event that the feed must tell of an item."""

    kind: str
    # The case, hold or disposal that it names.
    about: str | int = ""


class Restriction(NamedTuple):
    """It is set on one item, and covers that item's recording."""

    kind: str
    item: str


class Inspection(NamedTuple):
    """A targeted inspection of one item."""

    record: int
    item: str


class Period(NamedTuple):
    """In seconds of the cluster's time."""

    began: float
    ended: float


@dataclass
class Shift:
    """A few seconds of work by an officer who has no other."""

    officer: str
    # A whole second in it.
    start: int
    has_camera: bool


@dataclass(eq=False)
class Matter:
    """An activity as a case system reports it."""

    name: str
    case: str
    shift: Shift
    # Who reports it: "system", which calls its matters complete, or "dispatch", which never does.
    system: str
    # The world's day on which it was reported.
    day: int


@dataclass
class Tags:
    """What case systems and offices have made of one item."""

    # The matters of its officer at its time.
    fitting: list[Matter] = field(default_factory=list)
    # They have changed since it was matched.
    is_new: bool = False
    # The matter that it is in.
    matter: Matter | None = None
    # The matters that a person is asked about.
    choices: list[Matter] = field(default_factory=list)
    # A person has chosen its matter.
    is_answered: bool = False
    # A person has put it in an activity that is no matter.
    has_rival: bool = False
    # The case that an old store names, while the item is in quarantine.
    old_case: str = ""
    # Every case that it is bound to, and by whom.
    cases: dict[str, str] = field(default_factory=dict)
    # The records of its extensions.
    extensions: list[int] = field(default_factory=list)


@dataclass(eq=False)
class Member:
    """A further item of a film's recording: a log, or a duplicate if it has the film's bytes."""

    data: bytes
    sealed_day: int
    item: str | None = None
    row: Row | None = None


@dataclass(frozen=True)
class Capture:
    """How the camera recorded a film, as its name tells."""

    # The officer pressed the button for important footage.
    is_marked: bool = False
    # The camera's clock had been reset.
    is_misdated: bool = False
    # Its name fits no model of camera.
    is_stray: bool = False
    # The officer of a shift who had the camera at the time in its name, and the matters that fit that time.
    officer: str | None = None
    matters: tuple[Matter, ...] = ()


ORDINARY = Capture()


@dataclass(slots=True)
class Delivery:
    """How a film was sent to the cluster, and what became of its copies at stations."""

    # The ways by which it was sent, in order.
    routes: list[Route | Station] = field(default_factory=list)
    # Its newest item came from an old store.
    is_taken_over: bool = False
    # It was in a spool, unsent, when its camera was sealed.
    is_withheld: bool = False
    # Whether a station can know that its date is wrong.
    is_provably_misdated: bool = False
    # The spools whose stations have had the time to register their copy.
    registered_at: set[Spool] = field(default_factory=set)
    # Stations that two offices have told to erase their copy.
    discarded_at: set[Station] = field(default_factory=set)


@dataclass(slots=True)
class Retention:
    """What keeps a film's recording."""

    # The names of holds and cases, and the records of extensions.
    kept_by: set[str | int] = field(default_factory=set)
    # Its minimum, from the day of its seal.
    floor_days: int = FLOOR_DAYS
    # One that has no result yet.
    inspection: Inspection | None = None


@dataclass(slots=True)
class Secrecy:
    """Whether a film's recording is a state secret, and what that means for the archive."""

    grounds: set[Ground] = field(default_factory=set)
    # It is a secret, or has been one.
    was_secret: bool = False
    # The world's `archive_moves` when it was first sent, if the archive was away then.
    sent_while_away: int | None = None
    # It became a secret during that same absence, so the archive must not get it.
    stays_out_of_archive: bool = False


@dataclass(slots=True)
class Damage:
    """Whether a film's shards were destroyed, and what could bring it back."""

    has_rotted: bool = False
    is_written_off: bool = False
    # The spools that had it when it rotted.
    last_copies: set[Spool] = field(default_factory=set)


@dataclass(eq=False, slots=True)
class Film:
    """A camera's file, which stands for its whole recording. Its bytes hold a marker that no other has."""

    path: str
    marker: bytes
    data: bytes
    capture: Capture
    delivery: Delivery = field(default_factory=Delivery)
    retention: Retention = field(default_factory=Retention)
    secrecy: Secrecy = field(default_factory=Secrecy)
    damage: Damage = field(default_factory=Damage)
    tags: Tags = field(default_factory=Tags)

    # Its newest item, also one that has gone.
    item: str | None = None
    # Its row in the catalogue when that was last read; None before it is there and when it has gone.
    row: Row | None = None
    # The world's day on which it was first sent.
    sealed_day: int = 0
    # None unless its newest item has gone.
    fate: Fate | None = None
    # It was sealed again after a disposal.
    has_returned: bool = False

    members: list[Member] = field(default_factory=list)
    # The transcript that was made of its newest item.
    transcript: str | None = None
    # The day of each stored transcript, also of those that were made before it went and came back.
    transcripts: dict[str, int] = field(default_factory=dict)
    # Each restriction that is no suspicion, by its record.
    restrictions: dict[int, Restriction] = field(default_factory=dict)
    # The names of the test's events that it has met, for the count of pairs.
    events: list[str] = field(default_factory=list)

    @property
    def seconds(self) -> float:
        return len(self.data) / 8000

    @property
    def sha256(self) -> str:
        return hashlib.sha256(self.data).hexdigest()

    @property
    def name(self) -> str:
        return self.path.rpartition("/")[2]

    @property
    def rows(self) -> list[Row]:
        """Its own, and those of its logs and duplicates."""
        return [row for row in [self.row, *(it.row for it in self.members)] if row]

    @property
    def duplicates(self) -> list[str]:
        return [it.item for it in self.members if it.row and it.data == self.data]

    @property
    def stored(self) -> list[str]:
        """Every item of its recording that has not gone."""
        return [*(row["item"] for row in self.rows), *self.transcripts]

    @property
    def is_secret(self) -> bool:
        return bool(self.secrecy.grounds)

    @property
    def is_suspected(self) -> bool:
        return Ground.SUSPECTED in self.secrecy.grounds

    @property
    def is_restricted(self) -> bool:
        return bool(self.restrictions) or self.is_suspected


class View(NamedTuple):
    """An address at the console that has given a browser the film, and may still be open."""

    film: Film
    browser: Browser
    path: str


@dataclass(eq=False)
class Correction:
    """It takes back a binding or an extension."""

    name: str
    film: Film
    item: str
    # What it takes out of the film's `kept_by`, and how its proposal names that.
    mistake: str | int
    words: str
    approved_day: int | None = None
    is_in_force: bool = False

    @property
    def is_of_binding(self) -> bool:
        return self.words.startswith("binding")


@dataclass(eq=False)
class Request:
    """A request for a copy of one item."""

    name: str
    film: Film
    item: str
    day: int
    is_approved: bool = False
    is_open: bool = True
    # Its film became a secret after it was approved.
    is_older_than_secret: bool = False


@dataclass(eq=False)
class Erasure:
    """A disposal or a removal."""

    name: str
    film: Film
    day: int
    items: list[str]
    # None until it is executed.
    supervisor: str | None = None
    is_certified: bool = False
    # What the film had for `registered_at` at the execution, and how often it had been sent.
    copies: set[Spool] = field(default_factory=set)
    times_sent: int = 0

    @property
    def is_removal(self) -> bool:
        return self.name.startswith("RMV")


def sound(marker: bytes, serial: int) -> bytes:
    """A WAV file that holds the marker. Each serial number gives another length."""
    body = (marker + os.urandom(6000 + 2 * serial))[: 6000 + 2 * serial]
    form = struct.pack("<4sI8sIHHIIHH", b"RIFF", len(body) + 36, b"WAVEfmt ", 16, 1, 1, 8000, 8000, 1, 8)
    return form + struct.pack("<4sI", b"data", len(body)) + body


class Life:
    """One camera with its films. Every second one writes a number into its files that nobody has registered yet."""

    def __init__(self, world: World, number: int) -> None:
        self.world, self.number = world, number
        # The language of its last command for people.
        self.lang = "zh"
        self.fault: Broken | None = None
        # How often each choice of `in_turn` was made.
        self.turns: Counter[tuple[object, ...]] = Counter()

        self.camera = f"C{number}"
        # The number that the camera writes into its files, and whether the register has it.
        self.own_number = f"N{number}" if number % 2 else self.camera
        self.is_known = number % 2 == 0
        # Sealed as a device that may hold a state secret.
        self.is_sealed, self.was_sealed = False, False
        self.card = world.folder / f"card{number}"
        # The spool of the station at which the card was last docked, if that took all of it.
        self.read_whole_at: Spool | None = None
        # When the officers of shifts had the camera.
        self.lent_during: list[Period] = []
        # The shifts that no matter is known of yet.
        self.early_shifts: list[Shift] = []
        # A colleague's camera is registered.
        self.has_colleague = False
        self.films: list[Film] = []
        # The digests of what a NAS keeps beside the films on its share.
        self.side_files: set[str] = set()

        # No other life's party has this name in its own.
        self.party = f"鑫禾shop{number}x"
        self.requests: list[Request] = []
        self.corrections: list[Correction] = []
        self.erasures: list[Erasure] = []
        self.views: list[View] = []
        # Each standing hold has a function that says whether its query fits a stored film.
        self.holds: dict[str, Callable[[Film], object]] = {}
        # Whether each case is archived.
        self.cases: dict[str, bool] = {}
        self.closed_cases: set[str] = set()
        self.takeovers = 0
        # The life's own supervisor of erasures, and those that it has dismissed.
        self.supervisor: str | None = None
        self.dismissed: set[str] = set()

        # What the feed must tell of each item, and of each hold.
        self.histories: dict[str, list[Told]] = {}
        self.hold_histories: dict[str, list[str]] = {}
        # The items that the feed may tell as lost, and those that it must.
        self.rotted: set[str] = set()
        self.seen_lost: set[str] = set()

    def begin(self) -> None:
        self.card.mkdir()
        self.must("custodian", f"device add {self.camera} --unit U1 --type bwc")

    def do(self, who: str | None, line: str) -> Outcome:
        """For people: its text is rendered in one language or the other."""
        self.lang = "en" if self.lang == "zh" else "zh"
        return self.world.run(who, line, self.number, self.lang)

    def ask(self, who: str | None, line: str) -> Outcome:
        return self.world.run(who, line, self.number)

    def must(self, who: str | None, line: str) -> Outcome:
        return self.world.must(who, line, self.number)

    def new_name(self, kind: str) -> str:
        return f"{kind}{next(self.world.serial)}"

    def in_turn(self, *ways: Way) -> Way:
        """The next of an event's ways. Lives begin with different ones."""
        self.turns[ways] += 1
        return ways[(self.number // 2 + self.turns[ways]) % len(ways)]

    def new_film(self, number: str | None = None, start: int | None = None, capture: Capture = ORDINARY) -> Film:
        """Without a `start`, it was recorded on no matter."""
        serial, at = next(self.world.serial), start or time.time() - 600
        while not start and any(began - 5 < at < ended + 2 for began, ended in self.lent_during):
            at -= 1
        at += 8 * 3600
        stamp = time.strftime("20200101%H%M%S" if capture.is_misdated else "%Y%m%d%H%M%S", time.gmtime(at))
        mark = "_IMP" if capture.is_marked else ""
        name = f"{number or self.own_number}_000001{stamp}_{serial:04}{mark}"
        marker = f"<film {serial} of life {self.number}>".encode()
        path = f"VOICE/NOTE{serial}.WAV" if capture.is_stray else f"DCIM/{name}.WAV"
        return Film(path, marker, sound(marker, serial), capture)

    def write(self, path: Path, film: Film) -> None:
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(film.data)
        self.world.tell(self.number, f"record {film.marker.decode()} > {path.relative_to(self.world.folder)}")

    @property
    def proper_films(self) -> list[Film]:
        """All but the stray ones. Events are aimed only at these."""
        return [film for film in self.films if not film.capture.is_stray]

    def on_card(self) -> list[Film]:
        return [film for film in self.films if (self.card / film.path).exists()]

    def note_sent(self, film: Film, route: Route | Station) -> None:
        if not film.delivery.routes:
            film.sealed_day = self.world.days
            if self.world.is_archive_away:
                film.secrecy.sent_while_away = self.world.archive_moves
        film.delivery.routes.append(route)
        film.delivery.is_withheld = False

    def note_bound(self, film: Film, case: str, by: str) -> None:
        if case not in film.tags.cases:
            film.tags.cases[case] = by
            self.histories[film.item].append(Told("bound", case))
        if not self.cases[case]:
            film.retention.kept_by.add(case)

    def reasons_to_keep(self, film: Film) -> list[str]:
        """Why no item of a film's recording may be disposed of today."""
        days = self.world.days
        # A duplicate of what has come back counts from the first seal too.
        young = [it.sealed_day for it in film.members if it.row and not (film.has_returned and it.data == film.data)]
        is_young = days - film.sealed_day < film.retention.floor_days and not film.has_returned
        reasons = {
            "a hold, a case or an extension keeps a recording": film.retention.kept_by,
            "an item stays for its minimum": is_young,
            "a recording stays for the minimum of each item": any(
                days - day < FLOOR_DAYS for day in [*young, *film.transcripts.values()]
            ),
        }
        return [rule for rule, applies in reasons.items() if applies] + self.questions(film)

    def questions(self, film: Film) -> list[str]:
        """Those of its reasons to keep that wait for a decision."""
        days, tags = self.world.days, film.tags
        asked = [it for it in self.requests if it.item == film.item and it.is_open and days - it.day < REQUEST_DAYS]
        is_unbound = tags.matter and tags.matter.case not in tags.cases and days == tags.matter.day
        reasons = {
            "an open request keeps a recording": asked,
            "an important mark keeps a recording": film.capture.is_marked,
            "a quarantine keeps a recording": any(it["quarantined"] for it in film.rows) and not film.has_returned,
            "a suspected secret is kept": film.is_suspected,
            "an inspection without a result keeps a recording": film.retention.inspection,
            "a doubt keeps a recording": tags.choices and not tags.is_new,
            "a binding that waits keeps a recording": is_unbound and not tags.is_new,
        }
        return [rule for rule, applies in reasons.items() if applies and film.row]

    def see(self, ending: Erasure | None = None, catalogue: list[Row] | None = None) -> None:
        """Compares the catalogue with the model. Only the film of the erasure that is `ending` may have gone."""
        devices = {self.camera, self.own_number}
        listed = catalogue or [row for it in devices for row in self.world.look("legal", f"item list --device {it}")]
        rows = {row["item"]: row for row in listed if row["device"] in devices}
        for row in rows.values():
            require(row["sha256"] not in self.side_files, "only recordings are sealed", row["media"]["path"])
        self.put_corrections_in_force()
        for film in self.films:
            self.see_gone(film, rows, ending)
            self.see_members(film, rows)
            own = [row for row in rows.values() if row["sha256"] == film.sha256 and row["item"] not in film.duplicates]
            require(len(own) <= 1, "a film that is only sent again is one item", f"{film.name}: {len(own)}")
            if own and own[0]["item"] != film.item:
                self.see_new(film, own[0])
            if own:
                self.see_stored(film, own[0])
            for row in film.rows:
                self.see_kept(film, row)
                self.see_restricted(film, row)

    def put_corrections_in_force(self) -> None:
        for it in self.corrections:
            if it.approved_day is not None and self.world.days - it.approved_day >= CORRECTION_DAYS:
                it.is_in_force = True
                it.film.retention.kept_by.discard(it.mistake)
                it.film.tags.cases.pop(it.mistake, None)

    def is_late(self, row: Row) -> bool:
        """A list does not say so."""
        return self.world.look("legal", f"item show {row['item']}")["ingest"] == "late"

    def see_gone(self, film: Film, rows: dict[str, Row], ending: Erasure | None) -> None:
        recording: list[Film | Member] = [film, *film.members]
        gone = [it for it in recording if it.row and it.item not in rows]
        if not gone:
            return
        if not ending or any(it.item not in ending.items for it in gone):
            raise Broken("only a disposal or a removal ends an item", film.name)
        if not ending.is_removal and (reasons := self.reasons_to_keep(film)):
            raise Broken(reasons[0], f"{ending.name} has erased {film.name}")
        require(rows.keys().isdisjoint(ending.items), "what keeps one item of a recording keeps all", ending.name)
        ending.copies, ending.times_sent = set(film.delivery.registered_at), len(film.delivery.routes)
        film.fate = Fate.REMOVED if ending.is_removal else Fate.DISPOSED
        film.transcripts = {item: day for item, day in film.transcripts.items() if item not in ending.items}
        for it in gone:
            it.row = None
            self.histories[it.item].append(Told(film.fate.value, "" if ending.is_removal else ending.name))

    def see_members(self, film: Film, rows: dict[str, Row]) -> None:
        for member in film.members:
            digest = hashlib.sha256(member.data).hexdigest()
            new = [row for row in rows.values() if row["sha256"] == digest and row["item"] not in self.histories]
            if new and not member.item:
                member.item = new[0]["item"]
                self.histories[member.item] = [Told("sealed")]
                self.see_suspected(film, new[0])
            member.row = rows.get(member.item)

    def see_suspected(self, film: Film, row: Row) -> None:
        """A new item of a camera that was sealed may bring a suspicion on its whole recording."""
        if row["restriction"] == SUSPECTED and not film.is_suspected:
            require(self.was_sealed or film.secrecy.was_secret, "nothing becomes a secret without a cause", film.name)
            self.note_secret(film, Ground.SUSPECTED)

    def note_secret(self, film: Film, ground: Ground) -> None:
        if not film.is_secret:
            for request in self.requests:
                if request.film is film and request.is_approved:
                    request.is_older_than_secret = True
        film.secrecy.grounds.add(ground)
        film.secrecy.was_secret = True

    def see_kept(self, film: Film, row: Row) -> None:
        """Few films get as far as a disposal, so each row must also show what keeps it."""
        about, holds = f"{film.name}: {row['item']}", set(row["holds"] or [])
        missing = film.retention.kept_by.intersection(self.holds) - holds
        require(not missing, "a hold covers each recording that it names or its search finds", f"{about}: {missing}")
        require(holds <= set(self.holds), "no released hold and no other life's covers an item", f"{about}: {holds}")
        # An extension lasts until 2090, and a hold or a case has no end.
        until = row["retention"]["kept_until"]
        is_kept = not until or until >= "2089"
        require(is_kept or not film.retention.kept_by, "a hold, a case or an extension keeps a recording", about)
        if not row["waits"] and (questions := self.questions(film)):
            raise Broken(questions[0], f"{about} waits for nothing")

    def see_restricted(self, film: Film, row: Row) -> None:
        about, shown = f"{film.name}: {row['item']}", row["restrictions"] or []
        others = {it["record"]: Restriction(it["kind"], it["set_on"]) for it in shown if it["kind"] != SUSPECTED}
        require(others == film.restrictions, "each restriction is on its whole recording until it is lifted", about)
        secret = {Ground.SUSPECTED: row["restriction"] == SUSPECTED, Ground.CLASSED: row["class"]}
        grounds = {ground for ground, applies in secret.items() if applies}
        require(grounds == film.secrecy.grounds, "a recording is secret as a whole", about)
        if film.row and film.row["quarantined"] and row["sha256"] != film.sha256:
            require(row["quarantined"], "a log is in quarantine while its film is", about)

    def see_new(self, film: Film, row: Row) -> None:
        require(film.fate != Fate.REMOVED, "a removed secret is never sealed again", film.name)
        is_withheld = film.delivery.is_withheld
        require(not is_withheld, "what a sealed camera left in a spool waits for the secrecy office", film.name)
        if film.fate:
            require(row["quarantined"], "disposed footage comes back only into quarantine", film.name)
            require(not self.is_late(row), "disposed footage that comes back is not late", film.name)
            film.has_returned, film.transcript = True, None
            film.secrecy.stays_out_of_archive, film.secrecy.sent_while_away = False, None
            film.damage.has_rotted, film.damage.last_copies = False, set()
        elif film.delivery.is_provably_misdated:
            is_told = "CLOCK_FAULT" in row["findings"] and not self.is_late(row)
            require(is_told, "an impossible date is a finding, and is not late", f"{film.name}: {row['findings']}")
        # Only the cluster's clock is set forward, so from then on every camera's is wrong.
        elif not film.capture.is_misdated and not self.world.days:
            require("CLOCK_FAULT" not in row["findings"], "a right clock is not called wrong", film.name)
        is_secret = row["restriction"] == SUSPECTED or row["class"]
        require(is_secret or not film.is_secret, "a secret that comes back is still one", film.name)
        self.see_suspected(film, row)
        film.item, film.fate, film.sealed_day = row["item"], None, min(self.world.days, film.sealed_day)
        self.histories[film.item] = [Told("sealed")]
        film.delivery.is_taken_over = film.delivery.routes[-1:] == [Route.TAKEOVER]
        is_timed = not (film.delivery.is_taken_over or film.has_returned) and "CLOCK_FAULT" not in row["findings"]
        film.tags = Tags(list(film.capture.matters) if is_timed else [], is_new=bool(film.capture.matters))

    def see_stored(self, film: Film, row: Row) -> None:
        if film.row:
            before, now = film.row["retention"]["start"], row["retention"]["start"]
            require(now == before, "nothing moves the start of an item's retention", f"{film.name}: {before}, {now}")
        film.row = row
        film.retention.kept_by.update(name for name, fits in self.holds.items() if fits(film))
        if row["loss"] or row["recovered_record"]:
            self.seen_lost.add(row["item"])
        if self.is_known and not film.capture.is_stray:
            require(row["device"] == self.camera, "a film is filed under its camera", f"{film.name}: {row['device']}")
        require(film.damage.has_rotted or not row["loss"], "only what has rotted is called lost", film.name)
        if film.secrecy.stays_out_of_archive:
            states = [copy["state"] for copy in self.world.look("legal", f"item show {film.item}")["archives"]]
            require("archived" not in states, "a secret is not sent to an archive", film.name)
        self.see_last_copies(film)

    def copies(self, film: Film) -> set[Spool]:
        """The spools that have it now."""
        return {Spool(it, it.disk) for it in self.world.stations.values() if len(film.data) in it.spooled()}

    def see_last_copies(self, film: Film) -> None:
        if not film.row["loss"] or film.damage.is_written_off:
            return
        emptied = film.damage.last_copies - self.copies(film)
        dropped = {it.station for it in emptied if it.is_in_use} - film.delivery.discarded_at
        # It may have been recovered, read back and dropped since the catalogue was read.
        is_lost = dropped and self.world.look("legal", f"item show {film.item}")["loss"]
        require(not is_lost, "the last copy of a lost film is kept", film.name)
