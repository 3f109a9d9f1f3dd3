//! The masking desk: its page, and what its scripts ask of the original.

use axum::body::Body;
use http::{StatusCode, header};
use maud::{Markup, html};
use strongroom_client::Failure;
use strongroom_film::ffmpeg::desk::{BOXES_PER_SECOND, LOUDNESS_PER_SECOND};
use strongroom_film::ffmpeg::viewing::Probed;
use strongroom_film::transcript::Transcript;
use strongroom_proto::catalog::Item;

use super::{WORKS, probed, source};
use crate::form::Field;
use crate::parts::{self, Tone};
use crate::reply::{self, Answer, Reply};
use crate::screens::player;
use crate::viewings::Purpose;
use crate::visit::Visit;
use crate::{assets, streaming};

/// The original on the desk, and the work done on it so far.
pub(super) struct Laid<'a> {
    pub(super) item: &'a Item,
    pub(super) probed: &'a Probed,
    /// The fields of a draft that is taken up again.
    pub(super) before: &'a [(String, String)],
    /// The transcripts of the original, and the one that was opened.
    pub(super) transcripts: &'a [Item],
    pub(super) spoken: Option<&'a Transcript>,
}

/// The fields that say what is made.
pub(super) const FIELDS: [&str; 6] = ["boxes", "muted", "start", "end", "picture", "sound"];

