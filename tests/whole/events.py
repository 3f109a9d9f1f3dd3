"""What can happen. An event of a life gets the film that it is aimed at, and tries it whatever its state."""

import contextlib
import hashlib
import html
import os
import re
import shutil
import time
from collections.abc import Callable, Iterator
from typing import TypeVar

import corrections
import erasures
import peers
import recordings
import tagging
import takeovers
from model import ORDINARY, Capture, Fate, Film, Ground, Inspection, Life, Request, Route, Told, View
from trial import within
from world import (
    NARROW_BYTES,
    SHARES,
    SPOOL_BYTES,
    Browser,
    Row,
    Spool,
    Station,
    World,
    eventually,
    require,
    troubles,
)

Play = TypeVar("Play", bound=Callable[..., None])

# The events by their names. A seed draws from the sorted names, so a new name changes what every seed plays.
OF_LIVES: dict[str, Callable[..., None]] = {}
OF_THE_WORLD: dict[str, Callable[[World], None]] = {}
# The films that a camera records in one life, beside those of matters and of old stores.
FILMS_MAX = 3
# A read that has begun asks again so often whether it may go on.
RECHECK_SECONDS = 1.2
VOTERS = ("n1", "n2", "n3")


def event(play: Play) -> Play:
    OF_LIVES[play.__name__] = play
    return play


def world_event(play: Play) -> Play:
    OF_THE_WORLD[play.__name__] = play
    return play


# Officers


def record_with(life: Life, film: Film | None, capture: Capture) -> None:
    """A camera that has all its films gets the one that the event is aimed at back on its card."""
    if len(life.proper_films) < FILMS_MAX:
        film = life.new_film(capture=capture)
        life.films.append(film)
    life.write(life.card / film.path, film)


@event
def record(life: Life, film: Film | None) -> None:
    record_with(life, film, ORDINARY)


@event
def record_marked(life: Life, film: Film | None) -> None:
    record_with(life, film, Capture(is_marked=True))


@event
def record_after_clock_reset(life: Life, film: Film | None) -> None:
    record_with(life, film, Capture(is_misdated=True))


@event
def record_voice_note(life: Life, _film: Film | None) -> None:
    """Its name fits no model, so clearing leaves it on the card."""
    note = life.new_film(capture=Capture(is_stray=True))
    life.films.append(note)
    life.write(life.card / note.path, note)


def dock_at(life: Life, film: Film, name: str, waits: bool = True) -> None:
    """At the other station, a card without films gets one back, as if it were a clone that was made earlier."""
    station = life.world.stations[name]
    if all(it.capture.is_stray for it in life.on_card()) and (name == "b" or not life.on_card()):
        life.write(life.card / film.path, film)
    if any(it.capture.is_stray for it in life.on_card()):
        life.see()
    films, here = life.on_card(), Spool(station, station.disk)
    # A station knows a camera by most of its files: by their names, or because the cluster has them.
    familiar = [it for it in films if not it.capture.is_stray or it.row]
    has_proper_film = any(not it.capture.is_stray for it in films)
    is_camera = len(familiar) * 2 > len(films) and station.is_online and has_proper_film
    is_plain = station.is_online and waits and life.is_known and not life.is_sealed
    can_prove = is_plain and life.read_whole_at == here
    misdated = [it for it in films if can_prove and it.capture.is_misdated and not it.delivery.routes]
    for it in films:
        life.note_sent(it, station)
    tile = station.dock(life.number, life.card, life.number, waits)
    require(not is_camera or "foreign" not in troubles(tile), "a station takes a camera that it has taken before", tile)
    for it in misdated:
        # A station takes nothing from a foreign card, so the film may come by a way that proves nothing.
        it.delivery.is_provably_misdated = "foreign" not in troubles(tile)
    life.read_whole_at = here if is_plain and not troubles(tile) else None
    life.see()
    for it in films:
        is_safe = (life.card / it.path).exists() or it.fate == Fate.REMOVED or (it.row and not it.row["loss"])
        require(is_safe, "a film is cleared only when the cluster has it", it.name)
        if life.read_whole_at and it.row and len(it.data) in station.spooled():
            it.delivery.registered_at.add(here)


@event
def dock(life: Life, film: Film) -> None:
    dock_at(life, film, "a")


@event
def dock_elsewhere(life: Life, film: Film) -> None:
    dock_at(life, film, "b")


@event
def pull_early(life: Life, film: Film) -> None:
    dock_at(life, film, "a", waits=False)


@event
def dock_a_colleagues_camera(life: Life, _film: Film) -> None:
    """It is in order, and takes the same bay."""
    name, card = f"V{life.number}", life.world.folder / f"colleague{life.number}"
    if not life.has_colleague:
        life.must("custodian", f"device add {name} --unit U1 --type bwc")
        life.has_colleague = True
    film = life.new_film(name)
    life.write(card / film.path, film)
    tile = life.world.stations["b"].dock(life.number, card, life.number)
    require("secret" not in troubles(tile), "a tile shows only its own camera's trouble", tile)
    shutil.rmtree(card)


