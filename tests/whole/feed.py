"""The feed of events, as a system reads it from the cursor that it keeps, and what each role may find in it."""

import base64
import hmac
import http.client
import http.server
import itertools
import json
import os
import threading
from collections import Counter
from collections.abc import Sequence
from typing import Any, NamedTuple

from model import Life, Told
from world import Row, World, eventually, require

# Roles that see only some kinds. The legal office and a system see all.
KINDS_OF_ROLES = {"recorder": {"sealed", "bound", "approved"}, "secrecy": {"sealed", "disposed", "removed"}}
# Each record of these acts is an event.
KINDS_OF_ACTS = {
    "item.seal": "sealed",
    "hold.place": "held",
    "item.lose": "lost",
    "item.recover": "recovered",
    "disposal.execute": "disposed",
    "secret.execute": "removed",
    "cluster.restore": "restored",
}


class Event(NamedTuple):
    """One event of the feed, by whichever way it was read."""

    record: int
    kind: str
    subject: str
    items: list[str]
    cases: list[str]
    cursor: str


class Feed:
    """A reader that goes on from one cursor, by each way in turn."""

    def __init__(self, world: World) -> None:
        self.world, self.cursor = world, ""
        self.events: list[Event] = []
        self.ways = itertools.cycle([listed, forwarded, over_http])

    def read(self) -> list[Event]:
        events, self.cursor = next(self.ways)(self.world, self.cursor)
        self.events += events
        return events

    def check(self) -> None:
        whole, _ = listed(self.world)
        self.read()
        require_same("a reader that keeps its cursor gets each event once", self.events[: len(whole)], whole)
        records = [it.record for it in self.events]
        require(records == sorted(set(records)), "events come in the order of their records")
        for it in whole:
            require(it.kind != "removed" or not (it.subject or it.cases), "an event of a removal has only items", it)
        for role, kinds in KINDS_OF_ROLES.items():
            seen = [it for it in listed(self.world, who=role)[0] if it.record <= whole[-1].record]
            # These roles do not read corrections, so they hear neither of one nor of its withdrawal, which is `bound`.
            wanted = [it for it in whole if it.kind in kinds and not it.subject.startswith("COR-")]
            require_same("a role gets the events that it may see", seen, wanted)
        # The names of holds are known in the whole agency.
        told = [it for it in listed(self.world, who="outsider")[0] if it.items or it.cases]
        require(not told, "no event tells of another unit's items or cases", told[:3])
        require(not self.world.run("ops", "event list"), "an operator gets no events")

    def check_life(self, life: Life) -> None:
        members = {it.item for film in life.films for it in film.members}
        for item, wanted in life.histories.items():
            own = [it for it in self.events if item in it.items]
            told = [Told(it.kind, " ".join(it.cases) or it.subject) for it in own]
            told = [it for it in told if it.kind not in ("approved", "lost", "recovered")]
            # The model does not follow the matters of logs and duplicates.
            told = [it for it in told if it.kind != "bound" or item not in members]
            require_same("the feed tells an item's life, once and in order", told, wanted)
            # A loss may be mended before the model has seen it.
            losses = [it.kind for it in own if it.kind in ("lost", "recovered")]
            in_turn = losses == (["lost", "recovered"] * len(losses))[: len(losses)]
            must_tell, may_tell = item in life.seen_lost, item in life.seen_lost or item in life.rotted
            is_right = may_tell if losses else not must_tell
            require(in_turn and is_right, "the feed tells each loss, and no other", f"{item}: {losses}")
        for request in life.requests:
            granted = [it.items for it in self.events if it.subject == request.name]
            require_same("the feed tells each grant once", granted, [[request.item]] if request.is_approved else [])
        for name, history in life.hold_histories.items():
            kinds = [it.kind for it in self.events if it.subject == name]
            require_same("the feed tells each hold and its release once", kinds, history)

    def check_restored(self, records: list[Row], has_lost_history: bool) -> None:
        """The cursor is from before the fire, and `records` are the new cluster's."""
        world, before = self.world, list(self.events)
        whole, _ = listed(world)
        since, kinds = self.read(), [it.kind for it in whole]
        require(kinds.count("restored") == 1, "the feed tells of a restore", Counter(kinds))
        kept = min(kinds.index("restored"), len(before))
        require_same("a restore changes no event that it keeps", whole[:kept], before[:kept])
        is_complete = any(it.subject == "last" for it in whole[:kept])
        require(is_complete != has_lost_history, "a restore keeps the events of its state, and no later ones")
        require_same("a cursor outlives a restore", since[: len(whole) - kept], whole[kept:])
        is_new = {it.cursor for it in before}.isdisjoint(it.cursor for it in since)
        require(is_new, "no cursor is given twice")
        done = [it for it in records if it["result"] == "done" and it["act"] in KINDS_OF_ACTS]
        # The order to execute a series disposes of nothing. Each of its batches has a record of its own.
        done = [it for it in done if it["seq"] != world.series_order or has_lost_history]
        told = [(it.record, it.kind) for it in whole if it.kind in KINDS_OF_ACTS.values()]
        told = [it for it in told if it[0] <= records[-1]["seq"]]
        require_same("the feed agrees with the ledger", told, [(it["seq"], KINDS_OF_ACTS[it["act"]]) for it in done])
        self.check_merger(whole)

    def check_merger(self, whole: list[Event]) -> None:
        world = self.world
        units = " ".join(it["unit"] for it in world.look("security", "unit list") if it["unit"] != "U2")
        merger = world.must("security", f"unit merge {units} --into U2 --basis b").json["record"]
        world.must("head", f"unit approve {merger}")
        world.pass_days(8)
        eventually(lambda: not world.look("legal", "unit waiting"), "a merger takes effect")
        inherited = listed(world, who="outsider")[0][: len(whole)]
        require_same("a unit gets the events of one that it has succeeded", inherited, whole)


