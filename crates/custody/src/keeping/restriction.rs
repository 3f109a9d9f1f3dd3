//! Restrictions 限制处理 add up: each has its own reason and record, and is lifted alone, by an office that may lift its kind.
//!
//! [`keeping::protection_in_effect`] says which of them reach an item.

pub(crate) mod merged;
pub(crate) mod overwritten;

use std::collections::BTreeSet;

use strongroom_profile::{act::Act, derived::Method};
use strongroom_types::{
    ItemId, Joint, Message, PrincipalId, RecordSeq, Refusal, RemovalId, Role, Rule, UnixMillis, msg,
    rows::{RowError, Rows},
};

use crate::{
    base::{
        check::{check_required_field, render_form_fields},
        record::{Fact, Facts},
        step::Stop,
        subtable::{Number, Subtable},
    },
    item::{
        ITEMS, ItemRow, derived, ending, read_sealed,
        recording::{Member, MemberRelation, Recording},
        trace::ItemForReports,
    },
    keeping::{
        self, KEEPING, RestrictionKind, RestrictionRow, RestrictionsAndClass, class::Classes, protection,
        transfer::check_rights_over_item,
    },
    registers::{
        access::{self, PrincipalRow},
        decision::Decision,
    },
};

/// Items with a suspicion of their own, or with a restriction or class that an upgrade has restored.
pub(crate) const TO_DECIDE: Subtable<ItemId, ItemId> =
    Subtable::new(Number::RestrictionsToDecide, "restrictions_to_decide");

const CUSTODIAN_AND_LEGAL: [Role; 2] = [Role::Custodian, Role::Legal];

/// What people have decided about the restrictions of one item.
#[derive(Clone, Debug, Default, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct Restrictions {
    /// Those that were set on this item and stand, oldest first.
    #[n(0)]
    pub own: Vec<RestrictionRow>,
    /// The records of other members' restrictions that an office has found not to concern this item.
    #[n(1)]
    pub released_from: Vec<RecordSeq>,
    /// The records by which an upgrade has put overwritten ones in force again, and when.
    #[n(2)]
    pub restored: Vec<(RecordSeq, UnixMillis)>,
    /// The last record that lowered its class under rules version 6, and so overrules the earlier classes of other members.
    #[n(3)]
    pub class_lowered: Option<RecordSeq>,
    /// Absent until its classes change under rules version 7. They lie here because the retention digest leaves this out.
    #[n(4)]
    pub classes: Option<Classes>,
    /// The records of restrictions and state secrets from which it was released while it could not differ from a film.
    #[n(5)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub released_as_alike: Vec<RecordSeq>,
}

impl Restrictions {
    /// Notes whether whoever releases the item from these records knows that it may differ from its film.
    pub(super) fn note_if_released_as_same_as_film(&mut self, records: &[RecordSeq], may_differ: bool) {
        self.released_as_alike.retain(|record| !records.contains(record));
        if !may_differ {
            self.released_as_alike.extend(records);
        }
    }
}

/// Restricts an item, or ends its restriction.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct RestrictItem {
    #[n(0)]
    pub item: ItemId,
    /// None ends its only restriction.
    #[n(1)]
    pub kind: Option<RestrictionKind>,
    #[n(2)]
    pub reason: String,
}

/// Lifts the one restriction that fits what is given.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct LiftRestriction {
    #[n(0)]
    pub item: ItemId,
    #[n(1)]
    pub kind: Option<RestrictionKind>,
    /// The record that set it. Only with this is an item released from a restriction that stays on another member.
    #[n(2)]
    pub record: Option<RecordSeq>,
    #[n(3)]
    pub reason: String,
}

/// The offices that may lift a restriction. Legal also lowers the class of a state secret, so it may clear a suspicion.
pub(crate) const fn roles_that_may_lift(kind: RestrictionKind) -> &'static [Role] {
    match kind {
        RestrictionKind::PersonalInformation | RestrictionKind::NonDuty => &CUSTODIAN_AND_LEGAL,
        RestrictionKind::SuspectedSecret => &[Role::Secrecy, Role::Legal],
    }
}

