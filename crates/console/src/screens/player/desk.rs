//! The parts around the player: thumbnails, the visit's recordings on one timeline, a second camera, and the labels to fill in.

use maud::{Markup, html};
use strongroom_film::ffmpeg::viewing::Probed;
use strongroom_profile::act::Act;
use strongroom_profile::words::Of;
use strongroom_proto::activity::{ActivityItem, ActivityReport, ShowActivityRequest};
use strongroom_proto::catalog::{Item, LabelItemRequest};

use super::media;
use crate::form::Field;
use crate::parts;
use crate::reply::Answer;
use crate::viewings::{Purpose, Shown, Viewing};
use crate::visit::Visit;
use crate::words::t;
use crate::{streaming, time, url};

const THUMBNAILS: u32 = 8;
const LANE_HEIGHT: usize = 30;

/// The visit that the viewed item belongs to; empty where there is none, or the viewer may not see it.
#[derive(Default)]
pub(super) struct Visited(ActivityReport);

impl Visited {
    pub(super) async fn of(v: &Visit, viewing: &Viewing, item: &Item) -> Self {
        let Some(activity_id) = item.activity_ids.first().filter(|_| v.may(Act::ActivityShow)).cloned() else {
            return Self::default();
        };
        let mut report =
            v.ask(ShowActivityRequest { activity_id }).await.ok().and_then(|shown| shown.report).unwrap_or_default();
        report
            .items
            .retain(|one| one.detached_because.is_empty() && one.corrected_end_unix_ms > one.corrected_start_unix_ms);
        let visited = Self(report);
        if visited.find(viewing).is_some() { visited } else { Self::default() }
    }

    /// The player of the view that the query's `with` names, in step by the corrected times of both.
    pub(super) async fn second(&self, v: &Visit, first: &Viewing) -> Option<Markup> {
        let open = v.console.viewings.of(&v.me.name);
        let second =
            open.iter().find(|one| one.purpose == Purpose::View && one.session.to_string() == v.get("with"))?;
        let later_ms = self.find(second)?.corrected_start_unix_ms - self.find(first)?.corrected_start_unix_ms;
        Some(media::element(v, second, media::shown(v, second).await.ok()?, "second", later_ms))
    }

    /// A lane for each camera, and the gaps across them.
    pub(super) fn timeline(&self, v: &Visit, viewing: &Viewing) -> Markup {
        let ActivityReport { items, gaps, .. } = &self.0;
        let Some(own) = self.find(viewing).filter(|_| items.len() + gaps.len() > 1) else { return html! {} };
        let spans = items.iter().map(|one| (one.corrected_start_unix_ms, one.corrected_end_unix_ms));
        let spans = spans.chain(gaps.iter().map(|gap| (gap.from_unix_ms, gap.to_unix_ms)));
        let (first, last) =
            spans.fold((i64::MAX, i64::MIN), |(first, last), (from, to)| (first.min(from), last.max(to)));
        let percent = |ms: i64| format!("{:.2}%", 100.0 * ms as f64 / last.saturating_sub(first) as f64);
        let mut devices: Vec<_> = items.iter().map(|one| &one.device_id).collect();
        devices.sort();
        devices.dedup();
        let clock = |ms| time::written(ms, "%H:%M:%S");
        let words = |one: &ActivityItem| {
            format!("{} {}–{}", one.device_id, clock(one.corrected_start_unix_ms), clock(one.corrected_end_unix_ms))
        };
        let view = |one: &ActivityItem, beside: &str| {
            let query = [("request", viewing.request.as_str()), ("reason", &viewing.reason), ("beside", beside)];
            url::address(&format!("/view/{}", hex::encode(&one.item_id)), &query)
        };
        let overlaps = |one: &ActivityItem| {
            one.corrected_start_unix_ms < own.corrected_end_unix_ms
                && own.corrected_start_unix_ms < one.corrected_end_unix_ms
        };
        parts::section(
            v.t("player-this-visit"),
            html! {
                svg.timeline height=(devices.len() * LANE_HEIGHT) role="img" aria-label=(v.t("player-when-each-camera-recorded")) {
                    @for gap in gaps { rect.gap x=(percent(gap.from_unix_ms - first)) width=(percent(gap.to_unix_ms - gap.from_unix_ms)) height="100%" {} }
                    @for one in items {
                        @let top = devices.binary_search(&&one.device_id).unwrap_or(0) * LANE_HEIGHT;
                        rect.own[one.item_id == own.item_id] x=(percent(one.corrected_start_unix_ms - first)) y=(top + 15) height="12"
                            width=(percent(one.corrected_end_unix_ms - one.corrected_start_unix_ms)) { title { (words(one)) } }
                    }
                    @for (lane, device) in devices.iter().enumerate() { text y=(lane * LANE_HEIGHT + 12) { (device) } }
                }
                p.small.dim { (clock(first)) " – " (clock(last)) }
                @for gap in gaps { p.late { (t!(v, "ui-nothing-recorded-from", from = clock(gap.from_unix_ms), to = clock(gap.to_unix_ms))) } }
                @for one in items.iter().filter(|one| one.item_id != own.item_id) { .buttons {
                    (parts::button(v, &view(one, ""), &t!(v, "ui-view-name", name = words(one))))
                    @if overlaps(one) { (parts::button(v, &view(one, &viewing.session.to_string()), v.t("player-play-it-in-step"))) }
                } }
            },
        )
    }

