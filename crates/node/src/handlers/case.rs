//! Cases. `custody::keeping::case` decides which items they keep, and for how long.

use strongroom_custody::{
    Fact,
    base::{check::all_rows, clock, step::RoleStepRow},
    item,
    keeping::{
        case::{
            self, CASE_ITEMS, CASES, CaseArchivingRow, CaseFileTerm, CaseRow, CaseState, Outcome, number::FormerNumber,
        },
        correction::{self, CorrectionStatus},
        transfer::{self, CASE_OFFERS, TransferAnswer, TransferRow, TransferState},
    },
    registers::access::require_within_unit,
};
use strongroom_proto::case::{
    Archive as WireArchive, CaseState as WireState, FormerNumber as WireFormer, Outcome as WireOutcome, *,
};
use strongroom_types::CorrectionId;

use super::{prelude::*, record};

service! { case_service_server::CaseService, caller, asked;
    bind_case(BindCaseRequest) => {
        let items = parse_item_ids(&asked.item_ids)?;
        let record_seq = caller.commit_for_record_seq(BindCase { case: parse_case_id(&asked.case_id)?, items: items.clone() }).await?;
        let rows = caller.rows_without_access_check().await?;
        let gone = strongroom_custody::keeping::gone::gone_items_with_refusals(&*rows, &items)?;
        let withdrawn_correction_ids = to_strings(corrections_withdrawn_by_binding(&*rows, RecordSeq(record_seq))?);
        Response { record_seq, withdrawn_correction_ids, gone_item_ids: gone.into_keys().map(Into::into).collect() }
    };
    close_case(CloseCaseRequest) records CloseCase {
        case: parse_case_id(&asked.case_id)?,
        outcome: parse_outcome(asked.outcome())?,
        reason: asked.reason,
    };
    archive_case(ArchiveCaseRequest) records ArchiveCase {
        case: parse_case_id(&asked.case_id)?,
        date: convert::parse_instant("date_unix_ms", asked.date_unix_ms)?,
        term: parse_term(asked.term_months, asked.permanent)?,
    };
    answer_case(AnswerCaseRequest) records AnswerCase {
        case: parse_case_id(&asked.case_id)?,
        offer: RecordSeq(asked.offer_record_seq),
        declined: asked.declined.then_some(asked.reason),
    };
    show_case(ShowCaseRequest) => caller.read_authorized(Act::CaseShow, parse_case_id(&asked.case_id)?, show).await?;
    list_cases(ListCasesRequest) => caller.read_authorized(Act::CaseList, asked, list).await?;
    list_case_items(ListCaseItemsRequest) => caller.read_authorized(Act::CaseShow, asked, list_case_items).await?;
    list_transfers(ListTransfersRequest) => caller.read_authorized(Act::CaseShow, asked, list_transfers).await?;
}

/// The corrections that a binding has withdrawn. Their records follow its own, and cite it as their reason.
fn corrections_withdrawn_by_binding(rows: &dyn Rows, binding: RecordSeq) -> Result<Vec<CorrectionId>, RowError> {
    let reason = format!("{} {binding}", Act::CaseBind.name());
    let mut withdrawn = Vec::new();
    for seq in binding.0 + 1..strongroom_ledger::tree::size(rows)? {
        let Some((_, next)) = record::read(rows, RecordSeq(seq))? else { break };
        if next.act != Act::CorrectionWithdraw || next.fact_as_text(Fact::ReasonGiven) != Some(reason.as_str()) {
            break;
        }
        withdrawn.extend(next.fact_as_number(Fact::Correction).map(CorrectionId));
    }
    Ok(withdrawn)
}

fn parse_case_id(text: &str) -> Result<CaseId, Refusal> {
    convert::parse_text("case_id", text)
}

/// The case, if the caller's unit covers it.
fn read_in_own_unit(look: &ReadContext<'_>, id: &CaseId) -> Result<CaseRow, Stop> {
    let row = case::read(look.rows, id)?;
    require_within_unit(&look.principal, &row.unit)?;
    Ok(row)
}

fn show(look: &ReadContext<'_>, id: CaseId) -> Result<ShowCaseResponse, Stop> {
    Ok(ShowCaseResponse { case: Some(case_to_wire(look, &read_in_own_unit(look, &id)?)?) })
}

