"""What HTTP adds to the calls, and that it adds no way round a rule.

    STRONGROOM_TEST_BINARY=path/to/strongroom pytest tests/http/test_calls.py

The tests share one cluster, and the last one advances its clock.
"""

import base64
import contextlib
import hashlib
import http.client
import json
import os
import socket
import subprocess
import time
import uuid

import h2.connection
import httpx
import pytest
from api import b64, envelope, hexed, keyed, opened, running
from trial import PATIENCE_SECONDS, wait_for

MIB, DAY_MS = 1 << 20, 86_400_000
CHUNK = 4 * MIB
JSON = {"content-type": "application/json"}
STREAM = {"content-type": "application/connect+json"}
both_versions = pytest.mark.parametrize("http2", [False, True], ids=["http1", "http2"])


@pytest.fixture(scope="module")
def trial(tmp_path_factory):
    with running(tmp_path_factory.mktemp("calls")) as trial:
        yield trial


def refusal(answer):
    assert answer.headers["content-type"] == "application/json"
    return answer.status_code, answer.json()["reason"]


class Original:
    """An open upload."""

    def __init__(self, trial, size, end_ms=None):
        self.trial, self.data, now = trial, os.urandom(size), end_ms or int(time.time() * 1000)
        original = {"deviceId": "D1", "unitId": "U1", "fileName": f"{uuid.uuid4()}.mp4"}
        original |= {"recordedStartUnixMs": now - 60_000, "recordedEndUnixMs": now}
        self.opening = keyed(original=original, sizeBytes=size)
        self.id = trial.call("station", "OpenUpload", self.opening)["itemId"]
        self.hex = hexed(self.id)

    def committed(self):
        return int(self.trial.call("station", "OpenUpload", self.opening)["committedBytes"])

    def put(self, start=0, who="station", **options):
        size = len(self.data)
        headers = {"content-range": f"bytes {start}-{size - 1}/{size}"} if start else {}
        options |= {"content": self.data[start:], "headers": headers}
        return self.trial.send(who, "PUT", f"/uploads/{self.hex}", **options)

    def sealing(self):
        return keyed(itemId=self.id, sizeBytes=len(self.data), sha256=b64(hashlib.sha256(self.data).digest()))

    def store(self, **options):
        answer = self.put(**options)
        assert answer.status_code == 200, answer.text
        self.trial.call("station", "Seal", self.sealing())
        return self

    def asking(self):
        return keyed(act="ACT_COPY", itemIds=[self.id], fields={"reason": "review"})

    def grant(self):
        request = self.trial.call("legal", "SubmitRequest", self.asking())["request"]["requestId"]
        self.trial.run("--as approver request approve", request)
        return request


class Session:
    """A copy-out of one item."""

    def __init__(self, item, who="archivist"):
        self.trial, self.item, self.who, self.request = item.trial, item, who, item.grant()
        self.id = self.trial.call(who, "BeginCopyOut", keyed(requestId=self.request))["sessionId"]

    def path(self, item=None):
        return f"/sessions/{hexed(self.id)}/items/{item or self.item.hex}"

    def read(self, asked=None, who=None, item=None, **options):
        headers = {"range": asked} if asked else {}
        return self.trial.send(who or self.who, "GET", self.path(item), headers=headers, **options)

    def end(self):
        self.trial.call(self.who, "EndSession", keyed(sessionId=self.id, complete=True))

    def refusal(self, **options):
        """The refusal of a read, which no range changes, and which tells neither length nor digest."""
        answers = [self.read(asked, **options) for asked in (None, "bytes=0-0", "bytes=-1", "bytes=999999999-", "x")]
        assert not any({"content-range", "etag"} & set(answer.headers) for answer in answers)
        (only,) = {refusal(answer) for answer in answers}
        return only


