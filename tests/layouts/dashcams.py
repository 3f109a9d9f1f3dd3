"""Dashcams. They write their local time where UTC belongs, and positions wherever there is room."""

import struct
from collections.abc import Iterator
from dataclasses import replace

import essence
import mp4
from layout import START_AS_UTC, Layout
from mp4 import box
from mpeg import Stream, transport

NMEA = b"$GPRMC,003000.00,A,3148.4860,N,12139.4200,E,0.0,0.0,050126,,,A*5C\r\n"


def layouts() -> Iterator[Layout]:
    def layout(name: str, about: str, data: bytes, codecs: tuple[str, ...] = ("h264", "aac")) -> Layout:
        return Layout(f"2026_0105_083000_{name}", f"A dashcam's {about}.", data, codecs=codecs)

    front, rear, sound = mp4.picture(), mp4.picture(is_rear=True), mp4.sound()
    whole = mp4.film([front, sound], START_AS_UTC)
    chunks = _chunk(b"gpsa", b"\1\x20\0\0") + _chunk(b"gps0", NMEA * 6) + _chunk(b"gsen", bytes(18))
    yield layout("ligo.MP4", "MP4 with LigoGPS behind its last box", whole + _ligo(b"skip", b"&&&&"))
    yield layout("riff.MP4", "MP4 with RIFF chunks of positions behind its last box, as Auto-Vox's", whole + chunks)
    yield layout("cobra.MP4", "MP4 whose last box gps0 is cut, as Cobra's", whole + box(b"gps0", NMEA * 6)[:100])
    yield layout("reserved.MP4", "MP4 whose reserved room is still zeros", whole + bytes(100_000))
    yield layout("novatek.MP4", "MP4 with Novatek's freeGPS boxes between its samples", _novatek([front, sound]))
    text = mp4.notes(b"sbtl", b"tx3g", len(NMEA).to_bytes(2) + NMEA, bytes(30))
    yield layout("text.MP4", "MP4 with positions in a track of text", mp4.film([front, sound, text], START_AS_UTC))
    fragments = essence.plain("mp4", "-movflags frag_keyframe+empty_moov")
    yield layout("fragments.MP4", "MP4 in fragments, with reserved room behind their index", fragments + bytes(9000))

    both, three = mp4.film([front, rear, sound], START_AS_UTC) + NMEA * 6, ("h264", "h264", "aac")
    yield replace(layout("two.MP4", "MP4 with a front and a rear camera, and NMEA behind it", both, three), pictures=2)
    odd = mp4.unknown(rear, b"svac")
    for name, tracks in [("second", [front, odd, sound]), ("first", [odd, front, sound])]:
        about, data = f"MP4 whose {name} picture track nothing decodes", mp4.film(tracks, START_AS_UTC)
        codecs = (*("svac" if track is odd else "h264" for track in tracks[:2]), "aac")
        yield replace(layout(f"odd-{name}.MP4", about, data, codecs), unplayable=1)

    streams = [Stream(0x1B, 0xE0, essence.pictures(), 0x101), Stream(0x0F, 0xC0, essence.aac(), 0x102)]
    trailed = transport(streams) + _ligo(b"SKIP", b"####")
    yield layout("ligo.TS", "transport stream with LigoGPS behind its last packet", trailed)
    positions = Stream(0x06, 0xBD, [essence.Frame(n * essence.TICKS, NMEA) for n in range(essence.SECONDS)], 0x300)
    yield layout("gps.TS", "transport stream with positions in a private stream", transport([*streams, positions]))
    both = transport([streams[0], Stream(0x1B, 0xE1, essence.pictures(is_rear=True), 0x103), streams[1]]) + NMEA * 6
    about = "transport stream with a front and a rear camera, and NMEA behind it"
    yield replace(layout("two.TS", about, both, three), pictures=2)

    avi, codecs = essence.plain("avi", "-c:a pcm_mulaw -ar 8000"), ("h264", "pcm_mulaw")
    yield layout("chunks.AVI", "AVI with GPS chunks behind its index", _chunk(b"RIFF", avi[8:] + chunks), codecs)
    yield layout("trailer.AVI", "AVI with NMEA behind its end", avi + NMEA * 6, codecs)


def _chunk(kind: bytes, body: bytes) -> bytes:
    return kind + struct.pack("<I", len(body)) + body


def _ligo(kind: bytes, mark: bytes) -> bytes:
    records = b"".join((n.to_bytes(4) + NMEA).ljust(132, b"\0") for n in range(6))
    block = box(kind, b"LIGOGPSINFO\x09\x20\x20\0\0", (6).to_bytes(4), records)
    return block + mark + (len(block) + 8).to_bytes(4)


def _novatek(tracks: list[mp4.Track]) -> bytes:
    block = box(b"free", b"GPS ", struct.pack("<I32x6I4s", 76, 0, 30, 0, 26, 1, 5, b"ANE").ljust(500, b"\0"))
    data = mp4.film(tracks, START_AS_UTC, between=block)
    index = [struct.pack(">II", at, len(block)) for at in range(len(data)) if data.startswith(block, at)]
    return mp4.film(tracks, START_AS_UTC, box(b"gps ", struct.pack(">II", 0x101, len(index)), *index), between=block)
