//! Adds the agency's SM2 signature to a package. The agency's own program signs, usually through its device; we never hold that key.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use strongroom_client::Failure;
use strongroom_i18n::text_file;
use strongroom_net::tls::TlsTime;
use strongroom_package::agency::{self, SIGNATURES, Signer, VerifiedSignature};
use strongroom_package::{bag, page};
use strongroom_types::{Message, ToMessage as _, msg, with_causes};
use tokio::io::AsyncReadExt as _;

use crate::added;

/// Somebody may have to type a PIN.
const TIMEOUT: Duration = Duration::from_secs(300);

/// The agency's certificate, and where a signature comes from.
#[derive(Clone, Debug)]
pub struct AgencySigner {
    signer: Signer,
    source: SignatureSource,
}

#[derive(Clone, Debug)]
pub enum SignatureSource {
    /// It reads the tag manifest on its input, and writes the signature.
    Program(PathBuf),
    /// A signature that was made elsewhere.
    File(PathBuf),
}

impl AgencySigner {
    /// Refuses a certificate with which nothing can be signed now.
    pub fn new(certificate: &Path, source: SignatureSource) -> Result<Self, Failure> {
        let bytes = text_file::read_pem_or_der(certificate).map_err(Failure::file_error_mapper("read", certificate))?;
        let signer = Signer::from_der_or_pem(&bytes)
            .and_then(|signer| signer.check_validity_period(TlsTime::system().now()).map(|()| signer));
        let signer =
            signer.map_err(|error| Failure::from_operation_and_cause(certificate.to_message(), with_causes!(error)))?;
        let source = match source {
            // A bare name would be looked for on `PATH`, and be missed only after the approval is spent.
            SignatureSource::Program(path) => {
                let found = path.metadata().and_then(|_| std::path::absolute(&path));
                SignatureSource::Program(found.map_err(Failure::file_error_mapper("read", &path))?)
            }
            file @ SignatureSource::File(_) => file,
        };
        Ok(Self { signer, source })
    }

    /// Puts a verified signature into a package, unless it has one by this key.
    pub async fn sign_package(&self, top: &Path) -> Result<VerifiedSignature, Failure> {
        let manifest = added::read_tag_manifest(top)?;
        let verify = |file: &[u8]| agency::verify_signature_file(file, &manifest, Some(&self.signer));
        let present =
            added::read_files_in_folder(top, SIGNATURES).filter_map(|file| verify(&file).ok()).find(|it| it.is_trusted);
        if let (Some(signed), SignatureSource::Program(_)) = (&present, &self.source) {
            return Ok(signed.clone());
        }
        // The page is in the manifest, so it cannot be replaced. That of an earlier release would call the package changed.
        if !text_file::read(top.join(page::PAGE)).is_ok_and(|page| page.contains("report.signatures")) {
            return Err(Failure::failed(msg!("package-too-old-for-signature")));
        }
        let given = match &self.source {
            SignatureSource::File(path) => {
                text_file::read_bytes(path).map_err(Failure::file_error_mapper("read", path))?
            }
            SignatureSource::Program(path) => {
                let ran = tokio::time::timeout(TIMEOUT, run_signing_program(path, &top.join(bag::TAG_MANIFEST))).await;
                let failed =
                    |error| Failure::failed(msg!("agency-signer-failed", path, error = Message::english_prose(error)));
                ran.unwrap_or_else(|late| Err(late.into())).map_err(failed)?
            }
        };
        let wrong = |error: agency::SignatureError| {
            Failure::failed(error.to_message()).or_hint(msg!("hint-sm2-signature-form"))
        };
        let given = text_file::decode(&given).ok().filter(|text| text.is_ascii()).map_or(given, String::into_bytes);
        let file = self.signer.wrap_signature_as_file(&manifest, &given).map_err(wrong)?;
        let signed = verify(&file).map_err(wrong)?;
        present.map_or_else(|| added::write_new_file(top, &agency::signature_path(&file), &file).map(|()| signed), Ok)
    }
}

async fn run_signing_program(program: &Path, manifest: &Path) -> std::io::Result<Vec<u8>> {
    let mut command = tokio::process::Command::new(program);
    let mut child = command.stdin(File::open(manifest)?).stdout(Stdio::piped()).kill_on_drop(true).spawn()?;
    let mut signature = Vec::new();
    if let Some(output) = child.stdout.take() {
        output.take(agency::FILE_BYTES_MAX as u64).read_to_end(&mut signature).await?;
    }
    let status = child.wait().await?;
    if status.success() { Ok(signature) } else { Err(std::io::Error::other(status.to_string())) }
}