def break_off(item, sent_bytes, how):
    """Sends the start of an upload of unannounced length, and then closes the connection or resets the stream."""
    host, port = item.trial.endpoints[0].split(":")
    tls, path, data = item.trial.tls("station"), f"/uploads/{item.hex}", item.data[:sent_bytes]
    tls.set_alpn_protocols(["http/1.1" if how == "close" else "h2"])
    with tls.wrap_socket(socket.create_connection((host, port), PATIENCE_SECONDS), server_hostname=host) as link:
        if how == "close":
            link.sendall(f"PUT {path} HTTP/1.1\r\nHost: {host}\r\nTransfer-Encoding: chunked\r\n\r\n".encode())
            link.sendall(b"%x\r\n%b\r\n" % (len(data), data))
            link.shutdown(socket.SHUT_WR)
            while link.recv(MIB):
                pass
            return
        frames = h2.connection.H2Connection()
        frames.initiate_connection()
        frames.send_headers(1, [(":method", "PUT"), (":scheme", "https"), (":authority", host), (":path", path)])
        while data:
            if room := min(frames.local_flow_control_window(1), frames.max_outbound_frame_size):
                frames.send_data(1, data[:room])
                data = data[room:]
            else:
                frames.receive_data(link.recv(MIB))
            link.sendall(frames.data_to_send())
        frames.reset_stream(1, {"cancel": 8, "no-error": 0}[how])
        link.sendall(frames.data_to_send())
        wait_for("a committed chunk", item.committed)


@pytest.mark.parametrize(("how", "node"), [("close", 0), ("close", 1), ("cancel", 1), ("no-error", 0)])
def test_an_upload_that_broke_off_resumes_at_any_node(trial, how, node):
    item = Original(trial, 2 * CHUNK + 17)
    break_off(item, 2 * CHUNK - 1, how)
    assert wait_for("a committed chunk", item.committed) == CHUNK
    item.store(start=CHUNK if node else 0, node=node, http2=how != "close")


@both_versions
def test_a_wrong_upload_is_refused_in_words_and_spoils_nothing(trial, http2):
    item = Original(trial, 1000)
    assert refusal(item.put(start=10, http2=http2))[1] == "OUT_OF_ORDER"
    assert refusal(item.put(who="auditor", http2=http2)) == (403, "ROLE_NOT_ALLOWED")
    for content_range in ["bytes 0-499/1000", "bytes 0-999/1000", "bytes */1000"]:
        request = {"content": item.data[:500], "headers": {"content-range": content_range}}
        assert trial.send("station", "PUT", f"/uploads/{item.hex}", http2=http2, **request).status_code == 400
    # The second is the retry of a caller who missed the answer.
    assert item.put(http2=http2).json() == item.put(http2=http2, node=1).json()
    wrong = trial.post("station", "Seal", item.sealing() | {"sha256": b64(bytes(32))})
    assert refusal(wrong) == (400, "DIGEST_MISMATCH")


def test_an_upload_that_has_ended_takes_no_more(trial):
    item = Original(trial, 1000)
    trial.send("station", "PUT", f"/uploads/{item.hex}", content=item.data[:500])
    assert refusal(item.put(start=500)) == refusal(item.put()) == (400, "DIGEST_MISMATCH")


@pytest.mark.parametrize(("who", "status"), [("station", 200), ("auditor", 403)])
def test_an_early_answer_waits_for_the_body(trial, who, status):
    """Like Java's clients, this one fails if it cannot send all, and reads no answer before."""
    item = Original(trial, 4 * CHUNK)
    item.put()
    with contextlib.closing(http.client.HTTPSConnection(trial.endpoints[0], context=trial.tls(who))) as link:
        link.request("PUT", f"/uploads/{item.hex}", item.data)
        assert link.getresponse().status == status


@pytest.mark.parametrize("start", [0, CHUNK])
def test_curl_returns_from_repeating_an_upload_that_was_received(trial, tmp_path, start):
    item = Original(trial, 4 * CHUNK)
    received = item.put().json()
    (tmp_path / "film").write_bytes(item.data)
    identity = trial.folder / "identities/station"
    command = ["curl", "-sS", "--http2", "--noproxy", "*", "--max-time", str(PATIENCE_SECONDS)]
    command += ["--cacert", trial.folder / "pki/client-ca.pem", "--cert", f"{identity}.pem", "--key", f"{identity}.key"]
    command += ["-C", str(start), "-T", tmp_path / "film", f"https://{trial.endpoints[0]}/uploads/{item.hex}"]
    assert json.loads(subprocess.run(command, check=True, stdout=subprocess.PIPE).stdout) == received


