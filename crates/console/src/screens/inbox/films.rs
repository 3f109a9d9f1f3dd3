//! The items that a task is about, so that its row can show their cards.

use bytes::Bytes;
use futures::future::join_all;
use strongroom_profile::{act::Act, inbox::Kind};
use strongroom_proto::activity::{ListNoticesRequest, Notice};
use strongroom_proto::disposal::ShowDisposalRequest;
use strongroom_proto::inbox::InboxEntry;
use strongroom_proto::request::ShowRequestRequest;
use strongroom_types::ItemId;

use crate::page_request::PageRequest;
use crate::parts::card;

/// So many requests and disposals are looked into. Each takes a call.
const MATTERS_MAX: usize = 12;
const OF_REQUEST: [Kind; 4] = [Kind::ApproveRequest, Kind::AttestPaper, Kind::ConfirmOral, Kind::CarryOut];
const OF_DISPOSAL: [Kind; 2] = [Kind::ApproveDisposal, Kind::ExecuteDisposal];

/// The items of each entry, ready for [`card::sample`]. Where a call fails, the row goes without cards.
pub(super) async fn of(v: &PageRequest, entries: &[InboxEntry]) -> Vec<Vec<Bytes>> {
    let notices = notices(v, entries).await;
    let mut all: Vec<_> = entries.iter().map(|entry| Vec::from_iter(single(entry, &notices))).collect();
    let matters = entries.iter().enumerate().filter(|(_, entry)| is(entry, &OF_REQUEST) || is(entry, &OF_DISPOSAL));
    let (indexes, calls): (Vec<_>, Vec<_>) =
        matters.take(MATTERS_MAX).map(|(index, entry)| (index, Box::pin(of_matter(v, entry)))).unzip();
    for (index, ids) in indexes.into_iter().zip(join_all(calls).await) {
        all[index] = ids.unwrap_or_default();
    }
    card::describe_samples(v, &Vec::from_iter(all.iter().map(Vec::as_slice))).await;
    all
}

/// The item that is an entry's subject. A removed secret is known by its id alone.
pub(super) fn subject(entry: &InboxEntry) -> Option<Bytes> {
    entry.subject.parse::<ItemId>().ok().filter(|_| !is(entry, &[Kind::TraceSecret])).map(Bytes::from)
}

fn single(entry: &InboxEntry, notices: &[Notice]) -> Option<Bytes> {
    let id = if is(entry, &[Kind::ReadNotice]) {
        notices.iter().find(|notice| entry.record_seq == Some(notice.record_seq))?.item_id.clone()
    } else {
        subject(entry).unwrap_or_else(|| entry.item_id.clone())
    };
    Some(id).filter(|id| !id.is_empty() && !is(entry, &[Kind::TraceSecret]))
}

async fn notices(v: &PageRequest, entries: &[InboxEntry]) -> Vec<Notice> {
    if !entries.iter().any(|entry| is(entry, &[Kind::ReadNotice])) {
        return Vec::new();
    }
    let listed = v.ask(ListNoticesRequest { unseen_only: true, ..Default::default() }).await;
    listed.map(|listed| listed.notices).unwrap_or_default()
}

async fn of_matter(v: &PageRequest, entry: &InboxEntry) -> Option<Vec<Bytes>> {
    let id = entry.subject.clone();
    if is(entry, &OF_REQUEST) && v.may(Act::RequestShow) {
        Some(v.ask(ShowRequestRequest { request_id: id }).await.ok()?.request?.item_ids)
    } else if is(entry, &OF_DISPOSAL) && v.may(Act::DisposalShow) {
        let items = v.ask(ShowDisposalRequest { disposal_id: id }).await.ok()?.items;
        Some(items.into_iter().map(|one| one.item_id).collect())
    } else {
        None
    }
}

fn is(entry: &InboxEntry, kinds: &[Kind]) -> bool {
    kinds.iter().any(|kind| kind.name() == entry.kind)
}
