//! The restrictions and the classes that count for an item: its own, and those of its whole recording.
//!
//! They are looked up and never copied, so the order in which items and decisions arrive does not matter.

use std::{cmp::Reverse, collections::BTreeMap};

use strongroom_types::{
    ItemId, RecordSeq,
    rows::{RowError, Rows},
};

use crate::{
    item::{
        recording::{Member, MemberRelation, Recording},
        tombstone::{self, Tombstone},
        trace,
    },
    keeping::{
        Class, ConfidentialityRow, KEEPING, RestrictionKind, RestrictionRow,
        class::Classes,
        restriction::{self, Restrictions},
    },
};

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RestrictionsAndClass {
    /// Each with the item that it was set on. A refusal cites the first.
    pub restrictions: Vec<(ItemId, RestrictionRow)>,
    /// The strongest class. It is `open` only if somebody has said so.
    pub class: Option<ConfidentialityRow>,
    /// Every class but `open`, each once, the strongest first.
    pub classes: Vec<ConfidentialityRow>,
    /// The record of each class of a state secret that reaches it. `classes` has only the newest.
    secrets: Vec<RecordSeq>,
    is_removed: bool,
    /// The records of restrictions in its recording that do not reach it.
    released_from: Vec<RecordSeq>,
    /// Whether a state secret in its recording does not reach it.
    is_released_from_secret: bool,
}

/// When a decision about items was given.
#[derive(Clone, Copy, Debug)]
pub enum Given<'a> {
    /// While each of these items had each of these restrictions. An old restriction can reach an item later, by a new tie.
    Knowing(&'a [(ItemId, RecordSeq)]),
    /// In this record, where no more is known.
    In(RecordSeq),
}

impl RestrictionsAndClass {
    /// Whether what people wrote about the item is only for those who pass [`super::may_see_restricted_text`].
    #[must_use]
    pub fn is_text_hidden(&self) -> bool {
        !self.restrictions.is_empty() || self.is_state_secret() || self.is_removed
    }

    pub(crate) fn is_state_secret(&self) -> bool {
        self.class.as_ref().is_some_and(|set| set.class == Class::StateSecret)
    }

    #[must_use]
    pub fn strongest_restriction(&self) -> Option<RestrictionKind> {
        self.restrictions.iter().map(|(_, restriction)| restriction.kind).max()
    }

    /// The records of its suspected secrets.
    pub(crate) fn suspected_secret_seqs(&self) -> impl Iterator<Item = RecordSeq> {
        self.restrictions.iter().filter(|(_, one)| one.kind == RestrictionKind::SuspectedSecret).map(|(_, one)| one.seq)
    }

    /// The records of its restrictions and of its classes of a state secret, which a decision about it must know of.
    pub(crate) fn restriction_and_secret_seqs(&self) -> impl Iterator<Item = RecordSeq> {
        self.secrets.iter().copied().chain(self.restrictions.iter().map(|(_, restriction)| restriction.seq))
    }

    /// One of those that reached the `item` after a decision was given, which ends that decision.
    #[must_use]
    pub fn find_restriction_after_decision(&self, item: ItemId, given: Given<'_>) -> Option<RecordSeq> {
        self.restriction_and_secret_seqs().find(|record| match given {
            Given::Knowing(known) => !known.contains(&(item, *record)),
            Given::In(seq) => seq < *record,
        })
    }

    pub(crate) fn cited_restriction(&self) -> Option<&RestrictionRow> {
        self.restrictions.first().map(|(_, restriction)| restriction)
    }
}

/// The protection of an item, also of one that is gone.
pub fn protection_in_effect(rows: &(impl Rows + ?Sized), item: ItemId) -> Result<RestrictionsAndClass, RowError> {
    let recording = Recording::load(rows, item)?;
    let is_stored = recording.member(item).is_some_and(|own| own.is_stored);
    Ok(RestrictionsAndClass {
        is_removed: !is_stored && is_removed(rows, item)?,
        ..protection_in_recording(rows, &recording)?
    })
}

/// The restrictions that a decision about these items knows of if it is given now.
pub(crate) fn current_restriction_seqs(
    rows: &dyn Rows,
    items: &[ItemId],
) -> Result<Vec<(ItemId, RecordSeq)>, RowError> {
    let mut known = Vec::new();
    for item in items {
        known.extend(protection_in_effect(rows, *item)?.restriction_and_secret_seqs().map(|record| (*item, record)));
    }
    Ok(known)
}

