//! Stands in for a release that does not exist yet. It takes what 0.2.0 gave to courts and auditors, puts acts and facts with
//! unknown numbers into its records, and has the stored cluster's own voters sign the ledger that results.

use std::fs;
use std::path::PathBuf;

use base64::{Engine as _, prelude::BASE64_STANDARD};
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};
use strongroom_custody::{Fact, Record};
use strongroom_ledger::{CosignerKey, Leaf, LogKey, Policy, Salt, TlogProof, WitnessQuorum, commitment, tree};
use strongroom_package::bag::{self, BagProof, History, HistoryRecord};
use strongroom_package::{ProvedRecord, Receipt};
use strongroom_profile::act::Act;
use strongroom_types::{NodeId, RecordSeq, rows::MemoryRows};
use tempfile::TempDir;
use zeroize::Zeroizing;

pub(super) const BAG: &str = "out/package/REQ-4";
pub(super) const CERTIFICATE: &str = "out/DSP-1.certificate";
pub(super) const DRAW: &str = "out/DRAW-1.draw";
pub(super) const RECEIPT: &str = "files/evidence.receipt";
pub(super) const RECORDS: &str = "out/records.jsonl";
/// The number of every unknown act and fact.
pub(super) const UNKNOWN: u32 = 9000;

pub(super) struct Later {
    pub(super) folder: TempDir,
    pub(super) policy: Policy,
    entries: Vec<Entry>,
    /// The record that changed the voters, and the policy before it.
    voter_change: Option<(usize, Policy)>,
}

pub(super) struct Entry {
    pub(super) record: Record,
    pub(super) has_unknown_act: bool,
    pub(super) has_unknown_fact: bool,
    leaf: Leaf,
    salt: Salt,
}

impl Later {
    pub(super) fn new() -> Self {
        let folder = super::extract("6ccf61a");
        let read = |name| fs::read_to_string(folder.path().join(name)).expect("reads");
        let entry = |line: &str| {
            let line: Value = serde_json::from_str(line).expect("JSON");
            let bytes = |name: &str| hex::decode(line[name].as_str().expect("a text")).expect("hex");
            Entry {
                record: Record::from_bytes(&bytes("record")).expect("a record"),
                has_unknown_act: false,
                has_unknown_fact: false,
                leaf: Leaf::parse_canonical(&bytes("leaf")).expect("a leaf"),
                salt: Salt::new(bytes("salt").try_into().expect("a salt")),
            }
        };
        let entries = read(RECORDS).lines().skip(1).map(entry).collect();
        let policy = Policy::parse_canonical(&read("cluster/policy.tlog-policy")).expect("a policy");
        Self { folder, policy, entries, voter_change: None }
    }

    /// The records of an act that was done.
    pub(super) fn entries_of_act(&mut self, act: Act) -> impl Iterator<Item = &mut Entry> {
        self.entries.iter_mut().filter(move |entry| entry.record.act == act && entry.record.refused.is_none())
    }

    /// Answers how many records there are then.
    pub(super) fn append_unknown_act(&mut self) -> usize {
        let last = self.entries.last().expect("there are records");
        let (record, leaf) = (last.record.clone(), Leaf { seq: RecordSeq(last.leaf.seq.0 + 1), ..last.leaf });
        self.entries.push(Entry { record, leaf, has_unknown_act: true, ..*last });
        self.entries.len()
    }

    /// Lets the package's voters follow a single one, by an unknown act. Answers the policy of that voter.
    pub(super) fn change_voters_by_unknown_act(&mut self) -> Policy {
        let (log, voters) = self.log_and_voter_keys();
        let alone = vec![voters[0].verifier().clone()];
        let first = Policy::new(log.verifier().clone(), alone, Vec::new(), WitnessQuorum::Optional).expect("a policy");
        let next = self.policy.fingerprint();
        let entry = self.entries_of_act(Act::HoldPlace).next().expect("a record that no proof has");
        entry.has_unknown_act = true;
        entry.record.facts.insert(Fact::Policy, next.as_bytes().as_slice().into());
        self.voter_change = Some((entry.index(), first.clone()));
        first
    }

