#!/usr/bin/env python3
"""Plays an agency's case system against a trial cluster of the real binary.

    tests/systems/case_system.py path/to/strongroom feed|webhook|sheets|plans|matching

It needs only Python's own library, so signatures and spreadsheets are made independently of the product's code.
"""

import base64
import hmac
import http.client
import http.server
import json
import os
import random
import subprocess
import sys
import tempfile
import threading
import time
import uuid
import zipfile
from datetime import datetime, timedelta, timezone
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "common"))

from trial import CHECKOUT, PATIENCE_SECONDS, Trial, isolated_environment, wait_for

PROFILES = CHECKOUT / "profiles"
BEIJING = timezone(timedelta(hours=8))
HEADINGS = "任务编号,执法人员,执法证号,开始时间,结束时间,执法类型,地点,当事人,执法事项,案号,单位"


def same(found, expected):
    assert found == expected, f"\n   found {found}\nexpected {expected}"


class Agency(Trial):
    """Two nodes and the units U1 and U2."""

    timeout_seconds = 2 * PATIENCE_SECONDS

    def start(self):
        profiles = [word for name in ("dev", "xiamen-chengguan") for word in ("--profile", PROFILES / f"{name}.toml")]
        self.up("--nodes 2 --districts 2 --scheme 1+1 --no-console", *profiles)

    def do(self, who, line):
        return self.run(f"--as {who} {line}")

    def tries(self, who, line, lang="en"):
        return self.attempt(f"--as {who} {line}", lang=lang)

    def refused(self, who, line, words):
        done = self.tries(who, line)
        assert not done and words in done.err, f"{line}: exits {done.code}, {done.err}"

    def serve(self, who, line):
        return self.spawn("--yes", "--output", "json", "--as", who, *line.split(), stdout=subprocess.DEVNULL)

    def call(self, who, method, message, node=0):
        """A call over HTTP and JSON: its status and its answer."""
        answer = self.request(who, "POST", f"/strongroom.{method}", json.dumps(message), node=node)
        return answer.status, json.loads(answer.body)

    def register(self, name, rights):
        self.run(f"pki issue-client {name} --authorities c/pki --to c/identities")
        self.do("security", f"principal register {name} --certificate c/identities/{name}.pem {rights}")
        with self.context.open("a") as context:
            context.write(f'\n[identities."{name}"]\n')
            context.write(f'certificate = "identities/{name}.pem"\nkey = "identities/{name}.key"\n')

    def record(self, camera="D1", start=None, station=("station", "U1")):
        """Uploads five minutes of footage, and returns its item."""
        name = f"{uuid.uuid4().hex[:8]}x.mp4"
        (self.work / name).write_bytes(os.urandom(3000))
        end = start and start + timedelta(minutes=5)
        times = f"--recorded-start {start.isoformat()} --recorded-end {end.isoformat()}" if start else ""
        return self.do(station[0], f"ingest {name} --device {camera} --unit {station[1]} {times}")[0]["item"]

    def let_pass(self, days):
        self.do("ops", f"cluster advance-clock --days {days} --reason r")

    def events(self, who="system"):
        listed = self.do(who, "event list --limit 1000")
        assert listed["caught_up"]
        return listed["events"]


def told(events):
    return [(event["kind"], event["items"], event["cases"], event["subject"]) for event in events]


class Reader:
    """Follows the feed over HTTP from its own cursor, two events at a time, each time at another node."""

    def __init__(self, agency):
        self.agency, self.cursor, self.calls, self.seen = agency, "", 0, []

    def page(self, **asked):
        self.calls += 1
        return self.agency.call("system", "event.v1.EventService/ListEvents", asked, node=self.calls % 2)

    def catch_up(self):
        while True:
            status, page = self.page(after=self.cursor, pageSize=2)
            assert status == 200 and len(page["events"]) <= 2, page
            self.seen += [event["cursor"] for event in page["events"]]
            self.cursor = page["cursor"]
            if page["caughtUp"]:
                return


