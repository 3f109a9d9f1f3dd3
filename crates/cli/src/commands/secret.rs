//! `strongroom secret`: what may be a state secret. A device that was sealed, and removals to a classified carrier, from the
//! proposal to the certificate.

use std::fs::{self, File};
use std::path::{Path, PathBuf};

use bytes::Bytes;
use clap::{Args, Subcommand};
use strongroom_client::copy_out::CopyOutError;
use strongroom_client::{Client, ClientError, CopyOutProgress, Failure};
use strongroom_custody::disposal::removal::statement::{Statement, is_valid_signature};
use strongroom_i18n::cell::{self, Cell, Columns, Fields};
use strongroom_i18n::table::Page;
use strongroom_i18n::{columns, fields, keys, text_file};
use strongroom_net::pki::{self, StatementKey};
use strongroom_package::FileDigests;
use strongroom_proto::holder::HolderPart;
use strongroom_proto::request;
use strongroom_proto::secret::{
    CloseRemovalRequest, DestroyCopyRequest, FileSignatureRequest, ListRemovalsRequest, Obligation, PlanRemovalRequest,
    PlanRemovalResponse, PlannedRemoval, ProposeRemovalRequest, Removal, RemovalForm, RemovalItem, RemovalPart,
    RemovalStep, SealDeviceRequest, SecretCopy, ShowRemovalRequest, ShowRemovalResponse, ToldCopy,
    WithdrawRemovalRequest,
};
use strongroom_terminal::clock::unix_ms_or_now;
use strongroom_terminal::output::Output;
use strongroom_terminal::session::{Globals, UsualRole};
use strongroom_terminal::shown::{self, ids_to_wire};
use strongroom_types::states::ErasureState;
use strongroom_types::{
    ActivityId, DeviceId, ItemDigest, ItemId, PrincipalId, Reason, RemovalId, Sha256Digest, UnixMillis,
    message::MessageError, msg, with_causes,
};

use crate::copied::{self, Bars};
use crate::{cells, staying};

