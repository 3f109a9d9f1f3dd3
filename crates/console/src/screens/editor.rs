//! 剪辑与遮挡: whoever is handing out an original makes a clip, a still or a masked copy of it, under the same session.

mod transcript;

use std::os::unix::fs::FileExt as _;

use http::{StatusCode, header};
use maud::{Markup, html};
use strongroom_client::Failure;
use strongroom_client::ffmpeg::viewing::Source;
use strongroom_client::ffmpeg::{Made, Mask, Work};
use strongroom_proto::catalog::{Item, ShowItemRequest};
use strongroom_proto::convert;
use strongroom_types::message::MessageError;
use strongroom_types::{ItemId, Refusal, limits, msg};
use tokio::sync::{Semaphore, SemaphorePermit};

use super::player;
use crate::form::{Field, Form};
use crate::handler::routes;
use crate::reply::{Answer, Page, Reply, Stop};
use crate::viewings::{Masked, Purpose, Viewing};
use crate::visit::Visit;
use crate::workshop::Scratch;
use crate::{assets, parts, streaming};

routes! {
    Form "/copying/{session}/edit/{index}" [CopyOutBegin] edit;
    Form "/copying/{session}/transcript/{index}" [CopyOutBegin] transcript::write;
    Page "/copying/{session}/edit/{index}/converted" [CopyOutBegin] converted;
    Page "/copying/{session}/masked/{item}" [CopyOutBegin] masked;
}

/// Each takes the processors, and room for an original and its copy.
static WORKS: Semaphore = Semaphore::const_new(2);

async fn edit(v: &Visit) -> Answer {
    let copy = streaming::viewing(v, Purpose::Copy)?;
    let source = source(v, &copy)?;
    let item = v.ask(ShowItemRequest { item_id: source.granted.item_id.clone() }).await?.item.unwrap_or_default();
    let probed = source.probe().await.map_err(|failure| v.failed(&failure))?;
    let upload = parts::link(
        v,
        &super::copy::upload_address(&copy, &item.item_id),
        v.t("已用其他软件处理？作为派生资料上传。", "Made with another program? Upload it as a derived item."),
    );
    if probed.is_still {
        let words = v.t(
            "这里只处理录像和录音；照片请用其他软件遮挡。",
            "This is for film and sound. Mask a photo with another program.",
        );
        return Page::new(v.t("剪辑与遮挡", "Cut and mask")).show(html! { .box { p { (words) } (upload) } });
    }
    let methods = [
        ("masked", v.t("遮挡处理件", "Masked copy")),
        ("clip", v.t("片段（不遮挡）", "Clip, not masked")),
        ("still", v.t("截图（不遮挡）", "Still, not masked")),
    ];
    let methods = methods.map(|(code, words)| (code.to_owned(), words.to_owned())).into();
    Form::new(v.t("剪辑与遮挡", "Cut and mask"), format!("/copying/{}", copy.session))
        .about(stage(v, probed.length_s))
        .about(upload)
        .field(Field::choice("method", v.t("制作", "Make"), methods).preset("masked"))
        .field(Field::area("boxes", v.t("遮挡框", "Boxes")).optional().hint(v.t(
            "每行一个框，从第一个关键帧遮挡到最后一个。关键帧写作 秒@左,上,宽,高（百分比）。",
            "One in each line, from its first key frame to its last. A key frame is SECOND@LEFT,TOP,WIDTH,HEIGHT in percent.",
        )))
        .field(Field::area("muted", v.t("消音时段", "Muted stretches")).optional().hint(v.t("每行一段，如 2-4.5", "One in each line, such as 2-4.5")))
        .field(Field::text("start", v.t("片段开始，或截图位置", "Start of the clip, or position of the still")).optional())
        .field(Field::text("end", v.t("片段结束", "End of the clip")).optional())
        .button(v.t("制作并入库", "Make it and keep it"))
        .filled(v)?;
    let mask = Mask { boxes: lines(v, "boxes")?, muted: lines(v, "muted")? };
    let work = match v.get("method") {
        "masked" if v.has("start") || v.has("end") => {
            return Err(v.mistake(v.t(
                "遮挡处理件总是全长，框外的时段不会剪去：请清空开始和结束，并让遮挡框覆盖全部需要遮挡的时段",
                "A masked copy always has the whole length: empty the start and the end, and let the boxes cover all that must be hidden",
            )));
        }
        "masked" => Work::Masked(&mask),
        _ if !mask.boxes.is_empty() || !mask.muted.is_empty() => {
            return Err(v.mistake(v.t(
                "片段和截图不作遮挡：请改选遮挡处理件，或清空遮挡框和消音时段",
                "A clip or a still hides nothing: choose a masked copy, or empty the boxes and stretches",
            )));
        }
        "clip" => Work::Clip(v.parse("start")?, v.parse("end")?),
        _ => Work::Still(v.parse("start")?),
    };
    let (_turn, folder) = bench(v)?;
    let made = Box::pin(source.derive(work, &item, folder.path())).await;
    let notes = made.as_ref().map(|made| made.notes.clone()).unwrap_or_default();
    let to_watch = made.as_ref().ok().filter(|_| matches!(work, Work::Masked(_))).map(|made| made.file.clone());
    let id = seal(v, &copy, &item, made).await?;
    let sealed = format!("/items/{id}");
    if let Some(path) = &to_watch {
        let opened = std::fs::File::open(path).and_then(|file| Ok((file.metadata()?.len(), file.into())));
        let (size_bytes, file) = opened.map_err(|error| v.failed(&Failure::file("read", path)(error)))?;
        *copy.masked() =
            Some(Masked { item: id, original: convert::fixed("item_id", &item.item_id)?, file, size_bytes });
    } else if notes.is_empty() {
        return v.done(&sealed);
    }
    Page::new(v.t("已入库", "It is kept")).asset("media.css").show(html! { .box.stack {
        @if to_watch.is_some() {
            p { (v.t(
                "请现在从头到尾看一遍。如有遗漏，请重新制作，不要使用这一份。",
                "Watch it through now. If it shows what it should hide, make another, and do not use this one.",
            )) }
            video #film src={ "/copying/" (copy.session) "/masked/" (id) } controls playsinline {}
        }
        @for note in &notes { (parts::note(parts::Tone::Amber, v.say(note))) }
        .buttons { a.btn.go href=(sealed) { (v.t("打开派生资料", "Open the new item")) } }
    } })
}

