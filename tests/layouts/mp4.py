"""Writes MP4 and QuickTime: the samples, and then their index."""

import struct
from dataclasses import dataclass, replace
from datetime import UTC, datetime

import essence
from essence import RATE, SECONDS

MATRIX = struct.pack(">9I", 1 << 16, 0, 0, 0, 1 << 16, 0, 0, 0, 1 << 30)


@dataclass(frozen=True)
class Track:
    handler: bytes
    # The letters and the body of its sample entry.
    codec: bytes
    entry: bytes
    samples: list[bytes]
    units_per_second: int = 1
    sample_units: int = 1


def box(kind: bytes, *parts: bytes) -> bytes:
    return (8 + sum(map(len, parts))).to_bytes(4) + kind + b"".join(parts)


def full(kind: bytes, *parts: bytes) -> bytes:
    return box(kind, bytes(4), *parts)


def handler(kind: bytes) -> bytes:
    return full(b"hdlr", bytes(4), kind, bytes(13))


def value(text: str) -> bytes:
    return box(b"data", struct.pack(">II", 1, 0), text.encode())


def keys(values: dict[str, str]) -> bytes:
    """QuickTime's named values. Its meta box has no version, unlike that of MP4."""
    names = full(b"keys", len(values).to_bytes(4), *(box(b"mdta", name.encode()) for name in values))
    items = (box(number.to_bytes(4), value(text)) for number, text in enumerate(values.values(), 1))
    return box(b"meta", handler(b"mdta"), names, box(b"ilst", *items))


def picture(codec: str = "h264", is_rear: bool = False) -> Track:
    frames = [essence.units(frame)[1:] for frame in essence.pictures(codec, is_rear=is_rear)]
    sets = [len(unit).to_bytes(2) + unit for unit in frames[0][: 2 if codec == "h264" else 3]]
    if codec == "h264":
        letters, setup = b"avc1", box(b"avcC", b"\1", sets[0][3:6], b"\xff\xe1", sets[0], b"\1", sets[1])
    else:
        profile, depth = sets[1].replace(b"\0\0\3", b"\0\0")[5:17], b"\xfa" if codec == "hlg" else b"\xf8"
        arrays = (bytes([0xA0 + n, 0, 1]) + unit for n, unit in enumerate(sets))
        letters, setup = b"hvc1", box(b"hvcC", b"\1", profile, b"\xf0\0\xfc\xfd", depth * 2, b"\0\0\x0f\3", *arrays)
    if codec == "hlg":
        setup += box(b"colr", b"nclc", struct.pack(">3H", 9, 18, 9))
    own = (units[len(sets) :] if n % RATE == 0 else units for n, units in enumerate(frames))
    samples = [b"".join(len(unit).to_bytes(4) + unit for unit in units) for units in own]
    entry = struct.pack(">16xHHII4xH32xHh", 96, 64, 72 << 16, 72 << 16, 1, 24, -1) + setup
    return Track(b"vide", letters, entry, samples, RATE * 1000, 1000)


def sound() -> Track:
    config = b"\x04\x11\x40\x15" + bytes(3) + struct.pack(">II", 32_000, 32_000) + b"\x05\x02\x11\x88"
    entry = struct.pack(">8xHH4xI", 1, 16, 48_000 << 16) + full(b"esds", b"\x03\x19\0\0\0", config, b"\x06\x01\x02")
    return Track(b"soun", b"mp4a", entry, [frame.data[7:] for frame in essence.aac()], 48_000, 1024)


def unknown(like: Track, codec: bytes) -> Track:
    """A track in a codec that nothing here decodes."""
    entry = like.entry[: 70 if like.handler == b"vide" else 20]
    return replace(like, codec=codec, entry=entry, samples=[essence.noise(40)[0].data] * len(like.samples))


def notes(kind: bytes, codec: bytes, sample: bytes, entry: bytes = b"") -> Track:
    """A track of text or data, with a sample each second."""
    return Track(kind, codec, entry, [sample] * SECONDS)


def timecode(at: datetime) -> Track:
    frame = ((at.hour * 60 + at.minute) * 60 + at.second) * RATE
    entry = struct.pack(">4xIIIBx", 2, RATE * 1000, 1000, RATE)
    return Track(b"tmcd", b"tmcd", entry, [frame.to_bytes(4)], RATE * 1000, SECONDS * RATE * 1000)


def film(
    tracks: list[Track], created: datetime | None, about: bytes = b"", brand: bytes = b"mp42", between: bytes = b""
) -> bytes:
    """`about` goes into the index, and `between` between the samples of each second and the next."""
    head, data = box(b"ftyp", brand, bytes(4), brand), bytearray()
    offsets: list[list[int]] = [[] for _ in tracks]
    for second in range(SECONDS):
        for track, own in zip(tracks, offsets, strict=True):
            for n, sample in enumerate(track.samples):
                if n * track.sample_units // track.units_per_second == second:
                    own.append(len(head) + 8 + len(data))
                    data += sample
        data += between
    times = 2 * int((created - datetime(1904, 1, 1, tzinfo=UTC)).total_seconds() if created else 0).to_bytes(4)
    timing = struct.pack(">IIIH10x", 1000, SECONDS * 1000, 1 << 16, 1 << 8)
    header = full(b"mvhd", times, timing, MATRIX, bytes(24), (len(tracks) + 1).to_bytes(4))
    traks = (_trak(n + 1, track, offsets[n], times) for n, track in enumerate(tracks))
    return head + box(b"mdat", bytes(data)) + box(b"moov", header, *traks, about)


def _trak(number: int, track: Track, offsets: list[int], times: bytes) -> bytes:
    count, is_picture = len(track.samples), track.handler == b"vide"
    units = count * track.sample_units
    tables = box(
        b"stbl",
        full(b"stsd", (1).to_bytes(4), box(track.codec, (1).to_bytes(8), track.entry)),
        full(b"stts", struct.pack(">3I", 1, count, track.sample_units)),
        full(b"stss", _table(list(range(1, count, RATE)))) if is_picture else b"",
        full(b"stsc", struct.pack(">4I", 1, 1, 1, 1)),
        full(b"stsz", bytes(4), _table([len(sample) for sample in track.samples])),
        full(b"stco", _table(offsets)),
    )
    kinds = {b"vide": box(b"vmhd", b"\0\0\0\1", bytes(8)), b"soun": full(b"smhd", bytes(4))}
    here = box(b"dinf", full(b"dref", (1).to_bytes(4), box(b"url ", b"\0\0\0\1")))
    media = box(
        b"mdia",
        full(b"mdhd", times, struct.pack(">IIH2x", track.units_per_second, units, 0x55C4)),
        handler(track.handler),
        box(b"minf", kinds.get(track.handler, full(b"nmhd")), here, tables),
    )
    volume = 1 << 8 if track.handler == b"soun" else 0
    timing = struct.pack(">I4xI12xH2x", number, units * 1000 // track.units_per_second, volume)
    size = struct.pack(">II", 96 << 16, 64 << 16) if is_picture else bytes(8)
    return box(b"trak", box(b"tkhd", b"\0\0\0\3", times, timing, MATRIX, size), media)


def _table(numbers: list[int]) -> bytes:
    return struct.pack(f">{len(numbers) + 1}I", len(numbers), *numbers)
