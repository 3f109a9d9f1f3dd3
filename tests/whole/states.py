"""Brings one trial cluster to hold every kind of thing in every state, for `readings.py`."""

import os
import re
import time

from cells import at
from trial import CHECKOUT, reserve_ports
from world import SHARES, World, eventually, require

# The profile `dev` gets these, so that it allows every step below.
MORE_RULES = """
[acts.transfer]
requesters = ["legal"]
approvers = "head"
executors = ["archivist"]
recipients = ["court"]
valid-days = 30
uses = 1
rule = "第一条"

[[standing-view]]
roles = ["approver"]
over = "handed-over"
rule = "第一条"

[long-term]
media = ["cluster"]
rule = "第一条"

[[long-term.triggers]]
code = "complaint"
words = "投诉"
rule = "第一条"

[accountability]
sanctions = [{ code = "criticism", words = "批评教育" }]
rule = "第一条"
"""
VISIT = "--unit U1 --kind 巡查 --officer recorder:1 --officer legal:2 --place 人民路 --party 商行"
REMOVAL = "--organ 保密局 --receiver 王 --receiver-key keys/receiver.pub --carrier JM-1 --executor archivist --basis 据"
WORDS = {
    "why": "--reason 理由",
    "visit": VISIT,
    "removing": REMOVAL,
    "shares": SHARES,
    "placing": "--authority 司法局 --reason 复议",
    "copy": "request submit --act copy --reason 听证 --item",
    "court": "--field recipient=法院 --field recipient_kind=court --field letter_no=9号 --field agent_id=7",
    "supervisors": "--supervisor inspector --supervisor unit-head",
}
KEPT_NAMES = {*WORDS, "now", "today", "soon", "later"}


class Office(World):
    """Plays scripts. A line is `WHO: COMMAND`, and `WHO~ COMMAND` is tried until the cluster is ready for it.
    `{key}` is one of `WORDS`, a film's item, or that key's value in the latest answer that had it."""

    def __init__(self, binary, folder):
        super().__init__(binary, folder, [1])
        self.facts, self.witness = dict(WORDS), None

    def stop(self):
        if self.witness:
            self.witness.kill()
            self.witness.wait()
        super().stop()

    def pids(self):
        """The processes that `dev down` does not stop."""
        return [str(it.pid) for it in (self.stations["b"].process, self.witness) if it]

    def time(self, seconds=0, days=0):
        return at(time.time() + seconds + (self.days + days) * 86400, "%Y-%m-%dT%H:%M:%S")

    def play(self, script):
        for line in filter(None, map(str.strip, script.splitlines())):
            if not line.startswith("#"):
                self.step(*re.fullmatch(r"(\S*)([:~]) (.*)", line).groups())

    def step(self, who, how, line):
        now = self.time()
        line = line.format(now=now, today=now[:10], soon=self.time(days=3), later=self.time(days=300), **self.facts)
        if how == "~":
            done = eventually(lambda: self.run(who, line), "what nothing forbids is done", lambda: self.told[-1][1])
        else:
            done = self.must(who, line)
        answer = done.json if done.out else []
        for row in answer[:1] if isinstance(answer, list) else [answer]:
            self.facts |= {key: value for key, value in row.items() if value and key not in KEPT_NAMES}

    def films(self, names, options=""):
        for name in names.split():
            (self.folder / f"{name}.mp4").write_bytes(os.urandom(3000))
        files = " ".join(f"{name}.mp4" for name in names.split())
        rows = self.must("station", f"ingest {files} --device D1 --unit U1 --receipts receipts {options}").json
        self.facts |= {f"_{row['file'].removesuffix('.mp4')}": row["item"] for row in rows}

    def write(self, name, text):
        (self.folder / name).write_text(text)


