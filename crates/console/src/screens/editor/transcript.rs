//! 文字记录: what is said is written down beside the player, and kept as a derived item.

use std::sync::Arc;

use http::{StatusCode, header};
use maud::{Html, html};
use serde_json::json;
use strongroom_film::ffmpeg::{
    Offset,
    assistant::Assistant,
    viewing::{ProbedFile, SessionItem},
};
use strongroom_film::transcript::{BY_PERSON, Transcript};
use strongroom_profile::derived::Method;
use strongroom_proto::catalog::{Item, ShowItemRequest};
use strongroom_types::states::Class;
use strongroom_types::{Refusal, msg};

use super::{acquire_permit_and_scratch, create_scratch_folder, probe_item, seal_derived_item, session_item_in_path};
use crate::form::Field;
use crate::page_request::PageRequest;
use crate::parts::{self, Tone};
use crate::reply::{Answer, Page, Reply, Stop};
use crate::screens::{forms, player};
use crate::viewings::drafting::{self, Drafting, Order};
use crate::viewings::{Purpose, Viewing};
use crate::words::t;
use crate::{streaming, time};

pub(super) async fn edit_transcript(v: &PageRequest) -> Answer {
    let copy = streaming::require_open_viewing(v, Purpose::Copy)?;
    let source = session_item_in_path(v, &copy)?;
    let here = format!("/copying/{}", copy.session);
    let item =
        v.call_cluster(ShowItemRequest { item_id: source.granted.item_id.clone() }).await?.item.unwrap_or_default();
    let mut lines = v.param("lines").to_owned();
    let mut is_by_machine = v.has_param("machine");
    v.prepare_cards(std::slice::from_ref(&item)).await;
    let mut drafts = v.fetch_items_for_cards(&item.derived_item_ids).await;
    drafts.retain(|one| one.derivation_method == Method::Transcript.name() && one.derivation_tool != BY_PERSON);
    drafts.retain(|one| one.withdrawn_record_seq == 0);
    let probed = probe_item(v, &copy).await?;
    let index = v.parse_param::<usize>("index")?;
    let drafting = drafting_job_if_still_allowed(v, &copy).await?;
    let work = async || {
        if let Some(draft) = drafts.iter().find(|one| hex::encode(&one.item_id) == v.param("load")) {
            return Ok(Err(Box::pin(load_transcript(v, &copy, draft)).await?));
        }
        // The page sets `drafted` once its lines have the job's. Without that, what follows would lose them unseen.
        if drafting.as_ref().is_some_and(|one| !matches!(one.outcome(), Some(Err(_)))) && !v.has_param("drafted") {
            return Err(Refusal::invalid(msg!("draft-not-taken-yet")).into());
        }
        if v.has_param("recognise") {
            start_machine_draft(v, &copy, &item, &probed)?;
            return Ok(Ok(Ok(Reply::redirect(v.current_address()))));
        }
        let folder = create_scratch_folder(v)?;
        let typed = v.param("lines").parse::<Transcript>().map_err(|error| Refusal::invalid(error.0))?;
        if typed.lines.is_empty() {
            return Err(v.invalid_input_error(v.translate("editor-nothing-is-written-yet")));
        }
        let transcript = Transcript { is_draft: v.has_param("machine") && !v.has_param("heard"), ..typed };
        let sealed =
            seal_derived_item(v, &copy, &item, transcript.write_to_folder(&item.file_name, folder.path())).await?;
        copy.lock_editing_state().written = Some((sealed, transcript.clone()));
        copy.lock_editing_state().drafting.remove(&index);
        Ok(Ok(if v.has_param("print") {
            forms::download_transcript_pdf(v, sealed, &transcript).await
        } else {
            v.redirect_with_done_notice(&format!("/items/{sealed}"))
        }))
    };
    let mut problem = None;
    let mut drafting = drafting.clone();
    if v.is_submitted() && v.has_param("discard") {
        copy.lock_editing_state().drafting.remove(&index);
        drafting = None;
    } else if let Some(drafting) = &drafting
        && !v.is_submitted()
    {
        (lines, is_by_machine) = (drafting.order.typed.clone(), drafting.order.is_typed_by_machine);
    } else if v.is_submitted() {
        match work().await {
            Ok(Ok(answer)) => return answer,
            Ok(Err(draft)) => (lines, is_by_machine) = (draft.to_string(), true),
            // The page comes back with what was typed.
            Err(Stop::Failed(error)) => problem = Some(strongroom_client::Failure::from(*error).render(v.lang)),
            Err(shown) => return Err(shown),
        }
    }
    let page = Page::new(v.translate("ui-transcript")).with_breadcrumb(&here, parts::item_name(v, &item));
    page.with_asset("media.css").with_asset("transcript.js").into_answer(html! { .halves {
        (player_html(v, &here, &probed))
        form.box.stack method="post" action=(v.current_address()) {
            (v.form_key_input_html())
            @if let Some(problem) = problem { div role="alert" { (parts::callout(Tone::Amber, problem)) } }
            .field {
                label for="lines" { (v.translate("editor-transcript-help")) }
                textarea #lines name="lines" rows="18" { (lines) }
            }
            #by-machine .stack hidden[!is_by_machine] {
                input #machine type="hidden" name="machine" value=(if is_by_machine { "yes" } else { "" });
                (parts::callout(Tone::Amber, v.translate("editor-machine-draft")))
                (Field::checkbox("heard", v.translate("editor-transcript-confirm")).to_html(v))
            }
            .buttons {
                button.btn.go #keep { (v.translate("editor-keep-it")) }
                button.btn name="print" value="yes" { (v.translate("editor-keep-and-download-pdf")) }
                @if lines.is_empty() && drafting.is_none() {
                    @for draft in &drafts {
                        button.btn name="load" value=(hex::encode(&draft.item_id)) {
                            (v.translate("editor-check-draft")) (parts::user_text_html(&parts::item_name(v, draft)))
                        }
                    }
                }
            }
            (machine_draft_controls(v, &copy, drafting.is_some()))
        }
    } })
}

