#!/usr/bin/env python3
"""Works a trial cluster through the command line, and prints what scripts rely on: exit codes, JSON keys and metrics.

    tests/releases/tour.py path/to/strongroom

record.py keeps what it prints for a release, and a test compares that with what it prints for this build. So every
step must run on every release, or stand behind `has`. It exits with 1 if a step ended otherwise than it says.
"""

import contextlib
import json
import os
import re
import shlex
import subprocess
import sys
import tempfile
import urllib.request
import wave
from collections.abc import Callable, Iterator
from datetime import datetime, timedelta, timezone
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "common"))

from trial import Failed, Outcome, Trial, execute, within

BINARY = os.path.abspath(sys.argv[1])
PATIENCE_SECONDS = 120
# Objects whose keys are data.
MAPS = {"labels", "known_labels", "fields", "facts", "details"}
KINDS = {str: "string", int: "number", float: "number", bool: "boolean", list: "array", dict: "object"}
# Flags with which a command answers in another shape.
SHAPES = {"--dry-run", "--check", "--proposed", "--statement", "--people", "--rows", "--since", "--apply"}
# Values that are there or not by the timing of a run, and so promise only their key.
UNSETTLED = {"station list: [].room_hours number", "cluster status: .days_until_full number"}
DAY = "2026-03-01T"

seen: set[str] = set()
wrong: list[str] = []


def main() -> None:
    with (
        tempfile.TemporaryDirectory() as folder,
        contextlib.chdir(folder),
        Trial(BINARY, Path(folder), "c", environment()),
    ):
        try:
            run("dev up --dir c --nodes 3 --scheme 1+2")
            people()
            devices()
            items = footage()
            activities(items)
            requests(items[0])
            cases(items[1])
            inspections(items[0])
            secrets(items[3])
            organisation()
            if has("inbox"):
                since_9df72f9(items[0])
            disposal(items[2])
            if has("archive"):
                since_f714812(items[0])
                station()
                archive(items[0])
            if has("takeover"):
                since_6ccf61a()
            if has("cluster line"):
                since_3cae7d9()
            ledger()
            machines(items[0])
            if has("cluster set-kind"):
                storage_node()
        finally:
            run("dev down --dir c --delete")
            print(*sorted({line.replace(" number", " any") if line in UNSETTLED else line for line in seen}), sep="\n")
            print(*wrong, sep="\n", file=sys.stderr)
    sys.exit(bool(wrong))


def people() -> None:
    Path("passphrase").write_text("five words that nobody guesses")
    run("pki create-authorities --to pki")
    for name in ["bob", "bob2", "carol"]:
        run(f"pki issue-client {name} --authorities pki --to pki")
    run("pki issue-server n9 --host 127.0.0.1 --authorities pki --to pki")
    run("pki issue-peer n8 --authorities pki --to pki")
    run("pki inspect pki/bob.pem")
    run("pki renew pki/bob.pem --authorities pki")
    run("principal register bob --certificate pki/bob.pem --role legal --unit U1")
    run("principal rotate bob --certificate pki/bob2.pem")
    run(f"principal leave bob --to legal --on {days(20)} --reason x --dry-run")
    run(f"principal leave bob --to legal --on {days(20)} --reason x")
    run("principal stay bob --reason x")
    run("principal set-card bob ZF205 --reason x")
    run("principal revoke bob --reason x")
    run("principal list")
    given = run(f"--as security mandate appoint approver --until {days(9)} --document x")
    run(f"--as legal mandate confirm approver --record {given['record']}")
    run(f"--as security mandate revoke approver --record {given['record']} --reason x")
    run("--as auditor mandate list")