#[derive(Debug, Subcommand)]
pub(crate) enum Secret {
    SealDevice(SealDevice),
    Key {
        name: String,
        #[arg(long, value_name = "DIR")]
        to: PathBuf,
    },
    Propose(Propose),
    Approve {
        removal: RemovalId,
    },
    Withdraw {
        removal: RemovalId,
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    HandOver {
        removal: RemovalId,
        #[arg(long, value_name = "DIR")]
        to: PathBuf,
        #[arg(long, value_name = "DIR")]
        from: Option<PathBuf>,
    },
    Sign {
        carrier: PathBuf,
        #[arg(long, value_name = "FILE")]
        key: PathBuf,
        #[arg(long, value_name = "FILE")]
        to: PathBuf,
    },
    FileSignature {
        removal: RemovalId,
        #[arg(long, value_name = "FILE")]
        signature: PathBuf,
    },
    Execute {
        removal: RemovalId,
        #[arg(long = "supervisor", required = true, value_name = "NAME")]
        supervisors: Vec<PrincipalId>,
        #[arg(long)]
        dry_run: bool,
    },
    Copies(Copies),
    Close {
        removal: RemovalId,
    },
    Show {
        removal: RemovalId,
        #[arg(long, value_name = "FILE")]
        statement: Option<PathBuf>,
    },
    List {
        #[arg(long)]
        open: bool,
        #[arg(long, default_value_t = 100, value_name = "COUNT")]
        limit: usize,
    },
    Certificate {
        removal: RemovalId,
        #[arg(long, value_name = "FILE")]
        to: Option<PathBuf>,
    },
}

#[derive(Debug, Args)]
pub(crate) struct SealDevice {
    device: DeviceId,
    #[arg(long, value_name = "NUMBER")]
    envelope: String,
    #[arg(long, value_name = "NAME")]
    found_by: PrincipalId,
    #[arg(long, value_name = "TEXT")]
    reason: String,
    #[arg(long, value_name = "NUMBER")]
    activity: Option<ActivityId>,
}

#[derive(Debug, Args)]
pub(crate) struct Propose {
    #[arg(long = "item", required = true, value_name = "ITEM")]
    items: Vec<ItemId>,
    #[arg(long, value_name = "TEXT")]
    organ: String,
    #[arg(long, value_name = "TEXT")]
    receiver: String,
    #[arg(long, value_name = "FILE")]
    receiver_key: PathBuf,
    #[arg(long, value_name = "NUMBER")]
    carrier: String,
    #[arg(long, value_name = "NAME")]
    executor: PrincipalId,
    #[arg(long, value_name = "TEXT")]
    basis: String,
    #[arg(long = "copy", value_parser = parse_place_and_keeper, value_name = "PLACE=WHO")]
    copies: Vec<(String, String)>,
    #[arg(long)]
    dry_run: bool,
}

/// Copies of a removal.
#[derive(Debug, Args)]
pub(crate) struct Copies {
    removal: RemovalId,
    #[arg(long, value_name = "NUMBER", requires = "note")]
    destroyed: Option<u64>,
    #[arg(long, value_name = "TIME", requires = "destroyed")]
    on: Option<UnixMillis>,
    #[arg(long, value_name = "TEXT", requires = "destroyed")]
    note: Option<String>,
}

fn parse_place_and_keeper(text: &str) -> Result<(String, String), MessageError> {
    let (place, keeper) = text.rsplit_once('=').ok_or_else(|| msg!("hint-write-place-and-keeper"))?;
    Ok((place.to_owned(), keeper.to_owned()))
}

impl Secret {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        match &self {
            Self::Key { name, to } => return generate_receiver_key(globals, name, to),
            Self::Sign { carrier, key, to } => return verify_and_sign_statement(globals, carrier, key, to),
            _ => {}
        }
        let usual = match &self {
            Self::SealDevice(_) => UsualRole::Station,
            Self::HandOver { .. } | Self::FileSignature { .. } | Self::Execute { .. } => UsualRole::Archivist,
            Self::Copies(_) => UsualRole::Custodian,
            _ => UsualRole::Legal,
        };
        let client = globals.connect_client(usual)?;
        let removal = match self {
            Self::SealDevice(SealDevice { device, envelope, found_by, reason, activity: activity_id }) => {
                let request =
                    request!(SealDeviceRequest { device_id: &device, envelope, found_by, reason, activity_id });
                return shown::print_change_and_record(
                    globals,
                    "device",
                    device,
                    client.ask(request).await?.record_seq,
                );
            }
            Self::Propose(propose) => return propose.run(globals, &client).await,
            Self::Approve { removal } => {
                // A failure is left to the approval, so that the attempt is recorded.
                if let Ok(shown) = client.ask(request!(ShowRemovalRequest { removal_id: removal })).await {
                    globals.output().print_page_to_stderr(|page| print_proposal(page, &shown));
                }
                client.approve_removal(removal).await?.removal
            }
            Self::Withdraw { removal, reason } => {
                client.ask(request!(WithdrawRemovalRequest { removal_id: removal, reason })).await?.removal
            }
            Self::HandOver { removal, to, from } => {
                return hand_over_originals(globals, &client, removal, from.as_deref(), &to).await;
            }
            Self::FileSignature { removal, signature } => {
                let signature = Bytes::from(
                    text_file::read_bytes(&signature).map_err(Failure::file_error_mapper("read", &signature))?,
                );
                client.ask(request!(FileSignatureRequest { removal_id: removal, signature })).await?.removal
            }
            Self::Execute { removal, dry_run: true, .. } => return show(globals, &client, removal, None).await,
            Self::Execute { removal, supervisors, dry_run: false } => {
                warn_of_items_left_behind(globals, &client, &removal.to_string()).await;
                client.execute_removal(removal, &supervisors).await?.removal
            }
            Self::Copies(copies) => return copies.list_copies_or_record_destruction(globals, &client).await,
            Self::Close { removal } => {
                client.sign_and_ask(request!(CloseRemovalRequest { removal_id: removal })).await?.removal
            }
            Self::Show { removal, statement } => return show(globals, &client, removal, statement.as_deref()).await,
            Self::List { open, limit } => {
                let request = request!(ListRemovalsRequest { open_only: open });
                let columns = columns![it: Removal;
                    removal: it.removal_id, state: cell::code("state", &it.state),
                    proposed_by: it.proposal.as_ref().map(|step| &step.principal),
                    items: it.item_count, units, carrier: it.form.as_ref().map(|form| &form.carrier),
                    receiving_organ: it.form.as_ref().map(|form| &form.organ),
                    open_copies: it.copies_open,
                ];
                return shown::fetch_and_print_rows(globals, &client, request, limit, &columns).await;
            }
            Self::Certificate { removal, to } => {
                let certificate = client.fetch_removal_certificate(&removal.to_string()).await?;
                let path = to.unwrap_or_else(|| PathBuf::from(format!("{removal}.certificate")));
                let what = ("removal", removal);
                return shown::write_new_file_and_report(
                    globals,
                    what,
                    "certificate",
                    &path,
                    &certificate,
                    "strongroom verify",
                );
            }
            Self::Key { .. } | Self::Sign { .. } => unreachable!("these need no cluster"),
        };
        let removal = removal.unwrap_or_default();
        globals.output().print_answer(&removal, removal_fields(&removal))
    }
}

