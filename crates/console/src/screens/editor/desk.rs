//! The masking desk: its page, and what its scripts ask of the original.

use axum::body::Body;
use http::{StatusCode, header};
use maud::{Markup, html};
use strongroom_client::Failure;
use strongroom_film::ffmpeg::assistant::Assistant;
use strongroom_film::ffmpeg::desk::{BOXES_PER_SECOND, LOUDNESS_PER_SECOND};
use strongroom_film::ffmpeg::viewing::ProbedFile;
use strongroom_film::ffmpeg::{KEYS_MAX, Offset, PARTS_MAX};
use strongroom_film::transcript::Transcript;
use strongroom_proto::catalog::Item;
use tokio::sync::Semaphore;

use super::{WORKS, probed, source};
use crate::form::Field;
use crate::page_request::PageRequest;
use crate::parts::{self, Tone};
use crate::reply::{self, Answer, Reply};
use crate::screens::player;
use crate::viewings::Purpose;
use crate::{assets, streaming};

/// A search for faces can last as long as its film, so it does not take a turn from the clerks who make copies.
static SEARCHES: Semaphore = Semaphore::const_new(2);

/// The original on the desk, and the work done on it so far.
pub(super) struct Laid<'a> {
    pub(super) item: &'a Item,
    pub(super) probed: &'a ProbedFile,
    /// The fields of a draft that is taken up again.
    pub(super) before: &'a [(String, String)],
    /// The transcripts of the original, and the one that was opened.
    pub(super) transcripts: &'a [Item],
    pub(super) spoken: Option<&'a Transcript>,
}

/// The fields that say what is made.
pub(super) const FIELDS: [&str; 7] = ["boxes", "muted", "start", "end", "picture", "sound", "doubts"];

