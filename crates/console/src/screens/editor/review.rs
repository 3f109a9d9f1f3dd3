//! A masked copy is a draft until its maker has watched it. The draft is a file without a name, which goes with the session.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt as _;
use std::sync::Arc;

use http::{StatusCode, header};
use maud::html;
use strongroom_client::Failure;
use strongroom_film::ffmpeg::Made;
use strongroom_proto::catalog::Item;
use strongroom_proto::convert;
use strongroom_types::{ItemId, limits};

use super::{desk, seal};
use crate::form::{Field, Form};
use crate::parts::{self, Tone};
use crate::reply::{Answer, Reply, Stop};
use crate::viewings::{Draft, Purpose, Viewing};
use crate::visit::Visit;
use crate::{assets, guard, streaming};

/// Keeps what was made, in place of the draft before it, and goes to its page.
pub(super) fn begin(v: &Visit, copy: &Viewing, original: &Item, made: Made) -> Answer {
    let opened = File::open(&made.file).and_then(|file| Ok((file.metadata()?.len(), file)));
    let (size_bytes, file) = opened.map_err(|error| v.failed(&Failure::file("read", &made.file)(error)))?;
    let (id, fields) = (guard::random(), desk::FIELDS.iter().filter(|name| v.has(name)));
    let fields = fields.map(|name| ((*name).to_owned(), v.get(name).to_owned())).collect();
    let address = format!("/copying/{}/masked/{id}/review", copy.session);
    let desk = v.path().to_owned();
    copy.desk().draft = Some(Arc::new(Draft { id, desk, fields, original: original.clone(), made, file, size_bytes }));
    Ok(Reply::redirect(&address))
}

pub(super) async fn review(v: &Visit) -> Answer {
    let copy = streaming::viewing(v, Purpose::Copy)?;
    let draft = draft(v, &copy).await?;
    let back = format!("{}?draft={}", draft.desk, draft.id);
    Form::new(v.t("editor-check-masked-copy"), &back)
        .about(html! {
            link rel="stylesheet" href=(assets::address("media.css"));
            p { (v.t("editor-review-help")) }
            video #result src={ "/copying/" (copy.session) "/masked/" (draft.id) } controls playsinline {}
            @for note in &draft.made.notes { (parts::note(Tone::Amber, v.render(note))) }
        })
        .field(Field::check("watched", v.t("editor-review-confirm")))
        .button(v.t("editor-keep-it"))
        .filled(v)?;
    if !v.has("watched") {
        return Err(v.mistake(v.t("editor-review-missing")));
    }
    let folder = v.console.workshop.scratch().map_err(|failure| v.failed(&failure))?;
    let file = folder.path().join(draft.made.file.file_name().unwrap_or_default());
    let (from, to) = (Arc::clone(&draft), file.clone());
    let named = tokio::task::spawn_blocking(move || write(&from, &File::create_new(to)?)).await;
    named.expect("copying does not panic").map_err(|error| v.failed(&Failure::file("write", &file)(error)))?;
    let id = seal(v, &copy, &draft.original, Ok(Made { file, ..draft.made.clone() })).await?;
    copy.desk().draft.take_if(|kept| kept.id == draft.id);
    v.done(&format!("/items/{id}"))
}

pub(super) async fn range(v: &Visit) -> Answer {
    let copy = streaming::viewing(v, Purpose::Copy)?;
    let draft = draft(v, &copy).await?;
    let (size_bytes, id) = (draft.size_bytes, draft.id.clone());
    let mut range = streaming::asked_range(v, size_bytes)?;
    let mut bytes = vec![0; usize::try_from(range.end - range.start).unwrap_or(usize::MAX).min(limits::CHUNK_BYTES)];
    range.end = range.start + bytes.len() as u64;
    let read = tokio::task::spawn_blocking(move || draft.file.read_exact_at(&mut bytes, range.start).map(|()| bytes));
    let bytes = read.await.expect("reading does not panic");
    let bytes = bytes.map_err(|error| v.failed(&Failure::file("read", id.as_ref())(error)))?;
    let reply = Reply::raw(StatusCode::OK, &[(header::CONTENT_TYPE, "video/mp4")], bytes.into());
    Ok(streaming::ranged(v, reply, (size_bytes, &id), &range))
}

/// Its maker has it for as long as the cluster lets them read its original.
async fn draft(v: &Visit, copy: &Viewing) -> Result<Arc<Draft>, Stop> {
    let last = copy.desk().draft.clone().filter(|last| last.id == v.get("item"));
    let draft = last.ok_or_else(|| v.mistake(v.t("editor-result-gone")))?;
    let original: ItemId = convert::fixed("item_id", &draft.original.item_id)?;
    if let Err(error) = v.client.read(copy.session, original, 0..1).next().await {
        copy.desk().draft.take_if(|_| error.refusal().is_some() && !error.is_outage());
        return Err(error.into());
    }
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
