//! The dark and the silent stretches of an item, in the same words on every page.

use maud::{Html, html};
use strongroom_proto::catalog::Item;
use strongroom_proto::ingest::Pause;
use strongroom_types::MediaType;

use crate::page_request::PageRequest;
use crate::time;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Blank {
    Dark,
    Silent,
}

impl Blank {
    pub(crate) const ALL: [Self; 2] = [Self::Dark, Self::Silent];

    /// None where that was not checked.
    pub(crate) fn stretches_in_item(self, item: &Item) -> Option<&[Pause]> {
        let media = item.media.as_ref()?;
        let checked = match self {
            Self::Dark => &media.dark,
            Self::Silent => &media.silent,
        };
        checked.as_ref().map(|checked| checked.found.as_slice())
    }

    /// Each stretch of an item, of either kind.
    pub(crate) fn all_stretches_in_item(item: &Item) -> impl Iterator<Item = (Self, &Pause)> {
        Self::ALL
            .into_iter()
            .flat_map(|kind| kind.stretches_in_item(item).unwrap_or_default().iter().map(move |one| (kind, one)))
    }

    pub(crate) fn label(self, v: &PageRequest) -> &'static str {
        match self {
            Self::Dark => v.translate("item-dark"),
            Self::Silent => v.translate("item-silent"),
        }
    }

    /// The stretches by their positions. It says so where there is none, and where nobody has looked.
    pub(crate) fn stretches_html(self, v: &PageRequest, item: &Item) -> Html {
        let can_have = item.media_type() == Some(MediaType::Video)
            || (item.media_type() == Some(MediaType::Audio) && self == Self::Silent);
        html! { @match self.stretches_in_item(item) {
            None if can_have && item.derived_from_item_id.is_empty() => span.dim { (v.translate("item-not-checked")) },
            None => {},
            Some([]) => (v.translate("item-none-found")),
            Some(found) => @for one in found {
                div { (time::format_length_hms(one.from_ms.into())) " – " (time::format_length_hms(one.to_ms.into())) }
            },
        } }
    }
}