def found(office):
    profile = (CHECKOUT / "profiles/dev.toml").read_text() + MORE_RULES
    profile = profile.replace("[acts.copy]\n", "[acts.copy]\npaper = true\nurgent-oral = true\ndelegation = true\n")
    office.write("profile.toml", profile)
    office.write("longer.toml", profile.replace("months = 6", "months = 7"))
    office.write("other.toml", profile.replace('name = "dev"', 'name = "other"'))
    office.write("devices.csv", "设备编号,种类,单位,品牌型号\nDSJ-1,执法记录仪,U1,警翼\n")
    office.write("cases.csv", "案号,案由,单位\n城罚〔2026〕1号,占道经营,U1\n")
    office.write("people.csv", "姓名,岗位,单位\n刘洋,执法人员,U1\n")
    office.write("words.txt", "WEBVTT\n\n00:00.100 --> 00:00.500\n不是我的\n")
    office.write("other-words.txt", "WEBVTT\n\n00:00.100 --> 00:00.500\n是我的\n")
    for name in ("disc.iso", "drive"):
        office.write(name, "image" * 2048)
    for paper in ("slip", "second-slip", "statement"):
        office.write(f"{paper}.pdf", f"%PDF-1.4 {paper}")
    office.must(None, "dev up --dir c --nodes 3 --scheme 2+1 --profile profile.toml")
    office.play(": secret key receiver --to keys")
    for name, role in {"leaver": "recorder", "left": "recorder", "revoked": "recorder", "deputy": "custodian"}.items():
        office.add_principal(name, f"--role {role} --unit U1")
    office.add_principal("acting", "--role approver")
    office.stations["b"].found()


def long_ago(office):
    """These things need time to reach their state."""
    office.films("due proposed approved spared executed disposed lost written recovered old")
    for name in ("lost", "written", "recovered"):
        office.rot(office.facts[f"_{name}"])
    office.play("""
        ops: cluster scrub start {why}
        legal: {copy} {_old}
        approver: request approve {request}
        legal: {copy} {_old}
        recorder: activity open A-late {visit}
        recorder: activity attach A-late {_old}
        recorder: activity end A-late
        recorder: activity open A-empty {visit}
        recorder: activity end A-empty
        custodian: device add D-issued --unit U1 --type bwc --model 警翼 --asset 7
        custodian: device issue D-issued --to recorder --accessories 充电座
        recorder: device accept D-issued
        security: principal leave left --to recorder --on {soon} {why}
        head: mandate delegate unit-head --act copy --until {soon}
        custodian: view-list give approver --item {_old} --document 卷1 --until {soon}
        legal: case open K-lost --unit U1 --title 灭失
        legal: case bind K-lost --item {_lost}
    """)
    for number in range(2, 10):
        office.play(f"security: unit add U{number} --name 第{number}中队 --profile dev")
    office.play("""
        security: unit rename U2 --name 直属中队 --basis 编办1号
        security: unit merge U3 --into U2 --basis 编办2号
        head: unit approve {record}
        security: unit abolish U4 --successor U1 --basis 编办3号
        head: unit approve {record}
        legal: item extend {_old} --until 2090-01-01 {why}
        legal: correction propose extension {_old} --record {record} {why}
        head: correction approve {correction}
    """)
    eventually(lambda: len(office.look("legal", "loss list")) == 3, "what has rotted is called lost")
    office.play("""
        custodian: loss recover recovered.mp4
        legal: loss write-off {_written} {why}
        head: loss write-off {_written} {why}
    """)
    office.pass_days(200)
    for name in ("spared", "approved", "executed", "disposed"):
        office.play(f"archivist~ disposal propose --item {{_{name}}} --basis 期满")
        office.facts[f"{name}_batch"] = office.facts["batch"]
    office.pass_days(8)


def archive(office):
    """It comes after the losses, which it would otherwise mend, and fills while the other stages run."""
    office.archive.mkdir()
    office.add_archive()


def disposals(office):
    for name in ("approved", "executed", "disposed"):
        office.play(f"legal~ disposal approve {{{name}_batch}}\nhead: disposal approve {{{name}_batch}}")
    office.play("""
        legal: disposal withdraw {spared_batch} {why}
        custodian: disposal execute {executed_batch} {supervisors}
        custodian: disposal execute {disposed_batch} {supervisors}
        archivist: disposal propose --item {_proposed} --basis 期满
    """)


