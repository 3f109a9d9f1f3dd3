//! The playlist of a sitting: which items a scope has, in time order, and which of them the person has opened or may open.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use maud::{Markup, html};
use strongroom_proto::activity::{ActivityReport, ShowActivityRequest};
use strongroom_proto::case::ShowCaseRequest;
use strongroom_proto::catalog::{Item, ShowItemRequest};
use strongroom_proto::request::{ListViewListsRequest, ShowRequestRequest};
use strongroom_proto::search::SearchItemsRequest;
use strongroom_types::DeviceId;

use super::{cameras, verdict, watch};
use crate::may::{self, View};
use crate::page_request::PageRequest;
use crate::parts::{self, Tone, matter};
use crate::reply::Stop;
use crate::time;
use crate::viewings::sitting::{Film, Playlist, Scope, Sitting};
use crate::words::t;

/// A longer list is reviewed in parts, because each entry takes a call.
const PART_ITEMS: usize = 200;
const CALLS_AT_ONCE: usize = 8;

/// What the cluster says now about opening each film of a playlist.
pub(super) struct Ways(BTreeMap<Bytes, View>);

/// The part that has the wanted item, or else the first that lacks a verdict.
pub(super) async fn load(v: &PageRequest, scope: &Scope, wanted: Option<&Bytes>) -> Result<Playlist, Stop> {
    let mut playlist = Playlist::default();
    let mut ids = Box::pin(members(v, scope, &mut playlist)).await?;
    // The scan of a signed paper is viewed under its request, and is none of its items.
    ids.extend(wanted.filter(|id| matches!(scope, Scope::Request(_)) && !ids.contains(id)).cloned());
    let is_first = |id: &Bytes| wanted.map_or_else(|| !playlist.progress().verdicts.contains_key(id), |it| it == id);
    playlist.part_index = ids.iter().position(is_first).unwrap_or(0) / PART_ITEMS;
    playlist.parts = ids.iter().step_by(PART_ITEMS).cloned().collect();
    let items = v.entries(ids.chunks(PART_ITEMS).nth(playlist.part_index).unwrap_or_default()).await?;

    let named: BTreeSet<_> = items.iter().filter_map(|item| item.activity_ids.first()).collect();
    let calls: Vec<_> =
        named.into_iter().filter(|id| !playlist.visits.contains_key(*id)).map(|id| visit(v, id)).collect();
    let visits: Vec<_> = stream::iter(calls).buffered(CALLS_AT_ONCE).try_collect().await?;
    playlist.visits.extend(visits.into_iter().flatten());
    for item in items {
        // The wanted one stays, so that the cluster says why it cannot be opened.
        if item.size_bytes == 0 && wanted != Some(&item.item_id) {
            playlist.left_out.push(item);
        } else {
            note_progress(&playlist, &item);
            playlist.films.push(timed(scope, &playlist.visits, item));
        }
    }
    playlist.films.sort_by_key(|film| (film.from_ms, film.item.device_id == DeviceId::DESK));
    Ok(playlist)
}

/// A case's items in the order of the printed list: by their corrected starts.
pub(crate) async fn of_case(v: &PageRequest, case_id: &str) -> Result<Vec<Bytes>, Stop> {
    let mut ids = v.client.evidence_of(case_id).await?;
    let asked = SearchItemsRequest { case_id: case_id.to_owned(), ..Default::default() };
    let hits = Box::pin(v.client.list(asked, usize::MAX)).await?.rows.into_iter();
    let starts: BTreeMap<_, _> = hits.filter_map(|hit| Some((hit.item?.item_id, hit.started_unix_ms))).collect();
    ids.sort_by_key(|id| starts.get(id).copied().unwrap_or(i64::MAX));
    Ok(ids)
}

/// Takes over what an item's entry says of this person's views and of a case's verdict.
pub(super) fn note_progress(playlist: &Playlist, item: &Item) {
    let mut progress = playlist.progress();
    progress.opened.extend((item.viewed_unix_ms > 0).then(|| item.item_id.clone()));
    progress.verdicts.extend(verdict::in_case(item, &playlist.case).map(|passed| (item.item_id.clone(), passed)));
}

impl Ways {
    pub(super) async fn ask(v: &PageRequest, playlist: &Playlist) -> Result<Self, Stop> {
        let ids: Vec<_> = playlist.films.iter().map(|film| film.item.item_id.clone()).collect();
        let views = may::views(v, &ids, &playlist.request.request_id).await?;
        Ok(Self(ids.into_iter().zip(views).collect()))
    }

    /// Whether a film can be opened now. The screen asks before it opens one by itself, because a refused view counts
    /// against the person in the monthly report.
    pub(super) async fn still_opens(v: &PageRequest, sitting: &Sitting, film: &Film) -> Result<bool, Stop> {
        let ids = [film.item.item_id.clone()];
        let views = may::views(v, &ids, &sitting.playlist.request.request_id).await?;
        Ok(Self(ids.into_iter().zip(views).collect()).with_open(v, sitting).opens(&sitting.playlist, film))
    }

