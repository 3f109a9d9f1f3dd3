//! The masking desk: its page, and what its scripts ask of the original.

use axum::body::Body;
use http::{StatusCode, header};
use maud::{Html, html};
use strongroom_client::Failure;
use strongroom_film::ffmpeg::assistant::Assistant;
use strongroom_film::ffmpeg::desk::{BOXES_PER_SECOND, LOUDNESS_PER_SECOND};
use strongroom_film::ffmpeg::viewing::ProbedFile;
use strongroom_film::ffmpeg::{KEYS_MAX, Offset, PARTS_MAX};
use strongroom_film::transcript::Transcript;
use strongroom_proto::catalog::Item;
use tokio::sync::Semaphore;

use super::{WORKS, probe_item, session_item_in_path};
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

pub(super) fn desk_html(v: &PageRequest, laid: &Laid<'_>) -> Html {
    let ProbedFile { tracks, length_s, .. } = laid.probed;
    let button = |id: &str, words: &str| html! { button.btn id=(id) type="button" { (words) } };
    let field = |field: Field, name: &str| {
        let before = laid.before.iter().filter(|(known, _)| known == name);
        before.fold(field, |field, (_, value)| field.with_initial_value(value))
    };
    let methods = [
        ("masked", v.translate("editor-masked-copy")),
        ("clip", v.translate("editor-clip-not-masked")),
        ("still", v.translate("editor-still-frame-not-masked")),
    ];
    let doubts = laid.before.iter().find(|(name, _)| name == "doubts");
    let has_picture = tracks.chosen_picture().is_some();
    let methods = methods.into_iter().filter(|(code, _)| has_picture || *code != "still");
    let methods = methods.map(|(code, words)| (code.to_owned(), words.to_owned())).collect();
    html! {
        link rel="stylesheet" href=(assets::asset_address("media.css"));
        script type="module" src=(assets::asset_address("editor.js")) {}
        #desk .stack data-boxes-per-second=(BOXES_PER_SECOND) data-loudness-per-second=(LOUDNESS_PER_SECOND)
            data-unplayable=(v.translate("editor-item-cannot-played"))
            data-no-wave=(v.translate("editor-waveform-cut"))
            data-moved=(v.translate("editor-box-moved"))
            data-other-camera=(v.translate("editor-boxes-of-other-picture"))
            data-following=(v.translate("editor-it-is-following"))
            data-still-following=(v.translate("editor-still-following"))
            data-still-searching=(v.translate("editor-faces-still-searching"))
            data-followed=(v.translate("editor-followed-to-end"))
            data-halted=(v.translate("editor-following-stopped"))
            data-broken-off=(v.translate("editor-following-broke-off"))
            data-lost=(v.translate("editor-target-lost"))
        {
            (player::track_notes(v, tracks))
            .bench {
                .stack {
                    #stage hidden[!has_picture] {
                        canvas #last width="960" height="540" {}
                        video #film data-address=(v.path()) data-converted[!laid.probed.has_exact_browser_positions()] data-picture[has_picture]
                            data-length=[length_s] data-joint=[laid.probed.conversion_split_second()] playsinline disablepictureinpicture {}
                        #drawn {}
                        span #loading { (v.translate("editor-seeking")) }
                    }
                    .buttons {
                        (button("toggle", v.translate("editor-play-or-pause")))
                        (button("back", v.translate("editor-frame-back")))
                        (button("forth", v.translate("editor-next-frame")))
                        output #at .mono {}
                        input #place type="range" min="0" max=(length_s.unwrap_or(0.0)) step="any" value="0" aria-label=(v.translate("ui-position"));
                    }
                }
                .stack {
                    b { (parts::item_link(v, laid.item)) }
                    (Field::dropdown("method", v.translate("editor-make"), methods).with_initial_value("masked").to_html(v))
                    @for (name, choice, chosen) in player::track_fields(v, tracks) { (field(choice, name).with_initial_value(chosen).to_html(v)) }
                    p.small.dim { (v.translate("editor-box-help")) }
                    @if has_picture && Assistant::FaceFinder.is_set_up() { (face_search_buttons(v)) }
                    .choices {
                        button.btn.go #follow type="button" hidden[!has_picture] { (v.translate("editor-follow-target")) }
                        button.btn #halt type="button" hidden { (v.translate("editor-stop-following")) }
                        (button("remove", v.translate("editor-delete-it")))
                        button.btn #another type="button" hidden[!has_picture] { (v.translate("editor-add-box")) }
                        (button("mute", v.translate("editor-mute-from-here")))
                        (button("from", v.translate("editor-begin-it-here")))
                        (button("to", v.translate("editor-end-it-here")))
                        (button("undo", v.translate("editor-undo")))
                        (button("redo", v.translate("editor-redo")))
                    }
                    button.btn.go #make { (v.translate("editor-make-it")) }
                    p #told role="status" {}
                    p #working role="status" hidden { (v.translate("editor-making")) " " progress #done {} }
                }
            }
            #lanes role="img" aria-label=(v.translate("editor-timeline")) {
                #kept .lane data-words=(v.translate("editor-kept")) {}
                #doubtful .lane hidden data-words=(v.translate("editor-doubtful")) {}
                #moving data-words=(v.translate("editor-box")) {}
                #sound .lane hidden[tracks.chosen_sound().is_none()] { canvas #wave {} #silent {} }
                #needle {}
            }
            .buttons {
                (button("nearer", v.translate("editor-zoom-in")))
                (button("further", v.translate("editor-zoom-out")))
                span #sight .mono {}
                span.small.dim { (v.translate("editor-keys-help")) }
            }
            (transcript_mute_list_html(v, laid))
            input #doubts type="hidden" name="doubts" value=(doubts.map_or_else(|| v.param("doubts"), |(_, value)| value));
            details open[v.is_submitted() && !v.has_param("words")] {
                summary { (v.translate("editor-as-numbers")) }
                (field(Field::text_area("boxes", v.translate("editor-boxes")), "boxes").optional().with_hint(v.translate("editor-boxes-help")).to_html(v))
                (field(Field::text_area("muted", v.translate("editor-muted-stretches")), "muted").optional().with_hint(v.translate("editor-stretches-help")).to_html(v))
                (field(Field::text("start", v.translate("editor-kept-from")), "start").optional().to_html(v))
                (field(Field::text("end", v.translate("editor-kept-until")), "end").optional().to_html(v))
            }
        }
    }
}

