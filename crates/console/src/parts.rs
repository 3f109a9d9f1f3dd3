//! The pieces that pages are made of. `assets/console.css` begins with the classes that lay them out.

mod blanks;
pub(crate) mod card;
mod chain;
pub(crate) mod described;
mod detail;
pub(crate) mod effect;
pub(crate) mod filter;
pub(crate) mod matter;
mod offers;
pub(crate) mod sheet;
mod table;
mod twins;

use std::collections::BTreeSet;

use maud::{Html, ToHtml, html};
use strongroom_profile::fields::{PURPOSE, RECIPIENT_KIND};
use strongroom_profile::words::Of;
use strongroom_proto::catalog::{Item, RetentionReason};
use strongroom_proto::request::Request;
use strongroom_types::Rule;
use strongroom_types::states::Class;

pub(crate) use blanks::Blank;
pub(crate) use card::{item_card, item_card_by_id, item_cards, item_link, item_name, replace_ids_with_names};
pub(crate) use chain::{Progress, Step, steps_box};
pub(crate) use detail::{article_html, contains_hex_id, detail_only_html, regulation_and_article_html};
pub(crate) use offers::{
    Actions, custom_button_if_allowed, html_if_allowed, link_if_allowed, main_button, post_button, refusal_small_print,
    request_view_button, resolve_page_offers, secondary_button, sign_button, warn_if_form_would_be_refused,
};
pub(crate) use strongroom_i18n::is_hidden_character;
pub(crate) use table::{Facts, Table, cells};

use crate::markup;
use crate::page_request::PageRequest;
use crate::words::{capitalise, t};

/// The colour of a tag or a note. The words say the same without it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Tone {
    Plain,
    Blue,
    /// Late, waiting or refused.
    Amber,
    Green,
    /// Only for what somebody signs.
    Sign,
}

impl Tone {
    const fn css_class(self) -> &'static str {
        match self {
            Self::Plain => "plain",
            Self::Blue => "blue",
            Self::Amber => "amber",
            Self::Green => "green",
            Self::Sign => "sign",
        }
    }
}

/// A white box with a heading.
pub(crate) fn section_html(title: &str, body: impl ToHtml) -> Html {
    html! { section.box { h2 { (title) } (body) } }
}

pub(crate) fn tag_html(tone: Tone, words: impl ToHtml) -> Html {
    html! { span.tag.(tone.css_class()) { (words) } " " }
}

/// A sentence that stands out.
pub(crate) fn callout(tone: Tone, words: impl ToHtml) -> Html {
    html! { .note.(tone.css_class()) { (words) } }
}

/// Typed text, inside a sentence of ours: its direction of writing does not reach the words around it.
pub(crate) fn user_text_html(text: &str) -> Html {
    html! { bdi { (text) } }
}

/// The words of a rule with its id. Where `article` is empty, those of the general rule.
pub(crate) fn rule_quote_html(v: &PageRequest, rule: &str, article: &str) -> Html {
    html! {
        @if !article.is_empty() {
            blockquote.law { p lang="zh-CN" { "“" (article) "”" } small { (detail::regulation_and_article_html(v, rule)) } }
        } @else if let Some(general) = Rule::from_id(rule) {
            blockquote.law { p { (v.lang.render(&general.words())) } small { (detail::regulation_and_article_html(v, rule)) } }
        }
    }
}

/// Prints the page. Without JavaScript it is not shown, and the browser's own menu prints the same.
pub(crate) fn print_button(v: &PageRequest) -> Html {
    html! { button.btn type="button" data-print hidden { (v.translate("ui-print")) } }
}

/// The record that a fact rests on; nothing for 0.
pub(crate) fn ledger_record_link(v: &PageRequest, seq: u64) -> Html {
    let words = t!(v, "ui-record-number", record = format_count(seq));
    html! { @if seq > 0 { (detail_only_html(html! { span.record { (link_if_allowed(v, &format!("/ledger/{seq}"), &words)) } })) } }
}

/// The address of an item's page.
pub(crate) fn item_address(id: &[u8]) -> String {
    format!("/items/{}", hex::encode(id))
}

pub(crate) fn lost_or_damaged_tag(v: &PageRequest, loss: &strongroom_proto::loss::Loss) -> Html {
    let words = match (loss.lost_bytes == loss.size_bytes, loss.written_off) {
        (true, false) => v.translate("ui-lost"),
        (true, true) => v.translate("ui-lost-written-off"),
        (false, false) => v.translate("ui-damaged"),
        (false, true) => v.translate("ui-damaged-written-off"),
    };
    tag_html(Tone::Amber, words)
}

/// A reason to keep an item, in one sentence.
pub(crate) fn retention_reason_html(v: &PageRequest, reason: &RetentionReason) -> Html {
    html! {
        @if reason.waits { (tag_html(Tone::Amber, v.translate("ui-open-question"))) }
        bdi { (replace_ids_with_names(v, &v.render_wire_message(&reason.text_en, reason.text_en_typed.as_ref()))) }
    }
}

