"""Proves a record of the ledger under one policy: checkpoint, leaf, record. docs/formats.md has the formats."""

import hashlib
from base64 import b64decode, b64encode
from typing import Any, NamedTuple

import cbor2
from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey

from ._errors import Unverified, require


class Evidence(NamedTuple):
    record: bytes
    salt: bytes
    leaf: bytes
    proof: str


class Record(NamedTuple):
    seq: int
    wall_ms: int
    principal: str | None
    act: int
    items: list[bytes]
    facts: dict[int, Any]


def proved(evidence: Evidence, policy: str) -> Record:
    record, salt, leaf, text = evidence
    proof, head, signatures = text.split("\n\n")
    form, index, *path = proof.replace(f"@v1\nextra {b64encode(leaf).decode()}\n", "@v1\n", 1).split("\n")
    require(form == "c2sp.org/tlog-proof@v1", "the proof is of an unknown format")
    check_signed(policy, head + "\n", signatures.split("\n"))
    _, size, root = head.split("\n")
    seq = cbor2.loads(leaf)[0]
    require(index == f"index {seq}", "the proof is of another leaf")
    found = root_of(leaf, seq, int(size), path)
    require(found == from_base64(root), "the leaf is not in the signed tree")
    commitment = sha256(b"strongroom record v1", salt, len(record).to_bytes(8), record)
    # With a salt of another length, the same bytes could be cut into another record.
    require(len(salt) == 32 and commitment == cbor2.loads(leaf)[2], "the record is not the one in the leaf")
    wall_ms, actor, act, refusal, _, items, facts, *_ = cbor2.loads(record)
    require(refusal is None, "the record is a refusal")
    # CBOR leaves out the absent fields at the end of a list.
    principal = actor[0] if actor else None
    return Record(seq, wall_ms, principal, act, items, {number: fact[1][0] for number, fact in facts.items()})


def root_of(leaf: bytes, index: int, size: int, path: list[str]) -> bytes | None:
    """Follows an inclusion proof of RFC 6962. The last node of a level may have no sibling."""
    node, at, last, siblings = sha256(b"\0", leaf), index, size - 1, [from_base64(one) for one in reversed(path)]
    while last > 0:
        if at % 2:
            node = sha256(b"\1", siblings.pop(), node)
        elif at < last:
            node = sha256(b"\1", node, siblings.pop())
        at, last = at // 2, last // 2
    return node if 0 <= index < size and not siblings else None


def check_signed(policy: str, body: str, signatures: list[str]) -> None:
    agreed: dict[str, bool] = {}
    has_log = has_quorum = False
    cosigners: list[str] = []
    for line in policy.splitlines():
        match line.split(" "):
            case ["log", key, *_]:
                has_log = body.startswith(key.split("+")[0] + "\n") and has_signed(key, body, signatures)
            case ["witness", name, key, *_]:
                agreed[name] = has_signed(key, body, signatures)
                cosigners += [name] if agreed[name] else []
            case ["group", name, threshold, *members]:
                needed = {"any": 1, "all": len(members)}.get(threshold) or int(threshold)
                agreed[name] = sum(agreed[member] for member in members) >= needed
            case ["quorum", name]:
                has_quorum = agreed[name]
            case _:
                raise Unverified(f"the policy has the unknown line {line!r}")
    require(has_log, "the log has not signed the checkpoint")
    require(has_quorum, "too few voters or witnesses have cosigned the checkpoint")
    expected = [f"— {name}" for name in (body.split("\n")[0], *sorted(cosigners))]
    found = [line.rpartition(" ")[0] for line in signatures[:-1]]
    require(found == expected and not signatures[-1], "a signature is unknown, repeated or out of order")


def has_signed(verifier_key: str, body: str, signatures: list[str]) -> bool:
    name, key_id, encoded = verifier_key.split("+", 2)
    line = next((line for line in signatures if line.startswith(f"— {name} ")), None)
    if line is None:
        return False
    key, signed = from_base64(encoded), from_base64(line.split(" ")[2])
    require(signed[:4].hex() == key_id, f"the signature of {name} names another key")
    # The log's line has the key's id and the signature. A cosigner's has its time between them.
    is_cosigner = key[0] == 4
    text = f"cosignature/v1\ntime {int.from_bytes(signed[4:12])}\n{body}" if is_cosigner else body
    try:
        Ed25519PublicKey.from_public_bytes(key[1:]).verify(signed[12 if is_cosigner else 4 :], text.encode())
    except InvalidSignature:
        raise Unverified(f"the signature of {name} is not valid") from None
    return True


def from_base64(text: str) -> bytes:
    content = b64decode(text)
    if b64encode(content).decode() != text:
        raise ValueError("a field is not in standard base64")
    return content


def sha256(*parts: bytes) -> bytes:
    return hashlib.sha256(b"".join(parts)).digest()
