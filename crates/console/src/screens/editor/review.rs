//! A masked copy is a draft until its maker has watched it. The draft is a file without a name, which goes with the session.
//!
//! The player says that every part was played, and the console checks that every part was fetched. Neither proves attention.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt as _;
use std::sync::Arc;

use axum::body::Body;
use http::{StatusCode, header};
use maud::html;
use strongroom_client::Failure;
use strongroom_film::ffmpeg::DerivedFile;
use strongroom_proto::catalog::Item;
use strongroom_types::limits;

use super::{desk, seal_derived_item};
use crate::form::Field;
use crate::page_request::PageRequest;
use crate::parts::{self, Tone};
use crate::reply::{Answer, Page, Reply, Stop};
use crate::screens::player::Stage;
use crate::viewings::{Draft, Purpose, Viewing};
use crate::{guard, streaming};

const CHUNK_BYTES: u64 = limits::CHUNK_BYTES as u64;

/// Keeps what was made, in place of the draft before it, and goes to its page.
pub(super) fn store_draft_and_redirect(v: &PageRequest, copy: &Viewing, original: &Item, made: DerivedFile) -> Answer {
    let opened = File::open(&made.file).and_then(|file| Ok((file.metadata()?.len(), file)));
    let (size_bytes, file) =
        opened.map_err(|error| v.stop_from_failure(&Failure::file_error_mapper("read", &made.file)(error)))?;
    let id = guard::random_token();
    let fields = desk::FIELDS.iter().filter(|name| v.has_param(name));
    let fields = fields.map(|name| ((*name).to_owned(), v.param(name).to_owned())).collect();
    let address = format!("/copying/{}/masked/{id}/review", copy.session);
    let desk = v.path().to_owned();
    let client = v.client.clone();
    let fetched = Default::default();
    copy.lock_editing_state().draft =
        Some(Arc::new(Draft { id, desk, fields, original: original.clone(), made, file, size_bytes, client, fetched }));
    Ok(Reply::redirect(&address))
}

pub(super) async fn review_and_seal(v: &PageRequest) -> Answer {
    let copy = streaming::require_open_viewing(v, Purpose::Copy)?;
    let draft = require_current_draft(v, &copy).await?;
    if !v.is_submitted() {
        return review_page(v, &copy, &draft);
    }
    let is_fetched = draft.lock_fetched_chunk_indexes().len() as u64 == draft.size_bytes.div_ceil(CHUNK_BYTES);
    if !(is_fetched && v.has_param("played") && v.has_param("watched")) {
        v.lock_notes().back = Some(v.path().to_owned());
        return Err(v.invalid_input_error(v.translate("editor-review-missing")));
    }
    let folder = v.console.workshop.create_scratch_folder().map_err(|failure| v.stop_from_failure(&failure))?;
    let file = folder.path().join(draft.made.file.file_name().unwrap_or_default());
    let from = Arc::clone(&draft);
    let to = file.clone();
    let named = tokio::task::spawn_blocking(move || copy_draft_to_file(&from, &File::create_new(to)?)).await;
    named
        .expect("copying does not panic")
        .map_err(|error| v.stop_from_failure(&Failure::file_error_mapper("write", &file)(error)))?;
    let id = seal_derived_item(v, &copy, &draft.original, Ok(DerivedFile { file, ..draft.made.clone() })).await?;
    copy.lock_editing_state().draft.take_if(|kept| kept.id == draft.id);
    v.redirect_with_done_notice(&format!("/items/{id}"))
}

pub(super) async fn serve_draft_range(v: &PageRequest) -> Answer {
    let copy = streaming::require_open_viewing(v, Purpose::Copy)?;
    let draft = require_current_draft(v, &copy).await?;
    let size_bytes = draft.size_bytes;
    let id = draft.id.clone();
    let mut range = streaming::parse_range_header(v, size_bytes)?;
    range.end = range.end.min((range.start + 1).next_multiple_of(CHUNK_BYTES));
    draft.lock_fetched_chunk_indexes().insert(range.start / CHUNK_BYTES);
    let mut bytes = vec![0; usize::try_from(range.end - range.start).expect("a chunk at most")];
    let read = tokio::task::spawn_blocking(move || draft.file.read_exact_at(&mut bytes, range.start).map(|()| bytes));
    let bytes = read.await.expect("reading does not panic");
    let bytes = bytes.map_err(|error| v.stop_from_failure(&Failure::file_error_mapper("read", id.as_ref())(error)))?;
    let reply = Reply::raw(StatusCode::OK, &[(header::CONTENT_TYPE, "video/mp4")], bytes.into());
    Ok(streaming::with_content_range(v, reply, (size_bytes, &id), &range))
}

pub(super) async fn check_draft_still_readable(v: &PageRequest) -> Answer {
    let copy = streaming::require_open_viewing(v, Purpose::Copy)?;
    require_current_draft(v, &copy).await?;
    Ok(Reply::raw(StatusCode::NO_CONTENT, &[], Body::empty()))
}

fn review_page(v: &PageRequest, copy: &Viewing, draft: &Draft) -> Answer {
    let address = format!("/copying/{}/masked/{}", copy.session, draft.id);
    let picture = html! { figure.lead {
        figcaption { span { (v.translate("editor-masked-copy")) " · " (parts::user_text_html(&parts::item_name(v, &draft.original))) } }
        video #footage data-source=(address) playsinline disablepictureinpicture disableremoteplayback {}
    } };
    let beside = html! { form #seal .box.stack method="post" action=(v.path()) {
        (v.form_key_input_html())
        p { (v.translate("editor-review-help")) }
        @for note in &draft.made.notes { (parts::callout(Tone::Amber, v.render_message(note))) }
        label { (v.translate("editor-played-so-far")) progress #progress value="0" {} }
        button #unplayed .btn type="button" { (v.translate("editor-play-the-rest")) }
        input #played type="hidden" name="played" value="";
        (Field::checkbox("watched", v.translate("editor-review-confirm")).to_html(v))
        .buttons {
            button #keep .btn.go disabled { (v.translate("editor-keep-it")) }
            a.btn href={ (draft.desk) "?draft=" (draft.id) } { (v.translate("ui-back")) }
        }
    } };
    let stage =
        Stage { address, record_seq: copy.record_seq, tiles: vec![picture], is_film: true, beside, ..Stage::default() };
    stage.render_player_page(v, Page::new(v.translate("editor-check-masked-copy")).with_asset("played.js"))
}

/// Its maker has it for as long as the cluster lets them read its original.
async fn require_current_draft(v: &PageRequest, copy: &Viewing) -> Result<Arc<Draft>, Stop> {
    let last = copy.lock_editing_state().draft.clone().filter(|last| last.id == v.param("item"));
    let draft = last.ok_or_else(|| v.invalid_input_error(v.translate("editor-result-gone")))?;
    copy.drop_draft_if_refused().await?;
    Ok(draft)
}

/// By offsets, because a player may read the same file meanwhile.
fn copy_draft_to_file(draft: &Draft, to: &File) -> io::Result<()> {
    let mut piece = vec![0; limits::CHUNK_BYTES];
    for at in (0..draft.size_bytes).step_by(piece.len()) {
        piece.truncate(usize::try_from(draft.size_bytes - at).unwrap_or(usize::MAX));
        draft.file.read_exact_at(&mut piece, at)?;
        to.write_all_at(&piece, at)?;
    }
    Ok(())
}
