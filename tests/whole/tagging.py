"""A case system tells of matters, and what that must do to the films that were recorded on them."""

import contextlib
from collections.abc import Iterator
from pathlib import Path

from cells import at
from model import Film, Life, Matter, Period, Shift
from world import World, eventually, require

HEADINGS = "事项编号,执法人员,执法证号,开始时间,结束时间,执法类型,地点,当事人,案号,单位,来源\n"
READING = "--trust-clocks --label source=来源"


@contextlib.contextmanager
def shift(life: Life) -> Iterator[Shift]:
    """A new officer has the camera, unless it is lent or sealed. So the matters of two shifts never meet on a film."""
    world, began = life.world, life.world.now()
    # A hold matches parts of names, so none begins with another.
    officer = f"{life.new_name('officer')}x"
    world.add_principal(officer, "--role recorder --unit U1", life.number)
    has_camera = bool(life.do("custodian", f"device issue {life.camera} --to {officer}"))
    if has_camera:
        life.must(officer, f"device accept {life.camera}")
    worked = Shift(officer, int(world.now()) + 1, has_camera)
    yield worked
    if has_camera:
        # A film that ends after the return would be of a camera that changes hands.
        world.wait_until(worked.start + 1)
        life.must(officer, f"device return {life.camera} --un-ingested 0")
        life.must("custodian", f"device accept {life.camera}")
        life.lent_during.append(Period(began, world.now()))


def work_early_shifts(life: Life, count: int) -> None:
    """No film is believed to be younger than its seal, so the shifts that films will be corrected into come first."""
    for _ in range(count):
        with shift(life) as worked:
            life.early_shifts.append(worked)


def matters_of(life: Life, worked: Shift, system: str, count: int = 1) -> list[Matter]:
    return [Matter(life.new_name("M"), life.new_name("K"), worked, system, life.world.days) for _ in range(count)]


def write_sheet(life: Life, matters: list[Matter], path: Path) -> None:
    officer, times = matters[0].shift.officer, ",".join(at(matters[0].shift.start + seconds) for seconds in (-60, 60))
    rows = [f"{it.name},{officer}、李娜,1、2,{times},k,p,{life.party},{it.case},U1,{it.name}\n" for it in matters]
    path.write_text(HEADINGS + "".join(rows))
    life.world.tell(life.number, f"write {path.relative_to(life.world.folder)}   # {' '.join(rows).strip()}")
    life.cases |= {it.case: False for it in matters}


def post(life: Life, matters: list[Matter]) -> None:
    """The system calls its matters complete."""
    path = life.world.folder / f"{matters[0].name}.csv"
    write_sheet(life, matters, path)
    life.must("system", f"matter import {path.name} {READING} --apply --complete")


@contextlib.contextmanager
def dropping(life: Life, matters: list[Matter]) -> Iterator[None]:
    """The sheet is read at some time before the block is left. This system never calls its matters complete."""
    world, folder = life.world, life.world.folder / life.new_name("drop")
    folder.mkdir()
    sheet = folder / "today.csv"
    write_sheet(life, matters, sheet)
    line = f"matter watch {folder.name} {READING}"
    world.tell(life.number, f"strongroom --context c/dispatch.toml --as dispatch {line} &")
    words = ["--context", "c/dispatch.toml", "--as", "dispatch", *line.split()]
    with (
        (folder / "log").open("w") as log,
        world.trial.spawn(*words, stdout=log, stderr=log) as watcher,
    ):
        try:
            yield
            eventually(lambda: not sheet.exists(), "a dropped sheet is read", (folder / "log").read_text)
        finally:
            watcher.kill()
    require(any(folder.glob("done/*")), "a good sheet is entered", (folder / "log").read_text()[-600:])


def correct_into(life: Life, film: Film, matters: list[Matter]) -> None:
    """The film turns out to have been recorded on these matters."""
    start, end = (at(matters[0].shift.start + seconds, "%Y-%m-%dT%H:%M:%S") for seconds in (0, 1))
    done = life.do("legal", f"item correct {film.item} --recorded-start {start} --recorded-end {end} --reason r")
    if done and not (film.delivery.is_taken_over or film.has_returned or film.tags.is_answered):
        film.tags.fitting, film.tags.is_new = matters, True


