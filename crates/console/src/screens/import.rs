//! 导入: a register from a spreadsheet. The file travels in the form, and each step plans anew, so the console keeps nothing.

use base64::{Engine as _, prelude::BASE64_STANDARD};
use maud::html;
use strongroom_import::{Entry, Plan, Register, Row, State, WordMeanings};
use strongroom_types::{Role, limits};

use crate::form::{Field, Form};
use crate::handler::routes;
use crate::page_request::PageRequest;
use crate::parts::matter::{self, table_with_translated_heads};
use crate::parts::{self, Tone, cells};
use crate::reply::{Answer, Page};
use crate::sign::Signing;
use crate::words::t;
use crate::{assets, pick};

routes! {
    Form "/devices/import" [DeviceAdd] import_spreadsheet;
    Form "/cases/import" [CaseOpen] import_spreadsheet;
    Form "/people/import" [PrincipalRegister] import_spreadsheet;
}

/// One press enters so many.
const STEP_ROWS: usize = 500;
/// So many unknown words are asked for at once.
const WORDS_MAX: usize = 40;

async fn import_spreadsheet(v: &PageRequest) -> Answer {
    let back = v.path().trim_end_matches("/import");
    let title = v.translate("ui-import-spreadsheet");
    let register = match back {
        "/devices" => Register::Devices,
        "/cases" => Register::Cases,
        _ => Register::People,
    };
    Form::new(title, back)
        .with_introduction(t!(v, "import-headings-help", headings = register.describe_usual_headings()))
        .with_introduction(html! { .field {
            script type="module" src=(assets::asset_address("import.js")) {}
            label for="chosen" { (v.translate("import-xlsx-or-csv-file")) }
            input #chosen type="file" data-large=(v.translate("import-file-too-large"));
        } })
        .with_field(Field::hidden("file", ""))
        .with_field(Field::text_area("cells", v.translate("import-or-paste-cells")).optional())
        .with_field(pick::unit_field(v).optional().with_hint(v.translate("import-for-rows-name-none")))
        .with_button_label(v.translate("import-see-plan"))
        .show_until_filled(v)?;
    // An empty first cell must keep its tab.
    let pasted = v.input.iter().find(|(name, _)| name == "cells").map_or("", |(_, cells)| cells);
    let file = match (v.has_param("file"), v.has_param("cells")) {
        (true, false) => BASE64_STANDARD.decode(v.param("file")).unwrap_or_default(),
        (false, true) => pasted.into(),
        _ => {
            return Err(v.invalid_input_error(v.translate("import-file-or-cells")));
        }
    };
    let said = v.input.iter().filter(|(_, code)| !code.is_empty());
    let meanings: WordMeanings =
        said.filter_map(|(name, code)| Some((name.strip_prefix("means.")?.to_owned(), code.clone()))).collect();
    let planned = Box::pin(strongroom_import::plan_rows(&v.client, register, file, (v.param("unit"), &meanings))).await;
    let Plan { mut rows, note, unknown } = planned.map_err(|failure| v.stop_from_failure(&failure))?;
    let is_new = |row: &Row| matches!(row.state, State::New(_));
    // One person whom no console may register must not hold up the list.
    let is_listed = |row: &Row| match &row.state {
        State::New(Entry::Person(person)) => {
            !person.roles.iter().any(|role| role.parse().is_ok_and(Role::is_privileged))
        }
        state => matches!(state, State::New(_)),
    };
    let chosen = matter::is_form_confirmed(v).then_some(v.param(matter::CONFIRMED));
    let is_asked = |row: &Row| chosen == Some(&row.place) || (chosen == Some("yes") && is_listed(row));
    let asked: Vec<_> = rows.iter_mut().filter(|row| is_new(row) && is_asked(row)).take(STEP_ROWS).collect();
    if register != Register::People {
        for row in asked {
            Box::pin(row.submit_if_new(&v.client)).await?;
        }
    } else if let Some((request, listed)) = strongroom_import::next_people_batch(asked) {
        Signing::new(v.translate("import-register-people"), v.path()).require_signature_and_call(v, request).await?;
        listed.into_iter().for_each(|row| row.state = State::Entered);
    }
    let new_count = rows.iter().filter(|row| is_new(row)).count();
    let listed_count = rows.iter().filter(|row| is_listed(row)).count();
    rows.sort_by_key(|row| (row.problem().is_none(), !is_new(row)));
    let lines = rows.iter().map(|row| {
        let state = match &row.state {
            State::New(Entry::Person(_)) => {
                html! { button.btn name=(matter::CONFIRMED) value=(row.place) { (v.translate("import-sign-it-alone")) } }
            }
            State::New(_) => parts::tag_html(Tone::Blue, v.translate("import-to-be-entered")),
            State::Entered => parts::tag_html(Tone::Green, v.translate("import-entered")),
            State::Present => parts::tag_html(Tone::Plain, v.translate("import-there-already")),
            State::Bad(_) => html! {},
        };
        let state = html! { (state) @if let Some(problem) = row.problem() { " " span.late { (v.render_message(problem)) } } };
        cells![row.place, parts::user_text_html(&row.name), parts::user_text_html(&row.details), state]
    });
    Page::new(title).with_html_beside_title(html! { (t!(v, "import-rows-still-to-enter", new_count)) }).into_answer(html! {
        form.box.stack method="post" action=(v.current_address()) {
            (v.form_key_input_html())
            @for (name, value) in [("file", v.param("file")), ("cells", pasted), ("unit", v.param("unit"))] { input type="hidden" name=(name) value=(value); }
            @if let Some(note) = &note { (parts::callout(Tone::Amber, v.render_message(note))) }
            @for (word, code) in meanings.iter().filter(|(word, _)| !unknown.contains_key(*word)) { input type="hidden" name={ "means." (word) } value=(code); }
            @if !unknown.is_empty() { fieldset {
                legend { (v.translate("import-map-words")) }
                .line { @for (word, choices) in unknown.into_iter().take(WORDS_MAX) { (Field::dropdown(&format!("means.{word}"), &word, choices).optional().to_html(v)) } }
                button.btn { (v.translate("import-plan-again-with-these")) }
            } }
            .buttons {
                @if listed_count > 0 && register == Register::People {
                    button.btn.sign name=(matter::CONFIRMED) value="yes" { (t!(v, "import-sign-for-count-people", count = listed_count.min(limits::PEOPLE_LISTED_MAX))) }
                } @else if listed_count > 0 {
                    button.btn.go name=(matter::CONFIRMED) value="yes" { (t!(v, "import-enter-count-rows", count = new_count.min(STEP_ROWS))) }
                }
                a.btn href=(back) { (v.translate("ui-back")) }
            }
            (table_with_translated_heads(v, "import-heads").with_rows(lines).into_html(v.translate("import-nothing-stands-below-headings")))
        }
    })
}
