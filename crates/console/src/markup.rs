//! Looks into HTML that is made already.

use maud::Html;

/// The text of a piece of HTML, with its tags. maud gives it only in exchange for the piece.
pub(crate) fn text_of(piece: &Html) -> String {
    piece.clone().into_string()
}

pub(crate) fn is_blank(piece: &Html) -> bool {
    text_of(piece).is_empty()
}
