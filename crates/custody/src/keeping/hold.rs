//! Holds 暂缓销毁: named legal matters that forbid disposal of what they cover.
//!
//! A hold covers items, their activities, cases and queries. Holds are looked up when somebody asks why an item is
//! kept, and are never written into the items. So a hold on a case of a hundred thousand items takes effect in one
//! small write, and also covers items that are bound or sealed later. [`crate::selector`] says what a query matches,
//! and [`crate::retention`] extends a hold to the whole recording.
//!
//! One person can place a hold. A release exposes footage to disposal, and so takes two offices.

pub(crate) mod unit;

use std::collections::BTreeSet;

use strongroom_profile::act::Act;
use strongroom_types::{
    ActivityId, CaseId, Cite, HoldId, ItemId, Message, PrincipalId, Reason, RecordSeq, Refusal, Rule, UnitId,
    UnixMillis, limits, msg,
    rows::{RowError, Rows, Table},
};

use crate::{
    base::{
        check::{check_required_field, check_text_length},
        names,
        record::{Fact, Facts},
        scan,
        step::{RoleStepRow, Stop},
    },
    item::{
        query::{HoldQuery, check_query, check_units_devices_and_words, describe_query},
        read_sealed,
    },
    keeping::{case, gone, shared, transfer::check_rights_over_item},
    registers::{
        access::{PrincipalRow, require_within_unit},
        decision::Decision,
        two_person::{self, LEGAL_AND_HEAD},
    },
};

pub const HOLDS: Table<HoldId, HoldRow> = Table::new(24, "holds");

/// Holds that name an item, released ones too.
pub const HOLDS_BY_ITEM: Table<(ItemId, HoldId), HoldId> = Table::new(25, "holds_by_item");

/// Holds that name a case, released ones too.
pub const HOLDS_BY_CASE: Table<(CaseId, HoldId), HoldId> = Table::new(26, "holds_by_case");

/// Holds that cover an activity, released ones too.
pub const HOLDS_BY_ACTIVITY: Table<(ActivityId, HoldId), HoldId> = Table::new(38, "holds_by_activity");

/// The holds in force that have a query.
pub const QUERY_HOLDS: Table<HoldId, HoldId> = Table::new(27, "query_holds");

/// The reserved prefix of the holds that a rule places on items handed out under a request.
pub(crate) const OF_REQUEST: &str = "REQ-";

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct HoldRow {
    /// The matter's name 事项名称.
    #[n(0)]
    pub id: HoldId,
    /// The authority that asks for the hold 依据.
    #[n(1)]
    pub authority: String,
    /// The number of the authority's letter 来函文号.
    #[n(2)]
    pub document: String,
    #[n(3)]
    pub reason: String,
    #[n(4)]
    pub placed_by: PrincipalId,
    /// Unit of the person who placed it. None means the whole agency, also once it names something outside the unit.
    #[n(5)]
    pub unit: Option<UnitId>,
    /// When, by the wall clock.
    #[n(6)]
    pub placed_at: UnixMillis,
    /// Record of its placing.
    #[n(7)]
    pub seq: RecordSeq,
    /// Items that were named one by one.
    #[n(8)]
    pub items: u64,
    /// Cases that it covers, with what is bound to them at any time.
    #[n(9)]
    pub cases: Vec<CaseId>,
    /// Queries that it covers, with what matches at any time.
    #[n(10)]
    pub queries: Vec<HoldQuery>,
    #[n(11)]
    pub state: HoldState,
    /// Activities that it covers whole, because items of them were named.
    #[n(12)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub activities: u64,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub enum HoldState {
    /// It forbids disposal.
    #[n(0)]
    Standing,
    /// It forbids disposal; one office has asked for its release, for this reason.
    #[n(1)]
    Releasing(#[n(0)] RoleStepRow, #[n(1)] String),
    /// Released by two offices.
    #[n(2)]
    Released(#[n(0)] RoleStepRow, #[n(1)] RoleStepRow, #[n(2)] String),
}

impl HoldRow {
    /// Whether it forbids disposal.
    #[must_use]
    pub const fn is_in_force(&self) -> bool {
        match self.state {
            HoldState::Standing | HoldState::Releasing(..) => true,
            HoldState::Released(..) => false,
        }
    }
}

/// The items, cases and queries that a hold is placed on.
#[derive(Clone, Debug, Default, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct HoldScope {
    #[n(0)]
    pub items: Vec<ItemId>,
    #[n(1)]
    pub cases: Vec<CaseId>,
    #[n(2)]
    pub queries: Vec<HoldQuery>,
    /// Whether it covers everything of the items' activities, and not these items alone.
    #[n(3)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub whole_activities: bool,
}

impl HoldScope {
    /// A hold on nothing is a mistake, in its preview too.
    pub fn refuse_empty(&self) -> Result<(), Refusal> {
        if self.items.is_empty() && self.cases.is_empty() && self.queries.is_empty() {
            return Err(Refusal::invalid(msg!("hold-scope-empty")));
        }
        Ok(())
    }
}

/// Places a hold, or widens one that stands.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct PlaceHold {
    /// The matter's name.
    #[n(0)]
    pub hold: HoldId,
    /// The authority that asks for the hold.
    #[n(1)]
    pub authority: String,
    /// The number of the authority's letter; may be empty.
    #[n(2)]
    pub document: String,
    #[n(3)]
    pub reason: String,
    #[n(4)]
    pub scope: HoldScope,
}

