"""The coded pictures and sound that all layouts share. ffmpeg encodes each once."""

import math
import random
import struct
import subprocess
import tempfile
from dataclasses import dataclass
from functools import cache
from pathlib import Path

SECONDS = 6
RATE = 25
TICKS = 90_000
START_CODE = b"\0\0\0\1"
H264 = f"-c:v libx264 -preset ultrafast -qp 10 -g {RATE} -x264-params aud=1:scenecut=0"
HEVC = (
    "-c:v libx265 -preset ultrafast -x265-params log-level=none:pools=none:frame-threads=1:qp=10:"
    f"keyint={RATE}:scenecut=0:bframes=0:open-gop=0:aud=1:repeat-headers=1:info=0"
)
HLG = "-pix_fmt yuv420p10le -color_primaries bt2020 -color_trc arib-std-b67 -colorspace bt2020nc"


@dataclass(frozen=True)
class Frame:
    ticks: int
    data: bytes
    is_key: bool = True


def ffmpeg(options: str, source: bytes, ending: str) -> bytes:
    with tempfile.TemporaryDirectory() as folder:
        made = Path(folder, f"made.{ending}")
        subprocess.run(["ffmpeg", "-v", "error", *options.split(), made], input=source, check=True)
        return made.read_bytes()


def units(frame: Frame) -> list[bytes]:
    """The NAL units of a picture."""
    return [unit.rstrip(b"\0") for unit in frame.data.split(b"\0\0\1")[1:]]


@cache
def pictures(codec: str = "h264", size: tuple[int, int] = (96, 64), is_rear: bool = False) -> list[Frame]:
    """In Annex B, each with a delimiter. The codec is h264, hevc or hlg."""
    area = size[0] * size[1]
    lumas = [230 if is_rear else 40 + 25 * second for second in range(SECONDS)]
    raw = b"".join((bytes([luma]) * area + b"\x80" * (area // 2)) * RATE for luma in lumas)
    options = {"h264": H264, "hevc": HEVC, "hlg": f"{HEVC} {HLG}"}[codec]
    ending, delimiter = ("h264", START_CODE + b"\x09") if codec == "h264" else ("hevc", START_CODE + b"\x46")
    coded = ffmpeg(f"-f rawvideo -s {size[0]}x{size[1]} -r {RATE} -i - {options}", raw, ending).split(delimiter)[1:]
    assert len(coded) == SECONDS * RATE
    return [Frame(n * TICKS // RATE, delimiter + data, n % RATE == 0) for n, data in enumerate(coded)]


@cache
def sine(rate: int) -> bytes:
    """Mono, 16 bits, little-endian."""
    samples = (math.sin(2 * math.pi * (400 + 100 * (n // rate)) * n / rate) for n in range(SECONDS * rate))
    return struct.pack(f"<{SECONDS * rate}h", *(round(12_000 * sample) for sample in samples))


def _cut(data: bytes, count: int) -> list[Frame]:
    each = len(data) // count
    return [Frame(n * SECONDS * TICKS // count, data[n * each : (n + 1) * each]) for n in range(count)]


@cache
def g711(law: str) -> list[Frame]:
    """The law is alaw or mulaw."""
    return _cut(ffmpeg(f"-f s16le -ar 8000 -i - -f {law}", sine(8000), "raw"), SECONDS * RATE)


@cache
def aac(rate: int = 48_000) -> list[Frame]:
    """In ADTS, without the frame by which the encoder lags."""
    data, frames = ffmpeg(f"-f s16le -ar {rate} -i - -b:a 32k -aac_coder fast", sine(rate), "aac"), []
    while data:
        size = int.from_bytes(data[3:6]) >> 5 & 0x1FFF
        frames.append(data[:size])
        data = data[size:]
    return [Frame(n * 1024 * TICKS // rate, data) for n, data in enumerate(frames[1:][: SECONDS * rate // 1024])]


def lpcm() -> list[Frame]:
    """As on Blu-ray: 5 ms of big-endian stereo at 48 kHz behind a header."""
    mono = sine(48_000)
    stereo = b"".join(bytes([high, low]) * 2 for low, high in zip(mono[::2], mono[1::2], strict=True))
    return [Frame(frame.ticks, b"\x03\xc0\x31\x40" + frame.data) for frame in _cut(stereo, SECONDS * 200)]


def noise(frame_bytes: int) -> list[Frame]:
    """Stands for a codec that has no encoder here. It holds no start code and no sync word."""
    count = SECONDS * RATE
    return _cut(bytes(random.Random(frame_bytes).choices(range(2, 0x7F), k=frame_bytes * count)), count)


def switched(before: list[Frame], after: list[Frame]) -> list[Frame]:
    """One format for three seconds, and then another."""
    rest = [frame for frame in after if frame.ticks >= 3 * TICKS]
    return [frame for frame in before if frame.ticks + before[1].ticks <= rest[0].ticks] + rest


def plain(ending: str, options: str = "") -> bytes:
    """A film as ffmpeg writes it."""
    tone = f"aevalsrc=0.37*sin(2*PI*(400+100*floor(t))*t):s=16000:d={SECONDS}"
    source = b"".join(frame.data for frame in pictures())
    return ffmpeg(f"-r {RATE} -f h264 -i - -f lavfi -i {tone} {H264} -b:a 32k {options}", source, ending)
