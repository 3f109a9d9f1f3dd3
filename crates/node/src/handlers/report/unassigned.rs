//! The second part of the list of late footage: recordings without an activity, found as the monthly report finds them.

use strongroom_custody::{
    field::{
        late::{ActivityPastDeadline, LateState, RecordingDeadlines},
        repeats,
    },
    starts::StartKind,
};
use strongroom_profile::figures::Month;
use strongroom_proto::activity::{LateActivity, ListLateRequest, ListLateResponse};

use super::{
    unit::parse_authorized_unit,
    walk::{self, Begun, Period, Place},
};
use crate::handlers::prelude::*;

/// The tokens of this part begin so. Those of the first part begin with a unit's name, and no UTF-8 has this byte.
pub(in crate::handlers) const TOKEN: &[u8] = &[0xff];

pub(in crate::handlers) fn list_late_unassigned_recordings(
    look: &ReadContext<'_>,
    asked: &ListLateRequest,
) -> Result<ListLateResponse, Stop> {
    let unit = parse_authorized_unit(look, &asked.unit_id)?.or_else(|| look.principal.unit.clone());
    let now = look.now()?;
    let month = Some(asked.month.as_str()).filter(|month| !month.is_empty()).map(Month::parse).transpose()?;
    // What is due in a month may have begun in the one before.
    let from = month.map(Month::previous).transpose()?.map(|before| before.start().0);
    let period = Period::new(from, month.map(|month| month.end().0))?;
    let place = Place::from_token(asked.page_size, asked.page_token.strip_prefix(TOKEN).unwrap_or(&asked.page_token))?;
    let (late, next) =
        walk::page_of_activities_and_items(look, (&period, unit.as_ref(), StartKind::Items), place, |begun| {
            let Begun::Item(id, item) = begun else { return Ok(Vec::new()) };
            let Some(alone) = repeats::unassigned_status_unless_repeat(look.rows, id, item, now)? else {
                return Ok(Vec::new());
            };
            let film = RecordingDeadlines::for_unassigned_item(id, item, &alone);
            let (state, due) = match (asked.unlabelled, film.label_due, film.ingest_due) {
                (true, Some(due), _) if film.has_labels_overdue() => (LateState::Overdue, due),
                (false, _, Some(due)) if film.was_ingested_late() => (LateState::Late, due),
                _ => return Ok(Vec::new()),
            };
            let late = ActivityPastDeadline { state, due, came: Some(item.sealed_at), delay: None };
            let row = late_recording_to_wire(&film, &late);
            let is_in_month = month.is_none_or(|month| row.month == month.name());
            Ok(if is_in_month { vec![row] } else { Vec::new() })
        })?;
    let next_page_token = next.map(|next| [TOKEN, &next[..]].concat().into()).unwrap_or_default();
    Ok(ListLateResponse { late, next_page_token })
}

fn late_recording_to_wire(film: &RecordingDeadlines<'_>, late: &ActivityPastDeadline) -> LateActivity {
    LateActivity {
        unit_id: film.item.description.unit.to_string(),
        month: late.due_month(),
        officers: film.person.to_owned(),
        due_unix_ms: late.due.0,
        came_unix_ms: late.came.map(|at| at.0),
        state: late.state.name().to_owned(),
        item_ids: item_ids_to_wire(&[film.id]),
        counts_for: Some(film.person.to_owned()).filter(|person| !person.is_empty()).into_iter().collect(),
        report_month: Month::name_at(film.began),
        ..LateActivity::default()
    }
}