fn face_search_buttons(v: &PageRequest) -> Html {
    html! { #faces .choices data-boxes-max=(PARTS_MAX) data-keys-max=(KEYS_MAX)
        data-searching=(v.translate("editor-faces-searching"))
        data-found=(v.translate("editor-faces-found"))
        data-none=(v.translate("editor-faces-none"))
        data-broken-off=(v.translate("editor-faces-broke-off"))
        data-too-many=(v.translate("editor-faces-too-many"))
    {
        button.btn.go #find-faces type="button" { (v.translate("editor-find-faces")) }
        button.btn #cancel type="button" hidden { (v.translate("editor-stop-searching")) }
        button.btn #doubt type="button" disabled { (v.translate("editor-next-doubtful")) }
    } }
}

/// Each line of a transcript has a tick that mutes it.
fn transcript_mute_list_html(v: &PageRequest, laid: &Laid<'_>) -> Html {
    html! {
        input #position type="hidden" name="position" value=(v.param("position"));
        input #words type="hidden" name="words" value="";
        .buttons { @for one in laid.transcripts {
            button.btn type="button" data-words=(hex::encode(&one.item_id)) {
                (v.translate("editor-mute-from-transcript")) (parts::user_text_html(&parts::item_name(v, one)))
            }
        } }
        @if let Some(transcript) = laid.spoken { fieldset #spoken .field {
            legend { (v.translate("editor-tick-lines-to-mute")) }
            @if transcript.is_draft { (parts::callout(Tone::Amber, v.translate("editor-draft-times-help"))) }
            @for line in &transcript.lines { label.tick {
                input type="checkbox" data-from=(line.from.seconds()) data-to=(line.to.seconds());
                span.mono { (format!("{:.8}", line.from.to_string())) } " " (parts::user_text_html(&line.speaker)) " " (parts::user_text_html(&line.words))
            } }
        } }
    }
}

