"""Small films, sounds and photos with every structure that the parsers of `media` look at, and no real pictures."""

import struct
from collections.abc import Callable

# 2026-01-05 08:30:00, as recorders pack it.
PACKED_TIME = 26 << 26 | 1 << 22 | 5 << 17 | 8 << 12 | 30 << 6
ISO_TIME = b"2026-01-05T08:30:00+0800"
H264 = b"\0\0\0\1\x09\xf0\0\0\0\1" + bytes.fromhex("6742c00ad9062640000003004000000503c48992") + b"\0\0\1\x65"
AAC = bytes.fromhex("fff1508001 7ffc") + bytes(4)


def u32(*numbers: int) -> bytes:
    return struct.pack(f">{len(numbers)}I", *numbers)


def le32(*numbers: int) -> bytes:
    return struct.pack(f"<{len(numbers)}I", *numbers)


def box(kind: bytes, *parts: bytes) -> bytes:
    return u32(8 + sum(map(len, parts))) + kind + b"".join(parts)


def chunk(kind: bytes, *parts: bytes) -> bytes:
    body = b"".join(parts)
    return kind + le32(len(body)) + body + bytes(len(body) % 2)


def exif(order: str) -> bytes:
    def directory(*entries: tuple[int, int, int, int]) -> bytes:
        packed = b"".join(struct.pack(f"{order}HHII", *entry) for entry in entries)
        return (struct.pack(f"{order}H", len(entries)) + packed).ljust(56, b"\0")

    [south] = struct.unpack(f"{order}I", b"S\0\0\0")
    return b"".join(
        [
            (b"II*\0" if order == "<" else b"MM\0*") + struct.pack(f"{order}I", 8),
            directory((0x100, 4, 1, 96), (0x101, 4, 1, 64), (0x8769, 4, 1, 64), (0x8825, 4, 1, 120)),
            directory((0x9003, 2, 20, 200), (0x9011, 2, 7, 220)),
            directory((1, 2, 2, south), (2, 5, 3, 176), (3, 2, 2, south), (4, 5, 3, 176)),
            struct.pack(f"{order}6I", 31, 1, 30, 1, 36, 10),
            b"2026:01:05 08:30:00\0+09:00\0",
        ]
    )


def jpeg() -> bytes:
    notes = b"Exif\0\0" + exif(">")
    frame = b"\xff\xc0" + struct.pack(">HBHH", 17, 8, 64, 96) + bytes(10)
    return b"\xff\xd8\xff\xe1" + (2 + len(notes)).to_bytes(2) + notes + frame + b"\xff\xd9"


def heif(is_in_meta: bool) -> bytes:
    item = u32(6) + b"Exif\0\0" + exif(">")
    brands = box(b"ftyp", b"heic", u32(0), b"mif1heic")
    names = box(b"iinf", u32(0), b"\0\1", box(b"infe", u32(2 << 24, 1 << 16), b"Exif\0"))
    extent = u32(0 if is_in_meta else len(brands) + 8, len(item))
    places = box(b"iloc", u32(1 << 24), struct.pack(">6H", 0x4400, 1, 1, is_in_meta, 0, 1), extent)
    sizes = box(b"iprp", box(b"ipco", box(b"ispe", u32(0, 96, 64))))
    return brands + box(b"mdat", item) + box(b"meta", u32(0), names, places, box(b"idat", item), sizes)


def photo() -> list[bytes]:
    def png_chunk(kind: bytes, body: bytes) -> bytes:
        return u32(len(body)) + kind + body + u32(0)

    png = b"\x89PNG\r\n\x1a\n" + png_chunk(b"IHDR", u32(96, 64) + bytes(5)) + png_chunk(b"eXIf", exif(">"))
    webp = chunk(b"RIFF", b"WEBP", chunk(b"VP8X", le32(8), b"\x5f\0\0\x3f\0\0"), chunk(b"EXIF", exif("<")))
    return [jpeg(), png, webp, exif("<"), exif(">"), heif(False), heif(True)]


