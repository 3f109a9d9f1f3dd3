"""Each world ends in a fire, and comes back on new machines: from its archive, or from an older disk of it."""

import contextlib
import json
import os
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path

from feed import Feed
from model import Erasure, Life
from world import NARROW_BYTES, SHARES, Row, World, eventually, require


def play(world: World, lives: list[Life], feed: Feed | None) -> None:
    for station in world.stations.values():
        station.kill()
    check_wide(world)

    def is_off_site() -> bool:
        status = world.archive_status()
        return not status["waiting"] and not status["decisions_waiting"]

    # This hold goes off-site at once, and all that came before with it.
    eventually(is_off_site, "everything goes off-site", world.archive_status)
    world.must("legal", f"hold place last --authority a --reason r --item {world.other_item}")
    eventually(is_off_site, "a hold goes off-site", world.archive_status)
    before, holds = catalogue(world), world.look("legal", "hold list")
    of_systems = systems_lists(world) if feed else None
    for takeover in of_systems[0] if of_systems else []:
        # A first signature does not outlast a restore.
        if len(takeover["backdated_by"]) == 1:
            takeover["backdated_by"] = []
    if feed:
        feed.read()
    loaded = world.run(None, f"archive load {world.archive} --home c/nodes/n1")
    require(not loaded, "an archive's state replaces no running node's")
    world.must(None, f"dev kill n1 n2 n3 {' '.join(world.storage_nodes)} --dir c")
    heads, is_older = set(world.archive.glob("heads/*[0-9a-f]")), (world.folder / "safe").exists()
    with restored(world, "safe" if is_older else world.archive):
        viewed = world.run("legal", f"view {world.other_item} --reason r", lang="en")
        require("may have lost a restriction" in viewed.err, "a restore shows nothing without a request", viewed.err)
        came_back = compare(world, lives)
        after = catalogue(world)
        if is_older:
            check_fork(world, heads)
        else:
            require(not came_back and set(after) == set(before), "a restore has every item, and no other")
            require(world.look("legal", "hold list") == holds, "a restore has every hold")
            found = systems_lists(world) if feed else None
            require(found == of_systems, "a restore has every takeover and doubt", (of_systems, found))
            for key in ("restriction", "restrictions", "class", "quarantined"):
                require(all(before[it][key] == after[it][key] for it in after), "a restore has every restriction")
            require(not world.archive_status()["forks"], "a restore from the newest state leaves nothing behind")
        check_films(world, lives)
        records = world.look("auditor", "ledger records --limit 1000000")
        require("ORIGINAL_IMMUTABLE" not in json.dumps(records), "no history holds a refusal that nobody caused")
        check_wide(world)
        if feed:
            feed.check_restored(records, has_lost_history=is_older)


def systems_lists(world: World) -> list[list[Row]]:
    return [world.look("legal", line) for line in ("takeover list", "matter doubts --limit 100000")]


def catalogue(world: World) -> dict[str, Row]:
    return {row["item"]: row for row in world.look("legal", "item list --limit 100000")}


@contextlib.contextmanager
def restored(world: World, place: str | Path) -> Iterator[None]:
    names = [f"n{number + len(world.storage_nodes)}" for number in (4, 5, 6)]
    # Addresses that no other process has.
    high, middle, low = os.getpid().to_bytes(3, "big")
    hosts = {node: f"127.{64 * at + high}.{middle}.{low}" for at, node in enumerate(names, 1)}
    for node, host in hosts.items():
        address = f"--district {node} --address {host} --listen {host} --port 7400"
        world.must(None, f"node init {address} --to {node} --disk {world.folder}/{node}/disk0")
    (world.folder / "passphrase").write_text("five words that nobody guesses")
    nodes = " ".join(f"{node}/node.request" for node in names)
    line = f"archive restore {place} {SHARES} --node {nodes} --reason r --passphrase-file passphrase --to restore"
    fingerprint = world.must(None, line).json["fingerprint"].replace(" ", "")
    for who in ("ops", "security"):
        world.must(who, "cluster restore sign restore/restore.order")
    with contextlib.ExitStack() as running:
        for node in names:
            world.must(None, f"node join restore/{node}.admission --no-start --fingerprint {fingerprint} --to {node}")
            world.must(None, f"node restore restore/restore.order --home {node}")
            log = running.enter_context((world.folder / node / "log").open("w"))
            words = [world.binary, "node", "run", "--config", world.folder / node / "node.toml"]
            process = running.enter_context(subprocess.Popen(words, env=world.environment, stdout=log, stderr=log))
            running.callback(process.kill)
        endpoints = json.dumps([f"{host}:7400" for host in hosts.values()])
        for old, new in [("context", "new"), *((name, name) for name in world.added)]:
            context = (world.folder / f"c/{old}.toml").read_text().replace("pki/client-ca", "../restore/client-ca")
            (world.folder / f"c/{new}.toml").write_text(re.sub("endpoints = .*", f"endpoints = {endpoints}", context))
        world.environment["STRONGROOM_CONTEXT"] = "c/new.toml"
        eventually(lambda: world.run("ops", "archive status"), "a restored cluster serves")
        yield