    fn find(&self, viewing: &Viewing) -> Option<&ActivityItem> {
        self.0.items.iter().find(|one| one.item_id == viewing.items[0].item_id)
    }
}

/// Thumbnails of a film, or the pages of a PDF. Thumbnails are footage, and come under the same session.
pub(super) fn strip(v: &Visit, here: &str, shown: &Shown) -> Markup {
    html! { @match shown {
        Shown::Media(Probed { is_still: false, tracks, length_s: Some(length_s), .. }) if tracks.picture().is_some() => .strip {
            @for at in (0..THUMBNAILS).map(|index| format!("{:.1}", length_s * f64::from(index) / f64::from(THUMBNAILS))) {
                button type="button" data-seek=(at) { img src={ (here) "/picture?at=" (at) (super::tracks::query(tracks)) } alt=(t!(v, "player-at-s", at)); }
            }
        },
        Shown::Pages(count @ 2..) => .buttons {
            @let page = v.parse::<u32>("page").unwrap_or(1).clamp(1, *count);
            @if page > 1 { a.btn href={ (here) "?page=" (page - 1) } { (v.t("player-previous")) } }
            span { (t!(v, "player-page-of-count", page, count)) }
            @if page < *count { a.btn href={ (here) "?page=" (page + 1) } { (v.t("player-next")) } }
        },
        Shown::Media(_) | Shown::Pages(_) | Shown::Transcript(_) => {},
    } }
}

/// The labels that the item lacks.
pub(super) fn labels(v: &Visit, here: &str, item: &Item) -> Markup {
    html! { @if v.may(Act::ItemLabel) && !item.labels_missing.is_empty() {
        (parts::section(v.t("ui-labels"), html! { form #labels .stack method="post" action={ (here) "/label" } {
            (v.key_field())
            input type="hidden" name="at" value="0";
            @for name in &item.labels_missing { (Field::text(&format!("label.{name}"), &v.word(Of::Label, name)).optional().show(v)) }
            div { button.btn.go { (v.t("ui-save-labels")) } }
        } }))
    } }
}

pub(super) async fn label(v: &Visit) -> Answer {
    let viewing = streaming::viewing(v, Purpose::View)?;
    for (field, _) in v.input.iter().filter(|(field, _)| v.has(field)) {
        let Some(name) = field.strip_prefix("label.") else { continue };
        let (item_id, name) = (viewing.items[0].item_id.clone(), name.to_owned());
        v.ask(LabelItemRequest { item_id, name, value: v.text(field), ..Default::default() }).await?;
    }
    v.done(&format!("/viewing/{}?at={}", viewing.session, v.parse::<u32>("at")?))
}
