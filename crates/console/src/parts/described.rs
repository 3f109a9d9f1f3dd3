//! Finds out what the cards of a page say: each item's party, matter, officers and corrected start, and whether the person
//! may see its picture. An item whose words the cluster hides gets none from its activity either.

use std::collections::BTreeSet;

use bytes::Bytes;
use futures::StreamExt as _;
use strongroom_profile::act::Act;
use strongroom_proto::activity::{ActivityReport, ShowActivityRequest};
use strongroom_proto::catalog::Item;
use strongroom_proto::search::Hit;
use strongroom_types::ItemId;

use super::filter;
use crate::may;
use crate::page_request::{CALLS_AT_ONCE, ITEMS_NAMED_MAX, PageRequest};

/// The labels that say what an activity would, as the search reads them.
const PARTY: [&str; 2] = ["party", "当事人"];
const PLACE: [&str; 2] = ["place", "地点"];
const MATTER: [&str; 3] = ["content", "inspect_content", "摄录内容"];
const OFFICER: [&str; 4] = ["officer", "officers", "执法人员", strongroom_types::takeover::OFFICER];

impl PageRequest {
    /// The entries of these items, ready for their cards. One that the cluster does not tell has nothing but its id.
    pub(crate) async fn items(&self, ids: &[Bytes]) -> Vec<Item> {
        let items = self.entries_or_ids(ids).await;
        self.describe(&items).await;
        items
    }

    /// The entries of the items whose ids stand in a text.
    pub(crate) async fn items_in(&self, text: &str) -> Vec<Item> {
        self.items(&ids_in(text).into_iter().map(Bytes::from).collect::<Vec<_>>()).await
    }

    /// Prepares the cards of entries that a screen has by other ways. Where a call fails, a card says less.
    pub(crate) async fn describe(&self, items: &[Item]) {
        let items: Vec<_> = items.iter().filter(|item| item.size_bytes > 0).take(ITEMS_NAMED_MAX).collect();
        let ids: Vec<_> = items.iter().map(|item| item.item_id.clone()).collect();
        let (reports, ()) = futures::future::join(Box::pin(visits(self, &items)), Box::pin(self.allow(&ids))).await;
        for item in items {
            self.note_found(about(item.clone(), &reports));
        }
    }

    /// Prepares the cards of what a search has found.
    pub(crate) async fn describe_found(&self, hits: &[Hit]) {
        let items = hits.iter().filter_map(|hit| hit.item.as_ref()).filter(|item| item.size_bytes > 0);
        let ids: Vec<_> = items.map(|item| item.item_id.clone()).collect();
        Box::pin(self.allow(&ids)).await;
        for hit in hits {
            self.note_found(hit.clone());
        }
    }

    pub(crate) fn note_found(&self, hit: Hit) {
        if let Some(id) = hit.item.as_ref().map(|item| item.item_id.clone()) {
            self.notes().described.insert(id, hit);
        }
    }

    async fn allow(&self, ids: &[Bytes]) {
        if self.may(Act::ViewBegin) {
            let views = may::views(self, ids, "").await.unwrap_or_default();
            let free = ids.iter().zip(views).filter(|(_, view)| view.is_free());
            self.notes().viewable.extend(free.map(|(id, _)| id.clone()));
        }
    }
}

/// What a search would say of an item, from its labels and these reports.
pub(crate) fn about(item: Item, reports: &[ActivityReport]) -> Hit {
    let listed = |report: &ActivityReport| {
        report.items.iter().find(|one| one.item_id == item.item_id).map(|one| (one.corrected_start_unix_ms, one.counts))
    };
    // A station can name any number, which must not lend an item the words of another unit.
    let own = reports.iter().filter_map(|report| {
        let (one, counts) = (report.activity.as_ref()?, listed(report).is_some_and(|(_, counts)| counts));
        let is_own = item.activity_ids.contains(&one.activity_id) && (counts || one.unit_id == item.unit_id);
        (is_own && !is_nameless(&item)).then_some(one)
    });
    let own: Vec<_> = own.collect();
    let texts = |labels: &[&str], told: Vec<&String>| {
        let all = labels.iter().filter_map(|name| item.labels.get(*name)).chain(told);
        let distinct: BTreeSet<_> = all.map(|text| text.trim()).filter(|text| !text.is_empty()).collect();
        distinct.into_iter().map(str::to_owned).collect::<Vec<_>>()
    };
    Hit {
        started_unix_ms: reports.iter().find_map(listed).map_or(item.recorded_start_unix_ms, |(start, _)| start),
        party: texts(&PARTY, own.iter().map(|one| &one.party).collect()).join("、"),
        place: texts(&PLACE, own.iter().map(|one| &one.place).collect()).join("、"),
        matter: texts(&MATTER, own.iter().map(|one| &one.matter).collect()).join("、"),
        officers: texts(&OFFICER, own.iter().flat_map(|one| &one.officers).map(|officer| &officer.name).collect()),
        item: Some(item),
        ..Hit::default()
    }
}

/// Whether the cluster has hidden the item's words from this person.
pub(crate) fn is_nameless(item: &Item) -> bool {
    item.file_name.is_empty() && (!item.restriction.is_empty() || item.class == "state-secret")
}

pub(super) fn ids_in(text: &str) -> BTreeSet<ItemId> {
    text.split(|letter: char| !letter.is_ascii_hexdigit()).filter_map(|word| word.parse().ok()).collect()
}

/// Asking for another unit's activity would be a refusal in the person's name.
async fn visits(v: &PageRequest, items: &[&Item]) -> Vec<ActivityReport> {
    let units = filter::units(v);
    let is_reached = |item: &Item| v.may(Act::ActivityShow) && units.iter().any(|unit| unit.unit_id == item.unit_id);
    let named = items.iter().filter(|item| is_reached(item) && !is_nameless(item));
    let ids: BTreeSet<_> = named.filter_map(|item| item.activity_ids.first().cloned()).collect();
    let calls: Vec<_> = ids.into_iter().map(|activity_id| v.ask(ShowActivityRequest { activity_id })).collect();
    let answers: Vec<_> = futures::stream::iter(calls).buffered(CALLS_AT_ONCE).collect().await;
    answers.into_iter().flatten().filter_map(|shown| shown.report).collect()
}
