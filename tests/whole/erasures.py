"""Disposals and removals from their proposal to their certificate, and what must be true when a life has settled."""

import contextlib
import os
import subprocess
from pathlib import Path
from typing import Any

from model import Erasure, Fate, Film, Life
from trial import PATIENCE_SECONDS, Outcome, within
from world import Broken, eventually, require, subcommands

COOLING_OFF_DAYS = 7


def supervisor(life: Life) -> str:
    """The life's own, so that it can dismiss them."""
    if not life.supervisor or life.supervisor in life.dismissed:
        life.supervisor = life.new_name("supervisor")
        life.world.add_principal(life.supervisor, "--role inspector", life.number)
    return life.supervisor


def execute(life: Life, erasure: Erasure, who: str, command: str) -> Outcome:
    life.see()
    name = supervisor(life)
    done = life.do(who, f"{command} {erasure.name} --supervisor {name} --supervisor unit-head")
    life.see(ending=erasure)
    erasure.supervisor = name if done else None
    return done


def dispose(life: Life, film: Film) -> None:
    own = [it for it in life.erasures if it.film is film and not it.is_removal and not it.is_certified]
    if not own:
        propose(life, film)
        return
    erasure = own[0]
    if erasure.supervisor:
        certify(life, erasure, seconds=5)
    # The model follows a film by its first item, so no duplicate may outlast that.
    elif not set(film.duplicates) <= set(erasure.items) and not life.reasons_to_keep(film):
        withdraw(life, erasure)
        propose(life, film)
    elif all(life.do(who, f"disposal approve {erasure.name}") for who in ("legal", "head")):
        done = execute(life, erasure, "custodian", "disposal execute")
        require(not done or life.world.days - erasure.day >= COOLING_OFF_DAYS, "a disposal cools off", erasure.name)
        if not done:
            withdraw(life, erasure)
    elif life.world.days - erasure.day >= COOLING_OFF_DAYS:
        withdraw(life, erasure)


def propose(life: Life, film: Film) -> None:
    """Every second proposal leaves the logs and transcripts out."""
    items = film.stored if film.row and life.in_turn("all", "films") == "all" else [film.item, *film.duplicates]
    reasons = life.reasons_to_keep(film) if film.row else []
    if len(film.stored) > 1 and reasons:
        planned = life.ask("archivist", f"disposal propose{naming(film.stored)} --dry-run").json
        require(not any(it["eligible"] for it in planned), reasons[0], f"the dry run lets part of {film.name} go")
    if not (proposed := life.ask("archivist", f"disposal propose{naming(items)} --basis b")):
        return
    name = proposed.json["batch"]
    life.erasures.append(Erasure(name, film, life.world.days, items))
    if reasons:
        raise Broken(reasons[0], f"{name} proposes {film.name}")
    if left := set(film.stored) - set(items):
        staying = life.world.look("head", f"disposal show {name}")["staying"]["items"]
        require(left <= {it["item"] for it in staying}, "a disposal names what stays of a recording", name)


def naming(items: list[str]) -> str:
    return "".join(f" --item {item}" for item in items)


def withdraw(life: Life, erasure: Erasure) -> None:
    line = f"{'secret' if erasure.is_removal else 'disposal'} withdraw {erasure.name} --reason r"
    done = life.do("legal", line)
    require(done, "an erasure that is not executed can be withdrawn", done.err[-400:])
    life.erasures.remove(erasure)


def remove(life: Life, film: Film) -> bool:
    items = film.stored if film.row else [film.item]
    form = "--organ o --receiver r --receiver-key keys/receiver.pub --carrier JM-1 --executor archivist --basis b"
    if len(items) > 1:
        for part in (items[1:], items[:-1]):
            done = life.do("legal", f"secret propose{naming(part)} {form}")
            require(not done, "a removal takes a whole recording", part)
    if not (proposed := life.ask("legal", f"secret propose{naming(items)} {form}")):
        is_hindered = not film.row or film.damage.has_rotted or "IN_DISPOSAL" in proposed.err
        require(is_hindered, "a secret that can be read can be removed", proposed.err[-400:])
        return False
    name = proposed.json["removal"]
    erasure = Erasure(name, film, life.world.days, items)
    life.erasures.append(erasure)
    steps = [
        ("secrecy", f"secret approve {name}"),
        ("head", f"secret approve {name}"),
        ("archivist", f"secret hand-over {name} --to {name}"),
        (None, f"secret sign {name} --key keys/receiver.key --to {name}.signature"),
        ("archivist", f"secret file-signature {name} --signature {name}.signature"),
    ]
    is_signed = not film.damage.has_rotted and all(life.do(*step) for step in steps)
    if is_signed and execute(life, erasure, "archivist", "secret execute"):
        return True
    require(film.damage.has_rotted, "a secret that can be read can be removed", name)
    withdraw(life, erasure)
    return False


