"""Verifies a receipt without the cluster."""

import hashlib
import json
from dataclasses import dataclass, field
from datetime import datetime, timedelta, timezone
from os import PathLike
from typing import Any

import cbor2

from . import _ledger, _text
from ._context import Context
from ._errors import Unverified, require

RECEIPT_BYTES_MAX = 4 << 20
QUARANTINED, TRIAL, FINDINGS, SEALED_AT = 12, 31, 33, 35
FACTS = {"size_bytes": 1, "blake3": 2, "sha256": 3, "device": 4, "unit": 5, "file_name": 6, "cluster": 30}
# The fields in the order of the file.
READABLE = ("cluster", "trial", "item", "file_name", "size_bytes", "blake3", "sha256", "sealed_at", "device", "unit")
EVIDENCE = ("record", "salt", "leaf", "tlog_proof", "tlog_policy")
EPOCH_IN_BEIJING = datetime.fromtimestamp(0, timezone(timedelta(hours=8)))


@dataclass(frozen=True)
class Receipt:
    """What a verified receipt proves. Ids and digests are hex. The register of devices decides `unit`.

    `content` is the receipt file as it was issued, however it was saved since.
    """

    cluster: str
    trial: bool
    item: str
    file_name: str
    size_bytes: int
    blake3: str
    sha256: str
    device: str
    unit: str
    sealed_at: datetime
    quarantined: bool
    findings: tuple[str, ...]
    content: bytes = field(repr=False)


def verify_receipt(content: bytes, policies: str, file: str | PathLike[str] | None = None) -> Receipt:
    """Verifies a receipt, and `file` if given. `policies` is the text of a policy file from a source that you trust."""
    require(len(content) <= RECEIPT_BYTES_MAX, "the receipt is larger than 4 MiB")
    try:
        receipt = read(content, policies)
    except (ValueError, LookupError, TypeError, AttributeError, RecursionError, cbor2.CBORError) as error:
        raise Unverified(f"the receipt is malformed: {error!r}") from error
    if file is not None:
        require(sha256_of(file) == receipt.sha256, "the file is not what was sealed")
    return receipt


def of_item(context: Context, item: bytes, content: bytes) -> Receipt:
    receipt = verify_receipt(content, context.policies)
    require(receipt.cluster == context.cluster, f"the receipt is of another cluster, {receipt.cluster}")
    require(receipt.item == item.hex(), f"the receipt is of another item than {item.hex()}")
    return receipt


def sha256_of(path: str | PathLike[str]) -> str:
    with open(path, "rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()


def read(content: bytes, policies: str) -> Receipt:
    form = json.loads(_text.decode(content), object_pairs_hook=without_repeats)
    require(form["format"] == "strongroom-receipt/1", "this is no receipt of a known format")
    seal = _ledger.trusted_seal(form, _text.plain(policies))
    facts = seal.facts
    sealed = {name: facts[number] for name, number in FACTS.items()}
    sealed |= {"item": seal.items[0], "trial": facts.get(TRIAL, False)}
    sealed = {name: value.hex() if isinstance(value, bytes) else value for name, value in sealed.items()}
    sealed_at = EPOCH_IN_BEIJING + timedelta(milliseconds=facts[SEALED_AT])
    issued = form | sealed | {"sealed_at": sealed_at.isoformat(timespec="milliseconds")}
    # Nothing signs the fields that people read, so each must say what the record says.
    for name in READABLE:
        require(form[name] == issued[name], f"{name} differs from the record")
    issued = {name: issued[name] for name in ("format", *READABLE, *EVIDENCE)}
    issued["voter_changes"] = [{name: change[name] for name in EVIDENCE} for change in form["voter_changes"]]
    # As text, 1 differs from true and from 1.0, which Python takes for equal.
    is_same = json.dumps(form, sort_keys=True) == json.dumps(issued, sort_keys=True)
    require(is_same, "the receipt has other fields than it was issued with")
    return Receipt(
        **sealed,
        sealed_at=sealed_at,
        quarantined=facts.get(QUARANTINED, False),
        findings=tuple(facts.get(FINDINGS, "").split()),
        content=(json.dumps(issued, indent=2, ensure_ascii=False) + "\n").encode(),
    )


def without_repeats(fields: list[tuple[str, Any]]) -> dict[str, Any]:
    """A person would read the first of two values, and a program the last."""
    form = dict(fields)
    require(len(form) == len(fields), "the receipt has a field twice")
    return form
