#!/usr/bin/env python3
"""A custodian takes over a vendor's store on a trial cluster. The chapters run in order, and each names a promise.

tests/takeover/play.py BINARY
"""

import csv
import hashlib
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections import Counter
from datetime import datetime, timedelta
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "common"))
sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "whole"))

import agreement
import unseen
from small import same
from trial import PATIENCE_SECONDS, within
from world import World, require

NAME, CASE, PREFIX = "old-2022", "厦城罚〔2022〕7号", "D:\\执法视频"
HEADINGS = ["资料编号", "文件路径", "执法人员", "设备编号", "开始时间", "结束时间", "案号", "案由", "校验值", "当事人"]
SOURCE = f"--folder old --index index.csv --prefix {PREFIX} --unit U1 --label party=当事人"
COLUMNS = ["row", "path", "old_number", "outcome", "item", "problem"]
ROWS = 120
# Rows with a story. A number is also the row's place below the title and the headings.
IN_CASE, ALTERED, MISSING, BAD_TIME, BAD_CASE, LATER = 0, 3, 4, 5, 6, ROWS
# These are too large for one call, so a kill finds them half sent.
STREAMED = (12, 32, 52)
STRAY = "2022/03/未登记.MP4"
# Published with the algorithm, since Python may be built without it.
SM3_OF_ABC = "66c7f0f462eeedd9d1f2d46bdc10e4e24167c4875cf2f7a2297da02b8f4ba8e0"
PROOF_BEGINS = {"en": "the proof begins at the seal", "zh": "证明自入库时起"}