fn removal_fields(it: &Removal) -> Fields {
    let step = |step: &RemovalStep| cell::signed_step(&step.principal, "", step.at_unix_ms, step.record_seq);
    let form = it.form.clone().unwrap_or_default();
    // The copies that the ledger shows are counted at the execution. A 0 before it would read as "none".
    let copies =
        if it.execution.is_some() { cell::text(it.copies) } else { Cell::Message(msg!("removal-copies-uncounted")) };
    fields![it;
        removal: it.removal_id, state: cell::code("state", &it.state), basis: form.basis, receiving_organ: form.organ,
        receiver: form.receiver, receivers_key: form.receiver_key, carrier: form.carrier, executed_by: it.executor,
        items: it.item_count, units, proposed: it.proposal.as_ref().map(step),
        approved: cell::list(&it.approvals, step), handed_over: it.handed_over.as_ref().map(step),
        receivers_signature: it.signed.as_ref().map(step), executed: it.execution.as_ref().map(step), supervisors,
        signed: cell::list(&it.signatures, step), copies: copies,
        open_copies: it.execution.is_some().then_some(it.copies_open),
        missing: cell::messages_from_wire(&it.missing, &it.missing_typed), withdrawn_by, withdrawn: it.withdrawn_reason,
    ]
}

fn copy_columns() -> Columns<'static, SecretCopy> {
    columns![it: SecretCopy;
        copy, place: cell::code("copy_place", &it.place), must_destroy_it: it.keeper,
        told_by: it.told_by_record.map(Cell::Record), destroyed: cell::time(it.destroyed_unix_ms), note,
    ]
}

impl Propose {
    async fn run(self, globals: &Globals, client: &Client) -> Result<(), Failure> {
        let output = globals.output();
        let pem = text_file::read_pem_or_der(&self.receiver_key)
            .map_err(Failure::file_error_mapper("read", &self.receiver_key))?;
        let receiver_key = Bytes::copy_from_slice(&pki::parse_public_key(&pem)?);
        let item_ids = ids_to_wire(&self.items);
        if self.dry_run {
            return show_plan(output, client.ask(PlanRemovalRequest { item_ids }).await?);
        }
        let Self { organ, receiver, carrier, basis, executor, copies, .. } = self;
        let form = RemovalForm { organ, receiver, receiver_key, carrier, basis };
        let copies: Vec<_> = copies.into_iter().map(|(place, keeper)| ToldCopy { place, keeper }).collect();
        let request = request!(ProposeRemovalRequest { item_ids, form, executor, copies });
        let removal = client.ask(request).await?.removal.unwrap_or_default();
        warn_of_items_left_behind(globals, client, &removal.removal_id).await;
        output.print_answer(&removal, removal_fields(&removal))
    }
}

impl Copies {
    async fn list_copies_or_record_destruction(self, globals: &Globals, client: &Client) -> Result<(), Failure> {
        let removal_id = self.removal;
        if let (Some(copy), Some(note)) = (self.destroyed, self.note) {
            client
                .ask(request!(DestroyCopyRequest {
                    removal_id,
                    copy,
                    destroyed_unix_ms: unix_ms_or_now(self.on),
                    note
                }))
                .await?;
        }
        globals
            .output()
            .print_rows(&client.ask(request!(ShowRemovalRequest { removal_id })).await?.copies, &copy_columns())
    }
}

fn generate_receiver_key(globals: &Globals, name: &str, to: &Path) -> Result<(), Failure> {
    let key = StatementKey::create()?;
    fs::create_dir_all(to).map_err(Failure::file_error_mapper("create", to))?;
    strongroom_files::file_name::check_name(name).map_err(Failure::usage)?;
    let private = to.join(format!("{name}.key"));
    let public = to.join(format!("{name}.pub"));
    if private.exists() {
        return Err(Failure::failed(msg!("path-already-exists", path = private.display()))
            .or_hint(msg!("hint-choose-another-key-path")));
    }
    pki::write_private_key(&private, &key.private_pem())?;
    pki::write_certificate(&public, &key.public_pem())?;
    let json = keys![key: private, public].to_json();
    globals.output().print_json_or_text(&json, |page| page.write_fields(fields![key: private, public_key: public]))
}

