//! What a page offers before the cluster was asked about it. `parts::offers` makes and settles offers.

use maud::Html;

#[derive(Clone)]
pub(crate) enum Offer {
    Buttons(Vec<Button>),
    /// One of two pieces, by the verdict on the action at an address.
    Either {
        address: String,
        allowed: Html,
        refused: Html,
    },
}

#[derive(Clone)]
pub(crate) struct Button {
    pub(crate) address: String,
    pub(crate) words: String,
    pub(crate) look: Look,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Look {
    /// It can be the next step.
    Next,
    /// The same, and it leads to a signature.
    Sign,
    Plain,
    /// It is seldom needed, and folded away.
    More,
}