impl RestrictItem {
    pub(crate) const fn restrict_or_unrestrict_act(&self) -> Act {
        if self.kind.is_some() { Act::ItemRestrict } else { Act::ItemUnrestrict }
    }
}

pub(crate) fn restrict_or_lift(decision: &mut Decision<'_>, command: &RestrictItem) -> Result<RecordSeq, Stop> {
    let RestrictItem { item, kind, reason } = command.clone();
    let Some(kind) = kind else { return lift(decision, &LiftRestriction { item, kind: None, record: None, reason }) };
    let (by, _, row) = keeping::authorize_and_read_item(decision, Act::ItemRestrict, item)?;
    check_required_field(msg!("the-reason"), &reason, Rule::C1)?;
    // Each kind has room of its own, so that nothing stands in the way of a first suspicion.
    keeping::check_item_mark_limit(
        row.own_restrictions().own.iter().filter(|own| own.kind == kind).count(),
        "restrictions",
    )?;
    add_and_record(decision, item, kind, Said { by: &by.id, reason: &reason, rule: Rule::C1, facts: Facts::new() })
}

/// Restricts an item by a rule as a suspected state secret, unless it has that suspicion already.
pub(crate) fn restrict_as_suspected_secret(
    decision: &mut Decision<'_>,
    id: ItemId,
    reason: &str,
    by: &PrincipalId,
) -> Result<(), Stop> {
    let kind = RestrictionKind::SuspectedSecret;
    let is_same = |own: &RestrictionRow| own.kind == kind && own.reason == reason;
    if !keeping::read(&*decision.rows, id)?.own_restrictions().own.iter().any(is_same) {
        // The record of a tick has no person of its own.
        add_and_record(decision, id, kind, Said { by, reason, rule: Rule::B10, facts: facts!(Principal = by) })?;
    }
    Ok(())
}

/// Refuses a recording that a certificate calls removed as a secret. The two who can release a quarantine do not answer for secrets,
/// so no request opens it until its restriction is lifted.
pub(crate) fn refuse_removed_before_restore(rows: &(impl Rows + ?Sized), id: ItemId) -> Result<(), Stop> {
    for (_, restriction) in keeping::protection_in_effect(rows, id)?.restrictions {
        let shown_by = restriction.reason.strip_prefix("= ").and_then(|name| name.parse::<RemovalId>().ok());
        if let (RestrictionKind::SuspectedSecret, Some(removal)) = (restriction.kind, shown_by) {
            let message = msg!("item-removed-before-restore", item = id, removal);
            refuse!(Restricted, Rule::B10, message, msg!("hint-remove-again"));
        }
    }
    Ok(())
}