def test_a_refused_stream_waits_for_the_body(trial):
    item = Original(trial, 4 * CHUNK)
    body = envelope({"header": {"itemId": item.id}}) + envelope({"data": {"data": b64(item.data[:MIB])}}) * 16
    with contextlib.closing(http.client.HTTPSConnection(trial.endpoints[0], context=trial.tls("auditor"))) as link:
        link.request("POST", trial.paths["Upload"], body, STREAM)
        assert opened(link.getresponse().read())[1]["error"]["reason"] == "ROLE_NOT_ALLOWED"


@both_versions
def test_a_read_takes_one_range(trial, http2):
    size = CHUNK + 100
    session = Session(Original(trial, size).store(http2=http2))
    whole = session.read(http2=http2)
    assert (whole.status_code, whole.http_version) == (200, "HTTP/2" if http2 else "HTTP/1.1")
    assert whole.content == session.item.data
    for asked, first, last in [
        ("0-0", 0, 0),
        (f"{CHUNK - 1}-{CHUNK}", CHUNK - 1, CHUNK),
        (f"{CHUNK}-", CHUNK, size - 1),
        ("-7", size - 7, size - 1),
        (f"{size - 1}-{2**64 - 1}", size - 1, size - 1),
    ]:
        part = session.read(f"bytes={asked}", http2=http2, node=1)
        assert (part.status_code, part.headers["content-range"]) == (206, f"bytes {first}-{last}/{size}")
        assert part.content == session.item.data[first : last + 1]
    for asked in [f"{size}-", "5-3", "-0", "0-1,4-5"]:
        none = session.read(f"bytes={asked}", http2=http2)
        assert (none.status_code, none.headers["content-range"]) == (416, f"bytes */{size}")


@both_versions
def test_streams_come_in_envelopes(trial, http2):
    def stream(who, call, body):
        answer = trial.send(who, "POST", trial.paths[call], http2=http2, content=body, headers=STREAM)
        assert answer.status_code == 200
        return opened(answer.content)

    item = Original(trial, 1000)
    start = envelope({"header": {"itemId": item.id}}) + envelope({"data": {"data": b64(item.data)}})
    assert stream("station", "Upload", start[:-1])[1]["error"]["code"] == "invalid_argument"
    answers, end = stream("station", "Upload", start + envelope({"seal": item.sealing()}))
    assert (answers[-1]["sealed"]["itemId"], end) == (item.id, {})
    reading = envelope({"sessionId": Session(item).id, "itemId": item.id, "offsetBytes": "990"})
    assert stream("archivist", "Read", reading) == ([{"offsetBytes": "990", "data": b64(item.data[990:])}], {})
    answers, end = stream("legal", "Read", reading)
    assert (answers, end["error"]["reason"]) == ([], "OUTSIDE_GRANT")
    for unreadable in (b"", envelope({"sesionId": ""}), reading[:-1], reading + b"x", reading * 2):
        answers, end = stream("archivist", "Read", unreadable)
        assert (answers, end["error"]["code"]) == ([], "invalid_argument")


def test_an_idempotency_key_takes_effect_once_and_for_one_body(trial):
    item = Original(trial, 10).store()
    asking = item.asking()
    first = trial.call("legal", "SubmitRequest", asking)
    respelt = {"item_ids": [item.id], "fields": asking["fields"], "act": 2, "idempotency_key": asking["idempotencyKey"]}
    assert trial.call("legal", "SubmitRequest", respelt, node=1, http2=True) == first
    other = trial.post("legal", "SubmitRequest", asking | {"fields": {"reason": "another"}})
    assert other.json()["reason"] == "IDEMPOTENCY_KEY_REUSED"
    assert len(trial.call("legal", "ListRequests", {"itemId": item.id})["requests"]) == 1


