//! `strongroom loss compare`: certificates and receipts from outside show what happened after the state that was restored.

use std::{
    fs,
    path::{Path, PathBuf},
};

use strongroom_client::{Client, Failure};
use strongroom_engine::{receipt::CustodyRecordParser, succession};
use strongroom_i18n::cell::{self, Cell};
use strongroom_i18n::{columns, fields, keys};
use strongroom_ledger::Policy;
use strongroom_package::SealFacts;
use strongroom_proto::request;
use strongroom_proto::{ingest::FetchReceiptRequest, ledger::FetchPolicyRequest, loss::QuarantineErasedRequest};
use strongroom_terminal::session::Globals;
use strongroom_types::{ClusterId, ItemId, Reason, limits, msg, with_causes};
use strongroom_verify::{
    paths::{CheckedPath, VerifiedThing, VerifyRequest},
    receipts,
};

const FILES_MAX: usize = 1_000_000;

/// The event that a file proves.
enum Proved {
    Sealed(Box<SealFacts>),
    Erased(String, Vec<ItemId>),
}

/// A certificate, and how many of its items the restore brought back.
struct Erasure {
    matter: String,
    items: usize,
    came_back: u64,
}

pub(super) async fn compare_proofs_with_cluster(
    globals: &Globals,
    client: &Client,
    paths: Vec<PathBuf>,
    policy: Option<&Path>,
    without_receipts: bool,
) -> Result<(), Failure> {
    let policy = match policy {
        Some(path) => receipts::read_policy_text(path)?,
        None => fetch_verified_policy_history(client).await?,
    };
    let output = globals.output();
    let files = list_files_recursively(paths)?;
    let mut certificates = Vec::new();
    let mut unknown = Vec::new();
    let mut known = 0_usize;
    let mut failed = 0_usize;
    let bar = output.new_count_progress_bar("files", files.len() as u64);
    for file in &files {
        match verify_certificate(globals, file, &policy, client.cluster()) {
            Ok(Proved::Erased(matter, items)) => {
                let mut quarantined = 0;
                for items in items.chunks(limits::PAGE_ROWS_MAX) {
                    let request = request!(QuarantineErasedRequest { item_ids: items, matter: matter.clone() });
                    quarantined += u64::from(client.ask(request).await?.quarantined);
                }
                certificates.push(Erasure { matter, items: items.len(), came_back: quarantined });
            }
            Ok(Proved::Sealed(_)) if without_receipts => {}
            Ok(Proved::Sealed(seal)) => {
                match client.ask(FetchReceiptRequest { item_id: seal.item.into(), check_stored: false }).await {
                    Err(error) if error.is_refused_for(Reason::NotFound) => unknown.push(*seal),
                    Err(error)
                        if ![Reason::Disposed, Reason::Removed, Reason::Restricted]
                            .into_iter()
                            .any(|reason| error.is_refused_for(reason)) =>
                    {
                        return Err(error.into());
                    }
                    Ok(_) | Err(_) => known += 1,
                }
            }
            Err(failure) => {
                failed += 1;
                bar.suspend(|| output.warn(format!("✗ {}", failure.render(output.lang).trim_end())));
            }
        }
        bar.inc(1);
    }
    bar.finish_and_clear();
    let erasure = |it: &Erasure| Cell::Named(keys![it; matter, items, came_back]);
    let seal = |it: &SealFacts| Cell::Named(fields![it; item, file_name, device, sealed_at, sha256]);
    let json = keys![
        certificates: cell::list(&certificates, erasure), known, unknown: cell::list(&unknown, seal), failed,
    ];
    output.print_json_or_text(&json.to_json(), |page| {
        let columns = columns![it: Erasure; certificate_of: it.matter, items, back_and_quarantined: it.came_back];
        page.write_table_if_any(&certificates, &columns);
        if certificates.iter().any(|one| one.came_back != 0) {
            page.write_message(msg!("hint-erase-again"));
        }
        page.write_table_if_any(&unknown, &columns![it: SealFacts; item, file: it.file_name, device, sealed_at]);
        if !without_receipts {
            page.write_message(msg!("receipts-compared", known, unknown = unknown.len()));
        }
    })?;
    if failed > 0 {
        Err(Failure::failed(msg!("verify-failure-count", count = failed, total = files.len())))
    } else {
        Ok(())
    }
}

/// Every policy that the cluster has had.
async fn fetch_verified_policy_history(client: &Client) -> Result<String, Failure> {
    let told = client.ask(FetchPolicyRequest { history: true }).await?;
    let unproved = |cause| Failure::from_operation_and_cause(msg!("policy-history-unproved"), cause);
    let first = Policy::parse_canonical(&String::from_utf8_lossy(&told.first_policy))
        .map_err(|error| unproved(with_causes!(error)))?;
    let policies =
        succession::verify_history(first, &told.successions).map_err(|error| unproved(with_causes!(error)))?;
    Ok(policies.iter().map(ToString::to_string).collect::<Vec<_>>().join("\n"))
}

/// A link to a folder is followed only where it was named.
fn list_files_recursively(paths: Vec<PathBuf>) -> Result<Vec<PathBuf>, Failure> {
    let (mut folders, mut files): (Vec<_>, Vec<_>) = paths.into_iter().partition(|path| path.is_dir());
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(&folder).map_err(Failure::file_error_mapper("read", &folder))? {
            let path = entry.map_err(Failure::file_error_mapper("read", &folder))?.path();
            if path.is_dir() && !path.is_symlink() {
                folders.push(path);
            } else if !receipts::receipt_path_for(&path).exists() {
                files.push(path);
            }
            if files.len() + folders.len() > FILES_MAX {
                return Err(Failure::usage(msg!("compare-too-many-files", max = FILES_MAX)));
            }
        }
    }
    files.sort();
    Ok(files)
}

fn verify_certificate(globals: &Globals, path: &Path, policy: &str, cluster: ClusterId) -> Result<Proved, Failure> {
    let asked = VerifyRequest { paths: vec![path.to_owned()], policy: Some(policy.to_owned()), ..Default::default() };
    let checked = asked.verify_all(&globals.output(), &CustodyRecordParser)?.pop();
    checked.as_ref().and_then(CheckedPath::unknown_parts).map_or(Ok(()), crate::proofs::require_fully_explained)?;
    match checked.map(|checked| checked.outcome).transpose()? {
        Some(VerifiedThing::Receipt(verdict)) if verdict.facts.cluster == cluster => {
            Ok(Proved::Sealed(Box::new(verdict.facts)))
        }
        Some(VerifiedThing::Certificate(of)) if of.verdict.cluster == cluster => {
            Ok(Proved::Erased(of.verdict.batch.to_string(), of.verdict.items))
        }
        Some(VerifiedThing::Removal(of)) if of.verdict.execution.parts.cluster == cluster => Ok(Proved::Erased(
            of.verdict.removal.to_string(),
            of.verdict.execution.items.iter().map(|(item, ..)| *item).collect(),
        )),
        Some(_) | None => Err(Failure::failed(msg!("compare-proves-nothing", path))),
    }
}
