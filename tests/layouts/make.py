#!/usr/bin/env python3
"""Writes films in the layouts of real recorders into a folder, and layouts.json, which says what is true of each.

Each film tells its own time t: its first picture track is flat grey with luma 40 + 25 * floor(t), a second camera has
luma 230, and the sound is a sine of 400 + 100 * floor(t) Hz. layout.py explains the fields of layouts.json.
"""

import argparse
import json
import os
from pathlib import Path

import cameras
import cctv
import dashcams
import phones
from layout import COPIED


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path)
    folder: Path = parser.parse_args().folder
    folder.mkdir(parents=True, exist_ok=True)
    layouts = [*cctv.layouts(), *dashcams.layouts(), *phones.layouts(), *cameras.layouts()]
    assert len({one.name for one in layouts}) == len({one.data for one in layouts}) == len(layouts), "two are the same"
    for layout in layouts:
        (folder / layout.name).write_bytes(layout.data)
        os.utime(folder / layout.name, (COPIED.timestamp(), COPIED.timestamp()))
    (folder / "layouts.json").write_text(json.dumps([one.facts() for one in layouts], indent=1) + "\n")


if __name__ == "__main__":
    main()
