//! Joint attestation: the records of a disposal do not grow with the number of disks and replicas.
//!
//! The parts of all batches of a series are kept under the series' number. Each disk and replica attests once, after the
//! last batch, and that leaves a row and no record. The first supervisor's signature then moves all attestations into
//! one record. A single batch or a removal with many parts goes the same way, under its own number. Until that signature,
//! a disk that was closed as lost can still attest.

use std::collections::BTreeMap;

use strongroom_types::{
    BatchId, DiskId, Reason, RecordSeq, Refusal, Rule, msg,
    rows::{RowError, Rows, Table},
};

use super::{
    ErasureSite, SiteErasureRow, SiteErasureState,
    attestation::{Attestation, JointAttestationSummary, SiteCounts},
    removed,
    sites::{self, PARTS},
};
use crate::{
    base::{
        cluster::newest_first_key,
        record::{Fact, Facts},
        step::Stop,
        subtable::{Number, Subtable},
    },
    disposal::{
        ExecutionRow,
        batches::{self, DISPOSALS},
        removals,
    },
    registers::decision::Decision,
};

/// Attestations that are in no record yet.
const ATTESTATIONS: Table<(BatchId, ErasureSite), Attestation> = Table::new(178, "disposal_attestations");

/// The parts of lost disks for which no supervisor has signed yet.
const LOST_DISK_PARTS: Subtable<(DiskId, BatchId), BatchId> = Subtable::new(Number::LostDiskParts, "lost_disk_parts");

/// Up to this many parts of a single batch or removal each get a record, which the verifiers of 0.2.0 can count.
pub(super) const SINGLE_PARTS_MAX: usize = 16;

/// Keeps the joint record near 1 MiB. A batch that could exceed this gets a record for each part.
pub(super) const PARTS_MAX: usize = 6000;

/// An erasure that is attested jointly.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct JointErasure {
    /// The number under which its parts are kept.
    pub number: BatchId,
    /// Its last order so far.
    pub through: RecordSeq,
    /// How many batches the cluster has yet to take. Nobody attests before that.
    pub waiting: usize,
}

impl JointErasure {
    /// Whether this is its last order for good, so that a disk which has followed it can attest.
    #[must_use]
    pub fn is_final_order(&self, order: RecordSeq) -> bool {
        self.waiting == 0 && self.through == order
    }
}

/// The joint attestation that covers a series, a batch or a removal, if there is one.
pub fn find_covering_erasure(rows: &dyn Rows, number: BatchId) -> Result<Option<JointErasure>, RowError> {
    let Some(row) = DISPOSALS.read(rows, &newest_first_key(number.0))? else {
        let through = removals::find_by_number(rows, number)?.and_then(|row| row.execution?.joint);
        return Ok(through.map(|through| JointErasure { number, through, waiting: 0 }));
    };
    let Some(through) = row.execution.as_ref().and_then(|execution| execution.joint) else { return Ok(None) };
    match row.series {
        Some(series) => find_covering_erasure(rows, series),
        None => Ok(Some(JointErasure { number, through, waiting: batches::waiting_batch_count(&row) })),
    }
}

/// The number under which the parts of a batch or a removal are kept.
pub fn batch_id_holding_site_rows(rows: &dyn Rows, number: BatchId) -> Result<BatchId, RowError> {
    Ok(find_covering_erasure(rows, number)?.map_or(number, |joint| joint.number))
}

/// The joint attestations that have stopped waiting for a disk, and that it can still join.
pub fn batches_lost_disk_may_attest(rows: &dyn Rows, disk: DiskId) -> Result<Vec<BatchId>, RowError> {
    LOST_DISK_PARTS.values_under_prefix(rows, &disk)
}

/// Takes note that a part of a joint attestation is closed as lost.
pub(super) fn allow_late_attestation(rows: &mut dyn Rows, number: BatchId, keeper: ErasureSite) {
    if let ErasureSite::Disk(disk) = keeper {
        LOST_DISK_PARTS.write(rows, (disk, number), &number);
    }
}

/// Ends a lost disk's chance to attest, and says whether it had one.
fn end_late_attestation(rows: &mut dyn Rows, number: BatchId, keeper: ErasureSite) -> Result<bool, RowError> {
    let ErasureSite::Disk(disk) = keeper else { return Ok(false) };
    let was_open = LOST_DISK_PARTS.read(rows, (disk, number))?.is_some();
    if was_open {
        LOST_DISK_PARTS.remove(rows, (disk, number));
    }
    Ok(was_open)
}