@pytest.mark.parametrize(
    ("body", "named"),
    [
        (b'{"original": {"deviceID": "D1"}}', "deviceID"),
        (b'{"original": {"facts": {"pauses": [{}, {"toMs": -1}]}}}', "original.facts.pauses[1].toMs"),
        (b'{"sizeBytes": "many"}', "sizeBytes"),
        (b"{} {}", "body"),
        ('{"idempotencyKey": "执法"}'.encode("gbk"), "idempotencyKey"),
    ],
)
def test_a_wrong_field_is_named(trial, body, named):
    answer = trial.send("station", "POST", trial.paths["OpenUpload"], content=body, headers=JSON)
    assert answer.status_code == 400 and named in answer.json()["message"], answer.text


@both_versions
def test_what_is_wrong_as_http_has_its_status(trial, http2):
    path = trial.paths["IngestOriginal"]
    for status, method, to, request in [
        (413, "POST", path, {"content": b" " * (8 * MIB + 1), "headers": JSON}),
        (415, "POST", path, {"data": {"a": "b"}}),
        (415, "POST", path, {"json": {}, "headers": {"content-encoding": "gzip"}}),
        (415, "POST", path, {"content": b"{}", "headers": {"content-type": "application/json; charset=GBK"}}),
        (415, "PUT", f"/uploads/{'0' * 32}", {"files": {"file": b"footage"}}),
        (405, "GET", path, {}),
        (405, "DELETE", f"/uploads/{'0' * 32}", {}),
        (400, "PUT", "/uploads/17", {}),
        (404, "GET", "/items", {}),
        (404, "POST", "/strongroom.peer.v1.MetaService/Ping", {"json": {}}),
    ]:
        assert refusal(trial.send("station", method, to, http2=http2, **request))[0] == status, (method, to)


def test_a_refusal_is_in_the_callers_language(trial):
    for call, body in [("ListItems", {}), ("ListItems", {"nothing": 1})]:
        english = trial.post("station", call, body).json()
        chinese = trial.post("station", call, body, headers={"accept-language": "zh-CN,zh;q=0.9"}).json()
        assert english["reason"] == chinese["reason"] and english["messageId"] == chinese["messageId"]
        assert not any(chinese[part].isascii() or chinese[part] == english[part] for part in ("message", "remedy"))


def issue(trial, name):
    trial.run("pki issue-client", name, "--authorities", trial.folder / "pki", "--to", trial.folder / "identities")


@both_versions
def test_only_a_registered_certificate_gets_in(trial, http2):
    stranger, item = f"stranger-{http2}", Original(trial, 10)
    issue(trial, stranger)
    for answer in [
        trial.post(stranger, "WhoAmI", {}, http2=http2),
        item.put(who=stranger, http2=http2),
        trial.send(stranger, "GET", f"/sessions/{item.hex}/items/{item.hex}", http2=http2),
    ]:
        assert refusal(answer) == (401, "UNKNOWN_PRINCIPAL")
    foreign = trial.folder / "identities/foreign"
    making = f"openssl req -x509 -newkey ed25519 -nodes -subj /CN=legal -out {foreign}.pem -keyout {foreign}.key"
    subprocess.run(making.split(), check=True, capture_output=True)
    for who in [None, "foreign"]:
        with pytest.raises((httpx.TransportError, OSError)):
            trial.send(who, "GET", "/", http2=http2)


def test_a_decision_needs_its_signature(trial):
    request = trial.call("legal", "SubmitRequest", Original(trial, 10).store().asking())["request"]["requestId"]
    for headers in [{}, {"strongroom-assent-bin": b64(bytes(80))}, {"strongroom-assent-bin": "no base64"}]:
        answer = trial.post("approver", "ApproveRequest", keyed(requestId=request), headers=headers)
        assert refusal(answer) == (403, "ASSENT_MISSING")


def text_to_sign(trial, who, call, body):
    return trial.post(who, "ShowDecisionText", {"call": trial.paths[call], "requestJson": json.dumps(body)})


