"""Checks the order of a restore. The earlier voters cannot cosign it, so two people whom they knew sign it."""

from collections.abc import Iterable
from typing import Any, NamedTuple

import cbor2
from cryptography.exceptions import InvalidSignature, UnsupportedAlgorithm
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed25519

from ._errors import require
from ._proof import Evidence, Record, proved, sha256

ACT_REGISTER, ACT_ROTATE = 20, 21
UNIT, ROLE, PRINCIPAL, KEY, ORDER = 5, 16, 19, 20, 261
# A newer key does not count, or one security officer could make up the second person.
KNOWN_MS = 30 * 24 * 3600 * 1000
DIGESTS: dict[str, hashes.HashAlgorithm] = {"secp256r1": hashes.SHA256(), "secp384r1": hashes.SHA384()}


class Plan(NamedTuple):
    key: str
    node: int
    term: int
    entry: int
    size: int
    root: bytes
    known: int
    voters: list[int]
    before: bytes
    policy: str
    reason: str


class Person(NamedTuple):
    name: str
    key: bytes
    roles: set[str]
    # None for somebody whom the genesis file names.
    since_ms: int | None


def check_order(restore: Record, before: str, after: str) -> None:
    """`before` and `after` are the policies on both sides of the restore."""
    fields, signatures, registrations, *_ = cbor2.loads(restore.facts[ORDER])
    plan = Plan(*fields[: len(Plan._fields)])
    # The new voters vouch for the record themselves, so only the signed order can say who they are.
    require(plan.before == sha256(before.encode()) and plan.policy == after, "the restore's order names another policy")
    records = [proved(Evidence(*one[:4]), before) for one in registrations]
    numbers = [record.seq for record in records]
    require(numbers == sorted(set(numbers)), "the registrations in the restore's order are out of order")
    people = people_of(records)
    cluster = before.partition("+")[0].rpartition("/")[2]
    signers = [signer_of(signature, people, cluster, plan) for signature in signatures]
    require(
        len({signer.name for signer in signers}) >= 2 and any("security" in signer.roles for signer in signers),
        "the restore was not ordered by two people, one of them a security officer",
    )


def people_of(records: Iterable[Record]) -> list[Person]:
    people: dict[str, Person] = {}
    for record in records:
        name, key = record.facts.get(PRINCIPAL), record.facts.get(KEY)
        if name is None or key is None:
            continue
        since_ms = None if record.principal is None else record.wall_ms
        # A person of one unit decides nothing for the cluster.
        if record.act == ACT_REGISTER and UNIT not in record.facts:
            people[name] = Person(name, key, set(record.facts.get(ROLE, "").split(" ")), since_ms)
        elif record.act == ACT_ROTATE and name in people:
            people[name] = people[name]._replace(key=key, since_ms=since_ms)
    return [people[name] for name in sorted(people)]


def signer_of(signature: list[Any], people: list[Person], cluster: str, plan: Plan) -> Person:
    public_key, value, at_ms, *_ = signature
    known = [person for person in people if person.key == sha256(public_key)]
    require(known and known[0].roles & {"security", "ops"}, "a signer may not order a restore")
    signer = known[0]
    is_new = signer.since_ms is not None and at_ms - signer.since_ms < KNOWN_MS
    require(not is_new, f"the key of {signer.name} was too new to order a restore")
    require(is_signed(public_key, value, text_of(plan, cluster, at_ms)), "a signature of the restore is not valid")
    return signer


def text_of(plan: Plan, cluster: str, at_ms: int) -> bytes:
    lines = [
        "strongroom assent v1",
        f"cluster {cluster}",
        f"key {plan.key}",
        f"time {at_ms}",
        "act cluster.restore",
        f"from n{plan.node}",
        f"entry {plan.term}-{plan.entry}",
        f"records {plan.size}",
        f"root {plan.root.hex()}",
        f"missing {max(plan.known - plan.size, 0)}",
        *(f"voter n{voter}" for voter in plan.voters),
        f"policy-before {plan.before.hex()}",
        f"policy {sha256(plan.policy.encode()).hex()}",
        f"reason {plan.reason}",
    ]
    return "".join(line.replace("\r", " ").replace("\n", " ") + "\n" for line in lines).encode()


def is_signed(public_key: bytes, signature: bytes, text: bytes) -> bool:
    try:
        key = serialization.load_der_public_key(public_key)
        if isinstance(key, ed25519.Ed25519PublicKey):
            key.verify(signature, text)
        elif isinstance(key, ec.EllipticCurvePublicKey) and key.curve.name in DIGESTS:
            key.verify(signature, text, ec.ECDSA(DIGESTS[key.curve.name]))
        else:
            return False
    except (InvalidSignature, UnsupportedAlgorithm):
        return False
    return True
