//! Permits and certificates 销毁许可 / 销毁证明, from the rows of one replica.
//!
//! A permit built here has no effect until a disk has verified it, against the voters that the disk has pinned and the
//! newest checkpoint that it has verified (`shardstore::ErasePermit`).

use std::str::FromStr;

use strongroom_custody::{
    Fact, Record,
    disposal::{
        self as batches, BatchItemRow, BatchState, ItemFate,
        erasure::{
            self, AttestKeys, EraseOrderRow, ErasureSite, NoteErasure, SiteErasureRow, SiteErasureState,
            attestation::{AwaitedSites, JointAttestationSummary},
            closing, joint,
        },
    },
};
use strongroom_ledger::{TreeHead, tree};
use strongroom_machine::{
    error::{broken, refusal_of},
    machine::{CHECKPOINT, CheckpointRow},
};
use strongroom_package::{
    FactsError, RecordReader,
    certificate::{
        ArchiveKeysState, CertifiedDisposal, CertifiedItem, ClosedMedium, DiskAndReplicaAttestation, DisposalExecution,
        DisposalFacts, DisposalStep, ErasureParticipants, ErasureStep, HolderCopiesState, LeftBehind, SignedStatement,
    },
};
use strongroom_profile::act::Act;
use strongroom_shardstore::{CheckpointProof, PermitProof};
use strongroom_types::{
    BatchId, ClusterId, DiskId, ItemId, Message, NodeId, Reason, RecordSeq, Refusal, Rule, TreeHash, msg, rows::Rows,
};

use crate::receipt::{CustodyRecordParser, done, evidence, missing, prove};

/// The proof of an erase order for a disk that has verified `newest`. None while no cosigned checkpoint covers the
/// order, or while this replica's newest checkpoint is older than the disk's.
pub fn permit_proof(
    rows: &dyn Rows,
    seq: RecordSeq,
    order: &EraseOrderRow,
    newest: TreeHead,
) -> Result<Option<PermitProof>, Refusal> {
    let checkpoint = CHECKPOINT.read(rows, &()).map_err(broken)?;
    let Some(checkpoint) = checkpoint.filter(|row| row.size > seq.0 && row.size >= newest.size) else {
        return Ok(None);
    };
    let evidence = evidence(rows, seq, checkpoint.size, &checkpoint.note)?;
    let consistency = tree::consistency_proof(rows, newest.size, checkpoint.size).map_err(broken)?;
    Ok(Some(PermitProof {
        kind: order.kind(),
        list: order.list.clone(),
        record: evidence.record,
        salt: evidence.salt,
        leaf: evidence.leaf,
        proof: evidence.proof,
        consistency,
    }))
}

/// This replica's newest checkpoint, with a consistency proof from the disk's `newest`. None unless it is newer.
pub fn checkpoint_proof(rows: &dyn Rows, newest: TreeHead) -> Result<Option<CheckpointProof>, Refusal> {
    let checkpoint = CHECKPOINT.read(rows, &()).map_err(broken)?;
    let Some(checkpoint) = checkpoint.filter(|row| row.size > newest.size) else { return Ok(None) };
    let consistency = tree::consistency_proof(rows, newest.size, checkpoint.size).map_err(broken)?;
    Ok(Some(CheckpointProof { note: checkpoint.note.to_vec(), consistency }))
}

/// The certificate of a closed batch, verified before it is returned. Refused until its last record is cosigned.
/// `under` one checkpoint, its bytes are always the same; without one, it takes the newest.
pub fn certificate(rows: &dyn Rows, id: BatchId, under: Option<CheckpointRow>) -> Result<Vec<u8>, Refusal> {
    let row = batches::read(rows, id).map_err(refusal_of)?;
    let (BatchState::Closed, Some(execution)) = (&row.state, &row.execution) else {
        return Err(Refusal::new(
            Reason::DisposalIncomplete,
            Rule::C4,
            msg!("disposal-certificate-not-ready", batch = id, state = Message::term(row.state.name())),
            msg!("hint-supervisors-sign-disposal"),
        ));
    };
    let mut seqs = vec![row.seq, execution.step.seq];
    seqs.extend(row.approvals.iter().chain(&execution.signatures).map(|step| step.seq));
    seqs.extend(&execution.replaced);
    seqs.extend(parts(rows, id)?);
    let items = batches::items(rows, id).map_err(broken)?;
    let certified = |(item, row): (ItemId, BatchItemRow)| CertifiedItem {
        item,
        disposed: row.fate == ItemFate::Disposed,
        basis: row.basis,
    };
    let about = CertifiedDisposal { batch: id, items: items.into_iter().map(certified).collect() };
    prove(rows, about, seqs, under, msg!("disposal-batch-closed", batch = id))
}