    /// Writes the package, the certificate, the proof of the draw, a receipt and the export of records again.
    pub(super) fn rewrite_all_files(&mut self) {
        self.write_package();
        for name in [CERTIFICATE, DRAW, RECEIPT] {
            self.rewrite_proofs_in_file(name, self.entries.len());
        }
        let note = self.prove_record(0, self.entries.len(), &self.policy).proof.checkpoint.to_bytes();
        let line = |entry: &Entry| {
            let [leaf, record] = [entry.leaf().to_bytes(), entry.bytes()].map(hex::encode);
            json!({ "seq": entry.index(), "leaf": leaf, "record": record, "salt": hex::encode(entry.salt.as_bytes()) })
        };
        let head = json!({ "checkpoint": String::from_utf8(note).expect("text") });
        let lines: Vec<_> = [head].into_iter().chain(self.entries.iter().map(line)).map(|it| it.to_string()).collect();
        self.write_file(RECORDS, lines.join("\n") + "\n");
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    pub(super) fn read_text(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).expect("reads")
    }

    pub(super) fn write_file(&self, name: &str, bytes: impl AsRef<[u8]>) {
        fs::write(self.path(name), bytes).expect("writes");
    }

    fn write_package(&mut self) {
        let within = |name: &str| format!("{BAG}/{name}");
        let own = self.entries_of_act(Act::PackageRecord).next().expect("a package");
        let (seq, item) = (own.index(), own.record.items[0]);
        // The record of the package depends on these files, so their checkpoint ends before it.
        self.rewrite_proofs_in_file(&within(&bag::receipt_path(item)), seq);
        let receipt = fs::read(self.path(&within(&bag::receipt_path(item)))).expect("reads");
        let receipt =
            Receipt::parse_canonical(&receipt, &strongroom_engine::receipt::CustodyRecordParser).expect("reads");
        self.write_file(&within(&bag::tlog_proof_path(item)), receipt.seal_record().proof.to_string());
        self.write_file(&within(bag::CHECKPOINT), receipt.seal_record().proof.checkpoint.to_bytes());
        let mut history: History =
            serde_json::from_str(&self.read_text(&within(&bag::history_path(item)))).expect("JSON");
        for told in &mut history.records {
            *told = self.reproved_history_record(told, seq);
        }
        self.write_file(&within(&bag::history_path(item)), bag::to_pretty_json(&history));

        let digest = |name: &str| Sha256::digest(fs::read(self.path(&within(name))).expect("reads"));
        for manifest in [bag::MANIFEST, bag::TAG_MANIFEST] {
            let line = |line: &str| [&hex::encode(digest(&line[66..])), &line[64..], "\n"].concat();
            self.write_file(&within(manifest), self.read_text(&within(manifest)).lines().map(line).collect::<String>());
        }
        let digest = digest(bag::TAG_MANIFEST).to_vec();
        self.entries[seq].record.facts.insert(Fact::Digest, digest.as_slice().into());
        let evidence = self.prove_record(seq, seq + 1, &self.policy);
        let voter_changes =
            self.voter_change.iter().map(|(seq, before)| self.prove_record(*seq, seq + 1, before)).collect();
        self.write_file(&within(bag::TLOG_PROOF), evidence.proof.to_string());
        self.write_file(&within(bag::PROOF), BagProof { evidence, voter_changes }.to_bytes());
    }

    fn reproved_history_record(&self, told: &HistoryRecord, size: usize) -> HistoryRecord {
        let seq = usize::try_from(told.seq).expect("few");
        let ProvedRecord { record, salt, leaf, proof, .. } = self.prove_record(seq, size, &self.policy);
        let (masked, mut says) =
            (HistoryRecord::masked_from_leaf_and_proof(&leaf, &proof.inclusion), told.says.clone());
        says.extend(self.entries[seq].has_unknown_act.then(|| ("act".to_owned(), "item.later".to_owned())));
        says.extend(self.entries[seq].has_unknown_fact.then(|| ("later".to_owned(), "true".to_owned())));
        if told.record.is_some() { masked.with_record(&record, &salt, says) } else { masked }
    }