/// Takes one of the two steps that release a hold.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ReleaseHold {
    /// The matter's name.
    #[n(0)]
    pub hold: HoldId,
    #[n(1)]
    pub reason: String,
}

/// The hold of this name.
pub fn read(rows: &(impl Rows + ?Sized), id: &HoldId) -> Result<HoldRow, Stop> {
    HOLDS.read(rows, id)?.ok_or_else(|| Refusal::not_found(msg!("the-hold", hold = id)).into())
}

/// The holds in force that have a query. Any of them may match any item, so read them once for many items.
pub fn holds_with_query(rows: &(impl Rows + ?Sized)) -> Result<Vec<HoldRow>, RowError> {
    let ids = QUERY_HOLDS.scan(rows, &(), None, limits::QUERY_HOLDS_MAX)?;
    ids.into_iter().map(|(_, id)| read_indexed_hold(rows, &id)).collect()
}

/// Holds that stand and name an item, one of these activities, or one of these cases.
pub(crate) fn holds_on_item_activity_or_case<'a>(
    rows: &(impl Rows + ?Sized),
    id: ItemId,
    activities: &BTreeSet<ActivityId>,
    cases: impl IntoIterator<Item = &'a CaseId>,
) -> Result<Vec<HoldRow>, RowError> {
    let mut named = BTreeSet::from_iter(scan::values_under_prefix(&HOLDS_BY_ITEM, rows, &id)?);
    for activity in activities {
        named.extend(scan::values_under_prefix(&HOLDS_BY_ACTIVITY, rows, activity)?);
    }
    for case in cases {
        named.extend(scan::values_under_prefix(&HOLDS_BY_CASE, rows, case)?);
    }
    let holds = named.iter().map(|id| read_indexed_hold(rows, id)).collect::<Result<Vec<_>, _>>()?;
    Ok(holds.into_iter().filter(HoldRow::is_in_force).collect())
}

/// The hold as of `now`: a first signature for its release is dropped if that signature no longer counts. The release
/// and the readers share this function, so that nobody is shown a signature that the release would ignore.
pub fn without_lapsed_release_signature(
    rows: &(impl Rows + ?Sized),
    row: HoldRow,
    now: UnixMillis,
) -> Result<HoldRow, RowError> {
    Ok(match &row.state {
        HoldState::Releasing(first, _) if !two_person::is_first_signature_valid(rows, first, now)? => {
            HoldRow { state: HoldState::Standing, ..row }
        }
        HoldState::Standing | HoldState::Releasing(..) | HoldState::Released(..) => row,
    })
}

fn read_indexed_hold(rows: &(impl Rows + ?Sized), id: &HoldId) -> Result<HoldRow, RowError> {
    HOLDS
        .read(rows, id)?
        .ok_or_else(|| RowError::Corrupt { table: HOLDS.name, detail: format!("hold {id} is listed but is not there") })
}

