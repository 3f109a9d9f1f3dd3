"""What a dock says of a card, and when it keeps the card."""

import json
import re
from datetime import datetime, timedelta, timezone

import pytest
from cluster import succeed
from library import Failure

BEGAN = datetime.now(timezone(timedelta(hours=8))).replace(microsecond=0) - timedelta(days=3)
BEGAN_MS = int(BEGAN.timestamp()) * 1000
BAD_ARGUMENT = "(ValueError|IllegalArgument): .*"


def test_the_dock_of_the_manual_sends_true_times_or_none_and_clears_the_card(cluster, library, camera, tmp_path):
    dated = camera.record(1000, f"{BEGAN:%Y%m%d%H%M%S}_0001.MP4")
    camera.record(1000, "a.MP4")
    succeed(*library.dock, cluster.context, camera.device, camera.card, cwd=tmp_path)
    assert len(library.dock_source.splitlines()) <= 20
    camera.assert_cleared()
    found = {item["fileName"]: (*times(item), item["findings"]) for item in cluster.items(camera.device)}
    assert found == {dated.name: (BEGAN_MS, BEGAN_MS, []), "a.MP4": (0, 0, ["CLOCK_FAULT"])}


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
    with pytest.raises(Failure, match="Refused: NOT_FOUND"):
        camera.dock()
    camera.assert_kept()
    camera.assert_stored_once()


def test_nothing_of_a_suspected_secret_is_sent(cluster, camera, liar_to):
    camera.record(1000)
    cluster.run("--as custodian secret seal-device --envelope 1 --found-by recorder --reason seen", camera.device)
    liar = liar_to("station")
    with pytest.raises(Failure, match="KeepCard: .*state secret"):
        camera.dock(context=liar.context)
    assert set(liar.calls) == {"ListRoster"}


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


def test_a_receipt_verifies_only_as_it_was_issued_also_after_a_change_of_policy(cluster, library, camera):
    policies = (cluster.folder / "policy.tlog-policy").read_text()
    key = cluster.run("witness init witness --name witness.example/w1 --policy D/policy.tlog-policy")["key"]
    # Nothing at this address cosigns, and no receipt needs that.
    cluster.run("cluster witness add --reason agreement", key, f"http://{cluster.endpoints[0]}")
    film = camera.record(1000)
    (item,) = camera.take()
    film.with_suffix(".mp4.receipt").write_text(camera.receipt(item))
    cluster.run("verify", film)
    receipt = json.loads(camera.receipt(item))
    (change,) = receipt["voter_changes"]
    proof, signatures = receipt["tlog_proof"].rsplit("\n\n", 1)
    log, *voters = signatures.splitlines(keepends=True)

    def verify(fields, file=film):
        return library.do("verify", receipt=json.dumps(receipt | fields), policies=policies, file=file)

    assert verify({}) == item
    for fields, error in [
        ({"device": "D2"}, "device differs from the record"),
        ({"sealed_at": BEGAN.isoformat()}, "sealed_at differs from the record"),
        ({"record": flip(receipt["record"], 60)}, "the record is not the one in the leaf"),
        ({"leaf": flip(receipt["leaf"], 30)}, "the leaf is not in the signed tree"),
        ({"tlog_proof": flip(receipt["tlog_proof"], -20)}, "is not valid"),
        ({"tlog_proof": f"{proof}\n\n{''.join(voters)}"}, "the log has not signed"),
        ({"tlog_proof": f"{proof}\n\n{log}{voters[0] * 2}"}, "too few voters"),
        ({"tlog_proof": proof}, "malformed"),
        ({"tlog_policy": receipt["tlog_policy"].replace("voters 2", "voters 1")}, "not a trusted one"),
        ({"voter_changes": []}, "not a trusted one"),
        ({"voter_changes": [change | {"tlog_proof": flip(change["tlog_proof"], -20)}]}, "is not valid"),
        (change, "the record is no seal"),
    ]:
        with pytest.raises(Failure, match=f"Unverified: .*{error}"):
            verify(fields)
    with pytest.raises(Failure, match="Unverified: the file is not what was sealed"):
        verify({}, camera.record(1000))


def times(item):
    return int(item["recordedStartUnixMs"]), int(item["recordedEndUnixMs"])


def flip(text, at):
    return text[:at] + ("B" if text[at] == "A" else "A") + text[at + 1 :]
