"""No voter of before cosigns a restore. Trust crosses it only by an order that two of their people have signed."""

import copy
import hashlib
import json
from base64 import b64decode, b64encode
from types import SimpleNamespace

import cbor2
import pytest
from cluster import Cluster
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed25519
from library import Camera, Failure

UNIT, ROLE, PRINCIPAL, KEY, POLICY, ORDER = 5, 16, 19, 20, 38, 261
ACT_REGISTER, ACT_ROTATE = 20, 21
DAY_MS = 24 * 3600 * 1000


@pytest.fixture(scope="module")
def restored(library, tmp_path_factory):
    """A cluster of its own that began anew with one voter, and a film that was sealed afterwards."""
    with Cluster(tmp_path_factory.mktemp("restored")) as cluster:
        cluster.start()
        policy = (cluster.folder / "policy.tlog-policy").read_text()
        cluster.down()
        homes = [f"--home D/nodes/n{number}" for number in (1, 2, 3)]
        for index, home in enumerate(homes):
            cluster.run(f"node survey --to {index}.survey {home}")
        cluster.run(f"cluster restore plan 0.survey 1.survey 2.survey --to order {homes[0]} --reason", "失火 lost")
        for person in ("ops", "security"):
            cluster.run(f"--as {person} cluster restore sign order")
        for home in homes:
            cluster.run(f"node restore order {home}")
        cluster.start()
        (cluster.folder / "policy.tlog-policy").write_text(policy)
        (cluster.work / "film.mp4").write_bytes(b"footage")
        cluster.run("ingest film.mp4 --device D1 --unit U1")
        receipt = json.loads((cluster.work / "film.mp4.receipt").read_text())
        yield SimpleNamespace(cluster=cluster, policy=policy, receipt=receipt, film=cluster.work / "film.mp4")


def test_a_dock_needs_no_new_policy_after_a_restore(restored, library, tmp_path):
    camera = Camera(library, tmp_path, "D1")
    film = camera.record(1000)
    (item,) = camera.dock(context=restored.cluster.context)
    assert json.loads(camera.receipt(item))["tlog_policy"] != restored.policy
    assert not film.exists()


@pytest.mark.parametrize("is_new_policy_trusted", [False, True])
def test_a_restore_counts_only_as_two_people_ordered_it(is_new_policy_trusted, restored, library):
    forger = Forger(restored)
    policies = f"{restored.policy}\n{forger.policy}" if is_new_policy_trusted else restored.policy

    def verify(order):
        return library.do("verify", receipt=json.dumps(forger.receipt(order)), policies=policies, file=restored.film)

    good = forger.order("ops", "security")
    assert verify(good) == restored.receipt["item"]
    plan, signatures, people = good
    record, salt, leaf, proof = people[-1]
    for order, error in [
        (forger.genuine_order, "the restore's order names another policy"),
        (forger.order("ops", "security", before=bytes(32)), "the restore's order names another policy"),
        (forger.order(), "two people"),
        (forger.order("security"), "two people"),
        (forger.order("security", "security"), "two people"),
        (forger.order("security", "legal"), "may not order a restore"),
        ([[*plan[:10], "another reason", *plan[11:]], signatures, people], "signature of the restore is not valid"),
        ([plan, signatures, []], "may not order a restore"),
        ([plan, signatures, people[::-1]], "out of order"),
        ([plan, signatures, [*people[:-1], [record, bytes(32), leaf, proof]]], "not the one in the leaf"),
        ([plan, signatures, [*people[:-1], forger.proved_anew(record)]], "the log has not signed|names another key"),
        ([plan], "malformed|two people"),
    ]:
        with pytest.raises(Failure, match=f"Unverified: .*({error})"):
            verify(order)


def test_the_command_line_takes_no_genuine_order_for_other_voters(restored):
    forger, cluster = Forger(restored), restored.cluster

    def verify(order):
        (cluster.work / "forged.receipt").write_text(json.dumps(forger.receipt(order)))
        cluster.run("verify forged.receipt --policy D/policy.tlog-policy")

    verify(forger.order("ops", "security"))
    with pytest.raises(AssertionError, match="other new voters than its signed order"):
        verify(forger.genuine_order)


def test_signers_count_by_their_role_their_unit_and_the_age_of_their_key(restored, library):
    forger = Forger(restored)
    first, second = ed25519.Ed25519PrivateKey.generate(), ec.generate_private_key(ec.SECP384R1())
    plan, _, _ = forger.order(before=sha256(forger.policy.encode()))

    def record(name, key, role="ops", act=ACT_REGISTER, days=30, unit=None):
        texts = {PRINCIPAL: name, ROLE: role} | ({UNIT: unit} if unit else {})
        facts = {number: [0, [text]] for number, text in texts.items()} | {KEY: [1, [sha256(public_der(key))]]}
        return cbor2.dumps([forger.at_ms - days * DAY_MS, ["security"], act, None, "", [], facts])

    def verify(*records):
        people = [forger.proved_anew(one, seq) for seq, one in enumerate(records)]
        receipt = forger.receipt([plan, [forger.signature(plan, key) for key in (first, second)], people])
        receipt["voter_changes"][0]["tlog_policy"] = forger.policy
        return library.do("verify", receipt=json.dumps(receipt), policies=forger.policy, file=restored.film)

    officer, earlier = record("a", first, "auditor security"), ed25519.Ed25519PrivateKey.generate()
    assert verify(officer, record("b", second))
    assert verify(officer, record("b", earlier), record("b", second, act=ACT_ROTATE))
    for records, error in [
        ([record("a", first), record("b", second)], "one of them a security officer"),
        ([officer, record("b", second, days=29)], "too new"),
        ([officer, record("b", earlier), record("b", second, act=ACT_ROTATE, days=29)], "too new"),
        ([officer, record("b", second), record("b", earlier, act=ACT_ROTATE)], "may not order"),
        ([officer, record("b", second, act=ACT_ROTATE)], "may not order"),
        ([officer, record("b", second, unit="U1")], "may not order"),
    ]:
        with pytest.raises(Failure, match=f"Unverified: .*{error}"):
            verify(*records)


