"""Proves a record of the ledger: trusted policy, checkpoint, leaf, record. docs/formats.md has the formats."""

import hashlib
from base64 import b64decode, b64encode
from typing import Any, NamedTuple

import cbor2
from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey

from ._errors import Unverified, require

# Changes of voters, keys and witnesses. A restore is not cosigned by the voters before it, so trust ends there.
POLICY_ACTS = (185, 273, 400)
ACT_SEAL, ACT_RESTORE = 4, 247
POLICY_FACT = 38
BROKEN = "the receipt's changes of policy form no chain"
UNTRUSTED = "the receipt's policy is not a trusted one; get the output of `strongroom ledger policy --history`"


class Record(NamedTuple):
    seq: int
    act: int
    items: list[bytes]
    facts: dict[int, Any]


def trusted_seal(receipt: dict[str, Any], policies: str) -> Record:
    """Each change of policy is proved under the policy before it, back to one of `policies`."""
    trusted = [one.strip() + "\n" for one in policies.replace("\r\n", "\n").split("\n\n")]
    policy, later_seq = receipt["tlog_policy"], 1 << 64
    is_trusted, fingerprints = policy in trusted, [sha256(policy.encode())]
    # A court checks the whole chain, so the changes before a trusted policy must hold too.
    for change in reversed(receipt["voter_changes"]):
        act = cbor2.loads(from_base64(change["record"]))[2]
        require(is_trusted or act in POLICY_ACTS, UNTRUSTED)
        record = proved(change, policy if act == ACT_RESTORE else change["tlog_policy"])
        leads_on = record.facts.get(POLICY_FACT) == fingerprints[-1]
        require(leads_on and record.seq < later_seq, BROKEN if is_trusted else UNTRUSTED)
        policy, later_seq = change["tlog_policy"], record.seq
        is_trusted |= policy in trusted
        fingerprints.append(sha256(policy.encode()))
    require(is_trusted, UNTRUSTED)
    record = proved(receipt, receipt["tlog_policy"])
    require(record.act == ACT_SEAL, "the record is no seal")
    require(record.facts[POLICY_FACT] in fingerprints, BROKEN)
    return record


def proved(evidence: dict[str, str], policy: str) -> Record:
    proof, head, signatures = evidence["tlog_proof"].split("\n\n")
    form, index, *path = proof.replace(f"@v1\nextra {evidence['leaf']}\n", "@v1\n", 1).split("\n")
    require(form == "c2sp.org/tlog-proof@v1", "the proof is of an unknown format")
    check_signed(policy, head + "\n", signatures.split("\n"))
    _, size, root = head.split("\n")
    leaf, record, salt = (from_base64(evidence[name]) for name in ("leaf", "record", "salt"))
    seq = cbor2.loads(leaf)[0]
    require(index == f"index {seq}", "the proof is of another leaf")
    found = root_of(leaf, seq, int(size), path)
    require(found == from_base64(root), "the leaf is not in the signed tree")
    commitment = sha256(b"strongroom record v1", salt, len(record).to_bytes(8), record)
    # With a salt of another length, the same bytes could be cut into another record.
    require(len(salt) == 32 and commitment == cbor2.loads(leaf)[2], "the record is not the one in the leaf")
    _, _, act, refusal, _, items, facts, *_ = cbor2.loads(record)
    require(refusal is None, "the record is a refusal")
    return Record(seq, act, items, {number: fact[1][0] for number, fact in facts.items()})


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
