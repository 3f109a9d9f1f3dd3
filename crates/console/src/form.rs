//! Forms. One function serves a form's page and its sending: it describes the form, calls [`Form::show_until_filled`], and then does
//! the work. If that is refused, the form is shown again with what was typed, under the refusal.

use maud::{Html, ToHtml, html};

use crate::markup;
use crate::page_request::{PageRequest, SentForm};
use crate::reply::{Page, Reply, Stop};
use crate::url;
use crate::words::t;

/// A page that is one form, sent to its own address.
#[derive(Clone)]
pub(crate) struct Form {
    page: Page,
    back: String,
    about: Html,
    fields: Vec<Field>,
    button: Option<String>,
}

/// A labelled input. It must be filled in unless it is [`optional`](Self::optional). The query may fill it in beforehand.
#[derive(Clone)]
pub(crate) struct Field {
    name: String,
    label: String,
    input: Input,
    hint: String,
    preset: Vec<String>,
    is_required: bool,
    says_optional: bool,
    has_focus: bool,
}

/// Values with the words that people read for them.
pub(crate) type Choices = Vec<(String, String)>;

#[derive(Clone)]
enum Input {
    /// With the `type` of the element.
    Line(&'static str),
    Area,
    Suggest(Choices),
    Choice(Choices),
    Radio(Choices),
    Several(Choices),
    Check,
    Hidden,
}

impl Form {
    /// A form whose button says what its title says. `back` is where people go who do not send it.
    pub(crate) fn new(title: impl Into<String>, back: impl Into<String>) -> Self {
        Self { page: Page::new(title), back: back.into(), about: html! {}, fields: Vec::new(), button: None }
    }

    /// Adds something to read above the fields: what it is about, and what will follow.
    pub(crate) fn with_introduction(self, about: impl ToHtml) -> Self {
        let about = about.to_html();
        Self { about: html! { (self.about) @if !markup::is_blank(&about) { div { (about) } } }, ..self }
    }

    pub(crate) fn with_field(mut self, field: Field) -> Self {
        self.fields.push(field);
        self
    }

    pub(crate) fn with_fields(mut self, fields: impl IntoIterator<Item = Field>) -> Self {
        self.fields.extend(fields);
        self
    }

    /// Other words for the button.
    pub(crate) fn with_button_label(self, words: impl Into<String>) -> Self {
        Self { button: Some(words.into()), ..self }
    }

    /// Stops with the form's page until it was sent with every field that it requires.
    pub(crate) fn show_until_filled(self, v: &PageRequest) -> Result<(), Stop> {
        if !v.is_submitted() {
            return Err(Stop::Shown(self.into_reply(v)));
        }
        let empty = self.fields.iter().find(|field| field.is_required && v.param(&field.name).is_empty());
        let missing = empty.map(|Field { label, .. }| v.invalid_input_error(t!(v, "form-please-fill-in-label", label)));
        let labels = self.fields.iter().map(|field| (field.name.clone(), field.label.clone())).collect();
        // Made first, because its form key is drawn under the same lock.
        let page = self.into_page(v);
        v.lock_notes().form = Some(SentForm { page, labels });
        missing.map_or(Ok(()), Err)
    }

    /// Its page, with what was sent.
    pub(crate) fn into_reply(self, v: &PageRequest) -> Reply {
        Reply::Page(Box::new(self.into_page(v)))
    }

    fn into_page(self, v: &PageRequest) -> Page {
        let body = html! {
            form.box.form method="post" action=(v.current_address()) {
                (v.form_key_input_html())
                (self.about)
                @for field in &self.fields { (field.to_html(v)) }
                .buttons {
                    button.btn.go { (self.button.as_ref().unwrap_or(&self.page.title)) }
                    a.btn href=(self.back) { (v.translate("ui-back")) }
                }
            }
        };
        Page { body, ..self.page }
    }
}

/// A row of fields that narrow a list. It is sent by GET, so the result has an address; no field is required.
pub(crate) fn filter_row(v: &PageRequest, fields: Vec<Field>) -> Html {
    html! {
        form.box.filters method="get" action=(v.path()) {
            @for field in fields { (field.into_filter(v).to_html(v)) }
            button.btn.go { (v.translate("ui-find")) }
        }
    }
}

impl Field {
    fn new(name: &str, label: &str, input: Input) -> Self {
        let name = name.to_owned();
        let label = label.to_owned();
        Self {
            name,
            label,
            input,
            hint: String::new(),
            preset: Vec::new(),
            is_required: true,
            says_optional: false,
            has_focus: false,
        }
    }

    pub(crate) fn text(name: &str, label: &str) -> Self {
        Self::new(name, label, Input::Line("text"))
    }

    /// Several lines. [`PageRequest::param`] gives them as they are, [`PageRequest::param_line`] as one line.
    pub(crate) fn text_area(name: &str, label: &str) -> Self {
        Self::new(name, label, Input::Area)
    }

    /// The field `reason`, which most forms have.
    pub(crate) fn reason_text_area(v: &PageRequest) -> Self {
        Self::text_area("reason", v.translate("ui-reason"))
    }

    pub(crate) fn number(name: &str, label: &str) -> Self {
        Self::new(name, label, Input::Line("number"))
    }

    /// A day; [`PageRequest::parse_instant`] reads its beginning and [`PageRequest::parse_day_end`] its end.
    pub(crate) fn date(name: &str, label: &str) -> Self {
        Self::new(name, label, Input::Line("date"))
    }

    /// A day and a time in Beijing; [`PageRequest::parse_instant`] reads it.
    pub(crate) fn date_time(name: &str, label: &str) -> Self {
        Self::new(name, label, Input::Line("datetime-local"))
    }

