//! `strongroom demo`: the story of a piece of evidence on one machine, with real processes, real refusals and real faults.
//!
//! Every step checks what it tells: where something does not come out as told, the demo fails. What it started it
//! ends, and what it made it deletes, also after Ctrl-C or a failure, unless it is told to keep everything. At a terminal it
//! ends with the showroom's web console, for as long as the visitor likes.

mod narrator;
mod stage;
mod story;

use std::io::{self, IsTerminal as _};
use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use strongroom_bootstrap::clock;
use strongroom_client::Failure;
use strongroom_devcluster::create::{self, Plan};
use strongroom_devcluster::station::StationFolder;
use strongroom_devcluster::{console, showroom, start};
use strongroom_terminal::output::Output;
use strongroom_terminal::session::Globals;
use strongroom_terminal::signals;
use strongroom_types::{ErasureScheme, msg};
use tokio::time::Instant;

use crate::passphrase::Passphrase;
use crate::pasted;
use narrator::Narrator;
use stage::Stage;

#[derive(Debug, Args)]
pub(crate) struct Demo {
    #[arg(long)]
    keep: bool,
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,
}

impl Demo {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let output = globals.output();
        let stage = Stage::set_up(self.dir, self.keep)?;
        let mut ended = std::pin::pin!(signals::wait_for_termination_or_hangup());
        tokio::select! {
            told = Box::pin(perform_demo(&stage, output)) => told?,
            () = &mut ended => return Err(Failure::failed(msg!("demo-interrupted"))),
        }
        if is_interactive() && !stage.is_kept() {
            output.warn(msg!("hint-end-and-delete-demo"));
            ended.await;
        }
        Ok(())
    }
}

async fn perform_demo(stage: &Stage, output: Output) -> Result<(), Failure> {
    let narrator = Narrator::new(output);
    let started = Instant::now();
    Box::pin(story::run_all_chapters(stage, &narrator)).await?;
    let took = Duration::from_secs(started.elapsed().as_secs());
    if is_interactive() {
        Box::pin(start_showroom_cluster(stage, &narrator)).await?;
    }
    narrator.print_chapter_heading(&msg!("demo-step-next"))?;
    narrator.print_line(&msg!("demo-took", took))?;
    narrator.print_line(&msg!("demo-pages"))?;
    if !stage.is_kept() {
        return narrator.print_line(&msg!("demo-how-to-keep"));
    }
    narrator.print_line(&msg!("demo-kept"))?;
    narrator
        .print_indented(pasted::export_context_line(&stage.cluster_path().join("context.toml").to_string_lossy()))?;
    narrator.print_indented("strongroom item list\nstrongroom cluster status\nstrongroom ledger records")?;
    stage.existing_clusters().try_for_each(|cluster| {
        narrator.print_indented(pasted::command_line([
            "dev",
            "down",
            "--delete",
            "--dir",
            &cluster.root().to_string_lossy(),
        ]))
    })
}

/// The showroom is a cluster of its own, because the story has set the clock of the first one years ahead.
async fn start_showroom_cluster(stage: &Stage, narrator: &Narrator) -> Result<(), Failure> {
    narrator.print_chapter_heading(&msg!("demo-step-console"))?;
    stage.end_processes();
    let plan = Plan::new(3, 3, ErasureScheme::new(2, 1).expect("within bounds"), showroom::profiles())?;
    let cluster = create::create(&stage.showroom_path(), &plan, &clock::clock_and_random()?)?;
    start::start_and_wait(&cluster, &narrator.output()).await?;
    narrator.print_line(&msg!("dev-adding-samples"))?;
    showroom::populate_cluster(&cluster).await?;
    console::start_consoles(&cluster, &Passphrase::default().lazy_provider(narrator.output())).await?;
    narrator.print_indented(console::running_origins(&cluster).into_iter().next().unwrap_or_default())?;
    narrator.print_line(&msg!("demo-showroom-open"))?;
    narrator.print_line(&msg!(
        "demo-wall-screen",
        address = StationFolder::for_cluster(&cluster).wall_screen_url().unwrap_or_default()
    ))
}

fn is_interactive() -> bool {
    io::stdin().is_terminal() && io::stdout().is_terminal()
}
