//! Finds out what the cards of a page say: each item's party, matter, officers and corrected start, and whether the person
//! may see its picture. An item whose words the cluster hides gets none from its activity either.

use std::collections::BTreeSet;

use bytes::Bytes;
use futures::StreamExt as _;
pub(crate) use strongroom_i18n::naming::{build_search_hit, is_name_hidden};
use strongroom_profile::act::Act;
use strongroom_proto::activity::{ActivityReport, ShowActivityRequest};
use strongroom_proto::catalog::Item;
use strongroom_proto::search::Hit;
use strongroom_types::ItemId;

use super::filter;
use crate::may;
use crate::page_request::{CALLS_AT_ONCE, ITEMS_NAMED_MAX, PageRequest};
use crate::reply::Stop;

impl PageRequest {
    /// The entries of these items, ready for their cards. One that the cluster does not tell has nothing but its id.
    pub(crate) async fn fetch_items_for_cards(&self, ids: &[Bytes]) -> Vec<Item> {
        let items = self.fetch_items_best_effort(ids).await;
        self.prepare_cards(&items).await;
        items
    }

    /// The entries of the items whose ids stand in a text.
    pub(crate) async fn fetch_items_named_in_text(&self, text: &str) -> Vec<Item> {
        self.fetch_items_for_cards(&item_ids_in_text(text).into_iter().map(Bytes::from).collect::<Vec<_>>()).await
    }

    /// Prepares the cards of entries that a screen has by other ways. Where a call fails, a card says less.
    pub(crate) async fn prepare_cards(&self, items: &[Item]) {
        let items: Vec<_> = items.iter().filter(|item| item.size_bytes > 0).take(ITEMS_NAMED_MAX).collect();
        let ids: Vec<_> = items.iter().map(|item| item.item_id.clone()).collect();
        let (reports, ()) = futures::future::join(
            Box::pin(fetch_activity_reports(self, &items)),
            Box::pin(self.load_visibility_best_effort(&ids)),
        )
        .await;
        for item in items {
            self.cache_hit(build_search_hit(item.clone(), &reports));
        }
    }

    /// Prepares the cards of what a search has found.
    pub(crate) async fn prepare_cards_from_hits(&self, hits: &[Hit]) {
        let items = hits.iter().filter_map(|hit| hit.item.as_ref()).filter(|item| item.size_bytes > 0);
        let ids: Vec<_> = items.map(|item| item.item_id.clone()).collect();
        Box::pin(self.load_visibility_best_effort(&ids)).await;
        for hit in hits {
            self.cache_hit(hit.clone());
        }
    }

    pub(crate) fn cache_hit(&self, hit: Hit) {
        if let Some(id) = hit.item.as_ref().map(|item| item.item_id.clone()) {
            self.lock_notes().described.insert(id, hit);
        }
    }

    /// Asks what the cards of these items may show.
    pub(crate) async fn load_card_visibility(&self, ids: &[Bytes]) -> Result<(), Stop> {
        let sights = may::fetch_card_visibility(self, ids).await?;
        self.lock_notes().sights.extend(ids.iter().cloned().zip(sights));
        Ok(())
    }

    /// Without an answer, the cards have no pictures.
    async fn load_visibility_best_effort(&self, ids: &[Bytes]) {
        self.load_card_visibility(ids).await.unwrap_or_default();
    }
}

pub(super) fn item_ids_in_text(text: &str) -> BTreeSet<ItemId> {
    text.split(|letter: char| !letter.is_ascii_hexdigit()).filter_map(|word| word.parse().ok()).collect()
}

/// Asking for another unit's activity would be a refusal in the person's name.
async fn fetch_activity_reports(v: &PageRequest, items: &[&Item]) -> Vec<ActivityReport> {
    let units = filter::units_in_reach(v);
    let is_reached =
        |item: &Item| v.has_role_for_act(Act::ActivityShow) && units.iter().any(|unit| unit.unit_id == item.unit_id);
    let named = items.iter().filter(|item| is_reached(item) && !is_name_hidden(item));
    let ids: BTreeSet<_> = named.filter_map(|item| item.activity_ids.first().cloned()).collect();
    let calls: Vec<_> =
        ids.into_iter().map(|activity_id| v.call_cluster(ShowActivityRequest { activity_id })).collect();
    let answers: Vec<_> = futures::stream::iter(calls).buffered(CALLS_AT_ONCE).collect().await;
    answers.into_iter().flatten().filter_map(|shown| shown.report).collect()
}
