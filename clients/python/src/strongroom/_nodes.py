"""Calls that go on at another node. Deadlines count from the last progress, because a film may take a day."""

import contextlib
import copy
import logging
import threading
import time
import uuid
from collections.abc import Callable, Iterator
from typing import Any, TypeVar

import grpc
from google.protobuf.message import Message
from google.rpc import error_details_pb2, status_pb2

from . import _district
from ._context import Context
from ._district import District
from ._errors import Error, Refused, Unavailable

T = TypeVar("T")
M = TypeVar("M", bound=Message)
Metadata = tuple[tuple[str, bytes], ...]

# QUOTA_EXCEEDED is not among them: no other node would take the upload, and each refusal is a record.
TEMPORARY = {
    "DISK_UNAVAILABLE",
    "NO_LEADER",
    "OUT_OF_ORDER",
    "OVERLOADED",
    "PROMISE_UNMET",
    "RECEIPT_PENDING",
    "UPLOAD_SUPERSEDED",
}
PAUSE_S_MAX = 15.0
OPTIONS: list[tuple[str, int | str]] = [
    # A machine's proxy is for its browser.
    ("grpc.enable_http_proxy", 0),
    # Otherwise a new channel would share the connection that has just failed.
    ("grpc.use_local_subchannel_pool", 1),
    ("grpc.enable_retries", 0),
    ("grpc.max_receive_message_length", 6 << 20),
    ("grpc.keepalive_time_ms", 20_000),
    ("grpc.http2.max_pings_without_data", 0),
    # A ping waits behind footage, so it gets as long as nodes give theirs.
    ("grpc.keepalive_timeout_ms", 90_000),
    ("grpc.http2.ping_timeout_ms", 90_000),
]


class Course:
    """The attempts at one job: the current node, and how far the job has come."""

    channel: grpc.Channel

    def __init__(self, district: District, silence_s: float) -> None:
        self._district, self.silence_s = district, silence_s
        self.farthest = 0
        self.heard_at = self.advanced_at = time.monotonic()

    def moved(self, position: int = 0) -> None:
        """Bytes that are sent again show that the node lives, but they are no progress."""
        now = time.monotonic()
        self.heard_at = max(self.heard_at, now)
        if position > self.farthest:
            self.farthest, self.advanced_at = position, now

    def allow_second_silence(self) -> None:
        """A sign of life in between does not shorten it."""
        self.heard_at = time.monotonic() + self.silence_s

    def call(self, request: Message, answer: type[M], metadata: Metadata = ()) -> M:
        method = self.channel.unary_unary(path_of(request), type(request).SerializeToString, answer.FromString)
        answered: M
        answered, call = method.with_call(request, timeout=self.silence_s, metadata=metadata)
        headers: Any = call.initial_metadata() or ()
        if told := dict(headers).get(_district.HEADER):
            self._district.note_told(told)
        self.moved()
        return answered

    @contextlib.contextmanager
    def watching(self, stream: grpc.RpcContext) -> Iterator[None]:
        """Cancels a stream that stands still, or that its reader leaves."""
        ended = threading.Event()

        def watch() -> None:
            while (left_s := self.heard_at + self.silence_s - time.monotonic()) > 0:
                if ended.wait(left_s):
                    return
            stream.cancel()

        threading.Thread(target=watch, daemon=True).start()
        try:
            yield
        finally:
            ended.set()
            stream.cancel()