pub(super) fn show(v: &Visit, laid: &Laid<'_>) -> Markup {
    let Probed { tracks, length_s, .. } = laid.probed;
    let button = |id: &str, words: &str| html! { button.btn id=(id) type="button" { (words) } };
    let field = |field: Field, name: &str| {
        let before = laid.before.iter().filter(|(known, _)| known == name);
        before.fold(field, |field, (_, value)| field.preset(value))
    };
    let methods = [
        ("masked", v.t("遮挡处理件", "Masked copy")),
        ("clip", v.t("片段（不遮挡）", "Clip, not masked")),
        ("still", v.t("当前画面的截图（不遮挡）", "Still of this frame, not masked")),
    ];
    let has_picture = tracks.picture().is_some();
    let methods = methods.into_iter().filter(|(code, _)| has_picture || *code != "still");
    let methods = methods.map(|(code, words)| (code.to_owned(), words.to_owned())).collect();
    html! {
        link rel="stylesheet" href=(assets::address("media.css"));
        script type="module" src=(assets::address("editor.js")) {}
        #desk .stack data-boxes-per-second=(BOXES_PER_SECOND) data-loudness-per-second=(LOUDNESS_PER_SECOND)
            data-unplayable=(v.t("无法播放这件资料。", "This item cannot be played."))
            data-no-wave=(v.t("声音的波形未能读完。", "The waveform could not be read to its end."))
            data-moved=(v.t("只改了这一处，此后仍沿原来的路线。要从这里重新跟踪，请按“跟踪目标”。", "It is moved here, and then goes back to its path. Let it follow again from here."))
            data-other-camera=(v.t("遮挡框是在另一路画面上画的，请逐个检查。", "The boxes were drawn on another picture, so check each."))
            data-following=(v.t("正在跟踪……", "It is following…"))
            data-still-following=(v.t("还在跟踪：请等它结束，或按“停止跟踪”。", "It is still following: wait for it, or stop it."))
            data-followed=(v.t("已跟踪到结尾，遮挡框止于 {}。请播放一遍，看框是否始终盖住目标。", "It has followed to the end of what is kept, at {}. Play it, and see that the box stays on the target."))
            data-halted=(v.t("已停止跟踪，遮挡框止于 {}。", "It was stopped, and the box ends at {}."))
            data-broken-off=(v.t("跟踪中断，遮挡框止于 {}。请再按“跟踪目标”。", "It broke off, and the box ends at {}. Let it follow again."))
            data-lost=(v.t("目标在 {} 处跟丢，此后没有遮挡。如目标仍在画面中或再次出现，请在那里再画一个框。", "The target was lost at {}, and nothing hides it from there. Where it is still in the picture, or comes back, draw another box."))
        {
            (player::track_notes(v, tracks))
            .bench {
                .stack {
                    #stage hidden[!has_picture] {
                        canvas #last width="960" height="540" {}
                        video #film data-address=(v.path()) data-converted[!laid.probed.keeps_positions()] data-picture[has_picture]
                            data-length=[length_s] playsinline disablepictureinpicture {}
                        #drawn {}
                        span #loading { (v.t("正在定位……", "Seeking…")) }
                    }
                    .buttons {
                        (button("toggle", v.t("播放／暂停", "Play or pause")))
                        (button("back", v.t("上一帧", "Frame back")))
                        (button("forth", v.t("下一帧", "Next frame")))
                        output #at .mono {}
                        input #place type="range" min="0" max=(length_s.unwrap_or(0.0)) step="any" value="0" aria-label=(v.t("播放位置", "Position"));
                    }
                }
                .stack {
                    b { (parts::item(v, laid.item)) }
                    (Field::choice("method", v.t("制作", "Make"), methods).preset("masked").show(v))
                    @for (name, choice, chosen) in player::track_fields(v, tracks) { (field(choice, name).preset(chosen).show(v)) }
                    p.small.dim { (v.t(
                        "在画面上拖出一个框，再按“跟踪目标”。也可在别的位置拖动它，框就在两处之间移动。在波形上拖动即可消音。",
                        "Drag a box on the picture, and let it follow. Or move it at another position, and it glides between the two. Drag on the waveform to mute.",
                    )) }
                    .choices {
                        button.btn.go #follow type="button" hidden[!has_picture] { (v.t("跟踪目标", "Follow the target")) }
                        button.btn #halt type="button" hidden { (v.t("停止跟踪", "Stop following")) }
                        (button("remove", v.t("删除所选", "Delete it")))
                        button.btn #another type="button" hidden[!has_picture] { (v.t("添加遮挡框", "Add a box")) }
                        (button("mute", v.t("从这里消音", "Mute from here")))
                        (button("from", v.t("从这里开始", "Begin it here")))
                        (button("to", v.t("到这里结束", "End it here")))
                        (button("undo", v.t("撤销", "Undo")))
                        (button("redo", v.t("重做", "Redo")))
                    }
                    button.btn.go #make { (v.t("制作", "Make it")) }
                    p #told role="status" {}
                    p #working role="status" hidden { (v.t("正在制作，请不要关闭本页。", "It is being made. Keep this page open.")) " " progress #done {} }
                }
            }
            #lanes role="img" aria-label=(v.t("时间轴：保留的范围、遮挡框和消音时段", "Timeline: the part that is kept, boxes and muted stretches")) {
                #kept .lane data-words=(v.t("保留的范围", "Kept")) {}
                #moving data-words=(v.t("遮挡框", "Box")) {}
                #sound .lane hidden[tracks.sound().is_none()] { canvas #wave {} #silent {} }
                #needle {}
            }
            .buttons {
                (button("nearer", v.t("放大时间轴", "Zoom in")))
                (button("further", v.t("缩小", "Zoom out")))
                span #sight .mono {}
                span.small.dim { (v.t(
                    "拖动横条的两端可改起止。空格：播放　← →：一帧　Ctrl+Z：撤销　Delete：删除",
                    "Drag the ends of a bar. Space: play · ← →: a frame · Ctrl+Z: undo · Delete",
                )) }
            }
            (words(v, laid))
            details open[v.is_sent() && !v.has("words")] {
                summary { (v.t("用数字填写", "As numbers")) }
                (field(Field::area("boxes", v.t("遮挡框", "Boxes")), "boxes").optional().hint(v.t(
                    "每行一个框，从第一个关键帧遮挡到最后一个。关键帧写作 秒@左,上,宽,高（百分比）。",
                    "One in each line, from its first key frame to its last. A key frame is SECOND@LEFT,TOP,WIDTH,HEIGHT in percent.",
                )).show(v))
                (field(Field::area("muted", v.t("消音时段", "Muted stretches")), "muted").optional().hint(v.t("每行一段，如 2-4.5", "One in each line, such as 2-4.5")).show(v))
                (field(Field::text("start", v.t("保留的范围：开始", "Kept from")), "start").optional().show(v))
                (field(Field::text("end", v.t("保留的范围：结束", "Kept until")), "end").optional().show(v))
            }
        }
    }
}

