//! The web console 证据库房: pages made on the server, for people who never type a command.
//!
//! It is a client like any other. It stores nothing, and whatever it does for a person is a gRPC call that the cluster judges
//! as that person's (`docs/adr/0047-the-console.md`). A request goes this way:
//!
//! ```text
//! server ─► guard: host, origin, form key ─► session: who? ─► route: a role for it? ─► screen ─► layout
//!                                                          form · sign · refused ◄──────┘ where it stops early
//! ```

mod server;

mod guard;
pub mod route;
mod session;
mod viewings;
mod visit;

mod form;
mod pick;
mod refused;
mod reply;
mod sign;

mod assets;
mod layout;
mod parts;
mod words;

mod screens;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use strongroom_client::{Client, ClientError, ClientSettings, Context, VerifyReceipt};
use strongroom_net::tls::CertificateFiles;
use tokio::net::TcpListener;

/// How long a call is tried: longer than an election, and shorter than people wait for a page.
const PATIENCE: Duration = Duration::from_secs(15);
/// How often the files of certificates are looked at for renewed ones.
const CERTIFICATES_PERIOD: Duration = Duration::from_secs(60);

/// How a console runs.
pub struct Settings {
    /// Its address as browsers have it, such as `https://n2.jlzx.example` or `http://localhost:8080`.
    pub origin: String,
    /// The certificate that it shows browsers. Without one it serves this machine only.
    pub tls: Option<Arc<CertificateFiles>>,
    /// Its own identity in the context; none for the default one.
    pub identity: Option<String>,
    /// Lets visitors enter a trial cluster as any identity of the context, without a passkey.
    pub trial_identities: bool,
    /// Checks receipts before people get them.
    pub verify_receipt: Arc<VerifyReceipt>,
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
    /// TLS cannot be set up.
    #[error(transparent)]
    Tls(#[from] rustls::Error),
}

/// What all visits share.
pub(crate) struct Console {
    pub(crate) settings: Settings,
    pub(crate) site: guard::Site,
    /// The cluster in the console's own name.
    pub(crate) client: Client,
    /// The identities that visitors of a trial may take.
    pub(crate) trial_clients: BTreeMap<String, Client>,
    pub(crate) sessions: session::Sessions,
    pub(crate) viewings: viewings::Viewings,
}

/// Serves browsers until `stop` is ready.
///
/// # Errors
/// [`ConsoleError`], before anything is served. A cluster that does not answer is no error: the pages say so.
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
        if !is_loopback && (settings.tls.is_none() || settings.trial_identities) {
            return Err(ConsoleError::NotLoopback);
        }
        let console = Arc::new(Console::new(settings, &context)?);
        let tls = console.settings.tls.clone().map(server::acceptor).transpose()?;
        let certificates = console.settings.tls.iter().chain([console.client.certificate()]);
        let watches: Vec<_> = certificates.map(|files| Arc::clone(files).watch(CERTIFICATES_PERIOD)).collect();
        tokio::select! {
            () = server::serve(&console, listener, tls) => {}
            () = session::close_silent(&console) => {}
            () = console.viewings.watch() => {}
            _ = futures::future::join_all(watches) => {}
            () = stop => {}
        }
        Ok(())
    })
}

impl Console {
    fn new(settings: Settings, context: &Context) -> Result<Self, ConsoleError> {
        let site = guard::Site::of(&settings.origin).filter(|site| site.is_secure == settings.tls.is_some());
        let site = site.ok_or_else(|| ConsoleError::Origin(settings.origin.clone()))?;
        let connect = |identity| {
            let calling = ClientSettings { patience: PATIENCE, nodes: Some(Arc::default()), ..Default::default() };
            Client::connect_with(context, identity, calling)
        };
        let mut trial_clients = BTreeMap::new();
        for name in context.identity_names().filter(|_| settings.trial_identities) {
            trial_clients.insert(name.to_owned(), connect(Some(name))?);
        }
        let client = connect(settings.identity.as_deref())?;
        Ok(Self {
            settings,
            site,
            client,
            trial_clients,
            sessions: session::Sessions::default(),
            viewings: viewings::Viewings::default(),
        })
    }
}
