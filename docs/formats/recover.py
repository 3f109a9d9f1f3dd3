#!/usr/bin/env python3
# mypy: disable-error-code="import-not-found"
"""Recovers one original from an off-site archive, without Strongroom. The format is in archive.md.

    recover.py PLACE SHARE SHARE              lists the items
    recover.py PLACE SHARE SHARE ITEM FILE    writes FILE and FILE.receipt

PLACE is a folder, https://HOST/BUCKET/PREFIX or https://BUCKET.HOST#PREFIX. Needs blake3 and cryptography, and for
a bucket boto3, with AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_DEFAULT_REGION in the environment.
"""

import hashlib
import json
import re
import struct
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from blake3 import blake3
from cryptography.hazmat.primitives.ciphers.aead import AESGCM

CHUNK, TAG = 4 << 20, 16
FORMATS = ("strongroom-archive/1", "strongroom-archive/2")


class Archive:
    def __init__(self, place: str) -> None:
        self.folder, url = Path(place), urlsplit(place)
        self.s3: Any = None
        if url.scheme in ("http", "https"):
            import boto3
            from botocore.config import Config

            host, path, style = url.netloc, url.path.strip("/"), "path"
            if not path:
                (path, _, host), style = host.partition("."), "virtual"
            config = Config(s3={"addressing_style": style})
            self.s3 = boto3.client("s3", endpoint_url=f"{url.scheme}://{host}", config=config)
            self.bucket, _, self.prefix = re.sub("/+", "/", f"{path}/{url.fragment}/").partition("/")

    def versions(self, start: str) -> list[tuple[str, str]]:
        """The versions of one name come newest first."""
        if not self.s3:
            return [(f"{start}/{path.name}", "") for path in (self.folder / start).iterdir()]
        where = {"Bucket": self.bucket, "Prefix": self.prefix + start}
        try:
            pages = list(self.s3.get_paginator("list_object_versions").paginate(**where))
        except self.s3.exceptions.ClientError:
            pages = list(self.s3.get_paginator("list_objects").paginate(**where))
        listed = [one for page in pages for one in page.get("Versions", []) + page.get("Contents", [])]
        return [(one["Key"].removeprefix(self.prefix), one.get("VersionId", "")) for one in listed]

    def read(self, name: str, version: str, offset: int = 0, size: int = -1) -> bytes:
        if not self.s3:
            with (self.folder / name).open("rb") as file:
                file.seek(offset)
                return file.read(size)
        # A copy of the archive has versions of its own.
        known = [other for key, other in self.versions(name) if key == name]
        version = known[-1] if known and version not in known else version
        where = {"Bucket": self.bucket, "Key": self.prefix + name} | ({"VersionId": version} if version else {})
        span = f"bytes={offset}-{offset + size - 1 if size > 0 else ''}"
        return bytes(self.s3.get_object(**where, Range=span)["Body"].read())


def times(a: int, b: int) -> int:
    """The product in the field of AES."""
    product = 0
    for bit in range(8):
        product ^= a if b >> bit & 1 else 0
        a = (a << 1) ^ (0x11B if a & 0x80 else 0)
    return product


def key_of(*files: str) -> bytes:
    """The key-encryption key: the line through two shares, at 0."""
    points = []
    for file in files:
        text = re.sub(r"\s", "", Path(file).read_text().lower())
        found = re.search(r"srshare1-2of\d+-(\d+)-\w{16}((?:-\w{8}){8})", text) or sys.exit(f"{file} holds no share")
        points.append((int(found[1]), bytes.fromhex(found[2].replace("-", ""))))
    (x, one), (z, other) = points
    inverse = next((n for n in range(256) if times(n, x ^ z) == 1), 0) or sys.exit("name two different shares")
    return bytes(times(times(a, z) ^ times(b, x), inverse) for a, b in zip(one, other, strict=True))


def open_piece(kek: bytes, piece: bytes) -> bytes:
    keys = blake3(kek + b"backup keys", derive_key_context="strongroom secret of the key-encryption key").digest()
    return bytes(AESGCM(blake3(piece[:32], key=keys).digest()).decrypt(bytes(12), piece[32:], piece[:32]))


def opened(archive: Archive, kek: bytes, name: str, version: str, digest: str = "") -> Any:
    try:
        piece = archive.read(name, version)
        if digest and digest != blake3(piece).hexdigest():
            raise ValueError("the digest differs")
        return json.loads(open_piece(kek, piece))
    except Exception as error:  # Anybody with the credentials can add objects.
        print(f"{name} does not open: {error!r}. It is damaged, or needs newer shares", file=sys.stderr)
        return None


