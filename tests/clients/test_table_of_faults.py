"""The faults that both libraries pass. A row docks a camera under its fault, and mends the fault if the dock gives up.

After each row the card is empty, and the cluster has each film exactly once.
"""

import errno
import re
import shutil
import signal
from base64 import b64decode, b64encode
from types import SimpleNamespace

import pytest
from cluster import wait_for
from library import MIB, Failure


def wrong_receipt(it):
    it.camera.record(1000)
    (other,) = it.camera.take()
    it.camera.record(1000)
    liar, genuine = it.liar_to("station"), {"receipt": b64(it.camera.receipt(other).encode())}

    def altered(answer):
        return {"receipt": b64(b64decode(answer["receipt"]).replace(b'"U1"', b'"U2"'))}

    for call, lie, error in [
        ("Seal", lambda _: genuine, "of another item"),
        ("Seal", lambda _: genuine | {"itemId": b64(bytes.fromhex(other))}, "of other bytes"),
        ("FetchReceipt", lambda _: genuine, "of another item"),
        ("FetchReceipt", altered, "unit differs from the record"),
    ]:
        liar.lies = {call: lie}
        gives_up(it, f"Unverified: .*{error}", context=liar.context)
    assert "ClearDevice" not in liar.calls
    dock(it)


def revoked(it):
    it.cluster.run("pki issue-client stolen --authorities D/pki --to D/identities")
    it.cluster.run("principal register stolen --role station --unit U1 --certificate D/identities/stolen.pem")
    it.camera.record(MIB)
    it.network.after(MIB // 2, lambda _: it.cluster.run("principal revoke stolen --reason stolen"))
    gives_up(it, "Refused: PRINCIPAL_REVOKED", who="stolen")
    dock(it)


def full_quota(it):
    it.camera.record(1000)
    it.cluster.run("cluster quota set --principal station --daily 0 --reason full")
    try:
        gives_up(it, "Refused: QUOTA_EXCEEDED.*remedy")
    finally:
        it.cluster.run("cluster quota set --principal station --reason raised")
    dock(it)


def cut_off(it):
    it.camera.record(MIB)
    it.network.after(MIB // 2, it.network.cut)
    # On a busy machine so little patience may end before the cut.
    while it.network.fault:
        gives_up(it, "Unavailable: no progress for 2 s", silence_s=1, patience_s=2)
    it.network.reset()
    dock(it)


def slow_line_breaks_after_more_than_the_patience(it):
    it.camera.record(10 * MIB)
    it.network.seconds_per_mib = 2

    def reset(_):
        it.network.seconds_per_mib = 0
        it.network.reset()

    it.network.after(8 * MIB, reset)
    dock(it, patience_s=15)


def killed_dock(it):
    # So much that even a busy node has taken a whole chunk out of the buffers.
    it.camera.record(16 * MIB)

    def kill(_):
        it.library.process.kill()
        it.network.reset()

    it.network.after(15 * MIB, kill)
    gives_up(it, "the process has ended")

    def is_committed():
        uploads = it.cluster.run("--as custodian item uploads")
        return any(one["committed_bytes"] for one in uploads if one["device"] == it.camera.device)

    wait_for("the first chunk", is_committed)
    before = it.network.moved_bytes
    dock(it)
    assert it.network.moved_bytes - before < 16 * MIB, "it began anew"


def card_fails_halfway(it):
    film = it.camera.record(8 * MIB)
    content = film.read_bytes()
    it.network.after(MIB // 4, lambda _: film.write_bytes(b""))
    with pytest.raises(Failure, match="KeepCard: .* has changed"):
        dock(it)
    assert not it.cluster.items(it.camera.device)
    film.write_bytes(content)
    dock(it)


def dock_loses_its_state(it):
    it.camera.record(1000)
    it.camera.record(0)
    items = it.camera.take()
    for note in (it.camera.state / "uploads").iterdir():
        note.write_bytes(b"\xff")
    assert it.camera.take() == items
    shutil.rmtree(it.camera.state)
    assert dock(it) == items


def frozen_node(it):
    # More than the buffers hold, so that the dock is stuck in a write.
    it.camera.record(10 * MIB)
    it.network.after(MIB // 2, lambda node: it.cluster.signal(node, signal.SIGSTOP))
    try:
        dock(it, silence_s=3)
    finally:
        for node in range(3):
            it.cluster.signal(node, signal.SIGCONT)


def killed_node(it):
    it.camera.record(2 * MIB)
    it.network.after(MIB, lambda node: it.cluster.signal(node, signal.SIGKILL))
    try:
        dock(it)
    finally:
        it.cluster.start()


def full_disks(it):
    it.camera.record(1000)
    it.cluster.set_disks(f"fail {errno.ENOSPC} write /disk0/segments/\n")
    try:
        # On a busy machine so little patience may end at an election first.
        cause = re.compile("PROMISE_UNMET|DISK_UNAVAILABLE")
        wait_for("the disks as the cause", lambda: cause.search(gives_up(it, "Unavailable: ", patience_s=3)))
    finally:
        it.cluster.set_disks("")
    dock(it)


def shards_rot_after_the_receipt(it):
    def segments():
        return {path: path.stat().st_size for path in it.cluster.folder.glob("nodes/*/disk0/segments/*.seg")}

    it.camera.record(MIB)
    before, items = segments(), it.camera.take()
    for path, size in segments().items():
        with path.open("r+b") as segment:
            for offset in range(before.get(path, 0) + 100_000, size - 16, 200_000):
                segment.seek(offset)
                segment.write(bytes(16))
    with pytest.raises(Failure, match="KeepCard: the cluster has lost"):
        it.library.do("clear")
    it.camera.assert_kept()
    assert dock(it) == items


FAULTS = [
    wrong_receipt,
    revoked,
    full_quota,
    cut_off,
    slow_line_breaks_after_more_than_the_patience,
    killed_dock,
    card_fails_halfway,
    dock_loses_its_state,
    shards_rot_after_the_receipt,
    full_disks,
    frozen_node,
    killed_node,
]


@pytest.mark.parametrize("fault", FAULTS)
def test_no_film_is_lost_or_doubled(fault, cluster, library, camera, network, liar_to):
    fault(SimpleNamespace(cluster=cluster, library=library, camera=camera, network=network, liar_to=liar_to))
    camera.assert_cleared()


def dock(it, **options):
    return it.camera.dock(**{"context": it.network.context} | options)


def gives_up(it, error, **options):
    with pytest.raises(Failure, match=error) as failure:
        dock(it, **options)
    it.camera.assert_kept()
    return str(failure.value)


def b64(content):
    return b64encode(content).decode()
