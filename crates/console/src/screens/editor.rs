//! 剪辑与遮挡: whoever is handing out an original makes a clip, a still or a masked copy of it, under the same session.

mod desk;
mod review;
mod transcript;

use maud::html;
use strongroom_client::Failure;
use strongroom_film::ffmpeg::viewing::{ProbedFile, SessionItem};
use strongroom_film::ffmpeg::{DerivationKind, DerivedFile, Film, Mask, SearchDepth};
use strongroom_profile::derived::Method;
use strongroom_proto::catalog::{Item, ShowItemRequest};
use strongroom_types::message::MessageError;
use strongroom_types::{ItemId, Refusal, msg};
use tokio::sync::{Semaphore, SemaphorePermit};

use super::player;
use crate::form::Form;
use crate::handler::routes;
use crate::page_request::PageRequest;
use crate::reply::{Answer, Page, Stop};
use crate::viewings::{Purpose, Viewing};
use crate::workshop::{Job, Scratch};
use crate::{parts, streaming};

routes! {
    Form "/copying/{session}/edit/{index}" [CopyOutBegin] (without_permission_check) show_editor_or_apply_edits;
    Form "/copying/{session}/transcript/{index}" [CopyOutBegin] (without_permission_check) transcript::edit_transcript;
    Page "/copying/{session}/transcript/{index}/draft" [CopyOutBegin] transcript::serve_draft_status;
    Page "/copying/{session}/edit/{index}/converted" [CopyOutBegin] desk::serve_transcoded_stream;
    Page "/copying/{session}/edit/{index}/footage" [CopyOutBegin] desk::serve_footage;
    Page "/copying/{session}/edit/{index}/frames" [CopyOutBegin] desk::serve_frame_times;
    Page "/copying/{session}/edit/{index}/loudness" [CopyOutBegin] desk::serve_loudness;
    Page "/copying/{session}/edit/{index}/follow" [CopyOutBegin] desk::serve_box_tracking;
    Page "/copying/{session}/edit/{index}/faces" [CopyOutBegin] desk::serve_face_search;
    Page "/copying/{session}/edit/{index}/progress" [CopyOutBegin] desk::serve_job_progress;
    Page "/copying/{session}/masked/{item}" [CopyOutBegin] review::serve_draft_range;
    Form "/copying/{session}/masked/{item}/review" [CopyOutBegin] (without_permission_check) review::review_and_seal;
    Put "/copying/{session}/masked/{item}/alive" [CopyOutBegin] review::check_draft_still_readable;
}

/// Each takes the processors, and room for an original and its copy.
static WORKS: Semaphore = Semaphore::const_new(2);

async fn show_editor_or_apply_edits(v: &PageRequest) -> Answer {
    let copy = streaming::require_open_viewing(v, Purpose::Copy)?;
    let source = session_item_in_path(v, &copy)?;
    let item =
        v.call_cluster(ShowItemRequest { item_id: source.granted.item_id.clone() }).await?.item.unwrap_or_default();
    let mut probed = probe_item(v, &copy).await?;
    let title = v.translate("ui-cut-and-mask");
    let upload = parts::link_if_allowed(
        v,
        &super::copy::derived_file_upload_address(&copy, &item.item_id),
        v.translate("editor-upload-instead"),
    );
    if probed.is_still {
        return Page::new(title)
            .into_answer(html! { .box { p { (v.translate("editor-film-and-sound-only")) } (upload) } });
    }
    if probed.length_s.is_none() {
        let (_turn, folder) = acquire_permit_and_scratch(v)?;
        Box::pin(fetch_and_measure_original(v, &copy, (&item, &mut probed), &folder)).await?;
    }
    v.prepare_cards(std::slice::from_ref(&item)).await;
    let mut transcripts = v.fetch_items_for_cards(&item.derived_item_ids).await;
    transcripts.retain(|one| one.derivation_method == Method::Transcript.name() && one.withdrawn_record_seq == 0);
    let opened = match transcripts.iter().find(|one| hex::encode(&one.item_id) == v.param("words")) {
        Some(one) if v.is_submitted() => Box::pin(transcript::load_transcript(v, &copy, one)).await.map(Some),
        Some(_) | None => Ok(None),
    };
    let spoken = opened.as_ref().ok().cloned().flatten();
    let before = copy
        .lock_editing_state()
        .draft
        .as_ref()
        .filter(|draft| draft.id == v.param("draft"))
        .map(|draft| draft.fields.clone());
    let form = |probed: &ProbedFile| {
        let before = before.as_deref().unwrap_or_default();
        let spoken = spoken.as_ref();
        let desk = desk::desk_html(v, &desk::Laid { item: &item, probed, before, transcripts: &transcripts, spoken });
        Form::new(title, format!("/copying/{}", copy.session))
            .with_introduction(desk)
            .with_introduction(&upload)
            .with_button_label(v.translate("editor-make-it"))
    };
    if spoken.is_some() {
        return Ok(form(&probed).into_reply(v));
    }
    form(&probed).show_until_filled(v)?;
    opened?;

    let mask = Mask {
        boxes: parse_lines(v, "boxes")?,
        muted: parse_lines(v, "muted")?,
        start: v.parse_optional_param("start")?,
        end: v.parse_optional_param("end")?,
    };
    let work = match v.param("method") {
        "masked" | "" => DerivationKind::Masked(&mask),
        _ if !mask.boxes.is_empty() || !mask.muted.is_empty() => {
            return Err(v.invalid_input_error(v.translate("editor-clip-hides-nothing")));
        }
        "clip" => {
            let whole = format!("{:.3}", probed.length_s.unwrap_or_default() - 0.001).parse().unwrap_or_default();
            DerivationKind::Clip(mask.start.unwrap_or_default(), mask.end.unwrap_or(whole))
        }
        _ => DerivationKind::Still(v.parse_param(if v.has_param("position") { "position" } else { "start" })?),
    };
    let (_turn, folder) = acquire_permit_and_scratch(v)?;
    let (film, unshown) = Box::pin(fetch_and_measure_original(v, &copy, (&item, &mut probed), &folder)).await?;
    if let Some(unshown) = unshown
        && matches!(work, DerivationKind::Masked(_))
    {
        form(&probed).show_until_filled(v)?;
        return Err(v.invalid_input_error(unshown));
    }
    let job = copy.lock_editing_state().job.clone().unwrap_or_else(|| Job::new(v.lang));
    let made = Box::pin(async {
        film.check_requested_positions(work)?;
        film.make_derived(&job, work, folder.path()).await
    });
    let made = made.await.map_err(|failure| v.stop_from_failure(&failure))?;
    if matches!(work, DerivationKind::Masked(_)) {
        return review::store_draft_and_redirect(v, &copy, &item, made);
    }
    let notes = made.notes.clone();
    let sealed = format!("/items/{}", seal_derived_item(v, &copy, &item, Ok(made)).await?);
    if notes.is_empty() {
        return v.redirect_with_done_notice(&sealed);
    }
    Page::new(v.translate("editor-it-is-kept")).into_answer(html! { .box.stack {
        @for note in &notes { (parts::callout(parts::Tone::Amber, v.render_message(note))) }
        .buttons { a.btn.go href=(sealed) { (v.translate("editor-open-new-item")) } }
    } })
}

