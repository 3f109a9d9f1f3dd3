//! An upload can name its activity before that is opened, and spell it otherwise. What keeps one spelling keeps all.

use std::collections::BTreeSet;

use strongroom_types::{
    ActivityId, NameDigest,
    rows::{RowError, Rows},
    text,
};

use crate::base::{
    check::sha256,
    names::{self, Register},
    subtable::{Number, Subtable},
};

/// The names that uploads gave to activities that were not open, by their normal form.
const SENT: Subtable<(NameDigest, ActivityId), ActivityId> = Subtable::new(Number::SentSpellings, "sent_spellings");

/// Notes the activity that an item was sent with.
pub(crate) fn store_unopened_spelling(rows: &mut dyn Rows, activity: &ActivityId) -> Result<(), RowError> {
    if !opened_spellings(rows, activity)?.contains(activity) {
        SENT.write(rows, (normal_form_digest(activity), activity.clone()), activity);
    }
    Ok(())
}

/// The other names of this activity. Two that were both opened, before such names were refused, stay apart.
pub(super) fn other_spellings(
    rows: &(impl Rows + ?Sized),
    activity: &ActivityId,
) -> Result<BTreeSet<ActivityId>, RowError> {
    let mut others = BTreeSet::from_iter(SENT.values_under_prefix(rows, &normal_form_digest(activity))?);
    if others.remove(activity) {
        let opened = opened_spellings(rows, activity)?;
        if !opened.contains(activity) {
            others.extend(opened);
        }
    }
    Ok(others)
}

fn opened_spellings(rows: &(impl Rows + ?Sized), activity: &ActivityId) -> Result<Vec<ActivityId>, RowError> {
    let spellings = names::read_spellings(rows, Register::Activity, activity.as_str())?;
    Ok(spellings.iter().filter_map(|name| name.parse().ok()).collect())
}

fn normal_form_digest(activity: &ActivityId) -> NameDigest {
    NameDigest::new(sha256(text::fold_lookalikes(activity.as_str()).as_bytes()))
}
