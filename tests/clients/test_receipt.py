"""A card is cleared on a receipt, so a library must refuse what `strongroom verify` refuses."""

import json
from base64 import b64encode

import pytest
from library import Failure


def test_a_receipt_verifies_only_with_what_was_issued_also_after_a_change_of_policy(cluster, library, camera):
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

    def verify(fields, file=film, policies=policies):
        text = json.dumps(receipt | fields, indent=2, ensure_ascii=False) + "\n"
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
        ({"remark": "approved"}, "other fields"),
        ({"voter_changes": [change | {"remark": "approved"}]}, "other fields"),
        ({"trial": 1}, "other fields|trial differs"),
        ({"trial": "true"}, "other fields|trial differs"),
        ({"size_bytes": 1000.0}, "other fields|size_bytes differs"),
        ({"size_bytes": "1000"}, "other fields|size_bytes differs"),
        ({"tlog_proof": receipt["tlog_proof"].replace("\n", "\r\n")}, "malformed"),
        ({"tlog_policy": receipt["tlog_policy"].replace("\n", "\r\n")}, "not a trusted one"),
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
    damaged = change | {"salt": flip(change["salt"], 0)}
    both_refuse("not the one in the leaf", {"voter_changes": [damaged]}, policies=history)
    with pytest.raises(Failure, match="Unverified: the file is not what was sealed"):
        verify({}, camera.record(1000))


def test_a_receipt_verifies_however_it_was_saved(cluster, library, camera):
    policies = (cluster.folder / "policy.tlog-policy").read_text()
    film = camera.record(1000, "执法  𠮷.mp4")
    (item,) = camera.take()
    issued = camera.receipt(item)
    receipt, windows = json.loads(issued), issued.replace("\n", "\r\n")

    def reissue(content, policies=policies):
        return library.do("reissue", receipt=b64encode(content).decode(), policies=policies, file=film)

    for content in [
        windows.encode(),
        windows.encode("utf-8-sig"),
        windows.encode("utf-16"),
        windows.encode("gb18030"),
        issued.strip().encode(),
        json.dumps(receipt, indent="\t", ensure_ascii=False).encode(),
        json.dumps(receipt, sort_keys=True).encode(),
    ]:
        assert reissue(content) == issued
    assert reissue(issued.encode(), "\ufeff" + policies.replace("\n", "\r\n")) == issued
    # A person would read the first of two values, and a program the last.
    for text in (issued.replace("{", '{"device": "D2",', 1), issued + '{"device": "D2"}', "", "null", "[]"):
        with pytest.raises(Failure, match="Unverified"):
            reissue(text.encode())
    with pytest.raises(Failure, match="Unverified: file_name differs"):
        reissue(issued.replace("执法  ", "执法 ").encode())


def flip(text, at):
    return text[:at] + ("B" if text[at] == "A" else "A") + text[at + 1 :]
