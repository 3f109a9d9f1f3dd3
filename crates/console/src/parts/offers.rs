//! Buttons and links that are drawn only if the cluster will accept their action.
//!
//! A screen gets a placeholder for each. Before the page is sent, one call asks about all of them, so no screen can forget
//! the check. A placeholder is an HTML comment, which typed text cannot be, because maud escapes every `<`.

use std::collections::BTreeMap;

use bytes::Bytes;
use maud::{Markup, PreEscaped, html};
use strongroom_profile::act::Act;
use strongroom_types::{ItemId, Reason, Refusal};

use crate::may::{self, View};
use crate::offer::{Button, Look, Offer};
use crate::page_request::PageRequest;
use crate::parts::{Tone, law, note, typed, with_names};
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

    pub(crate) fn next(self, address: &str, words: &str) -> Self {
        self.with(address, words, Look::Next)
    }

    /// A step that leads to a signature.
    pub(crate) fn sign(self, address: &str, words: &str) -> Self {
        self.with(address, words, Look::Sign)
    }

    pub(crate) fn also(self, address: &str, words: &str) -> Self {
        self.with(address, words, Look::Plain)
    }

    /// An action that is seldom needed.
    pub(crate) fn more(self, address: &str, words: &str) -> Self {
        self.with(address, words, Look::More)
    }

    /// For actions that make no sense in the object's state, and so need no explanation. Rights are not for a screen to judge.
    pub(crate) fn when(self, makes_sense: bool, add: impl FnOnce(Self) -> Self) -> Self {
        if makes_sense { add(self) } else { self }
    }

    pub(crate) fn show(self) -> Markup {
        offer(self.v, Offer::Buttons(self.buttons))
    }

    fn with(mut self, address: &str, words: &str, look: Look) -> Self {
        if self.v.may_open(address) {
            self.buttons.push(Button { address: address.to_owned(), words: words.to_owned(), look });
        }
        self
    }
}

/// A link; only its words for somebody who may not follow it.
pub(crate) fn link(v: &PageRequest, address: &str, words: &str) -> Markup {
    if words.is_empty() || !v.may_open(address) {
        return typed(words);
    }
    let allowed = html! { a href=(address) { (typed(words)) } };
    offer(v, Offer::Either { address: address.to_owned(), allowed, refused: typed(words) })
}

pub(crate) fn button(v: &PageRequest, address: &str, words: &str) -> Markup {
    Actions::new(v).also(address, words).show()
}

/// Like [`button`], for the usual next step.
pub(crate) fn main_button(v: &PageRequest, address: &str, words: &str) -> Markup {
    Actions::new(v).next(address, words).show()
}

/// Like [`button`], for what leads to a signature.
pub(crate) fn sign_button(v: &PageRequest, address: &str, words: &str) -> Markup {
    Actions::new(v).sign(address, words).show()
}

/// A button that does something at once, by POST.
pub(crate) fn post_button(v: &PageRequest, address: &str, words: &str) -> Markup {
    match is_post(v, address) {
        true => button(v, address, words),
        false => if_allowed(v, address, posting(v, address, "btn", words)),
    }
}

/// Anything that is shown only if the action at this address is allowed.
pub(crate) fn if_allowed(v: &PageRequest, address: &str, allowed: Markup) -> Markup {
    let either = Offer::Either { address: address.to_owned(), allowed, refused: html! {} };
    if v.may_open(address) {
        offer(v, either)
    } else {
        html! {}
    }
}

/// A button that a screen draws itself. If it is refused, the page says why, as for any other.
pub(crate) fn own_button(v: &PageRequest, address: &str, words: &str, allowed: Markup) -> Markup {
    let either = Offer::Either { address: address.to_owned(), allowed, refused: button(v, address, words) };
    if v.may_open(address) {
        offer(v, either)
    } else {
        html! {}
    }
}

pub(crate) fn ask_to_view(v: &PageRequest, item_ids: &[Bytes]) -> Markup {
    let ids: Vec<_> = item_ids.iter().map(hex::encode).collect();
    let query: Vec<_> = [("act", "view")].into_iter().chain(ids.iter().map(|id| ("item", id.as_str()))).collect();
    main_button(v, &url::address("/requests/new", &query), v.t("player-ask-to-view-it"))
}

