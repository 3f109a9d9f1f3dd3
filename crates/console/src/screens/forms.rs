//! 文书: the forms of a matter, as PDF.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use bytes::Bytes;
use maud::{Html, html};
use strongroom_client::Failure;
use strongroom_film::transcript::Transcript;
use strongroom_forms::{DISC_NO, FieldValues, FormError, FormSubject, Kind, Printer, SubjectKind};
use strongroom_net::turns::Turns;
use strongroom_proto::case::ListCaseItemsRequest;
use strongroom_proto::search::SearchItemsRequest;
use strongroom_types::{ItemId, TypedTime};

use crate::form::{self, Field, Form};
use crate::handler::routes;
use crate::page_request::PageRequest;
use crate::parts::{self, Table, cells};
use crate::reply::{Answer, Page, Reply, Stop};
use crate::url::{encode_segment, with_query};
use crate::words::t;

routes! {
    Page "/forms" [RegisterShow] list;
    Form "/forms/fill" [RegisterShow] (without_permission_check) download_filled_form;
}

/// Each print is a process. Further ones wait.
static PRINTS: LazyLock<Turns<String>> = LazyLock::new(|| Turns::new(2));

/// Leads from the page of a matter to its forms.
pub(super) fn forms_button(v: &PageRequest, of: &str, about: &str) -> Html {
    parts::secondary_button(v, &with_query("/forms", &[("of", of), ("about", about)]), v.translate("forms-forms"))
}

async fn list(v: &PageRequest) -> Answer {
    let of = v.param("of");
    let about = v.param("about");
    let sources: &[SubjectKind] = match of {
        "requests" => &[SubjectKind::Request, SubjectKind::Case],
        "cases" => &[SubjectKind::Case],
        "disposals" => &[SubjectKind::Disposal],
        "units" => &[SubjectKind::Unit],
        "devices" => &[SubjectKind::Device],
        "activities" => &[SubjectKind::Activity],
        "inspections" => &[SubjectKind::Inspection],
        "holds" => &[SubjectKind::Hold],
        _ => return Err(v.invalid_input_error(v.translate("forms-come-from-page-matter"))),
    };
    let mut narrowed = vec![Field::hidden("of", of), Field::hidden("about", about)];
    let mut unit = String::new();
    match of {
        "units" | "devices" => narrowed.push(Field::text("month", v.translate("forms-month"))),
        "holds" => {
            unit = [v.param_line("unit"), v.me.unit.clone()]
                .into_iter()
                .chain(v.unit_choices().into_iter().map(|(id, _)| id))
                .find(|id| !id.is_empty())
                .unwrap_or_default();
            narrowed.push(
                Field::dropdown("unit", v.translate("forms-issued-by"), v.unit_choices()).with_initial_value(&unit),
            );
        }
        _ => {}
    }
    // These name the digest of a package, and are written with it.
    let kinds = Kind::ALL.iter().filter(|kind| ![Kind::TransferLetter, Kind::DiscLabel].contains(kind));
    // A case's forms list all its items, and some may be beyond the reach of a unit's people.
    let is_beyond_reach = of == "cases" && !v.me.unit.is_empty() && has_case_items_beyond_reach(v, about).await?;
    let mut rows = Vec::new();
    for kind in kinds.filter(|kind| sources.contains(&kind.subject_kind())) {
        if is_beyond_reach {
            let why = v.translate("forms-case-beyond-reach");
            rows.push(cells![parts::matter::two_line_cell_html(kind.title(), why)]);
            continue;
        }
        let to = with_query(
            "/forms/fill",
            &[("kind", kind.name()), ("of", of), ("about", about), ("month", v.param("month")), ("unit", &unit)],
        );
        // An activity has a form only for what was entered, such as an interruption. Only a publication has its approval.
        let may_be_refused = of == "activities" || *kind == Kind::PublishApproval;
        let whole = FormSubject { subject: about.to_owned(), period: None, unit: None };
        let unfilled = if may_be_refused {
            Box::pin(strongroom_forms::fetch_form_facts(&v.client, *kind, &whole)).await.err()
        } else {
            None
        };
        match unfilled {
            None => rows.push(cells![parts::link_if_allowed(v, &to, kind.title())]),
            Some(FormError::Client(error)) if error.is_outage() => return Err(error.into()),
            Some(_) if *kind == Kind::PublishApproval => {}
            Some(error) => {
                let why = v.render_message(Failure::from(error).message());
                rows.push(cells![parts::matter::two_line_cell_html(kind.title(), why)]);
            }
        }
    }
    let table = Table::new(&[v.translate("forms-form")]).with_rows(rows);
    let back = subject_address(of, about);
    let about = subject_name(v, of, about);
    let page = Page::new(t!(v, "forms-forms-of-about", about = about.as_str())).with_breadcrumb(back, about.as_str());
    page.into_answer(
        html! { @if narrowed.len() > 2 { (form::filter_row(v, narrowed)) } .box { (table.into_html("")) } },
    )
}

