//! Parts shared by the pages of batches, cases, devices and other matters.

use maud::{Html, ToHtml, html};
use strongroom_client::ClientError;
use strongroom_proto::UNNAMED_HOLD;
use strongroom_types::{Message, Reason, msg};

use crate::form::Choices;
use crate::page_request::PageRequest;
use crate::parts::{self, Progress, Step, Table, Tone};
use crate::reply::{Answer, Page, Stop};
use crate::url::encode_segment;
use crate::{guard, time};

/// A table whose heads are one entry of the catalogue, with `|` between them.
pub(crate) fn table_with_translated_heads(v: &PageRequest, id: &'static str) -> Table {
    Table::new(&v.translate(id).split('|').collect::<Vec<_>>())
}

/// Links to the lists that belong together: each address with the id of its words.
pub(crate) fn tab_links_html(v: &PageRequest, tabs: &[(&str, &'static str)]) -> Html {
    html! {
        .tabs { @for (address, id) in tabs {
            @if v.may_open(address) {
                a href=(address) aria-current=[(v.path() == *address).then_some("page")] { (v.translate(id)) }
            }
        } }
    }
}

/// The address of what people have named, such as a case.
pub(crate) fn address_by_kind_and_id(kind: &str, id: &str) -> String {
    format!("/{kind}/{}", encode_segment(id))
}

/// Its name as a link to that address.
pub(crate) fn link_by_id(v: &PageRequest, kind: &str, id: &str) -> Html {
    parts::link_if_allowed(v, &address_by_kind_and_id(kind, id), id)
}

/// The holds on an item, each as a link if it is named to this reader.
pub(crate) fn hold_links(v: &PageRequest, names: &[String]) -> Html {
    html! { @for name in names { div {
        @if name == UNNAMED_HOLD { (v.render_message(&msg!("label-unnamed-hold"))) } @else { (link_by_id(v, "hold", name)) }
    } } }
}

/// A code in words: in English with spaces between them.
pub(crate) fn code_in_words(v: &PageRequest, set: &'static str, code: &str) -> String {
    v.translate_code(set, code).replace(['_', '-'], " ")
}

/// These codes to choose from.
pub(crate) fn choices_from_codes(v: &PageRequest, set: &'static str, codes: &[&str]) -> Choices {
    codes.iter().map(|code| ((*code).to_owned(), code_in_words(v, set, code))).collect()
}

/// A state as a tag. A state that waits for somebody is amber.
pub(crate) fn state_tag(v: &PageRequest, set: &'static str, code: &str) -> Html {
    let tone = match code {
        "" => return html! {},
        // A deadline that has not begun asks nothing of anybody.
        "open" if ["ingest", "labels"].contains(&set) => return html! {},
        "closed" | "archived" | "in-force" | "in force" | "complete" | "completed" | "on_time" | "answered"
        | "taken" | "confirmed" | "store" | "no open gap" => Tone::Green,
        "open" | "standing" | "in_progress" | "person" | "due" | "to come" => Tone::Blue,
        "withdrawn" | "released" | "revoked" | "over" | "void" | "declined" | "divided" | "exempt" | "listed"
        | "disposed" | "gone" | "partly_gone" | "fixity_unknown" => Tone::Plain,
        _ => Tone::Amber,
    };
    parts::tag_html(tone, code_in_words(v, set, code))
}

pub(crate) fn finding_tags(v: &PageRequest, findings: &[String]) -> Html {
    html! { @for finding in findings { (parts::tag_html(Tone::Amber, v.translate_code("finding", finding))) } }
}

/// A cell of two lines, the second one smaller.
pub(crate) fn two_line_cell_html(first: impl ToHtml, second: impl ToHtml) -> Html {
    html! { div { (first) } .small.dim { (second) } }
}

/// Who took a step, when, and by which record.
pub(crate) fn step_signer_html(v: &PageRequest, by: &str, at_ms: i64, seq: u64) -> Html {
    two_line_cell_html(
        parts::user_text_html(by),
        html! { (time::short_time_html(v, at_ms)) " " (parts::ledger_record_link(v, seq)) },
    )
}

/// The steps of a matter. The first one that is not taken is whose turn it is.
#[derive(Default)]
pub(crate) struct Steps(Vec<Step>);

impl Steps {
    /// Adds a step with who has taken it, or else with what it waits for.
    pub(crate) fn add_step(mut self, title: &str, taken: Option<Html>, waits: &str) -> Self {
        let progress = match taken {
            Some(_) => Progress::Done,
            None if self.0.iter().all(|step| step.progress == Progress::Done) => Progress::Now,
            None => Progress::Later,
        };
        self.0.push(Step { progress, title: title.to_owned(), lines: vec![taken.unwrap_or_else(|| waits.to_html())] });
        self
    }

    /// If somebody has withdrawn the matter, that stands in place of the steps that were not taken.
    pub(crate) fn end_if_withdrawn(mut self, v: &PageRequest, by: &str, reason: &str) -> Self {
        if !by.is_empty() {
            self.0.retain(|step| step.progress == Progress::Done);
            let lines = vec![parts::user_text_html(by), parts::user_text_html(reason)];
            self.0.push(Step { progress: Progress::Ended, title: v.translate("ui-withdrawn").to_owned(), lines });
        }
        self
    }

    pub(crate) fn into_html(self, v: &PageRequest) -> Html {
        parts::steps_box(v, &self.0)
    }
}

/// Puts advice for the browser in place of a remedy that speaks of the command line.
pub(crate) fn with_browser_advice(mut stop: Stop, reason: Reason, remedy: &str) -> Stop {
    if let Stop::Failed(error) = &mut stop
        && let ClientError::Refused(refusal) = &mut **error
        && refusal.reason == reason
    {
        refusal.remedy = Message::text(remedy);
    }
    stop
}

/// Whether the form comes from its [`confirmation_page`].
pub(crate) fn is_form_confirmed(v: &PageRequest) -> bool {
    v.has_param(CONFIRMED)
}

/// The field that a preview adds.
pub(crate) const CONFIRMED: &str = "confirmed";

/// Says what a form that was sent would do, with a button that sends it again for good.
pub(crate) fn confirmation_page(v: &PageRequest, title: &str, back: &str, effects: Html) -> Answer {
    Page::new(title).with_html_beside_title(parts::tag_html(Tone::Amber, v.translate("ui-not-done-yet"))).into_answer(html! {
        form.box.form method="post" action=(v.current_address()) {
            (v.form_key_input_html())
            @for (name, value) in &v.input {
                @if name != guard::KEY_FIELD { input type="hidden" name=(name) value=(value); }
            }
            input type="hidden" name=(CONFIRMED) value="yes";
            (effects)
            .buttons { button.btn.go { (v.translate("ui-confirm")) } a.btn href=(back) { (v.translate("ui-cancel")) } }
        }
    })
}
