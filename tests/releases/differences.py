"""Finds how two answers differ, and whether differences.toml has a reason for that which may be given."""

import difflib
import enum
import json
import re
import tomllib
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import Any, NamedTuple

TODAY = "today"
# The keys that may tell the rows of a list apart, the best first.
ROW_NAMES = ["name", "figure", "request", "hold", "batch", "removal", "item", "activity", "device", "seq", "record"]
STATE_KEYS = {"state"}
SHOWN_LETTERS_MAX = 100

# For each reading: "exit", and as far as it has them "json", "csv", "form", "form-json" and "lines".
Answers = dict[str, dict[str, Any]]


class Kind(enum.Enum):
    ADDITION = "an addition"
    CHANGE = "a change"
    BREAK = "a break, which no reason excuses"


class Difference(NamedTuple):
    kind: Kind
    text: str


class Reader(NamedTuple):
    """Whose cluster is read, with which client, at which nodes. Each is a version, or `TODAY`."""

    cluster: str
    client: str
    nodes: str

    def __str__(self) -> str:
        return f"cluster {self.cluster}, client {self.client}, nodes {self.nodes}"


def between(before: Answers, after: Answers) -> list[Difference]:
    comparison = Comparison(set(states_in(before)))
    found: list[Difference] = []
    for reading, answer in before.items():
        found += comparison.answers(reading, answer, after[reading])
    return list(dict.fromkeys(found))


def states_in(value: Any) -> Iterator[str]:
    if isinstance(value, list):
        for one in value:
            yield from states_in(one)
    elif isinstance(value, dict):
        for key, one in value.items():
            if key in STATE_KEYS and isinstance(one, str):
                yield one
            elif key == "csv":
                yield from states_in(rows_of(one))
            # Among the facts of a record, a state is free text.
            elif key != "facts":
                yield from states_in(one)


@dataclass
class Comparison:
    known_states: set[str]

    def answers(self, reading: str, before: dict[str, Any], after: dict[str, Any]) -> Iterator[Difference]:
        if before["exit"] != after["exit"]:
            yield Difference(Kind.CHANGE, f"{reading}: exit {before['exit']} is now {after['exit']}")
            return
        compare = {"csv": self.tables, "form": self.forms}
        for part in before:
            if part in after:
                yield from compare.get(part, self.values)(f"{reading}: {part}", before[part], after[part])
            else:
                yield Difference(Kind.BREAK, f"{reading}: {part} is lost")

    def values(self, place: str, before: Any, after: Any) -> Iterator[Difference]:
        if isinstance(before, dict) and isinstance(after, dict):
            yield from self.objects(place, before, after)
        elif isinstance(before, list) and isinstance(after, list):
            yield from self.lists(place, before, after)
        elif json.dumps(before) != json.dumps(after):
            change = f"{place}: {shown(before)} is now {shown(after)}"
            if self.is_new_state(place.rpartition(".")[2], after):
                yield Difference(Kind.BREAK, f"{change}, a new state")
            else:
                yield Difference(Kind.CHANGE, change)

    def is_new_state(self, key: str, value: Any) -> bool:
        return key in STATE_KEYS and not (isinstance(value, str) and value and value in self.known_states)

    def objects(self, place: str, before: dict[str, Any], after: dict[str, Any]) -> Iterator[Difference]:
        for key, value in before.items():
            if key not in after:
                yield Difference(Kind.BREAK, f"{place}.{key} is lost")
            # A sentence may be reworded where its message stands beside it.
            elif not before.get(f"{key}_typed"):
                yield from self.values(f"{place}.{key}", value, after[key])
        yield from (Difference(Kind.ADDITION, f"{place}.{key} is new") for key in after if key not in before)

    def lists(self, place: str, before: list[Any], after: list[Any]) -> Iterator[Difference]:
        old, new = row_names(before, after)
        for _, start, end, new_start, new_end in difflib.SequenceMatcher(None, old, new, autojunk=False).get_opcodes():
            if end - start == new_end - new_start:
                for index, other in zip(range(start, end), range(new_start, new_end), strict=True):
                    yield from self.values(f"{place}[{old[index]}]", before[index], after[other])
                continue
            yield from (Difference(Kind.CHANGE, f"{place}[{name}] is gone") for name in old[start:end])
            for index in range(new_start, new_end):
                row = f"{place}[{new[index]}] is a new row"
                if set(states_in(after[index])) - self.known_states:
                    yield Difference(Kind.BREAK, f"{row}, with a new state")
                else:
                    yield Difference(Kind.ADDITION, row)

    def tables(self, place: str, before: list[list[str]], after: list[list[str]]) -> Iterator[Difference]:
        old, new = heads_of(before), heads_of(after)
        yield from order(f"{place} column", old, new)
        rows = [[{head: row[head] for head in old if head in new} for row in rows_of(it)] for it in (before, after)]
        yield from self.lists(place, *rows)

    def forms(self, place: str, before: list[list[str]], after: list[list[str]]) -> Iterator[Difference]:
        """A form has its title, a line for each field, and below an empty line its table."""
        yield from self.values(f"{place} title", before[0], after[0])
        (old, old_table), (new, new_table) = fields_and_table(before), fields_and_table(after)
        yield from order(f"{place} field", list(old), list(new))
        for name in old:
            if name in new:
                yield from self.values(f"{place}.{name}", old[name], new[name])
        yield from self.tables(place, old_table, new_table)


