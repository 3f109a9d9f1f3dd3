//! Which films of a playlist the person may open, and why not the others.

use std::collections::BTreeMap;

use bytes::Bytes;
use maud::{Html, html};
use strongroom_proto::catalog::Item;

use super::seat;
use crate::may::{self, View};
use crate::page_request::PageRequest;
use crate::parts::{self, matter};
use crate::reply::Stop;
use crate::viewings::sitting::{Film, Playlist, Sitting};

/// What the cluster says now about opening each film of a playlist.
pub(super) struct Ways(BTreeMap<Bytes, View>);

impl Ways {
    pub(super) async fn fetch_permissions(v: &PageRequest, playlist: &Playlist) -> Result<Self, Stop> {
        let ids: Vec<_> = playlist.films.iter().map(|film| film.item.item_id.clone()).collect();
        let views = may::fetch_view_verdicts(v, &ids, &playlist.request.request_id).await?;
        Ok(Self(ids.into_iter().zip(views).collect()))
    }

    /// Whether a film can be opened now. The screen asks before it opens one by itself, because a refused view counts
    /// against the person in the monthly report.
    pub(super) async fn can_still_open(v: &PageRequest, sitting: &Sitting, film: &Film) -> Result<bool, Stop> {
        let ids = [film.item.item_id.clone()];
        let views = may::fetch_view_verdicts(v, &ids, &sitting.playlist.request.request_id).await?;
        Ok(Self(ids.into_iter().zip(views).collect()).with_open_views(v, sitting).can_open(&sitting.playlist, film))
    }

    /// A view that is still open takes no further use of its grant.
    pub(super) fn with_open_views(mut self, v: &PageRequest, sitting: &Sitting) -> Self {
        self.0.extend(seat::views_of_sitting(v, sitting).iter().map(|one| (one.items[0].item_id.clone(), View::Free)));
        self
    }

    pub(super) fn permission_for_film(&self, film: &Film) -> Option<&View> {
        self.0.get(&film.item.item_id)
    }

    /// A sitting goes by one right, so a film that needs another request is not opened in it.
    pub(super) fn can_open(&self, playlist: &Playlist, film: &Film) -> bool {
        !is_wholly_lost(&film.item)
            && match self.permission_for_film(film) {
                Some(View::Free) => true,
                Some(View::Under(request)) => *request == playlist.request.request_id,
                Some(View::Refused(_)) | None => false,
            }
    }

    /// The films before and after this one that can be opened.
    pub(super) fn openable_films_before_and_after<'a>(
        &self,
        playlist: &'a Playlist,
        film: &Film,
    ) -> [Vec<&'a Film>; 2] {
        let mut sides = playlist.films.splitn(2, |one| one.item.item_id == film.item.item_id);
        [(); 2].map(|()| sides.next().unwrap_or_default().iter().filter(|one| self.can_open(playlist, one)).collect())
    }

    /// Why a film is not opened here, and the way to it.
    pub(super) fn why_not_openable_html(&self, v: &PageRequest, film: &Film) -> Html {
        html! { @match self.permission_for_film(film) {
            _ if is_wholly_lost(&film.item) => p.small.dim { (v.translate("player-item-lost")) },
            Some(View::Refused(refusal)) => (parts::refusal_small_print(v, refusal)),
            Some(View::Under(request)) => p.small { (v.translate("player-only-under-request")) (matter::link_by_id(v, "requests", request)) },
            Some(View::Free) | None => {},
        } }
    }
}

pub(super) fn is_wholly_lost(item: &Item) -> bool {
    item.loss.as_ref().is_some_and(|loss| loss.lost_bytes == loss.size_bytes)
}