@event
def leave_on_the_share(life: Life, film: Film) -> None:
    """A vendor's dock keeps it there, and the NAS keeps more beside it."""
    share = life.world.stations["a"].folder / f"share/{life.number}"
    if not (share / film.name).exists():
        for folder in ("@eaDir", ".stversions", "#snapshot/daily"):
            side = life.new_film()
            life.side_files.add(side.sha256)
            life.write(share / folder / film.name, side)
        life.write(share / film.name, film)
    life.note_sent(film, Route.SHARE)

    def has_arrived() -> bool:
        life.see()
        return bool(film.item)

    within(0 if film.item else 4, has_arrived, pause=2)


@event
def ingest(life: Life, film: Film) -> None:
    folder = life.new_name("upload")
    life.write(life.world.folder / folder / film.path, film)
    life.note_sent(film, Route.INGEST)
    life.do("station", f"ingest {folder} --device {life.own_number} --unit U1 --state {folder}.state")
    life.see()


def item_of(life: Life, film: Film) -> str:
    """The office can act only on what has arrived, so that is brought in by hand if no station has done it."""
    if not film.item:
        life.see()
    if not film.item:
        ingest(life, film)
    require(film.item, "ingest seals a film that the cluster has never had", film.name)
    return film.item


def any_item_of(life: Life, film: Film) -> str:
    """In turn the newest item of its recording, and the film itself."""
    item = item_of(life, film)
    return film.stored[-1] if film.row and life.in_turn("newest", "film") == "newest" else item


@event
def send_a_log(life: Life, film: Film) -> None:
    life.see()
    if not film.delivery.routes:
        recordings.send_log(life, film, life.in_turn("before", "with"))
        return
    item_of(life, film)
    if film.row:
        # An old store's time for a film that it brings back is years from the one in the log's name.
        recordings.send_log(life, film, "with" if film.delivery.is_taken_over and film.has_returned else "after")


@event
def send_a_duplicate(life: Life, film: Film) -> None:
    item_of(life, film)
    if film.row and not film.damage.has_rotted:
        recordings.send_duplicate(life, film, life.in_turn("label", "store"))


@event
def lend_the_camera(life: Life, _film: Film) -> None:
    if life.do("custodian", f"device issue {life.camera} --to recorder"):
        life.do("recorder", f"device accept {life.camera}")
    elif life.do("recorder", f"device return {life.camera} --un-ingested 0"):
        life.do("custodian", f"device accept {life.camera}")


@event
def confirm_a_visit(life: Life, film: Film) -> None:
    visit, officers = life.new_name("A"), "--officer recorder:1 --officer legal:2"
    life.do("recorder", f"activity open {visit} --unit U1 --kind k {officers} --place p --party {life.party}")
    if life.do("recorder", f"activity attach {visit} {item_of(life, film)}"):
        film.tags.has_rival = True
        tagging.match_again(life, film)
    life.do("recorder", f"activity end {visit}")


# Other systems

NEED_AN_EARLY_SHIFT = {"drop_a_matter", "post_a_matter", "post_overlapping_matters", "answer_the_doubt"}


def record_on_a_shift(life: Life, matter_count: int) -> None:
    with tagging.shift(life) as worked:
        if matters := tagging.matters_of(life, worked, "system", matter_count):
            tagging.post(life, matters)
        capture = Capture(officer=worked.officer, matters=tuple(matters)) if worked.has_camera else ORDINARY
        film = life.new_film(start=worked.start, capture=capture)
        life.films.append(film)
        life.world.wait_until(worked.start + film.seconds)
    ingest(life, film)
    tagging.follow(life)


@event
def record_on_a_matter(life: Life, _film: Film | None) -> None:
    """The matter comes first."""
    record_on_a_shift(life, 1)


@event
def drop_a_matter(life: Life, film: Film) -> None:
    """Its case waits for a day."""
    item_of(life, film)
    matters = tagging.matters_of(life, life.early_shifts.pop(), "dispatch")
    with tagging.dropping(life, matters):
        tagging.correct_into(life, film, matters)
    tagging.follow(life)


def post_afterwards(life: Life, film: Film, count: int) -> None:
    item_of(life, film)
    matters = tagging.matters_of(life, life.early_shifts.pop(), "system", count)
    tagging.correct_into(life, film, matters)
    tagging.post(life, matters)
    tagging.follow(life)


@event
def post_a_matter(life: Life, film: Film) -> None:
    post_afterwards(life, film, 1)


@event
def post_overlapping_matters(life: Life, film: Film) -> None:
    post_afterwards(life, film, 2)


@event
def answer_the_doubt(life: Life, film: Film) -> None:
    if not film.tags.choices:
        post_overlapping_matters(life, film)
    tagging.answer(life, film)


def take_over_with(life: Life, film: Film | None, signers: list[str]) -> None:
    """The old store has the film if the cluster has not, and no station is about to send it. Else it has another."""
    life.see()
    if not film or film.row or may_still_come(life, film):
        film = life.new_film(start=takeovers.RECORDED)
        life.films.append(film)
    takeovers.take_over(life, film, signers)


def may_still_come(life: Life, film: Film) -> bool:
    """Whether a film that the cluster lacks may be sealed without a further event."""
    routes = film.delivery.routes
    if film.fate == Fate.REMOVED:
        return False
    if film.fate == Fate.DISPOSED:
        return Route.SHARE in routes or life.world.stations["b"] in routes
    return bool(routes)


