//! Small clusters that seal an item, with records of a form of their own: the real one is `custody`'s.

use strongroom_ledger::{
    CosignerKey, KeyName, LogKey, Policy, PolicyFingerprint, SignedCheckpoint, TlogProof, VerifierKey, WitnessQuorum,
    tree,
};
use strongroom_types::{
    ClusterId, DeviceId, ItemDigest, ItemId, NodeId, RecordSeq, Sha256Digest, UnitId, UnixMillis, Unknown,
    rows::MemoryRows,
};
use zeroize::Zeroizing;

use crate::{FactsError, FileDigests, ProvedRecord, RecordParser, SealFacts, UnknownPartsFinder, VoterChangeFacts};

/// The original of the samples.
pub(crate) const FILE: &[u8] = b"footage of an enforcement activity";

/// When every sample was recorded: their records do not say it.
const RECORDED: UnixMillis = UnixMillis(1_767_225_500_000);

#[derive(minicbor::Encode, minicbor::Decode)]
struct SealRecord {
    #[n(0)]
    cluster: ClusterId,
    #[n(1)]
    trial: bool,
    #[n(2)]
    item: ItemId,
    #[n(3)]
    file_name: String,
    #[n(4)]
    size_bytes: u64,
    #[n(5)]
    blake3: ItemDigest,
    #[n(6)]
    sha256: Sha256Digest,
    #[n(7)]
    sealed_at: UnixMillis,
    #[n(8)]
    device: DeviceId,
    #[n(9)]
    unit: UnitId,
    #[n(10)]
    policy: Sha256Digest,
}

