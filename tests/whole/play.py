#!/usr/bin/env python3
"""Plays random lives of the whole product through its binary: docs/dev/whole-product-test.md."""

import argparse
import itertools
import random
import re
import shutil
import sys
import tempfile
import time
import traceback
from collections import Counter
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from typing import NamedTuple

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "common"))

import erasures
import events
import fire
import series
import tagging
import units
from feed import Feed
from model import Life
from world import Broken, Line, World, require, subcommands

ACTS, STEPS_IN_ACT = 8, 3
# Each life draws from so few events that they meet often.
EVENTS_IN_LIFE = 9
BEGINNINGS = ["record", "record", "record", "record_marked", "record_after_clock_reset"]
BEGINNINGS += ["record_on_a_matter", "take_over_backdated"]
MEMBERS = ["send_a_log", "send_a_log", "send_a_duplicate"]
COMMON = ["dock", "dock_elsewhere", "dispose", "dispose", "dispose"]

# The names of two events, in the order in which they meet a film.
Pair = tuple[str, str]


class Step(NamedTuple):
    """One event of a script."""

    # The life's number, or None for the world.
    life: int | None
    event: str
    # Which of the life's films it is for. The count goes round if the life has fewer.
    film_index: int = 0


def draw(seed: int, lives: int) -> list[Step]:
    """The script of a seed."""
    chance, numbers = random.Random(seed), range(1, lives + 1)
    # Events are dealt like cards, so that a small world leaves few out.
    deck = (name for _ in itertools.count() for name in chance.sample(sorted(events.OF_LIVES), len(events.OF_LIVES)))
    own = {number: [*itertools.islice(deck, EVENTS_IN_LIFE), *COMMON] for number in numbers}
    script = [Step(number, chance.choice(BEGINNINGS)) for number in numbers]
    # Half of the lives begin with a recording of several items, so that every event meets those.
    script += [Step(number, chance.choice(MEMBERS)) for number in chance.sample(numbers, lives // 2)]
    for _ in range(ACTS):
        for number in [*numbers] * STEPS_IN_ACT:
            script.append(Step(number, chance.choice(own[number]), chance.choice([0, 0, 0, 1, 2])))
        names = chance.choices(sorted(events.OF_THE_WORLD), k=2)
        names += chance.choices([[], ["a_week_passes"], ["months_pass"]])[0]
        script += [Step(None, name) for name in names]
    return script


def bring_together(pairs: list[Pair]) -> list[Step]:
    """A script in which each pair of events meets, in a life of its own."""
    lives = list(enumerate(pairs, 1))
    script = [Step(number, name) for number, _ in lives for name in ("record", "dock")]
    script += [Step(number, first) for number, (first, _) in lives if first in events.OF_LIVES]
    for names in zip(*pairs, strict=True):
        script += [Step(None, name) for name in dict.fromkeys(names) if name in events.OF_THE_WORLD]
    return script + [Step(number, second) for number, (_, second) in lives if second in events.OF_LIVES]


def unmet_pairs(met: set[Pair]) -> list[Pair]:
    return sorted(set(itertools.product([*events.OF_LIVES, *events.OF_THE_WORLD], repeat=2)) - met)


def scripts(arguments: argparse.Namespace, met: set[Pair]) -> Iterator[tuple[str, list[Step]]]:
    """Each with its name. Chance leaves some pairs out, so further worlds play those that have not `met` by then."""
    for seed in range(*map(int, arguments.seeds.split(".."))):
        yield f"seed {seed}", read_script(arguments.script) if arguments.script else draw(seed, arguments.lives)
    unmet = unmet_pairs(met) if arguments.all_pairs else []
    for at in range(0, len(unmet), arguments.lives):
        yield "the other pairs", bring_together(unmet[at : at + arguments.lives])


def attempt(life: Life, action: Callable[[Life], None]) -> None:
    """A life ends at its first fault, and the others go on."""
    try:
        if not life.fault:
            action(life)
    except Broken as fault:
        life.fault = fault
    except Exception as error:
        life.fault = Broken(f"the test understands the product ({type(error).__name__})", traceback.format_exc())


def begin(life: Life, script: list[Step]) -> None:
    life.begin()
    own = [step.event for step in script if step.life == life.number]
    tagging.work_early_shifts(life, len([name for name in own if name in events.NEED_AN_EARLY_SHIFT]))


def take_steps(life: Life, steps: list[Step]) -> None:
    for _, name, which in (step for step in steps if step.life == life.number):
        if not life.films and not name.startswith(("record", "take_over")):
            events.record(life, None)
        films = life.proper_films
        film = films[which % len(films)] if films else None
        life.world.tell(life.number, f"# {name}")
        events.OF_LIVES[name](life, film)
        if not film and not life.proper_films:
            events.record(life, None)
        (film or life.films[-1]).events.append(name)


def change_world(world: World, lives: list[Life], name: str) -> None:
    world.tell(None, f"# {name}")
    for film in (film for life in lives for film in life.films if not life.fault):
        film.events.append(name)
    events.OF_THE_WORLD[name](world)


def check_at_rest(world: World) -> None:
    folders = ("a/state", "b/state", "c/consoles")
    found = [it for folder in folders for it in erasures.search(world.folder / folder, b"<film ")]
    require(not found, "no footage rests in plain at a station or a console", found[:3])
    for node in world.storage_nodes:
        names = (b"archivist", b"custodian", b"other.mp4")
        found = [it for name in names for it in erasures.search(world.folder / "c/nodes" / node, name)]
        require(not found, "a storage node knows no names", found[:3])


def play(
    binary: str, script: list[Step], keeps: bool = False, with_series: bool = False
) -> tuple[list[Life], list[Broken], list[Line]]:
    """Returns the lives, the world's own faults and the commands."""
    folder = Path(tempfile.mkdtemp(prefix="whole-"))
    numbers, faults = sorted({step.life for step in script if step.life}), []
    world = World(binary, folder, numbers)
    lives, feed = [Life(world, number) for number in numbers], Feed(world) if world.has_systems else None

    def each(action: Callable[[Life], None]) -> None:
        with ThreadPoolExecutor(len(lives) or 1) as threads:
            list(threads.map(lambda life: attempt(life, action), lives))

    def in_world(action: Callable[..., object], *arguments: object) -> None:
        try:
            action(world, *arguments)
        except Broken as fault:
            faults.append(fault)

    try:
        world.start()
        world.must("security", "unit add U3 --name v --profile dev")
        if "move" in subcommands(binary, "device"):
            in_world(partial(units.play, corrects_cameras="correct-camera" in subcommands(binary, "item")))
        each(partial(begin, script=script))
        for is_of_world, group in itertools.groupby(script, lambda step: step.life is None):
            steps = list(group)
            if not is_of_world:
                each(partial(take_steps, steps=steps))
                continue
            for step in steps:
                in_world(change_world, lives, step.event)
            each(partial(Life.see, catalogue=world.look("legal", "item list --limit 100000")))
            each(tagging.follow)
            if feed:
                in_world(lambda _: feed.read())
        world.tell(None, "# everything is connected again")
        if world.is_archive_away:
            events.the_archive_goes_or_returns(world)
        if not world.stations["b"].is_online:
            events.a_line_is_cut_or_mended(world)
        world.give_up_holders()
        each(erasures.settle)
        each(tagging.check_doubts)
        in_world(check_at_rest)
        if feed:
            in_world(lambda _: feed.check())
            each(feed.check_life)
        if with_series:
            in_world(series.play)
        if not faults and "drill" in subcommands(binary, "archive"):
            in_world(fire.play, [life for life in lives if not life.fault], feed)
    finally:
        world.stop()
    if keeps and (faults or any(life.fault for life in lives)):
        print(f"its folder is {folder}")
    else:
        shutil.rmtree(folder)
    return lives, faults, world.told


def shrink(
    binary: str, script: list[Step], number: int | None, rule: str, seconds: float
) -> tuple[list[Step], list[Line] | None]:
    """Leaves out what the fault does not need, for so long. Returns the steps, and their commands if known."""
    script, told, end = [step for step in script if step.life in (number, None)], None, time.monotonic() + seconds
    size = len(script) // 2
    while size and time.monotonic() < end:
        at = len(script)
        while at > 0 and time.monotonic() < end:
            shorter, at = script[: max(at - size, 0)] + script[at:], at - size
            lives, faults, commands = play(binary, shorter)
            if any(fault and fault.rule == rule for fault in [*faults, *(life.fault for life in lives)]):
                script, told = shorter, commands
        size //= 2
    return script, told


def spell(script: list[Step]) -> str:
    return " ".join(f"{number}:{name}:{which}" if number else name for number, name, which in script)


def read_script(text: str) -> list[Step]:
    parts = [word.split(":") for word in text.split()]
    return [Step(int(it[0]), it[1], int(it[2])) if len(it) == 3 else Step(None, it[0]) for it in parts]


def report(
    arguments: argparse.Namespace, script: list[Step], number: int | None, fault: Broken, told: list[Line]
) -> None:
    script, shrunk = shrink(arguments.binary, script, number, fault.rule, arguments.shrink)
    commands = [text for life, text in shrunk or told if life in (number, None)]
    print(*commands, f"broken: {fault}", f"again: --script '{spell(script)}'", sep="\n    ", flush=True)


def commands_below(binary: str, *words: str) -> list[str]:
    names = subcommands(binary, *words)
    return [it for name in names for it in commands_below(binary, *words, name)] if names else [" ".join(words)]


def check_commands(binary: str) -> bool:
    excused = Path(__file__).with_name("unplayed.txt").read_text().splitlines()
    played = [path for path in Path(__file__).parent.glob("*.py") if path.stem not in ("readings", "states")]
    source = "".join(path.read_text() for path in played)
    unplayed = [it for it in commands_below(binary) if not re.search(f'"{it}[ "{{]', source)]
    lacking = [it for it in unplayed if it not in excused]
    print(f"{len(unplayed)} commands have no event, and these of them are new: {lacking}")
    return not lacking


def main() -> bool:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", type=lambda path: str(Path(path).resolve()))
    parser.add_argument("--seeds", default="0..1", help="a world for each, such as 0..50")
    parser.add_argument("--lives", type=int, default=40, choices=range(1, 63), metavar="COUNT", help="in each world")
    parser.add_argument("--script", help="play these steps, as a failure prints them")
    parser.add_argument("--shrink", type=int, default=180, metavar="SECONDS", help="for the first fault of each rule")
    parser.add_argument("--all-pairs", action="store_true", help="go on until every ordered pair of events has met")
    parser.add_argument("--series", action="store_true", help="before the fire, dispose of 1,001 items as a series")
    parser.add_argument("--check-commands", action="store_true", help="only check that each new command has an event")
    arguments = parser.parse_args()
    if arguments.check_commands:
        return check_commands(arguments.binary)
    met, broken, fates, count = set(), Counter(), Counter(), 0
    for name, script in scripts(arguments, met):
        began = time.monotonic()
        lives, world_faults, told = play(arguments.binary, script, keeps=True, with_series=arguments.series)
        faults: list[tuple[int | None, Broken]] = [(None, fault) for fault in world_faults]
        faults += [(life.number, life.fault) for life in lives if life.fault]
        count += len(lives)
        for life in lives:
            met.update(pair for film in life.films for pair in itertools.combinations(film.events, 2))
            fates.update("removals" if it.is_removal else "disposals" for it in life.erasures if it.is_certified)
        seconds = time.monotonic() - began
        print(f"{name}: {len(lives)} lives, {len(faults)} faults, {seconds:.0f} s; {len(met)} pairs so far", flush=True)
        for number, fault in faults:
            print(f"  life {number}: {str(fault)[:300]}")
            broken[fault.rule] += 1
            if broken[fault.rule] == 1:
                report(arguments, script, number, fault, told)
    unmet = unmet_pairs(met)
    print(f"{count} lives, with {fates['disposals']} certified disposals and {fates['removals']} removals")
    print(f"{len(met)} ordered pairs of events have met on one film, and {len(unmet)} have not")
    if arguments.all_pairs:
        for first, second in unmet:
            print(f"  never {first} and then {second}")
    for rule, times in broken.most_common():
        print(f"broken {times} times: {rule}")
    return not broken and not (arguments.all_pairs and unmet)


if __name__ == "__main__":
    sys.exit(0 if main() else 1)