pub(super) async fn serve_footage(v: &PageRequest) -> Answer {
    let copy = streaming::require_open_viewing(v, Purpose::Copy)?;
    let probed = probe_item(v, &copy).await?;
    player::serve_range(v, copy, v.parse_param("index")?, &probed).await
}

pub(super) async fn serve_transcoded_stream(v: &PageRequest) -> Answer {
    let copy = streaming::require_open_viewing(v, Purpose::Copy)?;
    player::serve_transcoded_stream(v, &session_item_in_path(v, &copy)?, &probe_item(v, &copy).await?).await
}

pub(super) async fn serve_frame_times(v: &PageRequest) -> Answer {
    let copy = streaming::require_open_viewing(v, Purpose::Copy)?;
    let probed = probe_item(v, &copy).await?;
    let _turn = player::PICTURES.wait_for_turn(v.me.name.clone()).await;
    let frames =
        session_item_in_path(v, &copy)?.frame_times_around(&probed, player::requested_position_seconds(v)?).await;
    body_or_failure_reply(v, "application/json", frames.map(|seconds| format!("{seconds:?}").into()))
}

pub(super) async fn serve_loudness(v: &PageRequest) -> Answer {
    let copy = streaming::require_open_viewing(v, Purpose::Copy)?;
    let source = session_item_in_path(v, &copy)?;
    let probed = probe_item(v, &copy).await?;
    let body = async {
        let turn = player::take_place_for_film(&v.me.name)?;
        Ok(player::stream_while_view_is_open(v, copy.session, turn, source.stream_loudness(&probed).await?))
    };
    body_or_failure_reply(v, "application/octet-stream", Box::pin(body).await)
}

pub(super) async fn serve_box_tracking(v: &PageRequest) -> Answer {
    let copy = streaming::require_open_viewing(v, Purpose::Copy)?;
    let source = session_item_in_path(v, &copy)?;
    let probed = probe_item(v, &copy).await?;
    let at = player::requested_position_seconds(v)?;
    let sides = v.param("box").split(',').map(|side| side.parse().ok().filter(|side| (0.0..=100.0).contains(side)));
    let sides = sides.collect::<Option<Vec<f64>>>().and_then(|sides| sides.try_into().ok());
    let sides = sides.ok_or_else(|| v.invalid_input_error(v.translate("editor-draw-box-first")))?;
    let body = async {
        let turn = player::acquire_conversion_permit(&WORKS)?;
        Ok(player::stream_while_view_is_open(
            v,
            copy.session,
            turn,
            source.follow_object_in_box(&probed, at, sides).await?,
        ))
    };
    body_or_failure_reply(v, "text/plain", Box::pin(body).await)
}

pub(super) async fn serve_face_search(v: &PageRequest) -> Answer {
    let copy = streaming::require_open_viewing(v, Purpose::Copy)?;
    let source = session_item_in_path(v, &copy)?;
    let probed = probe_item(v, &copy).await?;
    let at = player::requested_position_seconds(v)?;
    let until = v.parse_param::<Offset>("until")?.seconds();
    let body = async {
        let turn = player::acquire_conversion_permit(&SEARCHES)?;
        Ok(player::stream_while_view_is_open(v, copy.session, turn, source.find_faces(&probed, at, until).await?))
    };
    body_or_failure_reply(v, "text/plain", Box::pin(body).await)
}

pub(super) async fn serve_job_progress(v: &PageRequest) -> Answer {
    let told = streaming::require_open_viewing(v, Purpose::Copy)?
        .lock_editing_state()
        .job
        .as_ref()
        .map(|job| job.progress_snapshot())
        .unwrap_or_default();
    body_or_failure_reply(
        v,
        "application/json",
        Ok(format!(r#"{{"done":{},"total":{}}}"#, told.done, told.total).into()),
    )
}

/// A script shows the words of a failure as they are.
fn body_or_failure_reply(v: &PageRequest, content_type: &str, body: Result<Body, Failure>) -> Answer {
    Ok(match body {
        Ok(body) => Reply::raw(StatusCode::OK, &[(header::CONTENT_TYPE, content_type)], body),
        Err(failure) => Reply::Raw(Box::new(reply::plain_text(StatusCode::CONFLICT, failure.render(v.lang)))),
    })
}
