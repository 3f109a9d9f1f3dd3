//! The frame of the review screen: the pictures under their watermark, the player's buttons, and a column beside them.

use maud::{Html, html};

use super::seat::HEARTBEAT;
use crate::icon::Icon;
use crate::page_request::PageRequest;
use crate::parts::{self, Tone};
use crate::reply::{Answer, Page};
use crate::time;
use crate::words::t;

#[derive(Default)]
pub(crate) struct Stage {
    /// Where the page gives its signs of life.
    pub(crate) address: String,
    /// The record of the session, for the watermark.
    pub(crate) record_seq: u64,
    /// One of them holds the element `#footage`.
    pub(crate) tiles: Vec<Html>,
    /// Why nothing can be shown.
    pub(crate) failure: Option<String>,
    pub(crate) is_film: bool,
    pub(crate) is_converted: bool,
    /// When the film began by the wall clock.
    pub(crate) from_ms: Option<i64>,
    pub(crate) above: Html,
    pub(crate) below: Html,
    pub(crate) beside: Html,
}

impl Stage {
    pub(crate) fn render_player_page(self, v: &PageRequest, page: Page) -> Answer {
        page.with_asset("review.css").with_asset("play.js").into_answer(html! { #screen {
            .split #viewing data-view=(self.address) data-key=(v.form_key()) data-now=(v.now().0) data-at=(v.param("at"))
                data-plays[v.has_param("play")] data-from=[self.from_ms] data-idle-ms=(v.me.idle_timeout.as_millis())
                data-beat-ms=(v.console.timing.scale_duration(HEARTBEAT).as_millis()) {
                .stack {
                    (self.alerts_html(v))
                    (self.above)
                    @if self.failure.is_none() { (self.player_html(v)) }
                    (self.below)
                    @if self.is_film { p.small.dim {
                        (v.translate("player-keys-help"))
                        @if self.tiles.len() > 1 { (t!(v, "player-keys-of-cameras", count = self.tiles.len())) }
                    } }
                }
                .stack { #refused hidden {} (self.beside) }
            }
        } })
    }

    fn alerts_html(&self, v: &PageRequest) -> Html {
        html! {
            noscript { (parts::callout(Tone::Amber, v.translate("player-player-needs-javascript"))) }
            #undecodable role="alert" hidden[self.failure.is_none()] { (parts::callout(Tone::Amber, html! {
                (v.translate("player-item-cannot-shown"))
                span #no-h264 hidden { (v.translate("player-browser-lacks-h-264")) }
                @if let Some(failure) = &self.failure { (failure) " " }
                (parts::link_if_allowed(v, "/check", v.translate("player-check-this-pc")))
            })) }
            #unmarked role="alert" hidden { (parts::callout(Tone::Amber, v.translate("player-watermark-missing"))) }
            #broken role="alert" hidden { (parts::callout(Tone::Amber, html! {
                (v.translate("player-stopped"))
                a href=(v.current_address()) { (v.translate("ui-try-again")) }
            })) }
        }
    }

    fn player_html(&self, v: &PageRequest) -> Html {
        let office = v.join_words(v.me.roles.iter().map(|role| v.role_display_name(role.name())));
        html! { #player tabindex="-1" {
            .picture.several[self.tiles.len() > 1].rows[self.tiles.len() > 2] {
                @for tile in &self.tiles { (tile) }
                @if self.is_film { span #pending { (v.translate("player-loading")) } }
                span #converted hidden[!self.is_converted] { (v.translate("player-converted")) }
                .watermark aria-hidden="true" { @for _ in 0..5 {
                    span { (v.me.name) " " (office) " " span.now { (time::format_date_time(v.now().0)) } " #" (self.record_seq) }
                } }
            }
            .controls {
                @if self.is_film {
                    button #play type="button" data-play=(v.translate("ui-play")) data-pause=(v.translate("player-pause")) {
                        (Icon::Play) (Icon::Pause) span { (v.translate("ui-play")) }
                    }
                    button type="button" data-skip="-10" { (Icon::Rewind) (v.translate("player-back-10-s")) }
                    button type="button" data-skip="10" { (Icon::FastForward) (v.translate("player-forward-10-s")) }
                    @if self.from_ms.is_some() { b #wall title=(v.translate("player-wall-clock")) {} }
                    input #seek type="range" min="0" max="0" step="any" value="0" aria-label=(v.translate("ui-position"));
                    span #position { "00:00 / 00:00" }
                    select #speed aria-label=(v.translate("player-speed")) {
                        @for speed in ["0.5", "1", "2", "4"] { option value=(speed) selected[speed == "1"] { (speed) "×" } }
                    }
                    label { (Icon::Volume2) (v.translate("player-volume")) input #volume type="range" min="0" max="1" step="0.1" value="1"; }
                }
                button #full type="button" { (Icon::Maximize) (v.translate("player-full-screen")) }
            }
        } }
    }
}
