//! `strongroom console`: serves the web console. It keeps only packages that wait for their download, so any machine that reaches the nodes can run one.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;

use clap::Subcommand;
use strongroom_client::{ClientError, Failure};
use strongroom_console::{ConsoleError, Settings};
use strongroom_engine::receipt::CustodyRecords;
use strongroom_net::tls::CertificateFiles;
use strongroom_node::logging::{self, LogFormat};
use strongroom_terminal::session::Globals;
use strongroom_terminal::signals;
use strongroom_types::{msg, with_causes};
use strongroom_verify::receipts;
use tokio::net::TcpListener;
use tokio::runtime::Handle;

#[derive(Debug, Subcommand)]
pub(crate) enum Console {
    #[allow(rustdoc::bare_urls, reason = "the example is shown as help")]
    Run {
        #[arg(long, value_name = "URL")]
        origin: String,
        #[arg(long, value_name = "ADDRESS")]
        listen: SocketAddr,
        #[arg(long, value_name = "FILE", requires = "key")]
        certificate: Option<PathBuf>,
        #[arg(long, value_name = "FILE", requires = "certificate")]
        key: Option<PathBuf>,
        #[arg(long)]
        trial_identities: bool,
        #[arg(long, value_name = "DIR")]
        packages: Option<PathBuf>,
    },
}

impl Console {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let Self::Run { origin, listen, certificate, key, trial_identities, packages } = self;
        logging::start(LogFormat::from_env());
        super::doctor::machine::log_faults();
        if let Some(fault) = super::doctor::machine::ffmpeg_fault().await {
            tracing::warn!(fault = fault.english(), "some footage cannot be played, cut or masked here");
        }
        let context = globals.context()?;
        let tls = certificate.zip(key).map(|(certificate, key)| CertificateFiles::open(&certificate, &key));
        let usual = context.identity_names().find(|name| *name == "console").map(str::to_owned);
        let policy = receipts::policy_of(&context)?;
        let settings = Settings {
            origin,
            tls: tls.transpose().map_err(ClientError::from)?,
            identity: globals.identity.clone().or(usual),
            trial_identities,
            verify_receipt: Arc::new(receipts::verifier(CustodyRecords, policy.clone())),
            packages: packages.unwrap_or_else(|| cache_folder().join("packages")),
            make_package: Arc::new(move |package, client, reporter, said| {
                Handle::current().block_on(Box::pin(package.make(
                    client,
                    reporter,
                    &CustodyRecords,
                    policy.as_deref(),
                    said,
                )))
            }),
        };
        let listener = TcpListener::bind(listen).await;
        let listener =
            listener.map_err(|error| Failure::failed(msg!("address-listen-failed", address = listen, error)))?;
        let served = Box::pin(strongroom_console::run(settings, context, listener, signals::told_to_end())).await;
        served.map_err(|error| match error {
            ConsoleError::Timing(refusal) => refusal.into(),
            ConsoleError::Origin(origin) => {
                Failure::usage(msg!("console-origin-lacks-passkeys", origin)).hint(msg!("hint-use-https-or-localhost"))
            }
            ConsoleError::NotLoopback => {
                Failure::usage(msg!("console-loopback-only")).hint(msg!("hint-give-console-certificate"))
            }
            ConsoleError::Client(error) => error.into(),
            ConsoleError::Tls(error) => Failure::caused_by(msg!("start-failed"), with_causes!(error)),
        })
    }
}

/// The cache folder that systemd gives the service, or else the user's.
fn cache_folder() -> PathBuf {
    let named = |name| std::env::var_os(name).filter(|path| !path.is_empty()).map(PathBuf::from);
    let users = || {
        named("XDG_CACHE_HOME").unwrap_or_else(|| named("HOME").unwrap_or_default().join(".cache")).join("strongroom")
    };
    named("CACHE_DIRECTORY").unwrap_or_else(users)
}
