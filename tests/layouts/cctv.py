"""What platforms of GB/T 28181, body cameras and the recorders of Hikvision and Dahua export."""

import struct
from collections.abc import Iterator
from dataclasses import replace
from datetime import timedelta

import dhav
from essence import RATE, TICKS, Frame, aac, g711, noise, pictures, switched
from layout import START, Layout
from mpeg import Stream, program, transport

# More than a parser reads at the end of a file.
RESERVED = bytes(7 << 20)


def layouts() -> Iterator[Layout]:
    yield from _program_streams()
    yield from _transport_streams()
    yield from _dahua()


def _program_streams() -> Iterator[Layout]:
    h264, hevc = Stream(0x1B, 0xE0, pictures()), Stream(0x24, 0xE0, pictures("hevc"))
    alaw = Stream(0x90, 0xC0, g711("alaw"))

    def layout(name: str, about: str, data: bytes, codecs: tuple[str, ...] = ("h264", "pcm_alaw")) -> Layout:
        return Layout(f"gb-{name}_20260105083000.ps", f"GB/T 28181 {about}.", data, codecs=codecs)

    yield layout("alaw", "with G.711 A-law, type 0x90", program([h264, alaw]))
    mulaw = program([h264, Stream(0x91, 0xC0, g711("mulaw"))])
    yield layout("mulaw", "with G.711 mu-law, type 0x91", mulaw, ("h264", "pcm_mulaw"))
    yield layout("hevc", "with H.265 and G.711", program([hevc, alaw]), ("hevc", "pcm_alaw"))
    yield layout("aac", "with AAC", program([h264, Stream(0x0F, 0xC0, aac(16_000))]), ("h264", "aac"))
    yield layout("split", "with each frame in several packets, of which one has a time", program([h264, alaw], 100))
    once = program([h264, alaw], has_map=lambda frame: frame.ticks == 0)
    yield layout("one-map", "with a map only in its first pack", once)
    yield layout("reserved", "in a file whose reserved room is still zeros", program([h264, alaw]) + RESERVED)
    for codec, stream_type, frame_bytes in [("g7221", 0x92, 80), ("g729", 0x99, 40), ("svac", 0x9B, 60)]:
        data = program([h264, Stream(stream_type, 0xC0, noise(frame_bytes))])
        about = f"with sound of type {stream_type:#x}, for which noise stands"
        yield replace(layout(codec, about, data, ("h264", codec)), sounds=0, unplayable=1)
    data = program([Stream(0x80, 0xE0, noise(200)), alaw], has_map=lambda frame: frame.ticks % TICKS == 0)
    svac = layout("svac-picture", "with SVAC pictures, for which noise stands", data, ("svac", "pcm_alaw"))
    yield replace(svac, pictures=0, unplayable=1)

    private = Stream(None, 0xBD, [Frame(frame.ticks, b"\0\2\0\3" + bytes(12)) for frame in pictures()[::RATE]])
    yield layout("private", "with a maker's private packets 0xbd", program([h264, alaw, private]))
    header = struct.pack("<4sHHHHHBBII16x", b"IMKH", 0x0101, 0, 2, 0x0100, 0x7111, 1, 16, 8000, 64_000)
    yield Layout(
        "ch01_20260105083000.mp4",
        "Hikvision's export: a program stream behind a header IMKH, named as MP4.",
        header + program([h264, alaw, private], descriptors=_hikvision_time),
        codecs=("h264", "pcm_alaw"),
    )
    yield Layout(
        "00000000123000000.mp4",
        "Hikvision's export with H.265, whose only time is in its maps and has no zone.",
        header[:10] + b"\5\0" + header[12:] + program([hevc, alaw], descriptors=_hikvision_time),
        codecs=("hevc", "pcm_alaw"),
        findings=("TIME_ZONE_ASSUMED",),
    )


def _hikvision_time(frame: Frame) -> bytes:
    at = START + timedelta(seconds=frame.ticks // TICKS)
    time = at.month << 36 | at.day << 31 | at.hour << 26 | at.minute << 20 | at.second << 14 | 0x7
    return b"\x40\x0eHK\1\0" + bytes([at.year - 2000]) + time.to_bytes(5) + b"\0\xff\xff\xff"


def _transport_streams() -> Iterator[Layout]:
    h264, sound = Stream(0x1B, 0xE0, pictures(), 0x101), Stream(0x0F, 0xC0, aac(), 0x102)

    def layout(name: str, about: str, data: bytes, codecs: tuple[str, ...] = ("h264", "aac")) -> Layout:
        return Layout(f"ts-{name}_20260105083000.ts", f"A recorder's transport stream {about}.", data, codecs=codecs)

    for law, stream_type in [("alaw", 0x90), ("mulaw", 0x91)]:
        data = transport([h264, Stream(stream_type, 0xC0, g711(law), 0x102)])
        yield layout(law, f"with G.711 as type {stream_type:#x}", data, ("h264", f"pcm_{law}"))
    for before, after in [(48, 16), (16, 48)]:
        data = transport([h264, replace(sound, frames=switched(aac(before * 1000), aac(after * 1000)))])
        yield layout(f"{before}k-{after}k", f"whose sound changes from {before} to {after} kHz after 3 s", data)
    data = transport([replace(h264, frames=switched(pictures(), pictures(size=(192, 112)))), sound])
    yield layout("resized", "whose picture grows from 96x64 to 192x112 after 3 s", data)
    yield layout("reserved", "in a file whose reserved room is still zeros", transport([h264, sound]) + RESERVED)


def _dahua() -> Iterator[Layout]:
    frames = dhav.frames(pictures(), dhav.H264, g711("alaw"), dhav.ALAW)
    whole, codecs = b"".join(frames), ("h264", "pcm_alaw")
    yield Layout("dahua-alaw.dav", "Dahua's frames with G.711, each with its date.", whole, codecs=codecs)
    silent = b"".join(dhav.frames(pictures(), dhav.H264, []))
    yield Layout("dahua-silent.dav", "Dahua's frames without sound.", silent, sounds=0, codecs=("h264",))
    hevc = b"".join(dhav.frames(pictures("hevc"), dhav.HEVC, aac(16_000), dhav.AAC_16K))
    yield Layout("dahua-hevc.dav", "Dahua's frames with H.265 and AAC.", hevc, codecs=("hevc", "aac"))
    headed = b"DAHUA".ljust(1024, b"\0") + whole
    yield Layout("dahua-header.dav", "Dahua's frames behind a header DAHUA.", headed, codecs=codecs)
    fifth = [n for n, frame in enumerate(frames) if frame[4] == 0xFD][4]
    yield Layout(
        "dahua-cut.dav",
        "Dahua's frames, cut inside the key frame at 4 s.",
        b"".join(frames[:fifth]) + frames[fifth][:40],
        length_ms=4000,
        codecs=codecs,
        findings=("UNFINISHED",),
    )
