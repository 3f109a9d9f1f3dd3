//! The receiver's receipt 签收回执: signed in the receiving office, filed in the agency.

use std::path::{Path, PathBuf};

use bytes::Bytes;
use clap::Args;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use strongroom_client::copy_out::outgoing::OutgoingFolder;
use strongroom_client::{Client, Failure};
use strongroom_custody::request::package::receiver_statement;
use strongroom_engine::receipt::CustodyRecordParser;
use strongroom_i18n::{fields, text_file};
use strongroom_net::pki::{self, StatementKey};
use strongroom_package::bag;
use strongroom_proto::convert;
use strongroom_proto::package::{ListPackagesRequest, ReceivePackageRequest};
use strongroom_proto::request;
use strongroom_terminal::session::{Globals, UsualRole};
use strongroom_terminal::shown;
use strongroom_types::{ItemId, Refusal, Sha256Digest, UnixMillis, msg};
use strongroom_verify::package::verify_self_consistent;

use crate::scans;
use crate::station::StationFolder;

#[derive(Debug, Args)]
pub(crate) struct Sign {
    #[arg(value_name = "DIR")]
    package: PathBuf,
    #[arg(long, value_name = "NAME")]
    signer: String,
    #[arg(long, value_name = "FILE")]
    key: PathBuf,
    #[arg(long, value_name = "FILE")]
    to: PathBuf,
}

#[derive(Debug, Args)]
pub(crate) struct Receive {
    file: PathBuf,
    #[arg(long, value_name = "FILE", required_unless_present = "digest", conflicts_with = "digest")]
    receiver_key: Option<PathBuf>,
    #[arg(long, requires = "signer", value_name = "TEXT")]
    digest: Option<Sha256Digest>,
    #[arg(long, requires = "digest", conflicts_with = "receiver_key", value_name = "NAME")]
    signer: Option<String>,
    #[arg(long, value_name = "TIME")]
    handed_over: Option<UnixMillis>,
    #[command(flatten)]
    state: StationFolder,
}

/// The file of a receipt. It holds no key: the agency must have that from the receiver by another way.
#[derive(Serialize, Deserialize)]
struct Received {
    digest: String,
    signer: String,
    signature: String,
}

impl Sign {
    pub(super) fn verify_package_and_sign_receipt(self, globals: &Globals) -> Result<(), Failure> {
        if self.to.exists() {
            return Err(Failure::usage(msg!("path-already-exists", path = self.to.display())));
        }
        let key =
            StatementKey::load(&text_file::read(&self.key).map_err(Failure::file_error_mapper("read", &self.key))?)?;
        verify_self_consistent(&globals.output(), &CustodyRecordParser, &self.package)?;
        let manifest = self.package.join(bag::TAG_MANIFEST);
        let digest = Sha256Digest::new(
            Sha256::digest(text_file::read_bytes(&manifest).map_err(Failure::file_error_mapper("read", &manifest))?)
                .into(),
        );
        let signature = hex::encode(key.sign(receiver_statement(&digest, &self.signer).as_bytes())?);
        OutgoingFolder::put_file(
            &self.to,
            &bag::to_pretty_json(&Received { digest: digest.to_string(), signer: self.signer, signature }),
        )?;
        globals.output().print_fields(fields![digest, file: self.to])
    }
}

impl Receive {
    pub(super) async fn run(&self, globals: &Globals) -> Result<(), Failure> {
        let client = globals.connect_client(UsualRole::Archivist)?;
        let asked = match (&self.receiver_key, self.digest) {
            (Some(key), _) => self.read_signed_receipt(key)?,
            (None, digest) => {
                let digest = digest.expect("the parser asks for a key or a digest");
                request!(ReceivePackageRequest {
                    digest,
                    signer: self.signer.clone(),
                    scan_item_id: self.ingest_scan(globals, &client, digest).await?
                })
            }
        };
        let asked = ReceivePackageRequest { handed_over_unix_ms: self.handed_over.map(|time| time.0), ..asked };
        let digest = hex::encode(&asked.digest);
        shown::print_change_and_record(globals, "digest", digest, client.ask(asked).await?.record_seq)
    }

    fn read_signed_receipt(&self, key: &Path) -> Result<ReceivePackageRequest, Failure> {
        let unreadable = || Failure::usage(msg!("package-signature-file-invalid", path = self.file.display()));
        let received: Received =
            serde_json::from_str(&text_file::read(&self.file).map_err(Failure::file_error_mapper("read", &self.file))?)
                .map_err(|_| unreadable())?;
        Ok(request!(ReceivePackageRequest {
            digest: Bytes::from(hex::decode(received.digest).map_err(|_| unreadable())?),
            signer: received.signer,
            receiver_key: Bytes::copy_from_slice(&pki::parse_public_key(
                &text_file::read_pem_or_der(key).map_err(Failure::file_error_mapper("read", key))?,
            )?),
            signature: Bytes::from(hex::decode(received.signature).map_err(|_| unreadable())?)
        }))
    }

    /// The package is looked up first: a mistyped digest must leave no item behind.
    async fn ingest_scan(&self, globals: &Globals, client: &Client, digest: Sha256Digest) -> Result<ItemId, Failure> {
        let listed = client.list(request!(ListPackagesRequest { digest }), 1).await?;
        let package = listed.rows.first().ok_or_else(|| Refusal::not_found(msg!("the-package", package = digest)))?;
        let unit =
            scans::fetch_unit_of_request(client, convert::parse_text("request_id", &package.request_id)?).await?;
        scans::ingest_paper(globals, client, self.state.upload_state_folder()?, &self.file, unit, [].into()).await
    }
}
