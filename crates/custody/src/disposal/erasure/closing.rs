//! Two people say what became of a disk or a replica that will not attest: it was wiped, it was destroyed, or nobody knows.
//!
//! The second signature closes what waits for the medium, and serves every later execution. The record says the fate in a
//! line that earlier verifiers pass over. They count the medium as lost, which claims less than is true and never more.

use strongroom_profile::act::Act;
use strongroom_types::{
    BatchId, DiskId, MediumFate, Message, NodeId, Reason, RecordSeq, Refusal, Rule, limits, msg,
    rows::{RowError, Rows},
};

use super::{
    CloseLost, ErasureSite, LostSiteRow, SiteErasureRow, SiteErasureState, joint, removed,
    sites::{self, LOST, PARTS},
};
use crate::{
    base::{
        check::{check_reason, join_names},
        record::{Fact, Record},
        step::{DisposalStepRow, Stop},
    },
    disposal::{numbers, supervisors::SUPERVISORS_COUNT},
    registers::{
        access::require_different_person,
        decision::Decision,
        validity::{self, Stage},
    },
};

const FATE_LINE: &str = "medium.fate=";
const NODE_LINE: &str = "medium.node=";

/// The fate that a closure's record states. One that this program does not know counts as unknown.
#[must_use]
pub fn fate_from_record(record: &Record) -> MediumFate {
    find_line_in_form_fact(record, FATE_LINE).and_then(MediumFate::from_name).unwrap_or_default()
}

/// The node whose medium a closure's record is about. Earlier rules do not name the node of a disk.
#[must_use]
pub fn node_from_record(record: &Record) -> Option<NodeId> {
    record.fact_as_text(Fact::Node).or_else(|| find_line_in_form_fact(record, NODE_LINE))?.parse().ok()
}

/// The fate that two people have signed for a medium. None while it is not closed.
pub fn signed_fate(rows: &dyn Rows, site: ErasureSite) -> Result<Option<MediumFate>, RowError> {
    Ok(LOST.read(rows, &site)?.filter(|row| row.second.is_some()).map(|row| row.fate))
}

/// Whether a medium is closed as lost although it has not left the cluster. Its next attestation ends that.
pub fn is_lost_but_in_cluster(rows: &dyn Rows, site: ErasureSite) -> Result<bool, RowError> {
    Ok(signed_fate(rows, site)?.is_some() && removed::read_medium(rows, site)?.is_none())
}

/// Why a disk cannot come back into the cluster. Open certificates rest on its fate, so people must correct that first.
pub fn disk_return_refusal(rows: &dyn Rows, disk: DiskId) -> Result<Option<Refusal>, RowError> {
    let is_gone = signed_fate(rows, ErasureSite::Disk(disk))?.is_some_and(MediumFate::is_known);
    let message = msg!("disk-signed-as-gone", disk);
    let remedy = msg!("hint-correct-fate-first", disk);
    Ok(is_gone.then(|| Refusal::new(Reason::WrongState, Rule::C4, message, remedy)))
}

/// Whether what a command says has got its second signature.
pub fn has_second_signature(rows: &dyn Rows, command: &CloseLost) -> Result<bool, RowError> {
    for site in affected_sites(rows, command)? {
        if signed_fate(rows, site)? != Some(command.fate) {
            return Ok(false);
        }
    }
    Ok(true)
}

/// The signature under a medium that waits for a second one, and the fate that it names.
pub(crate) fn waiting_signature(
    rows: &dyn Rows,
    row: LostSiteRow,
) -> Result<Option<(DisposalStepRow, MediumFate)>, RowError> {
    let waiting = if row.second.is_none() { Some((row.first, row.fate)) } else { row.correction };
    let Some((first, fate)) = waiting else { return Ok(None) };
    Ok(validity::is_step_still_valid(rows, Stage::Incomplete, &first)?.then_some((first, fate)))
}

