"""Gives a trial cluster what the walk needs beside the samples.

    matters.py staff BINARY    before the consoles start, which let in only the people whom they know by then
    matters.py begin BINARY    matters at the steps that have buttons of their own

STRONGROOM_CONTEXT names the cluster.
"""

import os
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "common"))

from trial import Trial, wait_for

CONTEXT = Path(os.environ["STRONGROOM_CONTEXT"])
# Commands run in the cluster's own folder. Whoever has started the cluster stops it.
run = Trial(sys.argv[2], CONTEXT.parent, ".", os.environ).run


def staff() -> None:
    """The head of a second unit. The name comes first in every list of people, so the walk picks it if it can."""
    run("pki issue-client a2 --authorities pki --to identities")
    with CONTEXT.open("a") as context:
        context.write('\n[identities.a2]\ncertificate = "identities/a2.pem"\nkey = "identities/a2.key"\n')


def ingest(name: str, device: str, unit: str = "U1", sender: str = "station") -> str:
    (CONTEXT.parent / name).write_text(name)
    times = "--recorded-start 2026-03-01T09:00:00 --recorded-end 2026-03-01T09:01:00"
    return str(run(f"--as {sender} ingest {name} --device {device} --unit {unit} {times}")[0]["item"])


def begin() -> None:
    profile = run("--as security unit list")[0]["profile"]
    run(f"--as security unit add U2 --name 第二中队 --profile {profile}")
    run("--as security principal register a2 --certificate identities/a2.pem --role unit-head --unit U2")
    ingest("二中队.pdf", "desk", "U2", "a2")
    ingest("扫描件.pdf", "desk", sender="custodian")
    run("--as custodian device add D2 --unit U2 --type bwc")
    ingest("二中队.mp4", "D2", "U2")
    run("--as a2 case open 罚字2号 --unit U2 --title 占道经营")
    kind = run("--as legal activity show HD-0001")["kind"]
    officers = "--officer 韩立群:12060000 --officer 马骁:12060001"
    where = "--unit U2 --place 某路 --party 某店 --started 2026-03-01T09:00:00"
    run(f"--as a2 activity open A-2 --kind {kind} {where} {officers}")
    ingest("借用设备.mp4", "D9")
    item, secret = ingest("投诉.mp4", "D1"), ingest("涉密.mp4", "D1")
    record = run(f"--as legal item extend {item} --until 2099-01-01T00:00:00 --reason 信访")["record"]
    run(f"--as legal correction propose extension {item} --record {record} --reason 年份有误")
    run(f"--as legal item restrict {secret} --kind suspected-secret --reason 疑似涉密")
    run("secret key receiver --to .")
    run(
        f"--as legal secret propose --item {secret} --organ 市保密局 --receiver 接收人 --receiver-key receiver.pub "
        "--carrier JM-1 --executor archivist --basis 保密审查意见"
    )


def let_pass(days: int) -> None:
    """Returns after the next tick of the clock, which puts in force what has come due."""
    run(f"cluster advance-clock --days {days} --reason test")
    before = run("cluster clock")["wall"]
    wait_for("a tick of the clock", lambda: run("cluster clock")["wall"] != before, seconds=120)


if __name__ == "__main__":
    {"staff": staff, "begin": begin}[sys.argv[1]]()
