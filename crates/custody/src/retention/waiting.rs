//! Open questions keep an item, because an erasure cannot wait for their answer afterwards.
//!
//! Keeping personal data without need is a fault too. So each question ends by itself, or stands in somebody's inbox.

use std::collections::BTreeSet;

use strongroom_types::{
    ActivityId, CaseId, CorrectionId, ItemId, Joint, Message, Reason, RecordSeq, Refusal, RequestId, Rule, UnixMillis,
    msg,
    rows::{RowError, Rows},
    time::DAY_MS,
};

use crate::{
    base::{cluster::newest_first_key, scan},
    field::{
        long_term, mark,
        matter::{self, DOUBTS, MATTERS},
    },
    inspection::{
        self, InspectionId,
        draw::{DRAWS, DRAWS_BY_ITEM, TARGETS_BY_ITEM},
    },
    item::{self, ItemRow, companion},
    keeping::{
        asked::{ASKED, ON_LISTS},
        case::{BindingRow, CaseRow},
        correction::{self, CorrectionEffect, Mistake},
    },
    retention::{KeptUntil, ReasonToKeep},
};

/// A spot check that nobody finishes keeps its items for so long.
const DRAWN_MS: i64 = 90 * DAY_MS;

/// What an item waits for.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum OpenQuestion {
    /// Its release from quarantine.
    Quarantine,
    /// The head's answer to an important mark.
    Mark,
    Request(RequestId),
    /// The end of a viewing list.
    List,
    /// The head's answer on whether a long-term trigger applies.
    Prompt,
    /// Somebody's answer on which of these matters it belongs to.
    Doubt(Vec<ActivityId>),
    /// The binding to the case that a matter names.
    Binding(CaseId),
    /// A correction that would lengthen the term of its case.
    Correction(CorrectionId),
    /// The removal or the clearing of a suspected secret.
    Secret,
    /// Its result in an inspection.
    Inspection(InspectionId),
    /// The search for its film, after an upgrade.
    Tie,
}

/// The questions that are asked before any term.
pub(super) fn quarantine_and_mark_reasons(
    rows: &(impl Rows + ?Sized),
    id: ItemId,
    item: &ItemRow,
) -> Result<Vec<KeptUntil>, RowError> {
    let mut kept = Vec::new();
    // Footage that came again after its disposal is in quarantine too, but it may go without being released.
    if item.quarantined && !item.has_returned_after_disposal() {
        kept.push(OpenQuestion::Quarantine.into_reason(id, item.seq));
    }
    if let Some(notice) = mark::find_unanswered_notice(rows, id)? {
        kept.push(OpenQuestion::Mark.into_reason(id, notice));
    }
    Ok(kept)
}

/// The questions about an item that its unit's head can answer after the item is gone.
pub(super) fn questions_outliving_item(rows: &(impl Rows + ?Sized), id: ItemId) -> Result<Vec<KeptUntil>, RowError> {
    let mark = mark::find_unanswered_notice(rows, id)?.map(|notice| OpenQuestion::Mark.into_reason(id, notice));
    let prompts = long_term::notice_seqs_with_open_triggers(rows, None, Some(id))?.into_iter();
    Ok(mark.into_iter().chain(prompts.map(|notice| OpenQuestion::Prompt.into_reason(id, notice))).collect())
}

/// Its requests and then its viewing lists, each with the one that lasts longest first.
pub(super) fn request_and_list_reasons(rows: &(impl Rows + ?Sized), id: ItemId) -> Result<Vec<KeptUntil>, RowError> {
    let mut requests = scan::values_under_prefix(&ASKED, rows, &id)?;
    let mut lists = scan::values_under_prefix(&ON_LISTS, rows, &id)?;
    requests.sort_by_key(|(_, until)| *until);
    lists.sort_by_key(|(_, until)| *until);
    let requests = requests
        .into_iter()
        .map(|(request, until)| (OpenQuestion::Request(request).into_reason(id, RecordSeq(0)), until));
    let lists = lists.into_iter().map(|(list, until)| (OpenQuestion::List.into_reason(id, list), until));
    Ok(lists.chain(requests).rev().map(|(kept, until)| KeptUntil { until: Some(until), ..kept }).collect())
}