def signed(trial, who, text, unix_ms):
    command = ["openssl", "sha256", "-sign", trial.identity(who)[1]]
    signature = subprocess.run(command, input=text.encode(), capture_output=True, check=True).stdout
    return {"strongroom-assent-bin": b64(int(unix_ms).to_bytes(8, "big") + signature)}


def test_the_text_to_sign_goes_to_whoever_may_decide_and_decides_nothing(trial):
    item = Original(trial, 10).store()
    request = trial.call("legal", "SubmitRequest", item.asking())["request"]
    approval = keyed(requestId=request["requestId"])
    shown = text_to_sign(trial, "approver", "ApproveRequest", approval).json()
    text, at = shown["text"], shown["signedUnixMs"]
    assert text.endswith(f"requester legal\nasks-for copy\nitem {item.hex}\nfield reason review\n")
    afterwards = trial.call("legal", "ShowRequest", {"requestId": request["requestId"]})["request"]
    assert afterwards["state"] == request["state"]
    for who in ["legal", "recorder", "ops"]:
        wrongly_signed = trial.post(who, "ApproveRequest", approval, headers=signed(trial, who, "", at))
        for answer in [text_to_sign(trial, who, "ApproveRequest", approval), wrongly_signed]:
            assert answer.status_code != 200 and item.hex not in answer.text
    assert refusal(text_to_sign(trial, "legal", "SubmitRequest", item.asking())) == (400, "INVALID_ARGUMENT")

    wrong = trial.post("approver", "ApproveRequest", approval, headers=signed(trial, "approver", text.strip(), at))
    assert refusal(wrong) == (403, "ASSENT_MISSING")
    assert text.replace("\n", "\\n") in wrong.json()["remedy"]
    assert hashlib.sha256(text.encode()).hexdigest() in wrong.json()["remedy"]
    trial.call("approver", "ApproveRequest", approval, headers=signed(trial, "approver", text, at))
    assert text_to_sign(trial, "approver", "ApproveRequest", approval).json()["text"] == ""


def test_an_id_in_hex_means_the_same_as_in_base64(trial):
    item = Original(trial, 10).store()
    assert trial.call("legal", "ShowItem", {"itemId": item.hex})["item"]["itemId"] == item.id
    asked = trial.call("legal", "SubmitRequest", item.asking() | {"itemIds": [item.hex.upper()]})
    assert asked["request"]["itemIds"] == [item.id]
    assert refusal(trial.post("legal", "ShowItem", {"itemId": "z" * 32})) == (400, "INVALID_ARGUMENT")


def test_http_leaves_the_records_that_grpc_leaves(trial):
    def history(item):
        records = trial.call("auditor", "ListItemRecords", {"itemId": item.id})["records"]
        return [(it["actor"], it["act"], it["result"], it["rule"], sorted(it["facts"])) for it in records]

    over_grpc, over_http = Original(trial, 10).store(), Original(trial, 10).store()
    trial.run("--as archivist copy-out", over_grpc.grant(), "--to", "copies")
    session = Session(over_http)
    assert session.read("bytes=0-4").content + session.read("bytes=5-").content == over_http.data
    session.end()
    assert history(over_http) == history(over_grpc)
    assert "copy-out.begin" in [record[1] for record in history(over_http)]
    session.read()
    wait_for("the refusal", lambda: history(over_http)[-1][:3] == ("archivist", "session.read", "GRANT_ENDED"))


def verdicts(trial, who, *actions):
    return trial.call(who, "CheckActions", {"actions": actions})["verdicts"]


def test_a_verdict_foretells_the_call_and_leaves_no_trace(trial):
    item = Original(trial, 10).store()
    request = trial.call("legal", "SubmitRequest", item.asking())["request"]["requestId"]
    copy = {"act": "copy-out.begin", "objectId": request}
    [verdict] = verdicts(trial, "archivist", copy)
    refused = trial.post("archivist", "BeginCopyOut", keyed(requestId=request)).json()
    assert (verdict["allowed"], verdict["reason"]) == (False, "APPROVAL_MISSING")
    assert (verdict["message"], verdict["remedy"]) == (refused["message"], refused["remedy"])

    trial.run("--as approver request approve", request)
    before = trial.call("auditor", "ListItemRecords", {"itemId": item.id})
    assert [(it["allowed"], it["partial"]) for it in verdicts(trial, "archivist", *[copy] * 9)] == [(True, False)] * 9
    assert not verdicts(trial, "legal", copy)[0]["allowed"]
    assert verdicts(trial, "ops", copy)[0]["reason"] == "ROLE_NOT_ALLOWED"
    assert trial.call("auditor", "ListItemRecords", {"itemId": item.id}) == before
    trial.call("archivist", "BeginCopyOut", keyed(requestId=request))


