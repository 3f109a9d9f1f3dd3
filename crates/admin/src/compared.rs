//! Fingerprints that people compare, before anything is signed or kept.

use std::io::{self, IsTerminal as _};

use clap::Args;
use strongroom_client::Failure;
use strongroom_terminal::session::Globals;
use strongroom_types::{Message, msg, text::to_half_width};

/// The fingerprint that a script compares in place of a person.
#[derive(Debug, Default, Args)]
pub(crate) struct Compared {
    #[arg(long, value_name = "DIGITS")]
    fingerprint: Option<String>,
}

impl Compared {
    /// Has the fingerprint compared. Where nobody can be asked and none was given, nothing is done: whoever carried the file
    /// could have put another in its place.
    pub(crate) fn confirm_fingerprint(
        &self,
        globals: &Globals,
        head: &str,
        shown: &str,
        question: &Message,
    ) -> Result<(), Failure> {
        let output = globals.output();
        if let Some(given) = &self.fingerprint {
            if normalized_digits(given) == normalized_digits(shown) {
                return Ok(());
            }
            return Err(Failure::failed(msg!("fingerprint-mismatch", actual = shown, given))
                .or_hint(msg!("hint-call-sender-about-mismatch")));
        }
        output.warn(output.lang.join_with_colon(output.lang.column_head(head), shown));
        if globals.yes || !io::stdin().is_terminal() {
            return Err(Failure::usage(msg!("fingerprint-not-compared")).or_hint(msg!("hint-pass-fingerprint")));
        }
        globals.ask_to_confirm(&output.lang.render(question)).map_err(|_| {
            Failure::failed(msg!("fingerprint-not-confirmed")).or_hint(msg!("hint-call-sender-if-different"))
        })
    }
}

/// A Chinese keyboard types full-width digits, which must not make a right fingerprint look like a swapped file.
fn normalized_digits(fingerprint: &str) -> String {
    fingerprint.chars().map(to_half_width).filter(char::is_ascii_digit).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fingerprint_is_its_digits_in_either_width() {
        for typed in ["69360 53211", "69360-53211", "６９３６０　53211"] {
            assert_eq!(normalized_digits(typed), "6936053211", "{typed}");
        }
        assert_ne!(normalized_digits("69360 53211 ７"), normalized_digits("69360 53211"));
    }
}
