//! Asks for a passphrase or a PIN at the terminal, which does not show what is typed.

use std::io::{self, IsTerminal as _};

use rustix::termios::{LocalModes, OptionalActions, tcgetattr, tcsetattr};
use strongroom_client::Failure;
use strongroom_net::pki::personal;
use strongroom_types::{Message, msg, with_causes};
use zeroize::Zeroizing;

use crate::output::Output;

/// A shorter one can be guessed by whoever copies the file.
const CHARS_LEAST: usize = 12;

/// From now on, this process asks here when it opens a protected key.
pub fn install_key_passphrase_prompt(output: Output) {
    personal::set_secret_prompt(Box::new(move |question| match io::stdin().is_terminal() {
        true => ask_passphrase(output, question).map_err(|failure| failure.message().clone()),
        false => Err(msg!("key-needs-terminal")),
    }));
}

/// Refuses a new passphrase that is too short.
pub fn refuse_if_too_short(chosen: Zeroizing<String>) -> Result<Zeroizing<String>, Failure> {
    if chosen.chars().count() < CHARS_LEAST {
        return Err(Failure::usage(msg!("passphrase-too-short", min = CHARS_LEAST))
            .or_hint(msg!("hint-use-five-unrelated-words")));
    }
    Ok(chosen)
}

/// The same for one that was typed, which must be typed again.
pub fn check_and_ask_to_repeat(output: Output, typed: Zeroizing<String>) -> Result<Zeroizing<String>, Failure> {
    let chosen = refuse_if_too_short(typed)?;
    if ask_passphrase(output, &msg!("label-repeat-passphrase"))? != chosen {
        return Err(Failure::usage(msg!("passphrase-confirmation-mismatch")).or_hint(msg!("hint-retry-passphrase")));
    }
    Ok(chosen)
}

pub fn ask_passphrase(output: Output, question: &Message) -> Result<Zeroizing<String>, Failure> {
    let input = io::stdin();
    if !input.is_terminal() {
        return Err(Failure::usage(msg!("passphrase-needs-terminal")).or_hint(msg!("hint-pass-passphrase-file")));
    }
    let failed =
        |error: io::Error| Failure::from_operation_and_cause(msg!("passphrase-prompt-failed"), with_causes!(error));
    let shown = tcgetattr(&input).map_err(|error| failed(error.into()))?;
    let mut hidden = shown.clone();
    hidden.local_modes.remove(LocalModes::ECHO);
    tcsetattr(&input, OptionalActions::Flush, &hidden).map_err(|error| failed(error.into()))?;
    // Only now: what is typed before the echo is off is thrown away.
    output.warn(format!("{}:", output.lang.render(question)));
    let mut line = Zeroizing::new(String::new());
    let heard = input.read_line(&mut line);
    tcsetattr(&input, OptionalActions::Flush, &shown).map_err(|error| failed(error.into()))?;
    heard.map_err(failed)?;
    Ok(Zeroizing::new(line.trim_end_matches(['\r', '\n']).to_owned()))
}
