"""Follows a receipt's changes of policy from a trusted policy to its seal."""

from typing import Any

import cbor2

from . import _restore
from ._errors import require
from ._proof import Evidence, Record, from_base64, proved, sha256

ACT_SEAL, ACT_RESTORE = 4, 247
# Changes of voters, keys and witnesses, and a restore. Trust ends at an act of a later release.
POLICY_ACTS = (185, 273, 400, ACT_RESTORE)
POLICY_FACT = 38
BROKEN = "the receipt's changes of policy form no chain"
UNTRUSTED = "the receipt's policy is not a trusted one; get the output of `strongroom ledger policy --history`"


def trusted_seal(receipt: dict[str, Any], policies: str) -> Record:
    """Each change is proved under the policy before it, and a restore by its order, back to one of `policies`."""
    trusted = [one.strip() + "\n" for one in policies.split("\n\n")]
    policy, later_seq = receipt["tlog_policy"], 1 << 64
    is_trusted, fingerprints = policy in trusted, [sha256(policy.encode())]
    # A court checks the whole chain, so the changes before a trusted policy must hold too.
    for change in reversed(receipt["voter_changes"]):
        act = cbor2.loads(from_base64(change["record"]))[2]
        require(is_trusted or act in POLICY_ACTS, UNTRUSTED)
        record = proved(evidence_in(change), policy if act == ACT_RESTORE else change["tlog_policy"])
        leads_on = record.facts.get(POLICY_FACT) == fingerprints[-1]
        require(leads_on and record.seq < later_seq, BROKEN if is_trusted else UNTRUSTED)
        if act == ACT_RESTORE:
            _restore.check_order(record, before=change["tlog_policy"], after=policy)
        policy, later_seq = change["tlog_policy"], record.seq
        is_trusted |= policy in trusted
        fingerprints.append(sha256(policy.encode()))
    require(is_trusted, UNTRUSTED)
    record = proved(evidence_in(receipt), receipt["tlog_policy"])
    require(record.act == ACT_SEAL, "the record is no seal")
    require(record.facts[POLICY_FACT] in fingerprints, BROKEN)
    return record


def evidence_in(form: dict[str, str]) -> Evidence:
    record, salt, leaf = (from_base64(form[name]) for name in ("record", "salt", "leaf"))
    return Evidence(record, salt, leaf, form["tlog_proof"])
