"""What a dock says of a card, and when it keeps the card."""

import json
import os
import re
from base64 import b64decode
from datetime import datetime, timedelta, timezone

import pytest
from cluster import Cluster
from library import Camera, Failure, Library
from trial import call

BEGAN = datetime.now(timezone(timedelta(hours=8))).replace(microsecond=0) - timedelta(days=3)
BEGAN_MS = int(BEGAN.timestamp()) * 1000
BAD_ARGUMENT = "(ValueError|IllegalArgument): .*"


def test_the_dock_of_the_manual_sends_true_times_or_none_and_clears_the_card(cluster, library, camera, tmp_path):
    dated = camera.record(1000, f"{BEGAN:%Y%m%d%H%M%S}_0001.MP4")
    undated = [camera.record(1000, name).name for name in ("a.MP4", "20260230083000_0002.MP4")]
    call(*library.dock, cluster.context, camera.device, camera.card, cwd=tmp_path)
    assert len(library.dock_source.splitlines()) <= 20
    camera.assert_cleared()
    found = {item["fileName"]: (*times(item), item["findings"]) for item in cluster.items(camera.device)}
    assert found == {dated.name: (BEGAN_MS, BEGAN_MS, [])} | dict.fromkeys(undated, (0, 0, ["CLOCK_FAULT"]))


def test_the_dock_of_the_manual_takes_subfolders_and_names_in_any_encoding(cluster, library, camera, tmp_path):
    for folder in ("LOST.DIR", "DCIM/100", "System Volume Information"):
        (camera.card / folder).mkdir(parents=True)
    names = {"执法.mp4": b"\xd6\xb4\xb7\xa8.mp4", "a%FF%FFb.mp4": b"a\xff\xffb.mp4", "记录 +%41.mp4": b""}
    films = [camera.record(10, f"DCIM/100/{os.fsdecode(raw) or name}") for name, raw in names.items()]
    system = ("DCIM/Thumbs.db", "System Volume Information/WPSettings.dat", f"DCIM/100/._{films[0].name}")
    for name in system:
        (camera.card / name).write_text("no footage")
    (camera.card / "link").symlink_to(tmp_path)
    call(*library.dock, cluster.context, camera.device, camera.card, cwd=tmp_path)
    camera.assert_stored_once()
    assert {it["fileName"]: b64decode(it.get("fileNameBytes", "")) for it in cluster.items(camera.device)} == names
    assert not any(film.exists() for film in films)
    assert all((camera.card / name).exists() for name in system)


def test_an_empty_film_is_marked_unfinished(cluster, camera):
    findings = {"a.mp4": ["UNFINISHED"], "a.wav": ["UNFINISHED"], "a.log": []}
    camera.dock(files=[camera.record(0, name) for name in findings], start=BEGAN.isoformat())
    assert {item["fileName"]: item["findings"] for item in cluster.items(camera.device)} == findings


def test_a_docking_makes_its_calls_in_order(cluster, camera, liar_to):
    camera.record(1000)
    liar = liar_to("station")
    camera.dock(context=liar.context, start=BEGAN.isoformat(), end=(BEGAN + timedelta(seconds=2)).isoformat())
    order = ["ListRoster", "DockDevice", "OpenUpload", "Seal", "FetchReceipt", "ClearDevice", "FinishDocking"]
    assert [call for call in dict.fromkeys(liar.calls) if call in order] == order
    assert [times(item) for item in cluster.items(camera.device)] == [(BEGAN_MS, BEGAN_MS + 2000)]


def test_a_camera_of_another_unit_is_filed_there_and_cleared(cluster, camera):
    cluster.run("unit add U2 --name 二队 --profile dev")
    camera.device = "GUEST"
    cluster.run("device add --unit U2 --type bwc", camera.device)
    film = camera.record(1000)
    (item,) = camera.dock(start=BEGAN.isoformat())
    assert json.loads(camera.receipt(item))["unit"] == "U2"
    assert not film.exists()


def test_a_camera_is_docked_by_its_number_and_at_the_time_of_the_cluster(cluster, camera, liar_to):
    cluster.run("device numbers", camera.device, f"SN-{camera.device}")
    camera.record(1000)
    liar = liar_to("station")
    liar.lies = {"ListRoster": lambda _: {"nowUnixMs": str(BEGAN_MS)}}
    camera.dock(context=liar.context, device=f"sn-{camera.device}")
    camera.assert_cleared()
    for attempt in ("DockDevice", "FinishDocking"):
        assert int(json.loads(liar.bodies[attempt])["stationTimeUnixMs"]) == BEGAN_MS


