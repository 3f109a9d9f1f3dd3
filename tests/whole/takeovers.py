"""An old store with one film, a row whose file is missing, and a file without a row."""

import hashlib
from datetime import datetime
from pathlib import Path

from cells import at
from model import FLOOR_DAYS, GRACE_DAYS, Film, Life, Route
from world import World, require

# When the old system says that each film began: 2022-03-04, 10:00 in Beijing.
RECORDED = 1646359200
FIGURES = {"to_take": 0, "taken": 1, "taken_but_different": 0, "files_missing": 1, "bad_rows": 0, "not_in_index": 1}


def take_over(life: Life, film: Film, signers: list[str]) -> None:
    """Its retention counts from the recording if both offices are among the `signers`."""
    world, name = life.world, life.new_name("old")
    # Every second takeover of a life names a case.
    life.takeovers += 1
    case = life.new_name("K") if (life.number // 2 + life.takeovers) % 2 else ""
    store = write_store(life, film, name, case)
    files = contents(store)
    run = open_takeover(life, name)
    for who in signers:
        life.must(who, f"takeover backdate {name} --reason r")
    plan = life.must("custodian", run.removesuffix(" --apply")).json
    new_cases = 1 if case else 0
    require((plan["to_take"], plan["cases_to_open"]) == (1, new_cases), "a takeover's plan counts its new cases", plan)
    life.note_sent(film, Route.TAKEOVER)
    done = life.ask("custodian", run)
    life.see()
    require(bool(done) == bool(film.row), "a takeover takes all but a removed secret", done.err[-600:])
    if done:
        # A time that the film's name contradicts moves nothing.
        check_item(life, film, is_backdated=len(signers) == 2 and at(RECORDED, "%Y%m%d%H%M%S") in film.name)
        film.tags.old_case = case
        bind_to_old_case(life, film)
        finish = f"takeover finish {name} --report {name}.report.csv --state {name}.state"
        require(not life.ask("custodian", finish), "a takeover leaves no row behind unasked", name)
        ended = life.must("custodian", f"{finish} --leave-rest").json
        require(FIGURES.items() <= ended.items(), "a takeover's report accounts for each row and file", ended)
        require(not life.ask("custodian", run), "a takeover ends with its report", name)
    [row] = [it for it in world.look("legal", "takeover list") if it["name"] == name]
    require(row["items"] == (1 if done else 0), "a takeover counts its items", row)
    require(contents(store) == files, "a takeover never changes the old store", name)


def take_duplicate(life: Life, film: Film) -> None:
    """The old store has a film that the cluster has too."""
    name = life.new_name("old")
    write_store(life, film, name, case="")
    life.must("custodian", open_takeover(life, name))


def open_takeover(life: Life, name: str) -> str:
    """Returns the command that runs it."""
    life.must("legal", f"takeover open {name} --system s --custodian custodian")
    return f"takeover run {name} --folder {name} --index {name}.csv --state {name}.state --apply"


def bind_to_old_case(life: Life, film: Film) -> None:
    """That waits for the end of a quarantine."""
    if (case := film.tags.old_case) and film.row and not film.row["quarantined"]:
        life.cases[case], film.tags.old_case = False, ""
        life.note_bound(film, case, "custodian")


def write_store(life: Life, film: Film, name: str, case: str) -> Path:
    store, start = life.world.folder / name, at(RECORDED, "%Y-%m-%d %H:%M:%S")
    life.write(store / film.path, film)
    (store / "unlisted.mp4").write_bytes(name.encode())
    rows = [
        "文件路径,资料编号,执法人员,设备编号,开始时间,案号,MD5,单位",
        f"{film.path},{name}-1,recorder,{life.own_number},{start},{case},{hashlib.md5(film.data).hexdigest()},U1",
        f"deleted.mp4,{name}-2,recorder,{life.own_number},{start},,,U1",
    ]
    store.with_suffix(".csv").write_text("\n".join(rows))
    return store


def contents(store: Path) -> dict[Path, object]:
    return {path: path.is_file() and (path.read_bytes(), path.stat().st_mtime_ns) for path in store.rglob("*")}


def check_past_report(world: World) -> None:
    """A station may send an old film too, and that upload counts as late."""
    report = f"report month {at(RECORDED, '%Y-%m')}"
    for figure in {it["figure"] for it in world.look("head", report) if it["count"]}:
        for entry in world.look("head", f"{report} --list {figure}"):
            shown = world.run("head", f"item show {entry['item']}", lang="en").out if entry["item"] else None
            require(shown is not None and "TAKEN_OVER" not in shown, "a takeover changes no past report", entry)


def check_item(life: Life, film: Film, is_backdated: bool) -> None:
    row, world = film.row, life.world
    film.retention.floor_days = GRACE_DAYS if is_backdated else FLOOR_DAYS
    require(not life.is_late(row) and not row["recorded_by"], "what is taken over is not late, and nobody's", row)
    require(film.has_returned or not row["quarantined"], "a takeover needs no registered camera", row)
    check_past_report(world)
    start, sealed = (datetime.fromisoformat(it).timestamp() for it in (row["retention"]["start"], row["sealed_at"]))
    # What was disposed of before counts from its first seal.
    if not film.has_returned:
        is_right = abs(start - RECORDED) < 60 if is_backdated else start > sealed - 60
        require(is_right, "retention counts from the recording only where two offices have signed", row["retention"])
    # A case keeps it without an end.
    if until := row["retention"]["kept_until"]:
        days = (datetime.fromisoformat(until).timestamp() - sealed) / 86400
        require(days >= GRACE_DAYS, "nothing that is taken over falls due at once", row["retention"])
        is_over = is_backdated and not film.has_returned and not film.capture.is_marked
        require(days < GRACE_DAYS + 2 or not is_over, "old footage falls due after its first days", row["retention"])