/// Fetches the original and measures it. Says too what it has that the desk has not shown, if anything.
async fn fetch_and_measure_original<'a>(
    v: &PageRequest,
    copy: &Viewing,
    (item, probed): (&'a Item, &mut ProbedFile),
    folder: &Scratch,
) -> Result<(Film<'a>, Option<String>), Stop> {
    let job = Job::new(v.lang);
    let failed = |failure| v.stop_from_failure(&failure);
    copy.lock_editing_state().job = Some(job.clone());
    let film = session_item_in_path(v, copy)?
        .download_film(&job, (item, probed.tracks.chosen_track_numbers()), folder.path())
        .await
        .map_err(failed)?;
    let last_s = film.last_frame_start_seconds().await.map_err(failed)?;
    let index = v.parse_param("index")?;
    copy.lock_editing_state().probed.entry(index).and_modify(|known| _ = known.extend_to_measured_length(last_s));
    // The desk's search for late tracks may have broken off.
    let found = film.to_probed_file();
    if found.tracks.chosen_track_numbers() != probed.tracks.chosen_track_numbers() {
        *probed = found;
        probed.extend_to_measured_length(last_s);
        copy.lock_editing_state().probed.insert(index, probed.clone());
        return Ok((film, Some(v.translate("editor-further-track").to_owned())));
    }
    Ok((film, probed.extend_to_measured_length(last_s).then(|| v.translate("editor-longer-than-header").to_owned())))
}

/// The item that the path names, with the tracks that are asked for.
async fn probe_item(v: &PageRequest, copy: &Viewing) -> Result<ProbedFile, Stop> {
    let source = session_item_in_path(v, copy)?;
    let index = v.parse_param("index")?;
    let known = copy.lock_editing_state().probed.get(&index).cloned();
    let probed = match known {
        Some(probed) => probed,
        // What is made holds every track that plays, so its maker must be shown them all.
        None => {
            Box::pin(source.probe(SearchDepth::WholeFile)).await.map_err(|failure| v.stop_from_failure(&failure))?
        }
    };
    player::with_chosen_tracks(v, copy.lock_editing_state().probed.entry(index).or_insert(probed))
}

fn acquire_permit_and_scratch(v: &PageRequest) -> Result<(SemaphorePermit<'static>, Scratch), Stop> {
    let turn = player::acquire_conversion_permit(&WORKS).map_err(|failure| v.stop_from_failure(&failure))?;
    Ok((turn, create_scratch_folder(v)?))
}

fn create_scratch_folder(v: &PageRequest) -> Result<Scratch, Stop> {
    v.console.workshop.create_scratch_folder().map_err(|failure| v.stop_from_failure(&failure))
}

async fn seal_derived_item(
    v: &PageRequest,
    copy: &Viewing,
    original: &Item,
    made: Result<DerivedFile, Failure>,
) -> Result<ItemId, Stop> {
    let made = made.map_err(|failure| v.stop_from_failure(&failure))?;
    let request = copy.request.parse().expect("the cluster has named it");
    let sealed = Box::pin(made.seal(&v.client, original, request, &*v.console.verify_receipt)).await;
    let sealed = sealed.map_err(|failure| v.stop_from_failure(&failure))?;
    copy.lock_editing_state().worked_on.extend(copy.items.iter().position(|one| one.item_id == original.item_id));
    Ok(sealed)
}

fn session_item_in_path<'a>(v: &'a PageRequest, copy: &'a Viewing) -> Result<SessionItem<'a>, Stop> {
    let index: usize = v.parse_param("index")?;
    let granted = copy.items.get(index).ok_or_else(|| Refusal::not_found(msg!("the-item", item = index)))?;
    Ok(SessionItem { client: &v.client, session: copy.session, granted })
}

fn parse_lines<T: std::str::FromStr<Err = MessageError>>(v: &PageRequest, field: &str) -> Result<Vec<T>, Stop> {
    let lines = v.param(field).lines().filter(|line| !line.trim().is_empty());
    lines.map(|line| line.parse().map_err(|error: MessageError| Refusal::invalid(error.0).into())).collect()
}
