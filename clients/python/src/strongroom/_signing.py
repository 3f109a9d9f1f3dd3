"""Signs a decision, but only if the node's text says exactly what the caller means."""

import re
import time
from collections.abc import Sequence
from itertools import zip_longest

from google.protobuf.message import Message

from ._errors import require
from ._nodes import Metadata, Nodes, path_of
from .identity.v1.identity_service_pb2 import ShowDecisionTextRequest, ShowDecisionTextResponse


class DecisionText:
    """The node's text for a request. Its cluster, key and time are checked, and `lines` is the rest."""

    def __init__(self, nodes: Nodes, request: Message) -> None:
        self._context, self._time_ms = nodes.context, time.time_ns() // 1_000_000
        asking = ShowDecisionTextRequest(
            call=path_of(request), request_proto=request.SerializeToString(), signed_unix_ms=self._time_ms
        )
        self._text = nodes.call(asking, ShowDecisionTextResponse).text
        key = getattr(request, "idempotency_key", "")
        head = ["strongroom assent v1", f"cluster {nodes.context.cluster}", f"key {key}", f"time {self._time_ms}"]
        *lines, rest = self._text.split("\n")
        require(not rest, "nothing was signed: the node's text does not end with a line feed")
        if lines:
            compare(lines[: len(head)], head)
        self.lines = lines[len(head) :]

    def sign(self, meant: Sequence[str]) -> Metadata:
        if isinstance(meant, str):
            raise TypeError("give the lines of a decision as a list")
        if not self._text:
            return ()
        compare(self.lines, [re.sub("[\r\n]", " ", line) for line in meant])
        return (("strongroom-assent-bin", self._time_ms.to_bytes(8) + self._context.sign(self._text.encode())),)


def compare(found: list[str], meant: list[str]) -> None:
    for theirs, ours in zip_longest(map(repr, found), map(repr, meant), fillvalue="no line"):
        require(theirs == ours, f"nothing was signed: the node's text has {theirs} where you mean {ours}")