/// The cause of a refusal and its remedy, in small print.
pub(crate) fn why_not(v: &PageRequest, refusal: &Refusal) -> Markup {
    html! { span.small.dim { (told(v, refusal)) } }
}

/// Settles the offers of a page, and says below its content why the others are missing.
pub(crate) async fn settle_page(v: &PageRequest, page: &mut Page) {
    let settling = Box::pin(settle(v, &mut [&mut page.actions, &mut page.beside, &mut page.body])).await;
    page.body = html! {
        @if settling.has_failed { (note(Tone::Amber, v.t("may-not-checked"))) }
        (page.body)
        @if !settling.refused.is_empty() { details.box.why-not.no-print {
            summary { (v.lang.pair(v.t("may-not-possible"), settling.names(v))) }
            dl.facts { @for (button, why) in &settling.refused {
                dt { (button.words) }
                dd { (why) " " a href=(url::address("/why", &[("of", &button.address)])) { (v.t("may-rule-and-help")) } }
            } }
        } }
    };
}

/// A form that was reached by ticked items or by an old link says at once that it would be refused.
pub(crate) async fn warn_of_refusal(v: &PageRequest, page: &mut Page) {
    if let Ok(View::Refused(refusal)) = may::verdict(v, v.here()).await {
        page.body = html! {
            section.box.refusal #will-be-refused role="alert" {
                h2 { (v.t("may-not-possible")) }
                p.lines { (told(v, &refusal)) }
                (law(v, refusal.fitting_rule(), &refusal.article))
                .buttons {
                    (other_way(v, v.here(), &refusal))
                    a.btn href=(url::address("/why", &[("of", v.here())])) { (v.t("may-rule-and-help")) }
                }
            }
            (page.body)
        };
    }
}

fn offer(v: &PageRequest, offer: Offer) -> Markup {
    if addresses(&offer).iter().all(|address| may::action(v, address).is_none()) {
        return Settling::default().draw(v, offer);
    }
    let mut notes = v.notes();
    notes.unsettled.push(offer);
    PreEscaped(format!("{OPENING}{}{CLOSING}", notes.unsettled.len() - 1))
}

/// What is drawn can hold further offers, such as the other way after a refusal. They take another round.
async fn settle(v: &PageRequest, pieces: &mut [&mut Markup]) -> Settling {
    let mut settling = Settling::default();
    while pieces.iter().any(|piece| piece.0.contains(OPENING)) {
        let offers = v.notes().unsettled.clone();
        settling.ask(v, &offers).await;
        for piece in &mut *pieces {
            let mut parts = piece.0.split(OPENING);
            let mut drawn = parts.next().unwrap_or_default().to_owned();
            for (index, rest) in parts.filter_map(|part| part.split_once(CLOSING)) {
                let offer = index.parse().ok().and_then(|index: usize| offers.get(index));
                drawn.extend(offer.map(|offer| settling.draw(v, offer.clone()).0));
                drawn.push_str(rest);
            }
            piece.0 = drawn;
        }
    }
    settling
}

#[derive(Default)]
struct Settling {
    /// By address.
    verdicts: BTreeMap<String, View>,
    /// The buttons that were left out, each with the reason.
    refused: Vec<(Button, String)>,
    /// The cluster gave no verdicts, so the buttons go by the person's roles.
    has_failed: bool,
}

impl Settling {
    async fn ask(&mut self, v: &PageRequest, offers: &[Offer]) {
        let (addresses, actions): (Vec<_>, Vec<_>) = self.unasked(v, offers).into_iter().unzip();
        match may::verdicts(v, actions).await {
            Ok(verdicts) => self.verdicts.extend(addresses.into_iter().zip(verdicts)),
            Err(_) => self.has_failed = true,
        }
    }

    fn unasked(&self, v: &PageRequest, offers: &[Offer]) -> BTreeMap<String, strongroom_proto::permission::Action> {
        let new = offers.iter().flat_map(addresses).filter(|it| !self.has_failed && !self.verdicts.contains_key(*it));
        new.filter_map(|address| Some((address.to_owned(), may::action(v, address)?))).collect()
    }