def certify(life: Life, erasure: Erasure, seconds: float) -> None:
    """Takes the steps that are left, as soon as the cluster lets them be taken."""
    if not erasure.supervisor or erasure.is_certified:
        return
    world, name = life.world, erasure.name
    noun, sign = ("secret", "secret close") if erasure.is_removal else ("disposal", "disposal sign")
    shown = world.look("legal", f"{noun} show {name}")
    for copy in [copy for copy in shown.get("copy_list", []) if not copy["destroyed"]]:
        life.must("custodian", f"secret copies {name} --destroyed {copy['copy']} --note n")
    if erasure.supervisor in life.dismissed:
        can_replace = "replace" in subcommands(world.binary, "disposal")
        require(can_replace, "the people who are left can finish an erasure", name)
        for who in ("legal", "head"):
            life.must(who, f"disposal replace {name} --person {erasure.supervisor} --successor inspector --reason r")
        erasure.supervisor = "inspector"

    def has_signed(who: str) -> object:
        done = life.ask(who, f"{sign} {name}")
        return done or "SAME_PERSON" in done.err

    if within(seconds, lambda: has_signed("unit-head"), pause=2) and has_signed(erasure.supervisor):
        fetch = f"{noun} certificate {name} --to {name}.json"
        eventually(lambda: life.ask("archivist", fetch), "a closed erasure has a certificate")
        erasure.is_certified = True
        check_certificate(life, erasure, life.must(None, f"verify {name}.json").json)


def check_certificate(life: Life, erasure: Erasure, verified: Any) -> None:
    """No holder has the film, unless the certificate names it or the film has come again."""
    film = erasure.film
    [certificate] = verified if isinstance(verified, list) else [verified]
    if not erasure.times_sent or len(film.delivery.routes) > erasure.times_sent:
        return
    named = f"{certificate.get('holders_pending')} {certificate.get('holders_closed')} ".replace(";", " ")
    for spool in erasure.copies:
        station = spool.station
        is_kept = spool.is_in_use and len(film.data) in station.spooled() and f"{station.holder} " not in named
        require(not is_kept, "a certificate leaves out no station", f"{erasure.name}: {film.name} at {station.name}")
    if "console" not in named and not film.row:
        found = search(life.world.folder / "c/consoles", film.marker, decrypts=True)
        require(not found, "a certificate leaves out no console", f"{erasure.name}: {found}")


def search(folder: Path, marker: bytes, decrypts: bool = False) -> list[str]:
    """The files that hold a marker. Copies are decrypted as the manual says."""
    found = []
    # Nodes may be running, and `rglob` fails at a folder that goes meanwhile.
    for path in (Path(parent, name) for parent, _, names in os.walk(folder) for name in names):
        with contextlib.suppress(FileNotFoundError):
            data = path.read_bytes()
            if decrypts and path.suffix == ".enc":
                cipher = ["-aes-256-ctr", "-K", path.with_suffix(".key").read_text()[:64], "-iv", "0" * 32]
                data = subprocess.run(["openssl", "enc", "-d", *cipher], input=data, capture_output=True).stdout
            if marker in data:
                found.append(str(path))
    return found


def settle(life: Life) -> None:
    """With every part connected, each erasure ends, and each film is readable, lawfully gone or listed as lost."""
    for erasure in list(life.erasures):
        if not erasure.supervisor:
            withdraw(life, erasure)
            continue
        certify(life, erasure, PATIENCE_SECONDS)
        require(erasure.is_certified, "the people who are left can finish an erasure", erasure.name)
    life.see()
    for film in life.films:
        settle_film(life, film)


def settle_film(life: Life, film: Film) -> None:
    if film.row and not film.is_secret and not film.row["quarantined"]:
        eventually(lambda: is_accounted_for(life, film), "a film is readable or listed as lost", lambda: film.name)
    if film.fate == Fate.REMOVED:
        eventually(lambda: not life.copies(film), "no spool keeps a removed secret", lambda: film.name)
    for erasure in life.erasures:
        if erasure.film is film and erasure.times_sent == len(film.delivery.routes):
            eventually(lambda it=erasure: not it.copies & life.copies(film), "a spool obeys", lambda: film.name)


def is_accounted_for(life: Life, film: Film) -> bool:
    if film.damage.has_rotted:
        life.see()
    if film.row["loss"]:
        # A station that has a copy sends it again by itself.
        return film.damage.is_written_off or {it.station for it in life.copies(film)} <= film.delivery.discarded_at
    name = life.must("legal", f"request submit --act copy --item {film.item} --reason r").json["request"]
    life.must("approver", f"request approve {name}")
    life.ask("archivist", f"copy-out {name} --to {name}")
    return any(path.is_file() and path.read_bytes() == film.data for path in (life.world.folder / name).rglob("*"))
