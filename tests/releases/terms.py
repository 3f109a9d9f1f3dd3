#!/usr/bin/env python3
"""What keeps and restricts each item of a stored cluster, which no upgrade may change.

    tests/releases/terms.py record COMMIT ARCHIVE            that release opens the cluster, and its answers are stored
    tests/releases/terms.py compare PROGRAM ARCHIVE FOLDER   compares with them the cluster that runs in FOLDER

The answers about X.tar.gz are in X.terms.txt, and are never recorded again. An open question that has an end, such as
a request, is compared only until then.
"""

import contextlib
import difflib
import json
import os
import re
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from datetime import datetime, timedelta
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "common"))

from lived_in import built
from trial import CHECKOUT, Failed, Trial, isolated_environment, reserve_ports, wait_for

# By then, whatever lasts minutes has ended, and whatever lasts days has not.
STOPPED_SECONDS = 3 * 3600
PATIENCE_SECONDS = 300
REFUSED_BY_A_RULE = 3
# The arguments of a reason that say what it is about.
SUBJECTS = ["case", "hold", "trigger", "request"]


def record(commit: str, archive: Path) -> None:
    if terms_file(archive).exists():
        sys.exit(f"{terms_file(archive)} is there, and stays as it is")
    with running(archive, built(commit)) as trial:
        terms_file(archive).write_text("".join(f"{line}\n" for line in describe_items(trial)))


def compare(trial: Trial, archive: Path) -> None:
    given = list(describe_items(trial))
    soon = datetime.fromisoformat(trial.run("cluster clock")["wall"]) + timedelta(days=1)

    def lasting(lines: list[str]) -> list[str]:
        ends = [re.search(r"^  waits .* until (\S+)$", line) for line in lines]
        return [line for line, end in zip(lines, ends, strict=True) if not end or datetime.fromisoformat(end[1]) > soon]

    recorded = terms_file(archive).read_text().splitlines()
    changes = list(difflib.unified_diff(lasting(recorded), lasting(given), "recorded", "now", n=6, lineterm=""))
    if changes:
        raise Failed("\n".join([f"the items of {archive} are kept or restricted otherwise:", *changes]))


def terms_file(archive: Path) -> Path:
    return archive.with_suffix("").with_suffix(".terms.txt")


def describe_items(trial: Trial) -> Iterator[str]:
    """The items of the catalogue in the order of their seals, and then those that have left it."""
    await_upgrade(trial)
    listed = sorted(trial.run("--as legal item list"), key=lambda item: item["record"])
    for item in listed:
        yield from describe_item(trial, item)
    for name, item in named_items(trial.work).items():
        if any(one["item"] == item for one in listed):
            continue
        shown = trial.attempt(f"--as legal item show {item}")
        if shown.code == REFUSED_BY_A_RULE and "disposed of" in shown.err:
            yield f"{item} {name}: disposed of"
        elif shown:
            yield from describe_item(trial, shown.json | {"file_name": name})
        else:
            raise Failed(f"{name}: {shown.err}")


def named_items(folder: Path) -> dict[str, str]:
    if (folder / "lived-in.json").exists():
        return dict(json.loads((folder / "lived-in.json").read_text())["films"])
    if (folder / "items.json").exists():
        return dict(json.loads((folder / "items.json").read_text()))
    return {}


def describe_item(trial: Trial, item: dict[str, Any]) -> Iterator[str]:
    explained, retention = trial.run(f"--as legal item explain {item['item']}"), item["retention"]
    yield f"{item['item']} {item['file_name']}: unit {item['unit']}"
    yield f"  kept under {retention['profile']} from {retention['start']} until {explained['kept_until'] or 'no date'}"
    facts = [f"hold {hold}" for hold in item["holds"]]
    facts += [f"class {name}" for name in item["classes"]]
    facts += [f"restriction {it['kind']}, record {it['record']}, on {it['set_on']}" for it in item["restrictions"]]
    facts += [describe_reason(reason) for reason in explained["reasons"]]
    if item["quarantined"]:
        facts.append("in quarantine")
    if explained["removed"]:
        facts.append(f"removed by {explained['removed']['removal']}")
    yield from (f"  {fact}" for fact in sorted(facts))


def describe_reason(reason: dict[str, Any]) -> str:
    """Without its wording. A removal has stored its terms as sentences, so those have no name."""
    parts = ["waits" if reason["waits"] else "term", *names_in(reason["text_en_typed"])]
    parts += [f"{key} {reason[key]}" for key in ["rule", "record", "until"] if reason[key]]
    return " ".join(parts)