/// The protection of the item whose recording this is.
///
/// A part shows what its film does. So a release that it was given before the film arrived counts only once the film has one.
/// That also holds if a second film then puts the part in doubt, because an upload must open nothing.
pub(crate) fn protection_in_recording(
    rows: &(impl Rows + ?Sized),
    recording: &Recording,
) -> Result<RestrictionsAndClass, RowError> {
    let own = combine_member_protections(rows, recording, &OnWholes::default())?;
    if own.released_from.is_empty() && !own.is_released_from_secret {
        return Ok(own);
    }
    let only = restriction::may_any_copy_differ_from_film(rows, recording)?
        .then(|| releases_assuming_same_as_film(rows, recording))
        .transpose()?;
    if only.as_ref().is_some_and(Vec::is_empty) {
        return Ok(own);
    }
    let mut on_wholes = OnWholes { only, ..OnWholes::default() };
    for whole in recording.stored_films_and_originals() {
        let theirs = combine_member_protections(rows, &Recording::load(rows, whole)?, &OnWholes::default())?;
        on_wholes.restrictions.extend(theirs.restrictions.iter().map(|(_, restriction)| restriction.seq));
        on_wholes.is_state_secret |= theirs.is_state_secret();
    }
    combine_member_protections(rows, recording, &on_wholes)
}

/// What closes an item's films and originals, and so counts for the item whatever it was released from.
#[derive(Default)]
struct OnWholes {
    restrictions: Vec<RecordSeq>,
    is_state_secret: bool,
    /// For a part that may differ from them: the records that count all the same.
    only: Option<Vec<RecordSeq>>,
}

impl OnWholes {
    fn can_overrule_release_in_record(&self, record: RecordSeq) -> bool {
        self.only.as_ref().is_none_or(|only| only.contains(&record))
    }
}

fn releases_assuming_same_as_film(
    rows: &(impl Rows + ?Sized),
    recording: &Recording,
) -> Result<Vec<RecordSeq>, RowError> {
    let mut records = Vec::new();
    for copy in recording.members().filter(|member| recording.is_item_or_its_copy(*member)) {
        records.extend(KEEPING.read(rows, &copy)?.into_iter().flat_map(|row| row.own_restrictions().released_as_alike));
    }
    Ok(records)
}

fn combine_member_protections(
    rows: &(impl Rows + ?Sized),
    recording: &Recording,
    on_wholes: &OnWholes,
) -> Result<RestrictionsAndClass, RowError> {
    let mut decided = Vec::new();
    for (id, member) in recording.iter() {
        let Some(row) = KEEPING.read(rows, &id)? else { continue };
        decided.push(Decided {
            id,
            member,
            restrictions: row.own_restrictions(),
            classes: row.own_confidentiality_classes(),
            last_class: row.class,
        });
    }
    if decided.is_empty() {
        return Ok(RestrictionsAndClass::default());
    }

    let mut restrictions = Vec::new();
    let mut released_from = Vec::new();
    let mut classes = Vec::new();
    let mut is_released_from_secret = false;
    for source in &decided {
        let is_ended = |ends: &dyn Fn(&Decided) -> bool| {
            is_lifted_between_source_and_item(rows, (recording, &decided), source, ends)
        };
        for restriction in &source.restrictions.own {
            let is_on_whole = on_wholes.restrictions.contains(&restriction.seq)
                && on_wholes.can_overrule_release_in_record(restriction.seq);
            if !is_on_whole && is_ended(&|other| other.restrictions.released_from.contains(&restriction.seq))? {
                released_from.push(restriction.seq);
            } else {
                restrictions.push((source.id, restriction.clone()));
            }
        }
        for set in &source.classes.own {
            let is_secret = set.class == Class::StateSecret;
            if source.member.kin == MemberRelation::Part && !is_secret {
                continue;
            }
            let is_on_whole =
                is_secret && on_wholes.is_state_secret && on_wholes.can_overrule_release_in_record(set.seq);
            if !is_on_whole && is_ended(&|other| other.classes.has_lifted_inherited_class(set))? {
                is_released_from_secret |= is_secret;
            } else {
                classes.push(class_dated_from_restoration(set, &decided));
            }
        }
    }
    restrictions.sort_by_key(|(_, restriction)| Reverse((restriction.kind, restriction.seq)));
    classes.sort_by_key(|set| Reverse((set.class, set.seq)));
    let secrets = state_secret_seqs(&classes);
    classes.dedup_by_key(|set| set.class);
    let said =
        decided.iter().filter(|one| one.member.kin != MemberRelation::Part).filter_map(|one| one.last_class.as_ref());
    let open = said.filter(|set| set.class == Class::Open).max_by_key(|set| set.seq);
    let class = classes.first().or(open).cloned();
    Ok(RestrictionsAndClass {
        restrictions,
        class,
        classes,
        secrets,
        is_removed: false,
        released_from,
        is_released_from_secret,
    })
}