def devices() -> None:
    run("device add D2 --unit U1 --type bwc --model M --asset A1 --accessories dock --custodian custodian")
    run("device list")
    run("device issue D2 --to recorder --accessories dock")
    run("device show D2")
    run("--as recorder device accept D2")
    run("device dock-check D2 --offset-ms 900 --un-ingested 0")
    run("device not-collected")
    run("device clearance recorder --check")
    run("device clearance recorder", 3)
    run("--as security principal tasks recorder")
    run("--as recorder device hand-over D2 --to legal --un-ingested 0")
    run("--as legal device decline D2 --reason x")
    run("--as recorder device report-fault D2 --fault x --reported-to unit-head")
    run("--as unit-head device confirm-fault D2")
    run("--as recorder device return D2 --un-ingested 0 --accessories dock")
    run("--as custodian device accept D2")
    run("device repair D2 --repairer x --un-ingested 0")
    run("device restore D2 --note x")
    run("device correct D2 1 --field content --value x --reason x")
    run("device show D2")
    run("device ledger D2")
    run("device clearance recorder")
    run("--as custodian device report-loss D2 --circumstances x")
    run("unit custodian U1 custodian")
    run("principal register carol --certificate pki/carol.pem --role custodian --unit U1")
    run(f"unit deputy U1 carol --until {days(5)}")
    run("unit keepers U1")


def footage() -> list[str]:
    items = []
    for number in range(4):
        Path(f"{number}.mp4").write_bytes(os.urandom(300_000))
        Path(f"{number}.mp4.sig").write_bytes(b"signed")
        times = f"--recorded-start {DAY}09:{number}0:00 --recorded-end {DAY}09:{number}2:00"
        line = f"ingest {number}.mp4 --device D1 --unit U1 {times} --label place=gate --device-proof gb35114=.sig"
        items.append(run(line + " --activity A-1" * (number < 2))[0]["item"])
    item = items[0]
    run("verify 0.mp4")
    Path("3.mp4").write_bytes(b"changed")
    run("verify 3.mp4", 1)
    run(f"item label {item} weather=rain")
    run(f"item restrict {items[1]} --kind non-duty --reason x")
    run(f"item show {items[1]}")
    run(f"item unrestrict {items[1]} --reason x")
    run(f"item classify {items[1]} trade-secret --basis x")
    extended = run(f"item extend {item} --until {days(900)} --reason x")
    for line in [f"item show {item}", "item list", "item search gate", f"item explain {item}", f"item history {item}"]:
        run(line)
    run(f"item delete {item}", 3)
    run(f"item show {'0' * 32}", 1)
    run("item show 12", 2)
    for _ in range(2):
        made = run(f"--as legal correction propose extension {item} --record {extended['record']} --reason x")
        if made["correction"] == "COR-1":
            run("--as legal correction withdraw COR-1 --reason x")
    run("--as head correction approve COR-2")
    run("correction show COR-2")
    run("correction list")
    run("--as legal correction propose outages --unrecorded 1s --reason x --dry-run")
    return items


def activities(items: list[str]) -> None:
    for name in ["A-1", "A-2", "A-3"]:
        facts = f"--kind x --officer 张三:1 --place x --party x --matter x --started {DAY}09:00:00"
        document = f"--document x --document-start {DAY}09:00:00 --document-end {DAY}09:12:00"
        run(f"activity open {name} --unit U1 {facts} {document}")
    run(f"activity phase A-1 询问 --started {DAY}09:00:00 --ended {DAY}09:12:00 --place x")
    run(f"activity attach A-1 {items[0]} --phase 1")
    for name in ["A-1", "A-2", "A-3"]:
        run(f"activity end {name} --at {DAY}09:12:00")
    run(f"activity return A-1 --at {DAY}10:00:00")
    run("activity correct A-1 --field party --value y --reason x")
    run("activity gaps A-1")
    run("activity show A-1")
    between = f"--from {DAY}09:02:00 --to {DAY}09:10:00"
    run(f"activity interruption A-1 {between} --cause battery_low --text x --voice-note {items[1]}@2.5")
    run("activity exempt A-2 --cause force_majeure --text x --legal-basis x --consented-by unit-head")
    number = run("register interruptions")[0]["number"]
    run(f"activity file A-1 {number} --item {items[0]} --reported-to unit-head")
    for line in ["activity show A-1", "activity show A-2", "activity list", "activity overdue"]:
        run(line)
    run("register interruptions")
    run("register exemptions")
    notice = run("register notices --all", until=bool)[0]
    run(f"register acknowledge U1 {notice['number']} --opinion x")


