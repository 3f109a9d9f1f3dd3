//! Two people say what became of a disk or a replica that will not attest: it was wiped, it was destroyed, or nobody knows.
//!
//! The second signature closes what waits for the medium, and serves every later execution. The record says the fate in a
//! line that earlier verifiers pass over. They count the medium as lost, which claims less than is true and never more.

use strongroom_profile::act::Act;
use strongroom_types::{
    BatchId, DiskId, MediumFate, NodeId, Reason, RecordSeq, Refusal, Rule, limits, msg,
    rows::{RowError, Rows},
};

use super::{
    CloseLost, ErasureSite, LOST, LostSiteRow, PARTS, SiteErasureRow, SiteErasureState, joint, pending, removed,
};
use crate::{
    base::{
        check::{check_reason, names},
        record::{Fact, Record},
        rules::Rules,
        step::{DisposalStepRow, Stop},
    },
    disposal::SUPERVISORS_COUNT,
    registers::{
        access::different_person,
        decision::Decision,
        validity::{self, Stage},
    },
};

const FATE_LINE: &str = "medium.fate=";
const NODE_LINE: &str = "medium.node=";

/// The fate that a closure's record states. One that this program does not know counts as unknown.
#[must_use]
pub fn fate_in(record: &Record) -> MediumFate {
    line(record, FATE_LINE).and_then(MediumFate::from_name).unwrap_or_default()
}

/// The node whose medium a closure's record is about. Earlier rules do not name the node of a disk.
#[must_use]
pub fn node_in(record: &Record) -> Option<NodeId> {
    record.text(Fact::Node).or_else(|| line(record, NODE_LINE))?.parse().ok()
}

/// The fate that two people have signed for a medium. None while it is not closed.
pub fn signed_fate(rows: &dyn Rows, site: ErasureSite) -> Result<Option<MediumFate>, RowError> {
    Ok(LOST.read(rows, &site)?.filter(|row| row.second.is_some()).map(|row| row.fate))
}

/// Whether a medium is closed as lost although it has not left the cluster. Its next attestation ends that.
pub fn is_closed_member(rows: &dyn Rows, site: ErasureSite) -> Result<bool, RowError> {
    Ok(signed_fate(rows, site)?.is_some() && removed::read(rows, site)?.is_none())
}

/// Why a disk cannot come back into the cluster. Open certificates rest on its fate, so people must correct that first.
pub fn refusal_of_return(rows: &dyn Rows, disk: DiskId) -> Result<Option<Refusal>, RowError> {
    let is_gone = signed_fate(rows, ErasureSite::Disk(disk))?.is_some_and(MediumFate::is_known);
    let (message, remedy) = (msg!("disk-signed-as-gone", disk), msg!("hint-correct-fate-first", disk));
    Ok(is_gone.then(|| Refusal::new(Reason::WrongState, Rule::C4, message, remedy)))
}

