#!/usr/bin/env python3
"""Writes MPEG streams whose sound begins late, as after a silent pre-recording, into a folder, and prints their paths.

The pictures of make.py repeat, and its six seconds of sound begin at second 12. In late-key-frame.ts, whose path is not
printed, it is the picture that can be decoded only from then on.
"""

import argparse
from dataclasses import replace
from pathlib import Path

from essence import SECONDS, START_CODE, TICKS, Frame, aac, g711, pictures
from mpeg import Stream, program, transport

# Puts second 12 beyond the 5 MB in which ffprobe looks for tracks.
FILLER = START_CODE + b"\x0c" + b"\xff" * 20_000 + b"\x80"


def later(frames: list[Frame], seconds: int) -> list[Frame]:
    return [replace(frame, ticks=frame.ticks + seconds * TICKS) for frame in frames]


def picture(rounds: int, filler: bytes) -> Stream:
    filled = [replace(frame, data=frame.data + filler) for frame in pictures()]
    return Stream(0x1B, 0xE0, [frame for n in range(rounds) for frame in later(filled, n * SECONDS)], 0x101)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path)
    folder: Path = parser.parse_args().folder
    alaw, coded = Stream(0x90, 0xC0, later(g711("alaw"), 12)), Stream(0x0F, 0xC0, later(aac(), 12), 0x102)
    for name, data in [
        # ffprobe reads the end of a file too, so it lists a track that goes on to there, without decoding it.
        ("in-the-middle.ps", program([picture(4, FILLER), alaw])),
        ("to-the-end.ts", transport([picture(3, FILLER), coded])),
        ("small.ps", program([picture(3, b""), alaw])),
    ]:
        (folder / name).write_bytes(data)
        print(folder / name)
    # Cut between two key frames, of which the next is at second 12.
    whole = picture(3, FILLER)
    cut = replace(whole, frames=[it for it in whole.frames if not it.is_key or it.ticks >= 12 * TICKS])
    sound = replace(coded, frames=[frame for n in range(3) for frame in later(aac(), n * SECONDS)])
    stream = transport([cut, sound], has_map=lambda frame: frame.ticks % TICKS < 4000)
    (folder / "late-key-frame.ts").write_bytes(stream)


if __name__ == "__main__":
    main()