fn state_secret_seqs(classes: &[ConfidentialityRow]) -> Vec<RecordSeq> {
    classes.iter().filter(|set| set.class == Class::StateSecret).map(|set| set.seq).collect()
}

/// What people have decided about one member of a recording.
struct Decided {
    id: ItemId,
    member: Member,
    restrictions: Restrictions,
    classes: Classes,
    last_class: Option<ConfidentialityRow>,
}

/// Whether what was set on the `source` has been ended on its way to the item.
///
/// Only a decision about a copy of the source, or about an item nearer than it, counts. A companion of several films
/// shows any of them, so each film that the source reaches must be free of it.
fn is_lifted_between_source_and_item(
    rows: &(impl Rows + ?Sized),
    (recording, decided): (&Recording, &[Decided]),
    source: &Decided,
    ends: &dyn Fn(&Decided) -> bool,
) -> Result<bool, RowError> {
    let ended: Vec<_> = decided.iter().filter(|other| ends(other)).map(|other| other.member).collect();
    let has_ended = |member: &Member| ended.iter().any(|other| other.copy_of == member.copy_of);
    if has_ended(&source.member) {
        return Ok(true);
    }
    for nearer in ended.iter().filter(|other| other.kin < source.member.kin) {
        if are_both_tied_via_companions(rows, recording, source, nearer)? {
            continue;
        }
        let mut is_reached = false;
        for (beside, _) in recording.iter().filter(|(_, member)| member.kin == nearer.kin && !has_ended(member)) {
            is_reached |= Recording::load(rows, beside)?.member(source.id).is_some();
        }
        if !is_reached {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Whether the item and the `source` both hang on companions of this `film`. One may be a cut or a longer copy of the
/// other, so a decision about the film says nothing of the item.
fn are_both_tied_via_companions(
    rows: &(impl Rows + ?Sized),
    recording: &Recording,
    source: &Decided,
    film: &Member,
) -> Result<bool, RowError> {
    if source.member.kin != MemberRelation::Part || !has_companion_closer_than_film(rows, recording, film.kin)? {
        return Ok(false);
    }
    let theirs = Recording::load(rows, source.id)?;
    has_companion_closer_than_film(rows, &theirs, theirs.member(film.copy_of).map_or(MemberRelation::Part, |it| it.kin))
}

fn has_companion_closer_than_film(
    rows: &(impl Rows + ?Sized),
    recording: &Recording,
    film: MemberRelation,
) -> Result<bool, RowError> {
    for (id, member) in recording.iter().filter(|(_, member)| member.kin < film) {
        let Some(about) = trace::read_item_or_trace(rows, id)?.map(|it| it.item.description) else { continue };
        // The trace of a derived item says only that it was made at a desk.
        let is_derived =
            about.derived.is_some() || (!member.is_stored && about.device.is_desk() && !about.is_companion());
        if !is_derived {
            return Ok(true);
        }
    }
    Ok(false)
}

/// A class that an upgrade has restored counts from that record, because approvers could not know of it before.
fn class_dated_from_restoration(set: &ConfidentialityRow, decided: &[Decided]) -> ConfidentialityRow {
    let restored = decided.iter().flat_map(|one| &one.classes.restored).filter(|(class, ..)| *class == set.class);
    ConfidentialityRow { seq: restored.map(|(_, seq, _)| *seq).fold(set.seq, RecordSeq::max), ..set.clone() }
}

/// The suspicions that the item has been released from, each with a stored member that it still concerns.
pub(crate) fn suspicions_left_on_members(
    rows: &(impl Rows + ?Sized),
    recording: &Recording,
    own: &RestrictionsAndClass,
) -> Result<BTreeMap<RecordSeq, ItemId>, RowError> {
    let mut found = BTreeMap::new();
    for other in recording
        .stored_members()
        .filter(|other| !own.released_from.is_empty() && !recording.is_item_or_its_copy(*other))
    {
        let theirs = protection_in_effect(rows, other)?;
        found.extend(
            theirs.suspected_secret_seqs().filter(|seq| own.released_from.contains(seq)).map(|seq| (seq, other)),
        );
    }
    Ok(found)
}

fn is_removed(rows: &(impl Rows + ?Sized), item: ItemId) -> Result<bool, RowError> {
    Ok(matches!(tombstone::read_tombstone(rows, item)?, Some(Tombstone::Removed(_))))
}
