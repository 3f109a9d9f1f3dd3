#!/usr/bin/env python3
"""Compares what programs answer about the lived-in clusters of the releases: docs/dev/releases.md.

    tests/releases/answers.py quick PROGRAM   with the recorded answers of the last release
    tests/releases/answers.py all PROGRAM     with the releases' own programs, in every mix of client and nodes
    tests/releases/answers.py record          records the answers of the last release

It exits with 1 if differences.toml lacks the reason for a difference, or has one for none.
"""

import csv
import io
import itertools
import json
import lzma
import re
import sys
import tempfile
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timedelta
from pathlib import Path
from typing import Any, NamedTuple

import differences
import lived_in
from differences import TODAY, Answers, Reader, Reasons
from lived_in import HERE, Cluster

# The oldest first.
RELEASES = {"0.2.0": "6ccf61a", "0.3.0": "3cae7d9"}
LAST = list(RELEASES)[-1]
RECORDED = HERE / RELEASES[LAST] / "answers.json.xz"
THREADS = 3
# No comparison takes so long, and a cluster was stopped for longer.
RUN_SECONDS_MAX = 2 * 3600
TIME = r"\d{4}-\d\d-\d\d[T ]\d\d:\d\d(?::\d\d(?:\.\d+)?)?(?:Z|\+08:00)?"


class Reading(NamedTuple):
    line: str
    # The first release that has the command.
    since: str
    # Whether it leaves a record, which other readings would show.
    is_recorded: bool
    # Keys and columns that tell of the moment.
    unsettled: list[str]


def readings() -> Iterator[Reading]:
    since, is_recorded = next(iter(RELEASES)), False
    for line in (HERE / "readings.txt").read_text().splitlines():
        if heading := re.fullmatch(r"\[since (\S+?)(, recorded)?\]", line):
            since, is_recorded = heading[1], bool(heading[2])
        elif line and not line.startswith("#"):
            command, _, unsettled = line.partition(" ~ ")
            for words in itertools.product(*(word.split("|") for word in command.split())):
                plain = " ".join(word for word in words if word != "+csv")
                yield Reading(plain, since, is_recorded, unsettled.split())
                if "+csv" in words:
                    yield Reading(f"{plain} --output csv", since, is_recorded, unsettled.split())


def read(cluster: Cluster, clients: dict[str, str]) -> dict[str, Answers]:
    """What each of these programs answers. Whatever leaves a record comes last."""
    asked = [(it, client) for it in readings() for client in clients if client in versions_since(it.since)]
    silent = [(it, client) for it, client in asked if not it.is_recorded]
    recorded = [(it, client) for it, client in asked if it.is_recorded]
    answers: dict[str, Answers] = {client: {} for client in clients}
    with ThreadPoolExecutor(THREADS) as threads:
        for turn in (silent, recorded):
            given = threads.map(lambda one: answer(cluster, clients[one[1]], one[0]), turn)
            for (reading, client), one in zip(turn, given, strict=True):
                answers[client][reading.line] = one
    return answers


def versions_since(first: str) -> list[str]:
    versions = [*RELEASES, TODAY]
    return versions[versions.index(first) :]


def answer(cluster: Cluster, program: str, reading: Reading) -> dict[str, Any]:
    with tempfile.TemporaryDirectory(dir=cluster.trial.work) as folder:
        to = Path(folder, "to")
        words = reading.line.format(to=to, **cluster.films, **cluster.months).split()
        is_csv = reading.line.endswith("--output csv")
        done = cluster.run(program, ["--lang", "en", *words, *([] if is_csv else ["--output", "json"])])

        def steady(text: str) -> str:
            return without_the_moment(cluster, text.removeprefix("\ufeff").replace(str(to), "{to}"))

        given: dict[str, Any] = {"exit": done.code}
        if done.out and is_csv:
            given["csv"] = without_columns(cells(steady(done.out)), reading.unsettled)
        elif done.out:
            given["json"] = without_keys(json.loads(steady(done.out)), reading.unsettled)
        if to.is_file():
            given["lines"] = steady(to.read_text()).splitlines()
        for file in to.glob("*.csv"):
            given["form"] = cells(steady(file.read_text()))
            given["form-json"] = json.loads(steady(file.with_suffix(".json").read_text()))
        return given


def cells(text: str) -> list[list[str]]:
    return list(csv.reader(io.StringIO(text, newline=""), strict=True))


def without_the_moment(cluster: Cluster, text: str) -> str:
    """Items get their films' names, and a time since the cluster was started becomes `{now}`."""

    def time(found: re.Match[str]) -> str:
        year, month, day, hour, minute = map(int, re.findall(r"\d+", found[0])[:5])
        moment = datetime(year, month, day, hour, minute) - timedelta(hours=0 if found[0].endswith("Z") else 8)
        is_now = any(-60 <= (moment - start).total_seconds() < RUN_SECONDS_MAX for start in cluster.starts)
        return "{now}" if is_now else found[0]

    for name, item in cluster.films.items():
        text = text.replace(item, f"{{{name}}}")
    return re.sub(TIME, time, text)


