#!/usr/bin/env python3
"""Has a release's own binary make a trial cluster, and keeps it as tests/releases/COMMIT.tar.gz.

    tests/releases/make.py COMMIT

Run it once for each release. It overwrites no archive, because the tests have to open what was stored then.

    cluster/         four nodes that stopped at different entries; the voter n3 was killed
    files/           originals with their receipts
    profiles/        the profiles of the release
    items.json       the item of each original; since 0.3.0 one has two restrictions, one a hold by text, and
                     one was refiled; since 0.4.0 one has two classes, and one a corrected camera
    out/             a copy-out, a certificate of disposal, a checkpoint, a proof of a draw, a package; since
                     0.2.0 also an auditor's exports of records and rows, and since 0.3.0 a month's corrected report
    backups/, passkey/, station-state/    where the release had them
    nas/             an archive in a folder, which n1 writes through the link cluster/nodes/n1/nas; since
                     0.3.0 it has format 2
    dock/            a station that was killed: it has cleared one card, and holds the only copy of another
"""

import base64
import hashlib
import html
import json
import os
import random
import re
import shlex
import subprocess
import sys
import tempfile
import time
import wave
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "common"))

import trial
from trial import Failed, execute, retry

HERE = Path(__file__).resolve().parent
COMMIT = sys.argv[1]
BINARY = subprocess.check_output([HERE / "build.sh", COMMIT], text=True).strip()
TIMES = "--recorded-start 2026-03-01T09:30:00+08:00 --recorded-end 2026-03-01T09:31:00+08:00"
ITEMS = {}


def run(line):
    return execute(BINARY, *shlex.split(line.format(**ITEMS)), "--output", "json")


def say(line):
    if not (done := run(line)):
        raise Failed(f"{line}: {done.out}{done.err}")
    return done.json if done.out else None


def until(line, is_so=lambda _: True):
    def check():
        if not is_so(answer := say(line)):
            raise Failed(f"{line}: {answer}")

    retry(check, seconds=180)


def has(command):
    return bool(run(f"{command} --help"))


def ingest(name, size, about="--device D1 --label place=gate"):
    Path("files", name).write_bytes(random.Random(name).randbytes(size))
    ITEMS[name] = say(f"ingest files/{name} --unit U1 {about} {TIMES}")[0]["item"]


def let_pass(days):
    say(f"cluster advance-clock --days {days} --reason 演练")


def keep():
    for name, size in [("gone", 3000), ("held", 90_000), ("evidence", 5000), ("attached", 4000)]:
        ingest(name, size)
    ingest("form", 500)
    ingest("statement", 600)
    say("--as legal hold place H1 --authority 市法院 --reason 诉讼 --item {held}")
    say("--as legal case open C1 --unit U1 --title 占道经营")
    say("--as legal case bind C1 --item {evidence}")
    activity = "--as recorder activity"
    start = "--started 2026-03-01T09:00:00+08:00"
    say(f"{activity} open A1 --unit U1 --kind 现场检查 --officer 王某:F001 --place 北门 --party 身份不明 {start}")
    say(f"{activity} attach A1 {{attached}}")
    consent = "--legal-basis 第十六条 --consented-by 李某"
    say(f"{activity} exempt A1 --cause force_majeure --text 暴雨 {consent} --work-record {{statement}}")
    say(f"{activity} return A1 --delay remote")


def dispose():
    assert run("--as archivist disposal propose --item {gone} --basis 到期").code == 3
    let_pass(200)
    say("--as archivist disposal propose --item {gone} --basis 到期")
    let_pass(8)
    say("--as legal disposal approve DSP-1")
    say("--as head disposal approve DSP-1")
    say("--as custodian disposal execute DSP-1 --supervisor inspector --supervisor unit-head")
    until("--as inspector disposal sign DSP-1")
    say("--as unit-head disposal sign DSP-1")
    until("disposal certificate DSP-1 --to out/DSP-1.certificate")


def damage(name):
    """Changes the last byte of an item's first shard, so that the next read queues a repair."""
    pattern = rb"SRrecord\x00\x01\x01\x00.{4}" + re.escape(bytes.fromhex(ITEMS[name]))
    for path in Path("cluster/nodes").glob("*/disk0/segments/*.seg"):
        with path.open("r+b") as segment:
            header = re.search(pattern, segment.read(), re.S)
            if header:
                segment.seek(header.start() + 112)
                blocks = (192 + int.from_bytes(segment.read(4)) + 4095) // 4096
                last = header.start() + blocks * 4096 - 1
                os.pwrite(segment.fileno(), bytes([os.pread(segment.fileno(), 1, last)[0] ^ 1]), last)
                return
    sys.exit(f"{name} has no shard")