def names_in(message: Any) -> Iterator[str]:
    """A reason that comes through another item holds that item's reason."""
    if phrase := message.get("phrase"):
        arguments = phrase.get("arguments", {})
        yield phrase["id"]
        yield from (arguments[key]["text"] for key in SUBJECTS if "text" in arguments.get(key, {}))
        yield from names_in(arguments.get("reason", {}))


def await_upgrade(trial: Trial) -> None:
    """Waits for the program's own rules, and for whole indexes."""
    rules = int(re.findall(r"rules version (\d+)", trial.execute("--version").out)[0])

    def is_upgraded() -> bool:
        status = trial.run("cluster rules")
        return status["rules_version"] == rules and not status["fillings"]

    wait_for("the upgrade", is_upgraded, PATIENCE_SECONDS)


@contextlib.contextmanager
def running(archive: Path, program: str, stopped_seconds: int = STOPPED_SECONDS) -> Iterator[Trial]:
    """A copy of a stored cluster, whose nodes run `program` and find that they were stopped for so long."""
    with tempfile.TemporaryDirectory() as work:
        folder = Path(work)
        subprocess.run(["tar", "--extract", "--warning=no-timestamp", "--file", archive, "-C", folder], check=True)
        [genesis] = folder.glob("*/genesis.cbor")
        cluster = genesis.parent
        stopped = max(int(file.stat().st_mtime) for file in cluster.glob("nodes/*/data/meta/raft-log/db/*"))
        move_to_free_ports(cluster)
        with Trial(program, folder, cluster.name, environment(cluster, stopped + stopped_seconds)) as trial:
            trial.up("--no-console")
            # Until its first tick, the cluster goes by the time at which it was stopped.
            before = trial.run("cluster clock")["wall"]
            wait_for("a tick of the clock", lambda: trial.run("cluster clock")["wall"] != before, PATIENCE_SECONDS)
            yield trial


def environment(cluster: Path, start: int) -> dict[str, str]:
    """Nodes and clients find that it is `start`, and nodes that their machines were started again."""
    faketime = next(Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"), None)
    if not faketime:
        raise RuntimeError("libfaketime is missing: scripts/bootstrap.sh --test installs it")
    boot = cluster.parent / "boot.so"
    subprocess.run(["cc", "-shared", "-fPIC", "-o", boot, CHECKOUT / "crates/testkit/shim/boot.c", "-ldl"], check=True)
    for node in cluster.glob("nodes/*"):
        (node / "boot-id").write_text("00000001-0000-4000-8000-000000000000\n")
    return {
        "PATH": os.environ["PATH"],
        "HOME": str(cluster.parent),
        "LANG": "C",
        "TZ": "UTC",
        "LD_PRELOAD": f"{faketime}:{boot}",
        "FAKETIME": f"{start - int(time.time()):+}",
        "FAKETIME_DONT_FAKE_MONOTONIC": "1",
        "NO_FAKE_STAT": "1",
        # Otherwise each command starts twice on AMD.
        "GLIBC_TUNABLES": "glibc.cpu.x86_rep_movsb_threshold=0x10000000",
        "STRONGROOM_PATIENCE": f"{PATIENCE_SECONDS}s",
        "STRONGROOM_TRIAL_SPEED": "10",
    }


def move_to_free_ports(cluster: Path) -> None:
    nodes = sorted(node.name for node in cluster.glob("nodes/*"))
    stored = re.findall(r"127\.0\.0\.1:\d+", (cluster / "dev.toml").read_text())
    ports = [port for _ in nodes for port in reserve_ports()]
    moved = {old: f"127.0.0.1:{port}" for old, port in zip(stored, ports, strict=True)}
    peers = "".join(f'{node} = "127.0.0.1:{port}"\n' for node, port in zip(nodes, ports[1::3], strict=True))
    for file in [*cluster.glob("*.toml"), *cluster.glob("nodes/*/node.toml")]:
        text = re.sub(r"127\.0\.0\.1:\d+", lambda found: moved.get(found[0], found[0]), file.read_text())
        if file.name == "node.toml":
            text += f"\n[peer-addresses]\n{peers}"
        file.write_text(text)


def main() -> None:
    match sys.argv[1:]:
        case ["record", commit, archive]:
            record(commit, Path(archive).resolve())
        case ["compare", program, archive, folder]:
            work = Path(folder)
            compare(Trial(program, work, "cluster", isolated_environment(work)), Path(archive))
        case _:
            sys.exit(__doc__)


if __name__ == "__main__":
    main()
