//! The authority of nodes is replaced in three rounds, so that any two nodes take each other's certificates at every moment.
//!
//! ```text
//!            before   trust      use        finish
//!  trusts    old      old, new   old, new   new
//!  shows     old      old        new        new
//! ```
//! It takes no two people: a certificate alone opens nothing, and every node keeps the key that it is registered with
//! (`docs/dev/design/identity.md`).

use std::path::{Path, PathBuf};

use clap::{Args, ValueEnum};
use strongroom_bootstrap::authority::{file_stem, load_authority};
use strongroom_bootstrap::clock::{self, now};
use strongroom_bootstrap::home::{HOME, NodeHome, create_private_folder, read_text};
use strongroom_bootstrap::letter::LetterKind;
use strongroom_client::Failure;
use strongroom_i18n::{columns, fields};
use strongroom_net::pki::{self, Authority, AuthorityKind, IssuedBy};
use strongroom_terminal::session::Globals;
use strongroom_types::rows::encode;
use strongroom_types::{ClusterId, NodeId, msg, with_causes};

use crate::passphrase::Passphrase;
use crate::show;

#[derive(Debug, Args)]
pub(crate) struct New {
    #[arg(required = true, value_name = "FILE")]
    certificates: Vec<PathBuf>,
    #[arg(long, value_name = "DIR")]
    to: PathBuf,
    #[command(flatten)]
    passphrase: Passphrase,
}

#[derive(Debug, Args)]
pub(crate) struct Take {
    step: Step,
    file: PathBuf,
    #[arg(long, value_name = "DIR", env = "STRONGROOM_HOME", default_value = HOME)]
    home: PathBuf,
}

/// Each includes those before it, for a node that was away.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, ValueEnum)]
enum Step {
    Trust,
    Use,
    Finish,
}

/// The certificates for one node, in PEM. Nothing in it is secret.
#[derive(minicbor::Encode, minicbor::Decode)]
struct Carried {
    #[n(0)]
    authority: String,
    #[n(1)]
    certificate: String,
}

impl New {
    pub(crate) fn reissue_peer_certificates(self, globals: &Globals) -> Result<(), Failure> {
        let nodes = self.certificates.iter().map(|path| Present::read(path)).collect::<Result<Vec<_>, _>>()?;
        let authority = self.load_or_create_authority(globals, nodes.first().expect("one file is required").cluster)?;
        let issuer = pki::key_hash_of_certificate(authority.certificate_pem().as_bytes())?.short();
        let mut written = Vec::new();
        for (Present { cluster, node, key }, path) in nodes.iter().zip(&self.certificates) {
            if *cluster != authority.cluster() {
                return Err(not_peer_certificate_failure(path));
            }
            let certificate =
                authority.certify_peer_key(key, *node, &[], authority.validity_from_now_to_own_end(now()?))?;
            let carried = Carried { authority: authority.certificate_pem().to_owned(), certificate };
            let file = self.to.join(format!("{node}.authority"));
            LetterKind::PeerAuthority.write(&file, &[node.to_string()], &encode(&carried))?;
            written.push((*node, file));
        }
        let columns = columns![it: (NodeId, PathBuf); node: it.0, issuer: issuer, file: it.1];
        globals.output().print_rows_with_json(
            &written.iter().map(|row| columns.fields_of_row(row).to_json()).collect(),
            &written,
            &columns,
        )
    }

    /// The authority in the folder; it is made where there is none.
    fn load_or_create_authority(&self, globals: &Globals, cluster: ClusterId) -> Result<Authority, Failure> {
        let file = |extension| self.to.join(file_stem(AuthorityKind::Peer)).with_extension(extension);
        if file("key").exists() {
            return load_authority(&self.to, AuthorityKind::Peer, &self.passphrase.lazy_provider(globals.output()));
        }
        let authority = Authority::create(AuthorityKind::Peer, cluster, now()?)?;
        let key = authority.key_pem().encrypt_with_passphrase(
            self.passphrase.choose_new(globals.output())?,
            clock::clock_and_random()?.random_bytes(),
        )?;
        create_private_folder(&self.to)?;
        // The key comes last: where it is, the authority is whole.
        pki::write_certificate(&file("pem"), authority.certificate_pem())?;
        pki::write_private_key(&file("key"), &key)?;
        Ok(authority)
    }
}

impl Take {
    pub(crate) fn install_authority_on_node(self, globals: &Globals) -> Result<(), Failure> {
        let config = NodeHome::at(&self.home).load_config()?;
        let tls = &config.tls;
        let Carried { authority, certificate } = minicbor::decode(&LetterKind::PeerAuthority.read(&self.file)?)
            .map_err(|error| {
                Failure::from_operation_and_cause(
                    msg!("file-unusable", path = self.file.display()),
                    with_causes!(error),
                )
            })?;
        let is_own = Present::from_pem(&certificate) == Some(Present::read(&tls.peer_certificate)?);
        let issuer = match pki::authority_keys_with_issuer_flag(&authority, &certificate)?.as_slice() {
            [(issuer, true)] if is_own => *issuer,
            _ => {
                let message = msg!("peer-authority-wrong-node", path = self.file, node = config.node);
                return Err(Failure::failed(message).or_hint(msg!("hint-use-current-certificate-file")));
            }
        };
        let trusted = read_text(&tls.peer_ca)?;
        if !pki::authority_keys_with_issuer_flag(&trusted, &certificate)?.contains(&(issuer, true)) {
            pki::write_certificate(&tls.peer_ca, &format!("{}\n{authority}", trusted.trim_end()))?;
        }
        if self.step >= Step::Use {
            pki::write_certificate(&tls.peer_certificate, &certificate)?;
        }
        if self.step == Step::Finish {
            pki::write_certificate(&tls.peer_ca, &authority)?;
        }
        let fields = fields![node: config.node, issuer: issuer.short()];
        show::print_with_notes(globals.output(), &fields.to_json(), fields, [msg!("hint-restart-for-peer-authority")])
    }
}

/// The facts of a node's certificate that its next one must keep.
#[derive(PartialEq, Eq)]
struct Present {
    cluster: ClusterId,
    node: NodeId,
    key: Vec<u8>,
}

impl Present {
    fn read(path: &Path) -> Result<Self, Failure> {
        Self::from_pem(&read_text(path)?).ok_or_else(|| not_peer_certificate_failure(path))
    }

    fn from_pem(pem: &str) -> Option<Self> {
        let facts = pki::parse_facts(pem.as_bytes()).ok()?;
        let IssuedBy::Authority { kind: AuthorityKind::Peer, cluster } = facts.issuer else { return None };
        Some(Self {
            cluster,
            node: facts.subject.parse().ok()?,
            key: pki::public_key_of_certificate(pem.as_bytes()).ok()?,
        })
    }
}

fn not_peer_certificate_failure(path: &Path) -> Failure {
    Failure::failed(msg!("peer-certificate-not-of-cluster", path = path.display()))
}
