"""An old store that cannot be seen whole when its report is due."""

import contextlib
import hashlib
import shutil
from collections.abc import Iterator
from pathlib import Path

from small import Store, same
from world import World, require


def taken(world: World, name: str) -> Store:
    store = Store(world, name)
    for path in ("a/1.mp4", "a/2.mp4", "b/3.mp4", "c/stray.mp4"):
        store.put(path)
    store.export([{"文件路径": path} for path in ("a/1.mp4", "a/2.mp4", "b/3.mp4")])
    require(store.run("--apply"), "a small store is taken")
    return store


@contextlib.contextmanager
def dropped(store: Store, within: str = "") -> Iterator[Path]:
    """A share that drops leaves its empty mount point."""
    away = (share := store.folder / within).rename(store.world.folder / "away")
    share.mkdir()
    yield share
    away.rename(share)


def refuses(store: Store, cause: str, options: str = "") -> None:
    ended = store.finish(f"--leave-rest {options}")
    is_unsigned = not ended and not store.folder.with_suffix(".report").exists()
    require(is_unsigned and cause in ended.err, "nothing is signed about what was not seen", f"{cause}: {ended.err}")


def no_report_is_signed_while_a_part_of_the_store_is_away(world: World) -> None:
    store = taken(world, "shares")
    with dropped(store):
        same(store.run().json["not_in_index"], 1, "a run without the share forgets nothing")
        same(store.run("--apply").code, 1, "a run without the share fails")
        refuses(store, "c/stray.mp4")
        refuses(store, "--accept-unseen 5", "--accept-unseen 1")
    for within, file in (("b", "b/3.mp4"), ("c", "c/stray.mp4")):
        with dropped(store, within) as share:
            share.rmdir()
            refuses(store, file)
    # Even root cannot open a folder whose path is too long.
    deep = Path(*["d" * 250] * 9)
    for top in ("outer", "inner"):
        (store.folder / top / deep).mkdir(parents=True)
    (store.folder / "inner").rename(store.folder / "outer" / deep / "inner")
    refuses(store, "could not read", "--accept-unseen 1")
    shutil.rmtree(store.folder / "outer")
    (store.folder / "a/1.mp4").write_bytes(bytes(900))
    refuses(store, "size has changed")
    for deleted in ("a/1.mp4", "c/stray.mp4"):
        (store.folder / deleted).unlink()
    same(store.finish("--accept-unseen 2").json["not_in_index"], 1, "a file that was never taken still counts")
    noted = {line["path"]: line["result"] for line in store.lines("report") if line["problem"]}
    same(noted, {"a/1.mp4": "taken", "c": "unseen", "c/stray.mp4": "not-in-index"}, "the report names what is gone")


def a_journal_that_is_damaged_old_or_lost_hides_no_dropped_share(world: World) -> None:
    store = taken(world, "journals")
    (seen,) = store.state.glob("takeovers/*/seen")
    seen.write_bytes(seen.read_bytes()[8:])
    refuses(store, "damaged")
    # Without this file, it is a journal of 0.2.0.
    seen.unlink()
    with dropped(store):
        refuses(store, "no file has been seen", "--accept-unseen 4")
    with dropped(store, "b") as share:
        share.rmdir()
        refuses(store, "b/3.mp4")
        shutil.rmtree(store.state)
        store.run("--apply")
        refuses(store, "the cluster has an item")
    shutil.rmtree(store.state)
    with dropped(store, "c"):
        store.run("--apply")
        refuses(store, "an empty folder", "--accept-unseen 0")
    figures = store.finish().json
    same([figures[name] for name in ("taken", "not_in_index", "unseen")], [3, 1, 0], "the whole store is signed for")
    last = store.lines("report")[-1]
    require(last["result"] == "unseen" and "is unknown" in last["problem"], "the report tells of the lost state", last)


def empty_folders_and_further_columns_need_no_option(world: World) -> None:
    store = Store(world, "ordinary")
    film = store.put("a/1.mp4").read_bytes()
    (store.folder / "b").mkdir()
    row = {"文件路径": "a/1.mp4", "拍摄时间": "2022/3/1 9:30", "时长": "5:30"}
    row |= {name.upper(): hashlib.new(name, film).hexdigest() for name in ("md5", "sha1")}
    store.export([row | {"时长": "0:05:30"}])
    store.run("--column length=时长")
    require("09:35:30" in store.lines("list")[0]["end"], "a mapped length gives the end", store.lines("list"))
    shutil.rmtree(store.state)
    for lacking in ("B\\2.mp4", "2.mp4"):
        store.export([row, row | {"文件路径": lacking}])
        same(store.run("--apply").json["taken"], 1, "an index that 0.2.0 read is read")
        refuses(store, "an empty folder")
    store.export([row, row | {"文件路径": "a/2.mp4"}])
    same(store.finish("--leave-rest").json["unseen"], 1, "a folder in which nothing is expected stops nothing")
    same([it["path"] for it in store.lines("report") if it["result"] == "unseen"], ["b"], "the report names it")