pub(super) fn show(v: &PageRequest, laid: &Laid<'_>) -> Markup {
    let ProbedFile { tracks, length_s, .. } = laid.probed;
    let button = |id: &str, words: &str| html! { button.btn id=(id) type="button" { (words) } };
    let field = |field: Field, name: &str| {
        let before = laid.before.iter().filter(|(known, _)| known == name);
        before.fold(field, |field, (_, value)| field.preset(value))
    };
    let methods = [
        ("masked", v.t("editor-masked-copy")),
        ("clip", v.t("editor-clip-not-masked")),
        ("still", v.t("editor-still-frame-not-masked")),
    ];
    let doubts = laid.before.iter().find(|(name, _)| name == "doubts");
    let has_picture = tracks.picture().is_some();
    let methods = methods.into_iter().filter(|(code, _)| has_picture || *code != "still");
    let methods = methods.map(|(code, words)| (code.to_owned(), words.to_owned())).collect();
    html! {
        link rel="stylesheet" href=(assets::address("media.css"));
        script type="module" src=(assets::address("editor.js")) {}
        #desk .stack data-boxes-per-second=(BOXES_PER_SECOND) data-loudness-per-second=(LOUDNESS_PER_SECOND)
            data-unplayable=(v.t("editor-item-cannot-played"))
            data-no-wave=(v.t("editor-waveform-cut"))
            data-moved=(v.t("editor-box-moved"))
            data-other-camera=(v.t("editor-boxes-of-other-picture"))
            data-following=(v.t("editor-it-is-following"))
            data-still-following=(v.t("editor-still-following"))
            data-still-searching=(v.t("editor-faces-still-searching"))
            data-followed=(v.t("editor-followed-to-end"))
            data-halted=(v.t("editor-following-stopped"))
            data-broken-off=(v.t("editor-following-broke-off"))
            data-lost=(v.t("editor-target-lost"))
        {
            (player::track_notes(v, tracks))
            .bench {
                .stack {
                    #stage hidden[!has_picture] {
                        canvas #last width="960" height="540" {}
                        video #film data-address=(v.path()) data-converted[!laid.probed.keeps_positions()] data-picture[has_picture]
                            data-length=[length_s] data-joint=[laid.probed.joint_s()] playsinline disablepictureinpicture {}
                        #drawn {}
                        span #loading { (v.t("editor-seeking")) }
                    }
                    .buttons {
                        (button("toggle", v.t("editor-play-or-pause")))
                        (button("back", v.t("editor-frame-back")))
                        (button("forth", v.t("editor-next-frame")))
                        output #at .mono {}
                        input #place type="range" min="0" max=(length_s.unwrap_or(0.0)) step="any" value="0" aria-label=(v.t("ui-position"));
                    }
                }
                .stack {
                    b { (parts::item_link(v, laid.item)) }
                    (Field::choice("method", v.t("editor-make"), methods).preset("masked").show(v))
                    @for (name, choice, chosen) in player::track_fields(v, tracks) { (field(choice, name).preset(chosen).show(v)) }
                    p.small.dim { (v.t("editor-box-help")) }
                    @if has_picture && Assistant::FaceFinder.is_set_up() { (face_buttons(v)) }
                    .choices {
                        button.btn.go #follow type="button" hidden[!has_picture] { (v.t("editor-follow-target")) }
                        button.btn #halt type="button" hidden { (v.t("editor-stop-following")) }
                        (button("remove", v.t("editor-delete-it")))
                        button.btn #another type="button" hidden[!has_picture] { (v.t("editor-add-box")) }
                        (button("mute", v.t("editor-mute-from-here")))
                        (button("from", v.t("editor-begin-it-here")))
                        (button("to", v.t("editor-end-it-here")))
                        (button("undo", v.t("editor-undo")))
                        (button("redo", v.t("editor-redo")))
                    }
                    button.btn.go #make { (v.t("editor-make-it")) }
                    p #told role="status" {}
                    p #working role="status" hidden { (v.t("editor-making")) " " progress #done {} }
                }
            }
            #lanes role="img" aria-label=(v.t("editor-timeline")) {
                #kept .lane data-words=(v.t("editor-kept")) {}
                #doubtful .lane hidden data-words=(v.t("editor-doubtful")) {}
                #moving data-words=(v.t("editor-box")) {}
                #sound .lane hidden[tracks.sound().is_none()] { canvas #wave {} #silent {} }
                #needle {}
            }
            .buttons {
                (button("nearer", v.t("editor-zoom-in")))
                (button("further", v.t("editor-zoom-out")))
                span #sight .mono {}
                span.small.dim { (v.t("editor-keys-help")) }
            }
            (words(v, laid))
            input #doubts type="hidden" name="doubts" value=(doubts.map_or_else(|| v.get("doubts"), |(_, value)| value));
            details open[v.is_sent() && !v.has("words")] {
                summary { (v.t("editor-as-numbers")) }
                (field(Field::area("boxes", v.t("editor-boxes")), "boxes").optional().hint(v.t("editor-boxes-help")).show(v))
                (field(Field::area("muted", v.t("editor-muted-stretches")), "muted").optional().hint(v.t("editor-stretches-help")).show(v))
                (field(Field::text("start", v.t("editor-kept-from")), "start").optional().show(v))
                (field(Field::text("end", v.t("editor-kept-until")), "end").optional().show(v))
            }
        }
    }
}

fn face_buttons(v: &PageRequest) -> Markup {
    html! { #faces .choices data-boxes-max=(PARTS_MAX) data-keys-max=(KEYS_MAX)
        data-searching=(v.t("editor-faces-searching"))
        data-found=(v.t("editor-faces-found"))
        data-none=(v.t("editor-faces-none"))
        data-broken-off=(v.t("editor-faces-broke-off"))
        data-too-many=(v.t("editor-faces-too-many"))
    {
        button.btn.go #find-faces type="button" { (v.t("editor-find-faces")) }
        button.btn #cancel type="button" hidden { (v.t("editor-stop-searching")) }
        button.btn #doubt type="button" disabled { (v.t("editor-next-doubtful")) }
    } }
}

