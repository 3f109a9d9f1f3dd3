//! Packages of a maker who lies: the manifests fit, and the cluster has recorded their digest.

use std::fs;

use strongroom_ledger::CosignerKey;
use zeroize::Zeroizing;

use super::*;
use crate::ProvedRecord;
use crate::testing::{self, Cluster, FILE, Reader};

const ITEM: ItemId = ItemId::new([0x17; 16]);
const FOOTAGE: &str = "data/originals/a.mp4";

type Files = BTreeMap<String, Vec<u8>>;

/// A seal of the tag manifest serves as the record of a package.
impl BagRecordParser for Reader {
    fn bag(&self, record: &[u8]) -> Result<BagFacts, FactsError> {
        let SealFacts { cluster, trial, item, sha256: digest, sealed_at: at, .. } = self.seal(record)?;
        let request = "REQ-1".parse().unwrap();
        let receiver = "court".to_owned();
        Ok(BagFacts { cluster, trial, request, receiver, digest, bag: 1, bags: 1, items: [item].into(), at })
    }

    fn says(&self, record: &[u8]) -> Option<(BTreeSet<ItemId>, BTreeMap<String, String>)> {
        Some(([ITEM].into(), [("device".to_owned(), self.seal(record).ok()?.device.to_string())].into()))
    }
}

fn sample_package_files(seal: &ProvedRecord) -> Files {
    let receipt = Receipt::issue(seal.clone(), Vec::new(), &Reader).unwrap();
    let SealFacts { cluster, size_bytes, sha256, blake3, .. } = *receipt.facts();
    let entry = ContentsItem { item: ITEM, path: FOOTAGE.to_owned(), size_bytes, sha256, blake3, about: [].into() };
    let contents = serde_json::json!({
        "format": Contents::FORMAT, "cluster": cluster.to_string(), "request": "REQ-1", "receiver": "court",
        "cases": [], "made_at": "", "bag": 1, "bags": 1, "items": [entry],
    });
    let (_, says) = Reader.says(&seal.record).unwrap();
    let record = HistoryRecord::masked_from_leaf_and_proof(&seal.leaf, &seal.proof.inclusion).with_record(
        &seal.record,
        &seal.salt,
        says,
    );
    let history = History { format: History::FORMAT.to_owned(), item: ITEM, records: vec![record] };
    Files::from([
        (FOOTAGE.to_owned(), FILE.to_vec()),
        (bag::CONTENTS.to_owned(), bag::to_pretty_json(&contents)),
        (bag::history_path(ITEM), bag::to_pretty_json(&history)),
        (bag::receipt_path(ITEM), receipt.to_bytes()),
        (bag::tlog_proof_path(ITEM), seal.proof.to_string().into()),
        (bag::CHECKPOINT.to_owned(), seal.proof.checkpoint.to_bytes()),
        (bag::POLICY.to_owned(), seal.policy.to_string().into()),
    ])
}

/// Makes a package of these files, and answers the paths that are named.
fn build_package_list_faulty_paths(
    cluster: &mut Cluster,
    files: Files,
    voter_changes: Vec<ProvedRecord>,
    given: PolicyFingerprint,
) -> Vec<String> {
    build_and_verify_package(cluster, files, voter_changes, given).err().unwrap_or_default().into_keys().collect()
}

fn build_and_verify_package(
    cluster: &mut Cluster,
    mut files: Files,
    voter_changes: Vec<ProvedRecord>,
    given: PolicyFingerprint,
) -> Result<Report, Faults> {
    for (manifest, of_data) in [(bag::MANIFEST, true), (bag::TAG_MANIFEST, false)] {
        let listed = files.iter().filter(|(path, _)| path.starts_with("data/") == of_data);
        let lines: Vec<_> = listed.map(|(path, bytes)| format!("{}  {path}\n", sha256(bytes))).collect();
        files.insert(manifest.to_owned(), lines.concat().into());
    }
    let seq = cluster
        .append_seal_record(&SealFacts { sha256: sha256(&files[bag::TAG_MANIFEST]), ..cluster.sample_seal_facts() });
    let evidence = cluster.prove_record(seq);
    files.insert(bag::TLOG_PROOF.to_owned(), evidence.proof.to_string().into());
    files.insert(bag::PROOF.to_owned(), BagProof { evidence, voter_changes }.to_bytes());
    let around = tempfile::tempdir().unwrap();
    let top = around.path().join("bag");
    for (path, bytes) in files {
        fs::create_dir_all(top.join(&path).parent().unwrap()).unwrap();
        fs::write(top.join(path), bytes).unwrap();
    }
    verify_package(
        &Folder::scan_files(&top).unwrap(),
        ReaderInputs { policy: Some(given), authority: None, signer: None },
        &Reader,
        &|_| {},
    )
}

