"""Proves a record of the ledger: trusted policy, checkpoint, leaf, record. docs/formats.md has the formats."""

import hashlib
from base64 import b64decode
from typing import Any, NamedTuple

import cbor2
from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey

from ._errors import Unverified, require

# Changes of voters, keys and witnesses. A restore is not cosigned by the voters before it, so trust ends there.
POLICY_ACTS = (185, 273, 400)
POLICY_FACT = 38
UNTRUSTED = "the receipt's policy is not a trusted one; get the output of `strongroom ledger policy --history`"


class Record(NamedTuple):
    act: int
    items: list[bytes]
    facts: dict[int, Any]


def trusted_record(receipt: dict[str, Any], policies: str) -> Record:
    """Each change of policy is proved under the policy before it, back to one of `policies`."""
    trusted = [one.strip() for one in policies.replace("\r\n", "\n").split("\n\n")]
    policy, changes = receipt["tlog_policy"], list(receipt["voter_changes"])
    while policy.strip() not in trusted:
        require(changes, UNTRUSTED)
        change = changes.pop()
        require(cbor2.loads(b64decode(change["record"]))[2] in POLICY_ACTS, UNTRUSTED)
        require(proved(change).facts.get(POLICY_FACT) == sha256(policy.encode()), UNTRUSTED)
        policy = change["tlog_policy"]
    return proved(receipt)


def proved(evidence: dict[str, str]) -> Record:
    proof, head, signatures = evidence["tlog_proof"].split("\n\n")
    form, index, *path = (line for line in proof.split("\n") if not line.startswith("extra "))
    require(form == "c2sp.org/tlog-proof@v1", "the proof is of an unknown format")
    check_signed(evidence["tlog_policy"], head + "\n", signatures.split("\n"))
    _, size, root = head.split("\n")
    leaf, record, salt = (b64decode(evidence[name], validate=True) for name in ("leaf", "record", "salt"))
    found = root_of(leaf, int(index.removeprefix("index ")), int(size), path)
    require(found == b64decode(root), "the leaf is not in the signed tree")
    commitment = sha256(b"strongroom record v1", salt, len(record).to_bytes(8), record)
    # With a salt of another length, the same bytes could be cut into another record.
    require(len(salt) == 32 and commitment == cbor2.loads(leaf)[2], "the record is not the one in the leaf")
    _, _, act, refusal, _, items, facts, *_ = cbor2.loads(record)
    require(refusal is None, "the record is a refusal")
    return Record(act, items, {number: fact[1][0] for number, fact in facts.items()})


def root_of(leaf: bytes, index: int, size: int, path: list[str]) -> bytes | None:
    """Follows an inclusion proof of RFC 6962. The last node of a level may have no sibling."""
    node, at, last, siblings = sha256(b"\0", leaf), index, size - 1, [b64decode(one) for one in reversed(path)]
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
    for line in policy.splitlines():
        match line.split(" "):
            case ["log", key, *_]:
                has_log = body.startswith(key.split("+")[0] + "\n") and has_signed(key, body, signatures)
            case ["witness", name, key, *_]:
                agreed[name] = has_signed(key, body, signatures)
            case ["group", name, threshold, *members]:
                needed = {"any": 1, "all": len(members)}.get(threshold) or int(threshold)
                agreed[name] = sum(agreed[member] for member in members) >= needed
            case ["quorum", name]:
                has_quorum = agreed[name]
            case _:
                raise Unverified(f"the policy has the unknown line {line!r}")
    require(has_log, "the log has not signed the checkpoint")
    require(has_quorum, "too few voters or witnesses have cosigned the checkpoint")


def has_signed(verifier_key: str, body: str, signatures: list[str]) -> bool:
    name, _, encoded = verifier_key.split("+", 2)
    line = next((line for line in signatures if line.startswith(f"— {name} ")), None)
    if line is None:
        return False
    key, signed = b64decode(encoded), b64decode(line.split(" ")[2])
    # The log's line has the key's id and the signature. A cosigner's has its time between them.
    is_cosigner = key[0] == 4
    text = f"cosignature/v1\ntime {int.from_bytes(signed[4:12])}\n{body}" if is_cosigner else body
    try:
        Ed25519PublicKey.from_public_bytes(key[1:]).verify(signed[12 if is_cosigner else 4 :], text.encode())
    except InvalidSignature:
        raise Unverified(f"the signature of {name} is not valid") from None
    return True


def sha256(*parts: bytes) -> bytes:
    return hashlib.sha256(b"".join(parts)).digest()