/// A range of the masked copy that was made last. Its maker sees it for as long as the cluster lets them read its original.
async fn masked(v: &Visit) -> Answer {
    let (copy, id) = (streaming::viewing(v, Purpose::Copy)?, v.parse::<ItemId>("item")?);
    let last = copy.masked().clone().filter(|last| last.item == id);
    let Masked { original, file, size_bytes, .. } =
        last.ok_or_else(|| Refusal::not_found(msg!("the-item", item = id)))?;
    v.client.read(copy.session, original, 0..1).next().await?;
    let mut range = streaming::asked_range(v, size_bytes)?;
    let mut bytes = vec![0; usize::try_from(range.end - range.start).unwrap_or(usize::MAX).min(limits::CHUNK_BYTES)];
    range.end = range.start + bytes.len() as u64;
    let read = tokio::task::spawn_blocking(move || file.read_exact_at(&mut bytes, range.start).map(|()| bytes));
    let bytes = read
        .await
        .expect("reading does not panic")
        .map_err(|error| v.failed(&Failure::file("read", id.to_string().as_ref())(error)))?;
    let reply = Reply::raw(StatusCode::OK, &[(header::CONTENT_TYPE, "video/mp4")], bytes.into());
    Ok(streaming::ranged(v, reply, (size_bytes, &id.to_string()), &range))
}

fn bench(v: &Visit) -> Result<(SemaphorePermit<'static>, Scratch), Stop> {
    let turn = WORKS.try_acquire().map_err(|_| v.failed(&Failure::failed(msg!("console-busy-converting"))))?;
    Ok((turn, v.console.workshop.scratch().map_err(|failure| v.failed(&failure))?))
}

async fn seal(v: &Visit, copy: &Viewing, original: &Item, made: Result<Made, Failure>) -> Result<ItemId, Stop> {
    let (made, request) =
        (made.map_err(|failure| v.failed(&failure))?, copy.request.parse().expect("the cluster has named it"));
    Box::pin(made.seal(&v.client, original, request, &*v.console.verify_receipt))
        .await
        .map_err(|failure| v.failed(&failure))
}

/// The player on which boxes are drawn and previewed. `editor.js` writes them into the fields.
fn stage(v: &Visit, length_s: Option<f64>) -> Markup {
    let button = |id: &str, words: &str| html! { button.btn id=(id) type="button" { (words) } };
    html! {
        link rel="stylesheet" href=(assets::address("media.css"));
        script type="module" src=(assets::address("editor.js")) {}
        p { (v.t(
            "在画面上拖出一个框；换一个位置再拖一次，框就在两处之间移动。播放即可预览；制作完成后，下一页播放成品。",
            "Drag a box on the picture. Drag again at another position, and the box moves between the two. Play to preview; the next page plays the result.",
        )) }
        #stage { video #film data-address=(v.path()) data-converted data-length=[length_s] playsinline {} #drawn {} }
        input #place type="range" min="0" max=(length_s.unwrap_or(0.0)) step="any" value="0" aria-label=(v.t("播放位置", "Position"));
        .buttons {
            (button("toggle", v.t("播放／暂停", "Play or pause")))
            output #at { "0.00" }
            (button("another", v.t("另起一个框", "Another box")))
            (button("from", v.t("从这里开始", "From here")))
            (button("to", v.t("到这里结束（消音或片段）", "To here (mute, or clip)")))
        }
        #unplayable role="alert" hidden { (parts::note(parts::Tone::Amber, v.t("无法播放这件资料。", "This item cannot be played."))) }
        p #working role="status" hidden { (v.t("正在制作，请不要关闭本页。", "It is being made. Keep this page open.")) " " progress {} }
    }
}

async fn converted(v: &Visit) -> Answer {
    let copy = streaming::viewing(v, Purpose::Copy)?;
    player::stream(v, &source(v, &copy)?, None).await
}

fn source<'a>(v: &'a Visit, copy: &'a Viewing) -> Result<Source<'a>, Stop> {
    let index: usize = v.parse("index")?;
    let granted = copy.items.get(index).ok_or_else(|| Refusal::not_found(msg!("the-item", item = index)))?;
    Ok(Source { client: &v.client, session: copy.session, granted })
}

fn lines<T: std::str::FromStr<Err = MessageError>>(v: &Visit, field: &str) -> Result<Vec<T>, Stop> {
    let lines = v.get(field).lines().filter(|line| !line.trim().is_empty());
    lines.map(|line| line.parse().map_err(|error: MessageError| Refusal::invalid(error.0).into())).collect()
}