/// Keeps an attestation that is awaited, or that a lost disk gives in time. Any other changes nothing.
pub(super) fn store_awaited_attestation(
    rows: &mut dyn Rows,
    joint: JointErasure,
    keeper: ErasureSite,
    said: &Attestation,
) -> Result<(), Stop> {
    if joint.waiting > 0 {
        let message = msg!("series-batches-waiting", series = joint.number, count = joint.waiting);
        let remedy = msg!("hint-ask-again-shortly");
        return Err(Refusal::new(Reason::ReceiptPending, Rule::C4, message, remedy).into());
    }
    let key = (joint.number, keeper);
    let is_awaited = PARTS.read(rows, &key)?.is_some_and(|part| part.state == SiteErasureState::Pending);
    if !is_awaited && !end_late_attestation(rows, joint.number, keeper)? {
        return Ok(());
    }
    ATTESTATIONS.write(rows, &key, said);
    sites::mark_site_finished(rows, joint.number, keeper, &site_row_from_attestation(keeper, said, RecordSeq(0)))
}

/// Puts the attestations into the records of one supervisor's signature. The first batch's record gets them all, and
/// the records of the other batches refer to it.
#[derive(Default)]
pub(crate) struct Signing {
    summary: Option<JointAttestationSummary>,
    /// The parts that are up to date. All batches of a series share theirs.
    corrected: Option<BatchId>,
}

impl Signing {
    /// The facts for the next record, which signs this execution. `execution` already has that signature.
    pub(crate) fn finalize_and_build_signature_facts(
        &mut self,
        decision: &mut Decision<'_>,
        number: BatchId,
        execution: &ExecutionRow,
    ) -> Result<Facts, Stop> {
        let parts = batch_id_holding_site_rows(&*decision.rows, number)?;
        if self.corrected.replace(parts) != Some(parts) {
            removed::update_to_newest_closures(decision.rows, parts)?;
        }
        let is_first_signature = execution.signatures.len() <= 1;
        if execution.joint.is_none() || !is_first_signature {
            return Ok(Facts::new());
        }
        let mut facts =
            Facts::from([(Fact::Cluster, decision.read_cluster_row()?.cluster.as_bytes().as_slice().into())]);
        if let Some(summary) = &self.summary {
            summary.add_to_facts(&mut facts);
        } else if let Some(joint) = find_covering_erasure(&*decision.rows, number)? {
            let seq = decision.next_seq();
            let summary = take_attestations(decision.rows, joint, seq)?;
            summary.add_to_facts(&mut facts);
            self.summary =
                Some(JointAttestationSummary { elsewhere: Some(number), attestations: BTreeMap::new(), ..summary });
        }
        Ok(facts)
    }
}

/// Takes the attestations out of their rows, for record `seq`.
fn take_attestations(
    rows: &mut dyn Rows,
    joint: JointErasure,
    seq: RecordSeq,
) -> Result<JointAttestationSummary, RowError> {
    let mut attestations = BTreeMap::new();
    let mut lost = 0;
    for (keeper, part) in sites::read_all_site_rows(rows, joint.number)? {
        let key = (joint.number, keeper);
        if let SiteErasureState::Lost { .. } = part.state {
            lost += 1;
            end_late_attestation(rows, joint.number, keeper)?;
        }
        if let Some(said) = ATTESTATIONS.read(rows, &key)? {
            ATTESTATIONS.remove(rows, &key);
            PARTS.write(rows, &key, &site_row_from_attestation(keeper, &said, seq));
            attestations.insert(keeper, said);
        }
    }
    Ok(JointAttestationSummary {
        through: joint.through,
        attested: SiteCounts::from_attestations(&attestations),
        lost,
        elsewhere: None,
        attestations,
    })
}

/// The part of a keeper that has attested. `seq` is 0 while no record holds the attestation.
const fn site_row_from_attestation(keeper: ErasureSite, said: &Attestation, seq: RecordSeq) -> SiteErasureRow {
    let state = match keeper {
        ErasureSite::Disk(_) => SiteErasureState::Erased { seq, shards: said.count, payload_bytes: said.payload_bytes },
        ErasureSite::Replica(_) => SiteErasureState::KeysGone { seq, purged_to: said.count },
    };
    SiteErasureRow { node: said.node, state }
}
