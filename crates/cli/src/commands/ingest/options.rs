//! The options of `ingest`.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use strongroom_terminal::parse;
use strongroom_types::{ActivityId, DeviceId, MediaType, UnitId, UnixMillis};

use crate::station::StationFolder;

/// Originals to upload: files, or folders with everything in them. Done twice, it is done once.
#[derive(Debug, Args)]
pub(crate) struct Ingest {
    /// Files and folders, such as a camera's card
    #[arg(required = true, value_name = "PATH")]
    pub(super) paths: Vec<PathBuf>,
    /// Register number of the recording device
    #[arg(long)]
    pub(super) device: DeviceId,
    /// Unit that recorded
    #[arg(long)]
    pub(super) unit: UnitId,
    /// Start of the recording by the device's clock: 2026-03-01T09:30:00+08:00, or "2026/03/01 09:30" in Beijing time.
    /// Without it, as the file says
    #[arg(long, value_name = "TIME", value_parser = parse::moment)]
    pub(super) recorded_start: Option<UnixMillis>,
    /// End of the recording by the device's clock. Without it, when the device last wrote to the file
    #[arg(long, value_name = "TIME", value_parser = parse::moment)]
    pub(super) recorded_end: Option<UnixMillis>,
    /// Enforcement activity
    #[arg(long)]
    pub(super) activity: Option<ActivityId>,
    /// Label; say it again for each
    #[arg(long = "label", value_parser = parse::pair, value_name = "NAME=VALUE")]
    pub(super) labels: Vec<(String, String)>,
    /// What the files are: `video`, `audio`, `photo` or `document`. Without it the ending of each name tells, where it is
    /// a known one
    #[arg(long)]
    pub(super) media_type: Option<MediaType>,
    /// The device's own signature or digest of each file lies beside it under this ending: `--device-proof gb35114=.sig`
    #[arg(long, value_parser = parse::pair, value_name = "SCHEME=ENDING")]
    pub(super) device_proof: Option<(String, String)>,
    /// Also compute SHA-256 here and have the cluster compare it
    #[arg(long)]
    pub(super) announce_sha256: bool,
    /// Folder for the receipts. Without it each lies beside its file; those of a camera's card, and of folders that take
    /// none, lie in `receipts` of the state folder
    #[arg(long, value_name = "DIR")]
    pub(super) receipts: Option<PathBuf>,
    /// Read files that are in the cluster to the end again, although they look as they did
    #[arg(long)]
    pub(super) reread: bool,
    /// An outage of the cluster is waited for this long, such as 10m; without it for twelve hours
    #[arg(long = "timeout", alias = "patience", env = "STRONGROOM_PATIENCE")]
    #[arg(value_name = "LENGTH", value_parser = parse::patience)]
    pub(super) patience: Option<Duration>,
    #[command(flatten)]
    pub(super) state: StationFolder,
}
