//! The playlist of a sitting: which items a scope has, in time order, and which of them the person has opened.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use strongroom_proto::activity::{ActivityReport, ShowActivityRequest};
use strongroom_proto::case::ShowCaseRequest;
use strongroom_proto::catalog::{Item, ShowItemRequest};
use strongroom_proto::request::{ListViewListsRequest, ShowRequestRequest};
use strongroom_proto::search::SearchItemsRequest;
use strongroom_types::DeviceId;

use super::judged;
use crate::page_request::PageRequest;
use crate::parts;
use crate::reply::Stop;
use crate::viewings::sitting::{Film, Playlist, Scope};
use crate::words::t;

/// A longer list is reviewed in parts, because each entry takes a call.
pub(super) const PART_ITEMS: usize = 200;
const CALLS_AT_ONCE: usize = 8;

/// The part that has the wanted item, or else the first that lacks a verdict.
pub(super) async fn load(v: &PageRequest, scope: &Scope, wanted: Option<&Bytes>) -> Result<Playlist, Stop> {
    let mut playlist = Playlist::default();
    let mut ids = Box::pin(load_scope_item_ids(v, scope, &mut playlist)).await?;
    // The scan of a signed paper is viewed under its request, and is none of its items.
    ids.extend(wanted.filter(|id| matches!(scope, Scope::Request(_)) && !ids.contains(id)).cloned());
    let is_first =
        |id: &Bytes| wanted.map_or_else(|| !playlist.lock_progress().verdicts.contains_key(id), |it| it == id);
    playlist.part_index = ids.iter().position(is_first).unwrap_or(0) / PART_ITEMS;
    playlist.parts = ids.iter().step_by(PART_ITEMS).cloned().collect();
    let items = v.fetch_items(ids.chunks(PART_ITEMS).nth(playlist.part_index).unwrap_or_default()).await?;

    let named: BTreeSet<_> = items.iter().filter_map(|item| item.activity_ids.first()).collect();
    let calls: Vec<_> =
        named.into_iter().filter(|id| !playlist.visits.contains_key(*id)).map(|id| fetch_visit_report(v, id)).collect();
    let visits: Vec<_> = stream::iter(calls).buffered(CALLS_AT_ONCE).try_collect().await?;
    playlist.visits.extend(visits.into_iter().flatten());
    for item in items {
        // The wanted one stays, so that the cluster says why it cannot be opened.
        if item.size_bytes == 0 && wanted != Some(&item.item_id) {
            playlist.left_out.push(item);
        } else {
            update_progress_from_item(&playlist, &item);
            playlist.films.push(film_from_item(scope, &playlist.visits, item));
        }
    }
    playlist.films.sort_by_key(|film| (film.from_ms, film.item.device_id == DeviceId::DESK));
    Ok(playlist)
}

/// A case's items in the order of the printed list: by their corrected starts.
pub(crate) async fn fetch_case_item_ids(v: &PageRequest, case_id: &str) -> Result<Vec<Bytes>, Stop> {
    let mut ids = v.client.fetch_case_evidence(case_id).await?;
    let asked = SearchItemsRequest { case_id: case_id.to_owned(), ..Default::default() };
    let hits = Box::pin(v.client.list(asked, usize::MAX)).await?.rows.into_iter();
    let starts: BTreeMap<_, _> = hits.filter_map(|hit| Some((hit.item?.item_id, hit.started_unix_ms))).collect();
    ids.sort_by_key(|id| starts.get(id).copied().unwrap_or(i64::MAX));
    Ok(ids)
}

/// Takes over what an item's entry says of this person's views and of a case's verdict.
pub(super) fn update_progress_from_item(playlist: &Playlist, item: &Item) {
    let mut progress = playlist.lock_progress();
    progress.opened.extend((item.viewed_unix_ms > 0).then(|| item.item_id.clone()));
    progress
        .verdicts
        .extend(judged::case_review_verdict(item, &playlist.case).map(|passed| (item.item_id.clone(), passed)));
}

pub(super) fn visit_name(report: &ActivityReport) -> String {
    let words = report.activity.iter().flat_map(|one| [one.party.as_str(), one.place.as_str(), one.matter.as_str()]);
    words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join(" ")
}

