//! Why an identifier could not be read.

use crate::{Message, ToMessage};

/// Why a text or a byte string is not the identifier it was taken for.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error, ToMessage)]
pub enum IdError {
    /// A byte string of another length.
    #[message("identifier-wrong-length", kind = Message::term(what), expected, found)]
    WrongLength {
        /// The type that was asked for.
        what: &'static str,
        /// Its length in bytes.
        expected: usize,
        found: usize,
    },
    /// Text that is not hexadecimal of the right length.
    #[message("identifier-hex-invalid", kind = Message::term(what), digits)]
    NotHex {
        /// The type that was asked for.
        what: &'static str,
        /// How many digits it has.
        digits: usize,
    },
    /// A name that is empty, too long or holds control characters, slashes or outer spaces.
    #[message("identifier-name-invalid", kind = Message::term(what), text = Message::quoted(text), max)]
    NotAName {
        /// The type that was asked for.
        what: &'static str,
        /// The text that came, cut to a printable length.
        text: String,
        /// Greatest length in bytes.
        max: usize,
    },
    /// A number without its prefix, or out of range.
    #[message("identifier-number-format-invalid", kind = Message::term(what), text = Message::quoted(text), prefix)]
    NotNumbered {
        /// The type that was asked for.
        what: &'static str,
        /// The text that came.
        text: String,
        /// The letters before the number.
        prefix: &'static str,
    },
}
