"""Writes MPEG program and transport streams."""

import struct
from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import dataclass

from essence import Frame

# Recorders' clocks do not begin at 0.
FIRST_TICKS = 900_000


@dataclass(frozen=True)
class Stream:
    # In the map; None for a stream that the map leaves out.
    stream_type: int | None
    stream_id: int
    frames: list[Frame]
    pid: int = 0


def program(
    streams: list[Stream],
    pes_bytes_max: int = 60_000,
    has_map: Callable[[Frame], bool] = lambda frame: frame.is_key,
    descriptors: Callable[[Frame], bytes] = lambda _: b"",
) -> bytes:
    """A pack for each frame, and a map before key frames, as GB/T 28181 has it."""
    out = bytearray()
    listed = b"".join(bytes([one.stream_type, one.stream_id, 0, 0]) for one in streams if one.stream_type)
    for stream, frame in _in_order(streams):
        ticks = FIRST_TICKS + frame.ticks
        clock = 1 << 46 | 1 << 42 | ticks >> 15 << 27 | 1 << 26 | (ticks & 0x7FFF) << 11 | 1 << 10 | 1
        out += b"\0\0\1\xba" + clock.to_bytes(6) + b"\x01\x89\xc3\xf8"
        if stream is streams[0] and has_map(frame):
            bounds = b"".join(bytes([one.stream_id, 0xE0, 0x80]) for one in streams)
            out += b"\0\0\1\xbb" + _sized(b"\x80\xc4\xe1\x04\xe1\x7f" + bounds)
            table = b"\xe0\xff" + _sized(descriptors(frame)) + _sized(listed)
            out += _with_crc(b"\0\0\1\xbc" + (len(table) + 4).to_bytes(2) + table)
        for at in range(0, len(frame.data), pes_bytes_max):
            out += _pes(stream.stream_id, None if at else ticks, frame.data[at : at + pes_bytes_max])
    return bytes(out)


def transport(
    streams: list[Stream], is_avchd: bool = False, has_map: Callable[[Frame], bool] = lambda frame: frame.is_key
) -> bytes:
    """The first stream carries the clock. AVCHD names itself in the map, and puts four bytes before each packet."""
    out, counts = bytearray(), Counter[int]()

    def put(pid: int, data: bytes, ticks: int, has_clock: bool = False) -> None:
        field = b"\x10" + ((ticks - 9000) << 15 | 0x7E00).to_bytes(6) if has_clock else b""
        flags = 0x4000
        while data:
            room = 183 - len(field) if field else 184
            part, data = data[:room], data[room:]
            spare = 184 - len(part)
            adaptation = bytes([spare - 1]) + (field or b"\0").ljust(spare - 1, b"\xff")[: spare - 1] if spare else b""
            out.extend((ticks * 300 % 2**30).to_bytes(4) if is_avchd else b"")
            out.extend(struct.pack(">BHB", 0x47, flags | pid, (0x30 if spare else 0x10) | counts[pid] % 16))
            out.extend(adaptation + part)
            counts[pid] += 1
            flags, field = 0, b""

    about = b"\x05\x04HDMV" if is_avchd else b""
    listed = b"".join(struct.pack(">BHH", s.stream_type, 0xE000 | s.pid, 0xF000) for s in streams if s.stream_type)
    table = struct.pack(">HH", 0xE000 | streams[0].pid, 0xF000 | len(about)) + about + listed
    for stream, frame in _in_order(streams):
        ticks = FIRST_TICKS + frame.ticks
        if stream is streams[0] and has_map(frame):
            put(0, _section(0, b"\0\1\xe1\0"), ticks)
            put(0x100, _section(2, table), ticks)
        put(stream.pid, _pes(stream.stream_id, ticks, frame.data), ticks, stream is streams[0])
    return bytes(out)


def _in_order(streams: list[Stream]) -> Iterator[tuple[Stream, Frame]]:
    yield from sorted(((one, frame) for one in streams for frame in one.frames), key=lambda pair: pair[1].ticks)


def _pes(stream_id: int, ticks: int | None, data: bytes) -> bytes:
    header = b"\x80\0\0"
    if ticks is not None:
        stamp = 0x21 << 32 | ticks >> 30 << 33 | (ticks >> 15 & 0x7FFF) << 17 | 1 << 16 | (ticks & 0x7FFF) << 1 | 1
        header = b"\x80\x80\x05" + stamp.to_bytes(5)
    return b"\0\0\1" + bytes([stream_id]) + _sized(header + data)


def _section(table_id: int, body: bytes) -> bytes:
    section = struct.pack(">BHHBBB", table_id, 0xB000 | len(body) + 9, 1, 0xC1, 0, 0) + body
    return (b"\0" + _with_crc(section)).ljust(184, b"\xff")


def _sized(data: bytes) -> bytes:
    return len(data).to_bytes(2) + data


def _with_crc(data: bytes) -> bytes:
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte << 24
        for _ in range(8):
            crc = crc << 1 ^ (0x104C11DB7 if crc >> 31 else 0)
    return data + crc.to_bytes(4)
