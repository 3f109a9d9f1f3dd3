//! Takeovers 接管: one custodian brings in the footage of an old store, with that system's claims as labels.
//!
//! Such footage is never late and never in quarantine for its camera, so another office must open the takeover. Its retention
//! counts from the seal, or from the recording once two offices have signed for that. None of it falls due in its first 90 days.

use strongroom_profile::{act::Act, words::check_label_name};
use strongroom_types::{
    CaseId, ItemId, Message, NameDigest, PrincipalId, RecordSeq, Refusal, Role, Rule, Sha256Digest, UnixMillis, limits,
    media_facts::{Finding, Source},
    msg,
    rows::{Rows, Table},
    takeover::{CASE, CASE_TITLE, NAME},
    time::DAY_MS,
};

use crate::{
    base::{
        check::{self, check_required_field, sha256},
        names,
        record::Facts,
        step::{DisposalStepRow, RoleStepRow, Stop},
    },
    item::{DEVICE_TIME_MIN, Description, ItemRow},
    keeping::case::{self, BindCase, CASES},
    registers::{
        access::{self, PrincipalRow, require_different_person, role_refusal},
        decision::Decision,
        two_person,
    },
    rulebook::minimum_retention::Retention,
};

/// By the digest of their names.
pub const TAKEOVERS: Table<NameDigest, TakeoverRow> = Table::new(167, "takeovers");

/// The offices have this long to hold or bind what the old store kept for a reason.
const GRACE_MS: i64 = 90 * DAY_MS;
/// With these, the index's time may be wrong, or that of another file.
const DOUBTS: [Finding; 3] = [Finding::TimesDisagree, Finding::ClockFault, Finding::OldDigestDiffers];
const RULE: Rule = Rule::C1;

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct TakeoverRow {
    #[n(0)]
    pub opening: OpenTakeover,
    #[n(1)]
    pub opened: DisposalStepRow,
    /// The signatures for counting retention from the recording.
    #[n(2)]
    pub backdated: Vec<RoleStepRow>,
    #[n(3)]
    pub items: u64,
    /// The digest of its report, and the record of its end.
    #[n(4)]
    pub report: Option<(Sha256Digest, RecordSeq)>,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct OpenTakeover {
    #[n(0)]
    pub name: String,
    /// The old system, in words.
    #[n(1)]
    pub system: String,
    #[n(2)]
    pub custodian: PrincipalId,
}

/// One of the two signatures.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct BackdateTakeover {
    #[n(0)]
    pub name: String,
    #[n(1)]
    pub reason: String,
}

/// Ends a takeover with the figures of its report.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct FinishTakeover {
    #[n(0)]
    pub name: String,
    #[n(1)]
    pub report: Sha256Digest,
    #[n(2)]
    pub taken: u64,
    #[n(3)]
    pub different: u64,
    #[n(4)]
    pub missing: u64,
    #[n(5)]
    pub not_taken: u64,
    #[n(6)]
    pub not_in_index: u64,
}

/// Opens a takeover, or gives an open one to another custodian.
pub(crate) fn open(decision: &mut Decision<'_>, command: &OpenTakeover) -> Result<RecordSeq, Stop> {
    let by = decision.authorize_agency_wide(Act::TakeoverOpen)?;
    check_label_name(&command.name)?;
    check_required_field(msg!("the-takeover-system"), &command.system, RULE)?;
    let custodian = access::read_active_principal(decision, &command.custodian)?;
    if !custodian.roles.contains(&Role::Custodian) {
        let message = msg!("takeover-needs-custodian", person = custodian.id);
        refuse!(
            InvalidArgument,
            RULE,
            message,
            msg!("hint-ask-permitted-role", roles = Message::term(Role::Custodian))
        );
    }
    require_different_person(&by.id, &custodian.id, msg!("takeover-opened-by-its-custodian"))?;
    let opening = command.clone();
    let opened = decision.new_disposal_step(&by.id);
    let row = match TAKEOVERS.read(&*decision.rows, &row_key(&command.name))? {
        Some(row) if row.report.is_none() && row.opening.system == command.system && row.opening != opening => {
            TakeoverRow { opening, ..row }
        }
        Some(_) => {
            refuse!(AlreadyExists, RULE, msg!("takeover-exists", name = command.name), msg!("hint-choose-another-name"))
        }
        None if TAKEOVERS.scan(&*decision.rows, &(), None, limits::TAKEOVERS_MAX)?.len() == limits::TAKEOVERS_MAX => {
            return Err(Refusal::invalid(msg!("takeovers-too-many", max = limits::TAKEOVERS_MAX)).into());
        }
        None => TakeoverRow { opening, opened, backdated: Vec::new(), items: 0, report: None },
    };
    Ok(write_and_record(
        decision,
        Act::TakeoverOpen,
        &row,
        facts!(Title = &command.system, Principal = &command.custodian),
    ))
}