fn player_html(v: &PageRequest, here: &str, probed: &ProbedFile) -> Html {
    let length_s = probed.length_s;
    html! {
        .box.stack {
            (player::track_notes(v, &probed.tracks))
            (player::track_links(v, &probed.tracks))
            video #film data-address={ (here) "/edit/" (v.param("index")) } data-choice=(player::choice_query(&probed.tracks)) data-converted data-length=[length_s] data-joint=[probed.conversion_split_second()] playsinline {}
            input #place type="range" min="0" max=(length_s.unwrap_or(0.0)) step="any" value="0" aria-label=(v.translate("ui-position"));
            .buttons {
                button.btn #toggle type="button" { (v.translate("editor-play-or-pause-esc")) }
                button.btn #stamp type="button" { (v.translate("editor-line-up-ctrl-enter")) }
                span #at .mono {}
            }
            #unplayable role="alert" hidden { (parts::callout(Tone::Amber, v.translate("editor-item-cannot-played"))) }
        }
    }
}

fn start_machine_draft(v: &PageRequest, copy: &Viewing, item: &Item, probed: &ProbedFile) -> Result<(), Stop> {
    // A clerk leaves the page once the job has begun, so what can be refused now is.
    let position = |name| {
        let typed = v.has_param(name).then(|| v.param(name).trim().parse::<Offset>());
        typed.transpose().map_err(|error| Refusal::invalid(error.0))
    };
    let start = position("start")?;
    let end = position("end")?;
    if end.is_some_and(|end| end <= start.unwrap_or_default()) {
        return Err(Refusal::invalid(msg!("clip-end-not-after-start")).into());
    } else if start.zip(probed.length_s).is_some_and(|(start, length_s)| start.seconds() >= length_s) {
        return Err(Refusal::invalid(msg!("draft-starts-past-end")).into());
    } else if probed.tracks.chosen_sound().is_none() {
        return Err(Refusal::invalid(msg!("derive-no-sound")).into());
    }
    let order = Order {
        client: v.client.clone(),
        session: copy.session,
        granted: session_item_in_path(v, copy)?.granted.clone(),
        original: item.clone(),
        choice: probed.tracks.chosen_track_numbers(),
        start,
        end,
        typed: v.param("lines").to_owned(),
        is_typed_by_machine: v.has_param("machine"),
    };
    let started = Drafting::start(order, v.lang, acquire_permit_and_scratch(v)?, create_scratch_folder(v)?)
        .map_err(|failure| v.stop_from_failure(&failure))?;
    copy.lock_editing_state().drafting.insert(v.parse_param("index")?, Arc::new(started));
    Ok(())
}

