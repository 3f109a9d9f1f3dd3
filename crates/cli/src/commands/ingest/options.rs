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
    /// Start of the recording by the device's clock: 2026-03-01T09:30:00+08:00, or "2026/03/01 09:30" in Beijing time
    /// (default: taken from the file)
    #[arg(long, value_name = "TIME", value_parser = parse::moment)]
    pub(super) recorded_start: Option<UnixMillis>,
    /// End of the recording by the device's clock (default: the start and the length that the file gives)
    #[arg(long, value_name = "TIME", value_parser = parse::moment)]
    pub(super) recorded_end: Option<UnixMillis>,
    /// Enforcement activity
    #[arg(long)]
    pub(super) activity: Option<ActivityId>,
    /// Label (repeatable)
    #[arg(long = "label", value_parser = parse::pair, value_name = "NAME=VALUE")]
    pub(super) labels: Vec<(String, String)>,
    /// Media type: `video`, `audio`, `photo` or `document` (default: from each file's content, or else its extension)
    #[arg(long)]
    pub(super) media_type: Option<MediaType>,
    /// Scheme and file extension of the device's own signature or digest, stored beside each file:
    /// `--device-proof gb35114=.sig`
    #[arg(long, value_parser = parse::pair, value_name = "SCHEME=ENDING")]
    pub(super) device_proof: Option<(String, String)>,
    /// Also compute SHA-256 here and have the cluster compare it
    #[arg(long)]
    pub(super) announce_sha256: bool,
    /// Folder for the receipts. Default: beside each file, or in `receipts` in the state folder for camera cards and
    /// read-only folders
    #[arg(long, value_name = "DIR")]
    pub(super) receipts: Option<PathBuf>,
    /// Fully reread files that are already stored, even if they look unchanged
    #[arg(long)]
    pub(super) reread: bool,
    /// How long to wait for an unavailable cluster, such as 10m (default: 12h)
    #[arg(long = "timeout", alias = "patience", env = "STRONGROOM_PATIENCE")]
    #[arg(value_name = "LENGTH", value_parser = parse::patience)]
    pub(super) patience: Option<Duration>,
    #[command(flatten)]
    pub(super) state: StationFolder,
}
