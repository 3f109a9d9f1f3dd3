//! Buttons and links that are drawn only if the cluster will accept their action.
//!
//! A screen gets a placeholder for each. Before the page is sent, one call asks about all of them, so no screen can forget
//! the check. A placeholder is an HTML comment, which typed text cannot be, because maud escapes every `<`.

use std::collections::BTreeMap;

use bytes::Bytes;
use maud::{Html, html};
use strongroom_profile::act::Act;
use strongroom_types::{Reason, Refusal};

use crate::markup;
use crate::may::{self, View};
use crate::offer::{Button, Look, Offer};
use crate::page_request::PageRequest;
use crate::parts::{Tone, callout, replace_ids_with_names, rule_quote_html, user_text_html};
use crate::reply::Page;
use crate::routing::RouteMethod;
use crate::url;

const OPENING: &str = "<!--offer ";
const CLOSING: &str = "-->";

/// The actions on one object. The first allowed one of `next` and `sign` is the next step: it comes first, in colour.
pub(crate) struct Actions<'a> {
    v: &'a PageRequest,
    buttons: Vec<Button>,
}

impl<'a> Actions<'a> {
    pub(crate) const fn new(v: &'a PageRequest) -> Self {
        Self { v, buttons: Vec::new() }
    }

    pub(crate) fn with_primary_button(self, address: &str, words: &str) -> Self {
        self.with_button_if_may_open(address, words, Look::Next)
    }

    /// A step that leads to a signature.
    pub(crate) fn with_signing_button(self, address: &str, words: &str) -> Self {
        self.with_button_if_may_open(address, words, Look::Sign)
    }

    pub(crate) fn with_secondary_button(self, address: &str, words: &str) -> Self {
        self.with_button_if_may_open(address, words, Look::Plain)
    }

    /// An action that is seldom needed.
    pub(crate) fn with_rarely_used_button(self, address: &str, words: &str) -> Self {
        self.with_button_if_may_open(address, words, Look::More)
    }

    /// For actions that make no sense in the object's state, and so need no explanation. Rights are not for a screen to judge.
    pub(crate) fn add_if(self, makes_sense: bool, add: impl FnOnce(Self) -> Self) -> Self {
        if makes_sense { add(self) } else { self }
    }

    pub(crate) fn into_html(self) -> Html {
        render_or_defer(self.v, Offer::Buttons(self.buttons))
    }

    fn with_button_if_may_open(mut self, address: &str, words: &str, look: Look) -> Self {
        if self.v.may_open(address) {
            self.buttons.push(Button { address: address.to_owned(), words: words.to_owned(), look });
        }
        self
    }
}

/// A link; only its words for somebody who may not follow it.
pub(crate) fn link_if_allowed(v: &PageRequest, address: &str, words: &str) -> Html {
    if words.is_empty() || !v.may_open(address) {
        return user_text_html(words);
    }
    let allowed = html! { a href=(address) { (user_text_html(words)) } };
    render_or_defer(v, Offer::Either { address: address.to_owned(), allowed, refused: user_text_html(words) })
}

pub(crate) fn secondary_button(v: &PageRequest, address: &str, words: &str) -> Html {
    Actions::new(v).with_secondary_button(address, words).into_html()
}

/// Like [`secondary_button`], for the usual next step.
pub(crate) fn main_button(v: &PageRequest, address: &str, words: &str) -> Html {
    Actions::new(v).with_primary_button(address, words).into_html()
}

/// Like [`secondary_button`], for what leads to a signature.
pub(crate) fn sign_button(v: &PageRequest, address: &str, words: &str) -> Html {
    Actions::new(v).with_signing_button(address, words).into_html()
}

/// A button that does something at once, by POST.
pub(crate) fn post_button(v: &PageRequest, address: &str, words: &str) -> Html {
    match is_post_route(v, address) {
        true => secondary_button(v, address, words),
        false => html_if_allowed(v, address, post_form_html(v, address, "btn", words)),
    }
}

/// Anything that is shown only if the action at this address is allowed.
pub(crate) fn html_if_allowed(v: &PageRequest, address: &str, allowed: Html) -> Html {
    let either = Offer::Either { address: address.to_owned(), allowed, refused: html! {} };
    if v.may_open(address) {
        render_or_defer(v, either)
    } else {
        html! {}
    }
}

/// A button that a screen draws itself. If it is refused, the page says why, as for any other.
pub(crate) fn custom_button_if_allowed(v: &PageRequest, address: &str, words: &str, allowed: Html) -> Html {
    let either = Offer::Either { address: address.to_owned(), allowed, refused: secondary_button(v, address, words) };
    if v.may_open(address) {
        render_or_defer(v, either)
    } else {
        html! {}
    }
}