    /// A view that is still open takes no further use of its grant.
    pub(super) fn with_open(mut self, v: &PageRequest, sitting: &Sitting) -> Self {
        self.0.extend(watch::views(v, sitting).iter().map(|one| (one.items[0].item_id.clone(), View::Free)));
        self
    }

    pub(super) fn of(&self, film: &Film) -> Option<&View> {
        self.0.get(&film.item.item_id)
    }

    /// A sitting goes by one right, so a film that needs another request is not opened in it.
    pub(super) fn opens(&self, playlist: &Playlist, film: &Film) -> bool {
        !is_lost(&film.item)
            && match self.of(film) {
                Some(View::Free) => true,
                Some(View::Under(request)) => *request == playlist.request.request_id,
                Some(View::Refused(_)) | None => false,
            }
    }

    /// The films before and after this one that can be opened.
    pub(super) fn around<'a>(&self, playlist: &'a Playlist, film: &Film) -> [Vec<&'a Film>; 2] {
        let mut sides = playlist.films.splitn(2, |one| one.item.item_id == film.item.item_id);
        [(); 2].map(|()| sides.next().unwrap_or_default().iter().filter(|one| self.opens(playlist, one)).collect())
    }

    /// Why a film is not opened here, and the way to it.
    pub(super) fn why_not(&self, v: &PageRequest, film: &Film) -> Markup {
        html! { @match self.of(film) {
            _ if is_lost(&film.item) => p.small.dim { (v.t("player-item-lost")) },
            Some(View::Refused(refusal)) => (parts::why_not(v, refusal)),
            Some(View::Under(request)) => p.small { (v.t("player-only-under-request")) (matter::named(v, "requests", request)) },
            Some(View::Free) | None => {},
        } }
    }
}

pub(super) fn is_lost(item: &Item) -> bool {
    item.loss.as_ref().is_some_and(|loss| loss.lost_bytes == loss.size_bytes)
}

pub(super) fn show(v: &PageRequest, sitting: &Sitting, ways: &Ways, lead: &Film) -> Markup {
    let playlist = &sitting.playlist;
    let [before, after] = ways.around(playlist, lead);
    let step = |id: &str, to: Option<&&Film>, words: &str| {
        html! { button.btn id=(id) name="item" value=[to.map(|film| hex::encode(&film.item.item_id))] disabled[to.is_none()] { (words) } }
    };
    let refused = playlist.films.iter().filter(|film| matches!(ways.of(film), Some(View::Refused(_))));
    let refused: Vec<_> = refused.map(|film| film.item.item_id.clone()).collect();
    let opened = playlist.films.iter().filter(|film| playlist.progress().opened.contains(&film.item.item_id)).count();
    html! { @if playlist.films.len() + playlist.left_out.len() > 1 || playlist.parts.len() > 1 {
        form #playlist .box method="post" action=(watch::address(&sitting.scope, &[])) data-in-place {
            (watch::carried(v, sitting))
            input type="hidden" name="play" value="yes";
            h2 { (v.t("player-playlist")) small { (t!(v, "player-opened-of-count", opened, count = playlist.films.len())) } }
            .choices { (step("earlier", before.last(), v.t("player-previous-film"))) (step("later", after.first(), v.t("player-next-film"))) }
            @if playlist.spends_uses() { p.small.late { (t!(v, "player-each-spends-use", uses_max = playlist.request.uses_max)) } }
            #films { @for films in playlist.films.chunk_by(|one, next| heading(playlist, one) == heading(playlist, next)) {
                h3 { (parts::typed(&heading(playlist, &films[0]))) }
                @for film in films {
                    @if ways.opens(playlist, film) {
                        button.entry name="item" value=(hex::encode(&film.item.item_id))
                            aria-current=[(film.item.item_id == lead.item.item_id).then_some("true")] { (entry(v, playlist, film)) }
                    } @else {
                        details { summary.entry { (entry(v, playlist, film)) (parts::tag(Tone::Amber, v.t("player-closed-to-you"))) } (ways.why_not(v, film)) }
                    }
                }
            } }
            @if !refused.is_empty() { (parts::ask_to_view(v, &refused)) }
            (parts::left_out(v, &playlist.left_out))
            @if playlist.parts.len() > 1 {
                p.small.late { (t!(v, "player-in-parts", count = PART_ITEMS)) }
                .buttons { @for (index, first) in playlist.parts.iter().enumerate() {
                    button.btn name="part" value=(hex::encode(first)) disabled[index == playlist.part_index] { (index + 1) }
                } }
            }
        }
    } }
}

