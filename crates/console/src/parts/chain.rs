//! The steps of a matter in a row: which are taken, whose turn it is, and what comes then.

use maud::{Html, html};

use crate::page_request::PageRequest;

pub(crate) struct Step {
    pub(crate) progress: Progress,
    pub(crate) title: String,
    /// Short lines under the title: who, when, which record.
    pub(crate) lines: Vec<Html>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Progress {
    Done,
    Now,
    Later,
    /// The matter ended here: rejected, withdrawn or lapsed.
    Ended,
}

/// The steps in a box of their own.
pub(crate) fn steps_box(v: &PageRequest, steps: &[Step]) -> Html {
    html! {
        ol.box.chain { @for (number, step) in (1_u32..).zip(steps) {
            @let (class, mark, said) = match step.progress {
                Progress::Done => ("done", "✓".to_owned(), v.translate("ui-done")),
                Progress::Now => ("now", number.to_string(), v.translate("ui-now")),
                Progress::Later => ("later", number.to_string(), v.translate("ui-later")),
                Progress::Ended => ("ended", "×".to_owned(), v.translate("ui-ended")),
            };
            li class=(class) {
                span.bead role="img" aria-label=(said) { (mark) }
                b { (step.title) }
                @for line in &step.lines { div { (line) } }
            }
        } }
    }
}