def test_a_verdict_does_not_tell_another_units_object_from_none(trial):
    issue(trial, "neighbour")
    trial.run("--as security unit add U7 --name Seventh --profile dev")
    certificate = trial.identity("neighbour")[0]
    trial.run("--as security principal register neighbour --role unit-head --unit U7 --certificate", certificate)
    trial.run("--as legal case open K-7 --unit U1 --title Theirs")
    item = Original(trial, 10).store()
    objects = {"request.approve": (item.grant(), "REQ-9999"), "case.reopen": ("K-7", "K-0")}
    objects |= {"case.bind": ("K-7", "K-0"), "device.accept": ("D1", "D0")}
    actions = [{"act": act, "objectId": name} for act, names in objects.items() for name in names]
    actions += [{"act": "view.begin", "itemIds": [it]} for it in (item.id, b64(os.urandom(16)))]
    answers = verdicts(trial, "neighbour", *actions)
    assert answers[0]["reason"] == "NOT_FOUND" and answers == [answers[0]] * len(actions)


def test_a_wrong_action_is_refused_alone_and_too_many_together(trial):
    wrong = [{"act": "item.delete"}, {"act": "request.approve", "objectId": "7th"}]
    wrong += [{"act": "view.begin", "itemIds": [b64(b"short")]}]
    *refused, last = verdicts(trial, "legal", *wrong, {"act": "case.open"})
    assert [it["reason"] for it in refused] == ["INVALID_ARGUMENT"] * 3 and last["allowed"] and last["partial"]
    many = trial.post("legal", "CheckActions", {"actions": [{"act": "case.open"}] * 201})
    assert refusal(many) == (400, "INVALID_ARGUMENT")


def test_no_range_reads_what_the_session_does_not_allow(trial):
    session, other = Session(Original(trial, 10).store()), Original(trial, 10).store()
    assert session.refusal(item=other.hex) == session.refusal(item="0" * 32) == (403, "OUTSIDE_GRANT")
    assert session.refusal(who="legal") == (403, "OUTSIDE_GRANT")
    assert session.refusal(who="ops") == (403, "ROLE_NOT_ALLOWED")
    trial.run("--as legal hold place H1 --authority court --document 1 --reason suit --item", session.item.hex)
    assert session.read().content == session.item.data
    session.end()
    assert session.refusal() == (400, "GRANT_ENDED")


def test_a_download_outlasts_a_pause_of_half_a_minute(tmp_path, monkeypatch):
    monkeypatch.delenv("STRONGROOM_TRIAL_SPEED", raising=False)
    with running(tmp_path) as trial:
        # More than the node reads ahead and the sockets hold.
        session = Session(Original(trial, 10 * CHUNK).store())
        with trial.client("archivist").stream("GET", trial.url(session.path())) as answer:
            time.sleep(35)
            assert answer.read() == session.item.data


def test_a_caller_who_is_revoked_halfway_gets_no_whole_answer(trial):
    issue(trial, "leaver")
    trial.run("--as security principal register leaver --role archivist --certificate", trial.identity("leaver")[0])
    # More than the node reads ahead and the sockets hold.
    session = Session(Original(trial, 10 * CHUNK).store(), who="leaver")
    with trial.client("leaver").stream("GET", trial.url(session.path())) as answer:
        assert answer.status_code == 200
        trial.run("--as security principal revoke leaver --reason left")
        # A running read checks its session once a second.
        time.sleep(1.1)
        with pytest.raises((httpx.RemoteProtocolError, httpx.ReadError)):
            answer.read()
    assert session.refusal() == (403, "PRINCIPAL_REVOKED")


