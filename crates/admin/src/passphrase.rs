//! The passphrase of the authorities' keys: asked at the terminal without showing it, or read from a file for scripts.

use std::io::{self, IsTerminal as _};
use std::path::PathBuf;
use std::sync::OnceLock;

use clap::Args;
use rustix::termios::{LocalModes, OptionalActions, tcgetattr, tcsetattr};
use strongroom_client::Failure;
use strongroom_i18n::text_file;
use strongroom_terminal::output::Output;
use strongroom_types::{Message, msg, with_causes};
use zeroize::Zeroizing;

/// A shorter one can be guessed by whoever copies the file.
const CHARS_LEAST: usize = 12;

#[derive(Debug, Default, Args)]
pub(crate) struct Passphrase {
    #[arg(long, env = "STRONGROOM_PASSPHRASE_FILE", value_name = "FILE")]
    passphrase_file: Option<PathBuf>,
    #[arg(skip)]
    known: Entered,
}

/// The passphrase once it was entered. `Debug` never shows it.
#[derive(Default)]
struct Entered(OnceLock<Zeroizing<String>>);

impl std::fmt::Debug for Entered {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Entered(..)")
    }
}

impl Passphrase {
    /// A new one.
    pub(crate) fn choose(&self, output: Output) -> Result<&str, Failure> {
        let chosen = self.given(output, &msg!("label-new-ca-passphrase"))?;
        if chosen.chars().count() < CHARS_LEAST {
            return Err(Failure::usage(msg!("passphrase-too-short", min = CHARS_LEAST))
                .hint(msg!("hint-use-five-unrelated-words")));
        }
        if self.passphrase_file.is_none() {
            let again = ask(output, &msg!("label-repeat-passphrase"))?;
            if *again != *chosen {
                return Err(
                    Failure::usage(msg!("passphrase-confirmation-mismatch")).hint(msg!("hint-retry-passphrase"))
                );
            }
        }
        Ok(self.known.0.get_or_init(|| chosen))
    }

    /// The one that was chosen before.
    fn recall(&self, output: Output) -> Result<&str, Failure> {
        if let Some(known) = self.known.0.get() {
            return Ok(known);
        }
        let given = self.given(output, &msg!("label-ca-passphrase"))?;
        Ok(self.known.0.get_or_init(|| given))
    }

    /// Recalls it when a locked key needs it.
    pub(crate) fn on_demand(&self, output: Output) -> impl Fn() -> Result<Zeroizing<String>, Failure> + Sync {
        move || Ok(Zeroizing::new(self.recall(output)?.to_owned()))
    }

    fn given(&self, output: Output, question: &Message) -> Result<Zeroizing<String>, Failure> {
        let Some(path) = &self.passphrase_file else { return ask(output, question) };
        let text = Zeroizing::new(text_file::read(path).map_err(Failure::file("read", path))?);
        Ok(Zeroizing::new(text.lines().next().unwrap_or_default().to_owned()))
    }
}

/// Asks at the terminal, which does not show what is typed.
fn ask(output: Output, question: &Message) -> Result<Zeroizing<String>, Failure> {
    let input = io::stdin();
    if !input.is_terminal() {
        return Err(Failure::usage(msg!("passphrase-needs-terminal")).hint(msg!("hint-pass-passphrase-file")));
    }
    output.warn(format!("{}:", output.lang.render(question)));
    let failed = |error: io::Error| Failure::caused_by(msg!("passphrase-prompt-failed"), with_causes!(error));
    let shown = tcgetattr(&input).map_err(|error| failed(error.into()))?;
    let mut hidden = shown.clone();
    hidden.local_modes.remove(LocalModes::ECHO);
    tcsetattr(&input, OptionalActions::Flush, &hidden).map_err(|error| failed(error.into()))?;
    let mut line = Zeroizing::new(String::new());
    let heard = input.read_line(&mut line);
    tcsetattr(&input, OptionalActions::Flush, &shown).map_err(|error| failed(error.into()))?;
    heard.map_err(failed)?;
    Ok(Zeroizing::new(line.trim_end_matches(['\r', '\n']).to_owned()))
}
