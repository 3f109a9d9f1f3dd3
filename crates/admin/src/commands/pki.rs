//! `strongroom pki`: authorities and certificates, as files. Needs no cluster; the authorities' keys stay offline.

use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use strongroom_bootstrap::admission::{EncryptedLetter as _, RenewalKey};
use strongroom_bootstrap::authority::{file_stem, load_authority, write_certificate_and_key};
use strongroom_bootstrap::clock::{self, now};
use strongroom_bootstrap::home::{read_genesis, read_node_request, read_text};
use strongroom_bootstrap::welcome::{self, Welcome};
use strongroom_client::Failure;
use strongroom_files::file_name::check_name;
use strongroom_i18n::cell::{self, Cell};
use strongroom_i18n::{fields, keys, text_file};
use strongroom_net::pki::{
    self, Authority, AuthorityKind, CertificateFacts, CertificateUse, IssuedBy, IssuedCertificate, RenewalAuthority,
    SERVER_DAYS, Validity,
};
use strongroom_terminal::session::Globals;
use strongroom_types::{ClusterId, Message, NodeId, msg};

use crate::compared::Compared;
use crate::passphrase::Passphrase;
use crate::show;

#[derive(Debug, Subcommand)]
pub(crate) enum Pki {
    CreateAuthorities {
        #[arg(long, value_name = "DIR")]
        to: PathBuf,
        #[arg(long)]
        cluster: Option<ClusterId>,
        #[command(flatten)]
        passphrase: Passphrase,
    },
    NewPeerAuthority(crate::peer_authority::New),
    IssueClient {
        name: String,
        #[command(flatten)]
        issue: Issue,
    },
    IssueServer {
        name: String,
        #[arg(long = "host", required = true)]
        hosts: Vec<String>,
        #[command(flatten)]
        issue: Issue,
    },
    IssuePeer {
        node: NodeId,
        #[arg(long = "host")]
        hosts: Vec<String>,
        #[command(flatten)]
        issue: Issue,
    },
    IssueRenewal {
        request: PathBuf,
        #[arg(long, value_name = "DIR")]
        authorities: PathBuf,
        #[arg(long, value_name = "FILE")]
        to: PathBuf,
        #[command(flatten)]
        compared: Compared,
        #[command(flatten)]
        passphrase: Passphrase,
    },
    Sign {
        request: PathBuf,
        #[arg(long, value_name = "DIR")]
        authorities: PathBuf,
        #[arg(long, value_name = "DIR", default_value = ".")]
        to: PathBuf,
        #[command(flatten)]
        life: Life,
        #[command(flatten)]
        compared: Compared,
        #[command(flatten)]
        passphrase: Passphrase,
    },
    Inspect {
        file: PathBuf,
    },
    Renew {
        file: PathBuf,
        #[arg(long, value_name = "DIR")]
        authorities: PathBuf,
        #[command(flatten)]
        life: Life,
        #[command(flatten)]
        passphrase: Passphrase,
    },
}

/// How long a certificate is good.
#[derive(Clone, Copy, Debug, Args)]
pub(crate) struct Life {
    #[arg(long)]
    days: Option<u32>,
}

impl Life {
    /// The rows say who may call, so the end of a certificate adds nothing. Only what nodes show clients has to end soon.
    fn validity_for(self, usage: CertificateUse, authority: &Authority) -> Result<Validity, Failure> {
        let now = now()?;
        Ok(match (self.days, usage) {
            (Some(days), _) => Validity::for_days_from(now, days),
            (None, CertificateUse::Server) => Validity::for_days_from(now, SERVER_DAYS),
            (None, _) => authority.validity_from_now_to_own_end(now),
        })
    }
}

#[derive(Debug, Args)]
pub(crate) struct Issue {
    #[arg(long, value_name = "DIR")]
    authorities: PathBuf,
    #[arg(long, value_name = "DIR")]
    to: PathBuf,
    #[command(flatten)]
    life: Life,
    #[command(flatten)]
    passphrase: Passphrase,
}

