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
    Form "/copying/{session}/edit/{index}" [CopyOutBegin] edit;
    Form "/copying/{session}/transcript/{index}" [CopyOutBegin] transcript::write;
    Page "/copying/{session}/transcript/{index}/draft" [CopyOutBegin] transcript::draft;
    Page "/copying/{session}/edit/{index}/converted" [CopyOutBegin] desk::converted;
    Page "/copying/{session}/edit/{index}/footage" [CopyOutBegin] desk::footage;
    Page "/copying/{session}/edit/{index}/frames" [CopyOutBegin] desk::frames;
    Page "/copying/{session}/edit/{index}/loudness" [CopyOutBegin] desk::loudness;
    Page "/copying/{session}/edit/{index}/follow" [CopyOutBegin] desk::follow;
    Page "/copying/{session}/edit/{index}/faces" [CopyOutBegin] desk::faces;
    Page "/copying/{session}/edit/{index}/progress" [CopyOutBegin] desk::progress;
    Page "/copying/{session}/masked/{item}" [CopyOutBegin] review::range;
    Form "/copying/{session}/masked/{item}/review" [CopyOutBegin] review::review;
    Put "/copying/{session}/masked/{item}/alive" [CopyOutBegin] review::alive;
}

/// Each takes the processors, and room for an original and its copy.
static WORKS: Semaphore = Semaphore::const_new(2);

async fn edit(v: &PageRequest) -> Answer {
    let copy = streaming::viewing(v, Purpose::Copy)?;
    let source = source(v, &copy)?;
    let item = v.ask(ShowItemRequest { item_id: source.granted.item_id.clone() }).await?.item.unwrap_or_default();
    let (mut probed, title) = (probed(v, &copy).await?, v.t("ui-cut-and-mask"));
    let upload = parts::link(v, &super::copy::upload_address(&copy, &item.item_id), v.t("editor-upload-instead"));
    if probed.is_still {
        return Page::new(title).show(html! { .box { p { (v.t("editor-film-and-sound-only")) } (upload) } });
    }
    if probed.length_s.is_none() {
        let (_turn, folder) = bench(v)?;
        Box::pin(fetch(v, &copy, (&item, &mut probed), &folder)).await?;
    }
    v.describe(std::slice::from_ref(&item)).await;
    let mut transcripts = v.items(&item.derived_item_ids).await;
    transcripts.retain(|one| one.derivation_method == Method::Transcript.name() && one.withdrawn_record_seq == 0);
    let opened = match transcripts.iter().find(|one| hex::encode(&one.item_id) == v.get("words")) {
        Some(one) if v.is_sent() => Box::pin(transcript::load(v, &copy, one)).await.map(Some),
        Some(_) | None => Ok(None),
    };
    let spoken = opened.as_ref().ok().cloned().flatten();
    let before =
        copy.desk().draft.as_ref().filter(|draft| draft.id == v.get("draft")).map(|draft| draft.fields.clone());
    let form = |probed: &ProbedFile| {
        let (before, spoken) = (before.as_deref().unwrap_or_default(), spoken.as_ref());
        let desk = desk::show(v, &desk::Laid { item: &item, probed, before, transcripts: &transcripts, spoken });
        Form::new(title, format!("/copying/{}", copy.session)).about(desk).about(&upload).button(v.t("editor-make-it"))
    };
    if spoken.is_some() {
        return Ok(form(&probed).reply(v));
    }
    form(&probed).filled(v)?;
    opened?;

    let mask = Mask {
        boxes: lines(v, "boxes")?,
        muted: lines(v, "muted")?,
        start: v.optional("start")?,
        end: v.optional("end")?,
    };
    let work = match v.get("method") {
        "masked" | "" => DerivationKind::Masked(&mask),
        _ if !mask.boxes.is_empty() || !mask.muted.is_empty() => {
            return Err(v.mistake(v.t("editor-clip-hides-nothing")));
        }
        "clip" => {
            let whole = format!("{:.3}", probed.length_s.unwrap_or_default() - 0.001).parse().unwrap_or_default();
            DerivationKind::Clip(mask.start.unwrap_or_default(), mask.end.unwrap_or(whole))
        }
        _ => DerivationKind::Still(v.parse(if v.has("position") { "position" } else { "start" })?),
    };
    let (_turn, folder) = bench(v)?;
    let (film, unshown) = Box::pin(fetch(v, &copy, (&item, &mut probed), &folder)).await?;
    if let Some(unshown) = unshown.filter(|_| matches!(work, DerivationKind::Masked(_))) {
        form(&probed).filled(v)?;
        return Err(v.mistake(unshown));
    }
    let job = copy.desk().job.clone().unwrap_or_else(|| Job::new(v.lang));
    let made = Box::pin(async {
        film.check(work)?;
        film.make(&job, work, folder.path()).await
    });
    let made = made.await.map_err(|failure| v.failed(&failure))?;
    if matches!(work, DerivationKind::Masked(_)) {
        return review::begin(v, &copy, &item, made);
    }
    let notes = made.notes.clone();
    let sealed = format!("/items/{}", seal(v, &copy, &item, Ok(made)).await?);
    if notes.is_empty() {
        return v.done(&sealed);
    }
    Page::new(v.t("editor-it-is-kept")).show(html! { .box.stack {
        @for note in &notes { (parts::note(parts::Tone::Amber, v.render(note))) }
        .buttons { a.btn.go href=(sealed) { (v.t("editor-open-new-item")) } }
    } })
}

