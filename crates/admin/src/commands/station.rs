//! `strongroom station`: the service of an ingest station, its setup, and how stations are.

mod check;
mod setup;

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Subcommand};
use serde_json::json;
use strongroom_client::{Client, ClientSettings, Failure};
use strongroom_engine::receipt::CustodyRecordParser;
use strongroom_host::programs;
use strongroom_i18n::{cell, columns};
use strongroom_node::logging::{self, LogFormat};
use strongroom_proto::request;
use strongroom_proto::station::{ListStationsRequest, ListUndockedRequest, UndockedCamera};
use strongroom_station::board::Tile;
use strongroom_station::config::{Config, USUAL_PATH};
use strongroom_station::{ClusterConnection, mounter, wall};
use strongroom_terminal::output::Output;
use strongroom_terminal::runtime::{block_on_multi_thread, block_on_single_thread};
use strongroom_terminal::session::{Globals, UsualRole};
use strongroom_terminal::shown;
use strongroom_terminal::{clock, signals};
use strongroom_types::{Joint, UnitId, msg};
use strongroom_verify::receipts;

/// The station tries again by itself, and its wall screen should soon say that the cluster is away.
const PATIENCE: Duration = Duration::from_secs(5);

#[derive(Debug, Subcommand)]
pub(crate) enum Station {
    Setup(setup::Setup),
    Check {
        #[arg(value_name = "DIR")]
        card: PathBuf,
        #[arg(long, env = "STRONGROOM_STATION", value_name = "FILE")]
        config: Option<PathBuf>,
    },
    Run(Settings),
    Mount(Settings),
    Status(Settings),
    List(Of),
    Undocked(Of),
}

#[derive(Debug, Args)]
pub(crate) struct Settings {
    #[arg(long, env = "STRONGROOM_STATION", default_value = USUAL_PATH, value_name = "FILE")]
    config: PathBuf,
}

#[derive(Debug, Args)]
pub(crate) struct Of {
    #[arg(long)]
    unit: Option<UnitId>,
}

impl Station {
    pub(crate) fn run(self, globals: &Globals) -> Result<(), Failure> {
        let output = globals.output();
        match self {
            Self::Setup(setup) => setup.run(output),
            Self::Check { card, config } => check::preview_card_ingest(&card, config, output),
            Self::Run(at) => block_on_multi_thread(serve(Config::load(&at.config)?, globals)),
            Self::Mount(at) => {
                logging::start(LogFormat::from_env());
                match mounter::run(Config::load(&at.config)?, clock::now)? {}
            }
            Self::Status(at) => show_status(&Config::load(&at.config)?, output),
            Self::List(of) => block_on_single_thread(print_stations(of, globals)),
            Self::Undocked(of) => block_on_single_thread(print_undocked_cameras(of, globals)),
        }
    }
}

async fn serve(config: Config, globals: &Globals) -> Result<(), Failure> {
    logging::start(LogFormat::from_env());
    super::doctor::machine::log_platform_faults();
    if config.detect_blanks && programs::find("ffmpeg").is_none() {
        tracing::warn!("there is no ffmpeg, so films are sealed without the check for dark and silent stretches");
    }
    let context = globals.load_context()?;
    let policy = receipts::read_context_policy(&context)?;
    let settings =
        ClientSettings { patience: PATIENCE, state_folder: Some(config.state.clone()), ..ClientSettings::default() };
    let cluster = ClusterConnection {
        client: Client::connect_with(&context, globals.choose_identity(&context, UsualRole::Station), settings)?,
        has_policy: policy.is_some(),
        verify: Box::new(receipts::build_receipt_verifier(CustodyRecordParser, policy)),
        version: env!("CARGO_PKG_VERSION").to_owned(),
    };
    tokio::select! {
        ran = strongroom_station::run(config, cluster) => match ran? {},
        () = signals::wait_for_termination() => {}
    }
    // Threads may hang on a card, and the station is made to be ended at any moment.
    std::process::exit(0)
}

fn show_status(config: &Config, output: Output) -> Result<(), Failure> {
    let status = wall::fetch_station_status(config, output.data_lang())?;
    output.print_json_or_text(&json!(status), |page| {
        page.write_message(Joint::Semicolon.join(wall::describe_header_indicators(&status).map(|(words, _)| words)));
        status.error.iter().for_each(|error| page.write_line(error));
        page.write_line("");
        page.write_table(
            &status.bays,
            &columns![it: Tile; bay, bay_state: it.describe_state(), officer, device, progress: it.describe_progress()],
        );
        for (bay, advice) in
            status.bays.iter().flat_map(|tile| tile.blank_footage_warnings().into_iter().map(|it| (&tile.bay, it)))
        {
            page.write_line("");
            page.write_message(msg!("station-bay-advice", bay, advice));
        }
        let named = |tile: &Tile| format!("{} ({})", tile.bay, tile.device.as_deref().unwrap_or_default());
        let docked = status.bays.iter().map(|tile| (tile.bay.clone(), tile));
        let tiles = docked.chain(status.departed.iter().map(|tile| (named(tile), tile)));
        for (bay, told) in tiles.flat_map(|(bay, tile)| tile.troubles.iter().map(move |told| (bay.clone(), told))) {
            page.write_line("");
            page.write_message(msg!("station-bay-red", bay, cause = told.cause, remedy = told.remedy));
            if !told.detail.is_empty() {
                page.write_line(format!("  {}", told.detail));
            }
        }
    })
}

async fn print_stations(of: Of, globals: &Globals) -> Result<(), Failure> {
    let listed =
        globals.connect_client(UsualRole::Custodian)?.ask(request!(ListStationsRequest { unit_id: of.unit })).await?;
    globals.output().print_rows(
        &listed.stations,
        &columns![it: strongroom_proto::station::Station;
            station, unit: it.report.as_ref().map(|report| &report.unit_id), last_heard: cell::time(it.heard_unix_ms),
            files_waiting: it.report.as_ref().map(|report| report.backlog_files),
            size: cell::size(it.report.as_ref().map(|report| report.backlog_bytes)),
            spool_room: cell::size(it.report.as_ref().map(|report| report.room_bytes)),
            concerns: cell::messages_from_wire(&it.concerns, &it.concerns_typed),
        ],
    )
}

async fn print_undocked_cameras(of: Of, globals: &Globals) -> Result<(), Failure> {
    let request = request!(ListUndockedRequest { unit_id: of.unit });
    let columns = columns![it: UndockedCamera;
        device: it.device_id, unit: it.unit_id, holder, since: cell::time(it.since_unix_ms),
    ];
    shown::fetch_and_print_rows(globals, &globals.connect_client(UsualRole::Custodian)?, request, usize::MAX, &columns)
        .await
}
