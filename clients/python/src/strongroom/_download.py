"""Copies out what a request grants. A copy is ITEM.part until it agrees with its verified receipt."""

import contextlib
import re
from collections.abc import Mapping
from pathlib import Path

from . import _durable, _receipt
from ._errors import Error, Unavailable, Unverified, require
from ._nodes import Course, Nodes, path_of
from .access.v1 import access_service_pb2 as access


def download(nodes: Nodes, request: str, folder: Path, registered: Mapping[str, str] | None) -> list[Path]:
    _durable.create_folder(folder)
    beginning = access.BeginCopyOutRequest(request_id=request, registered=registered, without_receipts=True)
    begun = nodes.call(beginning, access.BeginCopyOutResponse)
    try:
        copies = [receive(nodes, begun.session_id, item.item_id, folder) for item in begun.items]
    except (Error, OSError):
        # The caller needs the first failure.
        with contextlib.suppress(Error):
            nodes.call(access.EndSessionRequest(session_id=begun.session_id), access.EndSessionResponse)
        raise
    nodes.call(access.EndSessionRequest(session_id=begun.session_id, complete=True), access.EndSessionResponse)
    return copies


def receive(nodes: Nodes, session: bytes, item: bytes, folder: Path) -> Path:
    receipt = _receipt.of_item(nodes.context, item, nodes.retry(lambda course: fetch_receipt(course, session, item)))
    draft = folder / f"{receipt.item}.part"
    reading = access.ReadRequest(session_id=session, item_id=item, with_progress=True)
    nodes.retry(lambda course: read_rest(course, reading, draft, receipt.size_bytes))
    if _receipt.sha256_of(draft) != receipt.sha256:
        draft.unlink()
        raise Unverified(f"the copy of {receipt.item} is not the original: download it again")
    # Cameras use their names again and again, and a name from elsewhere must not lead out of the folder.
    ending = re.search(r"\.[A-Za-z0-9]{1,8}\Z", receipt.file_name)
    copy = folder / (receipt.item + (ending[0] if ending else ""))
    _durable.put(Path(f"{copy}.receipt"), receipt.content)
    _durable.rename(draft, copy)
    return copy


def fetch_receipt(course: Course, session: bytes, item: bytes) -> bytes:
    listed = course.call(access.ListReceiptsRequest(session_id=session, item_ids=[item]), access.ListReceiptsResponse)
    if not any(listed.beginnings):
        raise Unavailable("the receipt is not yet cosigned")
    return listed.beginnings[0] + listed.shared_end


def read_rest(course: Course, reading: access.ReadRequest, draft: Path, size_bytes: int) -> None:
    with draft.open("ab") as file:
        reading.offset_bytes = file.tell()
        if reading.offset_bytes >= size_bytes:
            return
        coding = access.ReadRequest.SerializeToString, access.ReadResponse.FromString
        answers = course.channel.unary_stream(path_of(reading), *coding)(reading)
        with course.watching(answers):
            for answer in answers:
                require(file.tell() + len(answer.data) <= size_bytes, "the node sends more than the original has")
                file.write(answer.data)
                course.moved(file.tell())
        if file.tell() < size_bytes:
            raise Unavailable("the read ended early")