def requests(item: str) -> None:
    for _ in range(3):
        run(f"--as legal request submit --act copy --item {item} --reason x")
    run("--as archivist copy-out REQ-1 --to out", 3)
    run("--as approver request approve REQ-1")
    run("--as archivist copy-out REQ-1 --to out")
    run("verify out")
    run("--as approver request reject REQ-2 --reason x")
    run("--as legal request withdraw REQ-3 --reason x")
    run("request show REQ-1")
    run("--as approver request revoke REQ-1 --reason x")
    run("request list")
    run(f"--as legal request submit --act copy --item {item}", 2)
    run("--as ops request list", 3)


def cases(item: str) -> None:
    run("unit add U2 --name 二队 --profile dev")
    run("case open C-1 --unit U1 --title x")
    run(f"case bind C-1 --item {item}")
    for answer in ["decline C-1 --reason x", "accept C-1"]:
        offer = run("--as unit-head case transfer C-1 --to U2 --reason x --document x")
        run(f"--as legal case {answer} --record {offer['record']}")
    run("case transfers C-1")
    run("case close C-1 --outcome 结案 --reason x")
    run(f"case archive C-1 --date {days(0)} --term-months 36")
    for line in ["case show C-1", "case items C-1", "case list", "case reopen C-1 --reason x"]:
        run(line)
    scope = f"--item {item} --case C-1 --device D1 --from {DAY}09:00:00 --to {DAY}09:05:00"
    run(f"hold place H --authority x --reason x --document x {scope} --dry-run")
    run(f"hold place H --authority x --reason x --document x {scope}")
    run("--as legal hold release H --reason x")
    run("hold show H")
    run("hold list --all")


def inspections(item: str) -> None:
    draw = f"draw record --unit U1 --from {DAY}00:00:00 --to {days(0)} --ratio 100"
    run(f"{draw} --dry-run")
    run(draw)
    run("draw show DRAW-1", until=lambda draw: draw["state"] == "completed")
    run("draw list")
    run("draw export DRAW-1 --to d.draw", until=bool)
    run("draw verify d.draw")
    found = f"--head 'use=not met:x' --problem x --measure x --responsible recorder --due {days(5)} --report-period Q1"
    entry = run(f"inspection result DRAW-1 --item {item} {found}")
    run(f"--as recorder inspection rectified DRAW-1 --item {item} --entry {entry['record']} --done x")
    run("inspection sheet DRAW-1")
    run(f"inspection target --item {item} --complaint 7 --reason x")
    run("inspection list")


def secrets(item: str) -> None:
    run("secret key lisi --to keys")
    run(f"--as secrecy item restrict {item} --kind suspected-secret --reason x")
    form = "--organ x --receiver x --receiver-key keys/lisi.pub --carrier JM-1 --executor archivist --basis x"
    propose = f"--as legal secret propose --item {item} {form} --copy tape=x"
    run(f"{propose} --dry-run")
    run(propose)
    run("--as secrecy secret approve RMV-1")
    run("--as head secret approve RMV-1")
    run("--as archivist secret hand-over RMV-1 --to carrier")
    run("secret sign carrier --key keys/lisi.key --to signature")
    run("--as archivist secret file-signature RMV-1 --signature signature")
    execute = "--as archivist secret execute RMV-1 --supervisor inspector --supervisor unit-head"
    run(f"{execute} --dry-run")
    run(execute)
    show = "--as legal secret show RMV-1"
    removal = run(show, until=lambda removal: removal["disks_pending"] == removal["replicas_pending"] == 0)
    for copy in removal["copy_list"]:
        run(f"--as custodian secret copies RMV-1 --destroyed {copy['copy']} --note x")
    run("--as custodian secret copies RMV-1")
    for supervisor in ["inspector", "unit-head"]:
        run(f"--as {supervisor} secret close RMV-1")
    run(show)
    run("--as legal secret list")
    run("--as legal secret certificate RMV-1 --to removal.certificate", until=bool)
    run("verify removal.certificate")
    run(f"--as legal item show {item}", name="item show removed")
    run(f"--as legal item explain {item}", name="item explain removed")
    run("--as station secret seal-device D1 --envelope MF-1 --found-by recorder --reason x")


