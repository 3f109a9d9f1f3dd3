//! Writes and reads what records say of an erasure's scope and of its joint attestation.
//!
//! Both are lines of the fact `form`, which the verifiers of 0.2.0 pass over. `docs/formats.md` lists the lines.

use std::{collections::BTreeMap, str::FromStr};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use minicbor::bytes::ByteVec;
use strongroom_types::{BatchId, ClusterId, NodeId, RecordSeq, rows::encode};

use super::{
    ErasureSite,
    row::{AttestKeys, NoteErasure},
};
use crate::base::record::{Fact, Facts, Record};

const PREFIX: &str = "erasure.";

/// A number of disks and of replicas.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SiteCounts {
    pub disks: u64,
    pub replicas: u64,
}

/// Whom an execution waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AwaitedSites {
    /// Every disk and replica of the cluster, each with a record of its own.
    Everybody,
    /// The disks on which the items were placed, and the replicas, each with a record of its own.
    Placed,
    /// The same, in one joint attestation.
    Joint(SiteCounts),
}

/// What the first supervisor's record says of the disks and replicas that attested jointly.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JointAttestationSummary {
    /// The disks have followed all orders up to this one.
    pub through: RecordSeq,
    pub attested: SiteCounts,
    /// Disks and replicas that were closed as lost.
    pub lost: u64,
    /// The batch of the same series whose record holds the attestations, unless this one does.
    pub elsewhere: Option<BatchId>,
    pub attestations: BTreeMap<ErasureSite, Attestation>,
}

/// What a node signed for a disk or for its replica.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct Attestation {
    #[n(0)]
    pub node: NodeId,
    /// A disk's erased shards, or the log index up to which a replica has purged.
    #[n(1)]
    pub count: u64,
    /// 0 for a replica.
    #[n(2)]
    pub payload_bytes: u64,
    #[n(3)]
    pub signature: ByteVec,
    #[n(4)]
    pub vkey: String,
}

/// A record's lines about an erasure are incomplete, or do not parse.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the record's line erasure.{0} is missing or malformed")]
pub struct BadLine(String);

impl AwaitedSites {
    /// Reads the record of an execution.
    pub fn from_record(record: &Record) -> Result<Self, BadLine> {
        let lines = Lines::from_record(record);
        match lines.0.get("scope").copied() {
            None => Ok(Self::Everybody),
            Some("placed") => Ok(Self::Placed),
            Some("joint") => lines.parse_site_counts().map(Self::Joint),
            Some(_) => Err(BadLine("scope".to_owned())),
        }
    }

    pub(super) fn add_to_facts(self, facts: &mut Facts) {
        match self {
            Self::Everybody => {}
            Self::Placed => append_lines_to_form_fact(facts, &["scope=placed".to_owned()]),
            Self::Joint(SiteCounts { disks, replicas }) => {
                append_lines_to_form_fact(
                    facts,
                    &["scope=joint".to_owned(), format!("disks={disks}"), format!("replicas={replicas}")],
                );
            }
        }
    }
}

/// Whether an execution's record says that it waits for the disks and replicas that had left the cluster too.
#[must_use]
pub fn awaits_removed_media(record: &Record) -> bool {
    Lines::from_record(record).0.get("removed").copied() == Some("awaited")
}

pub(super) fn add_removed_media_fact(facts: &mut Facts) {
    append_lines_to_form_fact(facts, &["removed=awaited".to_owned()]);
}

impl JointAttestationSummary {
    /// Reads the record of a supervisor's signature; none if it says nothing of a joint attestation.
    pub fn from_record(record: &Record) -> Result<Option<Self>, BadLine> {
        let lines = Lines::from_record(record);
        if lines.0.is_empty() {
            return Ok(None);
        }
        let mut attestations = BTreeMap::new();
        for (name, value) in &lines.0 {
            let keeper = match name.split_once('.') {
                Some(("disk", disk)) => disk.parse().ok().map(ErasureSite::Disk),
                Some(("replica", node)) => node.parse().ok().map(ErasureSite::Replica),
                Some(_) | None => continue,
            };
            let (keeper, said) =
                keeper.zip(lines.parse_attestation(value)).ok_or_else(|| BadLine((*name).to_owned()))?;
            attestations.insert(keeper, said);
        }
        let summary = Self {
            through: RecordSeq(lines.parse_value("through")?),
            attested: lines.parse_site_counts()?,
            lost: lines.parse_value("lost")?,
            elsewhere: lines.0.contains_key("attested_in").then(|| lines.parse_value("attested_in")).transpose()?,
            attestations,
        };
        if summary.elsewhere.is_none() && SiteCounts::from_attestations(&summary.attestations) != summary.attested {
            return Err(BadLine("disks".to_owned()));
        }
        Ok(Some(summary))
    }

