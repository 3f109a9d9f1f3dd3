//! Classes 密级 add up: giving an item one takes none away. Only the legal office ends one, or with `open` all.
//!
//! [`keeping::protection_in_effect`] says which of them reach an item.

pub(crate) mod overwritten;

use std::collections::BTreeMap;

use strongroom_profile::act::Act;
use strongroom_types::{ItemId, Joint, Message, PrincipalId, RecordSeq, Role, Rule, UnixMillis, msg, rows::Rows};

use crate::{
    base::{
        check::{check_required_field, render_form_fields},
        record::{Fact, Facts},
        step::Stop,
    },
    item::{ItemRow, recording::Recording},
    keeping::{
        self, Class, ConfidentialityRow, KEEPING, RestrictionsAndClass,
        restriction::{self, Restrictions},
    },
    registers::{access, decision::Decision},
};

/// What people have decided about the classes of one item.
#[derive(Clone, Debug, Default, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct Classes {
    /// Those that were set on this item and stand, each once.
    #[n(0)]
    pub own: Vec<ConfidentialityRow>,
    /// For each class, the last record that ended it here under earlier rules. That overrules all that came before it.
    #[n(1)]
    pub lifted: Vec<(Class, RecordSeq)>,
    /// Those that an upgrade has put in force again, by which record and when.
    #[n(2)]
    pub restored: Vec<(Class, RecordSeq, UnixMillis)>,
    /// The records of other members' classes that legal has ended here. One that reaches the item later is not among them.
    #[n(3)]
    pub released_from: Vec<RecordSeq>,
}

/// Gives an item a class, or ends one.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ClassifyItem {
    #[n(0)]
    pub item: ItemId,
    /// [`Class::Open`] ends all.
    #[n(1)]
    pub class: Class,
    #[n(2)]
    pub basis: String,
    /// Whether it ends this class, and leaves the others.
    #[n(3)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub lifts: bool,
}

impl Classes {
    /// Whether a class that another member was given by this row has been ended here since.
    pub(crate) fn has_lifted_inherited_class(&self, set: &ConfidentialityRow) -> bool {
        self.released_from.contains(&set.seq)
            || self.lifted.iter().any(|(class, seq)| *class == set.class && *seq > set.seq)
    }

    fn add(&mut self, set: ConfidentialityRow) {
        self.own.retain(|own| own.class != set.class);
        self.own.push(set);
    }

    fn remove_own_class(&mut self, class: Class) {
        self.own.retain(|own| own.class != class);
        self.restored.retain(|(restored, ..)| *restored != class);
    }

    fn lift_class(&mut self, class: Class, seq: RecordSeq) {
        self.remove_own_class(class);
        self.lifted.retain(|(lifted, _)| *lifted != class);
        self.lifted.push((class, seq));
    }
}

pub(crate) fn classify(decision: &mut Decision<'_>, command: &ClassifyItem) -> Result<RecordSeq, Stop> {
    let id = command.item;
    let (by, item, _) = keeping::authorize_and_read_item(decision, Act::ItemClassify, id)?;
    check_required_field(msg!("the-basis"), &command.basis, Rule::G11)?;
    // The upgrade may not have reached this item, and would pass over it afterwards.
    overwritten::restore_classes(decision, id)?;

    let before = effective_classes(&*decision.rows, id)?;
    let ended = classes_to_end(command, &before)?;
    if let Some(strongest) = ended.first() {
        if !by.roles.contains(&Role::Legal) {
            let what = msg!("to-lower-item-class", item = id, class = Message::term(strongest.name()));
            return Err(access::role_refusal(&by, what, &[Role::Legal], Rule::G11).into());
        }
        restriction::check_rights_over_copies(&*decision.rows, &by, id)?;
    }

    let mut set = keeping::read(&*decision.rows, id)?.own_confidentiality_classes();
    let seq = decision.next_seq();
    ended.iter().for_each(|class| set.remove_own_class(*class));
    let mut secrets = Vec::new();
    for other in Recording::load(&*decision.rows, id)?.members().filter(|other| *other != id) {
        let theirs = keeping::read(&*decision.rows, other)?.own_confidentiality_classes().own;
        let reaching: Vec<_> =
            theirs.iter().filter(|one| ended.contains(&one.class) && !set.has_lifted_inherited_class(one)).collect();
        set.released_from.extend(reaching.iter().map(|one| one.seq));
        secrets.extend(theirs.iter().filter(|one| one.class == Class::StateSecret).map(|one| one.seq));
    }
    if command.class != Class::Open && !command.lifts {
        set.add(ConfidentialityRow { class: command.class, basis: command.basis.clone(), by: by.id.clone(), seq });
    }
    write(decision.rows, id, set)?;
    if ended.contains(&Class::StateSecret) {
        let may_differ = restriction::may_differ_from_film(
            &*decision.rows,
            (id, item.clone()),
            &Recording::load(&*decision.rows, id)?,
        )?;
        let mut row = keeping::read(&*decision.rows, id)?;
        row.restrictions.iter_mut().for_each(|set| set.note_if_released_as_same_as_film(&secrets, may_differ));
        KEEPING.write(decision.rows, &id, &row);
        refuse_if_recording_still_secret(decision, command, &item, may_differ)?;
    }
    record_change(decision, id, &before, (&by.id, &command.basis), Facts::new())
}