    /// One of these.
    pub(crate) fn dropdown(name: &str, label: &str, choices: Choices) -> Self {
        Self::new(name, label, Input::Choice(choices))
    }

    /// One of a few, each of which takes a single click.
    pub(crate) fn radio(name: &str, label: &str, choices: Choices) -> Self {
        Self::new(name, label, Input::Radio(choices))
    }

    /// One of these, or any other text.
    pub(crate) fn text_with_suggestions(name: &str, label: &str, choices: Choices) -> Self {
        Self::new(name, label, Input::Suggest(choices))
    }

    /// Some of these; [`PageRequest::param_values`] reads them.
    pub(crate) fn multi_select(name: &str, label: &str, choices: Choices) -> Self {
        Self::new(name, label, Input::Several(choices))
    }

    /// Yes or no; [`PageRequest::has_param`] reads it.
    pub(crate) fn checkbox(name: &str, label: &str) -> Self {
        Self::new(name, label, Input::Check).optional()
    }

    /// A value that travels with the form. What is in the query does so by itself.
    pub(crate) fn hidden(name: &str, value: impl Into<String>) -> Self {
        Self::new(name, name, Input::Hidden).optional().with_initial_value(value)
    }

    pub(crate) fn optional(self) -> Self {
        Self { is_required: false, says_optional: true, ..self }
    }

    /// Required only where this hint says so. The screen checks that.
    pub(crate) fn conditionally_required(self, hint: &str) -> Self {
        Self { is_required: false, ..self }.with_hint(hint)
    }

    /// Typing begins in this line or area without a click. Only for a field that is in sight when its page opens.
    pub(crate) fn focused(self) -> Self {
        Self { has_focus: true, ..self }
    }

    /// As a filter: what is left empty fits everything.
    fn into_filter(mut self, v: &PageRequest) -> Self {
        if let Input::Choice(choices) = &mut self.input
            && choices.iter().all(|(code, _)| !code.is_empty())
            && self.preset.iter().all(String::is_empty)
        {
            choices.insert(0, (String::new(), v.translate("ui-all").to_owned()));
        }
        self.optional()
    }

    /// A sentence under the input.
    pub(crate) fn with_hint(self, hint: impl Into<String>) -> Self {
        Self { hint: hint.into(), ..self }
    }

    /// Its initial value. Call it again for each further box of [`multi_select`](Self::multi_select).
    pub(crate) fn with_initial_value(mut self, value: impl Into<String>) -> Self {
        self.preset.push(value.into());
        self
    }

    /// The field by itself, for a form that a screen lays out.
    pub(crate) fn to_html(&self, v: &PageRequest) -> Html {
        let Self { name, label, is_required, .. } = self;
        let values = if v.is_submitted() || v.has_param(name) { v.param_values(name) } else { self.preset.clone() };
        let value = values.first().map_or("", String::as_str);
        // A form that comes back begins with its refusal.
        let has_focus = self.has_focus && !v.is_submitted();
        let id = format!("field-{}", url::encode_segment(name));
        let hint_id = (!self.hint.is_empty()).then(|| format!("{id}-hint"));
        let hint = html! { @if let Some(id) = &hint_id { small.dim id=(id) { (self.hint) } } };
        let words = html! { (label) @if self.says_optional { span.optional { (v.translate("form-optional")) } } };
        let labelled = |input: Html| html! { .field { label for=(id) { (words) } (input) (hint) } };
        let tick = |value: &str, words: &str, is_on: bool| {
            html! { label.tick { input type="checkbox" name=(name) value=(value) checked[is_on]; bdi { (words) } } }
        };
        match &self.input {
            Input::Line(kind) => labelled(html! {
                input id=(id) type=(kind) name=(name) value=(value) required[*is_required] aria-describedby=[&hint_id]
                    step=[(*kind == "datetime-local").then_some(1)] autofocus[has_focus] autocomplete="off";
            }),
            Input::Area => labelled(html! {
                textarea id=(id) name=(name) rows=(value.lines().count().clamp(3, 24)) required[*is_required]
                    aria-describedby=[&hint_id] autofocus[has_focus] { (value) }
            }),
            Input::Suggest(choices) => labelled(html! {
                input id=(id) type="text" name=(name) value=(value) list={ (id) "-list" } required[*is_required]
                    aria-describedby=[&hint_id] autocomplete="off";
                datalist id={ (id) "-list" } { @for (code, words) in choices { option value=(code) { (words) } } }
            }),
            Input::Choice(choices) => labelled(html! {
                select id=(id) name=(name) required[*is_required] aria-describedby=[&hint_id] {
                    @if !(*is_required && choices.len() == 1) && choices.iter().all(|(code, _)| !code.is_empty()) {
                        option value="" { @if *is_required { (v.translate("form-choose")) } @else { "—" } }
                    }
                    @for (code, words) in choices { option value=(code) selected[code == value] { (words) } }
                }
            }),
            Input::Radio(choices) => html! {
                fieldset.field {
                    legend { (words) }
                    .ticks { @for (code, words) in choices { label.tick {
                        input type="radio" name=(name) value=(code) required[*is_required] checked[code == value];
                        (words)
                    } } }
                    (hint)
                }
            },
            // The empty value says that the boxes were on the form, so that the query does not tick them again.
            Input::Several(choices) => html! {
                fieldset.field {
                    legend { (words) }
                    input type="hidden" name=(name) value="";
                    .ticks { @for (code, words) in choices { (tick(code, words, values.contains(code))) } }
                    (hint)
                }
            },
            Input::Check => html! {
                .field { input type="hidden" name=(name) value=""; (tick("yes", label, !value.is_empty())) (hint) }
            },
            Input::Hidden => html! { @for value in &values { input type="hidden" name=(name) value=(value); } },
        }
    }
}