fn list(look: &ReadContext<'_>, asked: ListCasesRequest) -> Result<ListCasesResponse, Stop> {
    let page = Page::from_request(asked.page_size, &asked.page_token);
    let (cases, next_page_token) = page.fill_from_table(look.rows, &CASES, &(), |_, row| {
        look.principal.covers_unit(&row.unit).then(|| case_to_wire(look, &row)).transpose()
    })?;
    Ok(ListCasesResponse { cases, next_page_token })
}

fn list_case_items(look: &ReadContext<'_>, asked: ListCaseItemsRequest) -> Result<ListCaseItemsResponse, Stop> {
    let id = parse_case_id(&asked.case_id)?;
    read_in_own_unit(look, &id)?;
    let page = Page::from_request(asked.page_size, &asked.page_token);
    let (bindings, next_page_token) = page.fill_from_table(look.rows, &CASE_ITEMS, &id, |key, row| {
        let item = ItemId::new(key_suffix(&CASE_ITEMS, key)?);
        let gone =
            item::tombstone::read_tombstone(look.rows, item)?.map(|gone| gone.describe_fate()).unwrap_or_default();
        let remaining = if gone.is_empty() { Vec::new() } else { item::derived::items_derived_from(look.rows, item)? };
        let corrected = Corrected::split_in_force_from_proposed(look.rows, row.corrected)?;
        Ok(Some(Binding {
            item_id: item.into(),
            by: row.by.to_string(),
            record_seq: row.seq.0,
            correction_id: text_or_empty(corrected.in_force),
            proposed_correction_id: text_or_empty(corrected.proposed),
            gone: gone.render_english(),
            gone_typed: typed::message_to_wire(&gone),
            remaining_derived_item_ids: remaining.into_iter().map(Into::into).collect(),
        }))
    })?;
    Ok(ListCaseItemsResponse { bindings, next_page_token })
}

/// The transfers of a case that concerns or concerned the caller's unit; without a case, that unit's pending offers.
fn list_transfers(look: &ReadContext<'_>, asked: ListTransfersRequest) -> Result<ListTransfersResponse, Stop> {
    let concerned = |row: &TransferRow| look.principal.covers_unit(&row.from) || look.principal.covers_unit(&row.to);
    let found = match convert::parse_optional_text("case_id", &asked.case_id)? {
        None => all_rows(&CASE_OFFERS, look.rows)?.into_iter().filter(concerned).collect(),
        Some(id) => {
            let case = case::read(look.rows, &id)?;
            let found = transfer::offers_of_case(look.rows, &id)?;
            if !found.iter().any(concerned) {
                require_within_unit(&look.principal, &case.unit)?;
            }
            found
        }
    };
    Ok(ListTransfersResponse { transfers: found.iter().map(transfer_to_wire).collect() })
}

fn transfer_to_wire(row: &TransferRow) -> Transfer {
    let step = |step: &RoleStepRow, item_count| TransferStep {
        by: step.by.to_string(),
        role: step.role.to_string(),
        at_unix_ms: step.at.0,
        record_seq: step.seq.0,
        item_count,
    };
    let (answered, declined_reason) = match &row.state {
        TransferState::Offered => (None, String::new()),
        TransferState::Taken(receipt) | TransferState::Divided(receipt) => {
            (Some(step(&receipt.taken, receipt.items)), String::new())
        }
        TransferState::Declined(declined, why) => (Some(step(declined, row.items)), why.clone()),
    };
    let profile = |receipt: &TransferAnswer| format!("{}@{}", receipt.profile, receipt.version);
    Transfer {
        case_id: row.case.to_string(),
        from_unit_id: row.from.to_string(),
        to_unit_id: row.to.to_string(),
        reason: row.reason.clone(),
        document: row.document.clone(),
        state: row.state.name().to_owned(),
        offered: Some(step(&row.offered, row.items)),
        answered,
        declined_reason,
        profile: text_or_empty(row.state.receipt().map(profile)),
    }
}

fn case_to_wire(look: &ReadContext<'_>, row: &CaseRow) -> Result<Case, Stop> {
    let until = case::retention_end(look.rows, row, clock::read(look.rows)?.t)?;
    let (state, outcome) = match row.state {
        CaseState::Open(_) => (WireState::Open, WireOutcome::Unspecified),
        CaseState::Closed(outcome, _) => (WireState::Closed, outcome_to_wire(outcome)),
        CaseState::Archived => (WireState::Archived, WireOutcome::Unspecified),
    };
    Ok(Case {
        case_id: row.id.to_string(),
        unit_id: row.unit.to_string(),
        title: row.title.clone(),
        opened_by: row.opened_by.to_string(),
        record_seq: row.seq.0,
        items: row.items,
        state: state.into(),
        outcome: outcome.into(),
        archives: row.archives.iter().map(|row| archiving_to_wire(look.rows, row)).collect::<Result<_, _>>()?,
        kept_until_unix_ms: until.map(|until| until.0),
        former_numbers: row.formers.iter().map(former_number_to_wire).collect(),
    })
}

