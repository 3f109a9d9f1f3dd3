//! The other items of a page whose cards would say the same: two cameras at one visit, or two short films in one minute.

use strongroom_proto::catalog::Item;
use strongroom_proto::search::Hit;
use strongroom_types::DeviceId;
use strongroom_types::MediaType;

use crate::page_request::PageRequest;

const SECOND_MS: i64 = 1000;
const MINUTE_MS: i64 = 60 * SECOND_MS;

#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Twins {
    /// The card must name its camera.
    pub(super) has_other_camera: bool,
    /// The card must give the second.
    pub(super) has_same_camera: bool,
    /// Where even camera and second are the same, its place among those in the order of sealing.
    pub(super) number: Option<usize>,
}

impl Twins {
    pub(super) fn find_on_page(v: &PageRequest, item: &Item, about: &Hit) -> Self {
        Self::find_among_hits(v.lock_notes().described.values(), item, about)
    }

    fn find_among_hits<'a>(page: impl Iterator<Item = &'a Hit>, item: &Item, about: &Hit) -> Self {
        let mut twins = Self::default();
        for (other, its) in page.filter_map(|hit| Some((hit.item.as_ref()?, hit))) {
            if other.item_id == item.item_id || comparison_key(other, its) != comparison_key(item, about) {
                continue;
            }
            if other.device_id != item.device_id {
                twins.has_other_camera = true;
                continue;
            }
            twins.has_same_camera = true;
            if its.started_unix_ms / SECOND_MS == about.started_unix_ms / SECOND_MS {
                *twins.number.get_or_insert(1) += usize::from(other.record_seq < item.record_seq);
            }
        }
        twins
    }
}

/// What a card's words are made of.
fn comparison_key<'a>(item: &'a Item, about: &'a Hit) -> (i64, [&'a str; 5]) {
    let is_paper =
        item.device_id == DeviceId::DESK && matches!(item.media_type(), Some(MediaType::Photo | MediaType::Document));
    let name = if is_paper && item.derivation_method.is_empty() { item.file_name.as_str() } else { "" };
    let words = [name, &about.party, &about.matter, &item.derivation_method, &item.recorded_by];
    (about.started_unix_ms / MINUTE_MS, words)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_card_adds_only_what_tells_it_from_the_others() {
        let films = [("A", 0), ("B", 0), ("A", 60), ("A", 90), ("A", 120), ("A", 120), ("A", 180)];
        let hit = |(seq, (camera, second)): (u8, (&str, i64))| Hit {
            started_unix_ms: second * SECOND_MS,
            item: Some(Item {
                item_id: vec![seq].into(),
                record_seq: seq.into(),
                device_id: camera.to_owned(),
                ..Item::default()
            }),
            ..Hit::default()
        };
        let page: Vec<_> = (1..).zip(films).map(hit).collect();
        let of = |index: usize| {
            Twins::find_among_hits(page.iter(), page[index].item.as_ref().expect("an item"), &page[index])
        };
        assert_eq!(of(0), Twins { has_other_camera: true, ..Twins::default() });
        assert_eq!(of(2), Twins { has_same_camera: true, ..Twins::default() });
        assert_eq!([4, 5].map(|index| of(index).number), [Some(1), Some(2)]);
        assert_eq!(of(6), Twins::default());
    }
}