class Office(World):
    def __init__(self, binary, folder):
        super().__init__(binary, folder, [])
        self.environment["STRONGROOM_STATE"] = str(folder / "state")
        self.rows, self.digests = [], {}
        for number in range(ROWS):
            self.record(number)
        self.file(ALTERED).write_bytes(b"not what was recorded")
        self.digests[ALTERED] = hashlib.sha256(b"not what was recorded").hexdigest()
        self.file(MISSING).unlink()
        (folder / "old" / STRAY).write_bytes(os.urandom(100))
        self.rows[IN_CASE] |= {"案号": CASE, "案由": "占道经营"}
        self.rows[BAD_TIME] |= {"开始时间": "3/1/2022 9:00", "案号": "厦城罚〔2022〕8号"}
        # Only the cluster refuses this one: a new case may have no invisible character.
        self.rows[BAD_CASE] |= {"案号": "厦城罚〔2022〕\u200b9号"}
        self.export()

    def file(self, number):
        return self.folder / f"old/2022/03/MOV{number:04}.MP4"

    def record(self, number):
        content = b"abc" if number == 2 else os.urandom(5 << 20 if number in STREAMED else 2000)
        self.file(number).parent.mkdir(parents=True, exist_ok=True)
        self.file(number).write_bytes(content)
        self.digests[number] = hashlib.sha256(content).hexdigest()
        digest = {1: self.digests[number], 2: SM3_OF_ABC}.get(number, hashlib.md5(content).hexdigest().upper())
        start = datetime(2022, 3, 1, 9) + timedelta(hours=number)
        times = [f"{at:%Y/%m/%d %H:%M:%S}" for at in (start, start + timedelta(minutes=5))]
        path = f"{PREFIX}\\2022\\03\\mov{number:04}.mp4"
        cells = [f"Z{number}", path, "林小红", "D1" if number % 2 else "DSJ-77", *times, "无", "", digest, "鑫禾餐饮店"]
        self.rows.append(dict(zip(HEADINGS, cells, strict=True)))

    def export(self):
        with (self.folder / "index.csv").open("w", encoding="gb18030", newline="") as index:
            csv.writer(index).writerows([["执法音视频资料清单"], HEADINGS, *(row.values() for row in self.rows)])

    def old_store(self):
        paths = [self.folder / "old", *(self.folder / "old").rglob("*")]
        return {path: (path.stat().st_ctime_ns, path.is_file() and path.read_bytes()) for path in paths}

    def reports(self):
        return [self.look("inspector", f"report month {month} --unit U1") for month in ("2022-03", "2022-04")]

    def items(self):
        """Every item that was taken over, by its number in the old store. None may be there twice."""
        items = [it for it in self.look("legal", "item list --unit U1 --limit 1000") if "old_number" in it["labels"]]
        by_number = {int(label(item, "old_number")[1:]): item for item in items}
        require(len(by_number) == len(items), "no row becomes two items")
        return by_number

    def take(self, options=""):
        return self.run("custodian", f"takeover run {NAME} --apply {options}")

    def kill_after(self, count):
        """Kills a run once its journal has so many rows."""
        words = ["--as", "custodian", "takeover", "run", NAME, "--apply", *SOURCE.split()]
        quiet = {"stdin": subprocess.DEVNULL, "stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
        with self.trial.spawn(*words, **quiet) as run:
            within(PATIENCE_SECONDS, lambda: run.poll() is not None or self.journalled() >= count, pause=0.002)
            run.kill()
        is_midway = run.returncode == -signal.SIGKILL and self.journalled() >= count
        require(is_midway, "the run is killed midway", f"it ended with {run.returncode}")

    def journalled(self):
        return sum(path.read_bytes().count(b"\n") for path in self.folder.glob("state/takeovers/*/taken"))


def label(item, name):
    return item["labels"][name]


def figures(outcome):
    names = ["to_take", "taken", "taken_but_different", "files_missing", "bad_rows", "not_in_index"]
    return tuple(outcome.json[name] for name in names)


def only_its_custodian_takes_and_only_once_another_office_has_opened_it(office):
    require(not office.take(SOURCE), "nothing is taken before the opening")
    opening = f"takeover open {NAME} --system 原采集平台 --custodian custodian"
    same(office.run("custodian", opening).code, 3, "a custodian opens no takeover")
    office.must("legal", opening)
    require(not office.run("station", f"takeover run {NAME} --apply"), "a station takes nothing over")
    same(office.items(), {}, "a refused run enters nothing")


def the_plan_names_a_bad_row_and_moves_nothing(office):
    plan = office.run("custodian", f"takeover run {NAME} --list plan.csv")
    same((plan.code, figures(plan)), (1, (ROWS - 3, 0, 0, 1, 2, 1)), "the plan counts every row")
    bad = [line for line in lines(office, "plan.csv") if line["outcome"] == "bad"]
    same([line["row"] for line in bad], [str(BAD_TIME + 3), str(BAD_CASE + 3)], "rows have people's numbers")
    require("开始时间" in bad[0]["problem"], "a bad row's column is named", bad)
    same(office.items(), {}, "a plan enters nothing")


def each_file_is_taken_once_despite_kills_and_a_lost_state(office):
    for count in (10, 30, 50):
        office.kill_after(count)
    shutil.rmtree(office.folder / "state")
    same(figures(office.take(SOURCE)), (0, ROWS - 4, 1, 1, 2, 1), "a run goes on to the end")
    expected = {number: office.digests[number] for number in set(range(ROWS)) - {MISSING, BAD_TIME, BAD_CASE}}
    same({number: item["sha256"] for number, item in office.items().items()}, expected, "each row has its own file")
    same(office.look("legal", "takeover list")[0]["items"], ROWS - 3, "the cluster counts each once")


def a_bad_row_leaves_nothing_and_is_taken_once_it_is_corrected(office):
    same([case["case"] for case in office.look("legal", "case list")], [CASE], "a bad row opens no case")
    early = office.run("custodian", f"takeover finish {NAME} --report report.csv")
    require(not early and not (office.folder / "report.csv").exists(), "rows are not left without a word", early.err)
    office.rows[BAD_TIME]["开始时间"] = "2022年3月1日 9:00"
    office.rows[BAD_CASE]["案号"] = "NULL"
    office.export()
    done = office.take()
    same((done.code, figures(done)), (0, (0, ROWS - 2, 1, 1, 0, 1)), "corrected rows are taken")
    same(len(office.look("legal", "case list")), 2, "a database's word for nothing is no case")
    early = office.run("custodian", f"takeover finish {NAME} --report report.csv")
    require(not early, "a missing file may lie on a disk that is not mounted, so it is not left without a word")


def items_keep_the_old_systems_claims(office):
    items = office.items()
    item = items[IN_CASE]
    claims = {"takeover": NAME, "old_officer": "林小红", "old_case": CASE, "party": "鑫禾餐饮店"}
    same({name: label(item, name) for name in claims}, claims, "the claims are labels")
    facts = [item[name] for name in ("device", "recorded_start", "recorded_end", "quarantined")]
    expected = ["DSJ-77", "2022-03-01T09:00:00.000+08:00", "2022-03-01T09:05:00.000+08:00", False]
    same(facts, expected, "camera and times are the index's, also for a camera that is not registered")
    bound = office.look("legal", f"item find --case {CASE}")
    same([it["item"] for it in bound], [item["item"]], "an item is evidence of its old case")
    found = office.look("legal", "item find --officer 林小红 --limit 1000")
    same(len(found), len(items), "items are found by their officer")
    same([label(items[number], "old_digest").split(":")[0] for number in range(3)], ["md5", "sha256", "sm3"], "digests")
    require(all("TAKEN_OVER" in item["findings"] for item in items.values()), "each item is marked")
    differing = [number for number, item in items.items() if "OLD_DIGEST_DIFFERS" in item["findings"]]
    same(differing, [ALTERED], "only the altered file differs from its old digest")


def nothing_is_late_and_no_past_report_changes(office):
    shown = office.look("legal", f"item show {office.items()[1]['item']}")
    same((shown["ingest"], shown["labels_missing"]), (None, []), "an old item has no deadlines")
    same(office.reports(), office.reports_before, "past reports stay as they were")


def the_old_store_is_only_read(office):
    for line in (f"run {NAME} --list old/a.csv", f"run {NAME} --list index.csv", f"finish {NAME} --report old/a.csv"):
        refused = office.trial.execute("takeover", *line.split())
        same(refused.code, 2, "our own files are refused a place in the old store")
    require(office.old_store() == office.old_store_before, "the old store is unchanged")


def retention_counts_from_the_recording_only_after_two_signatures_and_a_grace(office):
    for number, office_name in enumerate(("legal", "head"), LATER):
        office.must(office_name, f"takeover backdate {NAME} --reason 沿用原期限")
        office.record(number)
        office.export()
        require(office.take(), "new rows are taken")
    half, whole = (office.items()[number] for number in (LATER, LATER + 1))
    require(half["retention"]["start"] >= half["sealed_at"], "one signature moves nothing", half["retention"])
    same(whole["retention"]["start"], whole["recorded_end"], "two signatures count from the recording")
    kept = datetime.fromisoformat(whole["retention"]["kept_until"]) - datetime.fromisoformat(whole["sealed_at"])
    require(kept.days in (90, 91), "nothing falls due in its first 90 days", kept)


def a_machine_that_lacks_the_journal_signs_no_report(office):
    office.must("custodian", f"takeover run {NAME} {SOURCE} --state elsewhere")
    ended = office.run("custodian", f"takeover finish {NAME} --report other.csv --leave-rest --state elsewhere")
    require(not ended and not (office.folder / "other.csv").exists(), "no report contradicts the cluster", ended.out)


def the_signed_report_has_its_four_lists(office):
    items = office.items()
    ended = office.must("custodian", f"takeover finish {NAME} --report report.csv --leave-rest").json
    report = lines(office, "report.csv")
    outcomes = {"taken": ROWS, "different": 1, "missing": 1, "not-in-index": 1, "unseen": 1}
    same(Counter(line["outcome"] for line in report), outcomes, "the report has every row and every file")
    odd = [(line["outcome"], line["old_number"] or line["path"]) for line in report if line["outcome"] != "taken"]
    named = [("different", f"Z{ALTERED}"), ("missing", f"Z{MISSING}"), ("not-in-index", STRAY)]
    same(odd, [*named, ("unseen", "")], "it names them, and says that the state was lost")
    listed = {int(line["old_number"][1:]): line["item"] for line in report if line["item"]}
    same(listed, {number: item["item"] for number, item in items.items()}, "it names each row's item")
    office.must(None, "verify report.csv")
    (record,) = office.look("auditor", f"ledger records --from {ended['record']} --limit 1")
    digest = hashlib.sha256((office.folder / "report.csv").read_bytes()).hexdigest()
    same((record["act"], record["facts"]["digest"]), ("takeover.finish", digest), "the ledger has the report's digest")
    require("assent_by" in record["facts"], "the custodian has signed it", record["facts"])
    office.record(LATER + 2)
    office.export()
    require(not office.take() and len(office.items()) == len(items), "nothing is taken after the end")


def a_package_says_where_the_proof_begins(office):
    items = office.items()
    wanted = f"--item {items[IN_CASE]['item']} --item {items[ALTERED]['item']}"
    request = office.must("legal", f"request submit --act copy {wanted} --reason 听证").json["request"]
    office.must("approver", f"request approve {request}")
    office.must("archivist", f"package make {request} --to court --no-forms --no-playable")
    for lang, sentence in PROOF_BEGINS.items():
        said = office.must(None, "verify court", lang=lang).out
        same(said.count(sentence), 2, "the receiver is told where the proof begins")
    same(said.count("与原系统记载的校验值不符"), 1, "the receiver is told of a digest that differed")


def a_file_in_two_cases_is_taken_for_each_and_a_row_that_goes_stays_in_the_report(office):
    office.must("legal", "takeover open second --system 另一平台 --custodian custodian")
    rows = ["文件名,案号", *(f"MOV{STREAMED[0]:04}.MP4,城罚{number}号" for number in (1, 2))]
    (office.folder / "second.csv").write_text("\n".join(rows), encoding="utf-8")
    office.must("custodian", "takeover run second --folder old --index second.csv --unit U1 --apply")
    (office.folder / "second.csv").write_text("\n".join(rows[:2]), encoding="utf-8")
    office.must("custodian", "takeover finish second --report second-report.csv")
    taken = {line["item"] for line in lines(office, "second-report.csv") if line["outcome"] == "taken"}
    bound = {office.look("legal", f"item find --case 城罚{number}号")[0]["item"] for number in (1, 2)}
    require(taken == bound and len(taken) == 2, "the report has every item of the takeover", (taken, bound))


def the_auditor_recomputes_the_same_retention(office):
    office.must("auditor", "ledger rows --to rows.jsonl")
    office.must("auditor", "ledger export --to records.jsonl")
    office.must("auditor", "ledger recompute records.jsonl --rows rows.jsonl")


def lines(office, name):
    with (office.folder / name).open(encoding="utf-8-sig", newline="") as file:
        rows = list(csv.reader(file))[1:]
    # A plan has more columns than a report.
    return [dict(zip(COLUMNS, map(str.strip, cells), strict=name != "plan.csv")) for cells in rows]


CHAPTERS = [
    only_its_custodian_takes_and_only_once_another_office_has_opened_it,
    the_plan_names_a_bad_row_and_moves_nothing,
    each_file_is_taken_once_despite_kills_and_a_lost_state,
    a_bad_row_leaves_nothing_and_is_taken_once_it_is_corrected,
    items_keep_the_old_systems_claims,
    nothing_is_late_and_no_past_report_changes,
    the_old_store_is_only_read,
    retention_counts_from_the_recording_only_after_two_signatures_and_a_grace,
    a_machine_that_lacks_the_journal_signs_no_report,
    the_signed_report_has_its_four_lists,
    a_package_says_where_the_proof_begins,
    a_file_in_two_cases_is_taken_for_each_and_a_row_that_goes_stays_in_the_report,
    unseen.no_report_is_signed_while_a_part_of_the_store_is_away,
    unseen.a_journal_that_is_damaged_old_or_lost_hides_no_dropped_share,
    unseen.empty_folders_and_further_columns_need_no_option,
    agreement.plan_and_run_agree_on_random_indexes,
    agreement.a_hyperlink_names_the_file_unless_its_text_names_another,
    agreement.a_plan_names_what_is_doubtful,
    agreement.a_plan_says_that_a_quota_will_stop_the_run,
    the_auditor_recomputes_the_same_retention,
]


def main():
    with tempfile.TemporaryDirectory() as folder:
        office = Office(str(Path(sys.argv[1]).resolve()), Path(folder))
        with office.trial:
            office.must(None, "dev up --dir c --nodes 3 --scheme 2+1 --no-console")
            office.reports_before, office.old_store_before = office.reports(), office.old_store()
            for chapter in CHAPTERS:
                began = time.monotonic()
                chapter(office)
                print(f"{chapter.__name__.replace('_', ' ')}: {time.monotonic() - began:.1f} s", flush=True)


if __name__ == "__main__":
    main()
