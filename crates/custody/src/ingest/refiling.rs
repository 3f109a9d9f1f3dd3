//! Refiling 更正所属单位: legal and the head move footage to the unit that [`crate::field::owner`] names, and to no other.
//!
//! It takes effect with the second signature. A correction waits a week because it can end retention, and this ends
//! none: the item remembers its earlier units, whose holds and minimums go on keeping it.

use std::collections::BTreeSet;

use strongroom_profile::act::Act;
use strongroom_types::{
    ItemId, RecordSeq, Refusal, Rule, UnitId, UnixMillis, limits, msg,
    rows::{RowError, Rows},
};

use crate::{
    base::{
        check::{check_reason, join_names},
        cluster::newest_first_key,
        step::{RoleStepRow, Stop},
        subtable::{Number, Subtable},
    },
    disposal::batches,
    field::{
        long_term::{self, PROMPTS_OF_ITEM},
        mark,
        matter::DOUBTS,
        naming,
        notice_list::{NOTICES, NoticeRow},
        owner::OwningUnitFinder,
    },
    item::{
        ITEMS, ITEMS_BY_UNIT, ItemRow, Refiling, derived, index, quota, read_sealed,
        recording::{self, RECORDINGS},
    },
    registers::{
        access::{PrincipalRow, require_within_unit},
        decision::Decision,
        two_person, unit,
    },
    rulebook::in_force::newest_profile,
};

/// First signatures, each with its item and the unit that it is for.
pub(crate) const BEGUN: Subtable<ItemId, (ItemId, UnitId, RoleStepRow)> =
    Subtable::new(Number::RefilingsBegun, "refilings_begun");

const RULE: Rule = Rule::C1;

/// One of the two signatures.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct RefileItems {
    #[n(0)]
    pub to: UnitId,
    #[n(1)]
    pub items: Vec<ItemId>,
    #[n(2)]
    pub reason: String,
}

/// The signature that waits for a second one, while it counts.
pub fn first_signature(
    rows: &dyn Rows,
    id: ItemId,
    to: &UnitId,
    now: UnixMillis,
) -> Result<Option<RoleStepRow>, RowError> {
    let first = BEGUN.read(rows, id)?.filter(|(_, unit, _)| unit == to);
    two_person::valid_first_signature(rows, first.map(|(.., step)| step), now)
}

/// Returns the record of the signature, and whether all the items have moved.
pub(crate) fn sign(decision: &mut Decision<'_>, command: &RefileItems) -> Result<(RecordSeq, bool), Stop> {
    let by = decision.authorize(Act::RefilingSign)?;
    let to = &command.to;
    check_reason(&command.reason)?;
    if !(1..=limits::BATCH_ITEMS_MAX).contains(&command.items.len()) {
        return Err(Refusal::invalid(msg!("refiling-item-count", max = limits::BATCH_ITEMS_MAX)).into());
    }
    let named = command.items.iter().copied().collect::<BTreeSet<_>>();
    let owners = OwningUnitFinder::default();
    let mut decided = Vec::new();
    let mut people = BTreeSet::new();
    for &id in &named {
        check_item_refilable(&*decision.rows, &owners, &by, id, to)?;
        let mut signatures = Vec::from_iter(first_signature(&*decision.rows, id, to, decision.wall)?);
        two_person::add_legal_or_head_signature(decision, &by, &mut signatures)?;
        if let [first] = &signatures[..] {
            BEGUN.write(decision.rows, id, &(id, to.clone(), first.clone()));
        } else {
            decided.push(id);
            people.extend(signatures.into_iter().map(|step| step.by));
        }
    }
    let is_done = decided.len() == named.len();
    let facts = facts!(ToUnit = to, ReasonGiven = &command.reason);
    let seq = decision.append_record(Act::RefilingSign, RULE, named.into_iter().collect(), facts);
    let people = join_names(&Vec::from_iter(people));
    decided.into_iter().try_for_each(|id| refile_item_with_parts(decision, &owners, (id, to), &people))?;
    Ok((seq, is_done))
}

/// Takes back a first signature that its owner has disowned.
pub(crate) fn drop_disowned_signature(rows: &mut dyn Rows, seq: RecordSeq) -> Result<(), Stop> {
    for (id, ..) in BEGUN.values_under_prefix(rows, &())?.into_iter().filter(|(.., step)| step.seq == seq) {
        BEGUN.remove(rows, id);
    }
    Ok(())
}

fn check_item_refilable(
    rows: &dyn Rows,
    owners: &OwningUnitFinder,
    by: &PrincipalRow,
    id: ItemId,
    to: &UnitId,
) -> Result<(), Stop> {
    let item = read_sealed(rows, id)?;
    require_within_unit(by, &item.description.unit)?;
    let message = match owners.find_right_unit_if_misfiled(rows, id, &item)? {
        Some(unit) if unit == *to => return batches::refuse_if_in_open_batch(rows, id),
        Some(unit) => msg!("item-belongs-to-other-unit", item = id, unit),
        None => msg!("item-not-misfiled", item = id, unit = item.description.unit),
    };
    refuse!(WrongState, RULE, message, msg!("hint-list-misfiled"))
}