/// The questions about a stored item itself that keep it.
pub(super) fn questions_of_item(
    rows: &(impl Rows + ?Sized),
    id: ItemId,
    item: &ItemRow,
) -> Result<Vec<KeptUntil>, RowError> {
    let mut kept = Vec::new();
    if let Some(doubt) = DOUBTS.read(rows, &(item.description.unit.clone(), id))? {
        kept.push(OpenQuestion::Doubt(doubt.matters).into_reason(id, item.seq));
    }
    for notice in long_term::notice_seqs_with_open_triggers(rows, None, Some(id))? {
        kept.push(OpenQuestion::Prompt.into_reason(id, notice));
    }
    if companion::awaits_tie(rows, &item.description)? {
        kept.push(OpenQuestion::Tie.into_reason(id, item.seq));
    }
    let targets = TARGETS_BY_ITEM.values_under_prefix(rows, &id)?.into_iter();
    let mut inspections: Vec<_> = targets.map(|seq| (InspectionId::Target(seq), seq, None)).collect();
    for draw in scan::values_under_prefix(&DRAWS_BY_ITEM, rows, &id)? {
        let row = DRAWS.read(rows, &newest_first_key(draw.0))?;
        inspections.extend(row.map(|row| (InspectionId::Draw(draw), row.seq, Some(row.recorded_at.plus_ms(DRAWN_MS)))));
    }
    for (of, seq, until) in inspections {
        if inspection::read_item_results(rows, of, id)?.is_empty() {
            kept.push(KeptUntil { until, ..OpenQuestion::Inspection(of).into_reason(id, seq) });
        }
    }
    Ok(kept)
}

/// The same about its activities and cases.
pub(super) fn questions_of_activities_and_cases(
    rows: &(impl Rows + ?Sized),
    id: ItemId,
    activities: &BTreeSet<ActivityId>,
    cases: &[(CaseRow, BindingRow)],
) -> Result<Vec<KeptUntil>, RowError> {
    let mut kept = Vec::new();
    for activity in activities {
        for notice in long_term::notice_seqs_with_open_triggers(rows, Some(activity), None)? {
            kept.push(OpenQuestion::Prompt.into_reason(id, notice));
        }
        let Some(row) = MATTERS.read(rows, activity)? else { continue };
        let may_bind = !row.is_settled || matter::is_case_binding_pending(rows, activity, id)?;
        let Some(number) = row.matter.case else { continue };
        let is_bound = cases.iter().any(|(case, _)| case.id == number);
        if may_bind && !is_bound {
            kept.push(OpenQuestion::Binding(number).into_reason(id, row.seq));
        }
    }
    for archived in cases.iter().flat_map(|(case, _)| &case.archives) {
        let CorrectionEffect::Proposed(row) = correction::read_pending_or_effective_state(rows, archived.corrected)?
        else {
            continue;
        };
        let Mistake::Archive(_, _, right) = row.mistake else { continue };
        if archived.ends_earlier_than(right) {
            let question = OpenQuestion::Correction(row.id).into_reason(id, row.proposed.seq);
            kept.push(KeptUntil { until: archived.term_end_if_archived_as(right), ..question });
        }
    }
    Ok(kept)
}

impl OpenQuestion {
    pub(super) const fn into_reason(self, item: ItemId, seq: RecordSeq) -> KeptUntil {
        KeptUntil { by: ReasonToKeep::Waiting(item, self), until: None, seq }
    }

    /// Says what `item` waits for, and what ends that. The explanation shows the same sentence.
    pub(super) fn disposal_refusal(
        &self,
        (item, row): (ItemId, &ItemRow),
        KeptUntil { until, seq, .. }: &KeptUntil,
    ) -> Refusal {
        let time: UnixMillis = until.unwrap_or_default();
        let (rule, message, remedy): (_, Message, _) = match self {
            Self::Quarantine => return item::quarantine_refusal(item, row),
            Self::Mark => (Rule::G7, msg!("mark-not-answered", item, notice = seq), msg!("hint-answer-mark")),
            Self::Request(request) => {
                (Rule::G8, msg!("item-in-open-request", item, request, time), msg!("hint-end-request-first", request))
            }
            Self::List => (Rule::G8, msg!("item-on-open-list", item, list = seq, time), msg!("hint-close-list-first")),
            Self::Prompt => (Rule::G7, msg!("item-awaits-trigger", item, notice = seq), msg!("hint-answer-prompt")),
            Self::Doubt(matters) => {
                let matters = Joint::Comma.join(matters.iter().map(ActivityId::as_str));
                (Rule::G6, msg!("item-awaits-doubt", item, matters), msg!("hint-answer-doubt"))
            }
            Self::Binding(case) => (Rule::G6, msg!("item-awaits-binding", item, case), msg!("hint-wait-for-binding")),
            Self::Correction(correction) => {
                (Rule::G6, msg!("item-awaits-correction", item, correction), msg!("hint-decide-correction", correction))
            }
            Self::Secret => {
                (Rule::B10, msg!("item-awaits-secrecy", item, record = seq), msg!("hint-remove-or-clear-secret"))
            }
            Self::Tie => (Rule::C4, msg!("item-awaits-tie", item), msg!("hint-wait-for-catch-up")),
            Self::Inspection(of) => {
                let message = msg!("item-awaits-inspection", item, inspection = of.to_string());
                (Rule::C7, message, msg!("hint-enter-inspection-result"))
            }
        };
        Refusal::new(Reason::RetentionActive, rule, message, remedy)
    }
}