def listed(trial, who, **asked):
    """The items of all pages, which have one item each."""
    items, token = [], ""
    while True:
        page = trial.call(who, "ListItems", {"pageSize": 1, "pageToken": token, **asked})
        items += page.get("items", [])
        if not (token := page.get("nextPageToken")):
            return items


@pytest.mark.parametrize(
    "guard", ["restrict {} --kind personal-information --reason asked", "classify {} state-secret --basis b"]
)
def test_a_name_finds_its_item_unless_it_is_hidden_from_the_caller(trial, guard):
    item = Original(trial, 10).store()
    name = item.opening["original"]["fileName"]

    def found(who, **asked):
        return [one["itemId"] for one in listed(trial, who, **asked)]

    assert found("auditor", name=name) == found("auditor", text=name[3:]) == [item.id]
    assert found("auditor", name=name[3:]) == found("auditor", name=name.upper()) == []
    trial.run("--as legal item " + guard.format(item.hex))
    shown = trial.execute("--lang", "en", "--as", "auditor", "item", "show", item.hex)
    assert shown and name not in shown.out, shown
    assert found("auditor", name=name) == found("auditor", text=name[3:]) == []
    assert found("legal", name=name) == found("auditor", name=item.hex[:11].upper()) == [item.id]


def test_a_list_by_the_end_of_retention_has_the_items_that_end_by_then(trial):
    Original(trial, 10).store()
    trial.run("--as security unit add U2 --name empty --profile dev")
    ends = {one["itemId"]: int(one.get("keptUntilUnixMs", 1 << 62)) for one in listed(trial, "legal")}
    for latest in (min(ends.values()) - 1, min(ends.values())):
        wanted = sorted(item for item, end in ends.items() if end <= latest)
        for unit in ("", "U1"):
            found = listed(trial, "legal", keptUntilMaxUnixMs=latest, unitId=unit)
            assert sorted(one["itemId"] for one in found) == wanted
        assert listed(trial, "legal", keptUntilMaxUnixMs=latest, unitId="U2") == []


def counted(trial, figure, start, end):
    """The activities or items that a figure counts, over pages of one."""
    asked, found = {"figure": figure, "fromUnixMs": start, "toUnixMs": end, "pageSize": 1}, []
    while True:
        page = trial.call("legal", "ListFigures", asked)
        found += [one.get("activityId") or one["itemId"] for one in page.get("counted", [])]
        if not page.get("nextPageToken"):
            return sorted(found)
        asked["pageToken"] = page["nextPageToken"]


def test_a_past_period_counts_once_what_began_in_it_whenever_it_was_entered(trial):
    def enter(name, start):
        activity = {"activityId": name, "unitId": "U1", "kind": "patrol", "startedUnixMs": start, "place": "gate"}
        activity["party"] = "a shop"
        activity["officers"] = [{"name": who, "certificate": f"ZF-{who}"} for who in "ab"]
        trial.call("legal", "OpenActivity", keyed(activity=activity))
        return Original(trial, 10, end_ms=start + 60_000).store().id

    start = int(time.time() * 1000) - 40 * DAY_MS
    early = [enter("before", start - 1), enter("first", start)]
    # The first record after the period is that of an activity which counts in it.
    end = int(time.time() * 1000)
    wait_for("a tick", lambda: int(trial.call("ops", "ShowClock", {})["clockUnixMs"]) >= end)
    late = [enter("late", start + 1), enter("late-before", start - 2), enter("later", start + DAY_MS)]
    for to in (end, start + DAY_MS + 1):
        assert counted(trial, "activities", start, to) == ["first", "late", "later"]
        found = [item for item in counted(trial, "unassigned", start, to) if item in early + late]
        assert found == sorted(early[1:] + late[::2])
    assert counted(trial, "activities", start - 2, start) == ["before", "late-before"]


