"""A connection to a cluster, with the jobs of a case system: requests, decisions, copies and events."""

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from os import PathLike
from pathlib import Path
from typing import Self

from google.protobuf.message import Message

from . import _download
from ._context import Context
from ._errors import require
from ._nodes import M, Nodes, keyed
from ._signing import DecisionText
from .event.v1.event_service_pb2 import Event, ListEventsRequest, ListEventsResponse
from .request.v1 import request_service_pb2 as requests

POLL_S = 1.0


class Client:
    """Calls the cluster of a context file as one of its identities. Threads may share it.

    After `silence_s` without a sign of life it turns to another node. After `patience_s` without progress at any node
    it raises `Unavailable`. A protected key opens with `passphrase`, or else with the first line of the file that the
    variable STRONGROOM_KEY_PASSPHRASE_FILE names.
    """

    def __init__(
        self,
        context: str | PathLike[str],
        identity: str,
        *,
        silence_s: float = 30,
        patience_s: float = 600,
        passphrase: str | None = None,
    ) -> None:
        self._nodes = Nodes(Context(Path(context), identity, passphrase), silence_s, patience_s)

    def call(self, request: Message, answer: type[M]) -> M:
        """Makes any unsigned call that is no stream. An empty idempotency key is filled in."""
        return self._nodes.call(request, answer)

    def decision_lines(self, request: Message) -> list[str]:
        """What a node would have you sign, from the line `act` on. A person must read it before it goes to `decide`."""
        return DecisionText(self._nodes, keyed(request)).lines

    def decide(self, request: Message, answer: type[M], lines: Sequence[str]) -> M:
        """Signs and makes any signed call, if its text has exactly these lines from the line `act` on."""
        request = keyed(request)
        return self._nodes.call(request, answer, DecisionText(self._nodes, request).sign(lines))

    def request_copy(self, items: Iterable[str | bytes], fields: Mapping[str, str]) -> requests.Request:
        """Asks for a copy. `fields` fills in the agency's form, which always has `reason`."""
        if isinstance(items, str | bytes):
            raise TypeError("give the items as a list")
        asking = requests.SubmitRequestRequest(act=requests.ACT_COPY, item_ids=map(id_bytes, items), fields=fields)
        return self.call(asking, requests.SubmitRequestResponse).request

    def show_request(self, request_id: str) -> requests.Request:
        shown = self.call(requests.ShowRequestRequest(request_id=request_id), requests.ShowRequestResponse).request
        require(shown.request_id == request_id, f"the node shows {shown.request_id} in place of {request_id}")
        return shown

    def approve(self, shown: requests.Request) -> requests.Request:
        """Approves a request as the approver has seen it."""
        if not isinstance(shown, requests.Request):
            raise TypeError("give the request that show_request returns, after the approver has seen it")
        lines = [
            "act request.approve",
            f"request {shown.request_id}",
            f"requester {shown.requester}",
            f"asks-for {requests.Act.Name(shown.act).removeprefix('ACT_').lower()}",
            *(f"item {item.hex()}" for item in shown.item_ids),
            *(f"field {name} {value}" for name, value in sorted(shown.fields.items())),
        ]
        approval = requests.ApproveRequestRequest(request_id=shown.request_id)
        return self.decide(approval, requests.ApproveRequestResponse, lines).request

    def download(
        self, request_id: str, folder: str | PathLike[str], registered: Mapping[str, str] | None = None
    ) -> list[Path]:
        """Writes verified copies and their receipts. It spends one use. `registered` fills in the register's fields."""
        return _download.download(self._nodes, request_id, Path(folder), registered)

    def events(self, after: str = "", *, follow: bool = True) -> Iterator[Event]:
        """The events after a cursor, oldest first. With `follow`, it waits for more."""
        while True:
            page = self.call(ListEventsRequest(after=after), ListEventsResponse)
            yield from page.events
            after = page.cursor
            if page.caught_up and (not follow or self._nodes.closed.wait(POLL_S)):
                return

    def close(self) -> None:
        self._nodes.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


def id_bytes(value: str | bytes) -> bytes:
    """An id as messages take it, from 32 hex digits or 16 bytes."""
    if isinstance(value, bytes) and len(value) == 16:
        return value
    if isinstance(value, str) and re.fullmatch("[0-9a-fA-F]{32}", value):
        return bytes.fromhex(value)
    raise ValueError(f"an id has 32 hex digits or 16 bytes, and {value!r} has not")
