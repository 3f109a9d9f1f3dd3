"""What a dock says of a file. No time is ever taken from the dock's own clock."""

import os
from collections.abc import Mapping
from dataclasses import KW_ONLY, dataclass, field
from datetime import UTC, datetime, timedelta
from pathlib import Path

from ._card import readable
from .ingest.v1.ingest_service_pb2 import MediaFacts, OriginalDescription

ENDINGS = {"video": (".mp4", ".mov", ".avi"), "audio": (".wav", ".mp3", ".aac"), "photo": (".jpg", ".jpeg", ".png")}


@dataclass(frozen=True)
class Recording:
    """A file on a camera. Its times are by the camera's clock, with a time zone, or None if they are unknown.

    `media_type` is `video`, `audio`, `photo` or `document`. Without it, a common ending of the name decides.
    """

    path: str | os.PathLike[str]
    start: datetime | None
    end: datetime | None = None
    _: KW_ONLY
    media_type: str = ""
    activity: str = ""
    labels: Mapping[str, str] = field(default_factory=dict)

    def __post_init__(self) -> None:
        for time in (self.start, self.end):
            if not isinstance(time, datetime | None):
                raise TypeError(f"a time of {self.path} is {time!r}: give a datetime, or None if it is unknown")
            if time and time.utcoffset() is None:
                raise ValueError(f"a time of {self.path} has no time zone: give that of the camera's clock")
        if self.end and not self.start:
            raise ValueError(f"{self.path} has an end but no start: give both, only the start, or neither")


def is_footage(recording: Recording) -> bool:
    """Whether it is a film, a sound or a photo, and so cannot be another file's companion."""
    return (recording.media_type or media_type_by_name(Path(recording.path))) in ENDINGS


def media_type_by_name(path: Path) -> str:
    return next((kind for kind, endings in ENDINGS.items() if path.suffix.lower() in endings), "")


def describe(recording: Recording, device: str, unit: str, size_bytes: int) -> OriginalDescription:
    path = Path(recording.path)
    name_bytes = os.fsencode(path.name)
    name = readable(name_bytes)
    by_name = media_type_by_name(path)
    media_type = recording.media_type or by_name
    # The cluster takes 0 for a time that cannot be true, and an end at the start for an unknown length.
    start_ms = unix_ms(recording.start) if recording.start else 0
    return OriginalDescription(
        device_id=device,
        unit_id=unit,
        file_name=name,
        file_name_bytes=b"" if name.encode() == name_bytes else name_bytes,
        recorded_start_unix_ms=start_ms,
        recorded_end_unix_ms=unix_ms(recording.end) if recording.end else start_ms,
        media_type=media_type,
        activity_id=recording.activity,
        labels=recording.labels,
        facts=MediaFacts(
            start_source="typed" if recording.start else "unknown",
            length_source="typed" if recording.end else "unknown",
            type_source="typed" if recording.media_type else "name" if by_name else "unknown",
            findings=["UNFINISHED"] if size_bytes == 0 and media_type in ("video", "audio") else [],
        ),
    )


def unix_ms(time: datetime) -> int:
    return (time - datetime.fromtimestamp(0, UTC)) // timedelta(milliseconds=1)
