#!/usr/bin/env python3
"""Runs every reading command as text, CSV and JSON, in both languages, on a cluster that has every kind of thing in
every state. `states.py` builds the cluster."""

import argparse
import csv
import difflib
import io
import itertools
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "common"))

from states import STAGES, WORDS, Office
from trial import CHECKOUT, Outcome
from world import Broken

THREADS = min(4, os.cpu_count() + 1)

# A list, the key that names its things, and the values of `state` that it must have. `{key}` below is each of them.
LISTS = {
    "item list": ("item", ""),
    "case list": ("case", "open closed archived"),
    "case transfers K-offered": (None, "offered"),
    "case transfers K-moved": (None, "taken"),
    "case transfers K-declined": (None, "declined"),
    "hold list --all": ("hold", "standing releasing released"),
    "request list": ("request", "pending approved rejected withdrawn revoked spent expired lapsed"),
    "view-list list": (None, "open closed"),
    "mandate list": (None, "unconfirmed to␣come in␣force over revoked"),
    "correction list": ("correction", "proposed approved in-force withdrawn"),
    "disposal list": ("batch", "proposed approved withdrawn executed closed"),
    "secret list": ("removal", "proposed approved signed executed closed withdrawn"),
    "loss list --written-off": (None, "lost"),
    "draw list": ("draw", "completed"),
    "inspection list": ("record", ""),
    "device list": ("device", ""),
    "activity list": ("activity", ""),
    "unit list": ("unit", ""),
    "holder list": ("holder", ""),
    "cluster voter list": (None, "waits withdrawn"),
    "cluster admission list": (None, "waits approved withdrawn"),
}
# Where things have no `state`, some of them must have each of these values, and some must not.
TRAITS = {
    "item list": "derived_from withdrawn_record restriction class quarantined other_statements loss recovered_record"
    " labels holds",
    "activity list": "phases interruptions exemptions corrections",
    "package list": "receipts",
    "request list": "paper",
    "case list": "former_numbers",
    "unit list": "until",
    "principal list": "revoked",
    "holder list": "closed",
    "profile list": "version",
    "unit waiting": "approved_by",
    "takeover list": "backdated_by report_record",
}
DEVICE_PLACES = {"store", "person", "lost", "repair", "sealed"}

