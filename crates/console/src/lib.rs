//! The web console 证据库房: pages made on the server, for people who never type a command.
//!
//! It is a client like any other. It stores only the nodes' addresses and packages that wait for their download, and whatever it does for a person is a gRPC call that the cluster judges
//! as that person's (`docs/dev/design/applications.md`). A request goes this way:
//!
//! ```text
//! server ─► guard: host, origin, form key ─► login: who? ─► route: a role for it? ─► screen ─► layout
//!                                                        form · sign · refused ◄──────┘ where it stops early
//! ```
//!
//! Each module uses only those listed before it: the parts that screens share, then the screens, their table, and the server.

mod markup;

mod url;

mod words;

mod guard;

mod gateway;

mod subject;

mod routing;

mod reply;

mod assets;

mod icon;

mod guide;

mod session;

mod workshop;

mod viewings;

mod previews;

mod console;

mod offer;

mod page_request;

mod time;

mod form;

mod translate;

mod login;

mod may;

mod parts;

mod pick;

mod menu;

mod layout;

mod refused;

mod sign;

mod streaming;

mod handler;

mod screens;

pub mod route;

mod server;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use strongroom_client::{Client, ClientError, ClientSettings, Context, ReceiptVerifier};
use strongroom_net::tls::CertificateFiles;
use strongroom_types::{Refusal, Timing};
use tokio::net::TcpListener;

use crate::console::Console;
pub use crate::gateway::Gateways;
pub use crate::workshop::MakePackage;

/// How long a call is tried: longer than an election, and shorter than people wait for a page.
const TIMEOUT: Duration = Duration::from_secs(15);
/// How often the files of certificates are looked at for renewed ones.
const CERTIFICATES_PERIOD: Duration = Duration::from_secs(60);

/// How a console runs.
pub struct Settings {
    /// Its address as browsers have it, such as `https://n2.jlzx.example` or `http://localhost:8080`.
    pub origin: String,
    /// The certificate that it shows browsers. Without one it serves only this machine, or only its gateways.
    pub tls: Option<Arc<CertificateFiles>>,
    /// The TLS gateways before it.
    pub gateways: Gateways,
    /// Its secret at the OpenID provider. Without one it offers no single sign-on.
    pub sso_secret: Option<zeroize::Zeroizing<String>>,
    /// Its own identity in the context; none for the default one.
    pub identity: Option<String>,
    /// Lets visitors enter a trial cluster as any identity of the context, without a passkey.
    pub trial_identities: bool,
    /// Checks receipts before people get them.
    pub verify_receipt: Arc<ReceiptVerifier>,
    /// Where packages are assembled. It holds them encrypted, for three days at most.
    pub packages: std::path::PathBuf,
    pub make_package: Arc<MakePackage>,
}

impl Settings {
    /// Whether browsers reach it by TLS, its own or a gateway's.
    fn has_tls(&self) -> bool {
        self.tls.is_some() || !self.gateways.is_empty()
    }
}

/// Why a console does not start.
#[derive(Debug, thiserror::Error)]
pub enum ConsoleError {
    /// Browsers would not offer passkeys there.
    #[error(
        "{0:?} is no address for a console: write https://NAME with a certificate, or http://localhost:PORT without"
    )]
    Origin(String),
    /// Other machines could reach what is meant for this one.
    #[error("without a certificate, or with trial identities, a console listens on a loopback address only")]
    NotLoopback,
    /// The context or the console's identity cannot be used.
    #[error(transparent)]
    Client(#[from] ClientError),
    /// The speed of a trial's timers is none.
    #[error(transparent)]
    Timing(#[from] Refusal),
    /// TLS cannot be set up.
    #[error(transparent)]
    Tls(#[from] rustls::Error),
}

/// Serves browsers until `stop` is ready. It fails only before it serves: if the cluster does not answer, the pages say so.
pub fn run<'a>(
    settings: Settings,
    context: Context,
    listener: TcpListener,
    stop: impl Future<Output = ()> + Send + 'a,
) -> BoxFuture<'a, Result<(), ConsoleError>> {
    run_boxed(settings, context, listener, Box::pin(stop))
}

/// Not generic, so that the server is compiled here and not again by each caller.
fn run_boxed(
    settings: Settings,
    context: Context,
    listener: TcpListener,
    stop: BoxFuture<'_, ()>,
) -> BoxFuture<'_, Result<(), ConsoleError>> {
    Box::pin(async move {
        let is_loopback = listener.local_addr().is_ok_and(|address| address.ip().is_loopback());
        if !is_loopback && (!settings.has_tls() || settings.trial_identities) {
            return Err(ConsoleError::NotLoopback);
        }
        let console = Arc::new(build_console(&settings, &context)?);
        let tls = settings.tls.clone().map(server::tls_acceptor).transpose()?;
        let certificates = settings.tls.iter().chain([console.client.certificate()]);
        let watches: Vec<_> =
            certificates.map(|files| Arc::clone(files).reload_periodically(CERTIFICATES_PERIOD)).collect();
        tokio::select! {
            () = server::serve(&console, listener, tls) => {}
            () = console.sessions.run_idle_login_closer(&console.client) => {}
            () = console.viewings.run_expiry_loop(&console.client) => {}
            () = console.previews.run_expiry_loop(&console.client, console.timing) => {}
            () = console.workshop.run_maintenance_loop(&console.client) => {}
            _ = futures::future::join_all(watches) => {}
            () = stop => {}
        }
        Ok(())
    })
}

fn build_console(settings: &Settings, context: &Context) -> Result<Console, ConsoleError> {
    let site = guard::Site::from_origin(&settings.origin).filter(|site| site.is_secure == settings.has_tls());
    let site = site.ok_or_else(|| ConsoleError::Origin(settings.origin.clone()))?;
    let connect = |identity| {
        let calling = ClientSettings { patience: TIMEOUT, ..ClientSettings::for_command() };
        Client::connect_with(context, identity, calling)
    };
    let mut trial_clients = BTreeMap::new();
    if settings.trial_identities {
        for name in context.identity_names() {
            trial_clients.insert(name.to_owned(), connect(Some(name))?);
        }
    }
    let client = connect(settings.identity.as_deref())?;
    let speed = if settings.trial_identities { std::env::var_os(Timing::VARIABLE) } else { None };
    Ok(Console {
        timing: Timing::for_trial(speed)?,
        site,
        routes: route::all_routes().collect(),
        client,
        trial_clients,
        sso_secret: settings.sso_secret.clone(),
        gateways: settings.gateways.clone(),
        sessions: session::Sessions::default(),
        viewings: viewings::Viewings::default(),
        previews: previews::Previews::default(),
        workshop: workshop::Workshop::new(settings.packages.clone(), Arc::clone(&settings.make_package)),
        verify_receipt: Arc::clone(&settings.verify_receipt),
    })
}