class Forger:
    """Makes receipts in which the restore leads to a policy of its own, so that only the order can be wrong."""

    def __init__(self, restored):
        self.folder, self.genuine = restored.cluster.folder, restored.receipt
        (self.change,) = self.genuine["voter_changes"]
        self.record = cbor2.loads(b64decode(self.change["record"]))
        self.genuine_order = cbor2.loads(self.record[6][ORDER][1][0])
        self.at_ms = self.genuine_order[1][0][2]
        self.origin = self.genuine["tlog_policy"].removeprefix("log ").split("+")[0]
        self.voter = f"{self.origin}/n1"
        self.keys = {name: ed25519.Ed25519PrivateKey.generate() for name in (self.origin, self.voter)}
        self.policy = (
            f"log {self.verifier_key(self.origin, 1)}\n"
            f"witness {self.voter} {self.verifier_key(self.voter, 4)}\n"
            f"group voters 1 {self.voter}\n"
            "quorum voters\n"
        )

    def order(self, *signers, before=None):
        plan, _, people = copy.deepcopy(self.genuine_order)
        plan[8], plan[9] = before or plan[8], self.policy
        pems = [(self.folder / f"identities/{who}.key").read_bytes() for who in signers]
        return [plan, [self.signature(plan, serialization.load_pem_private_key(pem, None)) for pem in pems], people]

    def signature(self, plan, own):
        key, node, term, index, size, root, known, voters, before, policy, reason, *_ = plan
        lines = [
            "strongroom assent v1",
            f"cluster {self.genuine['cluster']}",
            f"key {key}",
            f"time {self.at_ms}",
            "act cluster.restore",
            f"from n{node}",
            f"entry {term}-{index}",
            f"records {size}",
            f"root {root.hex()}",
            f"missing {max(known - size, 0)}",
            *(f"voter n{voter}" for voter in voters),
            f"policy-before {before.hex()}",
            f"policy {sha256(policy.encode()).hex()}",
            f"reason {reason}\n",
        ]
        text = "\n".join(lines).encode()
        if isinstance(own, ed25519.Ed25519PrivateKey):
            return [public_der(own), own.sign(text), self.at_ms]
        digest = hashes.SHA384() if own.key_size == 384 else hashes.SHA256()
        return [public_der(own), own.sign(text, ec.ECDSA(digest)), self.at_ms]

    def receipt(self, order):
        restore, seal = copy.deepcopy(self.record), cbor2.loads(b64decode(self.genuine["record"]))
        restore[6][ORDER][1][0] = cbor2.dumps(order)
        restore[6][POLICY][1][0] = seal[6][POLICY][1][0] = sha256(self.policy.encode())
        change, sealed = (self.evidence(cbor2.dumps(record)) for record in (restore, seal))
        return self.genuine | sealed | {"tlog_policy": self.policy, "voter_changes": [self.change | change]}

    def evidence(self, record):
        record, salt, leaf, proof = self.proved_anew(record)
        return {"record": b64(record), "salt": b64(salt), "leaf": b64(leaf), "tlog_proof": proof}

    def proved_anew(self, record, seq=0):
        """The record as the last leaf of a tree under the forger's policy. `seq` is 0, 1 or 2."""
        salt = bytes(32)
        leaf = cbor2.dumps([seq, 0, sha256(b"strongroom record v1", salt, len(record).to_bytes(8), record)])
        root, path = sha256(b"\0", leaf), ""
        if seq:
            root, path = sha256(b"\1", bytes(32), root), f"{b64(bytes(32))}\n"
        body = f"{self.origin}\n{seq + 1}\n{b64(root)}\n"
        signed = self.key_id(self.origin, 1) + self.keys[self.origin].sign(body.encode())
        cosignature = self.keys[self.voter].sign(f"cosignature/v1\ntime 1\n{body}".encode())
        cosigned = self.key_id(self.voter, 4) + (1).to_bytes(8) + cosignature
        signatures = f"— {self.origin} {b64(signed)}\n— {self.voter} {b64(cosigned)}\n"
        return [record, salt, leaf, f"c2sp.org/tlog-proof@v1\nindex {seq}\n{path}\n{body}\n{signatures}"]

    def verifier_key(self, name, kind):
        return f"{name}+{self.key_id(name, kind).hex()}+{b64(self.public_key(name, kind))}"

    def key_id(self, name, kind):
        return sha256(f"{name}\n".encode(), self.public_key(name, kind))[:4]

    def public_key(self, name, kind):
        return bytes([kind]) + self.keys[name].public_key().public_bytes_raw()


def public_der(key):
    return key.public_key().public_bytes(serialization.Encoding.DER, serialization.PublicFormat.SubjectPublicKeyInfo)


def sha256(*parts):
    return hashlib.sha256(b"".join(parts)).digest()


def b64(content):
    return b64encode(content).decode()