def compare(world: World, lives: list[Life]) -> int:
    """Shows the cluster every certificate. Returns how many of their items it had."""
    erasures = [erasure for life in lives for erasure in life.erasures if erasure.is_certified]
    if not erasures:
        return 0
    line = f"loss compare {' '.join(f'{erasure.name}.json' for erasure in erasures)}"
    found = eventually(lambda: world.run("legal", line), "a restored cluster takes certificates").json
    rows = catalogue(world)
    for erasure in erasures:
        for row in filter(None, map(rows.get, re.findall('"item": ?"(\\w+)"', read(world, erasure)))):
            require(row["quarantined"], "a restore gives nothing back that a certificate calls erased", erasure.name)
            require(row["restriction"] or not erasure.is_removal, "a secret that comes back is still one", erasure.name)
    return sum(it["came_back"] for it in found["certificates"])


def read(world: World, erasure: Erasure) -> str:
    return (world.folder / f"{erasure.name}.json").read_text()


def check_fork(world: World, heads: set[Path]) -> None:
    """The newer disk is mounted, and its locks have ended."""
    for head in heads:
        head.touch()
    for who in ("legal", "head"):
        world.must(who, "disposal resume --reason r")
    world.add_archive()
    [fork] = eventually(lambda: world.archive_status()["forks"], "a history that was left behind is named")
    discard = f"archive discard nas --history {fork['history']} --records {fork['records']} --reason r"
    world.must("legal", discard, lang="zh")
    eventually(lambda: not world.archive_status()["decisions_waiting"], "a decision goes off-site")
    require(all(head.exists() for head in heads), "no cluster prunes a history that it does not descend from")
    world.must("head", discard, lang="en")
    eventually(lambda: not any(head.exists() for head in heads), "a history that is given up is deleted")


def check_films(world: World, lives: list[Life]) -> None:
    """Each is stored again, in quarantine, or listed as lost because no archive has it."""

    def waiting() -> list[str]:
        rows, lost = catalogue(world), {it["item"]: it for it in world.look("legal", "loss list --written-off")}
        unread = [it for it in rows.values() if not it["recovered_record"] or it["loss"]]
        items = [it["item"] for it in unread if "ERASED_BEFORE_RESTORE" not in it["findings"]]
        return [item for item in items if item not in lost or lost[item]["archived_in"]]

    eventually(lambda: not waiting(), "what an archive has is stored again", waiting)
    films = {film.sha256: film for life in lives for film in life.films}
    rows = [row for row in catalogue(world).values() if row["sha256"] in films]
    rows = [row for row in rows if not any(row[key] for key in ("loss", "quarantined", "restriction", "class"))]
    items = "".join(f" --item {it}" for it in [world.other_item, *(row["item"] for row in rows)])
    name = world.must("legal", f"request submit --act copy{items} --reason r").json["request"]
    require(int(name.removeprefix("REQ-")) > 1_000_000, "no number is given twice", name)
    world.must("approver", f"request approve {name}")
    world.must("archivist", f"copy-out {name} --to {name}")
    copies = {path.read_bytes() for path in (world.folder / name).rglob("*") if path.is_file()}
    require(all(films[row["sha256"]].data in copies for row in rows), "a film comes back bit for bit")


def check_wide(world: World) -> None:
    def narrow() -> list[Row]:
        status = world.look("ops", "cluster status")
        living = {node["name"] for node in status["nodes"] if node["state"] == "healthy"}
        volumes = [it for it in status["volumes"] if it["scheme"] != "2+1" and living.issuperset(it["nodes"])]
        # A volume stays, closed, for as long as a lost film or an open upload is in it.
        waits = (status["reencoding"] or {}).get("narrow_bytes", 0) >= NARROW_BYTES
        return [it for it in volumes if it["user_bytes"] >= NARROW_BYTES and (waits or it["state"] == "open")]

    eventually(lambda: not narrow(), "narrow footage returns to the full scheme", narrow)