/// A search leaves out what the person may not see. Asking for such an item would put a refusal into the ledger.
async fn has_case_items_beyond_reach(v: &PageRequest, case: &str) -> Result<bool, Stop> {
    let asked = ListCaseItemsRequest { case_id: case.to_owned(), ..Default::default() };
    let bindings = Box::pin(v.client.list(asked, usize::MAX)).await?.rows;
    let evidence = bindings.into_iter().filter(|one| one.correction_id.is_empty() && one.gone.is_empty());
    let mut unseen: BTreeSet<Bytes> = evidence.map(|one| one.item_id).collect();
    let mut page_token = Bytes::new();
    while !unseen.is_empty() {
        let asked = SearchItemsRequest { case_id: case.to_owned(), page_token, ..Default::default() };
        let found = v.call_cluster(asked).await?;
        for item in found.hits.iter().filter_map(|hit| hit.item.as_ref()) {
            unseen.remove(&item.item_id);
        }
        if found.next_page_token.is_empty() {
            // An index that is still being filled proves nothing, so the form itself decides then.
            return Ok(!unseen.is_empty() && !found.indexing);
        }
        page_token = found.next_page_token;
    }
    Ok(false)
}

/// The page of what the forms are about.
fn subject_address(of: &str, about: &str) -> String {
    let screen = match of {
        "activities" => "activity",
        "cases" => "case",
        "devices" => "device",
        "holds" => "hold",
        "units" => "unit",
        _ => of,
    };
    format!("/{screen}/{}", encode_segment(about))
}

fn subject_name(v: &PageRequest, of: &str, about: &str) -> String {
    match of {
        "units" => v.unit_name(about),
        "inspections" => t!(v, "inspection-inspection-id", id = about),
        _ => about.to_owned(),
    }
}

async fn download_filled_form(v: &PageRequest) -> Answer {
    let stop = |error| form_error_to_stop(v, error);
    let period = match v.has_param("month").then(|| v.parse_typed_time("month")).transpose()? {
        Some(month @ TypedTime::Month(from)) => Some((from, month.end())),
        Some(TypedTime::Day(_) | TypedTime::Instant(_)) => {
            return Err(v.invalid_input_error(v.translate("forms-month-missing")));
        }
        None => None,
    };
    let kind = v.parse_param::<Kind>("kind")?;
    let unit = v.has_param("unit").then(|| v.param_line("unit"));
    // Its subject names a file, which would be one of this machine.
    if kind.subject_kind() == SubjectKind::Transcript {
        return Err(v.invalid_input_error(v.translate("forms-transcript-printed-where-written")));
    }
    let about = FormSubject { subject: v.param_line("about"), period, unit };
    let facts = strongroom_forms::fetch_form_facts(&v.client, kind, &about).await.map_err(stop)?;
    let blank = facts.form_draft(kind, &FieldValues::new());
    let open = blank.fields_to_type();
    let input = |name: &str| format!("field-{name}");
    let needed = v.translate("forms-final-needs-field");
    let discs: form::Choices =
        facts.disc_numbers().into_iter().map(|disc| (disc.to_owned(), disc.to_owned())).collect();
    let field = |(name, words): &(&str, &str)| match *name {
        DISC_NO => Field::dropdown(&input(name), words, discs.clone()),
        _ => Field::text(&input(name), words).conditionally_required(needed),
    };
    let fields: Vec<_> = open.iter().map(field).collect();
    Form::new(blank.title(), with_query("/forms", &[("of", v.param("of")), ("about", &about.subject)]))
        .with_introduction(if fields.is_empty() {
            v.translate("forms-nothing-missing")
        } else {
            v.translate("forms-help")
        })
        .with_fields(fields)
        .with_field(Field::checkbox("draft", v.translate("forms-print-draft")).optional())
        .with_button_label(v.translate("forms-download-pdf"))
        .show_until_filled(v)?;
    let said: FieldValues = open.iter().map(|(name, _)| ((*name).to_owned(), v.param_line(&input(name)))).collect();
    if let Some(disc) = said.get(DISC_NO) {
        facts.check_typed_fields(kind, &FieldValues::from([(DISC_NO.to_owned(), disc.clone())]))?;
    }
    let draft = facts.form_draft(kind, &said);
    let empty = draft.fields_to_type().iter().map(|(_, words)| *words).collect::<Vec<_>>().join("、");
    let form = match v.has_param("draft") {
        true => draft,
        false if empty.is_empty() => draft.finalise().map_err(stop)?,
        false => return Err(v.invalid_input_error(t!(v, "forms-please-fill-in-empty", empty))),
    };
    render_and_download_pdf(v, &form).await
}

/// The paper of a transcript. What a machine made prints as a draft.
pub(super) async fn download_transcript_pdf(v: &PageRequest, item: ItemId, transcript: &Transcript) -> Answer {
    let facts = Box::pin(strongroom_forms::fetch_facts_of_sealed(&v.client, item, transcript))
        .await
        .map_err(|error| form_error_to_stop(v, error))?;
    let draft = facts.form_draft(Kind::Transcript, &FieldValues::new());
    render_and_download_pdf(
        v,
        &if transcript.is_draft { draft } else { draft.finalise().map_err(|error| form_error_to_stop(v, error))? },
    )
    .await
}

fn form_error_to_stop(v: &PageRequest, error: FormError) -> Stop {
    if let FormError::Client(error) = error { error.into() } else { v.stop_from_failure(&error.into()) }
}

async fn render_and_download_pdf(v: &PageRequest, form: &strongroom_forms::Form) -> Answer {
    let stop = |error| form_error_to_stop(v, error);
    let printer = Printer::find(None).map_err(stop)?;
    let _turn = PRINTS.wait_for_turn(v.me.name.clone()).await;
    let pdf = printer.render_pdf(form).await.map_err(stop)?;
    Ok(Reply::download(&form.file_name("pdf"), "application/pdf", pdf))
}