def feed(agency):
    """Each event comes once, and only to those who may see it."""
    agency.register("station-2", "--role station --unit U2")
    agency.register("system-2", "--role system --unit U2")
    agency.do("custodian", "device add D2 --unit U2 --type bwc")
    reader = Reader(agency)
    reader.catch_up()
    kept, old = agency.record(), agency.record()
    other = agency.record("D2", station=("station-2", "U2"))
    reader.catch_up()
    now = reader.page(fromNow=True)[1]
    same(now["events"], [])

    agency.do("legal", "case open C-1 --unit U1 --title t")
    for _ in range(2):
        agency.do("legal", f"case bind C-1 --item {kept}")
    agency.do("legal", f"hold place H-1 --authority a --reason r --item {kept}")
    agency.do("legal", "hold place H-2 --authority a --reason r --unit U1")
    agency.do("legal", f"hold place H-3 --authority a --reason r --item {other}")
    for hold in ("H-2", "H-3"):
        for who in ("legal", "head"):
            agency.do(who, f"hold release {hold} --reason r")
    reader.catch_up()
    request = agency.do("legal", f"request submit --act copy --item {kept} --reason r")["request"]
    agency.do("approver", f"request approve {request}")

    agency.let_pass(400)
    proposing = f"disposal propose --item {old} --basis b"
    batch = json.loads(wait_for("the end of retention", lambda: agency.tries("archivist", proposing).out))["batch"]
    agency.let_pass(8)
    for who in ("legal", "head"):
        wait_for("an approval", lambda it=who: agency.tries(it, f"disposal approve {batch}"))
    executing = f"disposal execute {batch} --supervisor inspector --supervisor unit-head"
    wait_for("the disposal", lambda: agency.tries("custodian", executing))
    reader.catch_up()

    events = agency.events()
    expected = [
        ("sealed", [kept], [], None),
        ("sealed", [old], [], None),
        ("sealed", [other], [], None),
        ("bound", [kept], ["C-1"], None),
        ("held", [kept], [], "H-1"),
        ("held", [], [], "H-2"),
        ("held", [other], [], "H-3"),
        ("released", [], [], "H-2"),
        ("released", [], [], "H-3"),
        ("approved", [kept], [], request),
        ("disposed", [old], [], batch),
    ]
    same(told(events), expected)
    same(reader.seen, [event["cursor"] for event in events])
    same(agency.do("system", f"event list --after {now['cursor']}")["events"], events[3:])
    same(agency.do("system", f"event list --after {events[4]['cursor']} --limit 2")["events"], events[5:7])
    same(told(agency.events("system-2")), [expected[index] for index in (2, 6, 8)])
    same({event["kind"] for event in agency.events("recorder")}, {"sealed", "bound", "approved"})
    agency.refused("station", "event list", "ROLE_NOT_ALLOWED")

    seq, wall, commitment = reader.cursor.split("-")
    for cursor in ("7", "a-b-c", f"{seq}-{wall}-{'0' * 16}", f"{int(seq) + 10**6}-{wall}-{commitment}"):
        status, refusal = reader.page(after=cursor)
        same((status, refusal["code"]), (400, "invalid_argument"))
    same(reader.page(after=reader.cursor, fromNow=True)[0], 400)


class Receiver(http.server.ThreadingHTTPServer):
    """Answers with the statuses of `script`, then with 204. None keeps the answer back until `release` is set."""

    def __init__(self, script):
        super().__init__(("127.0.0.1", 0), Hook)
        self.script, self.posts, self.release = script, [], threading.Event()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def ids(self):
        return [headers["webhook-id"] for headers, _ in self.posts]