# `[WHO:] COMMAND [-> EXIT CODE]`. Without WHO, the trial picks the usual role. `{to}` is a path that does not exist.
READINGS = """
activity show {activity}
activity gaps {activity}
trail activity {activity}
activity list
activity gaps
activity overdue
activity late --month {first_month}
recorder: activity proposed
archive status
archive status --waiting nas
archive drill archive {shares} --to {to}
backup list
backup check backups
case list
case show {case}
case items {case}
case transfers {case}
case transfers
case import cases.csv
cluster status
cluster clock
cluster samples
cluster quota
cluster maintenance
cluster scrub
cluster line
cluster span
cluster span set 3 --dry-run
cluster set-kind catalogue n1 --dry-run
cluster work
cluster rules
cluster size --cameras 500
cluster orphans
cluster rebalance
cluster repair
cluster admission list
cluster voter list
cluster voter replace n1 n4 {why} --dry-run
cluster voter resize 5 {why} --dry-run
cluster keys list
cluster witness list
cluster time-authority show
cluster plan --add d4=2x8TiB --rebalance
cluster drain n4 {why} --dry-run
cluster undrain n4 {why} --dry-run
cluster remove n4 {why} --dry-run
cluster lost n4 {why} --dry-run
cluster ok-to-stop n4
correction list
correction show {correction}
legal: correction propose outages --unrecorded 1h {why} --dry-run
dev status --dir c
device list
device show {device}
device ledger {device}
trail device {device}
device equipment
device not-collected
device import devices.csv
device clearance leaver --check
device clearance recorder --check
disposal list
disposal show {batch}
disposal items {batch} --to {to}
disposal certificate {closed_batch} --to {to}
archivist: disposal propose --due --unit U1 --basis 期满 --dry-run
archivist: disposal propose --item due.mp4 --item held.mp4 --item evidence.mp4 --basis 期满 --dry-run
doctor --config c/nodes/n4/node.toml -> 1
draw list
draw show {draw}
draw verify {draw}
draw verify proof.draw
draw export {draw} --to {to}
inspector: draw record --from 2020-01-01 --to 2090-01-01 --ratio 10 --dry-run
event list --limit 1000
recorder: event list --limit 5
form list
form fill matters-list K-archived --draft --no-pdf --to {to}
fsck c/nodes/n4
hold list
hold list --all
hold show {hold}
legal: hold place H-new {placing} --unit U1 --dry-run
holder list
holder copies {holder}
{role}: inbox
legal: inbox --waiting
inspection list
inspection sheet {draw}
inspection sheet #{record}
item list
item show {item}
item explain {item}
item history {distinct_item}
trail item {distinct_item}
item show {disposed} -> 3
item explain {disposed} -> 3
item history {disposed}
trail item {disposed}
item show {removed}
item explain {removed}
item history {removed}
trail item {removed}
item search mp4
item find 张三
item count
item due
item misfiled
item uploads
ledger checkpoint
ledger checkpoint --since checkpoint
ledger records --limit 300
ledger records --from 301 --limit 1000
ledger prove 5
ledger consistency 5 9
ledger policy
ledger policy --history
ledger digest list
ledger digest latest
ledger export --to {to}
ledger rows --to {to}
ledger recompute records.jsonl
loss list
loss list --written-off
mandate list
matter doubts
matter import matters.csv
matter import bad-matters.csv -> 1
node check-config c/nodes/n1/node.toml
node survey --home c/nodes/n4 --to {to}
node migrate c/nodes/n4 --dry-run
package list
package read-back disc.iso drive
passkey list
passkey consoles
sso show
sso list
pki inspect c/identities/leaver.pem
principal list
principal people
principal whoami
principal tasks {person}
trail person {person}
head: principal signed
principal import people.csv
security: principal leave deputy --to custodian {why} --dry-run
profile list
profile show dev
profile show dev --proposed
profile check profile.toml
profile preview longer.toml
receipt fetch plain.mp4 --to {to}
recovery check c/recovery-shares/share-1.txt c/recovery-shares/share-3.txt --genesis c/genesis.cbor
register uses
register interruptions
register exemptions
register notices --all
register look-alikes
report month {month}
report month {month} --people
report month {month} --list requests
report month {first_month}
report show 2020-01 --unit U1
request list
request show {request}
secret list
secret show {removal}
secret copies {removal}
secret certificate {closed_removal} --to {to}
legal: secret propose --item suspected.mp4 {removing} --dry-run
archivist: secret execute {signed_removal} {supervisors} --dry-run
station list
station undocked
station status --config b/station.toml
station check card-unknown --config b/station.toml
takeover list
takeover run old-open --folder old --index old.csv --map U3=U2 --state {to}
unit list
unit show {unit}
unit keepers U1
unit waiting
security: unit rename U7 --name 中队 --basis 据 --dry-run
security: unit merge U7 --into U8 --basis 据 --dry-run
security: unit split U7 --into U8 --into U9 --basis 据 --dry-run
security: unit abolish U7 --successor U8 --basis 据 --dry-run
verify package/
verify copies
verify statement.pdf.receipt
verify disposal.json
verify removal.json
view-list list
witness show witness
"""

# A command reads if its name, its options or the first word of its help says so. Any other changes something.
READING_NAME = r"(^| )(list|show|status|check|verify|inspect|explain|history|[a-z]+[^s\W]s)$"
READING_HELP = r"(Lists|Shows|Prints|Checks|Verifies|Previews|Counts|Compares|Searches|Finds|One|All) "
NOT_RUN = {
    "archive load": "changes something",
    "archive verify": "changes something",
    "cluster deploy": "its plan needs machines that answer over SSH",
    "cluster restore run": "its plan needs machines that answer over SSH",
    "cluster upgrade": "its plan needs machines that answer over SSH",
    "derive stills": "changes something",
    "device numbers": "changes something",
    "form templates": "changes something",
    "node load-backup": "changes something",
    "secret sign": "changes something",
    "takeover finish": "changes something",
}