    /// Replaces texts, because these files have one spelling that must stay.
    fn rewrite_proofs_in_file(&self, name: &str, size: usize) {
        let mut text = self.read_text(name);
        let json: Value = serde_json::from_str(&text).expect("JSON");
        for old in json["records"].as_array().map_or_else(|| std::slice::from_ref(&json), Vec::as_slice) {
            let leaf = BASE64_STANDARD.decode(old["leaf"].as_str().expect("a text")).expect("base64");
            let seq = usize::try_from(Leaf::parse_canonical(&leaf).expect("a leaf").seq.0).expect("few");
            let new = self.prove_record(seq, size, &self.policy);
            let [leaf, record] = [new.leaf.to_bytes(), new.record].map(|bytes| BASE64_STANDARD.encode(bytes));
            for (field, new) in [("tlog_proof", new.proof.to_string()), ("leaf", leaf), ("record", record)] {
                text = text.replace(&old[field].to_string(), &json!(new).to_string());
            }
        }
        self.write_file(name, text);
    }

    /// The proof of a record in the ledger's first `size` records, cosigned by all voters of a policy.
    fn prove_record(&self, seq: usize, size: usize, policy: &Policy) -> ProvedRecord {
        let (mut rows, entry, (log, voters)) = (MemoryRows::default(), &self.entries[seq], self.log_and_voter_keys());
        for entry in &self.entries[..size] {
            tree::append_leaf(&mut rows, &entry.leaf()).expect("appends");
        }
        let mut signed = log.sign(tree::head(&rows).expect("reads")).expect("signs");
        for voter in voters.iter().filter(|voter| policy.to_string().contains(&voter.verifier().to_string())) {
            let line = voter.cosign(signed.checkpoint(), self.entries[size - 1].record.wall).expect("cosigns");
            signed = signed.with_cosignature(line).expect("joins");
        }
        let inclusion = tree::inclusion_proof(&rows, RecordSeq(seq as u64), size as u64).expect("proves");
        let proof = TlogProof::from_leaf_and_inclusion(&entry.leaf(), inclusion, signed);
        ProvedRecord { record: entry.bytes(), salt: entry.salt, leaf: entry.leaf(), proof, policy: policy.clone() }
    }

    fn log_and_voter_keys(&self) -> (LogKey, [CosignerKey; 3]) {
        let seed = |node: u64, name: &str| {
            let digits = self.read_text(&format!("cluster/nodes/n{node}/keys/{name}.seed"));
            Zeroizing::new(<[u8; 32]>::try_from(hex::decode(digits.trim()).expect("hex")).expect("a seed"))
        };
        let origin = self.policy.origin();
        let voter = |node| {
            CosignerKey::from_seed(origin.for_voter(NodeId(node)).expect("a name"), seed(node, "cosigner"))
                .expect("a key")
        };
        (LogKey::from_seed(origin.clone(), seed(1, "log")).expect("a key"), [1, 2, 3].map(voter))
    }
}

impl Entry {
    fn index(&self) -> usize {
        usize::try_from(self.leaf.seq.0).expect("few")
    }

    fn leaf(&self) -> Leaf {
        Leaf { commitment: commitment::compute(&self.salt, &self.bytes()), ..self.leaf }
    }

    /// As `docs/formats.md` has it.
    fn bytes(&self) -> Vec<u8> {
        let Record { wall, stamp, act, refused, rule, items, facts } = &self.record;
        let act = if self.has_unknown_act { UNKNOWN } else { act.number() };
        let mut encoder =
            minicbor::Encoder::new(minicbor::to_vec((wall, stamp, act, refused, rule, items)).expect("encodes"));
        encoder.map(facts.len() as u64 + u64::from(self.has_unknown_fact)).expect("encodes");
        for (fact, value) in facts {
            encoder.encode(fact).and_then(|encoder| encoder.encode(value)).expect("encodes");
        }
        if self.has_unknown_fact {
            encoder
                .u32(UNKNOWN)
                .and_then(|encoder| encoder.encode(strongroom_custody::Value::Flag(true)))
                .expect("encodes");
        }
        let mut bytes = encoder.into_writer();
        // The facts are the array's seventh field.
        bytes[0] += 1;
        bytes
    }
}
