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
    base::{cluster::newest_first, rules::Rules, scan},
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
    registers::validity,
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
pub(super) fn first(rows: &(impl Rows + ?Sized), id: ItemId, item: &ItemRow) -> Result<Vec<KeptUntil>, RowError> {
    let quarantine = (item.quarantined && !item.has_returned()).then(|| OpenQuestion::Quarantine.of(id, item.seq));
    Ok(quarantine.into_iter().chain(mark::open(rows, id)?.map(|notice| OpenQuestion::Mark.of(id, notice))).collect())
}

/// The questions about an item that its unit's head can answer after the item is gone.
pub(super) fn for_head(rows: &(impl Rows + ?Sized), id: ItemId) -> Result<Vec<KeptUntil>, RowError> {
    let mark = mark::open(rows, id)?.map(|notice| OpenQuestion::Mark.of(id, notice));
    let prompts = long_term::unanswered(rows, None, Some(id))?.into_iter();
    Ok(mark.into_iter().chain(prompts.map(|notice| OpenQuestion::Prompt.of(id, notice))).collect())
}

/// Its requests and then its viewing lists, each with the one that lasts longest first.
pub(super) fn asked(rows: &(impl Rows + ?Sized), id: ItemId) -> Result<Vec<KeptUntil>, RowError> {
    let (mut requests, mut lists) = (scan::values(&ASKED, rows, &id)?, scan::values(&ON_LISTS, rows, &id)?);
    requests.sort_by_key(|(_, until)| *until);
    lists.sort_by_key(|(_, until)| *until);
    let requests =
        requests.into_iter().map(|(request, until)| (OpenQuestion::Request(request).of(id, RecordSeq(0)), until));
    let lists = lists.into_iter().map(|(list, until)| (OpenQuestion::List.of(id, list), until));
    Ok(lists.chain(requests).rev().map(|(kept, until)| KeptUntil { until: Some(until), ..kept }).collect())
}

/// The questions about a stored item itself that keep it from rules version 6 on.
pub(super) fn of_item(rows: &(impl Rows + ?Sized), id: ItemId, item: &ItemRow) -> Result<Vec<KeptUntil>, RowError> {
    let doubt = DOUBTS.read(rows, &(item.description.unit.clone(), id))?;
    let mut kept = Vec::from_iter(doubt.map(|doubt| OpenQuestion::Doubt(doubt.matters).of(id, item.seq)));
    kept.extend(
        long_term::unanswered(rows, None, Some(id))?.into_iter().map(|notice| OpenQuestion::Prompt.of(id, notice)),
    );
    kept.extend(companion::awaits_tie(rows, &item.description)?.then(|| OpenQuestion::Tie.of(id, item.seq)));
    let targets = TARGETS_BY_ITEM.values(rows, &id)?.into_iter();
    let mut inspections: Vec<_> = targets.map(|seq| (InspectionId::Target(seq), seq, None)).collect();
    for draw in scan::values(&DRAWS_BY_ITEM, rows, &id)? {
        let row = DRAWS.read(rows, &newest_first(draw.0))?;
        inspections.extend(row.map(|row| (InspectionId::Draw(draw), row.seq, Some(row.recorded_at.plus_ms(DRAWN_MS)))));
    }
    for (of, seq, until) in inspections {
        if inspection::entries(rows, of, id)?.is_empty() {
            kept.push(KeptUntil { until, ..OpenQuestion::Inspection(of).of(id, seq) });
        }
    }
    Ok(kept)
}

/// The same about its activities and cases.
pub(super) fn around(
    rows: &(impl Rows + ?Sized),
    id: ItemId,
    activities: &BTreeSet<ActivityId>,
    cases: &[(CaseRow, BindingRow)],
) -> Result<Vec<KeptUntil>, RowError> {
    let mut kept = Vec::new();
    for activity in activities {
        kept.extend(
            long_term::unanswered(rows, Some(activity), None)?.into_iter().map(|it| OpenQuestion::Prompt.of(id, it)),
        );
        let Some(row) = MATTERS.read(rows, activity)? else { continue };
        let unsettled = (!row.is_settled || matter::binding_waits(rows, activity, id)?).then_some(row);
        let named = unsettled.and_then(|row| Some((row.matter.case?, row.seq)));
        let unbound = named.filter(|(number, _)| cases.iter().all(|(case, _)| case.id != *number));
        kept.extend(unbound.map(|(case, seq)| OpenQuestion::Binding(case).of(id, seq)));
    }
    for archived in cases.iter().flat_map(|(case, _)| &case.archives) {
        if let CorrectionEffect::Proposed(row) = correction::effect(rows, archived.corrected)?
            && let Mistake::Archive(_, _, right) = row.mistake
            && archived.is_shorter_than(right)
            && (row.approved.is_some()
                || Rules::read(rows)?.ends_decisions_alike()
                || !validity::has_lost_access(rows, &row.proposed.by)?)
        {
            kept.push(KeptUntil {
                until: archived.end(right),
                ..OpenQuestion::Correction(row.id).of(id, row.proposed.seq)
            });
        }
    }
    Ok(kept)
}

impl OpenQuestion {
    pub(super) const fn of(self, item: ItemId, seq: RecordSeq) -> KeptUntil {
        KeptUntil { by: ReasonToKeep::Waiting(item, self), until: None, seq }
    }

    /// Says what `item` waits for, and what ends that. The explanation shows the same sentence.
    pub(super) fn refusal(&self, (item, row): (ItemId, &ItemRow), KeptUntil { until, seq, .. }: &KeptUntil) -> Refusal {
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
                let matters = Joint::Comma.of(matters.iter().map(ActivityId::as_str));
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
                let message = msg!("item-awaits-inspection", item, inspection = of);
                (Rule::C7, message, msg!("hint-enter-inspection-result"))
            }
        };
        Refusal::new(Reason::RetentionActive, rule, message, remedy)
    }
}
