"""Requests, decisions, copies and events."""

import re
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from cluster import wait_for
from library import MIB, Failure


def test_a_copy_needs_a_signed_approval_resumes_and_is_compared(cluster, library, camera, network, tmp_path):
    # Cameras use a name again in another folder.
    (camera.card / "other").mkdir()
    films = [camera.record(3 * MIB + 17, "a.mp4"), camera.record(10, "other/a.mp4")]
    items, to = camera.take(), tmp_path / "copies"
    request = library.do("request", "legal", items=items, reason="行政复议\n第二行")
    with pytest.raises(Failure, match="Refused: APPROVAL_MISSING.*remedy: [a-z]"):
        library.do("download", "archivist", request=request, to=to)
    assert library.do("approve", "approver", request=request) == []

    (to / f"{items[0]}.part").write_text("not its beginning")
    with pytest.raises(Failure, match="Unverified: .*is not the original"):
        library.do("download", "archivist", request=request, to=to)
    assert not list(to.glob(f"{items[0]}*"))
    (to / f"{items[0]}.part").write_bytes(films[0].read_bytes()[: 2 * MIB + 1])
    network.after(MIB // 2, network.reset)
    copies = library.do("download", "archivist", request=request, to=to, context=network.context)
    assert network.moved_bytes < 3 * MIB, "it began anew"
    assert {Path(copy).read_bytes() for copy in copies} == {film.read_bytes() for film in films}
    cluster.run("verify", *copies)


def test_no_text_is_signed_but_the_one_that_the_caller_means(library, camera, liar_to):
    camera.record(10)
    request, liar = library.do("request", "legal", items=camera.take(), reason="review"), liar_to("approver")
    names = ("strongroom", "cluster", "key", "time", "act", "request", "requester", "asks-for", "item", "field")
    changes = [(f"(?m)^{name} ", f"{name} 1") for name in names]
    for change in [*changes, ("field .*\n", ""), (r"\Z", "item 00\n"), (r"\Z", "item 00"), (r"\Z", "\n")]:
        liar.lies = {"ShowDecisionText": lambda answer, change=change: {"text": re.sub(*change, answer["text"])}}
        with pytest.raises(Failure, match="Unverified: nothing was signed"):
            library.do("approve", "approver", request=request, context=liar.context)
    liar.lies = {"ShowRequest": lambda answer: {"request": answer["request"] | {"requestId": "REQ-999"}}}
    with pytest.raises(Failure, match="Unverified: the node shows REQ-999"):
        library.do("approve", "approver", request=request, context=liar.context)
    assert "ApproveRequest" not in liar.calls


def test_any_decision_is_signed_by_its_lines(cluster, library, camera):
    cluster.run("--as legal hold place H1 --authority court --reason lawsuit --device", camera.device)
    release, lines = {"hold": "H1", "reason": "closed"}, ["act hold.release", "hold H1", "reason closed"]
    assert library.do("lines", "legal", **release) == lines
    with pytest.raises(Failure, match="has 'hold H1' where you mean 'hold H2'"):
        library.do("release", "legal", **release, lines=[line.replace("H1", "H2") for line in lines])
    assert library.do("release", "legal", **release, lines=lines) == "H1"


def test_events_are_followed_from_a_cursor(cluster, library, camera, liar_to):
    camera.record(10)
    (item,) = camera.take()
    before, liar = library.do("follow", "system", after="", until=item), liar_to("system")
    with ThreadPoolExecutor() as pool:
        following = pool.submit(library.do, "follow", "system", after=before[-1], until=item, context=liar.context)
        wait_for("an empty page", lambda: liar.calls)
        cluster.run("--as legal hold place H3 --authority court --reason lawsuit --item", item)
        try:
            cursors = following.result(timeout=120)
        except TimeoutError:
            library.process.kill()
            raise
    # A busy cluster has events of its own in between.
    events = cluster.call("event.v1.EventService/ListEvents", "system", after=before[-1])["events"][: len(cursors)]
    assert cursors == [event["cursor"] for event in events] and events[-1]["kind"] == "held"
    assert not set(cursors) & set(before)