/// A tag for each kind of restriction, and for each class that is not open.
pub(crate) fn restriction_and_class_tags<'a>(
    v: &PageRequest,
    kinds: impl IntoIterator<Item = &'a String>,
    classes: impl IntoIterator<Item = &'a String>,
) -> Html {
    let classes: BTreeSet<_> =
        classes.into_iter().filter(|class| !["", Class::Open.name()].contains(&class.as_str())).collect();
    let kinds: BTreeSet<_> = kinds.into_iter().filter(|kind| !kind.is_empty()).collect();
    html! {
        @for kind in kinds { " " (tag_html(Tone::Amber, v.translate_code("restriction", kind))) }
        @for class in classes { " " (tag_html(Tone::Amber, v.translate_code("class", class))) }
    }
}

/// What everybody who takes a step at a request must know of its items. A long list of them shows only the first in full.
pub(crate) fn request_warnings(v: &PageRequest, request: &Request) -> Html {
    html! {
        @if !request.ended.is_empty() { (callout(Tone::Amber, replace_ids_with_names(v, &v.render_wire_message(&request.ended, request.ended_typed.as_ref())))) }
        @for twin in &request.withdrawn_twins { (callout(Tone::Amber, replace_ids_with_names(v, &v.render_message(&twin.warning())))) }
        @if !request.protected_items.is_empty() { (callout(Tone::Amber, html! { div {
            (v.render_message(&strongroom_types::msg!("request-has-protected-items", request = &request.request_id)))
            @for one in &request.protected_items { div {
                (link_if_allowed(v, &item_address(&one.item_id), &card::item_name_by_id(v, &one.item_id)))
                (restriction_and_class_tags(v, &one.restrictions, one.classes.iter().chain([&one.class])))
            } }
        } })) }
    }
}

/// The requester's fields.
pub(crate) fn request_facts(v: &PageRequest, request: &Request) -> Facts {
    request.fields.iter().fold(
        Facts::new().with_fact(v.translate("ui-requester"), &request.requester),
        |facts, (name, value)| {
            let value = match name.as_str() {
                PURPOSE => v.agency_word_for_code(Of::Purpose, value),
                RECIPIENT_KIND => v.agency_word_for_code(Of::Recipient, value),
                _ => value.clone(),
            };
            facts.with_fact(&capitalise(&v.agency_word_for_code(Of::Field, name)), value)
        },
    )
}

/// Names those of [`PageRequest::fetch_items`] that the cluster did not show, and that a page therefore leaves out.
pub(crate) fn hidden_items_note(v: &PageRequest, items: &[Item]) -> Html {
    let refused: Vec<_> = items.iter().filter(|one| one.size_bytes == 0).collect();
    html! { @if !refused.is_empty() { (callout(Tone::Amber, html! {
        (v.translate("ui-items-left-out"))
        @for one in refused { " " (item_link(v, one)) (detail_only_html(hex::encode(&one.item_id))) }
    })) } }
}

/// A number with commas between thousands.
pub(crate) fn format_count(number: u64) -> String {
    if number < 1000 { number.to_string() } else { format!("{},{:03}", format_count(number / 1000), number % 1000) }
}

/// A size such as `1.40 GiB`, as messages and papers write it.
pub(crate) fn format_size(bytes: u64) -> String {
    strongroom_i18n::units::format_short_size(bytes)
}

/// A text that is signed. Every character stays in the page; one that is not seen stands alone in a marked box.
pub(crate) fn text_with_unseen_marked_html(text: &str) -> Html {
    html! {
        @for letter in text.chars() {
            @if is_hidden_character(letter) { bdi.unseen { (Html::from_already_escaped(format!("&#{};", u32::from(letter)))) } } @else { (letter) }
        }
    }
}

/// A whole page with U+FFFD for every unseen character of its text, so that no screen can forget it. Values of attributes
/// stay, because forms send them back. maud has escaped every `<` and `>` that is not part of a tag.
pub(crate) fn replace_unseen_characters(page: &Html) -> String {
    let mut is_in_tag = false;
    let shown = |letter| {
        is_in_tag = letter == '<' || (is_in_tag && letter != '>');
        if !is_in_tag && is_hidden_character(letter) { char::REPLACEMENT_CHARACTER } else { letter }
    };
    markup::text_of(page).chars().map(shown).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn marks_that_turn_text_round_are_made_visible_and_a_signed_text_keeps_them() {
        let hostile = "<b>\u{202e}4pm";
        assert_eq!(
            replace_unseen_characters(
                &html! { p { (hostile) } input value=(hostile); pre { (text_with_unseen_marked_html(hostile)) } }
            ),
            "<p>&lt;b&gt;\u{fffd}4pm</p><input value=\"&lt;b&gt;\u{202e}4pm\">\
             <pre>&lt;b&gt;<bdi class=\"unseen\">&#8238;</bdi>4pm</pre>"
        );
    }
}