def removals(office):
    steps = [
        "legal: item restrict {item} --kind suspected-secret {why}",
        "legal: secret propose --item {item} {removing}",
        "secrecy: secret approve {removal}\nhead: secret approve {removal}",
        "archivist: secret hand-over {removal} --to {removal}",
        ": secret sign {removal} --key keys/receiver.key --to {removal}.signature",
        "archivist: secret file-signature {removal} --signature {removal}.signature",
        "archivist: secret execute {removal} {supervisors}",
    ]
    reached = {"suspected": 1, "asked": 2, "allowed": 3, "handed": 4, "signed": 6, "erased": 7, "removed": 7, "kept": 2}
    office.films(" ".join(reached))
    for name, count in reached.items():
        office.play("\n".join(steps[:count]).replace("{item}", f"{{_{name}}}"))
        office.facts[f"{name}_removal"] = office.facts.get("removal")
    office.play("legal: secret withdraw {kept_removal} {why}")


def items(office):
    office.films("plain labelled restricted classified extended triggered corrected evidence held")
    office.films("quarantined", "--recorded-start 2099-01-01T08:00:00")
    office.play("""
        legal: item label {_labelled} content=检查,"复查" officer=张三
        legal: item restrict {_restricted} --kind personal-information {why}
        legal: item classify {_classified} trade-secret --basis 依据
        legal: item correct {_corrected} --recorded-start {now} {why}
        legal: item extend {_extended} --until 2090-01-01 {why}
        legal: correction propose extension {_extended} --record {record} {why}
        legal: correction withdraw {correction} {why}
        legal: item trigger {_triggered} complaint --basis 依据 --only-this
        legal: correction propose trigger {_triggered} --record {record} {why}
    """)


def cases_and_holds(office):
    for name in ("open", "closed", "archived", "permanent", "reopened", "misnamed", "offered", "moved", "declined"):
        office.play(f"legal: case open K-{name} --unit U1 --title 占道,经营")
        office.play(f"legal: case bind K-{name} --item {{_evidence}}")
    for name in ("closed", "archived", "permanent", "reopened"):
        office.play(f"legal: case close K-{name} --outcome concluded {{why}}")
    office.add_principal("second-head", "--role unit-head --unit U2")
    office.play("""
        archivist: case archive K-archived --date {today} --term-months 12
        archivist: case archive K-permanent --date {today} --permanent
        legal: case reopen K-reopened {why}
        legal: case renumber K-misnamed K-renumbered {why}
        unit-head: case transfer K-offered --to U2 {why} --document 函1号
        unit-head: case transfer K-moved --to U2 {why}
        second-head: case accept K-moved --record {record}
        unit-head: case transfer K-declined --to U2 {why}
        second-head: case decline K-declined --record {record} {why}
        legal: correction propose binding K-closed {_evidence} {why}
        head: correction approve {correction}
        legal: hold place H-item {placing} --item {_held} --document 3号
        legal: hold place H-case {placing} --case K-open
        legal: hold place H-query {placing} --unit U1 --label officer=张三
        legal: hold place H-half {placing} --item {_held}
        legal: hold release H-half {why}
        legal: hold place H-released {placing} --item {_held}
        legal: hold release H-released {why}
        head: hold release H-released {why}
    """)