@event
def take_over(life: Life, film: Film | None) -> None:
    """One signature moves nothing."""
    take_over_with(life, film, ["legal"])


@event
def take_over_backdated(life: Life, film: Film | None) -> None:
    take_over_with(life, film, ["legal", "head"])


# The custodian and the agency


@event
def register_the_number(life: Life, _film: Film) -> None:
    if not life.is_known:
        life.must("custodian", f"device numbers {life.camera} {life.own_number}")
        life.is_known = True
    life.see()
    tagging.follow(life)


@event
def release_from_quarantine(life: Life, film: Film) -> None:
    item = item_of(life, film)
    for one in [item, *(it.item for it in film.members if it.row and it.row["quarantined"])]:
        for who in ("custodian", "unit-head"):
            life.do(who, f"item release-quarantine {one} --reason r")
    life.see()
    takeovers.bind_to_old_case(life, film)
    tagging.follow(life)


@event
def seal_the_camera(life: Life, _film: Film) -> None:
    life.see()
    if life.do("station", f"secret seal-device {life.camera} --envelope E --found-by recorder --reason r"):
        life.is_sealed, life.was_sealed = True, True
        cut_off = [it for it in life.world.stations.values() if not it.is_online]
        for film in life.films:
            is_only_there = any(set(film.delivery.routes) == {it} and len(film.data) in it.spooled() for it in cut_off)
            if is_only_there and life.is_known and not film.item and not film.capture.is_stray:
                film.delivery.is_withheld = True


@event
def restore_the_camera(life: Life, _film: Film) -> None:
    if life.do("secrecy", f"device restore {life.camera} --note n"):
        life.is_sealed = False


@event
def dismiss_the_supervisor(life: Life, _film: Film) -> None:
    name = erasures.supervisor(life)
    life.must("security", f"principal revoke {name} --reason r")
    life.dismissed.add(name)


def copies_of(life: Life, film: Film) -> Iterator[tuple[Station, str]]:
    """The stations that have registered a copy of it, each with the words that name that copy."""
    if not life.world.has_register:
        return
    for station in life.world.stations.values():
        for copy in life.world.look("secrecy", f"holder copies {station.holder}"):
            if copy["size_bytes"] == len(film.data):
                yield station, f"{station.holder} --copy {copy['blake3']} --reason r"


@event
def release_a_copy(life: Life, film: Film) -> None:
    for _, copy in copies_of(life, film):
        if life.do("secrecy", f"holder release {copy}"):
            film.delivery.is_withheld = False


@event
def resend_a_copy(life: Life, film: Film) -> None:
    for _, copy in copies_of(life, film):
        life.do("custodian", f"holder resend {copy}")


@event
def erase_a_copy(life: Life, film: Film) -> None:
    for station, copy in copies_of(life, film):
        if life.do("custodian", f"holder erase {copy}") and life.do("secrecy", f"holder erase {copy}"):
            film.delivery.discarded_at.add(station)


# The office keeps


@event
def label(life: Life, film: Film) -> None:
    life.do("legal", f"item label {item_of(life, film)} content=c")


@event
def extend(life: Life, film: Film) -> None:
    if done := life.ask("legal", f"item extend {item_of(life, film)} --until 2090-01-01 --reason r"):
        film.retention.kept_by.add(done.json["record"])
        film.tags.extensions.append(done.json["record"])


def keep_all(life: Life, film: Film, line: str) -> list[Film]:
    """Names every item that the life has had, also those that are gone. Returns the films that are kept."""
    item_of(life, film)
    films = [it for it in life.films if it.item]
    done = life.do("legal", line + "".join(f" --item {it.item}" for it in films))
    left = [it for it in films if it.row]
    is_hindered = not left or (line.startswith("case") and any(it.row["quarantined"] for it in left))
    require(done or is_hindered, "a list keeps those of its items that are left", done.err[-400:])
    return left if done else []


@event
def hold(life: Life, film: Film) -> None:
    name = life.new_name("H")
    life.holds[name] = lambda _: False
    for it in keep_all(life, film, f"hold place {name} --authority a --reason r --only-this"):
        it.retention.kept_by.add(name)
        life.histories[it.item].append(Told("held", name))
        life.hold_histories[name] = ["held"]


@event
def hold_the_camera(life: Life, _film: Film) -> None:
    name = life.new_name("H")
    life.holds[name] = lambda it: life.is_known and not it.capture.is_stray
    life.must("legal", f"hold place {name} --authority a --reason r --device {life.camera}")
    life.hold_histories[name] = ["held"]


@event
def hold_what_is_found(life: Life, film: Film) -> None:
    """Without a matter, only the register of cameras knows a film's officer."""
    item_of(life, film)
    if not any(it.capture.officer for it in life.films):
        record_on_a_shift(life, 0)
    recordings.hold_what_is_found(life, film)


@event
def release_the_holds(life: Life, _film: Film) -> None:
    for name in life.holds:
        for who in ("legal", "head"):
            life.do(who, f"hold release {name} --reason r")
        for film in life.films:
            film.retention.kept_by.discard(name)
        # A hold that was refused has no history, and the feed must tell nothing of it.
        life.hold_histories[name] = ["held", "released"] if name in life.hold_histories else []
    life.holds = {}