/// Begins a job, or shows the one that there is. `transcript.js` asks how far that is, and adds its lines to the form.
fn machine_draft_controls(v: &PageRequest, copy: &Viewing, has_job: bool) -> Html {
    html! {
        @if has_job { #drafting .stack data-address={ (v.path()) "/draft" } data-broken=(v.translate("editor-draft-gone")) {
            input #drafted type="hidden" name="drafted" value=(v.param("drafted"));
            p #working role="status" { span #step {} " " progress #done max="100" aria-labelledby="step" {} }
            p.small.dim { (t!(v, "editor-draft-kept-until", time = time::format_date_time(copy.began.0 + time::DAY_MS))) }
            .buttons { button.btn #discard name="discard" value="yes" { (v.translate("editor-discard-draft")) } }
        } }
        @if Assistant::Recogniser.is_set_up() { #order .stack hidden[has_job] {
            .halves {
                (Field::text("start", v.translate("editor-draft-from")).optional().to_html(v))
                (Field::text("end", v.translate("editor-draft-until")).optional().to_html(v))
            }
            .buttons { button.btn #recognise name="recognise" value="yes" { (v.translate("editor-let-machine-draft-it")) } }
        } }
    }
}

/// How far the job is, and its lines once it has ended.
pub(super) async fn serve_draft_status(v: &PageRequest) -> Answer {
    let copy = streaming::require_open_viewing(v, Purpose::Copy)?;
    let drafting = drafting_job_if_still_allowed(v, &copy)
        .await?
        .ok_or_else(|| v.invalid_input_error(v.translate("editor-draft-gone")))?;
    let told = match (drafting.outcome(), drafting.progress_percent()) {
        (Some(Ok(draft)), _) if draft.lines.is_empty() => {
            json!({ "step": v.translate("editor-draft-empty"), "lines": "" })
        }
        (Some(Ok(draft)), _) => json!({ "step": v.translate("editor-draft-ready"), "lines": draft.to_string() }),
        (Some(Err(failure)), _) => json!({ "step": failure.render(v.lang), "lines": "" }),
        (None, Some(percent)) => json!({ "step": v.translate("editor-draft-running"), "percent": percent }),
        (None, None) => json!({ "step": v.translate("editor-draft-waits") }),
    };
    Ok(Reply::raw(StatusCode::OK, &[(header::CONTENT_TYPE, "application/json")], told.to_string().into()))
}

/// The job of the item that the path names. It is dropped if its original may no longer be read.
async fn drafting_job_if_still_allowed(v: &PageRequest, copy: &Viewing) -> Result<Option<Arc<Drafting>>, Stop> {
    let index = v.parse_param("index")?;
    let Some(found) = copy.lock_editing_state().drafting.get(&index).cloned() else { return Ok(None) };
    found.check_may_read_original(&v.client).await.inspect_err(|error| {
        copy.lock_editing_state().drafting.retain(|at, _| *at != index || !drafting::is_final_refusal(error));
    })?;
    Ok(Some(found))
}

/// A kept transcript is footage. It is read under this copy if that grants it, and else in a view of its own. Its writer has the
/// one that was written last at hand, unless it is restricted.
pub(super) async fn load_transcript(v: &PageRequest, copy: &Viewing, draft: &Item) -> Result<Transcript, Stop> {
    let is_open = draft.restriction.is_empty() && draft.class() != Some(Class::StateSecret);
    if let Some((_, own)) =
        copy.lock_editing_state().written.clone().filter(|(id, _)| is_open && id.as_bytes()[..] == draft.item_id)
    {
        return Ok(own);
    }
    let read = match copy.items.iter().find(|granted| granted.item_id == draft.item_id) {
        Some(granted) => {
            let source = SessionItem { client: &v.client, session: copy.session, granted };
            source.fetch_transcript().await.map_err(|failure| v.stop_from_failure(&failure))?
        }
        None => player::read_transcript(v, draft, copy.reason.clone()).await?,
    };
    read.ok_or_else(|| v.invalid_input_error(v.translate("editor-transcript-format-unknown")))
}
