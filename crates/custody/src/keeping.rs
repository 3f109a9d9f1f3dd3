//! Decisions about the keeping of an item: longer than the rules ask, for good, restricted, of which class.
//!
//! All of it is one-way or kept with its history: an extension only lengthens, a long-term trigger 长期留存 has no
//! end, and a mistake in either is corrected by two offices ([`crate::keeping::correction`]), never edited.

pub(crate) mod asked;
pub mod case;
pub mod class;
pub mod confidentiality;
pub mod correction;
pub mod gone;
pub mod hold;
pub mod jump;
pub mod outage;
pub mod paper;
pub(crate) mod protection;
pub mod restriction;
pub mod shared;
pub(crate) mod spellings;
pub mod standing;
pub mod transfer;
pub mod withdrawal;

use std::collections::BTreeSet;

use strongroom_profile::{Profile, Source, act::Act, words::check_label_name};
pub use strongroom_types::states::{Class, RestrictionKind};
use strongroom_types::{
    Cite, CorrectionId, ItemId, Joint, Message, PrincipalId, RecordSeq, Refusal, Rule, UnixMillis, limits, msg,
    rows::{RowError, Rows, Table},
};

use crate::{
    base::{
        check::check_required_field,
        record::{Fact, Facts},
        step::Stop,
    },
    item::{ItemRow, read_sealed},
    keeping::transfer::check_rights_over_item,
    registers::{access::PrincipalRow, decision::Decision},
    rulebook::in_force::newest_profile,
};

pub use class::ClassifyItem;
pub use protection::{Given, RestrictionsAndClass, protection_in_effect};
pub use restriction::{LiftRestriction, RestrictItem};

/// The keeping of each item.
pub const KEEPING: Table<ItemId, KeepingRow> = Table::new(20, "keeping");

/// People's decisions about the keeping of one item; absent until somebody sets something.
#[derive(Clone, Debug, Default, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct KeepingRow {
    /// Extensions, oldest first.
    #[n(0)]
    pub extensions: Vec<ExtensionRow>,
    /// Long-term triggers, oldest first.
    #[n(1)]
    pub triggers: Vec<TriggerRow>,
    /// What the newest record about its restrictions says under `after`. Auditors of every release recompute this. Before
    /// rules version 6, it was the only restriction.
    #[n(2)]
    pub last_restriction: Option<RestrictionRow>,
    /// What the newest record about its classes says under `after`. Auditors of every release recompute this. Before rules
    /// version 7, it was the only class.
    #[n(3)]
    pub class: Option<ConfidentialityRow>,
    /// Present once a derived item is withdrawn.
    #[n(4)]
    pub withdrawal: Option<withdrawal::WithdrawalRow>,
    /// Absent until a restriction changes or the class is lowered under rules version 6.
    #[n(5)]
    pub restrictions: Option<restriction::Restrictions>,
}

impl KeepingRow {
    /// The item's own restrictions, whichever rules stored them. [`protection_in_effect`] gives all that count for it.
    #[must_use]
    pub fn own_restrictions(&self) -> restriction::Restrictions {
        let only =
            || restriction::Restrictions { own: self.last_restriction.iter().cloned().collect(), ..Default::default() };
        self.restrictions.clone().unwrap_or_else(only)
    }

    /// The item's own classes, whichever rules stored them. [`protection_in_effect`] gives all that count for it.
    #[must_use]
    pub fn own_confidentiality_classes(&self) -> class::Classes {
        let restricted = self.own_restrictions();
        let lowered = restricted.class_lowered.iter().flat_map(|seq| Class::ALL.map(|class| (class, *seq)));
        restricted.classes.unwrap_or_else(|| class::Classes {
            own: self.class.iter().filter(|only| only.class != Class::Open).cloned().collect(),
            lifted: lowered.collect(),
            ..Default::default()
        })
    }
}

/// A later end of retention.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ExtensionRow {
    /// The later end.
    #[n(0)]
    pub until: UnixMillis,
    /// The person who extended it.
    #[n(1)]
    pub by: PrincipalId,
    #[n(2)]
    pub reason: String,
    #[n(3)]
    pub seq: RecordSeq,
    /// The correction that takes it back, in force or not yet.
    #[n(4)]
    pub corrected: Option<CorrectionId>,
}

