//! The option that names the folder of a station.

use std::path::PathBuf;

use clap::Args;
use strongroom_client::{Failure, UploadStateFolder};
use strongroom_types::msg;

/// Where a station keeps what it remembers.
#[derive(Clone, Debug, Args)]
pub(crate) struct StationFolder {
    #[arg(long, env = "STRONGROOM_STATE", value_name = "DIR")]
    state: Option<PathBuf>,
}

impl StationFolder {
    pub(crate) fn upload_state_folder(&self) -> Result<UploadStateFolder, Failure> {
        self.path_or_default().map(UploadStateFolder::new)
    }

    pub(crate) fn path_or_default(&self) -> Result<PathBuf, Failure> {
        let folder = self.state.clone().or_else(|| UploadStateFolder::default_folder(|name| std::env::var_os(name)));
        folder
            .ok_or_else(|| Failure::usage(msg!("station-state-folder-missing")).or_hint(msg!("hint-pass-state-folder")))
    }
}
