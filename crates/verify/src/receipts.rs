//! Receipts, verified offline: by the ingest that got one, by `verify`, and by the demo.

use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};

use strongroom_client::{Context, Failure, ReceiptFacts, SealedDescription};
use strongroom_i18n::Lang;
use strongroom_i18n::text_file;
use strongroom_package::{
    Proof, ProofError, Provable, ProvedButUnexplained, ReceiptVerdict, RecordParser, RecordReader, TrustSource,
    verify_receipt,
};
use strongroom_types::{Message, Unexplained, msg, with_causes};

/// What the records of a certificate or a draw prove, and under whose policy.
pub struct ProvedCertificate<V> {
    pub verdict: V,
    pub trust: TrustSource,
    pub unexplained: Unexplained,
}

/// What came of a proof whose records are all in the ledger.
pub enum Conclusion<V> {
    Reached(Box<ProvedCertificate<V>>),
    Open(Box<ProvedCertificate<ProvedButUnexplained>>),
}

/// The name of a file's receipt.
pub fn receipt_path_for(file: &Path) -> PathBuf {
    let mut name = file.file_name().unwrap_or_default().to_owned();
    name.push(".receipt");
    file.with_file_name(name)
}

/// The text of a policy file.
pub fn read_policy_text(path: &Path) -> Result<String, Failure> {
    text_file::read(path).map(|text| trim_line_ends(&text)).map_err(Failure::file_error_mapper("read the policy", path))
}

/// Without the spaces that mail adds at the ends of lines. No policy or proof has any.
pub(crate) fn trim_line_ends(text: &str) -> String {
    text.trim_end().lines().flat_map(|line| [line.trim_end(), "\n"]).collect()
}

/// The policy that the context names, if it names one.
pub fn read_context_policy(context: &Context) -> Result<Option<String>, Failure> {
    context.policy.as_deref().map(read_policy_text).transpose()
}

/// Accepts only a receipt that verifies under `policy`. Unknown facts do not matter to a sender, who compares the digests.
pub fn build_receipt_verifier(
    records: impl RecordParser + Send + Sync + 'static,
    policy: Option<String>,
) -> impl Fn(&[u8]) -> Result<ReceiptFacts, Message> + Send + Sync + 'static {
    move |receipt| {
        let ReceiptVerdict { facts, seq: record, trust, .. } =
            verify_receipt(receipt, None, policy.as_deref(), &records).map_err(|error| with_causes!(error))?;
        if let TrustSource::Unfollowed { policy } = trust {
            return Err(msg!("trust-unfollowed", policy));
        }
        Ok(ReceiptFacts {
            cluster: facts.cluster,
            item: facts.item,
            size_bytes: facts.size_bytes,
            blake3: facts.blake3,
            sha256: facts.sha256,
            sealed_at: facts.sealed_at,
            record,
            sealed_as: SealedDescription {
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
pub fn verify_receipt_and_original(
    records: &impl RecordParser,
    receipt: &Path,
    original: Option<&Path>,
    policy: Option<&str>,
) -> Result<ReceiptVerdict, Failure> {
    let bytes = text_file::read(receipt)
        .map(|text| trim_line_ends(&text).into_bytes())
        .map_err(Failure::file_error_mapper("read", receipt))?;
    let bytes = strongroom_package::receipt::Receipt::canonicalize_json(&bytes).unwrap_or(bytes);
    let mut file =
        original.map(|path| File::open(path).map_err(Failure::file_error_mapper("read", path))).transpose()?;
    let file = file.as_mut().map(|file| -> &mut dyn Read { file });
    let shown = original.unwrap_or(receipt).display();
    verify_receipt(&bytes, file, policy, records).map_err(|error| {
        failure_if_truncated(&receipt.display().to_string(), &bytes).unwrap_or_else(|| {
            Failure::from_operation_and_cause(msg!("path-verification-failed", path = shown), with_causes!(error))
        })
    })
}

/// The failure of a file that ends before its JSON does. The parser's own words would tell a reader nothing.
fn failure_if_truncated(name: &str, bytes: &[u8]) -> Option<Failure> {
    // A line break at the end would be a fault of its own within a string that was cut.
    let is_cut = serde_json::from_slice::<serde_json::Value>(bytes.trim_ascii_end()).is_err_and(|error| error.is_eof());
    is_cut.then(|| Failure::failed(msg!("proof-cut-short", name)).or_hint(msg!("hint-get-another-copy")))
}

/// Verifies a certificate, or the proof of a draw.
pub fn verify_certificate_or_draw_proof<T: Provable>(
    records: &impl RecordReader<T>,
    name: &str,
    bytes: &[u8],
    policy: Option<&str>,
) -> Result<Conclusion<T::Verdict>, Failure> {
    let bad = |error: ProofError| {
        Failure::from_operation_and_cause(msg!("receipt-verification-failed", name), with_causes!(error))
    };
    let proof = Proof::<T>::parse_canonical(bytes)
        .map_err(|error| failure_if_truncated(name, bytes).unwrap_or_else(|| bad(error)))?;
    let verdict = match proof.verify(records) {
        Err(ProofError::Unconcluded(open)) => Err(*open),
        verdict => Ok(verdict.map_err(bad)?),
    };
    let own = proof.policy().fingerprint();
    let trust = match policy {
        None => TrustSource::SelfConsistent { policy: own },
        Some(given)
            if strongroom_ledger::Policy::parse_history(given).is_ok_and(|given| given.contains(proof.policy())) =>
        {
            TrustSource::Trusted { policy: own, voter_changes: 0 }
        }
        Some(_) => return Err(Failure::failed(msg!("named-receipt-policy-mismatch", name))),
    };
    let unexplained = proof.unknown_parts(records);
    Ok(match verdict {
        Ok(verdict) => Conclusion::Reached(Box::new(ProvedCertificate { verdict, trust, unexplained })),
        Err(verdict) => Conclusion::Open(Box::new(ProvedCertificate { verdict, trust, unexplained })),
    })
}

/// How far a verdict can be believed, in the reader's language.
pub fn describe_trust(lang: Lang, trust: TrustSource) -> String {
    lang.render(&match trust {
        TrustSource::SelfConsistent { policy } => msg!("trust-self-consistent", policy),
        TrustSource::Trusted { policy, voter_changes: 0 } => msg!("trust-under-policy", policy),
        TrustSource::Trusted { policy, voter_changes } => {
            msg!("trust-after-voter-changes", policy, count = voter_changes)
        }
        TrustSource::Unfollowed { policy } => msg!("trust-unfollowed", policy),
    })
}

/// Whether a policy from elsewhere was met.
pub const fn trust_level_name(trust: TrustSource) -> &'static str {
    match trust {
        TrustSource::SelfConsistent { .. } | TrustSource::Unfollowed { .. } => "self-consistent",
        TrustSource::Trusted { .. } => "trusted",
    }
}

/// The file that a receipt's name speaks of.
pub(crate) fn original_path_for_receipt(path: &Path) -> Option<PathBuf> {
    (path.extension()? == "receipt").then(|| path.with_extension(""))
}
