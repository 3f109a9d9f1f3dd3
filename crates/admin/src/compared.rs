//! Fingerprints that people compare, before anything is signed or kept.

use std::io::{self, IsTerminal as _};

use clap::Args;
use strongroom_client::Failure;
use strongroom_terminal::session::Globals;
use strongroom_types::{Message, msg};

/// The fingerprint that a script compares in place of a person.
#[derive(Debug, Default, Args)]
pub(crate) struct Compared {
    #[arg(long, value_name = "DIGITS")]
    fingerprint: Option<String>,
}

impl Compared {
    /// Has the fingerprint compared. Where nobody can be asked and none was given, nothing is done: whoever carried the file
    /// could have put another in its place.
    pub(crate) fn check(&self, globals: &Globals, head: &str, shown: &str, question: &Message) -> Result<(), Failure> {
        let output = globals.output();
        if let Some(given) = &self.fingerprint {
            let digits = |text: &str| text.chars().filter(char::is_ascii_digit).collect::<String>();
            if digits(given) == digits(shown) {
                return Ok(());
            }
            return Err(Failure::failed(msg!("fingerprint-mismatch", actual = shown, given))
                .hint(msg!("hint-call-sender-about-mismatch")));
        }
        output.warn(output.lang.pair(output.lang.head(head), shown));
        if globals.yes || !io::stdin().is_terminal() {
            return Err(Failure::usage(msg!("fingerprint-not-compared")).hint(msg!("hint-pass-fingerprint")));
        }
        globals
            .agree(&output.lang.render(question))
            .map_err(|_| Failure::failed(msg!("fingerprint-not-confirmed")).hint(msg!("hint-call-sender-if-different")))
    }
}