pub(crate) fn sign_backdating(decision: &mut Decision<'_>, command: &BackdateTakeover) -> Result<RecordSeq, Stop> {
    let by = decision.authorize_agency_wide(Act::TakeoverBackdate)?;
    check_required_field(msg!("the-reason"), &command.reason, RULE)?;
    let mut row = read_open_takeover(&*decision.rows, &command.name)?;
    if row.is_backdated() {
        refuse!(
            WrongState,
            RULE,
            msg!("takeover-backdated-already", name = command.name),
            msg!("hint-no-action-needed")
        );
    }
    row.backdated.retain(|first| first.may_still_take_second_step(decision.wall));
    let facts = facts!(
        ..two_person::add_legal_or_head_signature(decision, &by, &mut row.backdated)?,
        ReasonGiven = &command.reason
    );
    Ok(write_and_record(decision, Act::TakeoverBackdate, &row, facts))
}

pub(crate) fn finish(decision: &mut Decision<'_>, command: &FinishTakeover) -> Result<RecordSeq, Stop> {
    let by = decision.authorize(Act::TakeoverFinish)?;
    let mut row = read_own_open_takeover(&*decision.rows, &by, &command.name)?;
    row.report = Some((command.report, decision.next_seq()));
    let FinishTakeover { taken, different, missing, not_taken, not_in_index, .. } = *command;
    let figures = [
        ("taken", taken),
        ("different", different),
        ("missing", missing),
        ("not_taken", not_taken),
        ("not_in_index", not_in_index),
    ];
    let form = check::render_form_fields(&figures.map(|(name, count)| (name.to_owned(), count.to_string())).into());
    let facts =
        facts!(Digest = command.report.as_bytes().as_slice(), Count = row.items, Form = form.unwrap_or_default());
    Ok(write_and_record(decision, Act::TakeoverFinish, &row, facts))
}

/// The takeover that an original is sent under, if it claims to be. Refuses any sender but its custodian.
pub(super) fn authorize_claimed_takeover(
    rows: &dyn Rows,
    sender: &PrincipalRow,
    about: &Description,
) -> Result<Option<TakeoverRow>, Stop> {
    if !about.is_from_old_store() {
        return Ok(None);
    }
    let row = read_own_open_takeover(rows, sender, about.labels.get(NAME).map_or("", String::as_str))?;
    if !sender.roles.contains(&Role::Custodian) {
        return Err(
            role_refusal(sender, Message::term(Act::TakeoverFinish.name()), &[Role::Custodian], Rule::C5).into()
        );
    }
    // It would count in that activity's month.
    if about.activity.is_some() || about.device.is_desk() {
        return Err(Refusal::invalid(msg!("takeover-upload-invalid")).into());
    }
    if let Some(number) = parse_case_label(rows, about)? {
        case::named::find_usable_by_number(rows, &number, &about.unit)?;
    }
    Ok(Some(row))
}

impl TakeoverRow {
    #[must_use]
    pub const fn is_backdated(&self) -> bool {
        self.backdated.len() == 2
    }

    /// The start of an item's retention. A time that cannot be true, is in doubt, or is only that of a file, moves nothing.
    pub(super) fn retention_start(&self, about: &Description, at_seal: UnixMillis) -> UnixMillis {
        let is_stated = |source| ![Source::Unknown, Source::FileSystem].contains(&source);
        let is_dated = about.facts.as_ref().is_some_and(|facts| is_stated(facts.start_source));
        let is_doubted = about.sender_reported_findings().any(|found| DOUBTS.contains(&found));
        if self.is_backdated() && is_dated && !is_doubted && about.recorded_start >= DEVICE_TIME_MIN {
            about.recorded_start.max(about.recorded_end).min(at_seal)
        } else {
            at_seal
        }
    }
}

