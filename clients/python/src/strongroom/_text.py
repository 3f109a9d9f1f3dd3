"""Reads text as Notepad, mail or PowerShell saved it, and never replaces a byte that it cannot read."""

import codecs
import re
from pathlib import Path


def read(path: Path) -> str:
    try:
        return decode(path.read_bytes())
    except ValueError as error:
        raise ValueError(f"in {path.name}, {error}") from None


def decode(content: bytes) -> str:
    """UTF-8, UTF-16 or GB18030, which includes GBK. The text has no byte order mark, and its lines end with LF."""
    readable = ""
    for encoding in encodings_of(content):
        try:
            return plain(content.decode(encoding))
        except UnicodeDecodeError as error:
            # The encoding that came farthest is likely the one that was meant.
            readable = max(readable, plain(content[: error.start].decode(encoding)), key=lambda text: text.count("\n"))
    line = line_at(readable, len(readable))
    raise ValueError(f"line {line} is not text in UTF-8, UTF-16 or GBK: save the file as UTF-8")


def plain(text: str) -> str:
    return re.sub("\r+\n|\r", "\n", text.lstrip("\ufeff"))


def line_at(text: str, offset: int) -> int:
    return text.count("\n", 0, offset) + 1


def encodings_of(content: bytes) -> list[str]:
    if content.startswith(codecs.BOM_UTF8):
        return ["utf-8"]
    if content.startswith(codecs.BOM_UTF16_BE) or content[:1] == b"\0":
        return ["utf-16-be"]
    if content.startswith(codecs.BOM_UTF16_LE) or content[1:2] == b"\0":
        return ["utf-16-le"]
    return ["utf-8", "gb18030"]