/// Tells of each waiting signature that a command would replace, because it names another fate.
pub fn describe_signatures_to_be_replaced(rows: &dyn Rows, command: &CloseLost) -> Result<Vec<Message>, RowError> {
    let mut told = Vec::new();
    for site in affected_sites(rows, command)? {
        let Some(row) = LOST.read(rows, &site)? else { continue };
        let is_closed_so = row.second.is_some() && row.fate == command.fate;
        let Some((first, fate)) = waiting_signature(rows, row)? else { continue };
        if fate != command.fate && !is_closed_so {
            let fate = describe_fate(fate);
            told.push(msg!("medium-signature-replaced", signer = first.by, medium = site, fate));
        }
    }
    Ok(told)
}

pub(crate) fn describe_fate(fate: MediumFate) -> Message {
    match fate {
        MediumFate::Unknown => msg!("the-fate-not-known"),
        MediumFate::Wiped => msg!("the-fate-wiped"),
        MediumFate::Destroyed => msg!("the-fate-destroyed"),
    }
}

/// Takes one person's signature. A medium that was closed still erases if it comes back.
pub(crate) fn sign_close_as_lost(decision: &mut Decision<'_>, command: &CloseLost) -> Result<RecordSeq, Stop> {
    let by = decision.authorize(Act::DisposalCloseLost)?;
    check_reason(&command.reason)?;
    let first = decision.next_seq();
    let sites = affected_sites(&*decision.rows, command)?;
    if let (true, ErasureSite::Replica(node)) = (sites.is_empty(), command.keeper) {
        refuse!(WrongState, Rule::C4, msg!("node-left-no-media", node), msg!("hint-remove-before-signing"));
    }
    for site in sites {
        check_site_may_be_closed(&*decision.rows, site, command.fate)?;
        let step = DisposalStepRow { by: by.id.clone(), at: decision.wall, seq: decision.next_seq() };
        sign_site_closure(decision, site, command, step)?;
    }
    Ok(first)
}

/// The media that a command is about. A whole node that is called lost keeps the fates that are known.
fn affected_sites(rows: &dyn Rows, command: &CloseLost) -> Result<Vec<ErasureSite>, RowError> {
    let (true, ErasureSite::Replica(node)) = (command.is_whole_node, command.keeper) else {
        return Ok(vec![command.keeper]);
    };
    let mut sites = Vec::new();
    for medium in removed::read_disks_and_replicas(rows)?
        .into_iter()
        .filter(|medium| medium.node == node && medium.left_with_node)
    {
        if command.fate.is_known() || !signed_fate(rows, medium.site)?.is_some_and(MediumFate::is_known) {
            sites.push(medium.site);
        }
    }
    Ok(sites)
}

fn check_site_may_be_closed(rows: &dyn Rows, target: ErasureSite, fate: MediumFate) -> Result<(), Stop> {
    if removed::read_medium(rows, target)?.is_some() {
        return Ok(());
    }
    // A medium that is still in the cluster could get footage after its record was made.
    if fate.is_known() {
        refuse!(WrongState, Rule::C4, msg!("medium-not-removed", target), msg!("hint-remove-before-signing"));
    }
    if sites::pending_orders_of_site(rows, target, 1)?.is_empty() {
        refuse!(WrongState, Rule::C4, msg!("lost-target-not-awaited", target), msg!("hint-close-only-awaited"));
    }
    Ok(())
}

fn sign_site_closure(
    decision: &mut Decision<'_>,
    site: ErasureSite,
    command: &CloseLost,
    step: DisposalStepRow,
) -> Result<(), Stop> {
    let seq = step.seq;
    let row = row_with_signature(&*decision.rows, site, command, step)?;
    LOST.write(decision.rows, &site, &row);
    // The first signature of a correction leaves the old closure standing, and closes nothing under the new fate.
    let second = if row.fate == command.fate { row.second.as_ref() } else { None };
    let closed = if second.is_some() { close_pending_as_lost(decision.rows, site, seq)? } else { Vec::new() };
    let mut facts = facts!(
        ReasonGiven = &command.reason,
        State = if second.is_some() { "closed" } else { "called lost" },
        Count = closed.len() as u64
    );
    match site {
        ErasureSite::Disk(disk) => facts.insert(Fact::Disk, disk.as_bytes().as_slice().into()),
        ErasureSite::Replica(node) => facts.insert(Fact::Node, node.to_string().into()),
    };
    let node =
        removed::read_medium(&*decision.rows, site)?.map(|medium| medium.node).or_else(|| closed.first().copied());
    let lines = [format!("{FATE_LINE}{}", command.fate.name())].into_iter();
    let lines: Vec<_> = lines.chain(node.map(|node| format!("{NODE_LINE}{node}"))).collect();
    facts.insert(Fact::Form, lines.join("\n").into());
    facts.extend(second.map(|second| (Fact::DecidedBy, join_names(&[row.first.by.clone(), second.by.clone()]).into())));
    decision.append_record(Act::DisposalCloseLost, Rule::C4, Vec::new(), facts);
    Ok(())
}