/// Keeps an item for its first 90 days, also under a floor that its profile gets only later.
pub(super) fn with_grace_period(retention: Retention, at_seal: UnixMillis) -> Retention {
    let grace_until = at_seal.plus_ms(GRACE_MS).plus_months_rounded_up(0);
    Retention { floor_until: retention.floor_until.max(Some(grace_until)), ..retention }
}

/// Counts a sealed item, and binds it to its old case in the same entry, so that it is never without that case.
pub(super) fn count_item_and_bind_case(
    decision: &mut Decision<'_>,
    row: TakeoverRow,
    (id, item): (ItemId, &ItemRow),
) -> Result<(), Stop> {
    TAKEOVERS.write(decision.rows, &row_key(&row.opening.name), &TakeoverRow { items: row.items + 1, ..row });
    bind_to_old_case(decision, id, item)
}

/// Binds an item that was taken over to its old case, unless it is in quarantine. Its release calls this again.
pub(super) fn bind_to_old_case(decision: &mut Decision<'_>, id: ItemId, item: &ItemRow) -> Result<(), Stop> {
    let about = &item.description;
    if item.quarantined || !about.is_from_old_store() {
        return Ok(());
    }
    let Some(case) = parse_case_label(&*decision.rows, about)? else { return Ok(()) };
    let title = about.labels.get(CASE_TITLE).map_or("", String::as_str);
    case::named::find_or_open(decision, &case, &about.unit, title)?;
    case::bind_items(decision, &BindCase { case, items: vec![id] }).map(drop)
}

/// Takes back a signature that its owner has disowned. Items that were sealed under it stay as they are.
pub(crate) fn drop_disowned_signature(decision: &mut Decision<'_>, name: &str, seq: RecordSeq) -> Result<(), Stop> {
    let mut row = read_open_takeover(&*decision.rows, name)?;
    row.backdated.retain(|step| step.seq != seq);
    TAKEOVERS.write(decision.rows, &row_key(name), &row);
    Ok(())
}

fn parse_case_label(rows: &dyn Rows, about: &Description) -> Result<Option<CaseId>, Stop> {
    let Some(text) = about.labels.get(CASE) else { return Ok(None) };
    let number: CaseId = text.parse().map_err(|error| Refusal::invalid(msg!("field-invalid", field = CASE, error)))?;
    Ok(Some(names::registered_spelling(rows, &CASES, &number)?))
}

fn read_own_open_takeover(rows: &dyn Rows, who: &PrincipalRow, name: &str) -> Result<TakeoverRow, Stop> {
    let row = read_open_takeover(rows, name)?;
    if row.opening.custodian != who.id {
        let message = msg!("takeover-of-other-custodian", name, person = row.opening.custodian);
        refuse!(NotYourStep, RULE, message, msg!("hint-open-takeover"));
    }
    Ok(row)
}

fn read_open_takeover(rows: &dyn Rows, name: &str) -> Result<TakeoverRow, Stop> {
    let shown: String = name.chars().take(limits::NAME_BYTES_MAX).collect();
    match TAKEOVERS.read(rows, &row_key(name))?.filter(|row| row.report.is_none()) {
        Some(row) => Ok(row),
        None => refuse!(
            NotFound,
            RULE,
            msg!("takeover-not-open", name = Message::quoted(shown)),
            msg!("hint-open-takeover")
        ),
    }
}

fn write_and_record(decision: &mut Decision<'_>, act: Act, row: &TakeoverRow, facts: Facts) -> RecordSeq {
    TAKEOVERS.write(decision.rows, &row_key(&row.opening.name), row);
    decision.append_record(act, RULE, Vec::new(), facts!(..facts, Takeover = &row.opening.name))
}

fn row_key(name: &str) -> NameDigest {
    NameDigest::new(sha256(name.as_bytes()))
}