pub(crate) fn lift(decision: &mut Decision<'_>, command: &LiftRestriction) -> Result<RecordSeq, Stop> {
    let id = command.item;
    let (by, item, row) = keeping::authorize_and_read_item(decision, Act::ItemUnrestrict, id)?;
    check_required_field(msg!("the-reason"), &command.reason, Rule::C1)?;
    let said = Said { by: &by.id, reason: &command.reason, rule: Rule::C1, facts: Facts::new() };

    let recording = Recording::load(&*decision.rows, id)?;
    let standing = protection::protection_in_recording(&*decision.rows, &recording)?.restrictions;
    let is_absent = |record: &RecordSeq| !standing.is_empty() && standing.iter().all(|(_, one)| one.seq != *record);
    if let Some(record) = command.record.filter(is_absent) {
        refuse!(
            WrongState,
            Rule::C1,
            msg!("restriction-not-of-item", item = id, record),
            msg!("hint-see-restrictions")
        );
    }
    let (source, lifted) = select_restriction_to_lift(command, &recording, standing)?;
    if !by.roles.iter().any(|role| roles_that_may_lift(lifted.kind).contains(role)) {
        let what = msg!("to-lift-restriction", kind = Message::term(lifted.kind.name()));
        return Err(access::role_refusal(&by, what, roles_that_may_lift(lifted.kind), Rule::B10).into());
    }
    let may_differ = may_differ_from_film(&*decision.rows, (id, item), &recording)?;
    let (on, set) = match recording.member(source).expect("a restriction comes from a member") {
        Member { kin: MemberRelation::Same, is_stored: true, .. } => {
            check_rights_over_item(&*decision.rows, &by, source, &read_sealed(&*decision.rows, source)?)?;
            let mut set = keeping::read(&*decision.rows, source)?.own_restrictions();
            set.own.retain(|own| own.seq != lifted.seq);
            set.restored.retain(|(seq, _)| *seq != lifted.seq);
            (source, set)
        }
        Member { kin: MemberRelation::Whole(_), is_stored: true, .. } if !may_differ => {
            let message = msg!("restriction-is-of-original", item = id, original = source);
            refuse!(WrongState, Rule::C1, message, msg!("hint-lift-on-original", original = source));
        }
        Member { kin: MemberRelation::Same | MemberRelation::Whole(_) | MemberRelation::Part, .. } => {
            check_rights_over_copies(&*decision.rows, &by, id)?;
            let mut set = row.own_restrictions();
            keeping::check_item_mark_limit(set.released_from.len(), "restrictions")?;
            set.released_from.push(lifted.seq);
            set.note_if_released_as_same_as_film(&[lifted.seq], may_differ);
            (id, set)
        }
    };
    let step = (Act::ItemUnrestrict, Some(lifted.kind), set.own.iter().map(|own| own.kind).max());
    let seq = write_and_record(decision, on, set, step, Said { facts: facts!(Entry = lifted.seq.0), ..said })?;

    let has_it = |whole: &RestrictionsAndClass| whole.restriction_and_secret_seqs().any(|record| record == lifted.seq);
    if !may_differ && let Some(original) = find_protected_film_or_original(&*decision.rows, &recording, has_it)? {
        let message = msg!("restriction-is-of-original", item = id, original);
        refuse!(WrongState, Rule::C1, message, msg!("hint-lift-on-original", original));
    }
    Ok(seq)
}

/// A stored film or original that is closed. A part shows what that does, so it is not opened before it.
pub(super) fn find_protected_film_or_original(
    rows: &dyn Rows,
    recording: &Recording,
    is_closed: impl Fn(&RestrictionsAndClass) -> bool,
) -> Result<Option<ItemId>, Stop> {
    for whole in recording.stored_films_and_originals() {
        if is_closed(&keeping::protection_in_effect(rows, whole)?) {
            return Ok(Some(whole));
        }
    }
    Ok(None)
}

/// Whether a part may not show what its film does: it is masked, or the cluster has tied it in doubt.
pub(super) fn may_differ_from_film(
    rows: &(impl Rows + ?Sized),
    (id, item): (ItemId, ItemRow),
    recording: &Recording,
) -> Result<bool, RowError> {
    if let Some(derived) = &item.description.derived {
        let mut methods = vec![Some(derived.method)];
        // Calling the same bytes masked masks nothing.
        for copy in recording.stored_members().filter(|copy| recording.is_item_or_its_copy(*copy)) {
            methods.push(ITEMS.read(rows, &copy)?.and_then(|row| row.description.derived).map(|it| it.method));
        }
        return Ok(methods.iter().all(|method| *method == Some(Method::Masked)));
    }
    let is_plain = ending::is_companion_by_sender_or_name(&item);
    let wholes = derived::films_or_original_of(rows, id, &ItemForReports { item, gone: None })?;
    let films: BTreeSet<_> =
        wholes.into_iter().filter_map(|whole| recording.member(whole)).map(|it| it.copy_of).collect();
    Ok(!films.is_empty() && (!is_plain || films.len() > 1))
}

/// The same for the item whose recording this is, or for one of its copies, since a release counts for them all.
pub(super) fn may_any_copy_differ_from_film(
    rows: &(impl Rows + ?Sized),
    recording: &Recording,
) -> Result<bool, RowError> {
    for copy in recording.stored_members().filter(|copy| recording.is_item_or_its_copy(*copy)) {
        if let Some(item) = ITEMS.read(rows, &copy)?
            && may_differ_from_film(rows, (copy, item), recording)?
        {
            return Ok(true);
        }
    }
    Ok(false)
}

