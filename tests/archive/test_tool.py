"""What the tests of archives do behind the cluster's back: PLACE VERB ARGUMENTS."""

import contextlib
import json
import re
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parents[2] / "docs/formats"))

import recover
from botocore.exceptions import ClientError
from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import AESGCM

PIECE = (1 << 20) + 48
archive = recover.Archive(sys.argv[1])


def create(lock):
    archive.s3.create_bucket(Bucket=archive.bucket, ObjectLockEnabledForBucket=lock == "locked")


def everything():
    if archive.s3:
        return archive.versions("")
    return [(str(path.relative_to(archive.folder)), "") for path in archive.folder.rglob("*") if path.is_file()]


def contents():
    """Every version that is still there when its turn comes."""
    for name, version in everything():
        with contextlib.suppress(ClientError, FileNotFoundError):
            yield name, archive.read(name, version)


def copy_to(bucket):
    """Heads go first, so that the copy has all that they name."""
    for folder in ("heads", "meta", "packs"):
        for name, version in archive.versions(folder):
            with contextlib.suppress(ClientError):
                source = {"Bucket": archive.bucket, "Key": archive.prefix + name, "VersionId": version}
                body = archive.s3.get_object(**source)["Body"].read()
                archive.s3.put_object(Bucket=bucket, Key=source["Key"], Body=body)


def shown(*words):
    """Those of the words that any name or object holds."""
    return sorted({word for name, data in contents() for word in words if word.encode() in name.encode() + data})


def keys(one, other, item):
    """Where any version holds the key of an item: in an index, or wrapped in a table."""
    kek, found = recover.key_of(one, other), set()
    for name, data in contents():
        if not name.startswith("meta/"):
            continue
        with contextlib.suppress(InvalidTag, ValueError):
            if f'"item": "{item}"' in json.dumps(json.loads(recover.open_piece(kek, data))):
                found.add("index")
        for start in range(0, len(data), PIECE):
            with contextlib.suppress(InvalidTag):
                plain = recover.open_piece(kek, data[start : start + PIECE])
                for match in (
                    re.finditer(rb"(?=(.{12})..(.{48}))", plain, re.DOTALL) if bytes.fromhex(item)[4:] in plain else []
                ):
                    with contextlib.suppress(InvalidTag):
                        AESGCM(kek).decrypt(match[1], match[2], bytes.fromhex(item))
                        found.add("table")
    return sorted(found)


def lock(one, other, item):
    """Until when the target locks the first pack of an item, in seconds."""
    pack = next(entry for entry in recover.entries(archive, recover.key_of(one, other)) if entry["item"] == item)[
        "extents"
    ][0]
    if not archive.s3:
        return int((archive.folder / pack["name"]).stat().st_mtime)
    facts = archive.s3.head_object(Bucket=archive.bucket, Key=archive.prefix + pack["name"], VersionId=pack["version"])
    assert facts["ObjectLockMode"] == "COMPLIANCE"
    return int(facts["ObjectLockRetainUntilDate"].timestamp())


def vandalise():
    """Does what a thief of the credentials can, and answers how many packs are gone."""
    packs = archive.versions("packs")
    for name, version in everything():
        where = {"Bucket": archive.bucket, "Key": archive.prefix + name}
        with contextlib.suppress(ClientError):
            archive.s3.delete_object(**where, VersionId=version, BypassGovernanceRetention=True)
        archive.s3.put_object(**where, Body=b"gone")
        archive.s3.delete_object(**where)
    return len(set(packs) - set(archive.versions("packs")))


print(json.dumps(globals()[sys.argv[2]](*sys.argv[3:])))
