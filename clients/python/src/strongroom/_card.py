"""Finds the files on a card, and reads their names as `strongroom ingest` does."""

import contextlib
import os
import re
import stat
from pathlib import Path

SYSTEM = {
    ".ds_store",
    ".fseventsd",
    ".spotlight-v100",
    ".temporaryitems",
    "desktop.ini",
    "indexervolumeguid",
    "system volume information",
    "thumbs.db",
}


def card_files(card: str | os.PathLike[str]) -> list[Path]:
    """The regular files in all folders of a card, without system files. An unreadable folder raises `OSError`."""
    files, folders = [], [Path(card)]
    while folders:
        for path in folders.pop().iterdir():
            if is_system(path):
                continue
            mode = path.lstat().st_mode
            if stat.S_ISDIR(mode):
                folders.append(path)
            elif stat.S_ISREG(mode):
                files.append(path)
    return sorted(files)


def is_system(path: Path) -> bool:
    # `._A.MP4` holds what a Mac knows of A.MP4.
    return path.name.lower() in SYSTEM or (path.name.startswith("._") and (path.parent / path.name[2:]).exists())


def readable(name: bytes) -> str:
    """GB18030 includes GBK. A name in neither encoding has its odd bytes as numbers, such as `%FF`."""
    for encoding in ("utf-8", "gb18030"):
        with contextlib.suppress(UnicodeDecodeError):
            return name.decode(encoding)
    return re.sub("[\udc80-\udcff]", lambda odd: f"%{ord(odd[0]) & 0xFF:02X}", name.decode(errors="surrogateescape"))