@pytest.mark.parametrize("spelling", ["cam{}", "ＣＡＭ{}", "CAM·{}", "ＳＮ－{}", "usb-sn-{}", "USB-sn-{}"])
def test_a_camera_is_docked_under_another_spelling(spelling, cluster, camera):
    digits = camera.device.removeprefix("CAM")
    cluster.run("device numbers", camera.device, f"SN-{digits}")
    camera.record(1000)
    camera.dock(device=spelling.format(digits))
    camera.assert_cleared()


def test_a_link_on_a_card_is_not_followed(cluster, camera, tmp_path):
    (tmp_path / "private").write_text("the dock's own")
    (camera.card / "a.mp4").symlink_to(tmp_path / "private")
    with pytest.raises(Failure, match="is not a regular file"):
        camera.dock(files=[camera.card / "a.mp4"])
    assert not cluster.items(camera.device)


@pytest.mark.parametrize("reason", ["DISPOSED", "REMOVED"])
def test_a_film_that_is_gone_stays_on_the_card_and_hides_none_that_begins_alike(reason, cluster, camera, liar_to):
    film, liar = camera.record(100_000), liar_to("station")
    (item,) = camera.take()
    liar.gone = {item: reason}
    assert camera.dock(context=liar.context) == []
    camera.assert_kept()
    assert "OpenUpload" not in liar.calls
    film.write_bytes(film.read_bytes()[:-7] + b"another")
    camera.dock(context=liar.context)
    assert len(set(cluster.digests(camera.device))) == 2


def test_a_removed_secret_is_cleared_from_the_card(cluster: Cluster, library: Library, camera: Camera) -> None:
    secret = camera.record(1_300_000)
    (item,) = camera.take()
    cluster.run("--as legal item restrict --kind suspected-secret --reason r", item)
    cluster.run("secret key lisi --to keys")
    receiver = "--organ o --receiver 李四 --receiver-key keys/lisi.pub --carrier JM-1 --executor archivist --basis b"
    removal = cluster.run(f"--as legal secret propose {receiver} --item", item)["removal"]
    for line in (
        f"--as secrecy secret approve {removal}",
        f"--as head secret approve {removal}",
        f"--as archivist secret hand-over {removal} --to carrier",
        "secret sign carrier --key keys/lisi.key --to signature",
        f"--as archivist secret file-signature {removal} --signature signature",
        f"--as archivist secret execute {removal} --supervisor inspector --supervisor unit-head",
    ):
        cluster.run(line)
    content = secret.read_bytes()
    camera.record(1000)
    assert (len(camera.take()), library.do("clear")) == (1, 1)
    assert list(camera.card.iterdir()) == [secret], "a dock that was written for 0.3.0 expects it there"
    later = camera.record(1001)
    assert (len(camera.take(files=[secret, later])), library.do("clear-with-secrets")) == (1, 2)
    assert not list(camera.card.iterdir())
    # Another dock has no note of it, and the card has nothing else.
    secret.write_bytes(content)
    assert camera.take(files=[secret], state=camera.state.with_name("other")) == []
    assert library.do("clear-with-secrets") == 1
    assert not secret.exists()


def test_a_docking_that_has_ended_deletes_nothing(library, camera, liar_to):
    camera.record(1000)
    liar = liar_to("station")
    camera.take(context=liar.context)
    library.do("finish")
    with pytest.raises(Failure, match="KeepCard: this docking has ended"):
        library.do("clear")
    assert "FinishDocking" in liar.calls
    assert "ClearDevice" not in liar.calls
    camera.assert_kept()
    camera.dock()
    with pytest.raises(Failure, match="KeepCard: this docking has ended"):
        library.do("clear")


def test_a_file_that_changes_keeps_the_whole_card(cluster, library, camera):
    camera.record(1000)
    film = camera.record(100_000)
    camera.take()
    film.write_bytes(film.read_bytes()[:-7] + b"changed")
    with pytest.raises(Failure, match="KeepCard: .* has changed"):
        library.do("clear")
    assert set(camera.card.iterdir()) == set(camera.films)
    camera.dock()
    assert len(set(cluster.digests(camera.device))) == 3


def test_an_unreadable_file_holds_up_no_other_and_is_counted(cluster, camera):
    with pytest.raises(Failure, match="is not a regular file"):
        camera.dock(files=[camera.card, camera.card / "missing.mp4", camera.record(1000)])
    camera.assert_kept()
    camera.assert_stored_once()
    assert cluster.call("device.v1.DeviceService/ShowDevice", deviceId=camera.device)["device"]["unIngested"] == "2"


