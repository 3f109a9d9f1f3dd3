#!/usr/bin/env python3
"""One officer's morning and what the office makes of it, under a regulation's profile. Forms are printed at each
stage, and their cells and the month's figures are held against what really happened.

    tests/whole/papers.py BINARY PROFILE [FOLDER]     with a folder, the PDFs are made and kept there
"""

import contextlib
import hashlib
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
import tomllib
from collections import Counter
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "common"))

from cells import CASE, COLLEAGUE, COURT, GONE, KEEPER, OFFICER, Item, Story, during
from cells import at as shown
from trial import CHECKOUT
from world import Broken, World, eventually, require

CAST = {OFFICER: "recorder --unit U1", KEEPER: "custodian --unit U1", "孙悦": "legal", "周立": "unit-head --unit U1"}
CAST |= {"钱江": "head", "吴海": "archivist", "郑洁": "inspector"}
TYPED = {"receiving_org": COURT, "applicant_unit": "U1"}
BY_ROLE = {rights.split()[0]: name for name, rights in CAST.items()}
# What papers may have in Latin letters: digests, numbers, endings, formats, and the command that a court types.
LATIN = r"[0-9a-f]{8,}|[A-Z]{1,4}-?\d[\w.-]*|\.(mp4|avi|pdf|png|vtt|srt|html|certificate)\b|strongroom verify"
LATIN += r"|\b(SHA-256|[KMG]i?B|MP4|AVI|PDF|PNG|SRT)\b"
SETTLED = """[acts.{act}]
requesters = ["legal"]
approvers = "head"
executors = ["custodian"]
valid-days = 30
uses = 1
interpreted = true
"""


def at(seconds, form="%Y-%m-%dT%H:%M:%S"):
    return shown(seconds, form)


class Watched(World):
    """Notes when each command ran."""

    def __init__(self, binary, folder):
        super().__init__(binary, folder, [])
        self.story = Story()

    def run(self, who, line, *more, **named):
        began = time.time()
        done = super().run(who, line, *more, **named)
        self.last = (began + self.days * 86400, time.time() + self.days * 86400)
        if done:
            command = " ".join(line.split()[:2])
            self.story.ran |= {command: self.last, f"here {command}": (began, time.time())}
        return done

    def view(self, who: str, request: str, item: str) -> None:
        """The command prints an address once the view is recorded, and serves it until it is ended."""
        words = ["--context", f"c/{who}.toml", "--as", who, "view", request, item]
        with self.trial.spawn(*words, stdout=subprocess.PIPE) as viewing:
            address = viewing.stdout.read(1)
            viewing.kill()
        require(address, "an approver may view a masked copy", who)