/// All items of a scope. What was looked up on the way is kept in `playlist`.
async fn load_scope_item_ids(v: &PageRequest, scope: &Scope, playlist: &mut Playlist) -> Result<Vec<Bytes>, Stop> {
    match scope {
        Scope::Item(id) => {
            let item = v.call_cluster(ShowItemRequest { item_id: id.clone() }).await?.item.unwrap_or_default();
            if let Some(activity_id) = item.activity_ids.first() {
                playlist.visits.extend(fetch_visit_report(v, activity_id).await?);
            }
            let named = playlist.visits.values().map(visit_name).find(|name| !name.is_empty());
            playlist.title = named.unwrap_or_else(|| parts::item_name(v, &item));
            let mut ids: Vec<_> = playlist.visits.values().flat_map(attached_item_ids).collect();
            ids.extend((!ids.contains(id)).then(|| id.clone()));
            Ok(ids)
        }
        Scope::Visit(id) => {
            let report =
                v.call_cluster(ShowActivityRequest { activity_id: id.clone() }).await?.report.unwrap_or_default();
            playlist.title = format!("{id} {}", visit_name(&report));
            Ok(attached_item_ids(playlist.visits.entry(id.clone()).or_insert(report)))
        }
        Scope::Case(id) => {
            playlist.case = v.call_cluster(ShowCaseRequest { case_id: id.clone() }).await?.case.unwrap_or_default();
            playlist.title = format!("{} {}", playlist.case.case_id, playlist.case.title);
            fetch_case_item_ids(v, id).await
        }
        Scope::Request(id) => {
            playlist.request =
                v.call_cluster(ShowRequestRequest { request_id: id.clone() }).await?.request.unwrap_or_default();
            playlist.title = t!(v, "player-of-request", request = id);
            Ok(playlist.request.item_ids.clone())
        }
        Scope::Inspection(id) => {
            let lines = Box::pin(v.client.fetch_sheet(judged::parse_inspection_ref(id))).await?.lines;
            playlist.title = t!(v, "inspection-inspection-id", id);
            playlist.lock_progress().verdicts.extend(lines.iter().filter_map(|line| {
                Some((line.item_id.clone(), line.entries.last()?.heads.values().all(|head| head.met)))
            }));
            Ok(lines.into_iter().map(|line| line.item_id).collect())
        }
        Scope::List(seq) => {
            let asked = ListViewListsRequest { viewer: v.me.name.clone(), ..Default::default() };
            let mut lists = Box::pin(v.client.list(asked, usize::MAX)).await?.rows.into_iter();
            let list = lists
                .find(|list| list.record_seq == *seq)
                .ok_or_else(|| v.invalid_input_error(v.translate("player-list-not-yours")))?;
            playlist.document.clone_from(&list.document);
            playlist.title = t!(v, "player-of-list", document = list.document);
            Ok(list.item_ids)
        }
    }
}

/// A visit that the person may not see leaves its recordings to be reviewed all the same.
async fn fetch_visit_report(v: &PageRequest, id: &str) -> Result<Option<(String, ActivityReport)>, Stop> {
    match v.call_cluster(ShowActivityRequest { activity_id: id.to_owned() }).await {
        Err(Stop::Failed(error)) if error.refusal().is_some() && !error.is_outage() => Ok(None),
        shown => Ok(shown?.report.map(|report| (id.to_owned(), report))),
    }
}

fn attached_item_ids(report: &ActivityReport) -> Vec<Bytes> {
    let mut items: Vec<_> = report.items.iter().filter(|one| one.detached_because.is_empty()).collect();
    items.sort_by_key(|one| one.corrected_start_unix_ms);
    items.into_iter().map(|one| one.item_id.clone()).collect()
}

fn film_from_item(scope: &Scope, visits: &BTreeMap<String, ActivityReport>, item: Item) -> Film {
    let visit = if let Scope::Visit(id) = scope { Some(id) } else { item.activity_ids.first() };
    let known = visit.and_then(|id| Some((id, visits.get(id)?.items.iter().find(|one| one.item_id == item.item_id)?)));
    let (visit, from_ms, to_ms) = match known {
        Some((id, one)) => (id.clone(), one.corrected_start_unix_ms, one.corrected_end_unix_ms),
        None => (String::new(), item.recorded_start_unix_ms, item.recorded_end_unix_ms),
    };
    Film { item, visit, from_ms, to_ms }
}