pub(crate) fn request_view_button(v: &PageRequest, item_ids: &[Bytes]) -> Html {
    let ids: Vec<_> = item_ids.iter().map(hex::encode).collect();
    let query: Vec<_> = [("act", "view")].into_iter().chain(ids.iter().map(|id| ("item", id.as_str()))).collect();
    main_button(v, &url::with_query("/requests/new", &query), v.translate("player-ask-to-view-it"))
}

/// The cause of a refusal and its remedy, in small print.
pub(crate) fn refusal_small_print(v: &PageRequest, refusal: &Refusal) -> Html {
    html! { span.small.dim { (cause_and_remedy_html(v, refusal)) } }
}

/// Settles the offers of a page, and says below its content why the others are missing.
pub(crate) async fn resolve_page_offers(v: &PageRequest, page: &mut Page) {
    let settling = Box::pin(resolve_offers(v, &mut [&mut page.actions, &mut page.beside, &mut page.body])).await;
    page.body = html! {
        @if settling.has_failed { (callout(Tone::Amber, v.translate("may-not-checked"))) }
        (page.body)
        @if !settling.refused.is_empty() { details.box.why-not.no-print {
            summary { (v.lang.join_with_colon(v.translate("may-not-possible"), settling.refused_button_labels(v))) }
            dl.facts { @for (button, why) in &settling.refused {
                dt { (button.words) }
                dd { (why) " " a href=(url::with_query("/why", &[("of", &button.address)])) { (v.translate("may-rule-and-help")) } }
            } }
        } }
    };
}

/// A form that was reached by ticked items or by an old link says at once that it would be refused.
pub(crate) async fn warn_if_form_would_be_refused(v: &PageRequest, page: &mut Page) {
    if let Ok(View::Refused(refusal)) = may::fetch_verdict_for_address(v, v.current_address()).await {
        page.body = html! {
            section.box.refusal #will-be-refused role="alert" {
                h2 { (v.translate("may-not-possible")) }
                p.lines { (cause_and_remedy_html(v, &refusal)) }
                (rule_quote_html(v, refusal.rule_to_cite(), &refusal.article))
                .buttons {
                    (request_view_fallback_button(v, v.current_address(), &refusal))
                    a.btn href=(url::with_query("/why", &[("of", v.current_address())])) { (v.translate("may-rule-and-help")) }
                }
            }
            (page.body)
        };
    }
}

fn render_or_defer(v: &PageRequest, offer: Offer) -> Html {
    if offer_addresses(&offer).iter().all(|address| may::action_for_address(v, address).is_none()) {
        return Settling::default().render_offer(v, offer);
    }
    let mut notes = v.lock_notes();
    notes.unsettled.push(offer);
    Html::from_already_escaped(format!("{OPENING}{}{CLOSING}", notes.unsettled.len() - 1))
}

/// What is drawn can hold further offers, such as the other way after a refusal. They take another round.
async fn resolve_offers(v: &PageRequest, pieces: &mut [&mut Html]) -> Settling {
    let mut settling = Settling::default();
    while pieces.iter().any(|piece| markup::text_of(piece).contains(OPENING)) {
        let offers = v.lock_notes().unsettled.clone();
        settling.fetch_verdicts(v, &offers).await;
        for piece in &mut *pieces {
            let markup = markup::text_of(piece);
            let mut parts = markup.split(OPENING);
            let mut drawn = parts.next().unwrap_or_default().to_owned();
            for (index, rest) in parts.filter_map(|part| part.split_once(CLOSING)) {
                let offer = index.parse().ok().and_then(|index: usize| offers.get(index));
                drawn.extend(offer.map(|offer| settling.render_offer(v, offer.clone()).into_string()));
                drawn.push_str(rest);
            }
            **piece = Html::from_already_escaped(drawn);
        }
    }
    settling
}

#[derive(Default)]
struct Settling {
    /// By address.
    verdicts: BTreeMap<String, View>,
    /// The buttons that were left out, each with the reason.
    refused: Vec<(Button, Html)>,
    /// The cluster gave no verdicts, so the buttons go by the person's roles.
    has_failed: bool,
}

impl Settling {
    async fn fetch_verdicts(&mut self, v: &PageRequest, offers: &[Offer]) {
        let (addresses, actions): (Vec<_>, Vec<_>) = self.unchecked_actions(v, offers).into_iter().unzip();
        match may::fetch_verdicts(v, actions).await {
            Ok(verdicts) => self.verdicts.extend(addresses.into_iter().zip(verdicts)),
            Err(_) => self.has_failed = true,
        }
    }