fn entry(v: &PageRequest, playlist: &Playlist, film: &Film) -> Markup {
    let (progress, id) = (playlist.progress(), &film.item.item_id);
    html! {
        span { (time::written(film.from_ms, "%H:%M")) }
        span.name { (parts::typed(&cameras::name(v, playlist, film))) }
        span.dim { (time::recorded(v, film.from_ms, film.to_ms, &film.item.media_type)) }
        @match progress.verdicts.get(id) {
            Some(passed) => (verdict::tag(v, *passed)),
            None if progress.opened.contains(id) => (parts::tag(Tone::Plain, v.t("player-opened"))),
            None => {},
        }
    }
}

fn heading(playlist: &Playlist, film: &Film) -> String {
    format!("{} {}", time::date(film.from_ms), playlist.visits.get(&film.visit).map(visit_name).unwrap_or_default())
}

fn visit_name(report: &ActivityReport) -> String {
    report.activity.as_ref().map(|one| format!("{} {}", one.place, one.matter).trim().to_owned()).unwrap_or_default()
}

/// All items of a scope. What was looked up on the way is kept in `playlist`.
async fn members(v: &PageRequest, scope: &Scope, playlist: &mut Playlist) -> Result<Vec<Bytes>, Stop> {
    match scope {
        Scope::Item(id) => {
            let item = v.ask(ShowItemRequest { item_id: id.clone() }).await?.item.unwrap_or_default();
            if let Some(activity_id) = item.activity_ids.first() {
                playlist.visits.extend(visit(v, activity_id).await?);
            }
            let named = playlist.visits.values().map(visit_name).find(|name| !name.is_empty());
            playlist.title = named.unwrap_or_else(|| parts::item_name(v, &item));
            let mut ids: Vec<_> = playlist.visits.values().flat_map(attached).collect();
            ids.extend((!ids.contains(id)).then(|| id.clone()));
            Ok(ids)
        }
        Scope::Visit(id) => {
            let report = v.ask(ShowActivityRequest { activity_id: id.clone() }).await?.report.unwrap_or_default();
            playlist.title = format!("{id} {}", visit_name(&report));
            Ok(attached(playlist.visits.entry(id.clone()).or_insert(report)))
        }
        Scope::Case(id) => {
            playlist.case = v.ask(ShowCaseRequest { case_id: id.clone() }).await?.case.unwrap_or_default();
            playlist.title = format!("{} {}", playlist.case.case_id, playlist.case.title);
            of_case(v, id).await
        }
        Scope::Request(id) => {
            playlist.request = v.ask(ShowRequestRequest { request_id: id.clone() }).await?.request.unwrap_or_default();
            playlist.title = t!(v, "player-of-request", request = id);
            Ok(playlist.request.item_ids.clone())
        }
        Scope::Inspection(id) => {
            let lines = Box::pin(v.client.sheet(verdict::inspection(id))).await?.lines;
            playlist.title = t!(v, "inspection-inspection-id", id);
            playlist.progress().verdicts.extend(lines.iter().filter_map(|line| {
                Some((line.item_id.clone(), line.entries.last()?.heads.values().all(|head| head.met)))
            }));
            Ok(lines.into_iter().map(|line| line.item_id).collect())
        }
        Scope::List(seq) => {
            let asked = ListViewListsRequest { viewer: v.me.name.clone(), ..Default::default() };
            let mut lists = Box::pin(v.client.list(asked, usize::MAX)).await?.rows.into_iter();
            let list =
                lists.find(|list| list.record_seq == *seq).ok_or_else(|| v.mistake(v.t("player-list-not-yours")))?;
            playlist.document.clone_from(&list.document);
            playlist.title = t!(v, "player-of-list", document = list.document);
            Ok(list.item_ids)
        }
    }
}

/// A visit that the person may not see leaves its recordings to be reviewed all the same.
async fn visit(v: &PageRequest, id: &str) -> Result<Option<(String, ActivityReport)>, Stop> {
    match v.ask(ShowActivityRequest { activity_id: id.to_owned() }).await {
        Err(Stop::Failed(error)) if error.refusal().is_some() && !error.is_outage() => Ok(None),
        shown => Ok(shown?.report.map(|report| (id.to_owned(), report))),
    }
}

fn attached(report: &ActivityReport) -> Vec<Bytes> {
    let mut items: Vec<_> = report.items.iter().filter(|one| one.detached_because.is_empty()).collect();
    items.sort_by_key(|one| one.corrected_start_unix_ms);
    items.into_iter().map(|one| one.item_id.clone()).collect()
}

fn timed(scope: &Scope, visits: &BTreeMap<String, ActivityReport>, item: Item) -> Film {
    let visit = if let Scope::Visit(id) = scope { Some(id) } else { item.activity_ids.first() };
    let known = visit.and_then(|id| Some((id, visits.get(id)?.items.iter().find(|one| one.item_id == item.item_id)?)));
    let (visit, from_ms, to_ms) = match known {
        Some((id, one)) => (id.clone(), one.corrected_start_unix_ms, one.corrected_end_unix_ms),
        None => (String::new(), item.recorded_start_unix_ms, item.recorded_end_unix_ms),
    };
    Film { item, visit, from_ms, to_ms }
}