@event
def bind_to_a_case(life: Life, film: Film) -> None:
    name = life.new_name("K")
    life.cases[name] = False
    life.must("legal", f"case open {name} --unit U1 --title t")
    for it in keep_all(life, film, f"case bind {name}"):
        life.note_bound(it, name, "legal")


@event
def archive_the_cases(life: Life, _film: Film) -> None:
    today = time.strftime("%F", time.gmtime(time.time() + (life.world.days - 1) * 86400))
    for name in [name for name, is_archived in life.cases.items() if not is_archived]:
        if life.do("legal", f"case close {name} --outcome concluded --reason r"):
            life.closed_cases.add(name)
        if life.do("archivist", f"case archive {name} --date {today} --term-months 1"):
            life.cases[name] = True
            for film in life.films:
                film.retention.kept_by.discard(name)


@event
def correct(life: Life, film: Film) -> None:
    """Takes the next step of a correction. If there is no mistake yet, legal makes one."""
    item_of(life, film)
    if not (waiting := corrections.waiting(life, film)):
        if not corrections.mistakes(life, film):
            make_mistake = life.in_turn(bind_to_a_case, extend)
            make_mistake(life, film)
        corrections.propose(life, film)
    elif waiting.approved_day is None:
        corrections.approve(life, waiting)


@event
def withdraw_the_correction(life: Life, film: Film) -> None:
    if not any(it.film is film for it in life.corrections):
        for _ in range(life.in_turn(1, 2, 2)):
            correct(life, film)
    if own := [it for it in life.corrections if it.film is film]:
        corrections.withdraw(life, own[-1])


# The office reads


def submit(life: Life, film: Film) -> Request | None:
    item = item_of(life, film)
    if asked := life.ask("legal", f"request submit --act copy --item {item} --reason r"):
        life.requests.append(Request(asked.json["request"], film, item, life.world.days))
        return life.requests[-1]
    return None


def open_request(life: Life, film: Film) -> Request | None:
    own = (it for it in reversed(life.requests) if it.item == film.item and it.is_open and it.day == life.world.days)
    return next(own, None) or submit(life, film)


def grant(life: Life, film: Film) -> Request | None:
    if (request := open_request(life, film)) and not request.is_approved:
        request.is_approved = bool(life.do("approver", f"request approve {request.name}"))
    return request if request and request.is_approved else None


@event
def request(life: Life, film: Film) -> None:
    submit(life, film)


@event
def request_the_case(life: Life, film: Film) -> None:
    if not film.tags.cases:
        bind_to_a_case(life, film)
    if cases := list(film.tags.cases):
        corrections.request_case(life, cases[-1])


@event
def approve(life: Life, film: Film) -> None:
    grant(life, film)


@event
def revoke_the_grant(life: Life, film: Film) -> None:
    if granted := grant(life, film):
        granted.is_open = not life.do("legal", f"request revoke {granted.name} --reason r")


def copy_out(life: Life, granted: Request) -> bool:
    film, folder = granted.film, life.world.folder / life.new_name("copy")
    done = life.do("archivist", f"copy-out {granted.name} --to {folder.name}")
    came = any(path.is_file() and path.read_bytes() == film.data for path in folder.rglob("*"))
    require(came or not done, "a copy has the bytes that were recorded", film.name)
    require(not came or (film.row and granted.is_open), "nothing is read without a right", film.name)
    require(not (came and film.is_secret and granted.is_older_than_secret), "a secret ends earlier grants", film.name)
    return came


@event
def dismiss_the_approver(life: Life, film: Film) -> None:
    if not (asked := submit(life, film)):
        return
    name = life.new_name("approver")
    life.world.add_principal(name, "--role approver", life.number)
    asked.is_approved = bool(life.do(name, f"request approve {asked.name}"))
    life.must("security", f"principal revoke {name} --reason r")
    if asked.is_approved:
        asked.is_open = False
        require(not copy_out(life, asked), "a grant ends with its approver's access", asked.name)
        life.do("legal", f"request revoke {asked.name} --reason r")


@event
def copy(life: Life, film: Film) -> None:
    if (granted := grant(life, film)) and not film.damage.has_rotted:
        copy_out(life, granted)


@event
def view(life: Life, film: Film) -> None:
    """The view stays open."""
    item, browser = item_of(life, film), life.world.browser("unit-head")
    path = f"/view/{item}" if len(life.views) % 2 else f"/review/item/{item}"
    life.world.tell(life.number, f"unit-head views {path} at the console")
    require(not (browser.previews(item) and (film.is_secret or film.restrictions)), "a preview is footage", film.name)
    if (viewing := browser.post(path, reason="r", asked="yes")) and viewing.startswith("/viewing/"):
        require(not film.is_secret, "a secret is viewed only under a grant", film.name)
        require(not film.restrictions, "what is restricted is viewed only under a grant", film.name)
        life.views.append(View(film, browser, f"{viewing}/footage"))
        came = film.damage.has_rotted or browser.get(f"{viewing}/footage") == film.data
        require(came, "a view has the bytes that were recorded", film.name)