def requests(office):
    office.play("""
        legal: {copy} {_plain}
        legal: {copy} {_labelled}
        approver: request reject {request} {why}
        legal: {copy} {_labelled}
        legal: request withdraw {request} {why}
        legal: {copy} {_labelled}
        approver: request approve {request}
        legal: request revoke {request} {why}
        legal: {copy} {_extended}
        legal: request file-paper {request} slip.pdf --approver approver
    """)
    paper = office.look("legal", f"request show {office.facts['request']}")["paper"]["record"]
    office.play(f"custodian: request attest {{request}} --paper {paper}")
    office.play("""
        legal: {copy} {_triggered}
        legal: request file-paper {request} second-slip.pdf --approver approver
        unit-head: {copy} {_held}
    """)
    # Times are typed in whole seconds, and nothing can be approved before it was asked for.
    time.sleep(1)
    office.play("""
        legal: request enter-oral {request} --approver approver --witness custodian --said-at {now} {why}
        legal: {copy} {_corrected}
        approver: request approve {request}
        archivist: copy-out {request} --to copies
        legal: derive import words.txt --from {_corrected} --request {request} --method transcript --tool 记事本
        legal: derive import other-words.txt --from {_corrected} --request {request} --method transcript --tool 记事本
        legal: item withdraw {item} {why}
        archivist: package make {request} --to unsigned --no-forms --no-playable
        legal: request submit --act transfer --item {_evidence} {why} {court}
        head: request approve {request}
    """)
    line = f"package make {office.facts['request']} --to court --no-forms --no-playable"
    (office.folder / "package").symlink_to(office.must("archivist", line).json["packages"][0]["folder"])
    office.play("""
        : package sign package --signer 书记员 --key keys/receiver.key --to package.receipt
        archivist: package receive package.receipt --receiver-key keys/receiver.pub
        custodian: view-list give approver --item {_plain} --document 卷2 --until {later}
        custodian: view-list give approver --item {_held} --document 卷3 --until {later}
        custodian: view-list close approver --record {record} --result 已阅
        head: mandate delegate acting --act copy --until {later} --unit U1
        head: mandate delegate acting --act copy --from {soon} --until {later}
        security: mandate appoint approver --document 任2号 --until {later}
        # A holder's next mandate drops those that have ended, so this one comes last.
        head: mandate delegate approver --act copy --until {later}
        head: mandate revoke approver --record {record} {why}
        security: mandate appoint acting --document 任1号 --until {later}
        legal: mandate confirm acting --record {record}
    """)


def devices(office):
    for name in ("offered", "returned", "lost", "faulty", "repair", "sealed"):
        office.play(f"custodian: device add D-{name} --unit U1 --type bwc")
    office.play("""
        custodian: device issue D-offered --to recorder
        custodian: device issue D-returned --to recorder
        recorder: device accept D-returned
        recorder: device return D-returned --un-ingested 0
        custodian: device report-loss D-lost --circumstances 遗失
        custodian: device report-fault D-faulty --fault 镜头破损 --reported-to 周立
        custodian: device report-fault D-repair --fault 不开机 --reported-to 周立
        unit-head: device confirm-fault D-repair
        custodian: device repair D-repair --repairer 厂家 --un-ingested 0
        station: secret seal-device D-sealed --envelope 封1 --found-by recorder {why}
        custodian: device dock-check D1 --offset-ms 1500 --un-ingested 0 --battery 80 --against 授时服务器
        custodian: device numbers D-issued 0007
        unit-head: unit custodian U1 custodian
        unit-head: unit deputy U1 deputy --until {later}
    """)
    (office.folder / "misfiled.mp4").write_bytes(os.urandom(3000))
    office.play("""
        station: ingest misfiled.mp4 --device D-late --unit U1 --receipts receipts
        custodian: device add D-late --unit U2 --type bwc
    """)
    stamp = re.sub(r"\D", "", office.time(-60))
    for number in ("D1", "unknown"):
        card = office.folder / f"card-{number}"
        (card / "DCIM").mkdir(parents=True)
        (card / f"DCIM/{number}_000001{stamp}_0001.MP4").write_bytes(os.urandom(3000))
    office.stations["b"].replace_disk()
    office.give_up_holders()
    office.stations["b"].dock("spare", office.folder / "card-unknown")
    (office.folder / "card-D1").rename(office.folder / "b/bays/1")


