//! `strongroom loss`: items that cannot be read any more, their recovery from copies, and their write-off.

mod compare;

use std::{
    collections::{BTreeMap, BTreeSet},
    fs::{self, File},
    path::{Path, PathBuf},
    sync::Arc,
};

use clap::{Args, Subcommand};
use serde_json::json;
use strongroom_card as card;
use strongroom_client::{Client, IngestOptions, ReceiptDestination, UploadStateFolder, failure::Failure};
use strongroom_engine::receipt::CustodyRecordParser;
use strongroom_files::file_name;
use strongroom_i18n::{cell, columns, json};
use strongroom_package::FileDigests;
use strongroom_proto::request;
use strongroom_proto::{
    convert,
    loss::{ListLossesRequest, Loss as LostItem, WriteOffLossesRequest},
};
use strongroom_terminal::{
    session::{Globals, UsualRole},
    shown,
};
use strongroom_types::{CaseId, HoldId, ItemId, UnitId, limits, msg, with_causes};
use strongroom_verify::receipts;

#[derive(Debug, Subcommand)]
pub(crate) enum Loss {
    List {
        #[command(flatten)]
        filter: Filter,
        #[arg(long)]
        written_off: bool,
    },
    Recover {
        #[arg(required = true, value_name = "PATH")]
        paths: Vec<PathBuf>,
    },
    Compare {
        #[arg(required = true, value_name = "PATH")]
        paths: Vec<PathBuf>,
        #[arg(long, value_name = "FILE")]
        policy: Option<PathBuf>,
        #[arg(long)]
        without_receipts: bool,
    },
    WriteOff {
        #[arg(required_unless_present = "all", conflicts_with_all = ["all", "unit", "case", "hold"], value_name = "ITEM")]
        items: Vec<ItemId>,
        #[arg(long)]
        all: bool,
        #[arg(long)]
        archived_too: bool,
        #[command(flatten)]
        filter: Filter,
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
}

/// Which losses.
#[derive(Debug, Args)]
pub(crate) struct Filter {
    #[arg(long)]
    unit: Option<UnitId>,
    #[arg(long)]
    case: Option<CaseId>,
    #[arg(long)]
    hold: Option<HoldId>,
}

impl Filter {
    fn into_request(self, written_off_too: bool) -> ListLossesRequest {
        request!(ListLossesRequest { unit_id: self.unit, case_id: self.case, hold_id: self.hold, written_off_too })
    }
}

impl Loss {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let usual = if matches!(self, Self::Recover { .. }) { UsualRole::Custodian } else { UsualRole::Legal };
        let client = globals.connect_client(usual)?;
        match self {
            Self::List { filter, written_off } => {
                let columns = columns![it: LostItem;
                    item: it.item_id, loss_state: cell::code("loss_state", &it.state), unit: it.unit_id,
                    file: it.file_name, lost_size: cell::size(it.lost_bytes), cases: it.case_ids, holds: crate::cells::hold_names(&it.hold_ids),
                    found_at: cell::time(it.found_at_unix_ms), written_off, archived_in,
                ];
                shown::fetch_and_print_rows(globals, &client, filter.into_request(written_off), usize::MAX, &columns)
                    .await
            }
            Self::Compare { paths, policy, without_receipts } => {
                compare::compare_proofs_with_cluster(globals, &client, paths, policy.as_deref(), without_receipts).await
            }
            Self::Recover { paths } => recover_from_files(globals, &client, &paths).await,
            Self::WriteOff { items, filter, reason, archived_too, .. } => {
                write_off(globals, &client, (&items, filter.into_request(false)), archived_too, &reason).await
            }
        }
    }
}

async fn fetch_all(client: &Client, request: ListLossesRequest) -> Result<Vec<LostItem>, Failure> {
    Ok(client.list(request, usize::MAX).await?.rows)
}