def require_same(rule: str, told: Sequence[object], wanted: Sequence[object]) -> None:
    for at, (one, other) in enumerate(itertools.zip_longest(told, wanted)):
        require(one == other, rule, f"{one} is told, and {other} has happened, after {wanted[max(at - 3, 0) : at]}")


def event_of(row: Row) -> Event:
    return Event(row["record"], row["kind"], row["subject"] or "", row["items"], row["cases"], row["cursor"])


def listed(world: World, after: str = "", who: str = "system") -> tuple[list[Event], str]:
    page = world.look(who, "event list --limit 1000000" + (f" --after {after}" if after else ""))
    require(page["caught_up"], "a list of events ends at the present")
    return [event_of(row) for row in page["events"]], page["cursor"]


def forwarded(world: World, after: str) -> tuple[list[Event], str]:
    """The receiver fails once, at the second event."""
    key, posts, accepted = os.urandom(32), [], []

    class Receiver(http.server.BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            body = self.rfile.read(int(self.headers["content-length"]))
            posts.append((self.headers, body))
            if len(posts) == 2:
                self.send_response(503)
            else:
                accepted.append(body)
                self.send_response(204)
            self.end_headers()

        def log_message(self, *_: object) -> None:
            pass

    (world.folder / "hook.secret").write_bytes(base64.b64encode(key))
    (world.folder / "hook.cursor").write_text(after)
    with http.server.HTTPServer(("127.0.0.1", 0), Receiver) as server:
        threading.Thread(target=server.serve_forever, args=[0.02], daemon=True).start()
        line = f"event forward --to http://127.0.0.1:{server.server_port} --secret hook.secret --cursor hook.cursor"
        try:
            if not world.run("system", f"{line} --once"):
                world.must("system", f"{line} --once")
        finally:
            server.shutdown()
    for headers, body in posts:
        signed = f"{headers['webhook-id']}.{headers['webhook-timestamp']}.".encode() + body
        signature = base64.b64encode(hmac.digest(key, signed, "sha256")).decode()
        require(headers["webhook-signature"] == f"v1,{signature}", "a posted event is signed", body)
    return [event_of(json.loads(body)) for body in accepted], (world.folder / "hook.cursor").read_text().strip()


def over_http(world: World, after: str) -> tuple[list[Event], str]:
    """In small pages, each from another node."""
    nodes, events = itertools.cycle(range(len(world.trial.endpoints))), []

    def ask() -> Any:
        path, body = "/strongroom.event.v1.EventService/ListEvents", json.dumps({"after": after, "pageSize": 7})
        answer = world.trial.request("system", "POST", path, body, node=next(nodes))
        require(answer.status in (200, 503), "the feed is served as JSON", answer.body)
        return json.loads(answer.body) if answer.status == 200 else None

    while True:
        page = eventually(ask, "the feed is served as JSON")
        for row in page.get("events", []):
            items = [base64.b64decode(it).hex() for it in row.get("itemIds", [])]
            about = (row.get("subject", ""), items, row.get("caseIds", []))
            events.append(Event(int(row["recordSeq"]), row["kind"], *about, row["cursor"]))
        after = page["cursor"]
        if page.get("caughtUp"):
            return events, after