def activities(office):
    office.facts |= {f"ago{minutes}": office.time(-60 * minutes) for minutes in (10, 20, 30, 40)}
    office.films("visit", f"--recorded-start {office.time(-2400)} --recorded-end {office.time(-2100)}")
    office.play("""
        recorder: activity open A-full {visit} --started {ago40} --matter 占道经营
        recorder: activity phase A-full 询问 --started {ago30} --place 室内
        recorder: activity attach A-full {_visit}
        recorder: activity end A-full --at {ago10}
        recorder: activity correct A-full --field place --value 湖滨路 {why}
        recorder: activity return A-full --at {now} --delay away
        recorder: ingest statement.pdf --device desk --unit U1
    """)
    office.facts["told"] = f"--statement {office.facts['item']} --reported-to 周立 --kept-by custodian"
    office.play("""
        recorder: activity interruption A-full --from {ago30} --to {ago20} --cause battery_low --text 没电 {told}
        recorder: activity open A-open {visit} --started {ago10}
        recorder: activity open A-exempt {visit}
    """)
    consent = "--legal-basis 第十六条 --consented-by 周立 --office on_scene"
    office.play(f"recorder: activity exempt A-exempt --cause secrecy --text 暗访 {consent}")
    office.play("head: trail enter --activity A-full --person recorder --sanction criticism --decided-by head {why}")


def other_systems(office):
    """A film is matched and another is in doubt. The old store's index names a unit that has been merged since."""
    for name, minutes in {"matched": 100, "doubtful": 200}.items():
        (office.folder / f"{name}.mp4").write_bytes(os.urandom(3000))
        line = f"ingest {name}.mp4 --device D-issued --unit U1 --recorded-start {office.time(-60 * minutes)}"
        office.play(f"station: {line}")
    sheet = "事项编号,执法人员,执法证号,开始时间,结束时间,执法类型,地点,当事人,案号,单位\n"
    for name, minutes in {"M-matched": 100, "M-first": 200, "M-second": 201, "M-new": 300}.items():
        office.write("entered.csv", sheet)
        times = f"{office.time(-60 * (minutes + 5))},{office.time(-60 * (minutes - 5))}"
        sheet += f"{name},recorder、李娜,1、2,{times},巡查,人民路,商行,K{minutes},U1\n"
    office.write("matters.csv", sheet)
    office.write("bad-matters.csv", sheet.replace("recorder", "张三", 1).replace("K300,U1", "K300,某队"))
    office.play("system: matter import entered.csv --trust-clocks --complete --apply")
    require(len(office.look(None, "matter doubts")) == 1, "overlapping matters are a doubt")
    (office.folder / "old").mkdir()
    for name in ("taken", "different", "unlisted"):
        (office.folder / f"old/{name}.mp4").write_bytes(os.urandom(3000))
    index = "文件路径,资料编号,执法人员,开始时间,案号,MD5,单位\n"
    for name, digest in {"taken": "", "different": "0" * 32, "missing": ""}.items():
        index += f"{name}.mp4,旧{len(index)},张三,2022-03-04 10:00:00,K2022,{digest},U3\n"
    office.write("old.csv", index)
    office.play("""
        legal: takeover open old-open --system 原平台 --custodian custodian
        legal: takeover open old-done --system 原平台 --custodian custodian
        legal: takeover backdate old-done {why}
        head: takeover backdate old-done {why}
        custodian: takeover run old-done --folder old --index old.csv --map U3=U2 --apply
        custodian: takeover finish old-done --report old-report.csv --leave-rest
    """)


def inspections(office):
    office.play("""
        inspector: draw record --unit U1 --from 2020-01-01 --to {soon} --ratio 100 --label officer=张三
        inspector~ inspection result {draw} --item {_labelled} --head use=met
        inspector~ draw export {draw} --to proof.draw
        inspector: inspection target --item {_plain} --item {_held} --complaint 12345 {why}
    """)
    sheet = f"#{office.facts['record']} --item {{_plain}}"
    remedy = "--problem 未告知 --measure 培训 --responsible recorder --due {soon}"
    office.play(f"inspector: inspection result {sheet} --head use=not␣met {remedy}")
    office.play(f"recorder: inspection rectified {sheet} --entry {{record}} --done 已培训")
    office.play("inspector: report issue 2020-01")