# Faults of the product that are not mended yet: the command, and the rule that it breaks.
KNOWN = {
    # A time inside a sentence or a composed cell is not put into the language's form.
    ("item show", "no ISO time in Chinese"),
    ("ledger records", "no ISO time in Chinese"),
    ("profile list", "no ISO time in Chinese"),
    ("secret execute", "no ISO time in Chinese"),
    ("secret propose", "no ISO time in Chinese"),
    ("secret show", "no ISO time in Chinese"),
    ("trail item", "no ISO time in Chinese"),
    ("verify", "no ISO time in Chinese"),
    # The JSON is a list, and CSV is refused with "this is no list".
    ("secret propose", "a list has CSV"),
    ("verify", "a list has CSV"),
}

CATALOGUE = (CHECKOUT / "locales/en.ftl").read_text()
HYPHENATED = r"(?<![\w./-])[a-z]+(?:-[a-z]+)+(?![\w./-])"
# The hyphenated words that messages use. Any other in a text is a message's id, unless the JSON has it as a value.
SPOKEN = set(re.findall(HYPHENATED, re.sub(r"(?m)^\s*\.?[\w-]+ =", "", CATALOGUE)))
DEBUG_PRINT = r"\b(null|None|Some\(|Ok\(|Err\(|[A-Z]\w+ \{ \w+:)|\{ ?\$\w+|(?<!= )[\[{]\""
NO_LIST = {"en": "this is no list"}
NO_LIST["zh"] = re.search(r"(?m)^output-not-list = (.*)", (CHECKOUT / "locales/zh.ftl").read_text())[1]


@dataclass
class Reading:
    number: int
    who: str
    line: str
    code: int
    command: str
    # Whether CSV is tried also where the command's answer is no list.
    is_first: bool

    def __str__(self):
        return f"--as {self.who} {self.line}" if self.who else self.line


def helps(office):
    """The help of each command. A noun that also runs bare is a command too."""

    def help_of(name):
        return execute(office, office.binary, f"--lang en {name} -h").out

    found, level = {}, [""]
    with ThreadPoolExecutor(THREADS) as threads:
        while level:
            texts, level = list(zip(level, threads.map(help_of, level), strict=True)), []
            for name, text in texts:
                listed = re.search(r"^Commands:\n(.*?)\n\n", text, re.M | re.S)
                below = re.findall(r"^  (\S+)", listed[1], re.M) if listed else []
                level += [f"{name} {word}".strip() for word in below if word != "help"]
                if not below or re.search(r"^Usage: .*\[COMMAND\]", text, re.M):
                    found[name] = text
    return found


def coverage_faults(commands, readings):
    run = {it.command for it in readings}
    for name, text in commands.items():
        reads = re.search(READING_NAME, name) or re.match(READING_HELP, text)
        if (reads or re.search(r"^ +--dry-run|\[COMMAND\]", text, re.M)) and name not in run | set(NOT_RUN):
            yield f"{name}: seems to read; add it to READINGS, or to NOT_RUN with the reason"
    for name in NOT_RUN.keys() - (commands.keys() - run):
        yield f"{name}: is in NOT_RUN, but is run or is no command"