/// The records that close each disk's and replica's part in a batch. A joint attestation has none of its own.
pub(crate) fn parts(rows: &dyn Rows, id: BatchId) -> Result<Vec<RecordSeq>, Refusal> {
    let joint = joint::of(rows, id).map_err(broken)?;
    let parts = erasure::all_parts(rows, joint.map_or(id, |joint| joint.number)).map_err(broken)?;
    let record = |(_, part): (ErasureSite, SiteErasureRow)| match part.state {
        SiteErasureState::Pending => None,
        SiteErasureState::Erased { seq, .. } | SiteErasureState::KeysGone { seq, .. } => joint.is_none().then_some(seq),
        SiteErasureState::Lost { seq } => Some(seq),
    };
    Ok(parts.into_iter().filter_map(record).collect())
}

impl RecordReader<CertifiedDisposal> for CustodyRecordParser {
    fn facts(&self, about: &CertifiedDisposal, record: &[u8]) -> Result<DisposalFacts, FactsError> {
        let record = done(record)?;
        let batch = named(&record, Fact::Batch)?;
        let step = match record.act {
            Act::DisposalPropose => {
                let items = about.items.iter().map(|item| (item.item, item.basis.clone()));
                if record.bytes(Fact::BasisList) != Some(batches::basis_digest(items).as_slice()) {
                    return Err(FactsError("the items and their basis are not those that were proposed".to_owned()));
                }
                DisposalStep::Proposed
            }
            Act::DisposalApprove => {
                DisposalStep::Approved { role: record.text(Fact::Role).ok_or_else(|| missing("a role"))?.to_owned() }
            }
            Act::DisposalExecute => {
                let root = record.bytes(Fact::EraseRoot).and_then(|root| TreeHash::try_from(root).ok());
                DisposalStep::Executed(DisposalExecution {
                    root: root.ok_or_else(|| missing("a root"))?,
                    count: record.number(Fact::EraseCount).ok_or_else(|| missing("a count"))?,
                    parts: parts_of(&record)?,
                    backups: record.text(Fact::Backups).map(str::to_owned),
                })
            }
            _ => DisposalStep::Erasure(erasure_step(&record, batch)?),
        };
        Ok(DisposalFacts { batch, by: record.stamp.principal, at: record.wall, step })
    }
}

/// The batch or removal that a record names. The record of a lost disk or replica names none, because it can be about
/// many.
pub(crate) fn named<T: FromStr>(record: &Record, fact: Fact) -> Result<Option<T>, FactsError> {
    match record.text(fact).and_then(|id| id.parse().ok()) {
        None if record.act != Act::DisposalCloseLost => Err(missing(fact.name())),
        id => Ok(id),
    }
}

/// The supervisors, disks and replicas that have a part in an execution.
pub(crate) fn parts_of(record: &Record) -> Result<ErasureParticipants, FactsError> {
    let number = |fact: Fact| record.number(fact).ok_or_else(|| missing(fact.name()));
    let cluster = record.bytes(Fact::Cluster).and_then(|id| ClusterId::try_from(id).ok());
    let scope = AwaitedSites::of(record).map_err(|error| FactsError(error.to_string()))?;
    let (disks, replicas) = match scope {
        AwaitedSites::Everybody | AwaitedSites::Placed => (number(Fact::DiskCount)?, number(Fact::ReplicaCount)?),
        AwaitedSites::Joint(counts) => (counts.disks, counts.replicas),
    };
    Ok(ErasureParticipants {
        cluster: cluster.ok_or_else(|| missing("a cluster"))?,
        supervisors: record.text(Fact::Supervisors).ok_or_else(|| missing("supervisors"))?.to_owned(),
        disks,
        replicas,
        covers_removed: erasure::attestation::covers_removed_media(record),
        placed_only: scope != AwaitedSites::Everybody,
        left: left_behind(record.text(Fact::Form).unwrap_or_default()),
    })
}

/// From the lines that `custody::disposal::staying` writes.
fn left_behind(form: &str) -> LeftBehind {
    let has = |wanted: &str| form.lines().any(|line| line == wanted);
    let staying = form.lines().filter_map(|line| {
        let (item, reason) = line.strip_prefix("stays.")?.split_once('=')?;
        Some((item.parse().ok()?, reason.to_owned()))
    });
    LeftBehind {
        staying: staying.collect(),
        is_cut: has("stays.more=yes"),
        lists_incomplete: has("indexes=incomplete"),
    }
}