pub(crate) fn place(decision: &mut Decision<'_>, command: &PlaceHold) -> Result<(HoldRow, RecordSeq), Stop> {
    let by = decision.authorize(Act::HoldPlace)?;
    check_required_field(msg!("the-hold-authority"), &command.authority, Rule::G3)?;
    check_required_field(msg!("the-reason"), &command.reason, Rule::G3)?;
    check_text_length(msg!("the-document"), &command.document)?;
    if command.hold.as_str().starts_with(OF_REQUEST) {
        let message = msg!("hold-name-reserved", hold = command.hold);
        return Err(Refusal::invalid(message).into());
    }
    command.scope.refuse_empty()?;
    // Set erased items apart before checking the scope, so that one erased item does not prevent the hold on the rest.
    // Their activities are looked up first, while the scope still names those items.
    let of_gone = gone::activities_of_gone_scope_items(&*decision.rows, &command.scope, Some(&by))?;
    let keeps_more = !command.scope.cases.is_empty()
        || !command.scope.queries.is_empty()
        || gone::has_disposed_item_within_reach(&*decision.rows, &command.scope.items, &by)?;
    let items = gone::scope_items_plus_surviving_members(&*decision.rows, &command.scope, &by)?;
    let (items, gone) = gone::split_off_gone_items(decision, &items, keeps_more)?;
    let command = &PlaceHold { scope: HoldScope { items, ..command.scope.clone() }, ..command.clone() };
    check_scope(decision, &by, &command.scope)?;
    let seq = decision.next_seq();
    let mut row = match HOLDS.read(decision.rows, &command.hold)? {
        Some(row) => check_may_widen(&by, command, row)?,
        None => {
            names::claim_name(decision.rows, &command.hold)?;
            new_hold_row(command, &by.id, by.unit.clone(), decision)
        }
    };
    if by.unit.is_none()
        && !unit::is_scope_within_unit(&*decision.rows, row.unit.as_ref(), &command.scope, gone.keys().copied())?
    {
        row.unit = None;
    }
    let activities = &activities_of_scope(&*decision.rows, &command.scope)? | &of_gone;
    add_scope(decision, &mut row, &command.scope, &activities)?;
    let mut facts = placement_facts(command);
    if !activities.is_empty() {
        facts.insert(Fact::Activity, shared::join_activity_names(&activities).into());
    }
    decision.append_record(Act::HoldPlace, Rule::G3, command.scope.items.clone(), facts);
    gone::index_hold_on_gone_items(decision.rows, &row.id, &by, gone.keys().copied())?;
    gone::record_left_out_items(decision, Act::HoldPlace, gone);
    // Cancel a pending release: its first signer did not know what the hold covers now.
    if let HoldState::Releasing(first, _) = &row.state {
        cancel_release(decision, &row.id, first.seq)?;
        row.state = HoldState::Standing;
    }
    Ok((row, seq))
}

/// Places or widens a hold that a rule requires. The caller needs no right to place holds.
pub(crate) fn place_by_rule(
    decision: &mut Decision<'_>,
    by: &PrincipalId,
    command: &PlaceHold,
    rule: Cite<'_>,
) -> Result<(), Stop> {
    let found = HOLDS.read(&*decision.rows, &command.hold)?;
    if found.is_none() {
        names::add_or_remove_spelling(decision.rows, names::Register::Hold, command.hold.as_str(), true)?;
    }
    let mut row = found.unwrap_or_else(|| new_hold_row(command, by, None, decision));
    add_scope(decision, &mut row, &command.scope, &BTreeSet::new())?;
    decision.append_record(Act::HoldPlace, rule, command.scope.items.clone(), placement_facts(command));
    Ok(())
}

fn new_hold_row(command: &PlaceHold, by: &PrincipalId, unit: Option<UnitId>, decision: &Decision<'_>) -> HoldRow {
    HoldRow {
        id: command.hold.clone(),
        authority: command.authority.clone(),
        document: command.document.clone(),
        reason: command.reason.clone(),
        placed_by: by.clone(),
        unit,
        placed_at: decision.wall,
        seq: decision.next_seq(),
        items: 0,
        cases: Vec::new(),
        queries: Vec::new(),
        state: HoldState::Standing,
        activities: 0,
    }
}

