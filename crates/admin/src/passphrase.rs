//! The passphrase of the authorities' keys: asked at the terminal without showing it, or read from a file for scripts.

use std::path::PathBuf;
use std::sync::OnceLock;

use clap::Args;
use strongroom_client::Failure;
use strongroom_i18n::text_file;
use strongroom_terminal::output::Output;
use strongroom_terminal::passphrase;
use strongroom_types::msg;
use zeroize::Zeroizing;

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
    pub(crate) fn choose_new(&self, output: Output) -> Result<&str, Failure> {
        let chosen = match self.read_from_file()? {
            Some(named) => passphrase::refuse_if_too_short(named)?,
            None => passphrase::check_and_ask_to_repeat(
                output,
                passphrase::ask_passphrase(output, &msg!("label-new-ca-passphrase"))?,
            )?,
        };
        Ok(self.known.0.get_or_init(|| chosen))
    }

    /// The one that was chosen before.
    fn cached_or_ask(&self, output: Output) -> Result<&str, Failure> {
        if let Some(known) = self.known.0.get() {
            return Ok(known);
        }
        let given = self
            .read_from_file()?
            .map_or_else(|| passphrase::ask_passphrase(output, &msg!("label-ca-passphrase")), Ok)?;
        Ok(self.known.0.get_or_init(|| given))
    }

    /// Recalls it when a locked key needs it.
    pub(crate) fn lazy_provider(&self, output: Output) -> impl Fn() -> Result<Zeroizing<String>, Failure> + Sync {
        move || Ok(Zeroizing::new(self.cached_or_ask(output)?.to_owned()))
    }

    fn read_from_file(&self) -> Result<Option<Zeroizing<String>>, Failure> {
        let Some(path) = &self.passphrase_file else { return Ok(None) };
        let text = Zeroizing::new(text_file::read(path).map_err(Failure::file_error_mapper("read", path))?);
        Ok(Some(Zeroizing::new(text.lines().next().unwrap_or_default().to_owned())))
    }
}
