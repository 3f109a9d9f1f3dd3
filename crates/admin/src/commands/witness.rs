//! `strongroom witness`: a witness 见证方 on another agency's machine (C2SP tlog-witness). It needs no context and no certificate,
//! and it never calls the cluster.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;

use clap::Subcommand;
use strongroom_bootstrap::clock;
use strongroom_client::Failure;
use strongroom_i18n::{cell, fields, keys};
use strongroom_ledger::KeyName;
use strongroom_terminal::output::Output;
use strongroom_terminal::session::Globals;
use strongroom_terminal::signals;
use strongroom_types::{Message, msg};
use strongroom_verify::witness::{WitnessFolder, read_policy};
use tokio::net::TcpListener;
use zeroize::Zeroizing;

#[derive(Debug, Subcommand)]
pub(crate) enum Witness {
    Init {
        #[arg(value_name = "DIR")]
        folder: PathBuf,
        #[arg(long, value_name = "NAME")]
        name: KeyName,
        #[arg(long, value_name = "FILE")]
        policy: PathBuf,
    },
    Run {
        #[arg(value_name = "DIR")]
        folder: PathBuf,
        #[arg(long, value_name = "ADDRESS")]
        listen: SocketAddr,
    },
    Show {
        #[arg(value_name = "DIR")]
        folder: PathBuf,
    },
    Trust {
        #[arg(value_name = "DIR")]
        folder: PathBuf,
        #[arg(long, value_name = "FILE")]
        policy: PathBuf,
    },
}

impl Witness {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let folder = match self {
            Self::Run { folder, listen } => return serve(globals.output(), WitnessFolder::open(folder)?, listen).await,
            Self::Init { folder, name, policy } => WitnessFolder::create(
                folder,
                &name,
                &read_policy(&policy)?,
                &Zeroizing::new(clock::clock_and_random()?.random_bytes()),
            )?,
            Self::Show { folder } => WitnessFolder::open(folder)?,
            Self::Trust { folder, policy } => {
                let folder = WitnessFolder::open(folder)?;
                folder.replace_trusted_policy(&read_policy(&policy)?)?;
                folder
            }
        };
        show(globals.output(), &folder)
    }
}

fn show(output: Output, folder: &WitnessFolder) -> Result<(), Failure> {
    let policy = folder.read_trusted_policy()?;
    let last = folder.read_last_cosigned()?;
    let refused = folder.list_refusal_files()?;
    let fields = fields![
        key: cell::text(folder.verifier_key()), ledger: policy.origin().as_str(), policy: cell::text(policy.fingerprint()),
        cosigned_size: last.head.size, cosigned_at: last.at,
    ];
    let evidence: Vec<_> = refused.iter().map(|(file, why)| fields![file, why]).collect();
    output.print_json_or_text(&fields.clone().followed_by(keys![refused: evidence]).to_json(), |page| {
        page.write_fields(fields);
        for (file, why) in &refused {
            page.write_line(format!("\n{file}"));
            page.write_message(Message::english_prose(why));
        }
    })
}

async fn serve(output: Output, folder: WitnessFolder, listen: SocketAddr) -> Result<(), Failure> {
    let _only_one = folder.lock()?;
    let system = clock::clock_and_random()?;
    let policy = folder.read_trusted_policy()?;
    let last = folder.read_last_cosigned()?;
    let not_listening = |error| Failure::failed(msg!("address-listen-failed", address = listen, error));
    let listener = TcpListener::bind(listen).await.map_err(not_listening)?;
    let address = format!("http://{}", listener.local_addr().map_err(not_listening)?);
    output.print_fields(fields![address, ledger: policy.origin().as_str(), cosigned_size: last.head.size])?;

    tokio::select! {
        () = folder.serve(listener, system.clock, Arc::new(output)) => {}
        () = signals::wait_for_termination() => {}
    }
    Ok(())
}
