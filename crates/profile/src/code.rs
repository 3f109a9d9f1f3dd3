//! Codes that a regulation's text has words for.

/// A code with the words of the text.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct CodeWithWords {
    /// For programs.
    #[n(0)]
    pub code: String,
    /// In the language of the text.
    #[n(1)]
    pub words: String,
}
