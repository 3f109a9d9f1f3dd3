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
    error::{internal_refusal, refusal_from_stop},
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

use crate::receipt::{
    CustodyRecordParser, build_records_proof, decode_accepted_record, missing_fact_error, proved_record,
};

/// The proof of an erase order for a disk that has verified `newest`. None while no cosigned checkpoint covers the
/// order, or while this replica's newest checkpoint is older than the disk's.
pub fn erase_order_proof(
    rows: &dyn Rows,
    seq: RecordSeq,
    order: &EraseOrderRow,
    newest: TreeHead,
) -> Result<Option<PermitProof>, Refusal> {
    let checkpoint = CHECKPOINT.read(rows, &()).map_err(internal_refusal)?;
    let Some(checkpoint) = checkpoint.filter(|row| row.size > seq.0 && row.size >= newest.size) else {
        return Ok(None);
    };
    let evidence = proved_record(rows, seq, checkpoint.size, &checkpoint.note)?;
    let consistency = tree::consistency_proof(rows, newest.size, checkpoint.size).map_err(internal_refusal)?;
    Ok(Some(PermitProof {
        kind: order.permit_kind(),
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
    let checkpoint = CHECKPOINT.read(rows, &()).map_err(internal_refusal)?;
    let Some(checkpoint) = checkpoint.filter(|row| row.size > newest.size) else { return Ok(None) };
    let consistency = tree::consistency_proof(rows, newest.size, checkpoint.size).map_err(internal_refusal)?;
    Ok(Some(CheckpointProof { note: checkpoint.note.to_vec(), consistency }))
}

/// The certificate of a closed batch, verified before it is returned. Refused until its last record is cosigned.
/// `under` one checkpoint, its bytes are always the same; without one, it takes the newest.
pub fn build_certificate(rows: &dyn Rows, id: BatchId, under: Option<CheckpointRow>) -> Result<Vec<u8>, Refusal> {
    let row = batches::read_batch(rows, id).map_err(refusal_from_stop)?;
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
    seqs.extend(disk_and_replica_closing_seqs(rows, id)?);
    let items = batches::batch_items(rows, id).map_err(internal_refusal)?;
    let certified = |(item, row): (ItemId, BatchItemRow)| CertifiedItem {
        item,
        disposed: row.fate == ItemFate::Disposed,
        basis: row.basis,
    };
    let about = CertifiedDisposal { batch: id, items: items.into_iter().map(certified).collect() };
    build_records_proof(rows, about, seqs, under, msg!("disposal-batch-closed", batch = id))
}

/// The records that close each disk's and replica's part in a batch. A joint attestation has none of its own.
pub(crate) fn disk_and_replica_closing_seqs(rows: &dyn Rows, id: BatchId) -> Result<Vec<RecordSeq>, Refusal> {
    let joint = joint::find_covering_erasure(rows, id).map_err(internal_refusal)?;
    let parts = erasure::read_all_site_rows(rows, joint.map_or(id, |joint| joint.number)).map_err(internal_refusal)?;
    let record = |(_, part): (ErasureSite, SiteErasureRow)| match part.state {
        SiteErasureState::Pending => None,
        SiteErasureState::Erased { seq, .. } | SiteErasureState::KeysGone { seq, .. } => joint.is_none().then_some(seq),
        SiteErasureState::Lost { seq } => Some(seq),
    };
    Ok(parts.into_iter().filter_map(record).collect())
}

impl RecordReader<CertifiedDisposal> for CustodyRecordParser {
    fn facts(&self, about: &CertifiedDisposal, record: &[u8]) -> Result<DisposalFacts, FactsError> {
        let record = decode_accepted_record(record)?;
        let batch = parse_batch_or_removal_id(&record, Fact::Batch)?;
        let step = match record.act {
            Act::DisposalPropose => {
                let items = about.items.iter().map(|item| (item.item, item.basis.clone()));
                if record.fact_as_bytes(Fact::BasisList) != Some(batches::digest_of_item_bases(items).as_slice()) {
                    return Err(FactsError("the items and their basis are not those that were proposed".to_owned()));
                }
                DisposalStep::Proposed
            }
            Act::DisposalApprove => DisposalStep::Approved {
                role: record.fact_as_text(Fact::Role).ok_or_else(|| missing_fact_error("a role"))?.to_owned(),
            },
            Act::DisposalExecute => {
                let root = record.fact_as_bytes(Fact::EraseRoot).and_then(|root| TreeHash::try_from(root).ok());
                DisposalStep::Executed(DisposalExecution {
                    root: root.ok_or_else(|| missing_fact_error("a root"))?,
                    count: record.fact_as_number(Fact::EraseCount).ok_or_else(|| missing_fact_error("a count"))?,
                    parts: parse_erasure_participants(&record)?,
                    backups: record.fact_as_text(Fact::Backups).map(str::to_owned),
                })
            }
            _ => DisposalStep::Erasure(parse_erasure_step(&record, batch)?),
        };
        Ok(DisposalFacts { batch, by: record.stamp.principal, at: record.wall, step })
    }
}

/// The batch or removal that a record names. The record of a lost disk or replica names none, because it can be about
/// many.
pub(crate) fn parse_batch_or_removal_id<T: FromStr>(record: &Record, fact: Fact) -> Result<Option<T>, FactsError> {
    match record.fact_as_text(fact).and_then(|id| id.parse().ok()) {
        None if record.act != Act::DisposalCloseLost => Err(missing_fact_error(fact.name())),
        id => Ok(id),
    }
}

/// The supervisors, disks and replicas that have a part in an execution.
pub(crate) fn parse_erasure_participants(record: &Record) -> Result<ErasureParticipants, FactsError> {
    let number = |fact: Fact| record.fact_as_number(fact).ok_or_else(|| missing_fact_error(fact.name()));
    let cluster = record.fact_as_bytes(Fact::Cluster).and_then(|id| ClusterId::try_from(id).ok());
    let scope = AwaitedSites::from_record(record).map_err(|error| FactsError(error.to_string()))?;
    let (disks, replicas) = match scope {
        AwaitedSites::Everybody | AwaitedSites::Placed => (number(Fact::DiskCount)?, number(Fact::ReplicaCount)?),
        AwaitedSites::Joint(counts) => (counts.disks, counts.replicas),
    };
    Ok(ErasureParticipants {
        cluster: cluster.ok_or_else(|| missing_fact_error("a cluster"))?,
        supervisors: record
            .fact_as_text(Fact::Supervisors)
            .ok_or_else(|| missing_fact_error("supervisors"))?
            .to_owned(),
        disks,
        replicas,
        covers_removed: erasure::attestation::awaits_removed_media(record),
        placed_only: scope != AwaitedSites::Everybody,
        left: parse_left_behind(record.fact_as_text(Fact::Form).unwrap_or_default()),
    })
}

/// From the lines that `custody::disposal::staying` writes.
fn parse_left_behind(form: &str) -> LeftBehind {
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
pub(crate) fn parse_erasure_step(record: &Record, batch: Option<BatchId>) -> Result<ErasureStep, FactsError> {
    let disk = || record.fact_as_bytes(Fact::Disk).and_then(|disk| DiskId::try_from(disk).ok());
    let node = || record.fact_as_text(Fact::Node).and_then(|node| node.parse::<NodeId>().ok());
    let is_closed = || Ok(record.fact_as_text(Fact::State).ok_or_else(|| missing_fact_error("a state"))? == "closed");
    Ok(match record.act {
        Act::DisposalErase => {
            let disk = disk().ok_or_else(|| missing_fact_error("a disk"))?;
            let order = RecordSeq(record.fact_as_number(Fact::Order).ok_or_else(|| missing_fact_error("an order"))?);
            ErasureStep::Erased { disk, order, signed: signed_disk_statement(record, disk, order)? }
        }
        Act::DisposalAttest => {
            let node = node().ok_or_else(|| missing_fact_error("a node"))?;
            ErasureStep::KeysGone {
                node,
                signed: signed_key_erasure_statement(record, batch.unwrap_or_default(), node)?,
            }
        }
        Act::DisposalCloseLost if is_closed()? => {
            let node = closing::node_from_record(record);
            let fate = closing::fate_from_record(record);
            let decided_by = record.fact_as_text(Fact::DecidedBy).map(str::to_owned);
            ErasureStep::Lost(ClosedMedium { disk: disk(), node, fate, decided_by })
        }
        Act::DisposalSign => {
            let [erased, holding, behind] = [Fact::ArchivesErased, Fact::ArchivesHolding, Fact::ArchivesBehind]
                .map(|fact| record.fact_as_text(fact).map(str::to_owned));
            let archives = ArchiveKeysState { erased, holding, behind };
            let facts = [Fact::HoldersErased, Fact::HoldersPending, Fact::HoldersClosed];
            let [erased, pending, closed] = facts.map(|fact| record.fact_as_text(fact).map(str::to_owned));
            let joint = parse_joint_attestation(record, batch.unwrap_or_default())?;
            ErasureStep::Signed {
                closed: is_closed()?,
                archives,
                holders: HolderCopiesState { erased, pending, closed },
                joint,
            }
        }
        // Only the record of the second approval names both people.
        Act::DisposalReplace if record.fact_as_text(Fact::DecidedBy).is_some() => {
            let named = |fact: Fact| {
                record.fact_as_text(fact).map(str::to_owned).ok_or_else(|| missing_fact_error(fact.name()))
            };
            ErasureStep::Replaced { person: named(Fact::Before)?, successor: named(Fact::After)? }
        }
        other => return Err(FactsError(format!("the record is of {}, no step of this", other.name()))),
    })
}

fn parse_joint_attestation(record: &Record, batch: BatchId) -> Result<Option<DiskAndReplicaAttestation>, FactsError> {
    let Some(summary) = JointAttestationSummary::from_record(record).map_err(|error| FactsError(error.to_string()))?
    else {
        return Ok(None);
    };
    let cluster = record.fact_as_bytes(Fact::Cluster).and_then(|id| ClusterId::try_from(id).ok());
    let cluster = cluster.ok_or_else(|| missing_fact_error("a cluster"))?;
    let number = record.fact_as_text(Fact::Series).and_then(|series| series.parse().ok()).unwrap_or(batch);
    let signed = summary.attestations.iter().map(|(keeper, said)| SignedStatement {
        message: said.signed_bytes(*keeper, cluster, (number, summary.through)),
        signature: said.signature.to_vec(),
        vkey: said.vkey.clone(),
    });
    let count =
        |count: u64| u32::try_from(count).map(|count| count as usize).map_err(|_| missing_fact_error("a count"));
    Ok(Some(DiskAndReplicaAttestation {
        through: summary.through,
        disks: count(summary.attested.disks)?,
        replicas: count(summary.attested.replicas)?,
        lost: count(summary.lost)?,
        elsewhere: summary.elsewhere,
        signed: signed.collect(),
    }))
}

fn signed_disk_statement(record: &Record, disk: DiskId, order: RecordSeq) -> Result<SignedStatement, FactsError> {
    let note = NoteErasure {
        disk,
        order,
        shards: record.fact_as_number(Fact::Shards).unwrap_or_default(),
        payload_bytes: record.fact_as_number(Fact::PayloadBytes).unwrap_or_default(),
        signature: Vec::new().into(),
        vkey: String::new(),
    };
    rebuild_signed_statement(record, |cluster, node| erasure::disk_receipt_bytes_to_sign(cluster, node, &note))
}

fn signed_key_erasure_statement(record: &Record, batch: BatchId, node: NodeId) -> Result<SignedStatement, FactsError> {
    let word = AttestKeys {
        batch,
        purged_to: record.fact_as_number(Fact::LogIndex).unwrap_or_default(),
        signature: Vec::new().into(),
        vkey: String::new(),
    };
    rebuild_signed_statement(record, |cluster, _| erasure::key_attestation_bytes_to_sign(cluster, node, &word))
}

/// Rebuilds the statement that a node signed, from the cluster and node that the record names.
pub(crate) fn rebuild_signed_statement(
    record: &Record,
    message: impl Fn(ClusterId, NodeId) -> Vec<u8>,
) -> Result<SignedStatement, FactsError> {
    let node = record.fact_as_text(Fact::Node).and_then(|node| node.parse::<NodeId>().ok());
    let cluster = record.fact_as_bytes(Fact::Cluster).and_then(|id| ClusterId::try_from(id).ok());
    let (Some(node), Some(cluster), Some(signature), Some(vkey)) =
        (node, cluster, record.fact_as_bytes(Fact::Signature), record.fact_as_text(Fact::SignerKey))
    else {
        return Err(FactsError("the record holds no statement that a node signed".to_owned()));
    };
    Ok(SignedStatement { message: message(cluster, node), signature: signature.to_vec(), vkey: vkey.to_owned() })
}

#[cfg(test)]
mod tests {
    use strongroom_types::ItemId;

    use super::{LeftBehind, parse_left_behind};

    #[test]
    fn a_certificate_has_what_its_record_says_was_left_behind() {
        let item = ItemId::new([7; 16]);
        let left = parse_left_behind(&format!("indexes=incomplete\nstays.{item}=HOLD_ACTIVE\nstays.more=yes"));
        assert_eq!(
            left,
            LeftBehind { staying: vec![(item, "HOLD_ACTIVE".to_owned())], is_cut: true, lists_incomplete: true }
        );
        assert_eq!(parse_left_behind(""), LeftBehind::default());
    }
}