def organisation() -> None:
    run("unit add U3 --name 三队 --profile dev")
    run("unit merge U2 --into U3 --basis x --dry-run")
    for change in ["abolish U3 --successor U1", "rename U2 --name 新队", "merge U2 --into U3"]:
        record = run(f"unit {change} --basis x")["record"]
        run("unit waiting")
        if change.startswith("abolish"):
            run(f"--as security unit withdraw {record} --reason x")
            continue
        if change.startswith("merge"):
            run(f"--as head unit approve {record}")
        run("cluster advance-clock --days 4 --reason x")
        run("unit waiting", until=lambda waiting: not waiting)
    for line in ["unit list", "unit show U2", "unit show U3"]:
        run(line)
    Path("next.toml").write_text(run("profile show dev")["toml"].replace("months = 6", "months = 7"))
    run("profile check next.toml")
    run("profile preview next.toml")
    record = run("profile propose next.toml")["record"]
    run(f"--as head profile approve dev --record {record}")
    run("profile show dev --proposed")
    run("profile list")
    run("--as security profile withdraw dev --reason x")


def since_9df72f9(item: str) -> None:
    asked = run("--as recorder inbox ask legal --text x")
    run("--as legal inbox")
    run(f"--as legal inbox close recorder {asked['record']}")
    run("case open C-2 --unit U1 --title x")
    run("--as legal case renumber C-2 C-3 --reason x")
    run("cluster ok-to-stop n2 n3", 1)
    run(f"--as legal request submit --act copy --item {item} --reason x")
    run("--as approver request approve REQ-4")
    run("--as archivist package make REQ-4 --to package --no-forms")
    run("verify package")
    run(f"receipt fetch {item} --to fetched")
    run("backup write backups")
    run("--as security passkey invite legal")
    for line in [
        *["principal people", "--as legal principal whoami", "--as approver principal signed", "passkey consoles"],
        *["item find gate", "item count", "item due --within 400", "item uploads", "device equipment", "form list"],
        *["register uses", "package list", "report month 2026-03", "report month 2026-03 --people", "activity late"],
        *[f"trail item {item}", "trail activity A-1", "trail device D2", "trail person recorder", "backup list"],
        *["cluster repair", "cluster spread", "cluster strays", "cluster keys list", "cluster witness list"],
        *["cluster plan --add d4=2x8TiB", "cluster scrub pause --for 1h --reason x", "cluster scrub start --reason x"],
        *["ledger consistency 5 9", "identity new wang --to wang"],
    ]:
        run(line)


def since_f714812(item: str) -> None:
    run("cluster quota set --unit U1 --daily 500GB --stored 50TB --reason x")
    run(f"--as legal item correct {item} --recorded-start {DAY}09:01:00 --reason x")
    for register, rows in [
        ("device", "device,type,unit\nD3,bwc,U1"),
        ("case", "case,title,unit\nC-4,x,U1"),
        ("principal", "name,role,unit\ndave,recorder,U1"),
    ]:
        Path("rows.csv").write_text(rows)
        run(f"{register} import rows.csv")
        run(f"{register} import rows.csv --apply")
    for line in [
        *["cluster quota", "device numbers D3 A3", "register look-alikes", "--as recorder activity proposed"],
        *["cluster rebalance", "cluster orphans", "cluster samples", "loss list"],
    ]:
        run(line)