/// Moves an item with its companions and derived items, under one record.
fn refile_item_with_parts(
    decision: &mut Decision<'_>,
    owners: &OwningUnitFinder,
    (named, to): (ItemId, &UnitId),
    people: &str,
) -> Result<(), Stop> {
    let seq = decision.next_seq();
    let profile = unit::current_successor(&*decision.rows, to)?.profile;
    let (version, _) = newest_profile(decision.rows, &profile)?;
    let before = read_sealed(&*decision.rows, named)?.description.unit;
    let mut open = vec![named];
    let mut moved = Vec::new();
    while let Some(id) = open.pop() {
        let Some(item) = ITEMS.read(&*decision.rows, &id)? else { continue };
        if owners.find_right_unit_if_misfiled(&*decision.rows, id, &item)?.as_ref() == Some(to) {
            batches::refuse_if_in_open_batch(&*decision.rows, id)?;
            let refiling = Refiling { from: item.description.unit.clone(), profile: profile.clone(), version, seq };
            move_questions_to_unit(decision.rows, (id, &item), to)?;
            write_refiled_item(decision.rows, (id, item), to, refiling)?;
            open.extend(derived::derived_items_and_companions(&*decision.rows, id)?);
            moved.push(id);
        }
    }
    if !moved.is_empty() {
        let facts = facts!(Unit = before, ToUnit = to, Profile = format!("{profile}@{version}"), DecidedBy = people);
        decision.append_record(Act::RefilingApply, RULE, moved, facts);
    }
    Ok(())
}

/// Rewrites the item, and the indexes that do not follow by themselves.
fn write_refiled_item(
    rows: &mut dyn Rows,
    (id, mut item): (ItemId, ItemRow),
    to: &UnitId,
    refiling: Refiling,
) -> Result<(), Stop> {
    let listed = |item: &ItemRow| (item.description.unit.clone(), newest_first_key(item.seq.0));
    let content = |item: &ItemRow| recording::content_and_device_digest(&item.description, &item.original);
    BEGUN.remove(rows, id);
    ITEMS_BY_UNIT.remove(rows, &listed(&item));
    index::remove(rows, id, &item);
    quota::subtract_from_stored_bytes(rows, id, &item)?;
    if let Some(digest) = content(&item)
        && RECORDINGS.read(rows, &digest)? == Some(id)
    {
        RECORDINGS.remove(rows, &digest);
    }

    item.description.unit = to.clone();
    item.refilings.push(refiling);
    ITEMS.write(rows, &id, &item);

    ITEMS_BY_UNIT.write(rows, &listed(&item), &id);
    index::add(rows, id, &item);
    quota::add_to_stored_bytes(rows, id, &item)?;
    if let Some(digest) = content(&item)
        && RECORDINGS.read(rows, &digest)?.is_none()
    {
        RECORDINGS.write(rows, &digest, &id);
    }
    let (_, profile) = newest_profile(rows, &item.retention.profile)?;
    Ok(naming::assign_name_number(rows, id, &item, &profile.profile)?)
}

/// Open questions keep an item, and only those who can see it can answer them.
fn move_questions_to_unit(rows: &mut dyn Rows, (id, item): (ItemId, &ItemRow), to: &UnitId) -> Result<(), Stop> {
    let from = &item.description.unit;
    if let Some(doubt) = DOUBTS.read(rows, &(from.clone(), id))? {
        DOUBTS.remove(rows, &(from.clone(), id));
        DOUBTS.write(rows, &(to.clone(), id), &doubt);
    }
    let heir = unit::current_successor(rows, to)?.id;
    let prompts = long_term::notice_seqs_with_open_triggers(rows, None, Some(id))?;
    // A notice went to whoever had the unit's powers at the time.
    let told: Vec<_> =
        unit::succession_chain(rows, from)?.into_iter().flat_map(|end| end.successors).chain([from.clone()]).collect();
    for seq in prompts.iter().copied().chain(mark::find_unanswered_notice(rows, id)?) {
        for key in told.iter().map(|unit| (unit.clone(), newest_first_key(seq.0))) {
            let notice = NOTICES.read(rows, &key)?;
            // A question about an activity stays with that activity.
            let is_own = |row: &NoticeRow| row.questions().iter().all(|question| question.activity.is_none());
            let Some(notice) = notice.filter(is_own) else { continue };
            NOTICES.remove(rows, &key);
            NOTICES.write(rows, &(heir.clone(), key.1), &NoticeRow { unit: heir.clone(), ..notice });
            if prompts.contains(&seq) {
                PROMPTS_OF_ITEM.write(rows, &(id, seq), &heir);
            }
        }
    }
    Ok(())
}
