//! Verdicts as they are stored: those of a case review in an item's labels, and those of an inspection in its sheet.

use bytes::Bytes;
use maud::Html;
use strongroom_forms::verdict_label_name_for_case;
use strongroom_proto::case::Case;
use strongroom_proto::catalog::{Item, ShowItemRequest};
use strongroom_proto::inspection::InspectionRef;

use crate::page_request::PageRequest;
use crate::parts::{self, Tone};
use crate::reply::Stop;
use crate::words::t;

/// The labels of a case review that are answered with yes or no, and the one for remarks.
pub(super) const QUESTIONS: [&str; 2] = ["review.complete", "review.standard"];
pub(super) const REMARK: &str = "review.remark";
/// The review sheet prints the labels as they are.
pub(super) const YES: &str = "是";
pub(super) const NO: &str = "否";

/// Refuses a case's verdict if another was saved since its form was drawn. The item's fields begin with `prefix`.
pub(crate) fn check_verdict_unchanged(v: &PageRequest, item: &Item, case: &Case, prefix: &str) -> Result<(), Stop> {
    for name in QUESTIONS.into_iter().chain([REMARK]) {
        let stored = stored_verdict_answer(item, case, name);
        // A form that is sent again finds its own answers.
        if stored != v.param(&format!("{prefix}{name}.before")) && stored != v.param_line(&format!("{prefix}{name}")) {
            return Err(v.invalid_input_error(t!(v, "player-verdict-changed", item = parts::item_name(v, item))));
        }
    }
    Ok(())
}

/// Reads a verdict back once it is saved. It is three labels, so one that was saved at the same moment can have mixed with it,
/// and whoever saves last finds that out.
pub(crate) async fn check_verdict_saved(
    v: &PageRequest,
    item_id: &Bytes,
    case: &Case,
    prefix: &str,
) -> Result<(), Stop> {
    let item = v.call_cluster(ShowItemRequest { item_id: item_id.clone() }).await?.item.unwrap_or_default();
    let is_own = |name: &str| stored_verdict_answer(&item, case, name) == v.param_line(&format!("{prefix}{name}"));
    if QUESTIONS.into_iter().chain([REMARK]).all(is_own) {
        return Ok(());
    }
    Err(v.invalid_input_error(t!(v, "player-verdict-mixed", item = parts::item_name(v, &item))))
}

fn stored_verdict_answer<'a>(item: &'a Item, case: &Case, name: &str) -> &'a str {
    item.labels.get(&verdict_label_name_for_case(name, case)).map_or("", |value| value.trim())
}

pub(super) fn verdict_tag(v: &PageRequest, passed: bool) -> Html {
    if passed {
        parts::tag_html(Tone::Green, v.translate("player-passed"))
    } else {
        parts::tag_html(Tone::Amber, v.translate("inspection-not-met"))
    }
}

/// Whether an item has passed the review of a case; none until both questions are answered.
pub(super) fn case_review_verdict(item: &Item, case: &Case) -> Option<bool> {
    let answer = |name| item.labels.get(&verdict_label_name_for_case(name, case)).filter(|answer| !answer.is_empty());
    QUESTIONS.into_iter().try_fold(true, |passed, name| Some(answer(name)? == YES && passed))
}

/// An address names a draw by its id, and a targeted inspection by its record.
pub(crate) fn parse_inspection_ref(id: &str) -> InspectionRef {
    match id.parse() {
        Ok(target_record_seq) => InspectionRef { draw_id: String::new(), target_record_seq },
        Err(_) => InspectionRef { draw_id: id.to_owned(), target_record_seq: 0 },
    }
}
