#!/usr/bin/env -S python3 -B
"""Measures the programs of a pack made by deploy/models/pack.py, and exits with 1 where an aim is missed.

It needs ffmpeg. For faces, the aims are that 98 % are hidden, and that the search takes no longer than the films.
For speech, characters are compared without punctuation, spaces, case or width, and with numbers spelt out on both
sides. A traditional character in a draft counts as wrong, so labels must be simplified.
"""

import argparse
import html
import os
import re
import subprocess
import sys
import tempfile
import time
import unicodedata
import wave
from itertools import pairwise
from pathlib import Path
from typing import NamedTuple

RATE, PICTURES_PER_SECOND = 16_000, 15
NOISES = [
    "anullsrc",
    *(f"anoisesrc=color={colour}:amplitude=0.3:seed=1" for colour in ["white", "pink", "brown"]),
    "anoisesrc=color=brown:seed=2,tremolo=f=3:d=1",
    "aevalsrc='0.4*sin(2*PI*900*t+600*sin(PI*t))'",
]
DIGITS = "零一二三四五六七八九"

Key = tuple[float, list[float]]


class Run(NamedTuple):
    output: str
    wall_s: float
    peak_gib: float


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("pack", type=Path, help="the folder of the model pack")
    parser.add_argument("--only", choices=["speech", "noise", "faces"])
    parser.add_argument("--speech", type=Path, metavar="FOLDER", help="your own NAME.wav, each with its NAME.txt")
    parser.add_argument(
        "--films",
        type=Path,
        metavar="FOLDER",
        help="your own NAME.mp4, each with its NAME.txt that lists faces as SECONDS@LEFT,TOP,WIDTH,HEIGHT in percent",
    )
    options = parser.parse_args()
    pack, met = options.pack.resolve(), {}
    with tempfile.TemporaryDirectory() as folder:
        scratch = Path(folder)
        if options.only in (None, "speech") and options.speech:
            met["speech"] = speech(pack, own(options.speech, "*.wav"), scratch)
        elif options.only in (None, "speech"):
            print("speech: not measured; give labelled Mandarin, such as FLEURS's cmn_hans_cn, with --speech")
            met["speech"] = False
        if options.only in (None, "noise"):
            met["noise"] = noise(pack, scratch)
        if options.only in (None, "faces") and options.films:
            met["faces"] = faces(pack, own(options.films, "*.mp4"))
        elif options.only in (None, "faces"):
            print("faces: not measured; give labelled films with --films")
            met["faces"] = False
    if missed := [name for name in met if not met[name]]:
        sys.exit(f"aims missed or not shown: {', '.join(missed)}")


def speech(pack: Path, clips: dict[Path, str], scratch: Path) -> bool:
    said, length_s, run = drafted(pack, [["-i", str(clip)] for clip in clips], scratch)
    truth = "".join(map(plain, clips.values()))
    wrong = edits(truth, said)
    print(
        f"speech: {length_s:.0f} s in {len(clips)} clips; {wrong} of {len(truth)} characters wrong,"
        f" {wrong / len(truth):.1%} (aim 12%); {run.wall_s / length_s:.2f} times its length (aim 2);"
        f" {run.peak_gib:.2f} GiB (aim 3)"
    )
    if length_s < 600:
        print("speech: the aims are for ten minutes, so this does not show that they are met; give more with --speech")
    return length_s >= 600 and run.peak_gib <= 3 and wrong <= 0.12 * len(truth) and run.wall_s <= 2 * length_s


def noise(pack: Path, scratch: Path) -> bool:
    said, length_s, _ = drafted(pack, [["-f", "lavfi", "-t", "25", "-i", source] for source in NOISES], scratch)
    print(f"noise: {length_s:.0f} s of made silence, hiss, gusts and siren; {len(said)} characters (aim 0) {said}")
    return not said


def faces(pack: Path, films: dict[Path, str]) -> bool:
    hidden, labelled, length_s, wall_s = 0, 0, 0.0, 0.0
    for film, labels in films.items():
        # A small film is enlarged, so that it costs what a camera's film does.
        pictures = ["-vf", f"fps={PICTURES_PER_SECOND}:round=up,scale=960:-2", "-f", "image2pipe", "-c:v", "ppm", "-"]
        decode = ["ffmpeg", "-nostdin", "-v", "error", "-i", str(film), *pictures]
        with subprocess.Popen(decode, stdout=subprocess.PIPE) as decoder:
            run = measured([pack / "find-faces", "0", str(PICTURES_PER_SECOND)], decoder)
        tracks = [keys(line) for line in re.findall(r"^face (.*)", run.output, re.M)]
        covered = [any(cover(track, label) >= 0.9 for track in tracks) for label in keys(labels)]
        probe = ["ffprobe", "-v", "error", "-show_entries", "format=duration", "-of", "csv=p=0", str(film)]
        film_s = float(subprocess.check_output(probe))
        print(
            f"{film.name}: {film_s:.1f} s; {sum(covered)} of {len(covered)} hidden; {len(tracks)} tracks with"
            f" {sum(map(len, tracks))} key frames; {run.output.count('doubt')} doubts; {run.peak_gib:.2f} GiB"
        )
        hidden, labelled = hidden + sum(covered), labelled + len(covered)
        length_s, wall_s = length_s + film_s, wall_s + run.wall_s
    print(
        f"faces: {hidden} of {labelled} hidden, {hidden / labelled:.1%} (aim 98%);"
        f" {wall_s / length_s:.2f} times the films' length, with decoding (aim 1)"
    )
    return hidden >= 0.98 * labelled and wall_s <= length_s