/// Signs the named items, or all that `request` lists. First signatures and second ones get separate records.
async fn write_off(
    globals: &Globals,
    client: &Client,
    (named, request): (&[ItemId], ListLossesRequest),
    archived_too: bool,
    reason: &str,
) -> Result<(), Failure> {
    let named = shown::ids_to_wire(named);
    let mut losses = fetch_all(client, request).await?;
    losses.retain(|loss| named.is_empty() || named.contains(&loss.item_id));
    if let Some(item) = named.iter().find(|item| losses.iter().all(|loss| loss.item_id != **item)) {
        return Err(
            Failure::failed(msg!("item-has-no-open-loss", item = hex::encode(item))).or_hint(msg!("hint-list-losses"))
        );
    }
    if named.is_empty()
        && !archived_too
        && losses.iter().any(|loss| !loss.archived_in.is_empty() || !loss.damaged_in.is_empty())
    {
        let whole = losses.extract_if(.., |loss| !loss.archived_in.is_empty()).count();
        let damaged = losses.extract_if(.., |loss| !loss.damaged_in.is_empty()).count();
        let causes = [
            (whole > 0).then(|| msg!("write-off-leaves-archived", count = whole)),
            (damaged > 0).then(|| msg!("write-off-leaves-damaged", count = damaged)),
        ];
        let told = Failure::failed(strongroom_types::Joint::Semicolon.join(causes.into_iter().flatten()))
            .or_hint(msg!("hint-write-off-archived"));
        if losses.is_empty() {
            return Err(told);
        }
        globals.output().warn(told.render(globals.output().lang));
    }
    let me = client.ask(strongroom_proto::identity::WhoAmIRequest {}).await?.person.unwrap_or_default().principal_id;
    let is_mine = |loss: &LostItem| loss.signatures.iter().any(|signed| signed.principal_id == me);
    // A person who has signed everything is refused by the cluster, with the reason.
    if !losses.iter().all(is_mine) {
        losses.retain(|loss| !is_mine(loss));
    }
    let items: Vec<_> = losses.iter().map(json::message_to_json).collect();
    let held = losses.iter().filter(|loss| !loss.hold_ids.is_empty()).count();
    if held > 0 {
        globals.output().warn(msg!("write-off-covers-held", count = held));
    }
    let (second, first): (Vec<_>, Vec<_>) = losses.iter().partition(|loss| !loss.signatures.is_empty());
    let mut records = Vec::new();
    let mut done = 0;
    for batch in [&second, &first].into_iter().flat_map(|losses| losses.chunks(limits::PAGE_ROWS_MAX)) {
        let item_ids: Vec<_> = batch.iter().map(|loss| loss.item_id.clone()).collect();
        let request = request!(WriteOffLossesRequest { item_ids, archived_too, reason });
        records.push(
            client
                .sign_and_ask(request)
                .await
                .map_err(|error| Failure::from(error).with_partial_progress(done, losses.len()))?
                .record_seq,
        );
        done += batch.len();
    }
    let json = json!({ "items": items, "written_off": second.len(), "waiting": first.len(), "records": records });
    let columns = columns![it: LostItem;
        item: it.item_id, loss_state: cell::code("loss_state", &it.state), unit: it.unit_id, file: it.file_name,
        lost_size: cell::size(it.lost_bytes), cases: it.case_ids, holds: crate::cells::hold_names(&it.hold_ids),
    ];
    globals.output().print_json_or_text(&json, |page| {
        page.write_table_if_any(&losses, &columns);
        let records = strongroom_types::Joint::Comma.join(&records);
        page.write_message(match items.len() {
            0 => msg!("no-open-losses"),
            _ => msg!("losses-signed", written_off = second.len(), waiting = first.len(), records),
        });
    })
}