class Hook(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        status = self.server.script.pop(0) if self.server.script else 204
        self.server.posts.append((self.headers, self.rfile.read(int(self.headers["content-length"]))))
        if status is None:
            self.server.release.wait()
            return
        self.send_response(status)
        self.send_header("Location", "/login")
        self.send_header("Content-Length", "0")
        self.end_headers()

    def do_GET(self):
        """A login page, which must not count as the event's acceptance."""
        self.send_response(200)
        self.end_headers()

    def log_message(self, *_):
        pass


def webhook(agency):
    """The forwarder loses nothing when the receiver fails or it is killed, and what it repeats has the same id."""
    key, receiver = os.urandom(32), Receiver([500, 302, 200, None])
    (agency.work / "secret").write_text(f"whsec_{base64.b64encode(key).decode()}\r\n")
    (agency.work / "short").write_text("c2hvcnQ=")
    forward = f"event forward --to http://127.0.0.1:{receiver.server_port}/hook --secret secret --cursor cursor"
    items = [agency.record() for _ in range(3)]
    agency.refused("system", forward.replace("--secret secret", "--secret short"), "24 random bytes")
    agency.refused("system", f"{forward} --once", "HTTP 500")

    forwarder = agency.serve("system", forward)
    wait_for("the second event", lambda: len(receiver.posts) == 4)
    agency.refused("system", f"{forward} --once", "another forwarder")
    forwarder.kill()
    forwarder.wait()
    receiver.release.set()

    forwarder = agency.serve("system", forward)
    items.append(agency.record())
    events = agency.events()
    wait_for("an event that happens later", lambda: len(receiver.posts) == 7)
    wait_for("the cursor", lambda: int((agency.work / "cursor").read_text().split("-")[0]) >= events[-1]["record"])
    forwarder.kill()
    forwarder.wait()
    agency.do("system", f"{forward} --once")
    agency.do("system", f"{forward}-2 --once --from-now")

    same([event["items"] for event in events], [[item] for item in items])
    expected = [events[index] for index in (0, 0, 0, 1, 1, 2, 3)]
    same(receiver.ids(), [event["cursor"] for event in expected])
    same([json.loads(body) for _, body in receiver.posts], expected)
    for headers, body in receiver.posts:
        signed = f"{headers['webhook-id']}.{headers['webhook-timestamp']}.".encode() + body
        same(headers["webhook-signature"], "v1," + base64.b64encode(hmac.digest(key, signed, "sha256")).decode())
        assert abs(int(headers["webhook-timestamp"]) - time.time()) < 600


def write_xlsx(path, rows):
    """Times are stored as Excel stores them: days since 1900, in a cell with the format of a date."""

    def cell(value):
        if isinstance(value, datetime):
            return f'<c s="1"><v>{(value - datetime(1899, 12, 30)) / timedelta(days=1)}</v></c>'
        return f'<c t="inlineStr"><is><t>{value}</t></is></c>'

    space = "http://schemas.openxmlformats.org"
    main, kinds = f'xmlns="{space}/spreadsheetml/2006/main"', f"{space}/officeDocument/2006/relationships"
    link = f'<Relationships xmlns="{space}/package/2006/relationships"><Relationship Id="a" Type="{kinds}/{{}}" '
    link += 'Target="{}"/></Relationships>'
    data = "".join(f'<row r="{number}">{"".join(map(cell, row))}</row>' for number, row in enumerate(rows, 1))
    sheets = '<sheets><sheet name="导出" sheetId="1" r:id="a"/></sheets>'
    parts = {
        "_rels/.rels": link.format("officeDocument", "xl/workbook.xml"),
        "xl/_rels/workbook.xml.rels": link.format("worksheet", "worksheets/sheet1.xml"),
        "xl/workbook.xml": f'<workbook {main} xmlns:r="{kinds}">{sheets}</workbook>',
        "xl/styles.xml": f'<styleSheet {main}><cellXfs><xf numFmtId="0"/><xf numFmtId="22"/></cellXfs></styleSheet>',
        "xl/worksheets/sheet1.xml": f"<worksheet {main}><sheetData>{data}</sheetData></worksheet>",
    }
    with zipfile.ZipFile(path, "w") as book:
        for name, text in parts.items():
            book.writestr(name, text)


def sheets(agency):
    """A sheet is planned before it is entered, means the same in each form, and enters nothing of a bad matter."""
    (agency.work / "people.csv").write_text("姓名,岗位,单位,执法证号\n王芳,recorder,U1,ZF01\n李强,recorder,U1,ZF02\n")
    agency.do("security", "principal import people.csv --apply")
    (agency.work / "more.csv").write_text("姓名,岗位,单位,执法证号\n王芳,recorder,U1,ZF07\n赵敏,recorder,U1,ZF02\n")
    namesake, taken = agency.tries("security", "principal import more.csv").json
    assert "王芳2" in namesake["problem"] and "李强" in taken["problem"], (namesake, taken)

    def line(number, officers="王芳、李强", start="2026/3/2 9:10", end="2026/3/2 9:47", cards="", place="湖滨南路88号"):
        return f"{number},{officers},{cards},{start},{end},巡查,{place},鑫禾餐饮店,占道经营,城罚〔2026〕1号,U1"

    def write(name, *lines):
        (agency.work / name).write_bytes("\r\n".join(["三月执法任务", HEADINGS, *lines, ""]).encode("gbk"))

    def imported(words, code=0, lang="en"):
        done = agency.tries("system", f"matter import {words}", lang=lang)
        assert done.code == code, done.out + done.err
        return done.json

    def plans(words, code=0):
        return [row["plan"] for row in imported(words, code)]

    def is_open(number):
        return bool(agency.tries("legal", f"activity show {number}"))

    write("a.csv", line("M-1"), line("M-2", "王芳", "2026/3/2 14:00", "2026/3/2 14:29:59"))
    same(plans("a.csv"), ["new", "new"])
    assert not is_open("M-1") and agency.do("legal", "case list") == []
    same(plans("a.csv --apply"), ["entered", "entered"])
    shown = agency.do("legal", "activity show M-1")
    same(shown["officers"], [{"name": "王芳", "certificate": "ZF01"}, {"name": "李强", "certificate": "ZF02"}])
    same(plans("a.csv --apply"), ["present", "present"])
    same(agency.do("legal", "activity show M-1")["corrections"], [])

    def cells(number, officer, *times):
        values = line(number, officer).split(",")
        return [*values[:3], *(datetime(2026, 3, 2, *at) for at in times), *values[5:]]

    morning, afternoon = [(9, 10), (9, 47)], [(14, 0), (14, 29, 59)]
    rows = [cells("M-1", "李强", *morning), cells("M-2", "王芳", *afternoon), cells("M-1", "王芳", *morning)]
    write_xlsx(agency.work / "a.xlsx", [HEADINGS.split(","), *rows])
    same(plans("a.xlsx --apply"), ["present", "present"])

    bad = [
        line("B-1", start="2026/3/2"),
        line("B-2", start="3/2/2026 9:10"),
        line("B-3", end="2026/3/2 8:00"),
        line("B-4", "王芳", cards="ZF02"),
        line("B-5", "赵六", cards="ZF09"),
        line("B-6", place="湖滨南路,88号"),
        line("B-7", start="1900-01-01 00:00:00"),
        line("B-8").replace("1号", "1号、2号"),
        line("B-9", "王芳"),
        line("B-9", "李强", end="2026/3/2 11:00"),
    ]
    write("b.csv", line("M-1", place="湖滨南路89号"), *bad)
    same(plans("b.csv", 1), ["changed", *["bad"] * 9])
    rows = imported("b.csv --apply", 1, "zh")
    same([(row["row"], row["plan"]) for row in rows], [("3", "entered"), *((str(it), "bad") for it in range(4, 13))])
    assert "开始时间" in rows[1]["problem"] and "13" in rows[9]["problem"], rows
    assert not any(is_open(f"B-{number}") for number in range(1, 10))
    same(agency.do("legal", "activity show M-1")["place"], "湖滨南路89号")
    agency.refused("legal", "matter import a.csv --apply", "ROLE_NOT_ALLOWED")

    write("c.csv", line("M-3", "王芳、王 芳").replace("城罚〔2026〕1号", "未立案"))
    same(plans("c.csv --apply"), ["entered"])
    same((len(agency.do("legal", "case list")), len(agency.do("system", "activity show M-3")["officers"])), (1, 1))

    drop = agency.work / "drop"
    drop.mkdir()
    write("drop/1.csv", line("W-1"))
    write("drop/2.csv", line("W-2", end=""))
    write("drop/~$1.csv", line("W-3"))
    agency.serve("system", "matter watch drop")
    wait_for("the dropped files", lambda: list(drop.glob("done/*-1.csv")) and list(drop.glob("failed/*-2.csv")))
    same([is_open(f"W-{number}") for number in (1, 2, 3)], [True, False, False])


def plans(agency: Agency) -> None:
    """On random sheets, a run enters and refuses just what its plan said. SEED and ROUNDS give other sheets."""
    dice, met = random.Random(os.environ.get("SEED", "1")), set()
    names = ["王伟", "王伟2", "王 伟", "李强", "赵敏", "孙\u200b悦", "周平", "recorder"]
    cards = ["ZF1", "zf1", "ZF2", "ZF3", "ZF4", "", ""]

    def usually(good: str, *bad: str) -> str:
        return dice.choice(bad) if dice.random() < 0.12 else good

    def unit() -> str:
        return usually(dice.choice(["U1", "U1", "U2"]), "U9")

    def case(turn: int) -> str:
        number = f"{dice.choice('Cc')}{turn}-{dice.randrange(25)}"
        return usually(number, "", "-1", "未绑定", "3.5e+17", "另案", "C\u200b1")

    def matter(turn: int) -> str:
        officer = usually(f"recorder,{usually('R1', 'R2')}", *(f"{name},{card}" for name in names for card in cards))
        times = usually("2026/3/2 23:30,0:40", "9:10,9:47", "1772465400,2026/3/9 1:00", "1850/1/1 9:00,9:30")
        kind = usually("site_inspection", "巡查")
        return f"M-{dice.randrange(300)},{officer},{times},{kind},湖滨南路,甲店,占道经营,{case(turn)},{unit()}"

    def agree(who: str, noun: str, headings: str, lines: list[str]) -> list[dict]:
        (agency.work / "random.csv").write_text("\n".join([headings, *lines]))
        plan, run = (agency.tries(who, f"{noun} import random.csv {flag}") for flag in ("", "--apply"))
        assert plan.out and plan.code == run.code, plan.err + run.err
        rows = plan.json
        for planned, done in zip(rows, run.json, strict=True):
            same(done, planned | ({"plan": "entered"} if planned["plan"] in ("new", "changed") else {}))
            met.add(f"{noun} {planned['plan']} {planned['problem']} {planned.get('note')}")
        return rows

    def cases() -> set[str]:
        return {it["case"] for it in agency.do("legal", "case list")}

    for turn in range(int(os.environ.get("ROUNDS", "2"))):
        people = [f"{name},{usually('recorder', 'security、auditor')},{unit()},{dice.choice(cards)}" for name in names]
        agree("security", "principal", "姓名,岗位,单位,执法证号", dice.sample(people, 6))
        devices = [f"{usually('D', 'd', names[5])}{dice.randrange(30)},bwc,{unit()},{name}" for name in names]
        agree("custodian", "device", "编号,种类,单位,使用人", devices)
        agree("legal", "case", "案号,案由,单位", [f"{case(turn)},占道经营,{unit()}" for _ in range(5)])

        # More matters than one call takes, so that rows of different calls meet.
        before = cases()
        rows = agree("system", "matter", HEADINGS, [matter(turn) for _ in range(120)])
        same(sorted(cases() - before), sorted(row["case"] for row in rows if row["opens_case"]))
        again = agency.tries("system", "matter import random.csv").json
        for planned, stored in zip(rows, again, strict=True):
            if planned["plan"] != "bad":
                # A matter that is present is shown as the cluster has stored it.
                same(stored, planned | {"plan": "present", "opens_case": False, "note": stored["note"]})
    for words in ("another unit", "cannot move", "name is shared", "not issued", "U+200B", "matter changed"):
        assert any(words in outcome for outcome in met), f"no sheet came to: {words}"


def matching(agency):
    """Recordings meet their matters in either order, by holder and corrected time, or wait for the officer."""
    agency.register("wang", "--role recorder --unit U1")
    agency.do("custodian", "device add D2 --unit U1 --type bwc")
    for camera, officer in (("D1", "recorder"), ("D2", "wang")):
        agency.do("custodian", f"device issue {camera} --to {officer}")
        agency.do(officer, f"device accept {camera}")
    first_hour = datetime.now(BEIJING).replace(microsecond=0)
    agency.let_pass(1)
    # D1 is two hours fast. Nobody has measured the clock of D2.
    agency.do("station", f"device dock-check D1 --offset-ms {2 * 3600_000} --un-ingested 3")

    def at(hours):
        return first_hour + timedelta(hours=hours)

    def matter(number, start, end, officer="recorder"):
        times = {"startUnixMs": int(at(start).timestamp() * 1000), "endUnixMs": int(at(end).timestamp() * 1000)}
        about = {"kind": "巡查", "place": "湖滨南路", "party": "鑫禾餐饮店", "title": f"事项{number}"}
        names = {"activityId": f"M-{number}", "caseId": f"C-{number}", "unitId": "U1"}
        officers = [{"name": officer, "certificate": "ZF01"}]
        return {**names, **times, **about, "officers": officers, "labels": {f"source-{number}": "12345"}}

    def post(*matters, complete=True):
        message = {"idempotencyKey": str(uuid.uuid4()), "matters": matters, "complete": complete}
        return agency.call("system", "matter.v1.MatterService/PostMatters", message)

    def tags(item):
        shown = agency.do("legal", f"item show {item}")
        cases = [case for event in agency.events() if item in event["items"] for case in event["cases"]]
        return shown["activities"], {name: value for name, value in shown["labels"].items() if value}, cases

    def of_matter(number):
        return [f"M-{number}"], {"content": f"事项{number}", f"source-{number}": "12345"}, [f"C-{number}"]

    def doubts(who):
        return {doubt["item"]: doubt["why"] for doubt in agency.do(who, "matter doubts")}

    status, refusal = post(matter(1, 1, 2), matter(2, 4, 3))
    assert status == 400 and "M-2" in refusal["message"], refusal
    agency.refused("legal", "activity show M-1", "NOT_FOUND")
    in_seconds = {name: matter(1, 1, 2)[name] // 1000 for name in ("startUnixMs", "endUnixMs")}
    for mistake in (in_seconds, {"caseId": "无"}):
        same(post(matter(1, 1, 2) | mistake)[0], 400)

    # By its own clock, the earlier recording lies in the later matter.
    earlier = agency.record("D1", at(1.5 + 2))
    same(post(matter(1, 1, 2), matter(2, 3, 4)), (200, {"changed": 2, "warnings": [], "warningsTyped": []}))
    later = agency.record("D1", at(3.5 + 2))
    for number, item in ((1, earlier), (2, later)):
        same(tags(item), of_matter(number))
        history = agency.do("auditor", f"item history {item}")
        steps = {(it["act"], it["actor"]) for it in history if it["act"].startswith(("activity", "item.label", "case"))}
        same(steps, {(act, "system") for act in ("activity.attach", "item.label", "case.bind")})
    same(post(matter(1, 1, 2)), (200, {"changed": 0, "warnings": [], "warningsTyped": []}))

    # A case waits until no overlapping matter can follow.
    between = agency.record("D1", at(6.5 + 2))
    post(matter(3, 6, 7), complete=False)
    same(tags(between), (*of_matter(3)[:2], []))
    unmeasured = agency.record("D2", at(1.5))
    post(matter(4, 6.25, 8), matter(5, 1, 2, "wang"))
    same(tags(between)[2], [])
    same(doubts("custodian"), {between: "overlap", unmeasured: "clock"})
    same(doubts("wang"), {unmeasured: "clock"})
    assert "confirm-matches" in json.dumps(agency.do("wang", "inbox"))
    agency.refused("wang", f"matter answer {between} --activity M-4", "WRONG_STATE")
    agency.refused("system", f"matter answer {between} --activity M-4", "ROLE_NOT_ALLOWED")
    agency.refused("recorder", f"matter answer {between} --activity M-1", "M-3, M-4")
    agency.do("recorder", f"matter answer {between} --activity M-4")
    agency.do("wang", f"matter answer {unmeasured} --none")
    post(matter(5, 1, 2.5, "wang"))
    same((tags(between), tags(unmeasured), doubts("custodian")), (of_matter(4), ([], {}, []), {}))

    waiting = agency.record("D1", at(10.5 + 2))
    post(matter(6, 10, 11), complete=False)
    agency.let_pass(2)
    wait_for("the binding after a day", lambda: tags(waiting)[2] == ["C-6"])

    correction = agency.do("legal", f"correction propose binding C-6 {waiting} --reason r")["correction"]
    agency.do("head", f"correction approve {correction}")
    same(told(agency.events()[-1:]), [("binding-corrected", [waiting], ["C-6"], correction)])

    cases = {7: "城罚?2026?7号", 8: "C-8", 9: "2026-03-01"}
    status, answer = post(*(matter(it, 2 * it, 2 * it + 1) | {"caseId": case} for it, case in cases.items()))
    same((status, answer["changed"]), (200, 3))
    garbled, converted = answer["warnings"]
    assert "M-7" in garbled and "encoding" in garbled and "M-9" in converted and "a date" in converted, answer


def main():
    plays = {play.__name__: play for play in (feed, webhook, sheets, plans, matching)}
    if len(sys.argv) != 3 or sys.argv[2] not in plays:
        sys.exit(__doc__)
    with tempfile.TemporaryDirectory() as folder:
        work = Path(folder)
        with Agency(sys.argv[1], work, "c", isolated_environment(work)) as agency:
            agency.start()
            plays[sys.argv[2]](agency)


if __name__ == "__main__":
    main()