def without_keys(value: Any, keys: list[str]) -> Any:
    if isinstance(value, list):
        return [without_keys(one, keys) for one in value]
    if isinstance(value, dict):
        return {key: "{unsettled}" if key in keys else without_keys(one, keys) for key, one in value.items()}
    return value


def without_columns(table: list[list[str]], keys: list[str]) -> list[list[str]]:
    unsettled = {index for index, head in enumerate(table[0]) if head.replace(" ", "_") in keys}
    rows = [["{unsettled}" if index in unsettled else cell for index, cell in enumerate(row)] for row in table[1:]]
    return [table[0], *rows]


def ask(cluster: str, nodes: str, clients: dict[str, str], later_seconds: int = 0) -> dict[Reader, Answers]:
    print(f"reading the cluster of {cluster} at nodes of {nodes}", file=sys.stderr)
    with lived_in.running(lived_in.archive_of(RELEASES[cluster]), clients[nodes], later_seconds) as running:
        return {Reader(cluster, client, nodes): given for client, given in read(running, clients).items()}


def recorded() -> Answers:
    answers: Answers = json.loads(lzma.decompress(RECORDED.read_bytes()))
    if answers.keys() != {reading.line for reading in readings()}:
        sys.exit("readings.txt has changed: run tests/releases/answers.py record")
    return answers


def written_reasons() -> Reasons:
    return Reasons((HERE / "differences.toml").read_text())


def judge_quickly(before: Answers, after: Answers) -> list[str]:
    reasons, reader = written_reasons(), Reader(LAST, TODAY, TODAY)
    faults = under(f"{reader}, against {LAST}", reasons.unexcused(reader, differences.between(before, after)))
    return faults + under("these reasons match no difference", reasons.unused(reader))


def judge(answers: dict[Reader, Answers]) -> list[str]:
    """Today's program must answer as the last release does in its place, and as the cluster's own release did."""
    reasons, faults = written_reasons(), []
    for reader, given in answers.items():
        if TODAY not in reader:
            continue
        last = Reader(*(LAST if version == TODAY else version for version in reader))
        found = differences.between(answers[last], given)
        faults += under(f"{reader}, against {LAST}", reasons.unexcused(reader, found))
        if reader.cluster != LAST and reader.client in versions_since(reader.cluster):
            first = answers[Reader(reader.cluster, reader.cluster, reader.cluster)]
            found, released = differences.between(first, given), differences.between(first, answers[last])
            faults += under(f"{reader}, against {reader.cluster}", reasons.unexcused(reader, found, released))
    return faults + under("these reasons match no difference", reasons.unused())


def under(heading: str, lines: list[str]) -> list[str]:
    return [f"{heading}:", *(f"  {line}" for line in lines)] if lines else []


def compare_quickly(program: str) -> list[str]:
    return judge_quickly(recorded(), ask(LAST, TODAY, {TODAY: program})[Reader(LAST, TODAY, TODAY)])


def compare_all(program: str) -> list[str]:
    programs = {version: lived_in.built(commit) for version, commit in RELEASES.items()} | {TODAY: program}
    answers: dict[Reader, Answers] = {}
    for cluster in RELEASES:
        for nodes in versions_since(cluster):
            answers |= ask(cluster, nodes, programs)
    return unsteady(recorded(), answers[Reader(LAST, LAST, LAST)]) + judge(answers)


def record() -> list[str]:
    """Reads twice, an hour apart, so that nothing is recorded that depends on the moment."""
    program = {LAST: lived_in.built(RELEASES[LAST])}
    first, second = (ask(LAST, LAST, program, later)[Reader(LAST, LAST, LAST)] for later in (0, 3600))
    failed = [line for line, given in first.items() if given["exit"] == 2]
    faults = unsteady(first, second) + under(f"{LAST} does not understand these", failed)
    if not faults:
        RECORDED.write_bytes(lzma.compress(json.dumps(first, ensure_ascii=False, indent=1).encode()))
    return faults


def unsteady(first: Answers, second: Answers) -> list[str]:
    found = [difference.text for difference in differences.between(first, second)]
    return under(f"{LAST} differs from itself; mark what tells of the moment in readings.txt", found)


def main() -> None:
    match sys.argv[1:]:
        case ["quick", program]:
            faults = compare_quickly(str(Path(program).resolve()))
        case ["all", program]:
            faults = compare_all(str(Path(program).resolve()))
        case ["record"]:
            faults = record()
        case _:
            sys.exit(__doc__)
    print("\n".join(faults) or "the answers agree")
    sys.exit(bool(faults))


if __name__ == "__main__":
    main()
