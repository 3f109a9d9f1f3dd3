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
    #[arg(required = true, value_name = "PATH")]
    pub(super) paths: Vec<PathBuf>,
    #[arg(long)]
    pub(super) device: DeviceId,
    #[arg(long)]
    pub(super) unit: UnitId,
    #[arg(long, value_name = "TIME", value_parser = parse::parse_instant_with_time)]
    pub(super) recorded_start: Option<UnixMillis>,
    #[arg(long, value_name = "TIME", value_parser = parse::parse_instant_with_time)]
    pub(super) recorded_end: Option<UnixMillis>,
    #[arg(long)]
    pub(super) activity: Option<ActivityId>,
    #[arg(long = "label", value_parser = parse::parse_name_and_value, value_name = "NAME=VALUE")]
    pub(super) labels: Vec<(String, String)>,
    #[arg(long)]
    pub(super) media_type: Option<MediaType>,
    #[arg(long, value_parser = parse::parse_name_and_value, value_name = "SCHEME=ENDING")]
    pub(super) device_proof: Option<(String, String)>,
    #[arg(long)]
    pub(super) detect_blanks: bool,
    #[arg(long)]
    pub(super) announce_sha256: bool,
    #[arg(long, value_name = "DIR")]
    pub(super) receipts: Option<PathBuf>,
    #[arg(long)]
    pub(super) reread: bool,
    #[arg(long = "timeout", env = "STRONGROOM_PATIENCE")]
    #[arg(value_name = "LENGTH", value_parser = parse::parse_timeout)]
    pub(super) patience: Option<Duration>,
    #[command(flatten)]
    pub(super) state: StationFolder,
}
