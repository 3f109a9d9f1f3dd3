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
        let stage = Stage::set(self.dir, self.keep)?;
        let mut ended = std::pin::pin!(signals::told_to_end_or_left());
        tokio::select! {
            told = Box::pin(perform(&stage, output)) => told?,
            () = &mut ended => return Err(Failure::failed(msg!("demo-interrupted"))),
        }
        if has_visitor() && !stage.is_kept() {
            output.warn(msg!("hint-end-and-delete-demo"));
            ended.await;
        }
        Ok(())
    }
}

async fn perform(stage: &Stage, output: Output) -> Result<(), Failure> {
    let (narrator, started) = (Narrator::new(output), Instant::now());
    Box::pin(story::tell(stage, &narrator)).await?;
    let took = Duration::from_secs(started.elapsed().as_secs());
    if has_visitor() {
        Box::pin(open_showroom(stage, &narrator)).await?;
    }
    narrator.chapter(&msg!("demo-step-next"))?;
    narrator.say(&msg!("demo-took", took))?;
    narrator.say(&msg!("demo-pages"))?;
    if !stage.is_kept() {
        return narrator.say(&msg!("demo-how-to-keep"));
    }
    narrator.say(&msg!("demo-kept"))?;
    narrator.quote(pasted::export_context(&stage.cluster().join("context.toml").to_string_lossy()))?;
    narrator.quote("strongroom item list\nstrongroom cluster status\nstrongroom ledger records")?;
    stage.clusters().try_for_each(|cluster| {
        narrator.quote(pasted::command(["dev", "down", "--delete", "--dir", &cluster.root().to_string_lossy()]))
    })
}

/// The showroom is a cluster of its own, because the story has set the clock of the first one years ahead.
async fn open_showroom(stage: &Stage, narrator: &Narrator) -> Result<(), Failure> {
    narrator.chapter(&msg!("demo-step-console"))?;
    stage.end_processes();
    let plan = Plan::new(3, 3, ErasureScheme::new(2, 1).expect("within bounds"), showroom::profiles())?;
    let cluster = create::create(&stage.showroom(), &plan, &clock::system()?)?;
    start::bring_up(&cluster, &narrator.output()).await?;
    narrator.say(&msg!("dev-adding-samples"))?;
    showroom::add(&cluster).await?;
    console::bring_up(&cluster, &Passphrase::default().on_demand(narrator.output())).await?;
    narrator.quote(console::origins(&cluster).into_iter().next().unwrap_or_default())?;
    narrator.say(&msg!("demo-showroom-open"))?;
    narrator.say(&msg!("demo-wall-screen", address = StationFolder::of(&cluster).wall().unwrap_or_default()))
}

fn has_visitor() -> bool {
    io::stdin().is_terminal() && io::stdout().is_terminal()
}
