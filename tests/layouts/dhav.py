"""Writes Dahua's frames. Each has the recorder's local date, and 16 bits of a clock in milliseconds."""

import struct
from datetime import timedelta

from essence import RATE, TICKS, Frame
from layout import START

# The clock wraps within the film.
FIRST_MS = 63_000
# What the extensions of a frame say: the codec, and the rate or the channels.
H264, HEVC = bytes([0x81, 0, 0x08, RATE]), bytes([0x81, 0, 0x0C, RATE])
ALAW, AAC_16K = bytes([0x83, 1, 0x0E, 2]), bytes([0x83, 1, 0x1A, 4])


def frames(pictures: list[Frame], codec: bytes, sound: list[Frame], sound_codec: bytes = b"") -> list[bytes]:
    size = bytes([0x80, 0, 96 // 8, 64 // 8])
    parts = [(0xFD, n, one, size + codec) if one.is_key else (0xFC, n, one, b"") for n, one in enumerate(pictures)]
    parts += [(0xF0, n, one, sound_codec) for n, one in enumerate(sound)]
    # The recorder's own notes, such as those of motion detection.
    parts += [(0xF1, n, Frame(one.ticks, b"{}\0\0"), b"") for n, one in enumerate(pictures[10::RATE])]
    return [_frame(*part) for part in sorted(parts, key=lambda part: part[2].ticks)]


def _frame(kind: int, number: int, frame: Frame, extensions: bytes) -> bytes:
    ms = frame.ticks * 1000 // TICKS
    at = START + timedelta(milliseconds=ms)
    date = at.year - 2000 << 26 | at.month << 22 | at.day << 17 | at.hour << 12 | at.minute << 6 | at.second
    size = 24 + len(extensions) + len(frame.data) + 8
    header = struct.pack("<4sB3xIIIHB", b"DHAV", kind, number, size, date, (FIRST_MS + ms) % 65_536, len(extensions))
    return header + bytes([sum(header) % 256]) + extensions + frame.data + struct.pack("<4sI", b"dhav", size)
