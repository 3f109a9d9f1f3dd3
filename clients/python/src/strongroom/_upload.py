"""One file into the cluster. A note on disk holds its idempotency key, and later its item, so a new process resumes.

Losing the note only costs sending again: the cluster knows a camera's bytes, and answers with the item that has them.
"""

import queue
import re
import time
import uuid
from collections.abc import Iterator
from pathlib import Path

from blake3 import blake3

from . import _durable, _receipt
from ._errors import KeepCard, Refused, Unavailable, require
from ._nodes import Course, Nodes, path_of
from ._receipt import Receipt
from ._source import PIECE_BYTES_MAX, Source
from .ingest.v1 import ingest_service_pb2 as ingest

PIECE_BYTES_MIN = 64 << 10
# A node lets so much of a stream be on its way, and makes room for more in halves.
WINDOW_BYTES = 1 << 20
# The upload under a key is gone, or has bytes that the file no longer has.
STALE = {"UPLOAD_EXPIRED", "NOT_FOUND", "IDEMPOTENCY_KEY_REUSED", "DIGEST_MISMATCH", "ORIGINAL_IMMUTABLE"}


class Upload:
    def __init__(self, nodes: Nodes, state: Path, source: Source, original: ingest.OriginalDescription) -> None:
        self.nodes, self.state, self.source, self.original = nodes, state, source, original
        # A card comes back under another path, so the path is no part of the name.
        name = blake3(f"{nodes.context.cluster} {source.size_bytes} ".encode())
        name.update(original.SerializeToString(deterministic=True) + source.read(0, PIECE_BYTES_MIN))
        self.note = state / "uploads" / name.hexdigest()

    def run(self) -> Receipt:
        receipt = self._stored_before() or self._store()
        _durable.put(self.state / "receipts" / f"{receipt.item}.receipt", receipt.content)
        _durable.put(self.note, f"item {receipt.blake3} {receipt.item}".encode())
        return receipt

    def _stored_before(self) -> Receipt | None:
        """A restored cluster may lack what it gave a receipt for, so the note alone is never believed."""
        if not self._noted("item [0-9a-f]{64}"):
            return None
        # Another film can have the same name, size and beginning. What became of that one says nothing of this one.
        if not (item := bytes.fromhex(self._noted(f"item {self.source.digest().hex()}"))):
            return None
        try:
            receipt = read_back(self.nodes, item)
        except Refused as refusal:
            if refusal.reason != "NOT_FOUND":
                raise
            return None
        if receipt is None:
            self.original.recovers_item_id = item
        return receipt if receipt and receipt.blake3 == self.source.digest().hex() else None

    def _store(self) -> Receipt:
        try:
            return self._send_and_seal(self._noted("key") or self._new_key())
        except Refused as refusal:
            if refusal.reason not in STALE:
                raise
        return self._send_and_seal(self._new_key())

    def _noted(self, kind: str) -> str:
        text = self.note.read_text("ascii", "replace") if self.note.exists() else ""
        return text[-32:] if re.fullmatch(kind + " [0-9a-f]{32}", text) else ""

    def _new_key(self) -> str:
        key = uuid.uuid4().hex
        _durable.put(self.note, f"key {key}".encode())
        return key

    def _send_and_seal(self, key: str) -> Receipt:
        item = self.nodes.retry(lambda course: self._send_rest(course, key))
        size, digest = self.source.size_bytes, self.source.digest()
        seal = ingest.SealRequest(idempotency_key=f"{key}-seal", item_id=item, size_bytes=size, blake3=digest)
        sealed = self.nodes.call(seal, ingest.SealResponse)
        # It is another item than was opened if the cluster had the recording already.
        fetch = ingest.FetchReceiptRequest(item_id=sealed.item_id)
        content = sealed.receipt or self.nodes.call(fetch, ingest.FetchReceiptResponse).receipt
        receipt = _receipt.of_item(self.nodes.context, sealed.item_id, content)
        require(receipt.blake3 == digest.hex(), f"the receipt is of other bytes than {self.source.path}")
        return receipt

    def _send_rest(self, course: Course, key: str) -> bytes:
        size = self.source.size_bytes
        opening = ingest.OpenUploadRequest(idempotency_key=key, original=self.original, size_bytes=size)
        opened = course.call(opening, ingest.OpenUploadResponse)
        if not opened.sealed:
            self._stream(course, opened.item_id)
        return opened.item_id

    def _stream(self, course: Course, item: bytes) -> None:
        header = ingest.UploadRequest(header=ingest.UploadHeader(item_id=item))
        accepted: queue.SimpleQueue[int | None] = queue.SimpleQueue()
        unreadable: list[Exception] = []

        def messages() -> Iterator[ingest.UploadRequest]:
            yield header
            try:
                if (offset := accepted.get()) is not None:
                    yield from self._pieces(course, offset)
            except (OSError, KeepCard) as error:
                unreadable.append(error)
                # A stream that ends normally would end the original here.
                answers.cancel()

        coding = ingest.UploadRequest.SerializeToString, ingest.UploadResponse.FromString
        answers = course.channel.stream_stream(path_of(header), *coding)(messages())
        try:
            with course.watching(answers):
                for answer in answers:
                    course.moved()
                    if answer.HasField("accepted"):
                        accepted.put(answer.accepted.offset_bytes)
                    elif answer.HasField("received"):
                        return
            raise Unavailable("the upload ended early")
        finally:
            accepted.put(None)
            if unreadable:
                raise unreadable[0] from None

    def _pieces(self, course: Course, offset: int) -> Iterator[ingest.UploadRequest]:
        start, piece_bytes = offset, PIECE_BYTES_MIN
        while offset < self.source.size_bytes:
            piece, began = self.source.read(offset, piece_bytes), time.monotonic()
            # Passing the data to the constructors would copy it twice.
            message = ingest.UploadRequest()
            message.data.offset_bytes, message.data.data = offset, piece
            yield message
            offset += len(piece)
            course.moved(offset)
            # Large pieces are cheaper, but only small ones show that a slow line moves.
            # The first window is taken at once on any line, so it says nothing of the speed.
            is_fast = offset - start > WINDOW_BYTES and time.monotonic() - began < 0.5
            piece_bytes = min(2 * piece_bytes, PIECE_BYTES_MAX) if is_fast else PIECE_BYTES_MIN
        if offset - start > WINDOW_BYTES // 2:
            # Both halves of the last window drain without a sign.
            course.allow_second_silence()


def read_back(nodes: Nodes, item: bytes) -> Receipt | None:
    """Has the cluster read every chunk of an item from its disks. None if it cannot."""
    answer = nodes.call(ingest.FetchReceiptRequest(item_id=item, check_stored=True), ingest.FetchReceiptResponse)
    return None if answer.lost else _receipt.of_item(nodes.context, item, answer.receipt)
