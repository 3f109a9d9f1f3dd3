"""Action cameras, camcorders and photo cameras."""

import struct
from collections.abc import Iterator
from dataclasses import replace
from datetime import UTC, datetime, timedelta

import essence
import mp4
from essence import Frame
from layout import START, START_AS_UTC, Layout
from mp4 import box, film, full
from mpeg import Stream, transport

ZONE = ("TIME_ZONE_ASSUMED",)


def layouts() -> Iterator[Layout]:
    yield from _gopro()
    yield from _avchd()
    both = [mp4.picture(), mp4.sound()]
    xml = b'<?xml version="1.0"?><NonRealTimeMeta><CreationDate value="2026-01-05T08:30:00+08:00"/></NonRealTimeMeta>'
    data = film([*both, mp4.notes(b"meta", b"rtmd", bytes(32))], START, brand=b"XAVC")
    data += full(b"meta", mp4.handler(b"nrtm"), full(b"xml ", xml))
    yield Layout("C0001.MP4", "Sony's XAVC, with its zone in XML behind the index.", data)
    data = film(both, START, box(b"udta", box(b"CNTH", box(b"CNDA", _thumbnail()))), b"qt  ")
    yield Layout("MVI_0001.MOV", "Canon's film, with its local time in the EXIF of a thumbnail.", data)


def _gopro() -> Iterator[Layout]:
    def chapter(name: str, about: str, after_seconds: int, created: datetime, has_timecode: bool = False) -> Layout:
        start, tracks = START + timedelta(seconds=after_seconds), [mp4.picture(), mp4.sound()]
        if has_timecode:
            tracks += [mp4.timecode(start), mp4.notes(b"meta", b"gpmd", b"DEVC\0\1\0\0", bytes(4))]
        data = film(tracks, created, box(b"udta", box(b"FIRM", b"HD9.01.01.60.00"), box(b"MUID", name.encode())))
        return Layout(f"{name}.MP4", f"GoPro: {about}.", data, start=start, findings=ZONE)

    local, same = START_AS_UTC, "with the time of the first"
    yield chapter("GH010001", "a first chapter", 0, local)
    yield chapter("GH020001", f"a second chapter {same}", 6, local)
    yield chapter("GH030001", f"a third chapter {same}", 12, local)
    yield chapter("GOPR0002", "an older model's first chapter", 0, local)
    yield chapter("GP010002", "an older model's second chapter, with its own time", 6, local + timedelta(seconds=6))
    yield chapter("GX030003", f"a third chapter alone, {same} and a timecode that goes on", 1062, local, True)
    about = f"a second chapter alone, {same} in UTC and a local timecode that goes on"
    yield replace(chapter("GX020004", about, 531, START.astimezone(UTC), True), findings=())
    about = "a second chapter alone, with its own time and a timecode"
    yield chapter("GH020005", about, 531, local + timedelta(seconds=531), True)
    alone = chapter("GH020006", f"a second chapter alone, {same} and no timecode", 531, local)
    yield replace(alone, start=None, findings=(*ZONE, "TIME_OF_FIRST_CHAPTER"))


def _avchd() -> Iterator[Layout]:
    picture = Stream(0x1B, 0xE0, [_dated(frame) if frame.is_key else frame for frame in essence.pictures()], 0x1011)
    # The date as a subtitle has the type that GB/T 28181 gives to G.711.
    subtitles = Stream(0x90, 0xBD, [Frame(n * essence.TICKS, b"\x80\0\0") for n in range(essence.SECONDS)], 0x1200)
    data = transport([picture, Stream(0x80, 0xBD, essence.lpcm(), 0x1100), subtitles], is_avchd=True)
    about = "AVCHD with LPCM, subtitles, and its time and zone in the pictures' MDPM."
    yield Layout("00001.MTS", about, data, codecs=("h264", "pcm_bluray"))


def _dated(frame: Frame) -> Frame:
    at = START + timedelta(seconds=frame.ticks // essence.TICKS)
    packs = bytes.fromhex(f"02 18 {8 << 1:02x} {at:%Y%m} 19 {at:%d%H%M%S}")
    body = bytes.fromhex("17ee8c60f84d11d98cd60800200c9a66") + b"MDPM" + packs
    *others, last = essence.units(frame)
    units = [*others, bytes([6, 5, len(body)]) + body + b"\x80", last]
    return replace(frame, data=b"".join(essence.START_CODE + unit for unit in units))


def _thumbnail() -> bytes:
    # One directory points to another, which holds DateTimeOriginal.
    first = struct.pack(">HHHIII", 1, 0x8769, 4, 1, 26, 0)
    second = struct.pack(">HHHIII", 1, 0x9003, 2, 20, 44, 0)
    exif = b"Exif\0\0MM\0\x2a\0\0\0\x08" + first + second + f"{START:%Y:%m:%d %H:%M:%S}\0".encode()
    jpeg = essence.ffmpeg("-f h264 -i - -frames:v 1", essence.pictures()[0].data, "jpg")
    return jpeg[:2] + b"\xff\xe1" + (len(exif) + 2).to_bytes(2) + exif + jpeg[2:]