def match_again(life: Life, film: Film) -> None:
    if film.tags.fitting:
        film.tags.is_new = True
    follow(life)


def follow(life: Life) -> None:
    """Checks the films whose match may have changed. Each event that can change one ends with this."""
    for film in life.films:
        tags, matter = film.tags, film.tags.matter
        is_due = matter and not tags.choices and matter.case not in tags.cases and is_settled(life, matter)
        if (tags.is_new or is_due) and film.row and not film.row["quarantined"] and life.is_known:
            match(life, film)


def is_settled(life: Life, matter: Matter) -> bool:
    return matter.system == "system" or life.world.days > matter.day


def match(life: Life, film: Film) -> None:
    tags = film.tags
    tags.is_new = False
    # The matter that it is in comes first.
    tags.choices = [tags.matter] if tags.matter else []
    tags.choices += [it for it in tags.fitting if it is not tags.matter]
    if len(tags.choices) == 1 and tags.fitting:
        [matter] = tags.fitting
        is_of_other_case = any(by != matter.system for by in tags.cases.values())
        is_hindered = matter.case not in tags.cases and (matter.case in life.closed_cases or film.is_restricted)
        if not (is_of_other_case or is_hindered or tags.has_rival):
            tags.matter, tags.choices = matter, []
            if is_settled(life, matter):
                life.note_bound(film, matter.case, matter.system)
    check(life, film)


def check(life: Life, film: Film) -> None:
    tags, world = film.tags, life.world
    matters = {*tags.fitting, *tags.choices}
    if tags.matter:
        matters.add(tags.matter)
    wanted = {
        "in": [tags.matter.name] if tags.matter else [],
        "bound": {it.case for it in matters if it.case in tags.cases},
        "asked": {it.name for it in tags.choices},
    }

    def found() -> dict[str, object]:
        return {
            "in": [it for it in world.look("legal", f"item show {film.item}")["activities"] if it.startswith("M")],
            "bound": {it.case for it in matters if film.item in items_of(world, it.case)},
            "asked": doubts(world).get(film.item, set()),
        }

    rule = "a film gets the matter that it fits for certain, and a person is asked about any other"
    eventually(lambda: found() == wanted, rule, lambda: f"{film.name}: {found()}, and not {wanted}")
    life.see()
    source, own = film.row["labels"].get("source", ""), tags.matter.name if tags.matter else ""
    require(source == own, "a film has its matter's labels, and no other's", f"{film.name}: {source}")


def items_of(world: World, case: str) -> list[str]:
    return [row["item"] for row in world.look("legal", f"case items {case}")]


def doubts(world: World) -> dict[str, set[str]]:
    rows = world.look("legal", "matter doubts --limit 100000")
    return {row["item"]: {it["activity"] for it in row["matters"]} for row in rows}


def answer(life: Life, film: Film) -> None:
    """Every third life rules all matters out."""
    tags = film.tags
    if not film.row or not tags.choices:
        line = f"matter answer {film.item} --none"
        require(film.row or not life.do("unit-head", line), "a doubt ends with its item", film.name)
        return
    chosen = tags.choices[-1] if life.number % 3 else None
    line = f"matter answer {film.item} " + (f"--activity {chosen.name}" if chosen else "--none")
    for who in ("system", "recorder"):
        require(not life.do(who, line), "only its officer or an office answers for a film", who)
    life.must(tags.fitting[0].shift.officer if tags.fitting else "unit-head", line)
    tags.matter, tags.choices, tags.is_answered = chosen, [], bool(chosen)
    if chosen:
        life.note_bound(film, chosen.case, chosen.system)
    check(life, film)
    tags.fitting = []


def check_doubts(life: Life) -> None:
    """What waits for an answer stays listed, for as long as its item is there."""
    asked = doubts(life.world) if life.lent_during else {}
    for film in life.films:
        require(film.item in asked or not (film.row and film.tags.choices), "a doubt waits for its answer", film.name)
        require(film.row or film.item not in asked, "a doubt ends with its item", film.name)