    pub(super) fn add_to_facts(&self, facts: &mut Facts) {
        let mut lines = vec![
            format!("through={}", self.through.0),
            format!("disks={}", self.attested.disks),
            format!("replicas={}", self.attested.replicas),
            format!("lost={}", self.lost),
        ];
        lines.extend(self.elsewhere.map(|batch| format!("attested_in={batch}")));
        let mut keys = BTreeMap::new();
        for (keeper, Attestation { node, count, payload_bytes, signature, vkey }) in &self.attestations {
            let next = keys.len();
            let key = *keys.entry(vkey).or_insert_with(|| {
                lines.push(format!("key.{next}={vkey}"));
                next
            });
            let name = match keeper {
                ErasureSite::Disk(disk) => format!("disk.{disk}"),
                ErasureSite::Replica(node) => format!("replica.{node}"),
            };
            lines
                .push(format!("{name}={node} {count} {payload_bytes} {key} {}", STANDARD.encode(signature.as_slice())));
        }
        append_lines_to_form_fact(facts, &lines);
    }
}

impl Attestation {
    /// The bytes that its node signed. `batch` is the number of the series, or else of the batch or removal.
    #[must_use]
    pub fn signed_bytes(
        &self,
        keeper: ErasureSite,
        cluster: ClusterId,
        (batch, order): (BatchId, RecordSeq),
    ) -> Vec<u8> {
        let Self { node, count, payload_bytes, signature, vkey } = self.clone();
        match keeper {
            ErasureSite::Disk(disk) => disk_receipt_bytes_to_sign(
                cluster,
                node,
                &NoteErasure { disk, order, shards: count, payload_bytes, signature, vkey },
            ),
            ErasureSite::Replica(node) => {
                key_attestation_bytes_to_sign(cluster, node, &AttestKeys { batch, purged_to: count, signature, vkey })
            }
        }
    }
}

impl SiteCounts {
    pub(super) fn from_attestations(attestations: &BTreeMap<ErasureSite, Attestation>) -> Self {
        let disks = attestations.keys().filter(|keeper| matches!(keeper, ErasureSite::Disk(_))).count() as u64;
        Self { disks, replicas: attestations.len() as u64 - disks }
    }
}

/// Appends lines to those that the fact has.
fn append_lines_to_form_fact(facts: &mut Facts, lines: &[String]) {
    let earlier = facts.get(&Fact::Form).map(ToString::to_string);
    let all: Vec<_> = earlier.into_iter().chain(lines.iter().map(|line| format!("{PREFIX}{line}"))).collect();
    facts.insert(Fact::Form, all.join("\n").into());
}

/// A record's lines about an erasure, by their names without the prefix.
struct Lines<'a>(BTreeMap<&'a str, &'a str>);

impl<'a> Lines<'a> {
    fn from_record(record: &'a Record) -> Self {
        let lines = record.fact_as_text(Fact::Form).unwrap_or_default().lines();
        Self(lines.filter_map(|line| line.strip_prefix(PREFIX)?.split_once('=')).collect())
    }

    fn parse_value<T: FromStr>(&self, name: &str) -> Result<T, BadLine> {
        self.0.get(name).and_then(|value| value.parse().ok()).ok_or_else(|| BadLine(name.to_owned()))
    }

    fn parse_site_counts(&self) -> Result<SiteCounts, BadLine> {
        Ok(SiteCounts { disks: self.parse_value("disks")?, replicas: self.parse_value("replicas")? })
    }

    fn parse_attestation(&self, value: &str) -> Option<Attestation> {
        let [node, count, payload_bytes, key, signature] = value.split(' ').collect::<Vec<_>>()[..] else {
            return None;
        };
        Some(Attestation {
            node: node.parse().ok()?,
            count: count.parse().ok()?,
            payload_bytes: payload_bytes.parse().ok()?,
            signature: STANDARD.decode(signature).ok()?.into(),
            vkey: self.parse_value(&format!("key.{key}")).ok()?,
        })
    }
}

/// Begins the text that a node signs for an erasure, so that the signature fits nothing else.
const RECEIPT_DOMAIN: &[u8] = b"strongroom erasure receipt v1\n";

/// Begins the text that a node signs for keys that are gone.
const KEYS_DOMAIN: &[u8] = b"strongroom keys gone v1\n";

/// The bytes that a node signs when a disk of it has erased.
#[must_use]
pub fn disk_receipt_bytes_to_sign(cluster: ClusterId, node: NodeId, note: &NoteErasure) -> Vec<u8> {
    [RECEIPT_DOMAIN, &encode(&(cluster, node, note.disk, note.order, note.shards, note.payload_bytes))].concat()
}

/// The bytes that a node signs when its replica holds no key of a batch any more.
#[must_use]
pub fn key_attestation_bytes_to_sign(cluster: ClusterId, node: NodeId, word: &AttestKeys) -> Vec<u8> {
    [KEYS_DOMAIN, &encode(&(cluster, node, word.batch, word.purged_to))].concat()
}