    fn draw(&mut self, v: &PageRequest, offer: Offer) -> Markup {
        match offer {
            Offer::Buttons(buttons) => self.buttons(v, buttons),
            Offer::Either { address, allowed, refused } => {
                let is_allowed = match self.verdicts.get(&address) {
                    // This form does not find the request by itself.
                    Some(View::Under(_)) => !address.starts_with("/view/") || address.contains("request="),
                    verdict => verdict.is_none_or(View::is_allowed),
                };
                if is_allowed { allowed } else { refused }
            }
        }
    }

    fn buttons(&mut self, v: &PageRequest, buttons: Vec<Button>) -> Markup {
        let (mut allowed, mut ways) = (Vec::new(), Vec::new());
        for button in buttons {
            match self.verdicts.get(&button.address) {
                Some(View::Refused(refusal)) => {
                    let why = told(v, refusal);
                    ways.push(other_way(v, &button.address, refusal));
                    if !self.refused.iter().any(|(known, said)| known.words == button.words && *said == why) {
                        self.refused.push((button, why));
                    }
                }
                Some(View::Under(request)) if button.address.starts_with("/view/") => {
                    let path = button.address.split('?').next().unwrap_or_default();
                    allowed.push(Button { address: url::address(path, &[("request", request)]), ..button });
                }
                Some(View::Free | View::Under(_)) | None => allowed.push(button),
            }
        }
        let next =
            allowed.iter().position(|it| matches!(it.look, Look::Next | Look::Sign)).map(|at| allowed.remove(at));
        let (more, others): (Vec<_>, Vec<_>) = allowed.iter().partition(|button| button.look == Look::More);
        html! {
            @if let Some(next) = &next { (drawn(v, next, if next.look == Look::Sign { "btn sign" } else { "btn go" })) }
            @for way in ways { (way) }
            @for button in others { (drawn(v, button, "btn")) }
            @if !more.is_empty() { details.more {
                summary.btn { (v.t("may-more")) }
                div { @for button in more { (drawn(v, button, "btn")) } }
            } }
        }
    }

    fn names(&self, v: &PageRequest) -> String {
        let names: std::collections::BTreeSet<_> = self.refused.iter().map(|(button, _)| &button.words).collect();
        v.join(names.into_iter().cloned())
    }
}

fn addresses(offer: &Offer) -> Vec<&str> {
    match offer {
        Offer::Buttons(buttons) => buttons.iter().map(|button| button.address.as_str()).collect(),
        Offer::Either { address, .. } => vec![address],
    }
}

/// The way to ask for what a refused action lacks.
fn other_way(v: &PageRequest, address: &str, refusal: &Refusal) -> Markup {
    let view = may::action(v, address).filter(|it| it.act == Act::ViewBegin.name() && it.object_id.is_empty());
    let view = view.filter(|_| [Reason::ApprovalMissing, Reason::Restricted].contains(&refusal.reason));
    view.map(|view| ask_to_view(v, &view.item_ids)).unwrap_or_default()
}

fn drawn(v: &PageRequest, Button { address, words, .. }: &Button, class: &str) -> Markup {
    if is_post(v, address) {
        posting(v, address, class, words)
    } else {
        html! { a class=(class) href=(address) { (words) } }
    }
}

fn posting(v: &PageRequest, address: &str, class: &str, words: &str) -> Markup {
    html! { form.inline method="post" action=(address) { (v.key_field()) button class=(class) { (words) } } }
}

fn is_post(v: &PageRequest, address: &str) -> bool {
    v.console.route_of(address).is_some_and(|route| route.kind == RouteMethod::Post)
}

/// The cause and the remedy. An item that is not on the page is called by the end of its id.
fn told(v: &PageRequest, refusal: &Refusal) -> String {
    let parts = [&refusal.message, &refusal.remedy].map(|message| with_names(v, &v.render(message)));
    let text = parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(v.lang.pick("; ", "；"));
    let ids = text.split(|letter: char| !letter.is_ascii_hexdigit()).filter(|word| word.parse::<ItemId>().is_ok());
    ids.fold(text.clone(), |text, id| text.replace(id, &format!("…{}", &id[id.len() - 6..])))
}