/// Fetches the original and measures it. Says too what it has that the desk has not shown, if anything.
async fn fetch<'a>(
    v: &PageRequest,
    copy: &Viewing,
    (item, probed): (&'a Item, &mut ProbedFile),
    folder: &Scratch,
) -> Result<(Film<'a>, Option<String>), Stop> {
    let (job, failed) = (Job::new(v.lang), |failure| v.failed(&failure));
    copy.desk().job = Some(job.clone());
    let film = source(v, copy)?.fetch(&job, (item, probed.tracks.chosen()), folder.path()).await.map_err(failed)?;
    let (last_s, index) = (film.last_second().await.map_err(failed)?, v.parse("index")?);
    copy.desk().probed.entry(index).and_modify(|known| _ = known.lengthen(last_s));
    // The desk's search for late tracks may have broken off.
    let found = film.probed();
    if found.tracks.chosen() != probed.tracks.chosen() {
        *probed = found;
        probed.lengthen(last_s);
        copy.desk().probed.insert(index, probed.clone());
        return Ok((film, Some(v.t("editor-further-track").to_owned())));
    }
    Ok((film, probed.lengthen(last_s).then(|| v.t("editor-longer-than-header").to_owned())))
}

/// The item that the path names, with the tracks that are asked for.
async fn probed(v: &PageRequest, copy: &Viewing) -> Result<ProbedFile, Stop> {
    let (source, index) = (source(v, copy)?, v.parse("index")?);
    let known = copy.desk().probed.get(&index).cloned();
    let probed = match known {
        Some(probed) => probed,
        // What is made holds every track that plays, so its maker must be shown them all.
        None => Box::pin(source.probe(SearchDepth::WholeFile)).await.map_err(|failure| v.failed(&failure))?,
    };
    player::chosen(v, copy.desk().probed.entry(index).or_insert(probed))
}

fn bench(v: &PageRequest) -> Result<(SemaphorePermit<'static>, Scratch), Stop> {
    let turn = player::turn(&WORKS).map_err(|failure| v.failed(&failure))?;
    Ok((turn, scratch(v)?))
}

fn scratch(v: &PageRequest) -> Result<Scratch, Stop> {
    v.console.workshop.scratch().map_err(|failure| v.failed(&failure))
}

async fn seal(
    v: &PageRequest,
    copy: &Viewing,
    original: &Item,
    made: Result<DerivedFile, Failure>,
) -> Result<ItemId, Stop> {
    let (made, request) =
        (made.map_err(|failure| v.failed(&failure))?, copy.request.parse().expect("the cluster has named it"));
    let sealed = Box::pin(made.seal(&v.client, original, request, &*v.console.verify_receipt)).await;
    let sealed = sealed.map_err(|failure| v.failed(&failure))?;
    copy.desk().worked_on.extend(copy.items.iter().position(|one| one.item_id == original.item_id));
    Ok(sealed)
}

fn source<'a>(v: &'a PageRequest, copy: &'a Viewing) -> Result<SessionItem<'a>, Stop> {
    let index: usize = v.parse("index")?;
    let granted = copy.items.get(index).ok_or_else(|| Refusal::not_found(msg!("the-item", item = index)))?;
    Ok(SessionItem { client: &v.client, session: copy.session, granted })
}

fn lines<T: std::str::FromStr<Err = MessageError>>(v: &PageRequest, field: &str) -> Result<Vec<T>, Stop> {
    let lines = v.get(field).lines().filter(|line| !line.trim().is_empty());
    lines.map(|line| line.parse().map_err(|error: MessageError| Refusal::invalid(error.0).into())).collect()
}
