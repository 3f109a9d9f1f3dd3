//! Receipts, verified offline: by the ingest that got one, by `verify`, and by the demo.

use std::fs::{self, File};
use std::io::Read;
use std::path::{Path, PathBuf};

use clap::Args;
use strongroom_client::failure::chain;
use strongroom_client::{Context, Failure, ReceiptFacts, SealedAs, Station};
use strongroom_engine::receipt::CustodyRecords;
use strongroom_i18n::Lang;
use strongroom_package::{Proof, ProofError, Provable, ReceiptError, ReceiptVerdict, Records, Trust, verify_receipt};

/// Where a station keeps what it remembers.
#[derive(Clone, Debug, Args)]
pub(crate) struct StationFolder {
    /// Folder in which the station remembers what it has ingested; by default that of this user's programs
    #[arg(long, env = "STRONGROOM_STATE", value_name = "DIR")]
    state: Option<PathBuf>,
}

impl StationFolder {
    /// The station.
    pub(crate) fn station(&self) -> Result<Station, Failure> {
        let folder = self.state.clone().or_else(|| Station::usual_folder(|name| std::env::var_os(name)));
        folder.map(Station::new).ok_or_else(|| {
            Failure::usage("there is no folder for the station's state").hint("say --state DIR, or set HOME")
        })
    }
}

/// The name of a file's receipt.
pub(crate) fn path_of(file: &Path) -> PathBuf {
    let mut name = file.file_name().unwrap_or_default().to_owned();
    name.push(".receipt");
    file.with_file_name(name)
}

/// The text of a policy file.
pub(crate) fn read_policy(path: &Path) -> Result<String, Failure> {
    fs::read_to_string(path).map_err(Failure::file("read the policy", path))
}

/// The policy that the context names, if it names one.
pub(crate) fn policy_of(context: &Context) -> Result<Option<String>, Failure> {
    context.policy.as_deref().map(read_policy).transpose()
}

/// What a client accepts as a receipt: one that verifies under `policy`.
pub(crate) fn verifier(
    policy: Option<String>,
) -> impl Fn(&[u8]) -> Result<ReceiptFacts, String> + Send + Sync + 'static {
    move |receipt| {
        let ReceiptVerdict { facts, seq: record, .. } =
            verify(receipt, None, policy.as_deref()).map_err(|error| chain(&error))?;
        Ok(ReceiptFacts {
            cluster: facts.cluster,
            item: facts.item,
            size_bytes: facts.size_bytes,
            blake3: facts.blake3,
            sha256: facts.sha256,
            sealed_at: facts.sealed_at,
            record,
            sealed_as: SealedAs {
                device: facts.device,
                unit: facts.unit,
                activity: facts.activity,
                recorded_start: facts.recorded_start,
                recorded_end: facts.recorded_end,
                quarantined: facts.quarantined,
                findings: facts.findings.split_whitespace().map(str::to_owned).collect(),
                device_proof: facts.device_proof.map(|(scheme, value)| (scheme, value.into())),
            },
        })
    }
}

/// Verifies a receipt file, with the original where there is one.
pub(crate) fn verify_files(
    receipt: &Path,
    original: Option<&Path>,
    policy: Option<&str>,
) -> Result<ReceiptVerdict, Failure> {
    let bytes = fs::read(receipt).map_err(Failure::file("read", receipt))?;
    let mut file = original.map(|path| File::open(path).map_err(Failure::file("read", path))).transpose()?;
    let file = file.as_mut().map(|file| -> &mut dyn Read { file });
    let shown = original.unwrap_or(receipt).display();
    verify(&bytes, file, policy).map_err(|error| Failure::caused_by(format!("could not verify {shown}"), &error))
}

fn verify(receipt: &[u8], file: Option<&mut dyn Read>, policy: Option<&str>) -> Result<ReceiptVerdict, ReceiptError> {
    verify_receipt(receipt, file, policy, &CustodyRecords)
}

/// Verifies a certificate, or the proof of a draw.
pub(crate) fn verify_proof<T>(name: &str, bytes: &[u8], policy: Option<&str>) -> Result<(T::Verdict, Trust), Failure>
where
    T: Provable,
    CustodyRecords: Records<T>,
{
    let bad = |error: ProofError| Failure::caused_by(format!("{name} does not verify"), &error);
    let proof = Proof::<T>::parse_canonical(bytes).map_err(bad)?;
    let verdict = proof.verify(&CustodyRecords).map_err(bad)?;
    let own = proof.policy().fingerprint();
    match policy {
        None => Ok((verdict, Trust::SelfConsistent { policy: own })),
        Some(given) if given == proof.policy().to_string() => {
            Ok((verdict, Trust::Trusted { policy: own, voter_changes: 0 }))
        }
        Some(_) => Err(Failure::failed(format!("{name} is under another policy than the given one"))),
    }
}

/// How far a verdict can be believed, in the reader's language.
pub(crate) fn trust_text(lang: Lang, trust: Trust) -> String {
    match (lang, trust) {
        (Lang::En, trust) => trust.to_string(),
        (Lang::Zh, Trust::SelfConsistent { policy }) => {
            format!("仅自身一致：未提供信任策略，无法核对回执自带的策略 {policy}")
        }
        (Lang::Zh, Trust::Trusted { policy, voter_changes: 0 }) => format!("可信：符合所给信任策略 {policy}"),
        (Lang::Zh, Trust::Trusted { policy, voter_changes }) => {
            format!("可信：符合所给信任策略 {policy}，其间表决节点变更 {voter_changes} 次")
        }
    }
}

/// Whether a policy from elsewhere was met.
pub(crate) const fn trust_name(trust: Trust) -> &'static str {
    match trust {
        Trust::SelfConsistent { .. } => "self-consistent",
        Trust::Trusted { .. } => "trusted",
    }
}
