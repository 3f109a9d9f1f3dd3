//! `strongroom console`: serves the web console. It keeps only packages that wait for their download, so any machine that reaches the nodes can run one.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use clap::Subcommand;
use strongroom_bootstrap::home::read_text;
use strongroom_client::{ClientError, Failure};
use strongroom_console::{ConsoleError, Gateways, Settings};
use strongroom_engine::receipt::CustodyRecordParser;
use strongroom_net::tls::CertificateFiles;
use strongroom_node::logging::{self, LogFormat};
use strongroom_terminal::session::Globals;
use strongroom_terminal::signals;
use strongroom_types::{Message, msg, with_causes};
use strongroom_verify::receipts;
use tokio::net::TcpListener;
use tokio::runtime::Handle;
use zeroize::Zeroizing;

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
        #[arg(long = "gateway", env = "STRONGROOM_GATEWAYS", value_delimiter = ',', value_name = "ADDRESS")]
        gateways: Vec<String>,
        #[arg(long, env = "STRONGROOM_SSO_SECRET_FILE", value_name = "FILE")]
        sso_secret: Option<PathBuf>,
    },
}

impl Console {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let Self::Run { origin, listen, certificate, key, trial_identities, packages, gateways, sso_secret } = self;
        let invalid = |text| Failure::usage(msg!("console-gateway-invalid", text = Message::quoted(text)));
        let has_gateways = !gateways.is_empty();
        let gateways = Gateways::parse(&gateways).map_err(invalid)?;
        // A gateway would open a trial's door, which asks for no key, to the whole network.
        if has_gateways && trial_identities {
            return Err(Failure::usage(msg!("console-gateway-with-trial")));
        }
        logging::start(LogFormat::from_env());
        super::doctor::machine::log_platform_faults();
        if let Some(fault) = super::doctor::machine::describe_ffmpeg_faults().await {
            tracing::warn!(fault = fault.render_english(), "some footage cannot be played, cut or masked here");
        }
        if has_gateways && certificate.is_none() && !listen.ip().is_loopback() {
            tracing::warn!("footage and logins travel to the gateway in the clear; give this console a certificate");
        }
        let context = globals.load_context()?;
        let tls = certificate.zip(key).map(|(certificate, key)| CertificateFiles::open(&certificate, &key));
        let usual = context.identity_names().find(|name| *name == "console").map(str::to_owned);
        let policy = receipts::read_context_policy(&context)?;
        let settings = Settings {
            origin,
            tls: tls.transpose().map_err(ClientError::from)?,
            gateways,
            sso_secret: sso_secret.as_deref().map(read_sso_secret).transpose()?,
            identity: globals.identity.clone().or(usual),
            trial_identities,
            verify_receipt: Arc::new(receipts::build_receipt_verifier(CustodyRecordParser, policy.clone())),
            packages: packages.unwrap_or_else(|| cache_folder().join("packages")),
            make_package: Arc::new(move |package, client, reporter, said| {
                Handle::current().block_on(Box::pin(package.make_bags(
                    client,
                    reporter,
                    &CustodyRecordParser,
                    policy.as_deref(),
                    said,
                )))
            }),
        };
        let listener = TcpListener::bind(listen).await;
        let listener =
            listener.map_err(|error| Failure::failed(msg!("address-listen-failed", address = listen, error)))?;
        let served =
            Box::pin(strongroom_console::run(settings, context, listener, signals::wait_for_termination())).await;
        served.map_err(|error| match error {
            ConsoleError::Timing(refusal) => refusal.into(),
            ConsoleError::Origin(origin) => Failure::usage(msg!("console-origin-lacks-passkeys", origin))
                .or_hint(msg!("hint-use-https-or-localhost")),
            ConsoleError::NotLoopback => {
                Failure::usage(msg!("console-loopback-only")).or_hint(msg!("hint-give-console-certificate"))
            }
            ConsoleError::Client(error) => error.into(),
            ConsoleError::Tls(error) => Failure::from_operation_and_cause(msg!("start-failed"), with_causes!(error)),
        })
    }
}

fn read_sso_secret(path: &Path) -> Result<Zeroizing<String>, Failure> {
    let text = Zeroizing::new(read_text(path)?);
    let secret = strongroom_net::openid::parse_client_secret(&text).map(|secret| Zeroizing::new(secret.to_owned()));
    secret.ok_or_else(|| Failure::usage(msg!("console-sso-secret-invalid", path)))
}

/// The cache folder that systemd gives the service, or else the user's.
fn cache_folder() -> PathBuf {
    let named = |name| std::env::var_os(name).filter(|path| !path.is_empty()).map(PathBuf::from);
    let users = || {
        named("XDG_CACHE_HOME").unwrap_or_else(|| named("HOME").unwrap_or_default().join(".cache")).join("strongroom")
    };
    named("CACHE_DIRECTORY").unwrap_or_else(users)
}