#[derive(minicbor::Encode, minicbor::Decode)]
enum TestRecord {
    #[n(0)]
    Seal(#[n(0)] SealRecord),
    #[n(1)]
    VoterChange(#[n(0)] Sha256Digest),
}

/// Reads the records of these samples.
pub(crate) struct Reader;

impl UnknownPartsFinder for Reader {
    fn unknown(&self, _: &[u8]) -> Vec<Unknown> {
        Vec::new()
    }
}

impl RecordParser for Reader {
    fn seal(&self, record: &[u8]) -> Result<SealFacts, FactsError> {
        match decode_test_record(record)? {
            TestRecord::Seal(seal) => Ok(SealFacts {
                cluster: seal.cluster,
                trial: seal.trial,
                item: seal.item,
                file_name: seal.file_name,
                size_bytes: seal.size_bytes,
                blake3: seal.blake3,
                sha256: seal.sha256,
                sealed_at: seal.sealed_at,
                device: seal.device,
                unit: seal.unit,
                activity: None,
                recorded_start: RECORDED,
                recorded_end: RECORDED,
                quarantined: false,
                findings: String::new(),
                device_proof: None,
                derived: None,
                policy: PolicyFingerprint::new(*seal.policy.as_bytes()),
            }),
            TestRecord::VoterChange(_) => Err(FactsError("a voter change is no seal".to_owned())),
        }
    }

    fn voter_change(&self, record: &[u8]) -> Result<VoterChangeFacts, FactsError> {
        match decode_test_record(record)? {
            TestRecord::VoterChange(next) => {
                Ok(VoterChangeFacts { next_policy: PolicyFingerprint::new(*next.as_bytes()) })
            }
            TestRecord::Seal(_) => Err(FactsError("a seal is no voter change".to_owned())),
        }
    }

    fn restored(&self, _: &[u8], _: &Policy) -> Result<bool, FactsError> {
        Ok(false)
    }
}

fn decode_test_record(record: &[u8]) -> Result<TestRecord, FactsError> {
    minicbor::decode(record).map_err(|error| FactsError(error.to_string()))
}

/// One log with its rows, under the voter set of a seed.
pub(crate) struct Cluster {
    pub(crate) id: ClusterId,
    log: LogKey,
    voters: Vec<CosignerKey>,
    /// The witnesses in the policy.
    pub(crate) outside: Vec<VerifierKey>,
    /// The one that cosigns now.
    pub(crate) witness: Option<CosignerKey>,
    rows: MemoryRows,
}

impl Cluster {
    pub(crate) fn new() -> Self {
        let id = ClusterId::new([0xc1; 16]);
        let origin = KeyName::for_cluster("strongroom.example", id).expect("a name");
        Self::with_origin(origin, id)
    }

    pub(crate) fn with_origin(origin: KeyName, id: ClusterId) -> Self {
        let log = LogKey::from_seed(origin, Zeroizing::new([1; 32])).expect("a key");
        let mut cluster =
            Self { id, log, voters: Vec::new(), outside: Vec::new(), witness: None, rows: MemoryRows::default() };
        cluster.replace_voter_keys(10);
        cluster
    }

    /// Three voters with keys of seeds from `first_seed` on.
    pub(crate) fn replace_voter_keys(&mut self, first_seed: u8) {
        let voter = |n: u8| {
            let name = self.log.verifier().name().for_voter(NodeId(n.into())).expect("a name");
            CosignerKey::from_seed(name, Zeroizing::new([first_seed + n; 32])).expect("a key")
        };
        self.voters = (1..=3).map(voter).collect();
    }

    pub(crate) fn policy(&self) -> Policy {
        let voters = self.voters.iter().map(|voter| voter.verifier().clone()).collect();
        Policy::new(self.log.verifier().clone(), voters, self.outside.clone(), WitnessQuorum::Optional)
            .expect("a policy")
    }

    /// The facts in the record of a seal of [`FILE`].
    pub(crate) fn sample_seal_facts(&self) -> SealFacts {
        let FileDigests { size_bytes, blake3, sha256 } = FileDigests::from_reader(&mut { FILE }).expect("reads");
        SealFacts {
            cluster: self.id,
            trial: false,
            item: ItemId::new([0x17; 16]),
            file_name: "执法 \"001\".mp4".to_owned(),
            size_bytes,
            blake3,
            sha256,
            sealed_at: UnixMillis(1_767_225_600_123),
            device: "BWC-0042".parse().expect("a name"),
            unit: "城管执法大队 一中队".parse().expect("a name"),
            activity: None,
            recorded_start: RECORDED,
            recorded_end: RECORDED,
            quarantined: false,
            findings: String::new(),
            device_proof: None,
            derived: None,
            policy: self.policy().fingerprint(),
        }
    }

    /// Appends the record of a seal.
    pub(crate) fn append_seal_record(&mut self, facts: &SealFacts) -> RecordSeq {
        self.append_record(&TestRecord::Seal(SealRecord {
            cluster: facts.cluster,
            trial: facts.trial,
            item: facts.item,
            file_name: facts.file_name.clone(),
            size_bytes: facts.size_bytes,
            blake3: facts.blake3,
            sha256: facts.sha256,
            sealed_at: facts.sealed_at,
            device: facts.device.clone(),
            unit: facts.unit.clone(),
            policy: Sha256Digest::new(*facts.policy.as_bytes()),
        }))
    }

    /// Appends the record of a change to `next`.
    pub(crate) fn record_voter_change(&mut self, next: &Policy) -> RecordSeq {
        self.append_record(&TestRecord::VoterChange(Sha256Digest::new(*next.fingerprint().as_bytes())))
    }

    /// Everything that proves record `seq` now, under the voters of now.
    pub(crate) fn prove_record(&self, seq: RecordSeq) -> ProvedRecord {
        let stored = tree::read_verified_record(&self.rows, seq).expect("reads").expect("is there");
        let leaf = tree::find_leaf(&self.rows, seq).expect("reads").expect("is there");
        let size = tree::size(&self.rows).expect("reads");
        let inclusion = tree::inclusion_proof(&self.rows, seq, size).expect("proves");
        let proof = TlogProof { extra: None, inclusion, checkpoint: self.cosigned_checkpoint() };
        ProvedRecord { record: stored.record, salt: stored.salt, leaf, proof, policy: self.policy() }
    }

    fn cosigned_checkpoint(&self) -> SignedCheckpoint {
        let signed = self.log.sign(tree::head(&self.rows).expect("reads")).expect("signs");
        self.voters.iter().take(2).chain(&self.witness).fold(signed, |signed, voter| {
            let line = voter.cosign(signed.checkpoint(), UnixMillis(1_767_225_601_000)).expect("cosigns");
            signed.with_cosignature(line).expect("joins")
        })
    }

    fn append_record(&mut self, record: &TestRecord) -> RecordSeq {
        let bytes = minicbor::to_vec(record).expect("encodes");
        tree::append_record(&mut self.rows, UnixMillis(1_767_225_600_000), &[5; 32], bytes).expect("appends").seq
    }
}

/// A cluster that has sealed [`FILE`] among two other records, and the evidence.
pub(crate) fn cluster_with_proved_seal() -> (Cluster, ProvedRecord) {
    let mut cluster = Cluster::new();
    let facts = cluster.sample_seal_facts();
    cluster.append_seal_record(&SealFacts { item: ItemId::new([1; 16]), ..facts.clone() });
    let seq = cluster.append_seal_record(&facts);
    cluster.append_seal_record(&SealFacts { item: ItemId::new([2; 16]), ..facts });
    let evidence = cluster.prove_record(seq);
    (cluster, evidence)
}

/// A receipt issued after the voters changed twice, with the policies in order.
pub(crate) fn seal_with_two_voter_changes() -> (ProvedRecord, Vec<ProvedRecord>, [Policy; 3]) {
    let (mut cluster, _) = cluster_with_proved_seal();
    let first = cluster.policy();
    let (first_change, second) = record_and_change_voters(&mut cluster, 20);
    let (second_change, third) = record_and_change_voters(&mut cluster, 30);
    (cluster.prove_record(RecordSeq(1)), vec![first_change, second_change], [first, second, third])
}

/// Records a change of the voters under the old ones, then changes them.
pub(crate) fn record_and_change_voters(cluster: &mut Cluster, first_seed: u8) -> (ProvedRecord, Policy) {
    let mut after = Cluster::with_origin(cluster.policy().origin().clone(), cluster.id);
    after.replace_voter_keys(first_seed);
    let next = after.policy();
    let seq = cluster.record_voter_change(&next);
    let evidence = cluster.prove_record(seq);
    cluster.replace_voter_keys(first_seed);
    (evidence, next)
}

/// Hands `check` the bytes with each single bit flipped in turn, and fails where it does not answer true.
pub(crate) fn assert_for_every_bit_flip(bytes: &[u8], check: impl Fn(&[u8]) -> bool) {
    (0..8).for_each(|bit| assert_for_chosen_bit_flips(bytes, |_| bit, &check));
}

/// The same with one bit of each byte, another in the next.
pub(crate) fn assert_for_one_flip_per_byte(bytes: &[u8], check: impl Fn(&[u8]) -> bool) {
    assert_for_chosen_bit_flips(bytes, |at| at % 8, &check);
}

fn assert_for_chosen_bit_flips(bytes: &[u8], bit_of: impl Fn(usize) -> usize, check: &impl Fn(&[u8]) -> bool) {
    let mut damaged = bytes.to_vec();
    for at in 0..bytes.len() {
        let bit = bit_of(at);
        damaged[at] ^= 1 << bit;
        assert!(check(&damaged), "bit {bit} of byte {at} ({:?}) could be flipped", char::from(bytes[at]));
        damaged[at] ^= 1 << bit;
    }
}