/// Takes one of the two steps of a release. The hold stays in force until the second office has signed.
pub(crate) fn sign_release(decision: &mut Decision<'_>, command: &ReleaseHold) -> Result<(HoldRow, RecordSeq), Stop> {
    let by = decision.authorize(Act::HoldRelease)?;
    check_required_field(msg!("the-reason"), &command.reason, Rule::C1)?;
    let mut row =
        without_lapsed_release_signature(&*decision.rows, read(decision.rows, &command.hold)?, decision.wall)?;
    check_rights_over_hold(&by, &row)?;
    let seq = decision.next_seq();
    row.state = match row.state {
        HoldState::Released(..) => {
            refuse!(
                WrongState,
                Rule::C1,
                msg!("hold-already-released", hold = row.id),
                msg!("hint-other-holds-remain")
            );
        }
        HoldState::Releasing(first, why) => {
            let offices = (&LEGAL_AND_HEAD[..], Some(&first));
            let second = two_person::check_and_build_next_office_step(
                decision,
                &by,
                offices,
                msg!("hold-release-same-person"),
                |open| {
                    let message = msg!("hold-release-same-office", role = first.role, hold = row.id);
                    let remedy = msg!("hint-hold-needs-second-release", role = Message::term(open[0]));
                    Refusal::new(Reason::ApprovalMissing, Rule::C1, message, remedy)
                },
            )?;
            HoldState::Released(first, second, why)
        }
        HoldState::Standing => HoldState::Releasing(
            two_person::new_step_in_any_office(decision, &by, &LEGAL_AND_HEAD),
            command.reason.clone(),
        ),
    };
    let done = !row.is_in_force();
    if done && !row.queries.is_empty() {
        QUERY_HOLDS.remove(decision.rows, &row.id);
    }
    HOLDS.write(decision.rows, &row.id, &row);
    let facts = facts!(Hold = &row.id, ReasonGiven = &command.reason, State = state_name(&row));
    decision.append_record(Act::HoldRelease, Rule::C1, Vec::new(), facts);
    Ok((row, seq))
}

/// Cancels a pending release, but only if `step` is the record of its first signature: a newer release is left alone.
pub(crate) fn cancel_release(decision: &mut Decision<'_>, hold: &HoldId, step: RecordSeq) -> Result<(), Stop> {
    let mut row = read(decision.rows, hold)?;
    if matches!(&row.state, HoldState::Releasing(first, _) if first.seq == step) {
        row.state = HoldState::Standing;
        HOLDS.write(decision.rows, hold, &row);
        let facts = facts!(Hold = hold.as_str(), State = state_name(&row));
        decision.append_record(Act::HoldKeep, Rule::C1, Vec::new(), facts);
    }
    Ok(())
}

/// Where a hold stands, as one word.
#[must_use]
pub const fn state_name(row: &HoldRow) -> &'static str {
    match row.state {
        HoldState::Standing => "standing",
        HoldState::Releasing(..) => "releasing",
        HoldState::Released(..) => "released",
    }
}

/// The releases that are missing before a hold ends, each with the role that can give it.
#[must_use]
pub fn describe_missing_releases(row: &HoldRow) -> Vec<Message> {
    let first = match &row.state {
        HoldState::Standing => None,
        HoldState::Releasing(first, _) => Some(first),
        HoldState::Released(..) => return Vec::new(),
    };
    let missing = two_person::offices_yet_to_sign(&LEGAL_AND_HEAD, first);
    missing.map(|role| msg!("the-release-by-role", role = Message::term(role))).collect()
}

fn check_may_widen(by: &PrincipalRow, command: &PlaceHold, row: HoldRow) -> Result<HoldRow, Refusal> {
    check_rights_over_hold(by, &row)?;
    if !row.is_in_force() {
        refuse!(
            AlreadyExists,
            Rule::G3,
            msg!("released-hold-name-reused", hold = row.id),
            msg!("hint-choose-new-hold-name")
        );
    }
    if row.authority != command.authority {
        refuse!(
            AlreadyExists,
            Rule::G3,
            msg!(
                "hold-authority-mismatch",
                hold = row.id,
                authority = row.authority,
                given_authority = command.authority
            ),
            msg!("hint-match-hold-authority")
        );
    }
    Ok(row)
}

/// Activities that a scope covers whole. Refuses with `NOT_FOUND` where an item is not there.
pub fn activities_of_scope(rows: &(impl Rows + ?Sized), scope: &HoldScope) -> Result<BTreeSet<ActivityId>, Stop> {
    let mut activities = BTreeSet::new();
    if scope.whole_activities {
        for item in &scope.items {
            activities.extend(shared::all_activities_of_item(rows, *item, &read_sealed(rows, *item)?)?);
        }
    }
    Ok(activities)
}