/// A medium's row with one more signature. Only two signatures under the same fate close it, or correct its closure.
fn row_with_signature(
    rows: &dyn Rows,
    site: ErasureSite,
    command: &CloseLost,
    step: DisposalStepRow,
) -> Result<LostSiteRow, Stop> {
    let known = LOST.read(rows, &site)?;
    let fate = command.fate;
    let begun = |first| LostSiteRow { reason: command.reason.clone(), first, second: None, fate, correction: None };
    let completes = |first: &DisposalStepRow, said: MediumFate| {
        let is_second = said == fate && validity::is_step_still_valid(rows, Stage::Incomplete, first)?;
        if is_second {
            require_different_person(&step.by, &first.by, msg!("lost-closure-same-person"))?;
        }
        Ok::<_, Stop>(is_second)
    };
    Ok(match known {
        // It is closed under this fate already.
        Some(row) if row.second.is_some() && row.fate == fate => row,
        // The second signature of a correction.
        Some(LostSiteRow { correction: Some((first, said)), .. }) if completes(&first, said)? => {
            LostSiteRow { second: Some(step), ..begun(first) }
        }
        // The first signature of a correction.
        Some(row) if row.second.is_some() => LostSiteRow { correction: Some((step, fate)), ..row },
        // The second signature of a closure.
        Some(row) if completes(&row.first, row.fate)? => LostSiteRow { second: Some(step), ..row },
        // The first, which replaces one that named another fate or no longer counts.
        Some(_) | None => begun(step),
    })
}

/// The parts that lie under `number`, as the certificate of `batch` names them. Supervisors must see what they will sign.
pub fn site_rows_to_certify(
    rows: &dyn Rows,
    batch: BatchId,
    number: BatchId,
) -> Result<Vec<(ErasureSite, SiteErasureRow)>, Stop> {
    let mut parts = sites::read_all_site_rows(rows, number)?;
    let is_open = numbers::read_execution(rows, batch)?.is_some_and(|it| it.signatures.len() < SUPERVISORS_COUNT);
    if is_open {
        for (site, part) in &mut parts {
            if let Some(newer) = removed::site_row_with_newer_closure(rows, *site, part)? {
                *part = newer;
            }
        }
    }
    Ok(parts)
}

/// Closes a bounded number of the parts that wait, and returns the node of each. Said again, it goes on.
fn close_pending_as_lost(rows: &mut dyn Rows, site: ErasureSite, seq: RecordSeq) -> Result<Vec<NodeId>, Stop> {
    let mut nodes = Vec::new();
    for (_, batch) in sites::pending_orders_of_site(rows, site, limits::PAGE_ROWS_MAX)? {
        let Some(part) = PARTS.read(rows, &(batch, site))? else { continue };
        nodes.push(part.node);
        sites::mark_site_finished(
            rows,
            batch,
            site,
            &SiteErasureRow { state: SiteErasureState::Lost { seq }, ..part },
        )?;
        if joint::find_covering_erasure(rows, batch)?.is_some() {
            joint::allow_late_attestation(rows, batch, site);
        }
    }
    Ok(nodes)
}

fn find_line_in_form_fact<'a>(record: &'a Record, prefix: &str) -> Option<&'a str> {
    record.fact_as_text(Fact::Form)?.lines().find_map(|line| line.strip_prefix(prefix))
}