def since_6ccf61a() -> None:
    Path("matters.csv").write_text(
        "任务编号,执法人员,执法证号,开始时间,结束时间,类型,地点,当事人\n"
        "M-1,recorder,F1,2026/3/2 9:10,2026/3/2 9:47,巡查,北门,某店\n"
    )
    Path("old").mkdir()
    Path("old/a.bin").write_bytes(os.urandom(3000))
    Path("index.csv").write_text("编号,文件路径,拍摄时间\nZ1,a.bin,2022/3/1 9:30\n")
    for line in [
        *["--as system matter import matters.csv --unit U1", "--as system matter import matters.csv --unit U1 --apply"],
        *["matter doubts", "--as system event list", "holder list", "sso list"],
        "--as legal takeover open old --system x --custodian custodian",
        "takeover run old --folder old --index index.csv --unit U1",
        *["takeover run old --apply", "takeover finish old --report report.csv", "takeover list"],
        *["cluster maintenance announce n3 --for 1h --reason x", "cluster maintenance"],
        *["cluster maintenance end n3 --reason x", "passkey set-idle-timeout 15 --reason x"],
    ]:
        run(line)


def since_3cae7d9() -> None:
    Path("late.bin").write_bytes(os.urandom(3000))
    times = f"--recorded-start {DAY}11:00:00 --recorded-end {DAY}11:02:00"
    item = run(f"ingest late.bin --device D5 --unit U1 {times} --label party=张三丰", name="ingest small")[0]["item"]
    for line in [
        *[f"--as {office} item release-quarantine {item} --reason x" for office in ["custodian", "unit-head"]],
        *["device add D5 --unit U3 --type bwc", "--as legal item misfiled"],
        *[f"--as {office} item refile {item} --to U3 --reason x" for office in ["legal", "head"]],
        "--as custodian device move D5 --to U1 --reason x",
        *[f"--as legal item restrict {item} --kind {kind} --reason x" for kind in ["non-duty", "personal-information"]],
    ]:
        run(line)
    if has("item correct-camera"):
        for office in ["legal", "head"]:
            run(f"--as {office} item correct-camera {item} --to D1 --reason x")
    run(f"--as legal item show {item}", name="item show restricted")
    run(f"--as legal item unrestrict {item} --kind non-duty --reason x")
    run("hold place T --authority x --reason x --text 张三", name="hold place --text")
    run("hold show T", name="hold show of a text")

    issued = run("--as inspector report issue 2026-03")
    run("activity correct A-3 --field started_at --value 2026-02-27T09:00:00+08:00 --reason x")
    run("report show 2026-03")
    run(f"--as inspector report issue 2026-03 --corrects {issued['record']} --reason x")
    run("report show 2026-03")
    run("report show 2026-03 --people")
    run("--as auditor report show 2026-03 --to report.tsv", name="report show --to")

    run("cluster line limit d2 20mbit --hours 08:00-18:00 --reason x")
    for line in [
        *["cluster line", "cluster line unlimit d2 --reason x", "cluster work", "cluster size --cameras 500"],
        *["cluster span set 3 --dry-run", "cluster span set 3 --reason x", "cluster span"],
        *["cluster span set all --reason x", "cluster rules hold", "cluster rules", "cluster rules commit"],
    ]:
        run(line)
    await_metrics(["strongroom_line_full", "strongroom_rules_held"])