/// Adds a scope to a hold. Nothing is taken out, because one person could then bypass the release by two offices.
fn add_scope(
    decision: &mut Decision<'_>,
    row: &mut HoldRow,
    scope: &HoldScope,
    activities: &BTreeSet<ActivityId>,
) -> Result<(), Stop> {
    for activity in activities {
        let key = (activity.clone(), row.id.clone());
        if HOLDS_BY_ACTIVITY.read(decision.rows, &key)?.is_none() {
            HOLDS_BY_ACTIVITY.write(decision.rows, &key, &row.id);
            row.activities += 1;
        }
    }
    for item in &scope.items {
        let key = (*item, row.id.clone());
        if HOLDS_BY_ITEM.read(decision.rows, &key)?.is_none() {
            HOLDS_BY_ITEM.write(decision.rows, &key, &row.id);
            row.items += 1;
            if !scope.whole_activities {
                shared::ONLY_THIS.write(decision.rows, (*item, row.seq), &());
            }
        } else if scope.whole_activities {
            shared::ONLY_THIS.remove(decision.rows, (*item, row.seq));
        }
    }
    for case in &scope.cases {
        if !row.cases.contains(case) {
            HOLDS_BY_CASE.write(decision.rows, &(case.clone(), row.id.clone()), &row.id);
            row.cases.push(case.clone());
        }
    }
    let first_query = row.queries.is_empty();
    for query in &scope.queries {
        if !row.queries.contains(query) {
            row.queries.push(query.clone());
        }
    }
    let max = limits::HOLD_SCOPES_MAX;
    if row.cases.len() > max || row.queries.len() > max {
        return Err(Refusal::invalid(msg!("hold-scope-too-large", max)).into());
    }
    if first_query && !row.queries.is_empty() {
        // `holds_with_query` reads a limited number of holds, so a hold beyond that limit would silently keep nothing.
        let standing = QUERY_HOLDS.scan(decision.rows, &(), None, limits::QUERY_HOLDS_MAX)?.len();
        if standing >= limits::QUERY_HOLDS_MAX {
            let message = msg!("hold-by-query-limit", count = standing);
            let remedy = msg!("hint-avoid-hold-by-query");
            refuse!(WrongState, Rule::G3, message, remedy);
        }
        QUERY_HOLDS.write(decision.rows, &row.id, &row.id);
    }
    HOLDS.write(decision.rows, &row.id, row);
    Ok(())
}

fn check_scope(decision: &Decision<'_>, by: &PrincipalRow, scope: &HoldScope) -> Result<(), Stop> {
    if !scope.items.is_empty() {
        case::check_item_list(&scope.items)?;
    }
    for item in &scope.items {
        check_rights_over_item(&*decision.rows, by, *item, &read_sealed(&*decision.rows, *item)?)?;
    }
    for id in &scope.cases {
        require_within_unit(by, &case::read(&*decision.rows, id)?.unit)?;
    }
    for query in &scope.queries {
        check_query(by, query)?;
        check_units_devices_and_words(&*decision.rows, query)?;
    }
    Ok(())
}

/// Refuses a person whose rights do not cover the hold's unit. A hold without a unit needs agency-wide rights.
pub fn check_rights_over_hold(by: &PrincipalRow, row: &HoldRow) -> Result<(), Refusal> {
    match (&row.unit, &by.unit) {
        (Some(unit), _) => require_within_unit(by, unit),
        (None, None) => Ok(()),
        (None, Some(own)) => refuse!(
            OutsideUnit,
            Rule::C5,
            msg!("hold-exceeds-own-unit", person = by.id, unit = own, hold = row.id),
            msg!("hint-hold-ask-agency-staff")
        ),
    }
}

fn placement_facts(command: &PlaceHold) -> Facts {
    let mut facts = facts!(Hold = &command.hold, Authority = &command.authority, ReasonGiven = &command.reason);
    if !command.document.is_empty() {
        facts.insert(Fact::Document, command.document.as_str().into());
    }
    let cases: Vec<_> = command.scope.cases.iter().map(CaseId::as_str).collect();
    if !cases.is_empty() {
        facts.insert(Fact::Case, cases.join("\n").into());
    }
    if !command.scope.queries.is_empty() {
        let told: Vec<_> = command.scope.queries.iter().map(describe_query).collect();
        facts.insert(Fact::Query, told.join("\n").into());
    }
    facts
}