def organisation(office):
    office.play("""
        security: principal leave leaver --to recorder --on {later} {why}
        security: principal revoke revoked {why}
        security: principal register 王芳 --passkey-only --role recorder --unit U1
        security: passkey invite 王芳
        security: unit merge U5 --into U1 --basis 编办4号
        security: unit split U6 --into U1 --into U2 --basis 编办5号 --from {later}
        head: unit approve {record}
        security: profile propose longer.toml
        security: profile propose other.toml
        head: profile approve other --record {record}
        recorder: inbox ask legal --text 请看
    """)


def certificates(office):
    office.play("""
        inspector~ disposal sign {disposed_batch}
        unit-head~ disposal sign {disposed_batch}
        archivist~ disposal certificate {disposed_batch} --to disposal.json
        custodian: secret copies {removed_removal} --destroyed 0 --note 已毁
        inspector~ secret close {removed_removal}
        unit-head~ secret close {removed_removal}
        archivist~ secret certificate {removed_removal} --to removal.json
    """)


def operations(office):
    (office.folder / "second-archive").mkdir()
    office.play(f"ops: archive add spare {office.folder}/second-archive {{why}}")
    office.play("""
        ops: cluster quota set --unit U1 --stored 50TB {why}
        ops: cluster quota set --principal station --daily 500GB {why}
        ops: cluster line limit d1 1gbit --hours 22:00-06:00 {why}
        ops: backup write backups
        auditor: ledger checkpoint --to checkpoint
        auditor: ledger rows --to rows.jsonl
        auditor~ ledger export --to records.jsonl
        : dev add-node --dir c --can-vote
        ops~ cluster voter replace n3 n4 {why}
        ops: cluster voter withdraw {record} {why}
        ops: cluster voter replace n2 n4 {why}
    """)
    for name in ("withdrawn", "waiting"):
        (office.folder / f"{name}-disk").mkdir()
        office.play(f": node init --district d1 --address 127.0.0.1 --disk {name}-disk --to {name}")
        [request] = (office.folder / name).glob("*.request")
        office.play(f"ops: cluster admit {request}")
        if name == "withdrawn":
            office.play("ops: cluster admission withdraw {proposal} {why}")
    shares = "new-shares/share-1.txt new-shares/share-3.txt"
    digits = office.facts["fingerprint"].replace(" ", "␣")
    office.play(f"""
        : cluster keys generate --to new-shares
        : cluster keys seal {shares} --for {request} --fingerprint {digits} --to next.keys
        ops: cluster keys propose next.keys {{why}}
        ops: cluster keys withdraw {{record}} {{why}}
        ops: cluster keys propose next.keys {{why}}
    """)
    eventually(lambda: office.archive_status()["archived"], "an archive fills")


def witness(office):
    address = f"127.0.0.1:{reserve_ports()[0]}"
    made = office.must(None, "witness init witness --name example/w1 --policy c/policy.tlog-policy")
    key = re.search(r'example/w1\+[^"\s]+', made.out)
    require(key, "a witness shows its key", made.out)
    with (office.folder / "witness.log").open("w") as log:
        office.witness = office.trial.spawn("witness", "run", "witness", "--listen", address, stdout=log, stderr=log)
    office.play(f"security: cluster witness add {key[0]} http://{address} {{why}}")
    eventually(lambda: office.look(None, "cluster witness list")[0]["cosigned_at"], "a witness cosigns")
    office.write("c/policy.tlog-policy", office.must(None, "ledger policy --history", lang="en").out)


def maintenance(office):
    """The fourth node stays off, for the commands that read a stopped node."""
    office.play("""
        ops: cluster maintenance announce n4 --for 1h {why}
        ops: cluster scrub pause --for 1h {why}
        : dev stop n4 --dir c
    """)


STAGES = [found, long_ago, archive, disposals, removals, items, cases_and_holds, requests, devices, activities]
STAGES += [other_systems, inspections, organisation, certificates, operations, witness, maintenance]