/// Compares every file with the statement, and signs it only where all of them fit.
fn verify_and_sign_statement(globals: &Globals, carrier: &Path, key: &Path, to: &Path) -> Result<(), Failure> {
    let output = globals.output();
    let path = find_statement_file(carrier)?;
    let text = text_file::read(&path).map(String::into_bytes).map_err(Failure::file_error_mapper("read", &path))?;
    let statement = Statement::parse_canonical(&text).map_err(|error| {
        Failure::from_operation_and_cause(msg!("path-unreadable", path = path.display()), with_causes!(error))
    })?;
    let mut files = Vec::new();
    for path in list_folder(carrier)?.into_iter().filter(|path| path.is_file()) {
        let digests = File::open(&path).and_then(|mut file| FileDigests::from_reader(&mut file));
        files.push((path.clone(), digests.map_err(Failure::file_error_mapper("read", &path))?));
    }
    let mut found = Vec::new();
    for one in &statement.items {
        let fits = |(_, digests): &&(PathBuf, FileDigests)| {
            (digests.sha256, digests.blake3, digests.size_bytes) == (one.sha256, one.blake3, one.size_bytes)
        };
        let Some((path, _)) = files.iter().find(fits) else {
            return Err(
                Failure::failed(msg!("carrier-item-missing", item = one.item)).or_hint(msg!("hint-hand-over-again"))
            );
        };
        found.push((one.item, path.clone(), one.size_bytes, one.sha256, one.blake3));
    }
    let pem = text_file::read(key).map_err(Failure::file_error_mapper("read", key))?;
    let key = StatementKey::load(&pem)?;
    let signature = key.sign(&text)?;
    if !is_valid_signature(&key.public_key_bytes()?, &text, &signature) {
        return Err(Failure::failed(msg!("receiver-signature-check-failed")));
    }
    fs::write(to, &signature).map_err(Failure::file_error_mapper("write", to))?;
    let items = cell::list(&found, |(item, file, size_bytes, sha256, blake3)| {
        Cell::Named(fields![item, file, size_bytes, sha256, blake3])
    });
    let json = keys![statement; removal, carrier, organ, receiver, items: items, signature: to].to_json();
    let columns = columns![it: (ItemId, PathBuf, u64, Sha256Digest, ItemDigest);
        item: it.0, size: cell::size(it.2), file: it.1, sha256: it.3,
    ];
    output.print_json_or_text(&json, |page| {
        page.write_fields(
            fields![statement; removal, carrier, receiving_organ: statement.organ, receiver, signature: to],
        );
        page.write_table_if_any(&found, &columns);
    })
}

fn list_folder(folder: &Path) -> Result<Vec<PathBuf>, Failure> {
    let paths = fs::read_dir(folder).and_then(|entries| entries.map(|entry| Ok(entry?.path())).collect());
    paths.map_err(Failure::file_error_mapper("read", folder))
}

/// The one statement on a carrier.
fn find_statement_file(carrier: &Path) -> Result<PathBuf, Failure> {
    let mut found = list_folder(carrier)?;
    found.retain(|path| path.extension().is_some_and(|extension| extension == "statement"));
    match found.pop() {
        Some(only) if found.is_empty() => Ok(only),
        Some(_) => Err(Failure::failed(msg!("carrier-multiple-statements", path = carrier.display()))),
        None => Err(Failure::failed(msg!("carrier-statement-missing", path = carrier.display()))
            .or_hint(msg!("hint-hand-over-writes-statement"))),
    }
}

async fn hand_over_originals(
    globals: &Globals,
    client: &Client,
    removal: RemovalId,
    from: Option<&Path>,
    to: &Path,
) -> Result<(), Failure> {
    let mut bars = Bars::new(globals.output());
    let handed =
        client.hand_over_removal(removal, from, to, |progress: CopyOutProgress| bars.show_progress(&progress)).await;
    bars.finish();
    // An item that is known to have been erased is not called lost, but quarantined.
    let is_unreadable =
        |error: &ClientError| error.is_refused_for(Reason::ShardsMissing) || error.is_refused_for(Reason::Quarantined);
    if matches!(&handed, Err(CopyOutError::Client(error)) if is_unreadable(error)) {
        globals.output().warn(msg!("hint-hand-over-from-earlier"));
    }
    let handed = handed?;
    let session = cell::text(handed.session);
    let items = copied::written_files_cell(&handed.items);
    let json = keys![handed; removal, begun, ended, statement].followed_by(fields![session, items]).to_json();
    globals.output().print_json_or_text(&json, |page| {
        page.write_fields(fields![handed; removal, statement, record: handed.ended]);
        page.write_table_if_any(&handed.items, &copied::columns());
    })
}

/// A failure is left to the step that this goes with.
async fn warn_of_items_left_behind(globals: &Globals, client: &Client, removal: &str) {
    if let Ok(shown) = client.ask(request!(ShowRemovalRequest { removal_id: removal })).await {
        staying::warn_of_staying_items(globals.output(), shown.staying.as_ref());
    }
}