class Office:
    def __init__(self, world, profile, kept):
        self.world, self.kept, self.must = world, kept, world.must
        text = (CHECKOUT / f"profiles/{profile}.toml").read_text()
        # Where a regulation names no approver or no retention, its agency settles that first.
        for act in ("copy", "transfer"):
            text = re.sub(rf"\[acts\.{act}\]\nunspecified = true\n(note = .*\n)?", SETTLED.format(act=act), text)
        text = text.replace("[floor]\nunspecified = true", "[floor]\nmonths = 6\ninterpreted = true")
        (world.folder / "profile.toml").write_text(text)
        self.profile, self.began = tomllib.loads(text), 0
        self.story, self.counts = world.story, Counter()
        self.story.note(agency=self.profile["agency"])

    def start(self):
        # The story is of one day.
        if (to_midnight := -(time.time() + 8 * 3600) % 86400) < 240:
            time.sleep(to_midnight)
        self.must(None, "dev up --dir c --nodes 3 --scheme 1+2 --no-console --profile profile.toml")
        for name, rights in CAST.items():
            self.world.add_principal(name, f"--role {rights}")
        self.world.add_principal("采集站", "--role station --unit U1")

    def film(self, name, options):
        line = f"ffmpeg -v error -f lavfi -i testsrc=s=96x64:r=5:d=4 {options} {name}"
        subprocess.run(line.split(), cwd=self.world.folder, check=True)
        return hashlib.sha256((self.world.folder / name).read_bytes()).hexdigest()

    def sealed(self, item, file, start, content="", method=""):
        """Notes the item that the last command has sealed."""
        path = self.world.folder / file
        facts = (hashlib.sha256(path.read_bytes()).hexdigest(), path.stat().st_size, start, during(*self.world.last))
        self.story.items.append(Item(item, path.name, *facts, content or f"{path.name}（{method}）", method))
        return item

    def grant(self, act, what):
        """Has a request approved. Returns it, and who hands it out."""
        rule = self.profile["acts"][act]
        rule = rule[0] if isinstance(rule, list) else rule
        line = f"request submit --act {act} {what} --reason 举证"
        line += f" --field purpose={rule['purpose']['code']}" if "purpose" in rule else ""
        if act == "transfer":
            line += f" --field recipient={COURT} --field recipient_kind=court --field letter_no=9号"
        asker = BY_ROLE["unit-head" if "legal" in str(rule["approvers"]) else "legal"]
        made = self.filled(asker, line).json
        name = (made[0] if "--case" in what else made)["request"]
        approvers, who, began = [], BY_ROLE[rule["executors"][0]], time.time()
        self.counts.update([("requests", asker, act), ("handed-out", who, act)])
        for approver in map(BY_ROLE.get, ("legal", "unit-head", "head")):
            done = self.world.run(approver, f"request approve {name}")
            if unseen := re.search(rf"strongroom view {name} (\w+)", done.err):
                self.world.view(approver, name, unseen[1])
                self.counts.update([("refusals", approver, "WRONG_STATE"), ("views", approver, "")])
                done = self.world.run(approver, f"request approve {name}")
            if done:
                approvers.append(approver)
            else:
                self.counts["refusals", approver, re.search(r"why: (\w+)", done.err)[1]] += 1
        self.story.note(request=name, asker=asker, hands_out=who, approvers="、".join(approvers))
        self.story.facts |= {"approver": "|".join(approvers), "approved": during(began, time.time())}
        return name, who

    def filled(self, who, line):
        """Runs a command, and types whatever fields it asks for."""
        for _ in range(8):
            done = self.world.run(who, line)
            asked = re.findall(r"(?:--field|[^\x00-\x7f]|`:|,) ([a-z_]{3,})(?=[=；,.\n])", done.err)
            asked = {name for name in asked if f" {name}=" not in line}
            if done or "FIELD_MISSING" not in done.err or not asked:
                break
            line += "".join(f" --field {name}={TYPED.get(name, '手填')}" for name in sorted(asked))
        require(done, "what nothing forbids is done", f"{line}: {done.err[-600:]}")
        return done

    def form(self, stage, line):
        """The cells of a form: its fields, and its rows."""
        folder = self.world.folder / f"forms{next(self.world.serial)}"
        self.must("孙悦", f"form fill {line} --draft --to {folder}" + ("" if self.kept else " --no-pdf"))
        for pdf in folder.glob("*.pdf"):
            shutil.copy(pdf, self.kept / f"{stage}-{line.split()[0]}.pdf")
        return read(next(folder.glob("*.json")), self.story)

    def figures(self):
        rows = self.world.look("钱江", f"report month {at(self.began, '%Y-%m')} --unit U1 --people")
        return {(it["figure"], it["person"], it["detail"]): it["count"] for it in rows}


def read(path, story):
    form = json.loads(path.read_text())
    fields = {it["name"]: it["cell"]["text"] for it in form["fields"]}
    rows = [{name: cell["text"] for name, cell in row.items()} for row in form["rows"]]
    texts = [form["title"], *form["notes"], *form["signers"], *(it["words"] for it in form["fields"] + form["columns"])]
    for text in [*texts, *fields.values(), *(text for row in rows for text in row.values())]:
        word = re.search(r"[A-Za-z_]{2,}", re.sub(LATIN, "", text))
        require(not word and "desk" not in text, "a paper has no English word or internal name", f"{path.name}: {text}")
    story.check(form["kind"], fields, rows)
    return fields, rows