impl Pki {
    pub(crate) fn run(self, globals: &Globals) -> Result<(), Failure> {
        match self {
            Self::CreateAuthorities { to, cluster, passphrase } => {
                let system = clock::clock_and_random()?;
                let cluster = cluster.unwrap_or_else(|| ClusterId::new(system.random_bytes()));
                let passphrase = passphrase.choose_new(globals.output())?;
                create_folder(&to)?;
                for kind in [AuthorityKind::Client, AuthorityKind::Peer] {
                    let authority = Authority::create(kind, cluster, now()?)?;
                    let key = authority.key_pem().encrypt_with_passphrase(passphrase, system.random_bytes())?;
                    write_certificate_and_key(&to, file_stem(kind), authority.certificate_pem(), &key)?;
                }
                show::print_with_notes(
                    globals.output(),
                    &keys![cluster, folder: to].to_json(),
                    fields![cluster, data: to],
                    [],
                )
            }
            Self::NewPeerAuthority(new) => new.reissue_peer_certificates(globals),
            Self::IssueClient { name, issue } => {
                issue.issue_certificate_and_key(globals, &name, CertificateUse::Client, |by, life| {
                    Ok(by.issue_client_certificate(&name, life)?)
                })
            }
            Self::IssueServer { name, hosts, issue } => {
                issue.issue_certificate_and_key(globals, &name, CertificateUse::Server, |by, life| {
                    Ok(by.issue_server_certificate(&name, &hosts, life)?)
                })
            }
            Self::IssuePeer { node, hosts, issue } => {
                issue.issue_certificate_and_key(globals, &node.to_string(), CertificateUse::Peer, |by, life| {
                    Ok(by.issue_peer_certificate(node, &hosts, life)?)
                })
            }
            Self::IssueRenewal { request, authorities, to, compared, passphrase } => {
                let request = read_node_request(&request)?;
                let output = globals.output();
                compared.confirm_fingerprint(
                    globals,
                    "fingerprint",
                    &request.fingerprint(),
                    &msg!("confirm-machine-fingerprint"),
                )?;
                let clients = load_authority(&authorities, AuthorityKind::Client, &passphrase.lazy_provider(output))?;
                let renewal =
                    RenewalKey(RenewalAuthority::create(&clients, now()?)?.expose_certificate_and_key().to_owned());
                renewal.write(&to, &request, std::slice::from_ref(&request.client_address))?;
                output.print_fields(fields![address: request.client_address, file: to])
            }
            Self::Inspect { file } => {
                let bytes = text_file::read_pem_or_der(&file).map_err(Failure::file_error_mapper("read", &file))?;
                print_certificate(globals, &file, &pki::parse_facts(&bytes)?)
            }
            Self::Sign { request, authorities, to, life, compared, passphrase } => {
                let (name, key) = read_and_confirm_request(globals, &request, &compared)?;
                let output = globals.output();
                let authority = load_authority(&authorities, AuthorityKind::Client, &passphrase.lazy_provider(output))?;
                let validity = life.validity_for(CertificateUse::Client, &authority)?;
                let certificate = authority.certify_key(&key, CertificateUse::Client, &name, &[], validity)?;
                create_folder(&to)?;
                let path = to.join(format!("{name}.pem"));
                pki::write_certificate(&path, &certificate)?;
                write_welcome(globals, &authorities, &to, &name, &certificate)?;
                print_certificate(globals, &path, &pki::parse_facts(certificate.as_bytes())?)
            }
            Self::Renew { file, authorities, life, passphrase } => {
                renew(globals, &file, &authorities, life, &passphrase)
            }
        }
    }
}

impl Issue {
    fn issue_certificate_and_key(
        &self,
        globals: &Globals,
        name: &str,
        usage: CertificateUse,
        issue: impl FnOnce(&Authority, Validity) -> Result<IssuedCertificate, Failure>,
    ) -> Result<(), Failure> {
        let kind = if matches!(usage, CertificateUse::Peer) { AuthorityKind::Peer } else { AuthorityKind::Client };
        let authority = load_authority(&self.authorities, kind, &self.passphrase.lazy_provider(globals.output()))?;
        let issued = issue(&authority, self.life.validity_for(usage, &authority)?)?;
        create_folder(&self.to)?;
        let path = write_certificate_and_key(&self.to, name, &issued.certificate_pem, &issued.key_pem)?;
        if usage == CertificateUse::Client {
            globals.output().warn(msg!("key-without-passphrase"));
        }
        print_certificate(globals, &path, &pki::parse_facts(issued.certificate_pem.as_bytes())?)
    }
}