/// Each line of a transcript has a tick that mutes it.
fn words(v: &Visit, laid: &Laid<'_>) -> Markup {
    html! {
        input #position type="hidden" name="position" value=(v.get("position"));
        input #words type="hidden" name="words" value="";
        .buttons { @for one in laid.transcripts {
            button.btn type="button" data-words=(hex::encode(&one.item_id)) {
                (v.t("按文字记录消音：", "Mute from the transcript ")) (parts::typed(&parts::item_name(one)))
            }
        } }
        @if let Some(transcript) = laid.spoken { fieldset #spoken .field {
            legend { (v.t("勾选要消音的句子", "Tick the lines to mute")) }
            @if transcript.is_draft { (parts::note(Tone::Amber, v.t("机器识别的时间可能不准，请听一遍。", "A machine's times may be off, so listen to it."))) }
            @for line in &transcript.lines { label.tick {
                input type="checkbox" data-from=(line.from.seconds()) data-to=(line.to.seconds());
                span.mono { (format!("{:.8}", line.from.to_string())) } " " (parts::typed(&line.speaker)) " " (parts::typed(&line.words))
            } }
        } }
    }
}

pub(super) async fn footage(v: &Visit) -> Answer {
    let copy = streaming::viewing(v, Purpose::Copy)?;
    let probed = probed(v, &copy).await?;
    player::range(v, copy, v.parse("index")?, &probed).await
}

pub(super) async fn converted(v: &Visit) -> Answer {
    let copy = streaming::viewing(v, Purpose::Copy)?;
    player::stream(v, &source(v, &copy)?, &probed(v, &copy).await?).await
}

pub(super) async fn frames(v: &Visit) -> Answer {
    let copy = streaming::viewing(v, Purpose::Copy)?;
    let (probed, _turn) = (probed(v, &copy).await?, player::PICTURES.acquire().await);
    let frames = source(v, &copy)?.frames(&probed, player::position(v)?).await;
    answer(v, "application/json", frames.map(|seconds| format!("{seconds:?}").into()))
}

pub(super) async fn loudness(v: &Visit) -> Answer {
    let copy = streaming::viewing(v, Purpose::Copy)?;
    let (source, probed) = (source(v, &copy)?, probed(v, &copy).await?);
    let body = async {
        let turn = player::turn(&player::FILMS)?;
        Ok(player::while_open(v, copy.session, turn, source.loudness(&probed).await?))
    };
    answer(v, "application/octet-stream", Box::pin(body).await)
}

pub(super) async fn follow(v: &Visit) -> Answer {
    let copy = streaming::viewing(v, Purpose::Copy)?;
    let (source, probed, at) = (source(v, &copy)?, probed(v, &copy).await?, player::position(v)?);
    let sides = v.get("box").split(',').map(|side| side.parse().ok().filter(|side| (0.0..=100.0).contains(side)));
    let sides = sides.collect::<Option<Vec<f64>>>().and_then(|sides| sides.try_into().ok());
    let sides = sides.ok_or_else(|| v.mistake(v.t("请先画一个遮挡框", "Draw a box first")))?;
    let body = async {
        let turn = player::turn(&WORKS)?;
        Ok(player::while_open(v, copy.session, turn, source.follow(&probed, at, sides).await?))
    };
    answer(v, "text/plain", Box::pin(body).await)
}

pub(super) async fn progress(v: &Visit) -> Answer {
    let told = streaming::viewing(v, Purpose::Copy)?.desk().job.as_ref().map(|job| job.told()).unwrap_or_default();
    answer(v, "application/json", Ok(format!(r#"{{"done":{},"total":{}}}"#, told.done, told.total).into()))
}

/// A script shows the words of a failure as they are.
fn answer(v: &Visit, content_type: &str, body: Result<Body, Failure>) -> Answer {
    Ok(match body {
        Ok(body) => Reply::raw(StatusCode::OK, &[(header::CONTENT_TYPE, content_type)], body),
        Err(failure) => Reply::Raw(Box::new(reply::plain(StatusCode::CONFLICT, failure.render(v.lang)))),
    })
}