def make_package(life: Life, request: str) -> tuple[Browser, str | None, list[str]]:
    """Returns the browser, the page of its files and their links. The page is None where it was refused at once."""
    browser, path = life.world.browser("archivist"), f"/package/{request}"
    life.world.tell(life.number, f"archivist makes {path} at the console")
    fields = dict.fromkeys(re.findall(r'name="(field\.[^"]+)"', browser.get(path).decode()), "x")
    if not browser.post(path, carrier="zip", **fields):
        return browser, None, []
    eventually(lambda: browser.get(f"{path}/progress") == b"null", "a package is finished or fails")
    links = re.findall(r'href="([^"]*download\?name=[^"]*\.zip)"', page := browser.get(f"{path}/files").decode())
    return browser, page, [html.unescape(link) for link in links]


@event
def package(life: Life, film: Film) -> None:
    if not (granted := grant(life, film)) or film.damage.has_rotted:
        return
    browser, page, links = make_package(life, granted.name)
    if page is not None:
        is_hindered = film.secrecy.was_secret or not film.row or film.row["quarantined"]
        require(links or is_hindered, "a package that nothing forbids is made", re.sub("<[^>]*>", " ", page)[-600:])
    for link in links:
        require(film.marker in browser.get(link), "a package has the bytes that were recorded", film.name)
        require(not (film.is_secret and granted.is_older_than_secret), "a secret ends earlier grants", film.name)
        life.views.append(View(film, browser, link))


@event
def transcribe(life: Life, film: Film) -> None:
    if film.transcript or film.damage.has_rotted:
        return
    granted = grant(life, film)
    if not granted or not copy_out(life, granted):
        return
    name = f"{life.new_name('words')}.txt"
    (life.world.folder / name).write_bytes(b"WEBVTT\n\n00:00.100 --> 00:00.500\nwords of " + film.name.encode() + b"\n")
    line = f"derive import {name} --from {film.item} --request {granted.name} --method transcript --tool hand"
    if life.do("legal", f"{line} --state {name}.state"):
        digest = hashlib.sha256((life.world.folder / name).read_bytes()).hexdigest()
        made = (life.world.look("legal", f"item show {it}") for it in derived_items(life, film))
        film.transcript = next(row["item"] for row in made if row["sha256"] == digest)
        film.transcripts[film.transcript] = life.world.days


@event
def withdraw_the_transcript(life: Life, film: Film) -> None:
    """A package of it waits at the console."""
    transcribe(life, film)
    line = f"request submit --act copy --item {film.transcript} --reason r"
    if not film.transcript or not (asked := life.ask("legal", line)):
        return
    name, folder, words = asked.json["request"], life.new_name("copy"), b"words of " + film.name.encode()
    links: list[str] = []
    if life.do("approver", f"request approve {name}"):
        browser, _, links = make_package(life, name)
    if life.do("legal", f"item withdraw {film.transcript} --reason r"):
        rule = "what is withdrawn is handed out no more"
        require(not life.do("archivist", f"copy-out {name} --to {folder}") and not life.ask("legal", line), rule, name)
        for link in links:
            require(words not in browser.get(link), rule, links)
    if not life.do("legal", f"request revoke {name} --reason r"):
        life.do("legal", f"request withdraw {name} --reason r")


def derived_items(life: Life, film: Film) -> list[str]:
    return life.world.look("legal", f"item show {film.item}")["derived_items"]


@event
def file_as_a_signed_form(life: Life, film: Film) -> None:
    """The film, or its transcript, is filed on a request for something else."""
    form = film.transcript or item_of(life, film)
    other = life.must("legal", f"request submit --act copy --item {life.world.other_item} --reason r").json["request"]
    life.do("legal", f"request file-paper {other} --form {form} --approver approver")
    browser = life.world.browser("custodian")
    life.world.tell(life.number, f"custodian views /view/{form}?request={other} at the console")
    if viewing := browser.post(f"/view/{form}?request={other}", reason="r"):
        shown = browser.get(viewing) + browser.get(f"{viewing}/footage")
        require(b"words of" not in shown and film.marker not in shown, "an attester reads only a form", film.name)
    life.do("legal", f"request withdraw {other} --reason r")


@event
def inspect(life: Life, film: Film) -> None:
    """Opens an inspection, or gives the open one its result."""
    if film.retention.inspection:
        record, item = film.retention.inspection
        if life.do("inspector", f"inspection result #{record} --item {item} --head use=met"):
            film.retention.inspection = None
        return
    item = any_item_of(life, film)
    if done := life.ask("inspector", f"inspection target --item {item} --complaint c --reason r"):
        film.retention.inspection = Inspection(done.json["record"], item)