def first_of(choices):
    return choices[0]["code"], choices[0]["words"]


def probed(path):
    words = ["ffprobe", "-v", "error", "-show_streams", "-show_format", "-of", "json", path]
    return json.loads(subprocess.run(words, capture_output=True, check=True).stdout)


def expect(rule, cells, **wanted):
    for name, text in wanted.items():
        require(text in cells.get(name, ""), rule, f"{name}: {cells.get(name)!r} lacks {text!r}")


def in_the_field(office):
    """Ten seconds of a visit of half a minute are recorded, in two formats. A third film has no visit."""
    must, profile = office.must, office.profile
    must(KEEPER, "device add DSJ-7 --unit U1 --type bwc --model 警翼")
    must(KEEPER, f"device issue DSJ-7 --to {OFFICER} --accessories 充电座")
    must(OFFICER, "device accept DSJ-7")
    office.began = began = int(time.time()) + 1
    films = {"现场.mp4": "-pix_fmt yuv420p", "询问.avi": "-c:v mpeg4", "巡查.mp4": "-pix_fmt yuv420p -vf hflip"}
    digests, items = [office.film(*film) for film in films.items()], []
    time.sleep(max(0, began + 21 - time.time()))
    for name, start in zip(films, (0, 4, 16), strict=True):
        line = f"ingest {name} --device DSJ-7 --unit U1 --recorded-start {at(began + start)}"
        item = must("采集站", line).json[0]["item"]
        items.append(office.sealed(item, name, began + start, "检查" if start < 9 else "巡查"))
    kind, words = first_of(profile.get("activities", {}).get("kinds", [{"code": "巡查", "words": "巡查"}]))
    # These two regulations word their first kind of visit as a clause, which names no recording.
    is_clause = profile["name"] in ("qidong-chengguan", "xiamen-chengguan")
    office.story.note(record_item="检查" if is_clause else words)
    office.story.note(began=shown(began), broke_off=shown(began + 8), ended=shown(began + 20))
    office.story.note(month=at(began, "%Y-%m"), day=at(began, "%Y-%m-%d"), first=items[0])
    # A visit counts for its first officer, and each recording for whoever had the camera.
    office.counts.update((figure, COLLEAGUE, "") for figure in ("activities", "recorded"))
    office.counts.update((figure, OFFICER, "") for figure in ("unassigned", "interruptions", *["on-time"] * 3))
    officers = f"--officer {COLLEAGUE}:002 --officer {OFFICER}:001"
    office.visit = f"--unit U1 --kind {kind} {officers} --place 人民路 --party 商行 --matter 占道经营"
    must(OFFICER, f"activity open A-1 {office.visit} --started {at(began)}")
    for item in items[:2]:
        must(OFFICER, f"activity attach A-1 {item}")
    must(OFFICER, f"activity end A-1 --at {at(began + 20)}")
    must(OFFICER, "item label --activity A-1 content=检查 party=商行 inspect_content=检查")
    must(OFFICER, f"item label {items[2]} content=巡查 party=无 inspect_content=巡查")
    (office.world.folder / "说明.pdf").write_bytes(b"%PDF-1.4 " + os.urandom(99))
    paper = must(OFFICER, "ingest 说明.pdf --device desk --unit U1").json[0]["item"]
    cause, words = first_of(profile["interruption"]["causes"])
    names_keeper = "kept-by" in profile["interruption"]
    office.story.note(cause=words, paper=paper, kept_by=KEEPER if names_keeper else "")
    gap = f"--from {at(began + 8)} --to {at(began + 20)} --cause {cause} --text 死机 --statement {paper}"
    if names_keeper:
        gap += f" --kept-by {KEEPER}"
    must(OFFICER, f"activity interruption A-1 {gap} --reported-to 周立")
    must("孙悦", f"case open {CASE} --unit U1 --title 占道经营案")
    must("孙悦", f"case bind {CASE} --item {items[0]} --item {items[1]}")
    must("孙悦", f"item label {items[0]} review.remark=内部意见")
    return items, digests