def hand_out():
    damage("held")
    for item in ["held", "evidence", "attached"]:
        say(f"--as unit-head request submit --act copy --item {{{item}}} --reason 复议")
    say("--as approver request approve REQ-1")
    say("--as archivist copy-out REQ-1 --to out/copy")
    say("--as legal request file-paper REQ-2 --form {form} --approver approver")
    say("--as inspector draw record --from 2026-01-01T00:00:00 --to 2026-04-01T00:00:00 --ratio 50")
    until("--as inspector draw export DRAW-1 --to out/DRAW-1.draw")
    if has("package"):
        say("--as legal request submit --act copy --item {evidence} --reason 移送")
        say("--as approver request approve REQ-4")
        say("--as archivist package make REQ-4 --no-forms --to out/package")


def use_rules_6():
    say("device add D3 --unit U1 --type bwc")
    ingest("restricted", 2000, "--device D3")
    for kind in ["personal-information", "non-duty"]:
        say(f"--as legal item restrict {{restricted}} --kind {kind} --reason 当事人申请")
    ingest("worded", 2000, "--device D3 --label party=张三丰")
    say("--as legal hold place T1 --authority 市信访局 --reason 投诉 --text 张三")
    say("--as inspector report issue 2026-03")
    first = say("--as inspector report show 2026-03")["edition"]["record"]

    # Its camera is registered late, and with another unit.
    ingest("refiled", 2000, "--device D4")
    for office in ["custodian", "unit-head"]:
        say(f"--as {office} item release-quarantine {{refiled}} --reason 已核实")
    say("unit add U2 --name 二队 --profile dev")
    say("device add D4 --unit U2 --type bwc")
    for office in ["legal", "head"]:
        say(f"--as {office} item refile {{refiled}} --to U2 --reason 登记有误")
    say("--as custodian device move D3 --to U2 --reason 调拨")

    say(f"--as inspector report issue 2026-03 --corrects {first} --reason 补录")
    say("--as auditor report show 2026-03 --to out/2026-03.tsv")
    say("cluster line limit d2 500mbit --reason 与办公共用线路")


def use_rules_7():
    for device in ["D5", "D6"]:
        say(f"device add {device} --unit U1 --type bwc")
    ingest("classified", 2000, "--device D5")
    for name in ["trade-secret", "personal-privacy"]:
        say(f"--as legal item classify {{classified}} {name} --basis 当事人申请")
    ingest("misnamed", 2000, "--device D5")
    for office in ["legal", "head"]:
        say(f"--as {office} item correct-camera {{misnamed}} --to D6 --reason 填错")
    say("--as security principal set-card recorder ZF205 --reason 换证")
    say("--as legal hold place G1 --authority 市纪委 --reason 核查 --item {gone}")


class Browser(trial.Browser):
    """Sends the console's forms, and signs them with an Ed25519 passkey."""

    def open(self, path, fields=None):
        answer = self.visit(path, fields)
        while answer.location:
            answer = self.visit(answer.location.partition("#")[0])
        if answer.status != 200:
            raise Failed(f"{path}: {answer.status}")
        self.page = answer.text

    def submit(self, which, values):
        form = next(form for form in re.findall(r"<form .*?</form>", self.page, re.S) if which in form)
        inputs = [dict(re.findall(r'([\w-]+)="([^"]*)"', tag)) for tag in re.findall(r"<input [^>]*>", form)]
        fields = {one["name"]: html.unescape(one.get("value", "")) for one in inputs if "name" in one}
        action = html.unescape(re.search(r'action="([^"]*)"', form)[1])
        self.open(action, fields | values)

    def shown(self, name):
        return html.unescape(re.search(f'id="{name}"[^>]*>([^<]*)', self.page)[1])

    def sign(self):
        digest = hashlib.sha256(self.shown("assent").encode()).digest()
        challenge = base64.urlsafe_b64encode(digest).decode().rstrip("=")
        client = {"type": "webauthn.get", "challenge": challenge, "origin": self.origin, "crossOrigin": False}
        client = json.dumps(client, separators=(",", ":")).encode()
        authenticator = hashlib.sha256(b"localhost").digest() + bytes([5, 0, 0, 0, 0])
        Path("signed").write_bytes(authenticator + hashlib.sha256(client).digest())
        signed = {
            "_credential_id": Path("passkey/credential").read_bytes(),
            "_authenticator_data": authenticator,
            "_client_data": client,
            "_signature": openssl("pkeyutl -sign -rawin -inkey passkey/key.der -keyform DER -in signed"),
        }
        self.submit("_assent_key", {name: value.hex() for name, value in signed.items()})


def openssl(line):
    return subprocess.check_output(["openssl", *line.split()])


