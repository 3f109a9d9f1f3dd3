//! The items that a task is about, so that its row can show their cards.

use bytes::Bytes;
use futures::future::join_all;
use strongroom_profile::{act::Act, inbox::Kind};
use strongroom_proto::activity::{ListNoticesRequest, Notice, ShowActivityRequest};
use strongroom_proto::disposal::ShowDisposalRequest;
use strongroom_proto::inbox::InboxEntry;
use strongroom_proto::request::ShowRequestRequest;
use strongroom_types::ItemId;

use crate::page_request::PageRequest;
use crate::parts::card;

/// So many requests, disposals and activities are looked into. Each takes a call.
const MATTERS_MAX: usize = 12;
const OF_REQUEST: [Kind; 5] =
    [Kind::ApproveRequest, Kind::AttestPaper, Kind::ConfirmOral, Kind::CarryOut, Kind::NoteEndedRequest];
const OF_DISPOSAL: [Kind; 2] = [Kind::ApproveDisposal, Kind::ExecuteDisposal];
const OF_ACTIVITY: [Kind; 3] = [Kind::LabelActivity, Kind::ExplainGaps, Kind::ConfirmDelay];

/// The items of each entry, ready for [`card::first_few_cards_html`]. Where a call fails, the row goes without cards.
pub(super) async fn prefetch_item_ids_per_entry(v: &PageRequest, entries: &[InboxEntry]) -> Vec<Vec<Bytes>> {
    let notices = fetch_unseen_notices(v, entries).await;
    let mut all: Vec<_> =
        entries.iter().map(|entry| Vec::from_iter(item_id_of_entry_or_its_notice(entry, &notices))).collect();
    let matters = entries.iter().enumerate().filter(|(index, entry)| {
        let is_of_activity = all[*index].is_empty() && activity_id_of_entry(entry, &notices).is_some();
        is_of_kind(entry, &OF_REQUEST) || is_of_kind(entry, &OF_DISPOSAL) || is_of_activity
    });
    let (indexes, calls): (Vec<_>, Vec<_>) = matters
        .take(MATTERS_MAX)
        .map(|(index, entry)| (index, Box::pin(fetch_items_of_matter(v, entry, &notices))))
        .unzip();
    for (index, ids) in indexes.into_iter().zip(join_all(calls).await) {
        all[index] = ids.unwrap_or_default();
    }
    // The item that ended a request need not be among its first cards.
    for entry in entries.iter().filter(|entry| is_of_kind(entry, &[Kind::NoteEndedRequest])).take(MATTERS_MAX) {
        Box::pin(v.fetch_items_named_in_text(&entry.text)).await;
    }
    card::prefetch_first_cards(v, &Vec::from_iter(all.iter().map(Vec::as_slice))).await;
    all
}

/// The item that is an entry's subject. A removed secret is known by its id alone, and a disk's id only looks like an item's.
pub(super) fn subject_item_id(entry: &InboxEntry) -> Option<Bytes> {
    if is_of_kind(entry, &[Kind::TraceSecret, Kind::CloseLost]) {
        return None;
    }
    entry.subject.parse::<ItemId>().ok().map(Bytes::from)
}

fn item_id_of_entry_or_its_notice(entry: &InboxEntry, notices: &[Notice]) -> Option<Bytes> {
    let id = if is_of_kind(entry, &[Kind::ReadNotice]) {
        notices.iter().find(|notice| entry.record_seq == Some(notice.record_seq))?.item_id.clone()
    } else {
        subject_item_id(entry).unwrap_or_else(|| entry.item_id.clone())
    };
    Some(id).filter(|id| !id.is_empty() && !is_of_kind(entry, &[Kind::TraceSecret]))
}

async fn fetch_unseen_notices(v: &PageRequest, entries: &[InboxEntry]) -> Vec<Notice> {
    if !entries.iter().any(|entry| is_of_kind(entry, &[Kind::ReadNotice])) {
        return Vec::new();
    }
    let listed = v.call_cluster(ListNoticesRequest { unseen_only: true, ..Default::default() }).await;
    listed.map(|listed| listed.notices).unwrap_or_default()
}

fn activity_id_of_entry<'a>(entry: &'a InboxEntry, notices: &'a [Notice]) -> Option<&'a str> {
    let id = if is_of_kind(entry, &[Kind::ReadNotice]) {
        &notices.iter().find(|notice| entry.record_seq == Some(notice.record_seq))?.activity_id
    } else if is_of_kind(entry, &OF_ACTIVITY) {
        &entry.subject
    } else {
        return None;
    };
    if id.is_empty() { None } else { Some(id) }
}

async fn fetch_items_of_matter(v: &PageRequest, entry: &InboxEntry, notices: &[Notice]) -> Option<Vec<Bytes>> {
    let id = entry.subject.clone();
    if is_of_kind(entry, &OF_REQUEST) && v.has_role_for_act(Act::RequestShow) {
        Some(v.call_cluster(ShowRequestRequest { request_id: id }).await.ok()?.request?.item_ids)
    } else if is_of_kind(entry, &OF_DISPOSAL) && v.has_role_for_act(Act::DisposalShow) {
        let items = v.call_cluster(ShowDisposalRequest { disposal_id: id }).await.ok()?.items;
        Some(items.into_iter().map(|one| one.item_id).collect())
    } else if v.has_role_for_act(Act::ActivityShow) {
        let activity_id = activity_id_of_entry(entry, notices)?.to_owned();
        let items = v.call_cluster(ShowActivityRequest { activity_id }).await.ok()?.report?.items;
        Some(items.into_iter().filter(|one| one.detached_because.is_empty()).map(|one| one.item_id).collect())
    } else {
        None
    }
}

fn is_of_kind(entry: &InboxEntry, kinds: &[Kind]) -> bool {
    kinds.iter().any(|kind| kind.name() == entry.kind)
}