def survey(office):
    """The values of each `{key}`, the states that were reached, and those that were not."""
    with ThreadPoolExecutor(THREADS) as threads:
        lines = list(LISTS | TRAITS)
        rows = dict(zip(lines, threads.map(lambda line: office.look(None, line), lines), strict=True))
    values = {key: [row[key] for row in rows[line]] for line, (key, _) in LISTS.items() if key}
    faults, reached = [f"no {key} exists" for key in values if not values[key]], 0
    for line, (key, wanted) in LISTS.items():
        states = {row["state"].replace(" ", "␣") for row in rows[line] if "state" in row}
        faults += [f"{line}: nothing is {state}, only {states}" for state in set(wanted.split()) - states]
        values |= {f"{row['state']}_{key}": [row[key]] for row in rows[line] if key and "state" in row}
        reached += len(states)
    for line, traits in TRAITS.items():
        for trait in traits.split():
            reached += 1
            if len({bool(row.get(trait)) for row in rows[line]}) < 2:
                faults.append(f"{line}: all or none have `{trait}`")
    places = {office.look(None, f"device show {device}")["place"] for device in values["device"]}
    faults += [f"no device is at `{place}`, only at {places}" for place in DEVICE_PLACES - places]
    reached += len(places)
    values |= {name: [words] for name, words in WORDS.items()} | {"to": ["{to}"]}
    values |= json.loads((office.folder / "built.json").read_text())
    # Of the items that have values for the same keys, one stands for all.
    shapes = {(row["restriction"], *(key for key in row if row[key])): row["item"] for row in rows["item list"]}
    values["distinct_item"] = list(shapes.values())
    values["person"] = ["recorder", "custodian", "leaver", "left"]
    values["role"] = ["recorder", "custodian", "unit-head", "legal", "approver", "head", "archivist", "inspector"]
    values["role"] += ["secrecy", "security", "ops"]
    return values, reached, faults


def expand(values, commands):
    readings, seen = [], set()
    for template in READINGS.strip().splitlines():
        keys = re.findall(r"\{(\w+)\}", template)
        for chosen in itertools.product(*(values.get(key, []) for key in keys)):
            filled = template.format(**dict(zip(keys, chosen, strict=True)))
            who, line, code = re.fullmatch(r"(?:(\S+): )?(.*?)(?: -> (\d))?", filled).groups()
            command = max((name for name in commands if f"{line} ".startswith(f"{name} ")), key=len, default=line)
            line = line.replace("{to}", f"out/{len(readings)}")
            readings.append(Reading(len(readings), who, line, int(code or 0), command, template not in seen))
            seen.add(template)
    return readings


def execute(office, binary, line):
    done = subprocess.run(
        [binary, *line.split()],
        cwd=office.folder,
        env=office.environment,
        stdin=subprocess.DEVNULL,
        capture_output=True,
    )
    return Outcome(done.returncode, done.stdout.decode(errors="replace"), done.stderr.decode(errors="replace"))


def texts_in(value):
    if isinstance(value, dict):
        # Typed messages hold the ids that text must not show.
        value = [part for key, part in value.items() if not key.endswith("_typed")]
    if isinstance(value, list):
        return {text for part in value for text in texts_in(part)}
    return {value} if isinstance(value, str) else set()


def is_english(head):
    return re.fullmatch(r"[a-z][a-z_' -]{2,}", head)


def heads_of(text):
    """The first line of each table and the first column of facts; text does not say which of the two a block is."""
    for block in text.split("\n\n"):
        rows = [re.split(r"  +", line) for line in block.splitlines() if "  " in line.strip()]
        if rows and len(rows[0]) > 2:
            yield from rows[0]
        else:
            yield from (row[0] for row in rows)


def word_faults(text, lang, data):
    if found := re.search(DEBUG_PRINT, text):
        yield "no debug print or null", text[max(0, found.start() - 30) : found.end() + 30]
    for word in set(re.findall(HYPHENATED, text.replace("\\n", " "))) - SPOKEN:
        if not any(word in value for value in data):
            yield "no raw message id", word
    if lang == "zh" and (found := re.search(r"\dT\d\d:\d\d[\d:.]*\+08:00", text)):
        yield "no ISO time in Chinese", text[max(0, found.start() - 30) : found.end()]