    fn unchecked_actions(
        &self,
        v: &PageRequest,
        offers: &[Offer],
    ) -> BTreeMap<String, strongroom_proto::permission::Action> {
        let new =
            offers.iter().flat_map(offer_addresses).filter(|it| !self.has_failed && !self.verdicts.contains_key(*it));
        new.filter_map(|address| Some((address.to_owned(), may::action_for_address(v, address)?))).collect()
    }

    fn render_offer(&mut self, v: &PageRequest, offer: Offer) -> Html {
        match offer {
            Offer::Buttons(buttons) => self.render_and_collect_refused(v, buttons),
            Offer::Either { address, allowed, refused } => {
                let is_allowed = match self.verdicts.get(&address) {
                    Some(View::Under(_)) => may::missing_request_param_name(v, &address).is_none(),
                    verdict => verdict.is_none_or(View::is_allowed),
                };
                if is_allowed { allowed } else { refused }
            }
        }
    }

    fn render_and_collect_refused(&mut self, v: &PageRequest, buttons: Vec<Button>) -> Html {
        let mut allowed = Vec::new();
        let mut ways = Vec::new();
        for button in buttons {
            match self.verdicts.get(&button.address) {
                Some(View::Refused(refusal)) => {
                    let why = cause_and_remedy_html(v, refusal);
                    ways.push(request_view_fallback_button(v, &button.address, refusal));
                    if !self.refused.iter().any(|(known, said)| {
                        known.words == button.words && markup::text_of(said) == markup::text_of(&why)
                    }) {
                        self.refused.push((button, why));
                    }
                }
                Some(View::Under(request)) if let Some(name) = may::missing_request_param_name(v, &button.address) => {
                    let path = button.address.split('?').next().unwrap_or_default();
                    allowed.push(Button { address: url::with_query(path, &[(name, request)]), ..button });
                }
                Some(View::Free | View::Under(_)) | None => allowed.push(button),
            }
        }
        let next =
            allowed.iter().position(|it| matches!(it.look, Look::Next | Look::Sign)).map(|at| allowed.remove(at));
        let (more, others): (Vec<_>, Vec<_>) = allowed.iter().partition(|button| button.look == Look::More);
        html! {
            @if let Some(next) = &next { (button_html(v, next, if next.look == Look::Sign { "btn sign" } else { "btn go" })) }
            @for way in ways { (way) }
            @for button in others { (button_html(v, button, "btn")) }
            @if !more.is_empty() { details.more {
                summary.btn { (v.translate("may-more")) }
                div { @for button in more { (button_html(v, button, "btn")) } }
            } }
        }
    }

    fn refused_button_labels(&self, v: &PageRequest) -> String {
        let names: std::collections::BTreeSet<_> = self.refused.iter().map(|(button, _)| &button.words).collect();
        v.join_words(names.into_iter().cloned())
    }
}

fn offer_addresses(offer: &Offer) -> Vec<&str> {
    match offer {
        Offer::Buttons(buttons) => buttons.iter().map(|button| button.address.as_str()).collect(),
        Offer::Either { address, .. } => vec![address],
    }
}

/// The way to ask for what a refused action lacks.
fn request_view_fallback_button(v: &PageRequest, address: &str, refusal: &Refusal) -> Html {
    let view =
        may::action_for_address(v, address).filter(|it| it.act == Act::ViewBegin.name() && it.object_id.is_empty());
    let can_be_requested = [Reason::ApprovalMissing, Reason::Restricted].contains(&refusal.reason);
    match view {
        Some(view) if can_be_requested => request_view_button(v, &view.item_ids),
        _ => Html::default(),
    }
}

fn button_html(v: &PageRequest, Button { address, words, .. }: &Button, class: &str) -> Html {
    if is_post_route(v, address) {
        post_form_html(v, address, class, words)
    } else {
        html! { a class=(class) href=(address) { (words) } }
    }
}

fn post_form_html(v: &PageRequest, address: &str, class: &str, words: &str) -> Html {
    html! { form.inline method="post" action=(address) { (v.form_key_input_html()) button class=(class) { (words) } } }
}

fn is_post_route(v: &PageRequest, address: &str) -> bool {
    v.console.find_route_for_address(address).is_some_and(|route| route.kind == RouteMethod::Post)
}

/// The cause and the remedy.
fn cause_and_remedy_html(v: &PageRequest, refusal: &Refusal) -> Html {
    let parts = [&refusal.message, &refusal.remedy].map(|message| v.render_message(message));
    // A cause can end with the full stop of a quoted article.
    let parts = parts.iter().map(|part| part.trim_end_matches('。')).filter(|part| !part.is_empty());
    let text = parts.collect::<Vec<_>>().join(v.lang.pick_english_or_chinese("; ", "；"));
    replace_ids_with_names(v, &text)
}