#[test]
fn what_the_maker_changed_before_the_digest_was_recorded_is_named() {
    let (mut cluster, seal) = testing::cluster_with_proved_seal();
    let given = seal.policy.fingerprint();
    assert_eq!(build_package_list_faulty_paths(&mut cluster, sample_package_files(&seal), Vec::new(), given), [""; 0]);
    for (path, old, new) in [
        (FOOTAGE, "footage", "montage"),
        ("data/originals/b.mp4", "", "never sealed"),
        ("b.mp4", "", "never sealed"),
        ("data/forms/b.mp4", "", "never sealed"),
        ("proofs/originals/b.jpg", "", "never sealed"),
        ("data/Originals/a.mp4", "", "never sealed"),
        (&bag::history_path(ITEM), "\"records\"", "\"records\": [], \"dropped\""),
        ("verify/../../outside", "", "a file of the reader's"),
        (bag::CONTENTS, "court", "press"),
        (bag::CONTENTS, "1717", "1818"),
        (bag::CONTENTS, ": 34", ": 35"),
        (bag::CHECKPOINT, "\n3\n", "\n4\n"),
        (&bag::history_path(ITEM), "BWC-0042", "BWC-0043"),
        (&bag::history_path(ITEM), "\"seq\": 1", "\"seq\": 2"),
        (&bag::receipt_path(ITEM), "BWC-0042", "BWC-0043"),
        (&bag::tlog_proof_path(ITEM), "index 1", "index 2"),
    ] {
        let mut files = sample_package_files(&seal);
        let file = files.entry(path.to_owned()).or_default();
        *file = String::from_utf8_lossy(file).replace(old, new).into();
        assert_eq!(build_package_list_faulty_paths(&mut cluster, files, Vec::new(), given), [path], "{new}");
    }
}

#[test]
fn a_policy_vouches_only_for_those_after_it() {
    let (mut cluster, seal) = testing::cluster_with_proved_seal();
    let (change, later) = testing::record_and_change_voters(&mut cluster, 20);
    assert_eq!(
        build_package_list_faulty_paths(
            &mut cluster,
            sample_package_files(&seal),
            vec![change.clone()],
            seal.policy.fingerprint()
        ),
        [""; 0]
    );
    // For one who knows only the later voters, the earlier ones and their receipt may be the maker's invention.
    assert_eq!(
        build_package_list_faulty_paths(
            &mut cluster,
            sample_package_files(&seal),
            vec![change.clone()],
            later.fingerprint()
        ),
        [bag::POLICY]
    );
    let mut mixed = sample_package_files(&seal);
    mixed.insert(bag::POLICY.to_owned(), later.to_string().into());
    mixed.insert(bag::CHECKPOINT.to_owned(), cluster.prove_record(seal.leaf.seq).proof.checkpoint.to_bytes());
    assert!(
        build_package_list_faulty_paths(&mut cluster, mixed, vec![change], later.fingerprint())
            .contains(&bag::receipt_path(ITEM))
    );
}

#[test]
fn a_witness_does_not_vouch_for_receipts_from_a_fork() {
    let witness = CosignerKey::from_seed("witness.example/court".parse().unwrap(), Zeroizing::new([77; 32])).unwrap();
    let mut seen = Cluster::new();
    let mut fork = Cluster::new();
    seen.outside.push(witness.verifier().clone());
    fork.outside.push(witness.verifier().clone());
    seen.witness = Some(witness);
    let facts = seen.sample_seal_facts();
    let given = seen.policy().fingerprint();
    let honest = seen.append_seal_record(&facts);
    let forged = fork.append_seal_record(&SealFacts { file_name: "montage.mp4".to_owned(), ..facts });
    for (seal, count) in [(seen.prove_record(honest), 1), (fork.prove_record(forged), 0)] {
        assert_eq!(
            build_and_verify_package(&mut seen, sample_package_files(&seal), Vec::new(), given)
                .unwrap()
                .witnesses
                .len(),
            count
        );
    }
}
