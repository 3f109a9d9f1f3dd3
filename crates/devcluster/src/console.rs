//! The consoles of a local cluster. There are two, because the two signatures that end retention come through two consoles.
//!
//! They are registered and listed by the same calls as real ones. Every step is skipped where it was taken, so a start that
//! broke off goes on.

use std::ffi::OsString;
use std::fs;

use std::path::{Path, PathBuf};
use std::time::Duration;

use strongroom_bootstrap::authority::{AskPassphrase, load_authority, write_certificate_and_key};
use strongroom_bootstrap::home::{create_private_folder, write_private_atomically};
use strongroom_bootstrap::{clock, welcome};
use strongroom_client::{Client, Failure};

use strongroom_net::pki::AuthorityKind;
use strongroom_proto::admin::{ListPrincipalsRequest, RegisterPrincipalRequest};
use strongroom_proto::identity::{Console, SetConsolesRequest, ShowConsolesRequest};
use strongroom_types::{Role, msg};

use tokio::time::{sleep, timeout};

use crate::folder::DevFolder;
use crate::health::probe_first_reply_byte;
use crate::process::{self, Process};
use crate::{node, ports};

const NAMES: [&str; 2] = ["console", "console-2"];
const PORT_FILE: &str = "port";
const UP_TIMEOUT: Duration = Duration::from_secs(60);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

pub struct ConsoleFolder {
    name: &'static str,
    path: PathBuf,
    context: PathBuf,
    port: u16,
}

/// The consoles that were made, whether they run or not.
pub fn all_consoles(cluster: &DevFolder) -> impl Iterator<Item = ConsoleFolder> {
    NAMES.into_iter().filter_map(|name| {
        let path = folder_path(cluster, name);
        let port = fs::read_to_string(path.join(PORT_FILE)).ok()?.trim().parse().ok()?;
        Some(ConsoleFolder { name, path, context: cluster.context_file(), port })
    })
}

/// The addresses of those that run.
pub fn running_origins(cluster: &DevFolder) -> Vec<String> {
    all_consoles(cluster)
        .filter(|console| process::running_pid(console).is_some())
        .map(|console| console.origin())
        .collect()
}

/// Makes and starts the consoles of a cluster that is in service, and returns when they answer.
pub async fn start_consoles(cluster: &DevFolder, passphrase: &AskPassphrase<'_>) -> Result<(), Failure> {
    for (name, port) in NAMES.into_iter().zip(ports::free_ports(NAMES.len(), &clock::clock_and_random()?)?) {
        let folder = folder_path(cluster, name);
        if !folder.join(PORT_FILE).exists() {
            certify_and_register(cluster, name, passphrase).await?;
            create_private_folder(&folder)?;
            write_private_atomically(&folder.join(PORT_FILE), format!("{port}\n").as_bytes())?;
        }
    }
    set_console_list_if_empty(cluster).await?;
    for console in all_consoles(cluster) {
        process::start(&console)?;
        if !timeout(UP_TIMEOUT, console.wait_until_answering()).await.unwrap_or(false) {
            return Err(Failure::failed(msg!("dev-console-start-failed", origin = console.origin()))
                .or_hint(msg!("hint-see-process-log", path = console.log().display())));
        }
    }
    Ok(())
}

async fn certify_and_register(cluster: &DevFolder, name: &str, passphrase: &AskPassphrase<'_>) -> Result<(), Failure> {
    let root = cluster.root();
    let (entry, files) = welcome::context_identity_entry(name);
    let certificate = root.join(&files.certificate);
    if !certificate.exists() {
        let authority = load_authority(&root.join("pki"), AuthorityKind::Client, passphrase)?;
        let issued = authority.issue_client_certificate(name, authority.validity_from_now_to_own_end(clock::now()?))?;
        write_certificate_and_key(&root.join("identities"), name, &issued.certificate_pem, &issued.key_pem)?;
    }
    let mut context = node::read_context(&cluster.context_file())?;
    context.identities.insert(entry, files);
    node::write_context(&cluster.context_file(), &context)?;
    let security = Client::connect(&cluster.load_context()?, Some("security"))?;
    if security.ask(ListPrincipalsRequest {}).await?.principals.iter().all(|known| known.principal_id != name) {
        let certificate = fs::read(&certificate).map_err(Failure::file_error_mapper("read", &certificate))?.into();
        let principal_id = name.to_owned();
        let roles = vec![Role::Console.name().to_owned()];
        security
            .sign_and_ask(RegisterPrincipalRequest { principal_id, certificate, roles, ..Default::default() })
            .await?;
    }
    Ok(())
}

/// Tells the cluster where its consoles are, unless it was told of any.
async fn set_console_list_if_empty(cluster: &DevFolder) -> Result<(), Failure> {
    let context = cluster.load_context()?;
    let listed = |console: ConsoleFolder| Console { principal_id: console.name.to_owned(), origin: console.origin() };
    for signer in ["security", "head"] {
        let client = Client::connect(&context, Some(signer))?;
        let known = client.ask(ShowConsolesRequest {}).await?;
        if known.consoles.is_empty() && known.proposed_by != signer {
            let rp_id = "localhost".to_owned();
            let consoles = all_consoles(cluster).map(listed).collect();
            client.sign_and_ask(SetConsolesRequest { rp_id, consoles, ..Default::default() }).await?;
        }
    }
    Ok(())
}

impl ConsoleFolder {
    fn origin(&self) -> String {
        format!("http://localhost:{}", self.port)
    }

    /// Waits until it answers; false where its process ends first.
    async fn wait_until_answering(&self) -> bool {
        let address = format!("127.0.0.1:{}", self.port);
        let request = format!("GET / HTTP/1.0\r\nHost: localhost:{}\r\n\r\n", self.port);
        loop {
            sleep(POLL_INTERVAL).await;
            let has_answered = probe_first_reply_byte(&address, &request).await.is_ok();
            let runs = process::running_pid(self).is_some();
            if has_answered || !runs {
                return runs;
            }
        }
    }
}

impl Process for ConsoleFolder {
    fn name(&self) -> &str {
        self.name
    }

    fn folder(&self) -> &Path {
        &self.path
    }

    fn log(&self) -> PathBuf {
        self.path.join("console.log")
    }

    fn arguments(&self) -> Vec<OsString> {
        let origin = self.origin();
        let Self { name, port, .. } = self;
        let words =
            format!("console run --as {name} --origin {origin} --listen 127.0.0.1:{port} --trial-identities --context");
        words
            .split(' ')
            .map(OsString::from)
            .chain([self.context.clone().into(), "--packages".into(), self.path.join("packages").into()])
            .collect()
    }
}

fn folder_path(cluster: &DevFolder, name: &str) -> PathBuf {
    cluster.root().join("consoles").join(name)
}