def test_a_sheet_goes_on_at_any_line(trial):
    items = [Original(trial, 10).store().id for _ in range(3)]
    target = trial.call("inspector", "TargetItems", keyed(itemIds=items, complaint="12345", reason="a complaint"))
    for first in (0, 2, 9):
        asked = {"inspection": {"targetRecordSeq": target["recordSeq"]}, "firstLineIndex": first}
        sheet = trial.call("inspector", "ShowSheet", asked)
        assert ([line["itemId"] for line in sheet.get("lines", [])], sheet["missingCount"]) == (items[first:], 3)


def test_a_secret_is_read_only_for_its_hand_over_and_until_it_is_removed(trial):
    session = Session(Original(trial, 10).store())
    item = session.item
    trial.run("--as legal item restrict --kind suspected-secret --reason found", item.hex)
    assert session.refusal() == (400, "GRANT_ENDED")
    trial.run("secret key receiver --to keys")
    receiver = "--organ bureau --receiver Li --receiver-key keys/receiver.pub --carrier C1"
    trial.run(f"--as legal secret propose {receiver} --executor archivist --basis review --item", item.hex)
    trial.run("--as secrecy secret approve RMV-1")
    trial.run("--as head secret approve RMV-1")
    trial.run("--as archivist secret hand-over RMV-1 --to carrier")
    session.id = trial.call("archivist", "BeginCopyOut", keyed(removalId="RMV-1"))["sessionId"]
    assert session.read("bytes=1-").content == item.data[1:]
    trial.run("secret sign carrier --key keys/receiver.key --to signature")
    trial.run("--as archivist secret file-signature RMV-1 --signature signature")
    trial.run("--as archivist secret execute RMV-1 --supervisor inspector --supervisor unit-head")
    assert session.refusal() == (400, "GRANT_ENDED")


def test_an_item_that_was_disposed_of_is_neither_read_nor_written(trial):
    ended = int(time.time() * 1000) - 90 * DAY_MS
    session = Session(Original(trial, 10, end_ms=ended).store())
    item = session.item
    trial.run("--as ops cluster advance-clock --days 400 --reason test")
    trial.run("--as archivist disposal propose --basis due --item", item.hex)
    batch = trial.call("legal", "ListDisposals", {})["disposals"][0]["disposalId"]
    trial.run("--as ops cluster advance-clock --days 8 --reason test")
    trial.run("--as legal disposal approve", batch)
    trial.run("--as head disposal approve", batch)
    trial.run("--as custodian disposal execute --supervisor inspector --supervisor unit-head", batch)
    assert session.refusal() == (400, "GRANT_ENDED")
    assert refusal(item.put()) == (404, "NOT_FOUND")
    assert counted(trial, "unassigned", ended - DAY_MS, ended) == [item.id], "a disposal changes no past month"
    for supervisor in ("inspector", "unit-head"):
        signing = f"--as {supervisor} disposal sign {batch}"
        wait_for("the erasure", lambda line=signing: trial.attempt(line))
    check_certificate_in_parts(trial, batch)


def check_certificate_in_parts(trial, batch):
    asked = {"disposalId": batch, "partBytes": 3000}
    wait_for("the certificate", lambda: trial.post("legal", "FetchCertificate", asked).status_code == 200)
    parts = [trial.call("legal", "FetchCertificate", asked)]
    Original(trial, 10).store()  # Its receipt needs a newer checkpoint.
    while token := parts[-1].get("nextPartToken"):
        parts.append(trial.call("legal", "FetchCertificate", asked | {"partToken": token}, node=len(parts) % 2))
    assert [int(part.get("offsetBytes", 0)) for part in parts] == [3000 * index for index in range(max(len(parts), 3))]
    (trial.work / "joined.certificate").write_bytes(b"".join(base64.b64decode(part["certificate"]) for part in parts))
    trial.run("verify joined.certificate")
    token = base64.b64decode(parts[0]["nextPartToken"])
    for index in (0, 2, 3, 60, len(token) - 9):
        forged = b64(token[:index] + bytes([token[index] ^ 1]) + token[index + 1 :])
        answer = trial.post("legal", "FetchCertificate", asked | {"partToken": forged})
        assert refusal(answer) == (400, "INVALID_ARGUMENT")
