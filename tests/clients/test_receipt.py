"""A card is cleared on a receipt, so a library must refuse what `strongroom verify` refuses."""

import json

import pytest
from library import Failure


def test_a_receipt_verifies_only_as_it_was_issued_also_after_a_change_of_policy(cluster, library, camera):
    policies = (cluster.folder / "policy.tlog-policy").read_text()
    key = cluster.run("witness init witness --name witness.example/w1 --policy D/policy.tlog-policy")["key"]
    # Nothing at this address cosigns, and no receipt needs that.
    cluster.run("cluster witness add --reason agreement", key, f"http://{cluster.endpoints[0]}")
    film = camera.record(1000, '𠮷 "1".mp4')
    (item,) = camera.take()
    receipt = json.loads(camera.receipt(item))
    (change,) = receipt["voter_changes"]
    proof, signatures = receipt["tlog_proof"].rsplit("\n\n", 1)
    log, *voters = signatures.splitlines(keepends=True)
    leaf = flip(receipt["leaf"], 30)

    def verify(fields, file=film, policies=policies, indent=2):
        text = json.dumps(receipt | fields, indent=indent, ensure_ascii=False) + "\n"
        film.with_suffix(".mp4.receipt").write_text(text)
        return library.do("verify", receipt=text, policies=policies, file=file)

    def both_refuse(error, fields, **options):
        with pytest.raises(Failure, match=f"Unverified: .*{error}"):
            verify(fields, **options)
        with pytest.raises(AssertionError):
            cluster.run("verify --policy D/policy.tlog-policy", film)

    history = f"{policies}\n{receipt['tlog_policy']}"
    assert verify({}) == verify({}, policies=history) == item
    cluster.run("verify --policy D/policy.tlog-policy", film)
    for fields, error in [
        ({"device": "D2"}, "device differs from the record"),
        ({"sealed_at": "2026-01-05T08:30:00.000+08:00"}, "sealed_at differs from the record"),
        ({"record": flip(receipt["record"], 60)}, "the record is not the one in the leaf"),
        ({"leaf": leaf}, "another leaf"),
        ({"leaf": leaf, "tlog_proof": receipt["tlog_proof"].replace(receipt["leaf"], leaf)}, "not in the signed tree"),
        ({"tlog_proof": flip(receipt["tlog_proof"], -20)}, "is not valid"),
        ({"tlog_proof": f"{proof}\n\n{''.join(voters)}"}, "the log has not signed"),
        ({"tlog_proof": f"{proof}\n\n{log}{voters[0] * 2}"}, "too few voters"),
        ({"tlog_proof": proof}, "malformed"),
        ({"tlog_policy": receipt["tlog_policy"].replace("voters 2", "voters 1")}, "not a trusted one"),
        ({"voter_changes": []}, "not a trusted one"),
        ({"voter_changes": [change | {"tlog_proof": flip(change["tlog_proof"], -20)}]}, "is not valid"),
        (change | {"voter_changes": []}, "the record is no seal"),
        ({"remark": "approved"}, "not byte for byte"),
        ({"sealed_at": receipt["sealed_at"].replace("+", "000+")}, "sealed_at differs from the record"),
        ({"salt": receipt["salt"][:-2] + chr(ord(receipt["salt"][-2]) + 1) + "="}, "malformed"),
        ({"tlog_proof": receipt["tlog_proof"].replace("\nindex ", "\nindex 0")}, "another leaf"),
        ({"tlog_proof": receipt["tlog_proof"].replace("\nindex ", "\nextra AAAA\nindex ")}, "another leaf"),
        ({"tlog_proof": flip(receipt["tlog_proof"], receipt["tlog_proof"].rindex(" ") + 1)}, "names another key"),
        ({"tlog_proof": receipt["tlog_proof"] + voters[-1]}, "repeated"),
        ({"tlog_proof": f"{proof}\n\n{log}{''.join(reversed(voters))}"}, "out of order"),
        ({"voter_changes": [change, change]}, "no chain"),
    ]:
        both_refuse(error, fields)
    both_refuse("not byte for byte", {}, indent=4)
    damaged = change | {"salt": flip(change["salt"], 0)}
    both_refuse("not the one in the leaf", {"voter_changes": [damaged]}, policies=history)
    with pytest.raises(Failure, match="Unverified: the file is not what was sealed"):
        verify({}, camera.record(1000))


def flip(text, at):
    return text[:at] + ("B" if text[at] == "A" else "A") + text[at + 1 :]
