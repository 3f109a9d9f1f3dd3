"""Reads a file once for both the upload and its digest, and notices if it changes."""

import os
import stat
import threading
from pathlib import Path
from typing import NamedTuple

from blake3 import blake3

from ._errors import KeepCard

PIECE_BYTES_MAX = 1 << 20


class Look(NamedTuple):
    device: int
    inode: int
    size_bytes: int
    modified_ns: int
    changed_ns: int


class Source:
    def __init__(self, path: str | os.PathLike[str]) -> None:
        self.path = Path(path).absolute()
        # A link on a card could lead to the dock's own files, such as its key.
        status = self.path.lstat()
        if not stat.S_ISREG(status.st_mode):
            raise OSError(f"{self.path} is not a regular file: leave folders and links out of the recordings")
        self.size_bytes, self._look = status.st_size, look(status)
        self._hash, self._hashed_bytes = blake3(), 0
        # The thread of a stream that was given up may still be reading.
        self._lock = threading.Lock()

    def read(self, offset: int, bytes_max: int) -> bytes:
        wanted = min(bytes_max, self.size_bytes - offset)
        with self._lock, self.path.open("rb") as file:
            file.seek(offset)
            piece = file.read(wanted)
            if len(piece) != wanted:
                raise self._changed()
            if offset <= self._hashed_bytes < offset + wanted:
                self._hash.update(memoryview(piece)[self._hashed_bytes - offset :])
                self._hashed_bytes = offset + wanted
        return piece

    def digest(self) -> bytes:
        """The BLAKE3 of the whole file. It reads whatever a resumed upload has passed over."""
        while self._hashed_bytes < self.size_bytes:
            self.read(self._hashed_bytes, PIECE_BYTES_MAX)
        self.check_unchanged()
        return self._hash.digest()

    def check_unchanged(self) -> None:
        """Call it after `digest`. Another inode or ctime alone proves nothing, so then the bytes decide.

        FAT and exFAT store no inode numbers, and Linux gives a file a new one whenever it has left the cache.
        """
        if look(self.path.lstat()) != self._look:
            self.compare_again()

    def compare_again(self) -> None:
        """Reads the file once more. FAT and exFAT keep no ctime, so only its bytes show that nobody wrote to it."""
        status = self.path.lstat()
        now = look(status)
        is_alike = (now.size_bytes, now.modified_ns) == (self._look.size_bytes, self._look.modified_ns)
        if not (is_alike and stat.S_ISREG(status.st_mode) and self._has_same_bytes(now)):
            raise self._changed()
        self._look = now

    def _has_same_bytes(self, before: Look) -> bool:
        again = blake3()
        with self.path.open("rb") as file:
            while piece := file.read(PIECE_BYTES_MAX):
                again.update(piece)
            # A file keeps its number while it is open, so any difference now is a change during the reading.
            return look(self.path.lstat()) == before and again.digest() == self._hash.digest()

    def _changed(self) -> KeepCard:
        return KeepCard(f"{self.path} has changed since it was first read: dock the camera again")


def look(status: os.stat_result) -> Look:
    return Look(status.st_dev, status.st_ino, status.st_size, status.st_mtime_ns, status.st_ctime_ns)