def station() -> None:
    Path("card/DCIM").mkdir(parents=True)
    with wave.open("card/DCIM/A3_00000120260301090000_0001.WAV", "wb") as sound:
        sound.setparams((1, 1, 8000, 0, "NONE", ""))
        sound.writeframes(os.urandom(8000))
    run("station check card")
    Path("bays").mkdir()
    Path("card").rename("bays/1")
    settings = "unit = 'U1'\nstate = 'state'\nmounts = 'bays'\nwall = '127.0.0.1:0'\n[[bay]]\nname = '1'\n"
    Path("station.toml").write_text(settings)
    words = ["setpriv", "--pdeathsig", "KILL", BINARY, "station", "run", "--as", "station", "--config", "station.toml"]
    service = subprocess.Popen(words, env=environment(), stderr=subprocess.DEVNULL)
    try:
        run("station status --config station.toml", until=lambda status: status["bays"][0]["state"] == "sealed")
        run("station list", until=bool)
        run("station undocked")
    finally:
        service.kill()
        service.wait()


def archive(item: str) -> None:
    Path("nas").mkdir()
    add = f"archive add nas {os.getcwd()}/nas --every 3s --key-lock 1d --reason x"
    run(f"--as ops archive withdraw {run(add)['record']}")
    record = run(add)["record"]
    run("archive status")
    run(f"archive approve {record}")
    run("archive status", until=lambda said: any(one["archived"] and not one["waiting"] for one in said["archives"]))
    run("archive verify nas")
    # Only now has a read-back surely finished.
    run("archive status")
    run(f"item show {item}", name="item show archived")
    await_metrics(["strongroom_archive_"])
    # With it, the damaged item further on would be read.
    run(f"archive approve {run('archive remove nas --reason x')['record']}")


def disposal(item: str) -> None:
    propose = f"--as archivist disposal propose --item {item} --basis x"
    run(f"{propose} --dry-run", name="disposal propose --dry-run early")
    run(propose, 3)
    run("cluster advance-clock --days 400 --reason x")
    run(f"{propose} --dry-run", until=lambda planned: planned[0]["eligible"])
    # The removal took the first number.
    run(propose)
    run("--as archivist disposal withdraw DSP-2 --reason x")
    run(propose)
    run("cluster advance-clock --days 8 --reason x")
    for approver in ["legal", "head"]:
        run(f"--as {approver} disposal approve DSP-3", until=bool)
    run("--as custodian disposal execute DSP-3 --supervisor inspector --supervisor unit-head")
    for supervisor in ["inspector", "unit-head"]:
        run(f"--as {supervisor} disposal sign DSP-3", until=bool)
    run("disposal show DSP-3")
    run("disposal list")
    run("disposal certificate DSP-3 --to disposal.certificate", until=bool)
    run("verify disposal.certificate")


def ledger() -> None:
    run("ledger checkpoint --to checkpoint")
    run("ledger checkpoint --since checkpoint")
    for line in ["records", "prove 3", "policy", "digest list", "digest latest", "rows --to rows"]:
        run(f"ledger {line}")
    run("ledger export --to records")
    run("ledger recompute records")


def machines(item: str) -> None:
    run("node check-config c/nodes/n1/node.toml")
    run("cluster clock")
    run("dev add-node --dir c --can-vote")
    replace = "cluster voter replace n3 n4 --reason x"
    run(f"{replace} --dry-run", until=lambda plan: plan["possible"])
    run(f"--as ops cluster voter withdraw {run(replace)['record']} --reason x")
    run("cluster voter list")
    request = run(f"--as legal request submit --act copy --item {item} --reason x")["request"]
    run(f"--as approver request approve {request}")
    # While a node with a shard is away, the item is not yet lost, and its bad shards stay in the repair queue.
    run("dev stop n3 --dir c")
    damage(item)
    run(f"--as archivist copy-out {request} --to damaged", 1)
    run("cluster status", until=lambda status: status["bad_shards"])
    run("dev start n3 --dir c")
    # These are the last to appear.
    await_metrics(["shard_faults_total", *["shards_mended_total", "scrub_age_seconds"] * has("cluster scrub")])
    run("dev kill n3 --dir c")


def storage_node() -> None:
    run("dev start n3 --dir c")
    run("cluster set-kind storage n4 --last-in-district --dry-run", until=lambda plan: plan["possible"])
    run("cluster set-kind storage n4 --last-in-district --reason x")
    run("dev add-node --dir c --storage")
    await_metrics(["strongroom_storage_node"])