def of_the_visit(office):
    office.must(KEEPER, "device dock-check DSJ-7 --offset-ms 0 --un-ingested 0 --battery 80 --against 授时服务器")
    forms = {f"matters-list {CASE}": 2, f"review-sheet {CASE}": 2, "interruption-record A-1": 1}
    forms |= {f"archive-entry U1 --month {at(office.began, '%Y-%m')}": 3, "device-ledger DSJ-7": 4}
    for line, count in forms.items():
        require(len(office.form("original", line)[1]) == count, "a form has all its rows", line)


def derive(office, item):
    """A clip, a still, a masked copy and a transcript of the first film."""
    name, who = office.grant("copy", f"--item {item}")
    line = f"package make {name} --to internal --field case_no={CASE} --field applicant=孙悦"
    made = office.filled(who, line).json["packages"][0]
    require(not made["beside"], "an internal copy has no letter", made["beside"])
    [film] = (office.world.folder / made["folder"] / "data/originals").iterdir()
    source = f"{shutil.copy(film, office.world.folder / '原件.mp4')} --request {name} --to made"
    works = {"剪辑片段": "clip --start 0 --end 2", "截图": "stills --at 1"}
    for method, work in (works | {"遮挡处理件": "masked --box 0@9,9,50,50␣3@9,9,50,50"}).items():
        [made] = office.must(who, f"derive {work} {source}").json
        offset_seconds = 1 if method == "截图" else 0
        masked = office.sealed(made["item"], made["file"], office.began + offset_seconds, method=method)
    office.story.note(masked=Path(made["file"]).name)
    if "requesters" in office.profile["acts"]["publish"]:
        line = f"request submit --act publish --item {masked} --reason 普法 --field recipient_kind=society"
        request = office.filled("孙悦", line).json["request"]
        office.counts["requests", "孙悦", "publish"] += 1
        office.form("masked", f"publish-approval {request}")
        office.must("孙悦", f"request withdraw {request} --reason 不发")
    secret = office.must(who, f"derive stills --at 3 {source}").json[0]["item"]
    record = office.must("孙悦", f"item restrict {secret} --kind suspected-secret --reason 疑似").json["record"]
    # The suspicion closes the film too. This leaves it on the still alone.
    office.must("孙悦", f"item unrestrict {item} --record {record} --reason 原件不涉密")
    (office.world.folder / "对话.srt").write_text("1\n00:00:01,000 --> 00:00:02,000\n<i>不是我的</i>\n", encoding="gbk")
    line = f"derive import 对话.srt --from {item} --request {name} --method transcript --tool 记事本"
    words = office.sealed(office.must(who, line).json[0]["item"], "对话.srt", office.began, method="文字记录")
    require(office.form("transcript", f"transcript {words}=对话.srt")[1], "a form has all its rows")