fn former_number_to_wire(row: &FormerNumber) -> WireFormer {
    WireFormer {
        case_id: row.number.to_string(),
        reason: row.reason.clone(),
        by: row.by.to_string(),
        at_unix_ms: row.at.0,
        record_seq: row.seq.0,
    }
}

fn archiving_to_wire(rows: &dyn Rows, row: &CaseArchivingRow) -> Result<WireArchive, Stop> {
    let corrected = Corrected::split_in_force_from_proposed(rows, row.corrected)?;
    let (term_months, permanent) = term_to_wire(row.archive.term);
    Ok(WireArchive {
        date_unix_ms: row.archive.date.0,
        term_months,
        permanent,
        entered_unix_ms: row.entered.0,
        by: row.by.to_string(),
        record_seq: row.seq.0,
        correction_id: text_or_empty(corrected.in_force),
        proposed_correction_id: text_or_empty(corrected.proposed),
    })
}

/// The correction that a row names, by whether it counts yet.
#[derive(Default)]
struct Corrected {
    in_force: Option<CorrectionId>,
    proposed: Option<CorrectionId>,
}

impl Corrected {
    fn split_in_force_from_proposed(rows: &dyn Rows, named: Option<CorrectionId>) -> Result<Self, Stop> {
        let Some(id) = named else { return Ok(Self::default()) };
        Ok(match correction::state_at(&correction::read(rows, id)?, clock::read(rows)?.t) {
            CorrectionStatus::InForce => Self { in_force: named, proposed: None },
            CorrectionStatus::Proposed | CorrectionStatus::Approved => Self { in_force: None, proposed: named },
            CorrectionStatus::Withdrawn => Self::default(),
        })
    }
}

/// Parses a dossier term. A missing term is left for the rules to refuse.
pub(super) fn parse_term(months: u32, permanent: bool) -> Result<Option<CaseFileTerm>, Refusal> {
    match (months, permanent) {
        (0, false) => Ok(None),
        (0, true) => Ok(Some(CaseFileTerm::Permanent)),
        (months, false) => Ok(Some(CaseFileTerm::Months(months))),
        (_, true) => Err(Refusal::invalid(msg!("case-term-months-or-permanent"))),
    }
}

pub(super) const fn term_to_wire(term: CaseFileTerm) -> (u32, bool) {
    match term {
        CaseFileTerm::Months(months) => (months, false),
        CaseFileTerm::Permanent => (0, true),
    }
}

fn parse_outcome(outcome: WireOutcome) -> Result<Outcome, Refusal> {
    match outcome {
        WireOutcome::Unspecified => Err(Refusal::invalid(msg!(
            "case-outcome-field-invalid",
            outcomes = Joint::Comma.join_terms(Outcome::ALL.map(Outcome::name))
        ))),
        WireOutcome::NotFiled => Ok(Outcome::NotFiled),
        WireOutcome::Withdrawn => Ok(Outcome::Withdrawn),
        WireOutcome::NotPunished => Ok(Outcome::NotPunished),
        WireOutcome::Transferred => Ok(Outcome::Transferred),
        WireOutcome::Concluded => Ok(Outcome::Concluded),
        WireOutcome::Mistaken => Ok(Outcome::Mistaken),
    }
}

const fn outcome_to_wire(outcome: Outcome) -> WireOutcome {
    match outcome {
        Outcome::NotFiled => WireOutcome::NotFiled,
        Outcome::Withdrawn => WireOutcome::Withdrawn,
        Outcome::NotPunished => WireOutcome::NotPunished,
        Outcome::Transferred => WireOutcome::Transferred,
        Outcome::Concluded => WireOutcome::Concluded,
        Outcome::Mistaken => WireOutcome::Mistaken,
    }
}

const _: () = assert!(limits::BATCH_ITEMS_MAX * 18 < limits::MESSAGE_BYTES_MAX, "a batch of ids fits a message");