def order(place: str, before: list[str], after: list[str]) -> Iterator[Difference]:
    """Scripts count columns, so each keeps its place and new ones go at the end."""
    for index, name in enumerate(before):
        if name not in after:
            yield Difference(Kind.BREAK, f"{place} {name} is lost")
        elif after.index(name) != index:
            yield Difference(Kind.BREAK, f"{place} {name} has moved from {index + 1} to {after.index(name) + 1}")
    yield from (Difference(Kind.ADDITION, f"{place} {name} is new") for name in after if name not in before)


def heads_of(table: list[list[str]]) -> list[str]:
    return distinct(table[0]) if table else []


def rows_of(table: list[list[str]]) -> list[dict[str, str]]:
    return [dict(zip(heads_of(table), row, strict=True)) for row in table[1:]]


def fields_and_table(form: list[list[str]]) -> tuple[dict[str, str], list[list[str]]]:
    end = next((index for index, line in enumerate(form) if not any(line)), len(form))
    names = distinct([line[0] for line in form[1:end]])
    return {name: line[1] for name, line in zip(names, form[1:end], strict=True)}, form[end + 1 :]


def distinct(names: list[str]) -> list[str]:
    """A name that comes again gets an apostrophe each time."""
    return [name + "'" * names[:index].count(name) for index, name in enumerate(names)]


def row_names(before: list[Any], after: list[Any]) -> tuple[list[str], list[str]]:
    rows = before + after
    keys = [key for key in ROW_NAMES if all(isinstance(row, dict) and key in row for row in rows)]
    key = max(keys, key=lambda key: len({str(row[key]) for row in before}), default=None)

    def name(row: Any) -> str:
        if isinstance(row, dict):
            row = row[key] if key else next(iter(row.values()), "")
        return "" if isinstance(row, dict | list) else str(row)[:SHOWN_LETTERS_MAX]

    return [name(row) for row in before], [name(row) for row in after]


def shown(value: Any) -> str:
    text = json.dumps(value, ensure_ascii=False)
    return text if len(text) <= SHOWN_LETTERS_MAX else f"{text[:SHOWN_LETTERS_MAX]}…"


@dataclass
class Reason:
    """One pattern of an entry in differences.toml."""

    heading: str
    pattern: str
    # Those of a reader's fields to which the entry is limited.
    limits: dict[str, str]
    is_used: bool = False

    def applies_to(self, reader: Reader) -> bool:
        return all(getattr(reader, field) == version for field, version in self.limits.items())

    def excuses(self, reader: Reader, difference: Difference, is_released: bool) -> bool:
        if self.heading == "released" or is_released:
            may = self.heading == "released" and is_released
        elif self.heading == "added":
            # A released client cannot know what it shows, so it gets no further rows.
            may = difference.kind == Kind.ADDITION and reader.client == TODAY
        else:
            may = difference.kind != Kind.BREAK
        expression = ".*".join(map(re.escape, self.pattern.split("*")))
        return may and self.applies_to(reader) and bool(re.fullmatch(expression, difference.text, re.DOTALL))


class Reasons:
    def __init__(self, toml: str) -> None:
        self.all: list[Reason] = []
        for heading, entries in tomllib.loads(toml).items():
            for entry in entries:
                limits = {key: value for key, value in entry.items() if key not in ("why", "differences")}
                is_known = heading in ("added", "corrected", "released") and set(limits) <= set(Reader._fields)
                if not (is_known and entry.get("why") and entry.get("differences")):
                    raise ValueError(f"this is no reason as the top of the file describes it: [[{heading}]] {entry}")
                self.all += [Reason(heading, pattern, limits) for pattern in entry["differences"]]

    def unexcused(self, reader: Reader, found: Iterable[Difference], released: Iterable[Difference] = ()) -> list[str]:
        """`released` has the differences that the last release already has in the same place."""
        released = set(released)
        faults = []
        for difference in found:
            reasons = [it for it in self.all if it.excuses(reader, difference, difference in released)]
            for reason in reasons:
                reason.is_used = True
            if not reasons:
                kind = "released" if difference in released else difference.kind.value
                faults.append(f"{difference.text}    ({kind})")
        return faults

    def unused(self, only_reader: Reader | None = None) -> list[str]:
        """If only one reader was compared, with the last release, what is written for others cannot be judged."""
        unused = [it for it in self.all if not it.is_used]
        if only_reader:
            unused = [it for it in unused if it.heading != "released" and it.applies_to(only_reader)]
        return [f"[[{it.heading}]] {it.pattern}" for it in unused]