def text_faults(done, lang, data):
    if not done.out.strip() and not (data == set() and done.err.strip()):
        yield "output is not empty", done.err
    yield from word_faults(done.out + done.err, lang, data)
    if lang == "zh" and (english := [it for it in heads_of(done.out) if is_english(it) and it not in data]):
        yield "no English head in Chinese", english


def csv_faults(done, lang, answer):
    try:
        heads, *rows = csv.reader(io.StringIO(done.out.removeprefix("\ufeff"), newline=""), strict=True)
    except (csv.Error, ValueError) as error:
        yield "CSV parses", error
        return
    if not done.out.startswith("\ufeff") or any(len(row) != len(heads) for row in rows):
        yield "CSV has a byte-order mark and rows of one length", done.out[:200]
    lists = [answer] if isinstance(answer, list) else [it for it in answer.values() if isinstance(it, list)]
    if len(rows) not in map(len, lists):
        yield "CSV has the rows of the JSON", f"{len(rows)}, not {[len(it) for it in lists]}"
    if lang == "zh" and (english := [head for head in heads if is_english(head)]):
        yield "no English head in Chinese", english


class Reader:
    def __init__(self, office, other):
        self.office, self.other = office, other
        self.runs, self.differences, self.no_lists = [], [], set()
        self.stopped_node = threading.Lock()

    def run_with(self, binary, reading, line):
        if (path := self.office.folder / f"out/{reading.number}").is_dir():
            shutil.rmtree(path)
        path.unlink(missing_ok=True)
        if "c/nodes/n4" not in line:
            return execute(self.office, binary, line)
        # `fsck` locks the disks, and `doctor` beside it cannot tell that the node is stopped.
        with self.stopped_node:
            return execute(self.office, binary, line)

    def run(self, reading, form, lang):
        line = f"--output {form} --lang {lang} {reading}"
        done = self.run_with(self.office.binary, reading, line)
        self.runs.append(line)
        if self.other and self.run_with(self.other, reading, line) != done:
            self.compare(reading, line, done)
        return done

    def compare(self, reading, line, first):
        """Runs both again. Where this binary differs from its own first run, numbers and spacing do not count."""
        ours, theirs = (self.run_with(binary, reading, line) for binary in (self.office.binary, self.other))

        def lines(done):
            text = f"exit {done.code}\n{done.out}" + "".join(f"stderr: {it}\n" for it in done.err.splitlines())
            if ours != first:
                text = re.sub(" +", " ", re.sub(r"[\w+/=]{32,}|\b[\d.a-f]*\d[\d.a-f]*", "#", text))
            return text.splitlines()

        if changes := list(difflib.unified_diff(lines(theirs), lines(ours), n=0, lineterm=""))[2:]:
            shown = [it[:240] for it in changes if not it.startswith("@@")]
            if len(shown) > 12:
                shown = [*shown[:12], "..."]
            self.differences.append("\n".join([f"@@ {line}", *shown]))

    def ending_faults(self, reading, done):
        if re.search("panicked|INTERNAL", done.err) or done.code < 0:
            yield "no panic", done.err[-400:]
        elif done.code != reading.code:
            yield "the expected exit code", f"{done.code}: {done.err[-300:]}"

    def faults(self, reading):
        """Yields the form and language, the rule, and what broke it."""
        done = self.run(reading, "json", "en")
        found = list(self.ending_faults(reading, done))
        try:
            answer = done.json if done.out or not done.code else None
        except ValueError:
            answer, found = None, [*found, ("JSON parses", done.out[:200])]
        yield from (("json", *fault) for fault in found)
        data = texts_in(answer)
        for lang in ("en", "zh"):
            done = self.run(reading, "text", lang)
            found = list(self.ending_faults(reading, done))
            found = found or (word_faults(done.err, lang, data) if answer is None else text_faults(done, lang, data))
            yield from ((f"text {lang}", *fault) for fault in found)
        for lang in ("en", "zh") if answer is not None else ():
            if not reading.is_first and reading.command in self.no_lists:
                return
            done = self.run(reading, "csv", lang)
            if done.code == 2 and NO_LIST[lang] in done.err and not done.out:
                self.no_lists.add(reading.command)
                found = [("a list has CSV", "it is refused")] if isinstance(answer, list) else []
            else:
                found = list(self.ending_faults(reading, done)) or csv_faults(done, lang, answer)
            yield from ((f"csv {lang}", *fault) for fault in found)

    def check(self, reading):
        found = list(self.faults(reading))
        # The cluster goes on writing records and samples, so two counts may differ once.
        if any(rule == "CSV has the rows of the JSON" and (reading.command, rule) not in KNOWN for _, rule, _ in found):
            found = list(self.faults(reading))
        return found


