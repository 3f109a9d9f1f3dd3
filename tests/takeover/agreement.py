"""The property that a plan and its run agree, on random indexes. `TAKEOVER_SEEDS=20` plays more of them."""

import base64
import hashlib
import os
import random
import unicodedata
from urllib.parse import quote

from small import Store, same
from world import World, require

# More good rows than one call rehearses.
ROWS = 170
NO_CASES = ["", "-1", "0", "未绑定", "3.50203e+17", "3.50203E17", "甲1号、甲2号"]
ENTERED = ["start", "end", "unit", "device", "officer", "case"]


def random_row(dice: random.Random, store: Store, number: int) -> dict[str, str]:
    def mostly(usual: list[str], odd: list[str]) -> str:
        return dice.choice(odd if dice.random() < 0.04 else usual)

    path = f"{dice.choice(['2022', '执法 视频', 'lü'])}/{dice.choice(['MOV', '20220301093000_'])}{number}.mp4"
    content = store.put(path).read_bytes()
    digest = hashlib.new(dice.choice(["md5", "sha1", "sha256", "sha512"]), content).digest()
    digests = ["", digest.hex(" "), base64.b64encode(digest).decode(), hashlib.md5(content).hexdigest()[8:24]]
    case = dice.choice(["{}〔2022〕{}号", "{}[2022]{}号", "{}〔2022〕\u200b{}号"]).format(
        store.name, dice.randrange(15)
    )
    return {
        "资料编号": f"Z{number}",
        "文件路径": mostly([path, path.replace("/", "\\"), quote(path), unicodedata.normalize("NFD", path)], ["x.mp4"]),
        "执法人员": mostly(["", "recorder", "custodian"], ["长" * 1400]),
        "设备编号": dice.choice(["", "D1", "d1", "D-U2", "DSJ-77"]),
        "单位": mostly(["", "U1", "U2"], ["U9"]),
        "开始时间": mostly(["2022/3/1 9:30", "20220301000000", ""], ["3/1/2022 9:30"]),
        "结束时间": mostly(["", "2022-03-01 10:00:07"], ["2021-03-01 10:00"]),
        "案号": dice.choice([case, case, case, dice.choice(NO_CASES), dice.choice(["二队1号", "误立1号", ""])]),
        "案由": f"第{number}行的案由",
        "校验值": mostly(digests, ["ab" * 16, "ab" * 8, "已校验"]),
    }


def plan_and_run_agree(world: World, seed: int) -> None:
    store, dice = Store(world, f"seed{seed}"), random.Random(seed)
    store.export([random_row(dice, store, number) for number in range(ROWS)])
    before = {case["case"] for case in world.look("legal", "case list")}
    figures, plan = store.run().json, store.lines("list")
    same({case["case"] for case in world.look("legal", "case list")}, before, "a plan opens no case")
    store.run("--apply")
    cases = [case for case in world.look("legal", "case list") if case["case"] not in before]
    bound = {}
    for case in ["二队1号", *(case["case"] for case in cases)]:
        bound |= {it["item"]: case for it in world.look("legal", f"item find --case {case} --limit 10000")}
    units = (world.look("legal", f"item list --unit {unit} --limit 10000") for unit in ("U1", "U2"))
    items = {item["item"]: item for unit in units for item in unit}
    for planned, done in zip(plan, store.lines("list"), strict=True):
        if planned["result"] != "new":
            same(done, planned, f"seed {seed}: the run refuses what the plan does, in the same words")
            continue
        require(done["item"], f"seed {seed}: the run takes what the plan calls good", done)
        item = items[done["item"]]
        times = [item[name] for name in ("recorded_start", "recorded_end")]
        rest = [item["unit"], item["device"], item["labels"].get("old_officer", ""), bound.get(item["item"], "")]
        same(times + rest, [planned[name] for name in ENTERED], f"seed {seed}: row {done['row']} is entered as planned")
    opened = sorted((line["case"], line["unit"], line["title"]) for line in plan if line["opens case"])
    same(sorted((it["case"], it["unit"], it["title"]) for it in cases), opened, f"seed {seed}: the planned cases open")
    same(figures["cases_to_open"], len(cases), "the plan counts the cases")
    require(all(case["case"].startswith(store.name) for case in cases), "only a case number opens a case", cases)
    is_varied = cases and any(store.name in line["problem"] for line in plan)
    require(is_varied, "the index has rows that only the cluster can refuse")


def plan_and_run_agree_on_random_indexes(world: World) -> None:
    world.must("security", "unit add U2 --name u --profile dev")
    world.must("custodian", "device add D-U2 --unit U2 --type bwc")
    world.must("legal", "case open 二队1号 --unit U2 --title t")
    world.must("legal", "case open 误立1号 --unit U1 --title t")
    world.must("legal", "case close 误立1号 --outcome mistaken --reason r")
    for seed in range(int(os.environ.get("TAKEOVER_SEEDS", "1"))):
        plan_and_run_agree(world, seed)


def a_hyperlink_names_the_file_unless_its_text_names_another(world: World) -> None:
    store = Store(world, "links")
    cells = {"a/1 1.mp4": "下载", "b/1 1.mp4": "1 1.mp4", "a/2.mp4": "3.mp4", "a/3.mp4": "3.mp4"}
    for path in cells:
        store.put(path)
    rows = "".join(f'<tr><td><a href="file:///D:/{quote(path)}">{text}</a></td></tr>' for path, text in cells.items())
    store.folder.with_suffix(".index").write_text(f"<table><tr><th>文件名</th></tr>{rows}</table>", encoding="utf-8")
    store.run("--prefix D:")
    found = [line["file"] or line["result"] for line in store.lines("list") if line["row"]]
    same(found, ["a/1 1.mp4", "b/1 1.mp4", "bad", "a/3.mp4"], "a link is followed, and no contradiction is guessed at")


def a_plan_names_what_is_doubtful(world: World) -> None:
    store = Store(world, "doubts")
    cases = {"a": "", "b": "Mar-26", "c": "Apr-26", "d": "2026-03-01"}
    for name in cases:
        store.put(name)
    (store.folder / "a").write_bytes(b"")
    world.must("legal", "case open Apr-26 --unit U1 --title t")
    store.export([{"文件名": name, "案号": case} for name, case in (cases | {"合计：3": ""}).items()])
    store.run()
    expected = [("new", "0 bytes"), ("bad", "a date"), ("new", "file system"), ("new", "a date"), ("bad", "totals")]
    for line, (result, words) in zip(store.lines("list"), expected, strict=True):
        require(line["result"] == result and words in line["problem"], "a doubtful row is refused or noted", line)


def a_plan_says_that_a_quota_will_stop_the_run(world: World) -> None:
    store = Store(world, "quota")
    for name in "ab":
        store.put(name).write_bytes(os.urandom(2 << 20))
    store.export([{"文件名": name, "单位": "U3"} for name in "ab"])
    world.must("security", "unit add U3 --name v --profile dev")
    for quota, said in (("3MiB", "may stop early"), ("1MiB", "would stop at row 2")):
        world.must("ops", f"cluster quota set --unit U3 --stored {quota} --reason r")
        require(said in (plan := store.run()).err, "a plan names the quota", plan.err)
    require("QUOTA_EXCEEDED" in store.run("--apply").err, "the run meets that quota")