def drafted(pack: Path, inputs: list[list[str]], scratch: Path) -> tuple[str, float, Run]:
    """What is heard in these sounds, played one after the other, and how long they are."""
    with wave.open(str(scratch / "sound.wav"), "wb") as sound:
        sound.setparams((1, 2, RATE, 0, "NONE", ""))
        for source in inputs:
            decode = ["ffmpeg", "-nostdin", "-v", "error", *source, "-ac", "1", "-ar", str(RATE), "-f", "s16le", "-"]
            sound.writeframes(subprocess.check_output(decode))
        length_s = sound.getnframes() / RATE
    run = measured([pack / "recognise", scratch / "sound.wav"])
    return "".join(plain(html.unescape(cue)) for cue in re.findall(r"-->.*\n(.*)", run.output)), length_s, run


def measured(command: list[str | Path], source: "subprocess.Popen[bytes] | None" = None) -> Run:
    if not os.access(command[0], os.X_OK):
        sys.exit(f"{command[0]} is missing: make it with deploy/models/pack.py, or leave it out with --only")
    # As under the console, the program gets no other variable.
    language = {"WHISPER_LANGUAGE": os.environ.get("WHISPER_LANGUAGE", "")}
    started, given = time.monotonic(), source.stdout if source else None
    with subprocess.Popen(command, stdin=given, stdout=subprocess.PIPE, env=language) as program:
        output = program.stdout.read().decode() if program.stdout else ""
        _, status, usage = os.wait4(program.pid, 0)
    if status:
        sys.exit(f"{command[0]} failed")
    return Run(output, time.monotonic() - started, usage.ru_maxrss / 2**20)


def plain(text: str) -> str:
    text = re.sub(r"([\d.]+)%", r"百分之\1", unicodedata.normalize("NFKC", text).lower().replace("〇", "零"))
    # Years, decimals and long numbers are read digit by digit, and others by their value.
    text = re.sub(r"(?<=\d)\.(?=\d)", "点", text)
    text = re.sub(r"\d{4}(?=年)|(?<=\d点)\d+|\d{6,}", lambda run: "".join(DIGITS[int(d)] for d in run[0]), text)
    return re.sub(r"[\W_]", "", re.sub(r"\d+", lambda run: spelt(run[0]), text))


def spelt(number: str) -> str:
    places = zip(number.zfill(5), ["万", "千", "百", "十", ""], strict=True)
    words = "".join(DIGITS[int(digit)] + (unit if int(digit) else "") for digit, unit in places)
    return re.sub("^一十", "十", re.sub("零+", "零", words).strip("零")) or "零"


def edits(truth: str, said: str) -> int:
    row = list(range(len(said) + 1))
    for count, wanted in enumerate(truth, 1):
        above, row = row, [count]
        for index, heard in enumerate(said):
            row.append(min(row[-1] + 1, above[index + 1] + 1, above[index] + (wanted != heard)))
    return row[-1]


def keys(text: str) -> list[Key]:
    return [(float(at), [*map(float, box.split(","))]) for at, box in (key.split("@") for key in text.split())]


def cover(track: list[Key], label: Key) -> float:
    at, (left, top, width, height) = label
    for (start, first), (end, last) in pairwise(track):
        if start <= at <= end:
            x, y, wide, high = (a + (b - a) * (at - start) / (end - start) for a, b in zip(first, last, strict=True))
            across, down = min(x + wide, left + width) - max(x, left), min(y + high, top + height) - max(y, top)
            return max(across, 0) * max(down, 0) / (width * height)
    return 0


def own(folder: Path, pattern: str) -> dict[Path, str]:
    if not folder.is_dir():
        sys.exit(f"{folder} is no folder")
    labels = {file: file.with_suffix(".txt") for file in sorted(folder.glob(pattern))}
    if not labels or not all(label.is_file() and label.read_text().strip() for label in labels.values()):
        sys.exit(f"{folder} needs files {pattern}, each with its labels in a .txt of the same name")
    return {file: label.read_text() for file, label in labels.items()}


if __name__ == "__main__":
    main()