def build(office):
    first_month = office.time()[:7]
    for stage in STAGES:
        stage(office)
    built = {"first_month": [first_month], "month": [office.time()[:7]]}
    built["disposed"] = [office.facts["_executed"], office.facts["_disposed"]]
    built["removed"] = [office.facts["_erased"], office.facts["_removed"]]
    office.write("built.json", json.dumps(built))


def read(office, commands, arguments):
    """Returns whether all is well."""
    values, reached, faults = survey(office)
    readings = expand(values, commands)
    faults += coverage_faults(commands, readings)
    readings = [it for it in readings if re.search(arguments.only, it.line)]
    (office.folder / "out").mkdir(exist_ok=True)
    reader, broken = Reader(office, arguments.compare), {}
    with ThreadPoolExecutor(THREADS) as threads:
        for reading, found in zip(readings, threads.map(reader.check, readings), strict=True):
            for form, rule, detail in found:
                broken.setdefault((reading.command, rule), []).append(f"{reading} ({form}): {detail!r}")
    faults += [f"{key[1]}, {len(cases)} times: {cases[0]}" for key, cases in broken.items() if key not in KNOWN]
    run = {it.command for it in readings}
    mended = [
        f"mended, so take it out of KNOWN: {it}" for it in KNOWN - broken.keys() if it[0] in run and not arguments.only
    ]
    print(*sorted(reader.differences), *mended, *(f"broken: {fault}" for fault in faults), sep="\n")
    print(f"{reached} states, {len(run)} of {len(commands)} commands, {len(readings)} lines, {len(reader.runs)} runs")
    print(f"{len(faults)} faults" + (f", {len(reader.differences)} differences" if arguments.compare else ""))
    return not faults and not reader.differences


def main():
    def binary(path):
        return str(Path(path).resolve())

    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", type=binary)
    parser.add_argument("--compare", type=binary, metavar="OTHER", help="also run this binary; its lines have a minus")
    parser.add_argument("--keep", action="store_true", help="leave the cluster running")
    parser.add_argument("--reuse", type=Path, metavar="DIR", help="read a cluster that was kept, and leave it running")
    parser.add_argument("--only", default="", metavar="PATTERN", help="run only the readings that match")
    arguments, began = parser.parse_args(), time.monotonic()
    folder = arguments.reuse.resolve() if arguments.reuse else Path(tempfile.mkdtemp(prefix="readings-"))
    office = Office(arguments.binary, folder)
    try:
        with ThreadPoolExecutor(1) as beside:
            commands = beside.submit(helps, office)
            if not arguments.reuse:
                build(office)
                print(f"built in {time.monotonic() - began:.0f} s", flush=True)
        return read(office, commands.result(), arguments)
    except Broken as fault:
        print(*(text for _, text in office.told[-5:]), f"broken: {fault}", sep="\n")
        return False
    finally:
        print(f"{time.monotonic() - began:.0f} s in all")
        if arguments.keep and not arguments.reuse:
            print(f"again: {sys.argv[0]} {arguments.binary} --reuse {folder}")
            down = f"{arguments.binary} dev down --dir {folder}/c"
            print(f"stop:  kill {' '.join(office.pids())}; {down}; rm -r {folder}")
        elif not arguments.reuse:
            office.stop()
            shutil.rmtree(folder)


if __name__ == "__main__":
    sys.exit(0 if main() else 1)