def to_the_court(office, digests):
    name, who = office.grant("transfer", f"--case {CASE}")
    line = f"package make {name} --to court --field case_no={CASE} --field applicant=本局孙悦 --field compared=一致"
    made = office.filled(who, line).json["packages"][0]
    bag = office.world.folder / made["folder"]
    office.must(None, f"verify {bag}")
    office.story.note(digest=made["digest"])
    if office.kept:
        shutil.copytree(bag.parent, office.kept / "court", dirs_exist_ok=True)
    forms = {json.loads(path.read_text())["kind"]: read(path, office.story) for path in bag.glob("data/forms/*.json")}
    note, rows = forms["production-note"]
    natures = sorted(re.sub("，源自.*", "", row["nature"]) for row in rows)
    wanted = ["原始记录"] * 2 + [f"派生资料（{it}）" for it in ("剪辑片段", "截图", "文字记录", "遮挡处理件")]
    require(natures == sorted(wanted), "a whole case brings what was derived", natures)
    require([row["nature"] for row in rows[:2]] == wanted[:2], "recordings are numbered as in their case", rows)
    for row in rows:
        if row["nature"] == "原始记录":
            require(row["sha256"] in digests, "a digest is that of the file", row)
        else:
            told = re.search(f"第 {row['seq']} 项系.*不是原始记录：由原始记录.*{digests[0]}", note["production_method"])
            require(told, "a note says how each derived item was made", note["production_method"])
    [clip] = (office.world.folder / "made").glob("原件.*-*.mp4")
    end = re.search(r"00:00:00 至 00:00:(\d\d)", note["production_method"])
    require(end and abs(int(end[1]) - float(probed(clip)["format"]["duration"])) < 1, "a note gives the span", note)
    expect("a note counts the masks", note, production_method="遮挡 1 处", compared="与原始记录不相同")
    require(len(forms["transfer-register"][1]) == 1, "a form has all its rows")
    texts = "".join(path.read_text() for path in bag.rglob("*.json"))
    require("内部意见" not in texts, "the legal office's verdicts stay in the agency")
    require("播放用副本" in texts, "a note names the copies for viewing")
    [copy] = (bag / "data/playable").iterdir()
    require(probed(copy)["streams"][0]["codec_name"] == "h264", "what browsers cannot play has a copy that they can")
    return name


def of_the_request(office, stage, name):
    kinds = ("production-note", "extraction-list", "disc-record", "retrieval-slip", "matters-list", "transfer-letter")
    kinds += ("disc-label", "review-sheet")
    for kind in kinds:
        office.form(stage, f"{kind} {name}")


def inspect(office, item):
    if "inspection" not in office.profile:
        return
    who = BY_ROLE[office.profile["inspection"]["by"][0]]
    record = office.must(who, f"inspection target --item {item} --complaint 12345 --reason 投诉").json["record"]
    first, *others = [it["code"] for it in office.profile["inspection"]["heads"]]
    heads = f"--head {first}=not␣met" + "".join(f" --head {code}=met" for code in others)
    office.must(who, f"inspection result #{record} --item {item} {heads} --problem 未告知")
    office.counts["not-met", OFFICER, first] += 1
    found = [
        f"{it['words']}：{'不符合' if it['code'] == first else '符合'}" for it in office.profile["inspection"]["heads"]
    ]
    office.story.note(inspector=who, results="\n".join(found))
    office.form("original", f"inspection-sheet #{record}")


def of_other_matters(office, item):
    must = office.must
    must(OFFICER, "device report-fault DSJ-7 --fault 镜头破损 --reported-to 周立")
    require(office.form("original", "fault-register DSJ-7")[1], "a form has all its rows")
    must("孙悦", f"hold place 复议 --authority 市司法局 --document 3号 --reason 申请复议 --item {item}")
    office.form("original", "hold-order 复议")
    viewers = [row["viewer"] for row in office.form("original", "view-register U1")[1]]
    require(viewers == [who for figure, who, _ in office.counts if figure == "views"], "a copy is no view", viewers)
    if exemption := office.profile["exemption"].get("reasons"):
        must(OFFICER, f"activity open A-2 {office.visit}")
        line = f"activity exempt A-2 --cause {exemption[0]['code']} --text 暗访 --legal-basis 第十六条"
        has_consent = "consent" in office.profile["exemption"]
        must(OFFICER, line + (" --consented-by 周立 --office on_scene" if has_consent else " --reported-to 周立"))
        office.story.note(exemption=exemption[0]["words"], reported_to="" if has_consent else "周立")
        office.story.note(consented_by="周立" if has_consent else "—")
        office.story.facts["consent_office"] = "现场负责人" if has_consent else "办案部门负责人"
        office.form("original", "exemption-record A-2")