@event
def look_around(life: Life, film: Film) -> None:
    item, browser = item_of(life, film), life.world.browser("head")
    month = time.strftime("%Y-%m", time.gmtime(time.time() + life.world.days * 86400))
    lines = [f"item show {item}", f"item explain {item}", f"trail item {item}", f"device ledger {life.camera}"]
    lines += ["inbox", "station list", f"report month {month}"]
    if life.world.has_register:
        lines.append("holder list")
    lines += [f"case show {name}" for name in life.cases] + [f"hold show {name}" for name in life.holds]
    lines += [f"{'secret' if it.is_removal else 'disposal'} show {it.name}" for it in life.erasures]
    for line in lines:
        life.do("head", line)
    pages = [f"/items/{item}", f"/device/{life.camera}", "/stations", *(f"/case/{name}" for name in life.cases)]
    pages += [f"/{'removals' if it.is_removal else 'disposals'}/{it.name}" for it in life.erasures]
    if life.world.has_register:
        pages += ["/holders", f"/holders/copies?holder={life.world.stations['b'].holder}"]
    for page in pages:
        require(browser.get_in(life.lang, page).status < 500, "every page renders", page)


# Secrets, and the end of an item


def check_views_have_ended(life: Life, film: Film, rule: str) -> None:
    views = [it for it in life.views if it.film is film]
    life.views = [it for it in life.views if it.film is not film]
    if views:
        time.sleep(RECHECK_SECONDS)
    for _, browser, path in views:
        require(film.marker not in browser.get(path), rule, f"{film.name} at {path}")
        require(not browser.previews(film.item), rule, f"the preview of {film.name}")


def make_secret(life: Life, film: Film, ground: Ground, line: str) -> None:
    was_secret = film.is_secret
    if not life.do("legal", line):
        return
    life.note_secret(film, ground)
    shown, found = (life.ask("auditor", asked) for asked in (f"item show {film.item}", f"item search {film.name}"))
    require(film.name not in shown.out, "a secret's name is hidden", shown.out)
    require(film.item not in found.out, "a secret is not found by its name", found.out)
    if film.secrecy.sent_while_away == life.world.archive_moves:
        film.secrecy.stays_out_of_archive = True
    if not was_secret:
        check_views_have_ended(life, film, "a secret ends open views and downloads")
        check_grants_have_ended(life, film)


def check_grants_have_ended(life: Life, film: Film) -> None:
    for granted in [it for it in life.requests if it.film is film and it.is_approved and it.is_open]:
        state = life.world.look("legal", f"request show {granted.name}")["state"]
        require(state != "approved", "a grant that has ended does not read approved", granted.name)


@event
def restrict(life: Life, film: Film) -> None:
    """A film that has no restriction gets two, so that lifting one must leave the other."""
    item_of(life, film)
    for _ in range(1 if film.is_restricted else 2):
        recordings.restrict(life, film, life.in_turn("personal-information", "non-duty"), any_item_of(life, film))
    life.see()


@event
def lift_a_restriction(life: Life, film: Film) -> None:
    if not film.restrictions:
        restrict(life, film)
    if recordings.lift_one(life, film):
        life.see()
        tagging.match_again(life, film)


@event
def suspect(life: Life, film: Film) -> None:
    line = f"item restrict {any_item_of(life, film)} --kind suspected-secret --reason r"
    make_secret(life, film, Ground.SUSPECTED, line)


@event
def classify(life: Life, film: Film) -> None:
    make_secret(life, film, Ground.CLASSED, f"item classify {any_item_of(life, film)} state-secret --basis b")


@event
def clear_of_suspicion(life: Life, film: Film) -> None:
    item_of(life, film)
    if recordings.clear(life, film):
        film.secrecy.grounds.discard(Ground.SUSPECTED)
        if not film.is_secret:
            film.secrecy.stays_out_of_archive = False
        tagging.match_again(life, film)


@event
def remove(life: Life, film: Film) -> None:
    if not film.is_secret:
        suspect(life, film)
    if erasures.remove(life, film):
        check_views_have_ended(life, film, "a removal ends open views and downloads")
        check_grants_have_ended(life, film)


@event
def dispose(life: Life, film: Film) -> None:
    """Takes the next steps of its disposal."""
    item_of(life, film)
    erasures.dispose(life, film)


@event
def certify(life: Life, _film: Film) -> None:
    for erasure in life.erasures:
        erasures.certify(life, erasure, seconds=5)


@event
def rot(life: Life, film: Film) -> None:
    item = item_of(life, film)
    life.world.tell(life.number, f"damage every shard of {item}")
    life.world.rot(item)
    life.rotted.add(item)
    film.damage.has_rotted, film.damage.last_copies = True, life.copies(film)
    life.do("ops", "cluster scrub start --reason r")

    def is_noticed() -> bool:
        life.see()
        return not film.row or bool(film.row["loss"] or film.row["recovered_record"])

    within(6, is_noticed, pause=2)


@event
def write_off(life: Life, film: Film) -> None:
    signed = [life.do(who, f"loss write-off {item_of(life, film)} --reason r") for who in ("legal", "head")]
    if all(signed):
        film.damage.is_written_off = True


# The world


@world_event
def a_week_passes(world: World) -> None:
    world.pass_days(8)


@world_event
def months_pass(world: World) -> None:
    world.pass_days(200)