def trak(number: int, handler: bytes, entry: bytes, times: tuple[int, ...]) -> bytes:
    tables = [
        box(b"stsd", u32(0, 1), entry),
        box(b"stts", u32(0, len(times) // 2, *times)),
        box(b"stsz", u32(0, 4, 1)),
        box(b"stco", u32(0, bool(times), 4)),
    ]
    media = [box(b"mdhd", u32(0, 0, 0, 1000, 90_000, 0)), box(b"hdlr", u32(0, 0), handler, bytes(13))]
    edits = box(b"edts", box(b"elst", u32(0, 2, 500, 0xFFFFFFFF, 1 << 16, 89_500, 0, 1 << 16)))
    header = box(b"tkhd", u32(0, 0, 0, number), bytes(68))
    return box(b"trak", header, edits, box(b"mdia", *media, box(b"minf", box(b"stbl", *tables))))


def moov(times: tuple[int, ...], *more: bytes) -> bytes:
    header = box(b"mvhd", u32(0, 3_850_000_000, 0, 1000, 90_000, 1 << 16, 1 << 24), bytes(68), u32(4))
    picture = box(b"avc1", bytes(24), struct.pack(">HH", 96, 64), bytes(50))
    sound = box(b"mp4a", bytes(28), box(b"esds", u32(0), b"\3\x19\0\1\0\4\x11\x40\x15"))
    clock = box(b"tmcd", bytes(16), u32(25, 1), bytes(2))
    tracks = [trak(1, b"vide", picture, times), trak(2, b"soun", sound, times), trak(3, b"tmcd", clock, times[:2])]
    return box(b"moov", header, *tracks, *more)


def fragment(track: int, start: int, each: int, *runs: bytes) -> bytes:
    times = [box(b"tfhd", u32(8, track, each)), box(b"tfdt", u32(0, start))]
    return box(b"moof", box(b"mfhd", u32(0, 1)), box(b"traf", *times, *runs)) + box(b"mdat", b"x")


def mp4() -> list[bytes]:
    brands = box(b"ftyp", b"isom", u32(0), b"isom")
    value = box(b"data", u32(1, 0), ISO_TIME)
    names = [box(b"mdta", name) for name in (b"com.apple.quicktime.creationdate", b"com.android.version")]
    items = box(b"ilst", box(u32(1), value), box(u32(2), value), box(b"\xa9day", value))
    notes = [
        box(b"meta", box(b"keys", u32(0, 2), *names), items),
        box(b"meta", u32(0), box(b"xml ", b'<CreationDate value="' + ISO_TIME + b'"/>')),
        box(b"udta", box(b"\xa9xyz", u32(0), b"+31.8081+121.6570/"), box(b"\xa9day", u32(0), ISO_TIME)),
        box(b"udta", box(b"loci", bytes(8), u32(121 << 16, 31 << 16)), box(b"CNTH", box(b"CNDA", jpeg()))),
    ]
    whole = [brands + box(b"mdat", bytes(8)) + moov((750, 40, 2, 15_000, 750, 40), note) for note in notes]
    empty = brands + moov((), box(b"mvex", box(b"trex", u32(0, 1, 1, 40, 0, 0))))
    counted = box(b"trun", u32(0, 250))
    listed = box(b"trun", u32(0x100, 3, 40, 20_000, 40))
    endless = box(b"trun", u32(0, 0xFFFFFFFF))
    fragments = [fragment(1 + number % 2, 10_000 * number, 40, counted, listed) for number in range(6)]
    going_back = fragment(1, 0, 10_000, endless * 5) + fragment(1, 0, 11_000, endless * 5)
    return [*whole, empty + b"".join(fragments) + box(b"mfra"), empty + going_back]


def riff() -> list[bytes]:
    def sound_format(tag: int) -> bytes:
        return struct.pack("<HHIIHHHH4xH", tag, 1, 8000, 16_000, 2, 16, 22, 505, 1)

    notes = chunk(b"bext", bytes(320), b"2026-01-0508:30:00") + chunk(b"fact", le32(8000))
    sounds = [chunk(b"fmt ", sound_format(tag)) + notes + chunk(b"data", bytes(64)) for tag in (1, 2, 0x55, 0xFFFE)]

    def stream(kind: bytes, described: bytes) -> bytes:
        return chunk(b"LIST", b"strl", chunk(b"strh", kind, le32(0, 0, 0, 0, 6, 1, 0, 6, 0, 0, 0)), described)

    headers = [
        chunk(b"avih", le32(0, 0, 0, 0, 6)),
        stream(b"vids", chunk(b"strf", le32(40, 96, 64, 0), b"H264")),
        stream(b"auds", chunk(b"strf", sound_format(1))),
        chunk(b"LIST", b"odml", chunk(b"dmlh", le32(6))),
        chunk(b"IDIT", b"Mon Jan 05 08:30:00 2026\n"),
    ]
    index = chunk(b"idx1", *(name + le32(0, 4, size) for name in (b"00dc", b"01wb") for size in (9, 0, 0, 0, 9, 9)))
    film = chunk(b"RIFF", b"AVI ", chunk(b"LIST", b"hdrl", *headers), chunk(b"LIST", b"movi"), index)
    return [*(chunk(b"RIFF", b"WAVE", sound) for sound in sounds), film, film + chunk(b"RIFF", b"AVIX")]


def matroska() -> list[bytes]:
    def element(name: str, *parts: bytes) -> bytes:
        return bytes.fromhex(name) + (0x4000 + sum(map(len, parts))).to_bytes(2) + b"".join(parts)

    size = element("e0", element("b0", b"\x60"), element("ba", b"\x40"))
    tracks = [
        element("ae", element("83", b"\1"), element("86", b"V_MPEG4/ISO/AVC"), size),
        element("ae", element("83", b"\2"), element("86", b"A_AAC")),
    ]
    blocks = element("a3", b"\x81\0\0\x80") + element("a0", element("a1", b"\x82\x10\0\0"))
    clusters = [element("1f43b675", element("e7", u32(ms)), blocks) for ms in (0, 5000, 40_000, 45_000)]

    def film(length: bytes) -> bytes:
        facts = [element("2ad7b1", u32(1_000_000)), element("4461", (79 * 10**16).to_bytes(8)), element("4489", length)]
        inside = [element("1549a966", *facts), element("1654ae6b", *tracks), *clusters]
        return element("1a45dfa3") + element("18538067", *inside)

    return [film(struct.pack(width, 50_000)) for width in (">f", ">d")]


def pes(stream: int, seconds: int, payload: bytes) -> bytes:
    ticks = 90_000 * seconds
    stamp = (0x31_0001_0001 | (ticks >> 30) << 33 | (ticks >> 15 & 0x7FFF) << 17 | (ticks & 0x7FFF) << 1).to_bytes(5)
    return b"\0\0\1" + struct.pack(">BH", stream, 13 + len(payload)) + b"\x80\xc0\x0a" + 2 * stamp + payload


def mpeg() -> list[bytes]:
    notes = b"\0\0\1\6\x9a\x66MDPM\2\x18\x10\x20\x26\1\x19\5\x08\x30\0"
    payloads = [(0xE0, H264 + notes), (0xC0, AAC), (0xBD, b"\x0b\x77" + bytes(6)), (0xE1, b"\0\0\1\xb3\6\0\x40")]
    packets = [(stream, pes(stream, seconds, data)) for seconds in (0, 1, 40) for stream, data in payloads]
    packets.append((0xC1, pes(0xC1, 41, b"\xff\xfb\x90")))

    def transport_packet(pid: int, payload: bytes) -> bytes:
        return (b"\x47" + (0x4000 + pid).to_bytes(2) + b"\x10" + payload).ljust(188, b"\xff")

    program_map = b"\0\2\xb0\x1d\0\1\xc1\0\0\xe0\xe0\xf0\6\5\4HDMV\x1b\xe0\xe0\xf0\0\x0f\xe0\xc0\xf0\0" + bytes(4)
    transport = [transport_packet(0x1000, program_map), *(transport_packet(*packet) for packet in packets)]
    maker = b"\x40\x0eHK\1\0" + (PACKED_TIME << 14).to_bytes(6) + bytes(4)
    stream_map = b"\0\0\1\xbc\0\x22\xe0\xff\0\x10" + maker + b"\0\x08\x1b\xe0\0\0\x90\xc0\0\0" + bytes(4)
    program = b"\0\0\1\xba\x44" + b"\xff" * 9 + stream_map + b"".join(packet for _, packet in packets)
    return [b"".join(transport), b"".join(bytes(4) + it for it in transport), program, b"IMKH" + bytes(36) + program]


def dhav() -> list[bytes]:
    def frame(kind: int, seconds: int, extensions: bytes) -> bytes:
        size = 24 + len(extensions) + 12
        header = struct.pack("<B7xIIHBx", kind, size, PACKED_TIME + seconds, 1000 * seconds, len(extensions))
        return b"DHAV" + header + extensions + b"data" + b"dhav" + le32(size)

    picture = b"\x80\0\x0c\x08\x81\0\2\x19\x82\0\0\0\x60\0\x40\0"
    kinds = [(0xFD, picture), (0xFC, b""), (0xF0, b"\x83\1\x0e\2"), (0xF1, b"")]
    film = b"".join(frame(kind, seconds, extensions) for seconds in (0, 1, 40) for kind, extensions in kinds)
    return [film, b"DAHUA" + bytes(27) + film]


def audio() -> list[bytes]:
    mp3 = b"\xff\xf3\x14\xc0".ljust(24, b"\0")
    return [
        b"#!AMR\n" + (b"\4" + bytes(12)) * 5,
        b"#!AMR-WB\n" + (b"\4" + bytes(17)) * 5,
        AAC * 6,
        b"ID3\4\0\0\0\0\0\4" + bytes(4) + mp3[:13] + b"Xing" + mp3[17:] + mp3 * 5,
    ]


SEEDS: dict[str, Callable[[], list[bytes]]] = {
    seeds.__name__: seeds for seeds in (photo, mp4, riff, matroska, mpeg, dhav, audio)
}
