"""What an upload costs on a line that is slow, or that leads to a refusal."""

import socket

import pytest
from library import MIB, Failure


def test_a_slow_line_is_not_taken_for_silence(camera, network):
    # A line has no large buffer in its middle.
    for listener in network.listeners:
        listener.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 16)
    # This is 256 kbit/s with the usual 30 s of silence, played three times as fast.
    camera.record(5 * MIB // 2)
    network.seconds_per_mib = 11
    camera.dock(context=network.context, silence_s=10)
    assert network.moved_bytes < 3 * MIB, "it was sent again"
    camera.assert_cleared()


def test_a_refusal_ends_an_upload_before_the_rest_is_sent(cluster, camera, network):
    camera.record(64 * MIB)
    network.seconds_per_mib = 0.25
    network.after(MIB, lambda _: cluster.run("cluster quota set --principal station --daily 0 --reason full"))
    try:
        with pytest.raises(Failure, match="Refused: QUOTA_EXCEEDED"):
            camera.dock(context=network.context)
    finally:
        cluster.run("cluster quota set --principal station --reason raised")
    assert network.moved_bytes < 56 * MIB
    camera.assert_kept()
