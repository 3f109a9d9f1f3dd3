//! The lines of a transcript as a table.

use maud::{Html, html};
use strongroom_film::transcript::{Line, Transcript};
use strongroom_types::text::fold_lookalikes;

use crate::page_request::PageRequest;
use crate::parts::{self, Tone, cells, matter::table_with_translated_heads};

/// The lines that have these words.
pub(super) fn matching_lines_html(v: &PageRequest, transcript: &Transcript, sought: &str) -> Html {
    let rows = lines_with_words(transcript, sought).map(|line| {
        cells![
            format!("{:.8}", line.from.to_string()),
            parts::user_text_html(&line.speaker),
            parts::user_text_html(&line.words)
        ]
    });
    html! {
        @if transcript.is_draft { (parts::callout(Tone::Amber, v.translate("player-machine-made-not-confirmed"))) }
        (table_with_translated_heads(v, "player-word-heads").with_rows(rows).into_html(v.translate("player-nothing-was-found")))
    }
}

pub(super) fn lines_with_words<'a>(
    transcript: &'a Transcript,
    sought: &str,
) -> impl Iterator<Item = &'a Line> + use<'a> {
    let sought = fold_lookalikes(sought);
    transcript
        .lines
        .iter()
        .filter(move |line| fold_lookalikes(&format!("{}{}", line.speaker, line.words)).contains(&sought))
}