def dispose(office, items):
    """Ends all that keeps the films, and has them disposed of. Returns the figures of just before."""
    must = office.must
    must("孙悦", f"case close {CASE} --outcome concluded --reason 结案")
    must("吴海", f"case archive {CASE} --date {at(time.time())} --term-months 12")
    office.world.pass_days(12000)
    proposing = "disposal propose --basis 期满" + "".join(f" --item {item}" for item in items)
    name = eventually(lambda: office.world.run("吴海", proposing), "what has expired can be proposed").json["batch"]
    office.form("disposed", f"disposal-approval {name}")
    office.world.pass_days(8)
    for who in ("孙悦", "钱江"):
        must(who, f"disposal approve {name}")
        office.story.facts.setdefault("approved_disposal", during(*office.world.last))
    before = office.figures()
    must("钱江", f"report issue {at(office.began, '%Y-%m')} --unit U1")
    must(KEEPER, f"disposal execute {name} --supervisor 郑洁 --supervisor 周立")
    for who in ("郑洁", "周立"):
        eventually(lambda who=who: office.world.run(who, f"disposal sign {name}"), "a disposal can be signed")
    office.story.items[1].fate = office.story.items[2].fate = GONE
    office.form("disposed", f"disposal-certificate {name}")
    return before


def take_over(office):
    """An old store has a film of the same morning, camera and officer."""
    before, folder = office.figures(), office.world.folder
    (folder / "old").mkdir()
    (folder / "old/旧.mp4").write_bytes(os.urandom(3000))
    (folder / "old.csv").write_text(f"文件,执法人员,设备编号,开始时间\n旧.mp4,{OFFICER},DSJ-7,{at(office.began + 2)}\n")
    office.must("孙悦", f"takeover open old --system 原平台 --custodian {KEEPER}")
    office.must(KEEPER, "takeover run old --folder old --index old.csv --unit U1 --apply")
    require(office.figures() == before, "a takeover changes no past month", f"{before} then {office.figures()}")
    office.must(KEEPER, f"form fill archive-entry U1 --month {at(office.began, '%Y-%m')} --no-pdf --to taken")
    [entry] = (folder / "taken").glob("*.csv")
    require("原系统未记载（文件 旧.mp4）" in entry.read_text(), "nobody types what an old store left out")


def play(office):
    office.start()
    items, digests = in_the_field(office)
    of_the_visit(office)
    inspect(office, items[0])
    derive(office, items[0])
    name = to_the_court(office, digests)
    of_the_request(office, "derived", name)
    office.form("derived", f"transfer-register U1 --month {at(office.began, '%Y-%m')}")

    office.world.rot(items[1])
    office.must("ops", "cluster scrub start --reason r")
    eventually(lambda: office.world.look("孙悦", "loss list"), "what has rotted is called lost")
    office.story.items[1].fate = "lost"
    of_the_request(office, "lost", name)
    office.story.items[1].fate = ""
    office.must(KEEPER, "loss recover 询问.avi")

    for hold in office.world.look("孙悦", "hold list"):
        for who in ("孙悦", "钱江"):
            office.must(who, f"hold release {hold['hold']} --reason 结案")
    before = dispose(office, items[1:])
    require(before == office.counts, "the figures are those of the morning", f"{before} is not {office.counts}")
    require(office.figures() == before, "a disposal changes no past month", f"{before} then {office.figures()}")
    of_the_request(office, "disposed", name)
    of_other_matters(office, items[0])
    take_over(office)
    issued = office.world.look("周立", f"report show {at(office.began, '%Y-%m')}")
    is_whole = sum(it["count"] for it in issued["figures"]) == sum(before.values())
    require(is_whole, "an issued report keeps the figures of its day", issued)


def main(binary, profile, kept=None):
    with tempfile.TemporaryDirectory(prefix="papers-") as folder, contextlib.ExitStack() as ending:
        world = Watched(os.path.abspath(binary), Path(folder))
        ending.callback(world.stop)
        try:
            play(Office(world, profile, kept and Path(kept).resolve()))
        except Broken as fault:
            sys.exit("\n".join([*(text for _, text in world.told[-5:]), f"{profile}: {fault}"]))


if __name__ == "__main__":
    main(*sys.argv[1:])
