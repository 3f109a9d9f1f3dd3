//! Manual pages in both languages and what shells complete, as this very program has them: for its packages.

use std::fs;
use std::path::PathBuf;

use clap::{Args, Command};
use clap_complete::Shell;
use strongroom_client::Failure;
use strongroom_i18n::Lang;
use strongroom_types::{msg, with_causes};

use crate::lang;

/// Writes manual pages and completions below a folder
#[derive(Debug, Args)]
pub(crate) struct Pages {
    #[arg(long, value_name = "DIR")]
    to: PathBuf,
}

impl Pages {
    pub(crate) fn write_man_pages_and_completions(self, command: fn() -> Command) -> Result<(), Failure> {
        let [english, chinese, completions] =
            ["man/man1", "man/zh_CN/man1", "completions"].map(|name| self.to.join(name));
        let described = |lang| lang::with_localized_help(command(), lang);
        let write = || {
            [&english, &chinese, &completions].into_iter().try_for_each(fs::create_dir_all)?;
            clap_mangen::generate_to(described(Lang::En), &english)?;
            clap_mangen::generate_to(described(Lang::Zh), &chinese)?;
            for shell in [Shell::Bash, Shell::Zsh, Shell::Fish] {
                clap_complete::generate_to(shell, &mut described(Lang::En), "strongroom", &completions)?;
            }
            Ok::<_, std::io::Error>(())
        };
        write().map_err(|error| {
            Failure::from_operation_and_cause(msg!("path-write-failed", path = self.to.display()), with_causes!(error))
        })
    }
}