def test_an_unregistered_camera_is_stored_and_not_cleared(camera):
    camera.device = "STRANGER"
    camera.record(1000)
    with pytest.raises(Failure, match="Refused: NOT_FOUND.*1 of 2 files are stored, in quarantine.*release-quarantine"):
        camera.dock(files=[*camera.films, camera.card / "missing.mp4"])
    camera.assert_kept()
    camera.assert_stored_once()


@pytest.mark.parametrize("is_lost", [False, True])
def test_nothing_of_a_suspected_secret_is_sent(is_lost, cluster, camera, liar_to):
    cluster.run("device numbers", camera.device, f"SN-{camera.device}")
    camera.record(1000)
    cluster.run("--as custodian secret seal-device --envelope 1 --found-by recorder --reason seen", camera.device)
    if is_lost:
        cluster.run("--as custodian device report-loss --circumstances mislaid", camera.device)
    liar = liar_to("station")
    names = (camera.device, "\ufeff" + camera.device, camera.device.replace("C", "Ｃ"))
    numbers = [f"{prefix}{camera.device}" for prefix in ("sn-", "usb-SN-", "USB-sn-", "ｕｓｂ－ＳＮ－")]
    for said in (*names, *numbers):
        with pytest.raises(Failure, match="KeepCard: .*state secret"):
            camera.dock(context=liar.context, device=said)
    assert set(liar.calls) == {"ListRoster"}


def test_a_camera_that_is_sealed_after_the_upload_keeps_its_card(cluster, library, camera):
    camera.record(1000)
    camera.take()
    cluster.run("--as custodian secret seal-device --envelope 1 --found-by recorder --reason seen", camera.device)
    with pytest.raises(Failure, match="KeepCard: .*secrecy office"):
        library.do("clear")
    camera.assert_kept()


def test_the_command_line_finds_a_films_receipt_in_the_docks_folder(cluster, camera):
    films = [camera.record(1000), camera.record(2000)]
    items = camera.take()
    verified = cluster.run("verify --receipts", camera.state / "receipts", *films)
    assert [(row["verified"], row["item"]) for row in verified] == [(True, item) for item in items]


def test_a_film_is_sent_before_its_log_and_the_results_keep_their_order(camera):
    camera.record(100, "a.gps")
    camera.record(1000, "a.mp4")
    log, film = (json.loads(camera.receipt(item)) for item in camera.take())
    assert (log["file_name"], film["file_name"]) == ("a.gps", "a.mp4")
    assert film["sealed_at"] < log["sealed_at"]


def test_the_docks_own_receipts_are_not_taken_for_footage(cluster, camera):
    camera.record(1000)
    [item] = camera.take()
    with pytest.raises(Failure, match=BAD_ARGUMENT + "the dock's own file"):
        camera.take(files=[camera.state / f"receipts/{item}.receipt"])
    assert len(cluster.items(camera.device)) == 1


def test_bad_input_is_named(cluster, library, camera):
    camera.record(1000)
    good, context = cluster.context.read_text(), cluster.folder / "changed.toml"
    for text, error in [
        (re.sub("policy = .*", "", good), "lacks 'policy'"),
        (good.replace("endpoints", "endpionts"), "unknown key endpionts"),
        (re.sub("endpoints = .*", 'endpoints = ["127.0.0.1"]', good), "HOST:PORT"),
        (good.replace("station.key", "legal.key"), "does not belong to the certificate"),
        ("no context", "changed.toml"),
    ]:
        context.write_text(text)
        with pytest.raises(Failure, match=BAD_ARGUMENT + error):
            camera.take(context=context)
    for options, error in [
        ({"end": BEGAN.isoformat()}, BAD_ARGUMENT + "an end but no start"),
        ({"silence_s": 0}, BAD_ARGUMENT + "must be positive"),
        ({"who": "nobody"}, "nobody.pem"),
        ({"who": "auditor"}, "Refused: ROLE_NOT_ALLOWED"),
    ]:
        with pytest.raises(Failure, match=error):
            camera.take(**options)
    with pytest.raises(Failure, match=BAD_ARGUMENT + "32 hex digits"):
        library.do("request", "legal", items=["abcd"], reason="review")
    assert not cluster.items(camera.device)


def test_a_node_needs_the_certificate_that_the_context_names(cluster, camera):
    good, context = cluster.context.read_text(), cluster.folder / "named.toml"
    context.write_text(f"server-name = 'localhost'\n{good}")
    assert camera.dock(context=context) == []
    for text in (f"server-name = '127.0.0.2'\n{good}", good.replace("client-ca.pem", "peer-ca.pem")):
        context.write_text(text)
        with pytest.raises(Failure, match="Unavailable"):
            camera.take(context=context, patience_s=1)


def times(item):
    return int(item["recordedStartUnixMs"]), int(item["recordedEndUnixMs"])