async fn recover_from_files(globals: &Globals, client: &Client, paths: &[PathBuf]) -> Result<(), Failure> {
    let request = request!(ListLossesRequest { written_off_too: true });
    let output = globals.output();
    let mut wanted = BTreeMap::<_, Vec<_>>::new();
    for loss in fetch_all(client, request).await? {
        if loss.blake3.is_empty() {
            return Err(Failure::usage(msg!("loss-digests-not-shown")).or_hint(msg!("hint-recover-as-custodian")));
        }
        wanted.entry((loss.size_bytes, loss.blake3.to_vec())).or_default().push(loss);
    }
    let sizes: BTreeSet<_> = wanted.keys().map(|(size, _)| *size).collect();
    let mut found = card::find_footage(paths, None);
    // Only the digest says whether a file is wanted.
    let files: Vec<_> = found
        .files
        .into_iter()
        .map(|file| file.path)
        .chain(found.skipped.remove(&card::SkipReason::Other).unwrap_or_default())
        .collect();
    let mut recovered = Vec::new();
    let mut failures = Vec::from_iter(found.unread.into_iter().map(|(_, why)| Failure::failed(why)));
    let bar = output.new_count_progress_bar("files", files.len() as u64);
    for file in &files {
        let outcome = async {
            if !sizes.contains(&fs::metadata(file).map_err(Failure::file_error_mapper("read", file))?.len()) {
                return Ok(());
            }
            let digests = File::open(file).and_then(|mut open| FileDigests::from_reader(&mut open));
            let digests = digests.map_err(Failure::file_error_mapper("read", file))?;
            let Some(losses) = wanted.get_mut(&(digests.size_bytes, digests.blake3.as_bytes().to_vec())) else {
                return Ok(());
            };
            // After a failure the item waits for the next copy.
            while let Some(loss) = losses.last() {
                let item = upload_recovery_copy(globals, client, file, loss).await?;
                losses.pop();
                recovered.push((item, file_name::display_path(file)));
            }
            Ok(())
        };
        failures.extend(outcome.await.err());
        bar.inc(1);
    }
    bar.finish_and_clear();
    let still_lost = fetch_all(client, ListLossesRequest::default()).await?.len();
    let columns = columns![it: (ItemId, String); item: it.0, file: it.1];
    let json: Vec<_> = recovered.iter().map(|row| columns.fields_of_row(row).to_json()).collect();
    output.print_json_or_text(
        &json!({ "recovered": json, "files": files.len(), "still_lost": still_lost }),
        |page| {
            page.write_table_if_any(&recovered, &columns);
            page.write_message(msg!("losses-recovered", recovered = recovered.len(), files = files.len(), still_lost));
        },
    )?;
    let last = failures.pop();
    for failure in failures {
        output.warn(failure.render(output.lang).trim_end());
    }
    match last {
        Some(failure) => Err(failure),
        None if recovered.is_empty() => {
            Err(Failure::failed(msg!("no-copy-of-lost-item")).or_hint(msg!("hint-copy-must-be-original")))
        }
        None => Ok(()),
    }
}

/// Sends a copy of a lost item, and returns once the item can be read.
async fn upload_recovery_copy(
    globals: &Globals,
    client: &Client,
    file: &Path,
    loss: &LostItem,
) -> Result<ItemId, Failure> {
    let item =
        convert::parse_fixed_bytes("item_id", &loss.item_id).map_err(|refusal| Failure::failed(refusal.message))?;
    // An empty memory, so that the file is sent whatever this machine knows of it.
    let memory = tempfile::tempdir().map_err(Failure::file_error_mapper("create", &std::env::temp_dir()))?;
    let options = IngestOptions {
        receipt: ReceiptDestination::Nowhere,
        recovers: Some(item),
        ..IngestOptions::new(Arc::new(UploadStateFolder::new(memory.path().to_owned())))
    };
    // The item keeps its own description. This one is of a paper at a desk, which every sender may bring.
    let original =
        crate::scans::blank_paper_details(loss.unit_id.parse().map_err(|error| Failure::failed(with_causes!(error)))?);
    let verify =
        receipts::build_receipt_verifier(CustodyRecordParser, receipts::read_context_policy(&globals.load_context()?)?);
    Ok(client.ingest_file(file, &original, &options, &verify, |_| {}).await?.item)
}