/// The name and the key in a request for a certificate, once its fingerprint was compared.
fn read_and_confirm_request(
    globals: &Globals,
    request: &Path,
    compared: &Compared,
) -> Result<(String, Vec<u8>), Failure> {
    let pem = text_file::read_pem_or_der(request).map_err(Failure::file_error_mapper("read", request))?;
    let asked = pki::parse_signing_request(&pem)?;
    let stem = || request.file_stem().unwrap_or_default().to_string_lossy().into_owned();
    let name = asked.name.unwrap_or_else(stem);
    check_name(&name).map_err(Failure::usage)?;
    let output = globals.output();
    output.warn(output.lang.join_with_colon(output.lang.column_head("person"), &name));
    compared.confirm_fingerprint(
        globals,
        "fingerprint",
        &welcome::public_key_fingerprint(&asked.key),
        &msg!("confirm-person-fingerprint"),
    )?;
    Ok((name, asked.key))
}

/// Writes what somebody needs besides their key, where the context is the founder's: the genesis file lies beside it.
fn write_welcome(
    globals: &Globals,
    authorities: &Path,
    to: &Path,
    name: &str,
    certificate: &str,
) -> Result<(), Failure> {
    let Some(context) = &globals.context else { return Ok(()) };
    let output = globals.output();
    let path = context.with_file_name("genesis.cbor");
    if !path.exists() {
        output.warn(msg!("welcome-needs-bootstrap-context"));
        return Ok(());
    }
    let genesis = read_genesis(&path)?;
    let peers = read_text(&authorities.join(format!("{}.pem", file_stem(AuthorityKind::Peer))))?;
    let place = welcome::ClusterAccess::from_context(&globals.load_context()?, &genesis, &peers)?;
    output.warn(output.lang.join_with_colon(output.lang.column_head("cluster_fingerprint"), place.fingerprint()?));
    let welcome = Welcome { name: name.to_owned(), certificate: certificate.to_owned(), place };
    let path = to.join(format!("{name}.welcome"));
    welcome.write(&path, &[name.to_owned()])?;
    output.warn(msg!("welcome-written", path, person = name));
    Ok(())
}

fn renew(globals: &Globals, file: &Path, folder: &Path, life: Life, passphrase: &Passphrase) -> Result<(), Failure> {
    let pem = read_text(file)?;
    let facts = pki::parse_facts(pem.as_bytes())?;
    let kind = match facts.issuer {
        IssuedBy::Authority { kind, .. } => kind,
        IssuedBy::Other(name) => {
            return Err(Failure::failed(msg!("certificate-foreign-issuer", path = file.display(), issuer = name)));
        }
    };
    let authority = load_authority(folder, kind, &passphrase.lazy_provider(globals.output()))?;
    let renewed = authority.renew_certificate(&pem, life.validity_for(facts.usage, &authority)?)?;
    pki::write_certificate(file, &renewed)?;
    print_certificate(globals, file, &pki::parse_facts(renewed.as_bytes())?)
}

fn create_folder(path: &Path) -> Result<(), Failure> {
    std::fs::create_dir_all(path).map_err(Failure::file_error_mapper("create", path))
}

fn print_certificate(globals: &Globals, file: &Path, facts: &CertificateFacts) -> Result<(), Failure> {
    let issuer = match &facts.issuer {
        IssuedBy::Authority { kind: AuthorityKind::Client, cluster } => msg!("the-issuer-of-clients", cluster),
        IssuedBy::Authority { kind: AuthorityKind::Peer, cluster } => msg!("the-issuer-of-peers", cluster),
        IssuedBy::Other(name) => Message::text(name),
    };
    let CertificateFacts { subject, not_before, not_after, key_hash, .. } = facts;
    let mut json = keys![file, subject, issuer, not_before, not_after, key_hash].to_json();
    json["use"] = usage_name(facts.usage).into();
    let fields = fields![
        file, subject, kind: cell::code("certificate_kind", usage_name(facts.usage)), issuer, good_from: not_before,
        good_until: Cell::End(*not_after), key: key_hash,
    ];
    show::print_with_notes(globals.output(), &json, fields, [])
}

const fn usage_name(usage: CertificateUse) -> &'static str {
    match usage {
        CertificateUse::Authority => "authority",
        CertificateUse::Client => "client",
        CertificateUse::Server => "server",
        CertificateUse::Peer => "peer",
        CertificateUse::Other => "other",
    }
}