/// A decision that narrows an item's protection counts for its copies too, so it takes rights over all of them.
pub(super) fn check_rights_over_copies(rows: &dyn Rows, by: &PrincipalRow, id: ItemId) -> Result<(), Stop> {
    let recording = Recording::load(rows, id)?;
    let mut copies = recording.stored_members().filter(|copy| recording.is_item_or_its_copy(*copy));
    copies.try_for_each(|copy| check_rights_over_item(rows, by, copy, &read_sealed(rows, copy)?))
}

/// The restriction that a command means. Nothing is guessed: where several fit, or none, the refusal lists them all.
fn select_restriction_to_lift(
    command: &LiftRestriction,
    recording: &Recording,
    all: Vec<(ItemId, RestrictionRow)>,
) -> Result<(ItemId, RestrictionRow), Refusal> {
    let is_own =
        |source| recording.member(source).is_some_and(|member| member.kin == MemberRelation::Same && member.is_stored);
    let mut fitting = all.iter().filter(|(source, one)| {
        command.kind.is_none_or(|kind| kind == one.kind)
            && command.record.map_or_else(|| is_own(*source), |record| record == one.seq)
    });
    if let (Some(only), None) = (fitting.next(), fitting.next()) {
        return Ok(only.clone());
    }
    if all.is_empty() {
        return Err(not_restricted_refusal(command.item));
    }
    let told = |(item, one): (ItemId, RestrictionRow)| {
        msg!("the-restriction-on-item", kind = Message::term(one.kind.name()), item, record = one.seq)
    };
    let restrictions = Joint::Semicolon.join(all.into_iter().map(told));
    let message = msg!("restriction-not-named", item = command.item, restrictions);
    refuse!(WrongState, Rule::C1, message, msg!("hint-name-restriction"))
}

fn not_restricted_refusal(item: ItemId) -> Refusal {
    let message = msg!("item-not-restricted", item);
    let remedy = msg!("hint-no-action-needed");
    Refusal::new(strongroom_types::Reason::WrongState, Rule::C1, message, remedy)
}

/// Who changes a restriction, and what else the record says.
struct Said<'a> {
    by: &'a PrincipalId,
    reason: &'a str,
    rule: Rule,
    facts: Facts,
}

fn add_and_record(
    decision: &mut Decision<'_>,
    id: ItemId,
    kind: RestrictionKind,
    said: Said<'_>,
) -> Result<RecordSeq, Stop> {
    let mut set = keeping::read(&*decision.rows, id)?.own_restrictions();
    let before = set.own.iter().map(|own| own.kind).max();
    set.own.push(RestrictionRow {
        kind,
        reason: said.reason.to_owned(),
        by: said.by.clone(),
        seq: decision.next_seq(),
    });
    write_and_record(decision, id, set, (Act::ItemRestrict, before, Some(kind)), said)
}

fn write_and_record(
    decision: &mut Decision<'_>,
    id: ItemId,
    set: Restrictions,
    (act, before, after): (Act, Option<RestrictionKind>, Option<RestrictionKind>),
    said: Said<'_>,
) -> Result<RecordSeq, Stop> {
    let name = |kind: Option<RestrictionKind>| kind.map_or("none", RestrictionKind::name);
    let mut facts = facts!(..said.facts, Before = name(before), After = name(after), ReasonGiven = said.reason);
    let mut row = keeping::read(&*decision.rows, id)?;
    let standing = set.own.iter().map(|own| (format!("restriction.{}", own.seq.0), own.kind.name().to_owned()));
    if set.own.len() > 1 {
        facts.extend(Fact::Form.pair_with_value_if_some(render_form_fields(&standing.collect())));
    }
    facts.insert(Fact::Count, (set.own.len() as u64).into());
    row.restrictions = Some(set);
    let seq = decision.append_record(act, said.rule, vec![id], facts);
    row.last_restriction =
        after.map(|kind| RestrictionRow { kind, reason: said.reason.to_owned(), by: said.by.clone(), seq });
    KEEPING.write(decision.rows, &id, &row);
    Ok(seq)
}