async fn show(globals: &Globals, client: &Client, removal: RemovalId, statement: Option<&Path>) -> Result<(), Failure> {
    let shown = client.ask(ShowRemovalRequest { removal_id: removal.to_string() }).await?;
    if let Some(path) = statement {
        fs::write(path, &shown.statement).map_err(Failure::file_error_mapper("write", path))?;
    }
    let holders = columns![it: HolderPart; holder_name: it.holder_id, state: cell::code("holder_state", &it.state)];
    let parts = columns![it: RemovalPart;
        node: cell::node_from_wire(it.node_id), disk: cells::erasure_disk(&it.disk_id), state: cell::code("erasure_state", &it.state),
        shards, record: cell::record_from_wire(it.record_seq), fate: cell::code("medium_fate", &it.fate),
    ];
    let json = cells::json_with_extra_key(&shown, "statement", String::from_utf8_lossy(&shown.statement));
    globals.output().print_json_or_text(&json, |page| {
        print_proposal(page, &shown);
        page.write_table_if_any(&shown.copies, &copy_columns());
        page.write_table_if_any(&shown.holders, &holders);
        page.write_table_if_any(&shown.parts, &parts);
        let removed = shown.parts.iter().filter(|part| part.removed && part.state() == Some(ErasureState::Pending));
        cells::removed_media_hint(removed.map(|part| part.node_id))
            .into_iter()
            .for_each(|advice| page.write_message(advice));
    })
}

/// Which items go to whom, what passes on with them, and what stays.
fn print_proposal(page: &mut Page, shown: &ShowRemovalResponse) {
    let items = columns![it: RemovalItem; item: it.item_id, unit: it.unit_id, size: cell::size(it.size_bytes), sha256];
    page.write_fields(removal_fields(&shown.removal.clone().unwrap_or_default()));
    page.write_table_if_any(&shown.items, &items);
    print_inherited_obligations(page, shown.items.iter().map(|item| (&item.item_id, &item.obligations)));
    staying::print_staying_items(page, shown.staying.as_ref());
}

fn show_plan(output: Output, plan: PlanRemovalResponse) -> Result<(), Failure> {
    let planned = &plan.items;
    let staying = plan.staying.unwrap_or_default();
    let is_eligible = |it: &PlannedRemoval| it.verdict.as_ref().is_none_or(|verdict| verdict.reason.is_empty());
    let columns = columns![it: PlannedRemoval;
        item: it.item_id,
        removal_may_go: cells::yes_or_empty("removal_may_go", is_eligible(it)),
        verdict: it.verdict.as_ref().map(|verdict| cell::code("verdict", &verdict.reason)),
        rule: it.verdict.as_ref().map(|verdict| &verdict.rule),
        why: it.verdict.as_ref().map(|verdict| cell::message_from_wire(&verdict.message, &verdict.message_typed)),
    ];
    let json = |it: &PlannedRemoval| {
        staying::add_staying_to_json(cells::json_with_extra_key(it, "eligible", is_eligible(it)), &it.item_id, &staying)
    };
    output.print_json_or_text(&planned.iter().map(json).collect(), |page| {
        page.write_table_if_any(planned, &columns);
        print_inherited_obligations(page, planned.iter().map(|item| (&item.item_id, &item.obligations)));
        staying::print_staying_items(page, Some(&staying));
    })
}

/// The obligations that go along with each item.
fn print_inherited_obligations<'a>(page: &mut Page, items: impl Iterator<Item = (&'a Bytes, &'a Vec<Obligation>)>) {
    let rows: Vec<_> = items.flat_map(|(item, all)| all.iter().map(move |one| (item, one))).collect();
    let lang = page.lang();
    let columns = columns![it: (&Bytes, &Obligation);
        item: it.0, follows_it: cell::code("follows_it", &it.1.by),
        why: cell::code("missing", lang.pick_stored_sentence(&it.1.text_en, &it.1.text_zh)),
        kept_until: cell::kept_until(it.1.until_unix_ms), record: cell::record_from_wire(it.1.record_seq),
    ];
    page.write_table_if_any(&rows, &columns);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_is_told_with_who_must_destroy_it() {
        assert_eq!(
            parse_place_and_keeper("备份磁带 B12=信息中心"),
            Ok(("备份磁带 B12".to_owned(), "信息中心".to_owned()))
        );
        assert_eq!(parse_place_and_keeper("a=b=c"), Ok(("a=b".to_owned(), "c".to_owned())));
        assert!(parse_place_and_keeper("nobody").is_err());
    }
}