/// A reason to keep an item without end (G7).
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct TriggerRow {
    /// Its code in the profile.
    #[n(0)]
    pub code: String,
    /// Its basis 依据.
    #[n(1)]
    pub basis: String,
    /// Who set it 设定人.
    #[n(2)]
    pub by: PrincipalId,
    #[n(3)]
    pub seq: RecordSeq,
    /// The correction that takes it back, in force or not yet.
    #[n(4)]
    pub corrected: Option<CorrectionId>,
}

/// Why an item is stored and shown in lawful chains only.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct RestrictionRow {
    #[n(0)]
    pub kind: RestrictionKind,
    #[n(1)]
    pub reason: String,
    #[n(2)]
    pub by: PrincipalId,
    #[n(3)]
    pub seq: RecordSeq,
}

/// A class and what it rests on.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ConfidentialityRow {
    #[n(0)]
    pub class: Class,
    /// Its basis 依据.
    #[n(1)]
    pub basis: String,
    #[n(2)]
    pub by: PrincipalId,
    #[n(3)]
    pub seq: RecordSeq,
}

/// Keeps an item until a later date.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ExtendItem {
    #[n(0)]
    pub item: ItemId,
    /// The later end.
    #[n(1)]
    pub until: UnixMillis,
    #[n(2)]
    pub reason: String,
}

/// Keeps an item without end.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct TriggerItem {
    #[n(0)]
    pub item: ItemId,
    #[n(1)]
    pub code: String,
    #[n(2)]
    pub basis: String,
    /// Whether it keeps everything of the item's activity, and not this item alone.
    #[n(3)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub whole_activity: bool,
}

/// The keeping of an item; empty if nothing was set.
pub fn read(rows: &(impl Rows + ?Sized), item: ItemId) -> Result<KeepingRow, RowError> {
    Ok(KEEPING.read(rows, &item)?.unwrap_or_default())
}

/// Sets a long-term trigger. It has no end.
pub(crate) fn set_trigger(decision: &mut Decision<'_>, command: &TriggerItem) -> Result<RecordSeq, Stop> {
    let (by, item, mut row) = authorize_and_read_item(decision, Act::ItemTrigger, command.item)?;
    let (_, profile) = newest_profile(decision.rows, &item.retention.profile)?;
    let rule = check_trigger_and_find_rule(&profile.profile, &command.code, &command.basis)?;
    let code = command.code.clone();
    let basis = command.basis.clone();
    let trigger = TriggerRow { code, basis, by: by.id, seq: decision.next_seq(), corrected: None };
    let mut facts = trigger_facts(&trigger);
    let activities = match command.whole_activity {
        true => shared::activities_as_spelt(decision.rows, command.item, &item)?,
        false => BTreeSet::new(),
    };
    if activities.is_empty() {
        if !command.whole_activity {
            shared::ONLY_THIS.write(decision.rows, (command.item, trigger.seq), &());
        }
        // One that was meant for this item alone does not say the same as one that reaches later activities.
        let mut as_wide = Vec::new();
        for standing in &row.triggers {
            if !command.whole_activity
                || shared::ONLY_THIS.read(&*decision.rows, (command.item, standing.seq))?.is_none()
            {
                as_wide.push(standing.clone());
            }
        }
        shared::refuse_repeated_trigger(&as_wide, &trigger, msg!("the-item", item = command.item))?;
        check_item_mark_limit(row.triggers.len(), "triggers")?;
        row.triggers.push(trigger);
        KEEPING.write(decision.rows, &command.item, &row);
    } else {
        shared::set_trigger(decision.rows, &activities, &trigger)?;
        facts.insert(Fact::Activity, shared::join_activity_names(&activities).into());
        if let Some(activity) = activities.first() {
            shared::TRIGGERED_THROUGH.write(
                decision.rows,
                (command.item, trigger.seq),
                &(trigger.seq, activity.clone()),
            );
        }
    }
    Ok(decision.append_record(Act::ItemTrigger, &rule, vec![command.item], facts))
}

/// The facts of a trigger's record.
pub(crate) fn trigger_facts(trigger: &TriggerRow) -> Facts {
    facts!(Trigger = trigger.code.as_str(), Basis = trigger.basis.as_str())
}