/// Refuses the end of a state secret that is written already, if the item shows what another still keeps secret.
fn refuse_if_recording_still_secret(
    decision: &Decision<'_>,
    command: &ClassifyItem,
    item: &ItemRow,
    may_differ: bool,
) -> Result<(), Stop> {
    let rows = &*decision.rows;
    let id = command.item;
    let recording = Recording::load(rows, id)?;
    let is_derived = item.description.derived.is_some();
    if !may_differ
        && let Some(original) =
            restriction::find_protected_film_or_original(rows, &recording, RestrictionsAndClass::is_state_secret)?
    {
        let message = msg!("secret-is-of-original", item = id, original);
        refuse!(WrongState, Rule::G11, message, msg!("hint-lift-on-original", original));
    }
    // A film may lack what its log has, and a preview in doubt may be another film's. Legal must say so by name, because
    // `open` may have been meant for another class. That a masked copy differs is known.
    if command.lifts || (is_derived && may_differ) {
        return Ok(());
    }
    for other in recording.members() {
        let was_classed = keeping::read(rows, other)?
            .own_confidentiality_classes()
            .own
            .iter()
            .any(|set| set.class == Class::StateSecret);
        if was_classed && keeping::protection_in_effect(rows, other)?.is_state_secret() {
            let message = msg!("secret-is-of-member", item = id, other);
            refuse!(WrongState, Rule::G11, message, msg!("hint-end-secret-of-member", other));
        }
    }
    Ok(())
}

/// The classes that count for an item, the strongest first.
fn effective_classes(rows: &dyn Rows, id: ItemId) -> Result<Vec<Class>, Stop> {
    Ok(keeping::protection_in_effect(rows, id)?.classes.iter().map(|set| set.class).collect())
}

/// Which of an item's classes a command ends.
fn classes_to_end(command: &ClassifyItem, before: &[Class]) -> Result<Vec<Class>, Stop> {
    if !command.lifts {
        return Ok(if command.class == Class::Open { before.to_vec() } else { Vec::new() });
    }
    if !before.contains(&command.class) {
        let has = if before.is_empty() { &[Class::Open] } else { before };
        let classes = Joint::Comma.join_terms(has.iter().map(|class| class.name()));
        let message =
            msg!("item-lacks-class", item = command.item, class = Message::term(command.class.name()), classes);
        refuse!(WrongState, Rule::G11, message, msg!("hint-name-class-of-item"));
    }
    Ok(vec![command.class])
}

fn write(rows: &mut dyn Rows, id: ItemId, set: Classes) -> Result<(), Stop> {
    let mut row = keeping::read(rows, id)?;
    row.restrictions = Some(Restrictions { classes: Some(set), ..row.own_restrictions() });
    KEEPING.write(rows, &id, &row);
    Ok(())
}

/// Records a change that is written already. `before` and `after` name the strongest class, so that a reader who knows
/// only one class takes no addition for a lowering. The form has them all where there are several.
fn record_change(
    decision: &mut Decision<'_>,
    id: ItemId,
    before: &[Class],
    (by, basis): (&PrincipalId, &str),
    more: Facts,
) -> Result<RecordSeq, Stop> {
    let after = effective_classes(&*decision.rows, id)?;
    let strongest = |classes: &[Class]| classes.first().copied().unwrap_or(Class::Open);
    let mut facts = facts!(..more, Before = strongest(before).name(), After = strongest(&after).name(), Basis = basis);
    if before.len() > 1 || after.len() > 1 {
        let names = |classes: &[Class]| classes.iter().map(|class| class.name()).collect::<Vec<_>>().join(" ");
        let lines =
            [("classes.before", before), ("classes.after", &after)].into_iter().filter(|(_, it)| !it.is_empty());
        let lines: BTreeMap<_, _> = lines.map(|(name, classes)| (name.to_owned(), names(classes))).collect();
        facts.extend(Fact::Form.pair_with_value_if_some(render_form_fields(&lines)));
    }
    let seq = decision.append_record(Act::ItemClassify, Rule::G11, vec![id], facts);

    let mut row = keeping::read(&*decision.rows, id)?;
    row.class = Some(ConfidentialityRow { class: strongest(&after), basis: basis.to_owned(), by: by.clone(), seq });
    KEEPING.write(decision.rows, &id, &row);
    Ok(seq)
}