/// Each line of a transcript has a tick that mutes it.
fn words(v: &PageRequest, laid: &Laid<'_>) -> Markup {
    html! {
        input #position type="hidden" name="position" value=(v.get("position"));
        input #words type="hidden" name="words" value="";
        .buttons { @for one in laid.transcripts {
            button.btn type="button" data-words=(hex::encode(&one.item_id)) {
                (v.t("editor-mute-from-transcript")) (parts::typed(&parts::item_name(v, one)))
            }
        } }
        @if let Some(transcript) = laid.spoken { fieldset #spoken .field {
            legend { (v.t("editor-tick-lines-to-mute")) }
            @if transcript.is_draft { (parts::note(Tone::Amber, v.t("editor-draft-times-help"))) }
            @for line in &transcript.lines { label.tick {
                input type="checkbox" data-from=(line.from.seconds()) data-to=(line.to.seconds());
                span.mono { (format!("{:.8}", line.from.to_string())) } " " (parts::typed(&line.speaker)) " " (parts::typed(&line.words))
            } }
        } }
    }
}

pub(super) async fn footage(v: &PageRequest) -> Answer {
    let copy = streaming::viewing(v, Purpose::Copy)?;
    let probed = probed(v, &copy).await?;
    player::range(v, copy, v.parse("index")?, &probed).await
}

pub(super) async fn converted(v: &PageRequest) -> Answer {
    let copy = streaming::viewing(v, Purpose::Copy)?;
    player::stream(v, &source(v, &copy)?, &probed(v, &copy).await?).await
}

pub(super) async fn frames(v: &PageRequest) -> Answer {
    let copy = streaming::viewing(v, Purpose::Copy)?;
    let (probed, _turn) = (probed(v, &copy).await?, player::PICTURES.acquire().await);
    let frames = source(v, &copy)?.frames(&probed, player::position(v)?).await;
    answer(v, "application/json", frames.map(|seconds| format!("{seconds:?}").into()))
}

pub(super) async fn loudness(v: &PageRequest) -> Answer {
    let copy = streaming::viewing(v, Purpose::Copy)?;
    let (source, probed) = (source(v, &copy)?, probed(v, &copy).await?);
    let body = async {
        let turn = player::turn(&player::FILMS)?;
        Ok(player::while_open(v, copy.session, turn, source.loudness(&probed).await?))
    };
    answer(v, "application/octet-stream", Box::pin(body).await)
}

pub(super) async fn follow(v: &PageRequest) -> Answer {
    let copy = streaming::viewing(v, Purpose::Copy)?;
    let (source, probed, at) = (source(v, &copy)?, probed(v, &copy).await?, player::position(v)?);
    let sides = v.get("box").split(',').map(|side| side.parse().ok().filter(|side| (0.0..=100.0).contains(side)));
    let sides = sides.collect::<Option<Vec<f64>>>().and_then(|sides| sides.try_into().ok());
    let sides = sides.ok_or_else(|| v.mistake(v.t("editor-draw-box-first")))?;
    let body = async {
        let turn = player::turn(&WORKS)?;
        Ok(player::while_open(v, copy.session, turn, source.follow(&probed, at, sides).await?))
    };
    answer(v, "text/plain", Box::pin(body).await)
}

pub(super) async fn faces(v: &PageRequest) -> Answer {
    let copy = streaming::viewing(v, Purpose::Copy)?;
    let (source, probed, at) = (source(v, &copy)?, probed(v, &copy).await?, player::position(v)?);
    let until = v.parse::<Offset>("until")?.seconds();
    let body = async {
        let turn = player::turn(&SEARCHES)?;
        Ok(player::while_open(v, copy.session, turn, source.faces(&probed, at, until).await?))
    };
    answer(v, "text/plain", Box::pin(body).await)
}

pub(super) async fn progress(v: &PageRequest) -> Answer {
    let told = streaming::viewing(v, Purpose::Copy)?.desk().job.as_ref().map(|job| job.told()).unwrap_or_default();
    answer(v, "application/json", Ok(format!(r#"{{"done":{},"total":{}}}"#, told.done, told.total).into()))
}

/// A script shows the words of a failure as they are.
fn answer(v: &PageRequest, content_type: &str, body: Result<Body, Failure>) -> Answer {
    Ok(match body {
        Ok(body) => Reply::raw(StatusCode::OK, &[(header::CONTENT_TYPE, content_type)], body),
        Err(failure) => Reply::Raw(Box::new(reply::plain(StatusCode::CONFLICT, failure.render(v.lang)))),
    })
}