/// The rule that a trigger rests on. Where a text names its circumstances, one of them is given; where it is known to name
/// none, nobody keeps anything for good by a word of their own. A hold does it, and can be released.
pub(crate) fn check_trigger_and_find_rule(profile: &Profile, code: &str, basis: &str) -> Result<Source, Refusal> {
    check_label_name(code)?;
    check_required_field(msg!("the-basis"), basis, Rule::G7)?;
    if profile.open.contains_key("long-term") {
        refuse!(
            InvalidArgument,
            Rule::G7,
            msg!("profile-has-no-triggers", profile = profile.name),
            msg!("hint-hold-or-extend-item")
        );
    }
    let Some(long_term) = &profile.long_term else { return Ok(Cite::from(Rule::G7).into()) };
    if let Some(trigger) = long_term.triggers.iter().find(|trigger| trigger.code == code) {
        return Ok(trigger.source.clone());
    }
    let known: Vec<_> = long_term.triggers.iter().map(|known| format!("{} {}", known.code, known.words)).collect();
    refuse!(
        InvalidArgument,
        &long_term.source,
        msg!("trigger-unknown", profile = profile.name, trigger = Message::quoted(code)),
        msg!("hint-choose-one-of", choices = Joint::Semicolon.join_terms(known))
    )
}

/// Refuses what no lawful chain asks for on an item that is restricted (`RESTRICTED`).
pub fn refuse_restricted(rows: &(impl Rows + ?Sized), item: ItemId) -> Result<(), Stop> {
    let protection = protection_in_effect(rows, item)?;
    let Some(restriction) = protection.cited_restriction() else { return Ok(()) };
    refuse!(
        Restricted,
        Rule::C1,
        msg!("item-restricted", item, kind = Message::term(restriction.kind.name()), record = restriction.seq),
        msg!("hint-request-restricted-item")
    )
}

/// Whether somebody sees the words of a restricted item: only those who take part in the lawful chains.
#[must_use]
pub fn may_see_restricted_text(principal: &PrincipalRow) -> bool {
    use strongroom_types::Role::{Approver, Archivist, Custodian, Head, Legal, Secrecy};
    principal.roles.iter().any(|role| [Legal, Custodian, Archivist, Approver, Head, Secrecy].contains(role))
}

/// Extensions that are in force at `t`.
pub(crate) fn extensions_in_force<'a>(
    rows: &(impl Rows + ?Sized),
    row: &'a KeepingRow,
    t: UnixMillis,
) -> Result<Vec<&'a ExtensionRow>, RowError> {
    without_corrected_entries(rows, &row.extensions, t, |extension| extension.corrected)
}

/// Triggers that are in force at `t`.
pub(crate) fn triggers_in_force<'a>(
    rows: &(impl Rows + ?Sized),
    all: &'a [TriggerRow],
    t: UnixMillis,
) -> Result<Vec<&'a TriggerRow>, RowError> {
    without_corrected_entries(rows, all, t, |trigger| trigger.corrected)
}

fn without_corrected_entries<'a, T>(
    rows: &(impl Rows + ?Sized),
    all: &'a [T],
    t: UnixMillis,
    corrected: impl Fn(&T) -> Option<CorrectionId>,
) -> Result<Vec<&'a T>, RowError> {
    let mut standing = Vec::new();
    for one in all {
        if !correction::is_in_force(rows, corrected(one), t)? {
            standing.push(one);
        }
    }
    Ok(standing)
}

/// The caller, the item, and its keeping so far.
pub(crate) fn authorize_and_read_item(
    decision: &mut Decision<'_>,
    act: Act,
    id: ItemId,
) -> Result<(PrincipalRow, ItemRow, KeepingRow), Stop> {
    let by = decision.authorize(act)?;
    let item = read_sealed(decision.rows, id)?;
    check_rights_over_item(decision.rows, &by, id, &item)?;
    let row = read(decision.rows, id)?;
    Ok((by, item, row))
}

pub(crate) fn check_item_mark_limit(count: usize, what: &str) -> Result<(), Refusal> {
    if count < limits::ITEM_MARKS_MAX {
        return Ok(());
    }
    Err(Refusal::invalid(msg!("item-too-many-marks", max = limits::ITEM_MARKS_MAX, marks = Message::term(what))))
}
