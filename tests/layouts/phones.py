"""Phones, and what their apps save."""

import struct
from collections.abc import Iterator
from datetime import timedelta

import essence
import mp4
from layout import START, Layout
from mp4 import box, film, full

END = START + timedelta(seconds=essence.SECONDS)
EXPORTED = START + timedelta(days=327)
STATED = "2026-01-05T08:30:00+0800"


def layouts() -> Iterator[Layout]:
    yield from _apple()
    yield from _android()
    yield from _names()


def _apple() -> Iterator[Layout]:
    def keys(time: str = STATED) -> bytes:
        return mp4.keys({"com.apple.quicktime.make": "Apple", "com.apple.quicktime.creationdate": time})

    picture, sound, qt = mp4.picture(), mp4.sound(), b"qt  "
    both, spatial = [picture, sound], mp4.unknown(sound, b"apac")
    key = box((1).to_bytes(4), box(b"keyd", b"mdtacom.apple.quicktime.video-orientation"))
    mebx = mp4.notes(b"meta", b"mebx", box((1).to_bytes(4), b"\0\1"), box(b"keys", key))
    data = film([*both, mebx, mebx], START, keys(), qt)
    yield Layout("IMG_0001.MOV", "An iPhone's film, with its zone and two mebx tracks.", data)
    yield Layout("IMG_0002.MOV", "An iPhone's film, exported 327 days later.", film(both, EXPORTED, keys(), qt))
    abroad = film(both, START, keys("2026-01-04T19:30:00-0500"), qt)
    yield Layout("IMG_0003.MOV", "An iPhone's film from another zone.", abroad)
    data, about = film([*both, spatial, mebx], START, keys(), qt), "An iPhone's film with spatial sound behind AAC."
    yield Layout("IMG_0004.MOV", about, data, unplayable=1, codecs=("h264", "aac", "apac"))
    data, about = film([picture, spatial, sound], START, keys(), qt), "An iPhone's film with spatial sound before AAC."
    yield Layout("IMG_0005.MOV", about, data, unplayable=1, codecs=("h264", "apac", "aac"))
    data = film([mp4.picture("hlg"), sound, mebx], START, keys(), qt)
    yield Layout("IMG_0006.MOV", "An iPhone's film in HLG with 10 bits.", data, codecs=("hevc", "aac"))
    day = box(b"udta", box(b"\xa9day", struct.pack(">HH", len(STATED), 0x55C4), STATED.encode()))
    yield Layout("IMG_0007.MOV", "An older iPhone's film, with its zone in ©day.", film(both, EXPORTED, day, qt))
    day = box(b"udta", full(b"meta", mp4.handler(b"mdir"), box(b"ilst", box(b"\xa9day", mp4.value(STATED)))))
    yield Layout("IMG_0008.m4v", "An export with the zone in iTunes' ©day.", film(both, EXPORTED, day))
    date = box(b"udta", box(b"date", STATED.encode()))
    yield Layout("IMG_0009.mp4", "An iPhone's export as MP4, with the zone in a box date.", film(both, EXPORTED, date))


def _android() -> Iterator[Layout]:
    both, version = [mp4.picture(), mp4.sound()], {"com.android.version": "14"}
    about = "An Android film that was renamed: its time is that of its end, in UTC."
    yield Layout("android.mp4", about, film(both, END, mp4.keys(version)))
    data = film(both, END, mp4.keys(version | {"com.samsung.android.utc_offset": "+0800"}))
    field = struct.pack("<HHI", 0, 0x0A01, 14) + b"Image_UTC_Data" + b"%d" % (START.timestamp() * 1000)
    index = b"SEFH" + struct.pack("<IIHHII", 107, 1, 0, 0x0A01, len(field), len(field))
    trailer = box(b"sefd", field, index, struct.pack("<I", len(index)), b"SEFT")
    yield Layout("samsung.mp4", "A Samsung's film with its zone and a trailer SEFT.", data + trailer)
    data = film([*both, mp4.notes(b"meta", b"mett", bytes(8), b"application/meta\0")], END, mp4.keys(version))
    yield Layout("PXL_20260105_003000000.TS.mp4", "A Pixel's film with a track of data; its name is in UTC.", data)


def _names() -> Iterator[Layout]:
    def plain(title: str, options: str = "") -> bytes:
        return essence.plain("mp4", f"-metadata title={title} {options}")

    ms, saved_ms = int(START.timestamp() * 1000), int((START + timedelta(days=40)).timestamp() * 1000)
    data = plain("pixel", "-metadata creation_time=2026-01-05T00:30:06Z")
    yield Layout("PXL_20260105_003000123.mp4", "A Pixel's name, in UTC.", data, by_hand=False)
    yield Layout(f"wx_camera_{ms}.mp4", "WeChat's name of what it films, in milliseconds.", plain("wx"), by_hand=False)
    yield Layout(
        f"mmexport{saved_ms}.mp4",
        "WeChat's name of what it saves: the milliseconds are those of saving, 40 days later.",
        plain("saved"),
        by_hand=False,
        start=None,
        findings=("TIME_SOURCES_DISAGREE",),
    )
    yield Layout(
        f"mmexport{saved_ms + 1}.mp4",
        "An iPhone's film that WeChat saved unchanged, 40 days later.",
        film([mp4.picture(), mp4.sound()], START, mp4.keys({"com.apple.quicktime.creationdate": STATED})),
    )
    about = "An export whose name ends in Z, which some recorders also put behind their local time."
    yield Layout("cam1_20260105T003000Z.mp4", about, plain("z"), by_hand=False, findings=("TIME_ZONE_ASSUMED",))