def enrol(origin):
    Path("passkey").mkdir()
    openssl("genpkey -algorithm ed25519 -outform DER -out passkey/key.der")
    public, credential = openssl("pkey -inform DER -in passkey/key.der -pubout -outform DER"), os.urandom(32)
    Path("passkey/credential").write_bytes(credential)
    Path("passkey/origin").write_text(origin)
    browser = Browser(origin)
    browser.open("/enrol")
    browser.submit('"/enrol"', {"code": say("passkey invite legal")["invitation"], "name": "USB"})
    browser.submit("data-make", {"_public_key": public.hex(), "_new_credential": credential.hex()})
    browser.sign()
    check = shlex.quote(browser.shown("check-code"))
    say(f"passkey register legal {check}")
    say(f"--as head passkey confirm legal {check}")
    browser.open("/login")
    browser.sign()


def add_archive():
    """A node runs in its own folder, so this address holds wherever the cluster is unpacked."""
    Path("nas").mkdir()
    Path("cluster/nodes/n1/nas").symlink_to("../../../nas")
    proposal = say("archive add nas /proc/self/cwd/nas --node n1 --every 3s --key-lock 1d --reason 容灾")
    say(f"archive approve {proposal['record']}")


def await_archive():
    until("archive status", lambda status: status["archives"][0]["archived"] == len(say("item list")))


def dock(bay, name, state):
    """Docks a card with one sound, which is also files/NAME, and pulls it when the bay has that state."""
    with wave.open(f"files/{name}", "wb") as sound:
        sound.setparams((1, 1, 8000, 0, "NONE", ""))
        sound.writeframes(random.Random(name).randbytes(16_000))
    start = time.strftime("%Y%m%d%H%M%S", time.gmtime(time.time() + 8 * 3600 - 60))
    card = Path("cards", name)
    Path(card, "DCIM").mkdir(parents=True)
    Path(card, f"DCIM/D2_000001{start}_000{bay}.WAV").write_bytes(Path("files", name).read_bytes())
    Path(f"dock/bays/{bay}").symlink_to(card.resolve())

    def is_so(status):
        tile = status["bays"][bay - 1]
        return (tile["state"], tile["deleted"]) == state

    until("station status --config dock/station.toml", is_so)
    Path(f"dock/bays/{bay}").unlink()


def start_station():
    say("device add D2 --unit U1 --type bwc")
    Path("dock/bays").mkdir(parents=True)
    settings = "unit = 'U1'\nstate = 'state'\nmounts = 'bays'\nwall = '127.0.0.1:0'\nclear = ['dcim']\n"
    Path("dock/station.toml").write_text(settings + "[[bay]]\nname = '1'\n[[bay]]\nname = '2'\n")
    return subprocess.Popen([BINARY, "station", "run", "--as", "station", "--config", "dock/station.toml"])


def stop_apart():
    say("ledger checkpoint --to out/checkpoint")
    say("ledger rows --to out/rows.jsonl")
    say("ledger export --to out/records.jsonl")
    say("dev kill n3 --dir cluster")
    ingest("late", 70_000)
    if has("archive"):
        await_archive()
    say("dev stop n4 --dir cluster")
    say("--as legal hold place H2 --authority 市检察院 --reason 监督 --case C1")


def main():
    archive = HERE / f"{COMMIT}.tar.gz"
    if archive.exists():
        sys.exit(f"{archive} is there, and stays as it is")
    profiles = subprocess.check_output(["git", "-C", HERE.parent.parent, "archive", COMMIT, ":(glob)profiles/*.toml"])
    with tempfile.TemporaryDirectory() as folder:
        os.chdir(folder)
        os.environ |= {"STRONGROOM_CONTEXT": "cluster/context.toml", "STRONGROOM_STATE": "station-state", "LANG": "C"}
        Path("files").mkdir()
        Path("out").mkdir()
        subprocess.run(["tar", "x"], input=profiles, check=True)
        profile = Path("profiles/dev.toml").read_text()
        Path("profile.toml").write_text(profile.replace("[acts.copy]\n", "[acts.copy]\npaper = true\n"))
        station = None
        try:
            places = say("dev up --dir cluster --nodes 4 --districts 4 --scheme 2+2 --profile profile.toml")
            keep()
            dispose()
            hand_out()
            if has("item refile"):
                use_rules_6()
            if has("item correct-camera"):
                use_rules_7()
            if has("passkey"):
                enrol(places["consoles"][0])
            if has("backup"):
                say("backup write backups")
            if has("archive"):
                add_archive()
                station = start_station()
                dock(1, "cleared", ("sealed", 1))
            stop_apart()
            if station:
                say("dev down --dir cluster")
                dock(2, "spooled", ("spooled", 0))
        finally:
            if station:
                station.kill()
                station.wait()
            run("dev down --dir cluster")
        Path("items.json").write_text(json.dumps(ITEMS, indent=2))
        unwanted = ["reserve", "node.log", "console.log", "LOG", "pid", "signed", "cards"]
        left_out = [f"--exclude={name}" for name in unwanted]
        owner = ["--owner=0", "--group=0", "--numeric-owner"]
        subprocess.run(["tar", "czf", archive, "--sparse", *owner, *left_out, *sorted(os.listdir())], check=True)


main()