@world_event
def the_idle_timeout_is_set(world: World) -> None:
    minutes = 30 + next(world.serial) % 90
    for who, asked in (("head", minutes), ("security", 4), ("security", 121)):
        refused = world.run(who, f"passkey set-idle-timeout {asked} --reason 等保")
        require(not refused, "only security sets the idle timeout, and within its limits", refused.out)
    done = world.must("security", f"passkey set-idle-timeout {minutes} --reason 等保").json
    require(done["idle_minutes"] == minutes and done["record"], "the idle timeout is set, with a record", done)
    shown = world.look("security", "passkey consoles")
    require(shown["idle_minutes"] == minutes, "consoles are told the idle timeout", shown)


@world_event
def a_card_is_renewed(world: World) -> None:
    card = f"ZF9{next(world.serial):05}"
    for who, asked in (("head", card), ("security", "办理中")):
        refused = world.run(who, f"principal set-card legal {asked} --reason 换证")
        require(not refused, "only security gives a card, and only a number", refused.out)
    world.must("security", f"principal set-card legal {card} --reason 换证")
    taken = world.run("security", f"principal set-card head {card} --reason 换证")
    require(not taken, "no two people have one card", taken.out)
    cards = {one["principal"]: one["officer_number"] for one in world.look("security", "principal list")}
    require(cards["legal"] == card, "the register has the new card", cards)


@world_event
def a_line_is_limited_or_freed(world: World) -> None:
    """Repairs and the archive go on under the limit."""
    line = eventually(lambda: world.look("ops", "cluster line"), "each district has a line")[0]
    if line["limited"]:
        world.must("ops", f"cluster line unlimit {line['district']} --reason r")
    else:
        world.must("ops", f"cluster line limit {line['district']} 50mbit --reason r")
    shown = world.look("ops", "cluster line")[0]
    require(shown["limited"] != line["limited"], "a limit comes and goes at once", shown)
    work = world.look("ops", "cluster work")
    require(all(it["state"] == "running" or it["left_ms"] is None for it in work), "halted work has no end", work)


@world_event
def a_voter_is_told_to_give_up_the_catalogue(world: World) -> None:
    voter = world.look("ops", "cluster status")["leader"] or "n1"
    line = f"cluster set-kind storage {voter} --last-in-district"
    require(not world.look("ops", f"{line} --dry-run")["possible"], "a plan tells of the refusal")
    require(not world.run("ops", f"{line} --reason r"), "a voter keeps the catalogue")


@world_event
def a_storage_node_joins_or_crashes(world: World) -> None:
    """It shares a district with a voter, so that the loss of another voter still makes footage narrow."""

    def nodes() -> dict[str, Row]:
        return {node["name"]: node for node in world.look("ops", "cluster status")["nodes"]}

    if world.storage_nodes:
        world.must(None, "dev kill n4 --dir c")
        world.must(None, "dev start n4 --dir c")
    else:
        world.must(None, f"dev add-node --storage --district {nodes()['n3']['district']} --dir c")
        world.storage_nodes.append("n4")
    eventually(lambda: nodes()["n4"]["steward"], "a storage node finds a steward", nodes)


@world_event
def the_span_changes(world: World) -> None:
    """It closes the open volumes, also under uploads that are half done."""
    span = None if world.look("ops", "cluster span")["span"] else 3
    require(world.look(None, "cluster size --cameras 25 --span 3")["nines"], "a span can be planned")
    world.must("ops", f"cluster span set {span or 'all'} --reason r")
    require(not world.run("ops", "cluster span set 0 --reason r"), "no span weakens the durability policy")
    require(world.look("ops", "cluster span")["span"] == span, "the span is the last one that was accepted")


@world_event
def the_voters_keys_move(world: World) -> None:
    """Under devices, or back into files. The nodes then start again, so all that follows needs what the files give."""
    world.tokens = {} if world.tokens else {node: peers.Token(world, f"t{next(world.serial)}") for node in VOTERS}
    for node in VOTERS:
        device = world.tokens[node].unattended if world.tokens else "--none"
        world.must(None, f"node use-device {device} --home c/nodes/{node}")
        world.must(None, f"dev kill {node} --dir c")
        world.must(None, f"dev start {node} --dir c")

    def places() -> set[str]:
        return {node["key_place"] for node in world.look("ops", "cluster status")["nodes"] if node["name"] in VOTERS}

    eventually(lambda: places() == {"device" if world.tokens else "file"}, "status says where the keys are", places)


@world_event
def the_audit_goes_to_the_centre(world: World) -> None:
    world.centre = world.centre or peers.Centre(world)
    records = world.look("auditor", "ledger records --limit 1000000")
    with world.centre.running():
        world.must("auditor", f"event syslog {world.centre.options} --cursor centre.cursor --once")
        sent = world.centre.await_all(len(records))
    require(all(it["act"] == sent[at]["act"] for at, it in enumerate(records)), "the centre has the ledger")
    require(".mp4" not in world.centre.file.read_text().lower(), "the centre learns no name of a file")


@world_event
def a_provider_comes_and_goes(world: World) -> None:
    def states() -> dict[str, str]:
        return {link["principal"]: link["state"] for link in world.look("auditor", "sso list")}

    for who in ("security", "head"):
        world.must(who, f"sso admit http://127.0.0.1:{world.nowhere.getsockname()[1]} --client-id c --name n")
    world.must("security", "sso link recorder=a legal=b")
    world.must("head", "sso confirm")
    world.must("security", "sso unlink legal --reason r")
    require(states() == {"recorder": "linked"}, "two people link an account, and one ends the link", states())
    world.must("head", "sso remove --reason r")
    require(not world.look("head", "sso show")["provider"] and states() == {"recorder": "idle"}, "no link outlasts it")