/// Parses the record of a disk's, replica's or supervisor's step. `batch` may also be the number of a removal.
pub(crate) fn erasure_step(record: &Record, batch: Option<BatchId>) -> Result<ErasureStep, FactsError> {
    let disk = || record.bytes(Fact::Disk).and_then(|disk| DiskId::try_from(disk).ok());
    let node = || record.text(Fact::Node).and_then(|node| node.parse::<NodeId>().ok());
    let is_closed = || Ok(record.text(Fact::State).ok_or_else(|| missing("a state"))? == "closed");
    Ok(match record.act {
        Act::DisposalErase => {
            let disk = disk().ok_or_else(|| missing("a disk"))?;
            let order = RecordSeq(record.number(Fact::Order).ok_or_else(|| missing("an order"))?);
            ErasureStep::Erased { disk, order, signed: signed_receipt(record, disk, order)? }
        }
        Act::DisposalAttest => {
            let node = node().ok_or_else(|| missing("a node"))?;
            ErasureStep::KeysGone { node, signed: signed_word(record, batch.unwrap_or_default(), node)? }
        }
        Act::DisposalCloseLost if is_closed()? => {
            let (node, fate) = (closing::node_in(record), closing::fate_in(record));
            let decided_by = record.text(Fact::DecidedBy).map(str::to_owned);
            ErasureStep::Lost(ClosedMedium { disk: disk(), node, fate, decided_by })
        }
        Act::DisposalSign => {
            let [erased, holding, behind] = [Fact::ArchivesErased, Fact::ArchivesHolding, Fact::ArchivesBehind]
                .map(|fact| record.text(fact).map(str::to_owned));
            let archives = ArchiveKeysState { erased, holding, behind };
            let facts = [Fact::HoldersErased, Fact::HoldersPending, Fact::HoldersClosed];
            let [erased, pending, closed] = facts.map(|fact| record.text(fact).map(str::to_owned));
            let joint = joint_attestation(record, batch.unwrap_or_default())?;
            ErasureStep::Signed {
                closed: is_closed()?,
                archives,
                holders: HolderCopiesState { erased, pending, closed },
                joint,
            }
        }
        // Only the record of the second approval names both people.
        Act::DisposalReplace if record.text(Fact::DecidedBy).is_some() => {
            let named = |fact: Fact| record.text(fact).map(str::to_owned).ok_or_else(|| missing(fact.name()));
            ErasureStep::Replaced { person: named(Fact::Before)?, successor: named(Fact::After)? }
        }
        other => return Err(FactsError(format!("the record is of {}, no step of this", other.name()))),
    })
}

fn joint_attestation(record: &Record, batch: BatchId) -> Result<Option<DiskAndReplicaAttestation>, FactsError> {
    let Some(summary) = JointAttestationSummary::of(record).map_err(|error| FactsError(error.to_string()))? else {
        return Ok(None);
    };
    let cluster = record.bytes(Fact::Cluster).and_then(|id| ClusterId::try_from(id).ok());
    let cluster = cluster.ok_or_else(|| missing("a cluster"))?;
    let number = record.text(Fact::Series).and_then(|series| series.parse().ok()).unwrap_or(batch);
    let signed = summary.attestations.iter().map(|(keeper, said)| SignedStatement {
        message: said.message(*keeper, cluster, (number, summary.through)),
        signature: said.signature.to_vec(),
        vkey: said.vkey.clone(),
    });
    let count = |count: u64| u32::try_from(count).map(|count| count as usize).map_err(|_| missing("a count"));
    Ok(Some(DiskAndReplicaAttestation {
        through: summary.through,
        disks: count(summary.attested.disks)?,
        replicas: count(summary.attested.replicas)?,
        lost: count(summary.lost)?,
        elsewhere: summary.elsewhere,
        signed: signed.collect(),
    }))
}

fn signed_receipt(record: &Record, disk: DiskId, order: RecordSeq) -> Result<SignedStatement, FactsError> {
    let note = NoteErasure {
        disk,
        order,
        shards: record.number(Fact::Shards).unwrap_or_default(),
        payload_bytes: record.number(Fact::PayloadBytes).unwrap_or_default(),
        signature: Vec::new().into(),
        vkey: String::new(),
    };
    signed(record, |cluster, node| erasure::receipt_message(cluster, node, &note))
}

fn signed_word(record: &Record, batch: BatchId, node: NodeId) -> Result<SignedStatement, FactsError> {
    let word = AttestKeys {
        batch,
        purged_to: record.number(Fact::LogIndex).unwrap_or_default(),
        signature: Vec::new().into(),
        vkey: String::new(),
    };
    signed(record, |cluster, _| erasure::keys_message(cluster, node, &word))
}

/// Rebuilds the statement that a node signed, from the cluster and node that the record names.
pub(crate) fn signed(
    record: &Record,
    message: impl Fn(ClusterId, NodeId) -> Vec<u8>,
) -> Result<SignedStatement, FactsError> {
    let node = record.text(Fact::Node).and_then(|node| node.parse::<NodeId>().ok());
    let cluster = record.bytes(Fact::Cluster).and_then(|id| ClusterId::try_from(id).ok());
    let (Some(node), Some(cluster), Some(signature), Some(vkey)) =
        (node, cluster, record.bytes(Fact::Signature), record.text(Fact::SignerKey))
    else {
        return Err(FactsError("the record holds no statement that a node signed".to_owned()));
    };
    Ok(SignedStatement { message: message(cluster, node), signature: signature.to_vec(), vkey: vkey.to_owned() })
}

#[cfg(test)]
mod tests {
    use strongroom_types::ItemId;

    use super::{LeftBehind, left_behind};

    #[test]
    fn a_certificate_has_what_its_record_says_was_left_behind() {
        let item = ItemId::new([7; 16]);
        let left = left_behind(&format!("indexes=incomplete\nstays.{item}=HOLD_ACTIVE\nstays.more=yes"));
        assert_eq!(
            left,
            LeftBehind { staying: vec![(item, "HOLD_ACTIVE".to_owned())], is_cut: true, lists_incomplete: true }
        );
        assert_eq!(left_behind(""), LeftBehind::default());
    }
}