def heads(archive: Archive, kek: bytes) -> Iterator[dict[str, Any]]:
    """The newest head that the key opens, and that of each history which it does not descend from."""
    covered: list[tuple[dict[str, Any], int]] = []
    for name, version in sorted(archive.versions("heads"), key=lambda head: head[0].split("-", 2)[-1], reverse=True):
        if not (named := re.fullmatch(r"heads/\w+-\d+-(\d+)-(\d+)-\d+-\w{8}-?(\w{12}|)", name)):
            continue
        term, records, tag = int(named[1]), int(named[2]), named[3]
        if any(term == it["term"] and tag in ("", it["tag"]) and records <= most for it, most in covered):
            continue
        if (head := opened(archive, kek, name, version)) and head["name"] == name:
            if head["format"] not in FORMATS:
                sys.exit(f"{name} has the format {head['format']}: use the recover.py of the release that wrote it")
            if covered:
                print(f"{name} is of another history. The items that only it has follow", file=sys.stderr)
            covered += head.get("lineage") or [({"term": term, "tag": tag}, records)]
            yield head
    if not covered:
        sys.exit("these shares open no head")


def indexes_of(head: dict[str, Any]) -> list[dict[str, Any]]:
    if "tree" in head:
        return list(head["tree"]["indexes"])
    spares = {spare["id"]: [spare] for spare in head.get("spares", [])}
    return [{"copies": [index, *spares.get(index["id"] + "+spare", [])]} for index in head["indexes"]]


def entries_in(index: Any) -> list[dict[str, Any]]:
    if isinstance(index, list):
        return index
    return [it | {"receipt": "".join(index["lines"][line] for line in it["receipt"])} for it in index["entries"]]


def below(archive: Archive, kek: bytes, parts: list[dict[str, Any]]) -> Iterator[dict[str, Any] | None]:
    """The entries of these indexes or lists, and None for each of which no copy opens."""
    for part in parts:
        tried = (opened(archive, kek, copy["name"], copy["version"], copy["blake3"]) for copy in part["copies"])
        match next((it for it in tried if it is not None), None):
            case None:
                yield None
            case {"lists": inner} | {"parts": inner}:
                yield from below(archive, kek, inner)
            case index:
                yield from entries_in(index)


def entries(archive: Archive, kek: bytes) -> Iterator[dict[str, Any]]:
    seen, damaged = set(), 0
    for head in heads(archive, kek):
        for entry in below(archive, kek, indexes_of(head)):
            if entry is None:
                damaged += 1
            elif entry["item"] not in seen:
                seen.add(entry["item"])
                yield entry
    if damaged:
        sys.exit(f"{damaged} indexes or lists are damaged, so items are missing")


def chunks(archive: Archive, entry: dict[str, Any]) -> Iterator[bytes]:
    cipher, index = AESGCM(bytes.fromhex(entry["key"])), 0
    for extent in entry["extents"]:
        for position in range(extent["chunks"]):
            size = min(CHUNK, entry["size_bytes"] - index * CHUNK)
            sealed = archive.read(
                extent["name"], extent["version"], extent["offset_bytes"] + position * (CHUNK + TAG), size + TAG
            )
            epoch = [epoch for first, epoch in entry["epochs"] if first <= index][-1]
            yield cipher.decrypt(
                struct.pack(">IQ", epoch, index), sealed, bytes.fromhex(entry["item"]) + struct.pack(">QQ", index, size)
            )
            index += 1


def main(place: str, one: str, other: str, item: str = "", to: str = "") -> None:
    archive = Archive(place)
    for entry in entries(archive, key_of(one, other)):
        if not item:
            print(entry["item"], entry["size_bytes"], entry["sha256"])
        elif entry["item"] == item:
            digest = hashlib.sha256()
            with Path(to).open("xb") as file:
                for chunk in chunks(archive, entry):
                    digest.update(chunk)
                    file.write(chunk)
            Path(to + ".receipt").write_text(entry["receipt"])
            sys.exit(0 if digest.hexdigest() == entry["sha256"] else "the digest differs")
    if item:
        sys.exit("the archive has no such item")


if __name__ == "__main__":
    if len(sys.argv) not in (4, 6):
        sys.exit(__doc__)
    main(*sys.argv[1:])