@world_event
def the_archive_goes_or_returns(world: World) -> None:
    there, away = world.archive.name, "archive.away"
    old, new = (away, there) if world.is_archive_away else (there, away)
    world.tell(None, f"mv {old} {new}")
    (world.folder / old).rename(world.folder / new)
    world.archive_moves += 1


def is_archive_there(world: World) -> bool:
    return not world.is_archive_away and eventually(lambda: world.archive_status()["archived"], "an archive fills")


@world_event
def the_archive_moves(world: World) -> None:
    if is_archive_there(world):
        world.archive = world.archive.rename(world.folder / f"archive{next(world.serial)}")
        world.add_archive()


@world_event
def a_disk_of_the_archive_goes_into_the_safe(world: World) -> None:
    """The restore at the world's end takes this older state."""
    if is_archive_there(world):
        for folder in ("heads", "meta"):
            (world.folder / "safe" / folder).mkdir(parents=True, exist_ok=True)
            for path in list((world.archive / folder).iterdir()):
                with contextlib.suppress(FileNotFoundError):
                    shutil.copy(path, world.folder / "safe" / folder)


@world_event
def a_drill_is_run(world: World) -> None:
    """After the first, one byte of the metadata rots."""
    if not is_archive_there(world):
        return
    name = f"drill{next(world.serial)}.json"
    done = world.run(None, f"archive drill {world.archive} {SHARES} --to {name}")
    require((world.folder / name).exists(), "one bad object stops no restore", done.err[-400:])
    require(not done.json["failed"], "what is called archived comes back", done.out)
    require(done or world.has_rotten_metadata, "the drill of a sound archive passes", done.err[-400:])
    world.must("ops", f"archive record-drill {name}")
    status = world.archive_status()
    require(not status["forks"] and status["drill_passed_at"], "a drill begins no history, and is shown", status)
    if not world.has_rotten_metadata:
        world.has_rotten_metadata = True
        path = max(world.archive.glob("meta/*[0-9a-f]"), key=lambda it: it.stat().st_size)
        lock, data = path.stat().st_mtime, path.read_bytes()
        path.write_bytes(data[:99] + bytes([data[99] ^ 1]) + data[100:])
        os.utime(path, (lock, lock))


@world_event
def a_line_is_cut_or_mended(world: World) -> None:
    station = world.stations["b"]
    station.start(not station.is_online)


@world_event
def a_station_loses_its_disk(world: World) -> None:
    world.stations["a"].replace_disk()


@world_event
def a_station_is_revoked(world: World) -> None:
    """Another takes its place."""
    station = world.stations["b"]
    if not station.is_online:
        station.start(is_online=True)

    def is_listed() -> bool:
        return any(row["station"] == station.identity for row in world.look("custodian", "station list"))

    eventually(is_listed, "a station reports")
    world.must("security", f"principal revoke {station.identity} --reason r")
    stays_listed = is_listed()
    station.found()
    require(stays_listed, "a revoked station stays in the list")


@world_event
def a_spool_fills(world: World) -> None:
    card = world.folder / "long-day"
    (card / "DCIM").mkdir(parents=True)
    stamp = time.strftime("%Y%m%d%H%M%S", time.gmtime(time.time() + 8 * 3600))
    (card / f"DCIM/D1_000001{stamp}_{next(world.serial):04}.MP4").write_bytes(os.urandom(SPOOL_BYTES - 4096))
    world.stations["a"].dock("spare", card)
    shutil.rmtree(card)


@world_event
def a_node_crashes(world: World) -> None:
    node = f"n{next(world.serial) % 3 + 1}"
    world.must(None, f"dev kill {node} --dir c")
    # This lies among the short films until all of them are re-encoded.
    name = f"narrow{next(world.serial)}.mp4"
    (world.folder / name).write_bytes(os.urandom(NARROW_BYTES))
    # The first short clip goes alone, and the others as a batch that must do without the node.
    clips = [f"clip{next(world.serial)}.mp4" for _ in range(3)]
    for clip in clips:
        (world.folder / clip).write_bytes(os.urandom(3000))
    sealed = world.must("station", f"ingest {name} {' '.join(clips)} --device D1 --unit U1").json
    require(len({row["item"] for row in sealed}) == 4, "each file of a batch is an item of its own", sealed)
    world.must(None, f"dev start {node} --dir c")


@world_event
def a_node_is_serviced(world: World) -> None:
    node = f"n{next(world.serial) % 3 + 1}"
    world.must("ops", f"cluster maintenance announce {node} --for 1h --reason r")
    world.must(None, f"dev stop {node} --dir c")
    found = world.run(None, f"doctor --config c/nodes/{node}/node.toml")
    require(not found and "does not run" in found.out, "the doctor finds a stopped node", found.out)
    world.must(None, f"dev start {node} --dir c")
    world.must("ops", f"cluster maintenance end {node} --reason r")


@world_event
def lost_holders_are_given_up(world: World) -> None:
    world.give_up_holders()