/// Whether what a command says has got its second signature.
pub fn is_decided(rows: &dyn Rows, command: &CloseLost) -> Result<bool, RowError> {
    for site in sites(rows, command)? {
        if signed_fate(rows, site)? != Some(command.fate) {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Takes one person's signature. A medium that was closed still erases if it comes back.
pub(crate) fn close_lost(decision: &mut Decision<'_>, command: &CloseLost) -> Result<RecordSeq, Stop> {
    let by = decision.authorize(Act::DisposalCloseLost)?;
    check_reason(&command.reason)?;
    let first = decision.next_seq();
    let sites = sites(&*decision.rows, command)?;
    if let (true, ErasureSite::Replica(node)) = (sites.is_empty(), command.keeper) {
        refuse!(WrongState, Rule::C4, msg!("node-left-no-media", node), msg!("hint-remove-before-signing"));
    }
    for site in sites {
        refuse_unfit(&*decision.rows, site, command.fate)?;
        let step = DisposalStepRow { by: by.id.clone(), at: decision.wall, seq: decision.next_seq() };
        sign(decision, site, command, step)?;
    }
    Ok(first)
}

/// The media that a command is about. A whole node that is called lost keeps the fates that are known.
fn sites(rows: &dyn Rows, command: &CloseLost) -> Result<Vec<ErasureSite>, RowError> {
    let (true, ErasureSite::Replica(node)) = (command.is_whole_node, command.keeper) else {
        return Ok(vec![command.keeper]);
    };
    let mut sites = Vec::new();
    for medium in removed::all(rows)?.into_iter().filter(|medium| medium.node == node && medium.left_with_node) {
        if command.fate.is_known() || !signed_fate(rows, medium.site)?.is_some_and(MediumFate::is_known) {
            sites.push(medium.site);
        }
    }
    Ok(sites)
}

fn refuse_unfit(rows: &dyn Rows, target: ErasureSite, fate: MediumFate) -> Result<(), Stop> {
    if removed::read(rows, target)?.is_some() {
        return Ok(());
    }
    // A medium that is still in the cluster could get footage after its record was made.
    if fate.is_known() {
        refuse!(WrongState, Rule::C4, msg!("medium-not-removed", target), msg!("hint-remove-before-signing"));
    }
    if pending(rows, target, 1)?.is_empty() {
        refuse!(WrongState, Rule::C4, msg!("lost-target-not-awaited", target), msg!("hint-close-only-awaited"));
    }
    Ok(())
}

fn sign(
    decision: &mut Decision<'_>,
    site: ErasureSite,
    command: &CloseLost,
    step: DisposalStepRow,
) -> Result<(), Stop> {
    let seq = step.seq;
    let row = signed(&*decision.rows, site, command, step)?;
    LOST.write(decision.rows, &site, &row);
    let second = row.second.as_ref().filter(|_| row.fate == command.fate);
    let closed = if second.is_some() { close_pending(decision.rows, site, seq)? } else { Vec::new() };
    let mut facts = facts!(
        ReasonGiven = &command.reason,
        State = if second.is_some() { "closed" } else { "called lost" },
        Count = closed.len() as u64
    );
    match site {
        ErasureSite::Disk(disk) => facts.insert(Fact::Disk, disk.as_bytes().as_slice().into()),
        ErasureSite::Replica(node) => facts.insert(Fact::Node, node.to_string().into()),
    };
    if decision.rules.accounts_for_removed_media() {
        let node = removed::read(&*decision.rows, site)?.map(|medium| medium.node).or_else(|| closed.first().copied());
        let lines = [format!("{FATE_LINE}{}", command.fate.name())].into_iter();
        let lines: Vec<_> = lines.chain(node.map(|node| format!("{NODE_LINE}{node}"))).collect();
        facts.insert(Fact::Form, lines.join("\n").into());
        facts.extend(second.map(|second| (Fact::DecidedBy, names(&[row.first.by.clone(), second.by.clone()]).into())));
    }
    decision.record(Act::DisposalCloseLost, Rule::C4, Vec::new(), facts);
    Ok(())
}

/// A medium's row with one more signature. Only two signatures under the same fate close it, or correct its closure.
fn signed(rows: &dyn Rows, site: ErasureSite, command: &CloseLost, step: DisposalStepRow) -> Result<LostSiteRow, Stop> {
    let (known, fate) = (LOST.read(rows, &site)?, command.fate);
    let begun = |first| LostSiteRow { reason: command.reason.clone(), first, second: None, fate, correction: None };
    let completes = |first: &DisposalStepRow, said: MediumFate| {
        let is_second = said == fate && validity::counts(rows, Stage::Incomplete, first)?;
        if is_second {
            different_person(&step.by, &first.by, msg!("lost-closure-same-person"))?;
        }
        Ok::<_, Stop>(is_second)
    };
    Ok(match known {
        Some(row) if row.second.is_some() && row.fate == fate => row,
        Some(LostSiteRow { correction: Some((first, said)), .. }) if completes(&first, said)? => {
            LostSiteRow { second: Some(step), ..begun(first) }
        }
        Some(row) if row.second.is_some() => LostSiteRow { correction: Some((step, fate)), ..row },
        Some(row) if completes(&row.first, row.fate)? => LostSiteRow { second: Some(step), ..row },
        Some(_) | None => begun(step),
    })
}

/// Has an erasure's closed parts name the newest closure of their media, which may have corrected a fate.
pub(super) fn follow_corrections(rows: &mut dyn Rows, number: BatchId) -> Result<(), RowError> {
    for (site, part) in super::all_parts(rows, number)? {
        if let Some(part) = corrected(rows, site, &part)? {
            PARTS.write(rows, &(number, site), &part);
        }
    }
    Ok(())
}

/// The parts that lie under `number`, as the certificate of `batch` names them. Supervisors must see what they will sign.
pub fn parts_to_certify(
    rows: &dyn Rows,
    batch: BatchId,
    number: BatchId,
) -> Result<Vec<(ErasureSite, SiteErasureRow)>, Stop> {
    let mut parts = super::all_parts(rows, number)?;
    let is_open = super::execution(rows, batch)?.is_some_and(|it| it.signatures.len() < SUPERVISORS_COUNT);
    if is_open && Rules::read(rows)?.accounts_for_removed_media() {
        for (site, part) in &mut parts {
            if let Some(newer) = corrected(rows, *site, part)? {
                *part = newer;
            }
        }
    }
    Ok(parts)
}

/// None unless the part names a closure that a newer one has replaced.
fn corrected(rows: &dyn Rows, site: ErasureSite, part: &SiteErasureRow) -> Result<Option<SiteErasureRow>, RowError> {
    let SiteErasureState::Lost { seq } = part.state else { return Ok(None) };
    let newest = removed::last_closure(rows, site)?.filter(|newest| *newest > seq);
    Ok(newest.map(|seq| SiteErasureRow { state: SiteErasureState::Lost { seq }, ..part.clone() }))
}

/// Closes a bounded number of the parts that wait, and returns the node of each. Said again, it goes on.
fn close_pending(rows: &mut dyn Rows, site: ErasureSite, seq: RecordSeq) -> Result<Vec<NodeId>, Stop> {
    let mut nodes = Vec::new();
    for (_, batch) in pending(rows, site, limits::PAGE_ROWS_MAX)? {
        let Some(part) = PARTS.read(rows, &(batch, site))? else { continue };
        nodes.push(part.node);
        super::finish(rows, batch, site, &SiteErasureRow { state: SiteErasureState::Lost { seq }, ..part })?;
        if joint::of(rows, batch)?.is_some() {
            joint::note_lost(rows, batch, site)?;
        }
    }
    Ok(nodes)
}

fn line<'a>(record: &'a Record, prefix: &str) -> Option<&'a str> {
    record.text(Fact::Form)?.lines().find_map(|line| line.strip_prefix(prefix))
}
