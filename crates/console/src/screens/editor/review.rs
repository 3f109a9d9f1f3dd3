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

use super::{desk, seal};
use crate::form::Field;
use crate::page_request::PageRequest;
use crate::parts::{self, Tone};
use crate::reply::{Answer, Page, Reply, Stop};
use crate::screens::player::Stage;
use crate::viewings::{Draft, Purpose, Viewing};
use crate::{guard, streaming};

const CHUNK_BYTES: u64 = limits::CHUNK_BYTES as u64;

/// Keeps what was made, in place of the draft before it, and goes to its page.
pub(super) fn begin(v: &PageRequest, copy: &Viewing, original: &Item, made: DerivedFile) -> Answer {
    let opened = File::open(&made.file).and_then(|file| Ok((file.metadata()?.len(), file)));
    let (size_bytes, file) = opened.map_err(|error| v.failed(&Failure::file("read", &made.file)(error)))?;
    let (id, fields) = (guard::random(), desk::FIELDS.iter().filter(|name| v.has(name)));
    let fields = fields.map(|name| ((*name).to_owned(), v.get(name).to_owned())).collect();
    let address = format!("/copying/{}/masked/{id}/review", copy.session);
    let (desk, client, fetched) = (v.path().to_owned(), v.client.clone(), Default::default());
    copy.desk().draft =
        Some(Arc::new(Draft { id, desk, fields, original: original.clone(), made, file, size_bytes, client, fetched }));
    Ok(Reply::redirect(&address))
}

pub(super) async fn review(v: &PageRequest) -> Answer {
    let copy = streaming::viewing(v, Purpose::Copy)?;
    let draft = draft(v, &copy).await?;
    if !v.is_sent() {
        return show(v, &copy, &draft);
    }
    let is_fetched = draft.fetched().len() as u64 == draft.size_bytes.div_ceil(CHUNK_BYTES);
    if !(is_fetched && v.has("played") && v.has("watched")) {
        v.notes().back = Some(v.path().to_owned());
        return Err(v.mistake(v.t("editor-review-missing")));
    }
    let folder = v.console.workshop.scratch().map_err(|failure| v.failed(&failure))?;
    let file = folder.path().join(draft.made.file.file_name().unwrap_or_default());
    let (from, to) = (Arc::clone(&draft), file.clone());
    let named = tokio::task::spawn_blocking(move || write(&from, &File::create_new(to)?)).await;
    named.expect("copying does not panic").map_err(|error| v.failed(&Failure::file("write", &file)(error)))?;
    let id = seal(v, &copy, &draft.original, Ok(DerivedFile { file, ..draft.made.clone() })).await?;
    copy.desk().draft.take_if(|kept| kept.id == draft.id);
    v.done(&format!("/items/{id}"))
}

pub(super) async fn range(v: &PageRequest) -> Answer {
    let copy = streaming::viewing(v, Purpose::Copy)?;
    let draft = draft(v, &copy).await?;
    let (size_bytes, id) = (draft.size_bytes, draft.id.clone());
    let mut range = streaming::asked_range(v, size_bytes)?;
    range.end = range.end.min((range.start + 1).next_multiple_of(CHUNK_BYTES));
    draft.fetched().insert(range.start / CHUNK_BYTES);
    let mut bytes = vec![0; usize::try_from(range.end - range.start).expect("a chunk at most")];
    let read = tokio::task::spawn_blocking(move || draft.file.read_exact_at(&mut bytes, range.start).map(|()| bytes));
    let bytes = read.await.expect("reading does not panic");
    let bytes = bytes.map_err(|error| v.failed(&Failure::file("read", id.as_ref())(error)))?;
    let reply = Reply::raw(StatusCode::OK, &[(header::CONTENT_TYPE, "video/mp4")], bytes.into());
    Ok(streaming::ranged(v, reply, (size_bytes, &id), &range))
}

pub(super) async fn alive(v: &PageRequest) -> Answer {
    let copy = streaming::viewing(v, Purpose::Copy)?;
    draft(v, &copy).await?;
    Ok(Reply::raw(StatusCode::NO_CONTENT, &[], Body::empty()))
}

fn show(v: &PageRequest, copy: &Viewing, draft: &Draft) -> Answer {
    let address = format!("/copying/{}/masked/{}", copy.session, draft.id);
    let picture = html! { figure.lead {
        figcaption { span { (v.t("editor-masked-copy")) " · " (parts::typed(&parts::item_name(v, &draft.original))) } }
        video #footage data-source=(address) playsinline disablepictureinpicture disableremoteplayback {}
    } };
    let beside = html! { form #seal .box.stack method="post" action=(v.path()) {
        (v.key_field())
        p { (v.t("editor-review-help")) }
        @for note in &draft.made.notes { (parts::note(Tone::Amber, v.render(note))) }
        label { (v.t("editor-played-so-far")) progress #progress value="0" {} }
        button #unplayed .btn type="button" { (v.t("editor-play-the-rest")) }
        input #played type="hidden" name="played" value="";
        (Field::check("watched", v.t("editor-review-confirm")).show(v))
        .buttons {
            button #keep .btn.go disabled { (v.t("editor-keep-it")) }
            a.btn href={ (draft.desk) "?draft=" (draft.id) } { (v.t("ui-back")) }
        }
    } };
    let stage =
        Stage { address, record_seq: copy.record_seq, tiles: vec![picture], is_film: true, beside, ..Stage::default() };
    stage.show(v, Page::new(v.t("editor-check-masked-copy")).asset("played.js"))
}

/// Its maker has it for as long as the cluster lets them read its original.
async fn draft(v: &PageRequest, copy: &Viewing) -> Result<Arc<Draft>, Stop> {
    let last = copy.desk().draft.clone().filter(|last| last.id == v.get("item"));
    let draft = last.ok_or_else(|| v.mistake(v.t("editor-result-gone")))?;
    copy.check_draft().await?;
    Ok(draft)
}

/// By offsets, because a player may read the same file meanwhile.
fn write(draft: &Draft, to: &File) -> io::Result<()> {
    let mut piece = vec![0; limits::CHUNK_BYTES];
    for at in (0..draft.size_bytes).step_by(piece.len()) {
        piece.truncate(usize::try_from(draft.size_bytes - at).unwrap_or(usize::MAX));
        draft.file.read_exact_at(&mut piece, at)?;
        to.write_all_at(&piece, at)?;
    }
    Ok(())
}