class Nodes:
    def __init__(self, context: Context, silence_s: float, patience_s: float) -> None:
        if not (0 < silence_s <= threading.TIMEOUT_MAX and patience_s > 0):
            raise ValueError("silence_s and patience_s must be positive numbers of seconds")
        self.context, self._silence_s, self._patience_s = context, silence_s, patience_s
        self._channels: dict[str, grpc.Channel] = {}
        self._current, self._district = context.endpoints[0], District(context)
        self.closed = threading.Event()

    def call(self, request: Message, answer: type[M], metadata: Metadata = ()) -> M:
        method = method_of(request)
        if method.client_streaming or method.server_streaming:
            raise TypeError(f"{method.name} is a stream, and no single call")
        if method.output_type != answer.DESCRIPTOR:
            raise TypeError(f"{method.name} answers with {method.output_type.name}")
        request = keyed(request)
        return self.retry(lambda course: course.call(request, answer, metadata))

    def retry(self, attempt: Callable[[Course], T]) -> T:
        course, pause_s = Course(self._district, self._silence_s), 0.05
        self._current = endpoint = self._district.nearest(self._current)
        tried: set[str] = set()
        while not self.closed.is_set():
            before = course.farthest
            course.channel = self._channel(endpoint)
            course.moved()
            try:
                return attempt(course)
            except grpc.RpcError as error:
                failure = failure_of(error)
                is_silent = error.code() in (grpc.StatusCode.CANCELLED, grpc.StatusCode.DEADLINE_EXCEEDED)
            except Unavailable as error:
                failure, is_silent = error, False
            reason = failure.reason if isinstance(failure, Refused) else None
            if reason is None:
                # It is not closed, because the streams of other threads may still move.
                self._channels.pop(endpoint, None)
            elif reason not in TEMPORARY:
                raise failure
            if is_silent:
                failure = Unavailable(f"nothing moved for {course.silence_s:g} s")
                # The line may be so slow that its buffers take longer to drain.
                course.silence_s = max(self._silence_s, min(2 * course.silence_s, self._patience_s))
            cause = f"{endpoint}: {failure}"
            # A node that took bytes holds a partial chunk, and one that reads an item back is still at it.
            if is_silent or (course.farthest == before and reason != "RECEIPT_PENDING"):
                tried.add(endpoint)
                if reason is None:
                    self._district.note_silence(endpoint)
                self._current = endpoint = self._district.nearest(self._district.following(endpoint), tried)
            left_s = course.advanced_at + self._patience_s - time.monotonic()
            if left_s <= 0:
                told = f"no progress for {self._patience_s:g} s, so try again later; last at {cause}"
                raise Unavailable(told) from failure
            logging.getLogger("strongroom").info("trying again after %s", cause)
            pause_s = 0.05 if course.farthest > before else min(1.5 * pause_s, PAUSE_S_MAX)
            self.closed.wait(min(pause_s, left_s))
        raise ValueError("the client is closed")

    def close(self) -> None:
        self.closed.set()
        for channel in list(self._channels.values()):
            channel.close()

    def _channel(self, endpoint: str) -> grpc.Channel:
        if channel := self._channels.get(endpoint):
            return channel
        context = self.context
        tls = grpc.ssl_channel_credentials(context.ca, context.key, context.certificate)
        # A node's certificate carries the host by which the cluster names it.
        name = context.server_name if endpoint in context.endpoints else None
        named = [("grpc.ssl_target_name_override", name)] if name else []
        return self._channels.setdefault(endpoint, grpc.secure_channel(endpoint, tls, [*OPTIONS, *named]))


def keyed(request: M) -> M:
    """The request with an idempotency key, by which a repeated call takes effect once."""
    if getattr(request, "idempotency_key", None) == "":
        request = copy.deepcopy(request)
        request.MergeFrom(type(request)(**{"idempotency_key": uuid.uuid4().hex}))
    return request


def path_of(request: Message) -> str:
    method = method_of(request)
    return f"/{method.containing_service.full_name}/{method.name}"


def method_of(request: Message) -> Any:
    for service in request.DESCRIPTOR.file.services_by_name.values():
        for method in service.methods:
            if method.input_type == request.DESCRIPTOR:
                return method
    raise TypeError(f"{request.DESCRIPTOR.name} is not the request of a call")


def failure_of(error: grpc.RpcError) -> Error:
    message, info = error.details() or "", error_details_pb2.ErrorInfo()
    trailers: Any = error.trailing_metadata() or ()
    status = status_pb2.Status.FromString(dict(trailers).get("grpc-status-details-bin", b""))
    if any(detail.Unpack(info) for detail in status.details):
        return Refused(info.reason, message, info.metadata["remedy"], info.metadata["rule"])
    if error.code() == grpc.StatusCode.UNIMPLEMENTED:
        return Refused("NO_SUCH_ACT", "the node does not know this call", "upgrade the cluster")
    if error.code() in (grpc.StatusCode.INVALID_ARGUMENT, grpc.StatusCode.OUT_OF_RANGE):
        return Refused("INVALID_ARGUMENT", message)
    return Unavailable(message)
