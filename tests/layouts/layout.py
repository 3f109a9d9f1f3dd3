"""A film, and what is true of it."""

from dataclasses import dataclass, fields
from datetime import UTC, datetime, timedelta, timezone

BEIJING = timezone(timedelta(hours=8))
START = datetime(2026, 1, 5, 8, 30, tzinfo=BEIJING)
# What most cameras write where a format means UTC.
START_AS_UTC = START.replace(tzinfo=UTC)
# The time of every file.
COPIED = datetime(2026, 6, 20, 15, 0, tzinfo=BEIJING)


@dataclass(frozen=True)
class Layout:
    name: str
    about: str
    data: bytes
    # False where only the name or an option of ffmpeg is special.
    by_hand: bool = True
    # The true start; None where neither the file nor its neighbours can tell it.
    start: datetime | None = START
    length_ms: int = 6000
    # The tracks that can be decoded, and those that cannot.
    pictures: int = 1
    sounds: int = 1
    unplayable: int = 0
    # Of every picture and sound track, in the file's order.
    codecs: tuple[str, ...] = ("h264", "aac")
    # All that it has when it is sealed from a plain folder, beside the others.
    findings: tuple[str, ...] = ()

    def facts(self) -> dict[str, object]:
        facts = {field.name: getattr(self, field.name) for field in fields(self) if field.name != "data"}
        return facts | {"start": self.start and self.start.isoformat()}