def await_metrics(awaited: list[str]) -> None:
    def missing() -> list[str]:
        return [name for name in awaited if not any(name in line for line in seen)]

    def have_come() -> bool:
        for node in run("dev status --dir c")["nodes"]:
            seen.update(metrics(node["metrics"]))
        return not missing()

    assert not missing() or within(PATIENCE_SECONDS, have_come), f"no node has the metrics {missing()}"


def damage(item: str) -> None:
    """Flips a bit in every shard of an item. A shard starts at a block, with a header that names the item."""
    for segment in Path("c").rglob("*.seg"):
        with segment.open("r+b") as file:
            while block := file.read(4096):
                if block[16:32] == bytes.fromhex(item):
                    at = file.tell() + 8192
                    os.pwrite(file.fileno(), bytes([os.pread(file.fileno(), 1, at)[0] ^ 1]), at)


def run(line: str, code: int = 0, until: Callable[[Any], Any] | None = None, name: str = "") -> Any:
    """Runs a command, again and again if its answer has to come `until` something, and notes what it printed."""
    words = shlex.split(line)
    command = re.match(r"(?:--as \S+ )?((?:[a-z][a-z-]*(?: |$))+(?:\w+\.\w+)?)", line)
    assert command, line
    name = name or " ".join([command[1].strip(), *(word for word in words if word in SHAPES)])
    done, answer = Outcome(code, "", ""), None

    def is_answered() -> bool:
        nonlocal done, answer
        done = call(*words, "--output", "json")
        answer = json.loads(done.out or "null")
        return not until or (done.code == code and bool(until(answer)))

    # After a wrong step, what is waited for may never come.
    if not within(10 if wrong else PATIENCE_SECONDS, is_answered):
        raise Failed(f"{line}: {answer}: {done.err}")
    if done.code != code:
        wrong.append(f"{line}: exit {done.code}, not {code}: {done.err}")
    seen.add(f"{name}: exit {done.code}")
    seen.update(f"{name}: {key}" for key in keys("", answer))
    return answer


def call(*words: str) -> Outcome:
    return execute(BINARY, *words, env=environment())


def environment() -> dict[str, str]:
    here = os.getcwd()
    own = {"HOME": here, "LANG": "C", "STRONGROOM_CONTEXT": f"{here}/c/context.toml"}
    own["STRONGROOM_PASSPHRASE_FILE"] = f"{here}/passphrase"
    passed_on = ["PATH", "STRONGROOM_TRIAL_SPEED", "GLIBC_TUNABLES"]
    return own | {name: os.environ[name] for name in passed_on if name in os.environ}


def has(command: str) -> bool:
    return bool(call(*command.split(), "--help"))


def keys(path: str, value: Any) -> Iterator[str]:
    """Each path with its kind. A value that is missing promises only its key."""
    if path:
        yield f"{path} {'any' if value in (None, '') else KINDS[type(value)]}"
    if isinstance(value, list):
        for one in value:
            yield from keys(f"{path}[]", one)
    elif isinstance(value, dict) and path.rsplit(".", 1)[-1] not in MAPS:
        for key, one in value.items():
            yield from keys(f"{path}.{key}", one)


def metrics(address: str) -> Iterator[str]:
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://{address}/metrics") as answer:
        page = answer.read().decode()
    yield from (f"/metrics: {name} {kind}" for name, kind in re.findall(r"^# TYPE (\S+) (\S+)", page, re.MULTILINE))
    for name, labels in re.findall(r"^(\w+)\{(.*)\}", page, re.MULTILINE):
        yield from (f"/metrics: {name} label {label}" for label in re.findall(r'(\w+)="', labels))


def days(count: int) -> str:
    return (datetime.now(timezone(timedelta(hours=8))) + timedelta(days=count)).isoformat(timespec="seconds")


if __name__ == "__main__":
    main()
