//! `strongroom secret`: what may be a state secret. A device that was sealed, and removals to a classified carrier, from the
//! proposal to the certificate.

use std::fs::{self, File};
use std::path::{Path, PathBuf};

use bytes::Bytes;
use clap::{Args, Subcommand};
use serde_json::{Value, json};
use strongroom_client::{Client, CopyOutProgress, Failure};
use strongroom_custody::disposal::removal::statement::{Statement, is_signed};
use strongroom_i18n::json;
use strongroom_i18n::table::Page;
use strongroom_i18n::text_file;
use strongroom_net::pki::{self, StatementKey};
use strongroom_package::FileDigests;
use strongroom_proto::secret::{
    CloseRemovalRequest, DestroyCopyRequest, FetchRemovalCertificateRequest, FileSignatureRequest, ListRemovalsRequest,
    PlanRemovalRequest, ProposeRemovalRequest, RemovalForm, SealDeviceRequest, ShowRemovalRequest, ToldCopy,
    WithdrawRemovalRequest,
};
use strongroom_terminal::clock::at;
use strongroom_terminal::output::Output;
use strongroom_terminal::session::{Globals, Usual};
use strongroom_terminal::shown::{self, ids, or_empty};
use strongroom_types::{
    ActivityId, DeviceId, ItemId, PrincipalId, RemovalId, UnixMillis, message::MessageError, msg, with_causes,
};

use crate::copied::{self, Bars};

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

/// A sealed device.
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

/// A proposal.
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
    #[arg(long = "copy", value_parser = copy_at, value_name = "PLACE=WHO")]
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

fn copy_at(text: &str) -> Result<(String, String), MessageError> {
    let (place, keeper) = text.rsplit_once('=').ok_or_else(|| msg!("hint-write-place-and-keeper"))?;
    Ok((place.to_owned(), keeper.to_owned()))
}

impl Secret {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        match &self {
            Self::Key { name, to } => return draw_key(globals, name, to),
            Self::Sign { carrier, key, to } => return sign(globals, carrier, key, to),
            _ => {}
        }
        let usual = match &self {
            Self::SealDevice(_) => Usual::Station,
            Self::HandOver { .. } | Self::FileSignature { .. } | Self::Execute { .. } => Usual::Archivist,
            Self::Copies(_) => Usual::Custodian,
            _ => Usual::Legal,
        };
        let client = globals.client(usual)?;
        let removal = match self {
            Self::SealDevice(seal) => return seal.run(globals, &client).await,
            Self::Propose(propose) => return propose.run(globals, &client).await,
            Self::Approve { removal } => client.approve_removal(removal).await?.removal,
            Self::Withdraw { removal, reason } => {
                let removal_id = removal.to_string();
                client.ask(WithdrawRemovalRequest { removal_id, reason, ..Default::default() }).await?.removal
            }
            Self::HandOver { removal, to } => return hand_over(globals, &client, removal, &to).await,
            Self::FileSignature { removal, signature } => {
                let signature = text_file::read_bytes(&signature).map_err(Failure::file("read", &signature))?.into();
                let removal_id = removal.to_string();
                client.ask(FileSignatureRequest { removal_id, signature, ..Default::default() }).await?.removal
            }
            Self::Execute { removal, dry_run: true, .. } => return show(globals, &client, removal, None).await,
            Self::Execute { removal, supervisors, dry_run: false } => {
                client.execute_removal(removal, &supervisors).await?.removal
            }
            Self::Copies(copies) => return copies.run(globals, &client).await,
            Self::Close { removal } => {
                let removal_id = removal.to_string();
                client.decide(CloseRemovalRequest { removal_id, ..Default::default() }).await?.removal
            }
            Self::Show { removal, statement } => return show(globals, &client, removal, statement.as_deref()).await,
            Self::List { open, limit } => {
                let request = ListRemovalsRequest { open_only: open, ..Default::default() };
                let columns = [
                    "removal",
                    "state",
                    "proposed by=proposal.principal",
                    "items=item_count",
                    "units",
                    "carrier=form.carrier",
                    "receiving organ=form.organ",
                    "open copies=copies_open",
                ];
                return shown::list(globals, &client, request, limit, &columns).await;
            }
            Self::Certificate { removal, to } => {
                let request = FetchRemovalCertificateRequest { removal_id: removal.to_string() };
                let certificate = client.ask(request).await?.certificate;
                let path = to.unwrap_or_else(|| PathBuf::from(format!("{removal}.certificate")));
                let what = ("removal", removal);
                return shown::written(globals, what, "certificate", &path, &certificate, "strongroom verify");
            }
            Self::Key { .. } | Self::Sign { .. } => unreachable!("these need no cluster"),
        };
        globals.output().thing(&json::of(&removal.unwrap_or_default()), &REMOVAL)
    }
}

const REMOVAL: [&str; 22] = [
    "removal",
    "state",
    "removal.basis=form.basis",
    "receiving organ=form.organ",
    "receiver=form.receiver",
    "receiver's key=form.receiver_key",
    "carrier=form.carrier",
    "executed by=executor",
    "items=item_count",
    "units",
    "proposed=proposal",
    "approved=approvals",
    "handed over",
    "receiver's signature=signed",
    "executed=execution",
    "supervisors",
    "signed=signatures",
    "copies",
    "open copies=copies_open",
    "missing",
    "withdrawn by",
    "withdrawn=withdrawn_reason",
];
const COPY: [&str; 6] = ["copy", "place", "must destroy it=keeper", "told by=told_by_record", "destroyed", "note"];

impl SealDevice {
    async fn run(self, globals: &Globals, client: &Client) -> Result<(), Failure> {
        let request = SealDeviceRequest {
            device_id: self.device.to_string(),
            envelope: self.envelope,
            found_by: self.found_by.to_string(),
            reason: self.reason,
            activity_id: or_empty(self.activity),
            ..Default::default()
        };
        shown::done(globals, "device", self.device, client.ask(request).await?.record_seq)
    }
}

impl Propose {
    async fn run(self, globals: &Globals, client: &Client) -> Result<(), Failure> {
        let output = globals.output();
        let pem = text_file::read_pem(&self.receiver_key).map_err(Failure::file("read", &self.receiver_key))?;
        let receiver_key = Bytes::copy_from_slice(&pki::statement_key_of(&pem)?);
        let item_ids = ids(&self.items);
        if self.dry_run {
            let planned = client.ask(PlanRemovalRequest { item_ids }).await?.items;
            let planned = shown::planned(&planned).into();
            return output.show(&planned, |page| {
                page.things(&planned, &[&["item", "removal.may go=eligible"], &shown::PLANNED[2..]].concat());
                follows(output, page, &planned);
            });
        }
        let request = ProposeRemovalRequest {
            item_ids,
            form: Some(RemovalForm {
                organ: self.organ,
                receiver: self.receiver,
                receiver_key,
                carrier: self.carrier,
                basis: self.basis,
            }),
            executor: self.executor.to_string(),
            copies: self.copies.into_iter().map(|(place, keeper)| ToldCopy { place, keeper }).collect(),
            ..Default::default()
        };
        output.thing(&json::of(&client.ask(request).await?.removal.unwrap_or_default()), &REMOVAL)
    }
}

impl Copies {
    async fn run(self, globals: &Globals, client: &Client) -> Result<(), Failure> {
        let removal_id = self.removal.to_string();
        if let (Some(copy), Some(note)) = (self.destroyed, self.note) {
            let (removal_id, destroyed_unix_ms) = (removal_id.clone(), at(self.on));
            client.ask(DestroyCopyRequest { removal_id, copy, destroyed_unix_ms, note, ..Default::default() }).await?;
        }
        let copies = client.ask(ShowRemovalRequest { removal_id }).await?.copies;
        globals.output().things(&copies.iter().map(json::of).collect::<Vec<_>>(), &COPY)
    }
}

fn draw_key(globals: &Globals, name: &str, to: &Path) -> Result<(), Failure> {
    let key = StatementKey::create()?;
    fs::create_dir_all(to).map_err(Failure::file("create", to))?;
    strongroom_files::file_name::check_name(name).map_err(Failure::usage)?;
    let (private, public) = (to.join(format!("{name}.key")), to.join(format!("{name}.pub")));
    if private.exists() {
        return Err(Failure::failed(msg!("path-already-exists", path = private.display()))
            .hint(msg!("hint-choose-another-key-path")));
    }
    pki::write_private(&private, &key.private_pem())?;
    pki::write_public(&public, &key.public_pem())?;
    let json = json!({ "key": private.display().to_string(), "public": public.display().to_string() });
    globals.output().thing(&json, &["key", "public key=public"])
}

/// Compares every file with the statement, and signs it only where all of them fit.
fn sign(globals: &Globals, carrier: &Path, key: &Path, to: &Path) -> Result<(), Failure> {
    let output = globals.output();
    let path = statement_in(carrier)?;
    let text = text_file::read(&path).map(String::into_bytes).map_err(Failure::file("read", &path))?;
    let statement = Statement::parse_canonical(&text)
        .map_err(|error| Failure::caused_by(msg!("path-unreadable", path = path.display()), with_causes!(error)))?;
    let mut files = Vec::new();
    for entry in fs::read_dir(carrier).map_err(Failure::file("read", carrier))? {
        let path = entry.map_err(Failure::file("read", carrier))?.path();
        if path.is_file() {
            let mut file = File::open(&path).map_err(Failure::file("read", &path))?;
            let digests = FileDigests::of(&mut file).map_err(Failure::file("read", &path))?;
            files.push((path, digests));
        }
    }
    let mut found = Vec::new();
    for one in &statement.items {
        let fits = |(_, digests): &&(PathBuf, FileDigests)| {
            (digests.sha256, digests.blake3, digests.size_bytes) == (one.sha256, one.blake3, one.size_bytes)
        };
        let Some((path, _)) = files.iter().find(fits) else {
            return Err(
                Failure::failed(msg!("carrier-item-missing", item = one.item)).hint(msg!("hint-hand-over-again"))
            );
        };
        found.push((one, path));
    }
    let pem = text_file::read(key).map_err(Failure::file("read", key))?;
    let key = StatementKey::load(&pem)?;
    let signature = key.sign(&text)?;
    if !is_signed(&key.public()?, &text, &signature) {
        return Err(Failure::failed(msg!("receiver-signature-check-failed")));
    }
    fs::write(to, &signature).map_err(Failure::file("write", to))?;
    let json = json!({
        "removal": statement.removal.to_string(),
        "carrier": statement.carrier,
        "organ": statement.organ,
        "receiver": statement.receiver,
        "items": found.iter().map(|(one, path)| json!({
            "item": one.item.to_string(),
            "file": path.display().to_string(),
            "size_bytes": one.size_bytes,
            "sha256": one.sha256.to_string(),
            "blake3": one.blake3.to_string(),
        })).collect::<Vec<_>>(),
        "signature": to.display().to_string(),
    });
    output.show(&json, |page| {
        page.thing(&json, &["removal", "carrier", "receiving organ=organ", "receiver", "signature"]);
        page.things(&json["items"], &["item", "size=size_bytes", "file", "sha256"]);
    })
}

/// The one statement on a carrier.
fn statement_in(carrier: &Path) -> Result<PathBuf, Failure> {
    let mut found = Vec::new();
    for entry in fs::read_dir(carrier).map_err(Failure::file("read", carrier))? {
        let path = entry.map_err(Failure::file("read", carrier))?.path();
        if path.extension().is_some_and(|extension| extension == "statement") {
            found.push(path);
        }
    }
    match found.pop() {
        Some(only) if found.is_empty() => Ok(only),
        Some(_) => Err(Failure::failed(msg!("carrier-multiple-statements", path = carrier.display()))),
        None => Err(Failure::failed(msg!("carrier-statement-missing", path = carrier.display()))
            .hint(msg!("hint-hand-over-writes-statement"))),
    }
}

async fn hand_over(globals: &Globals, client: &Client, removal: RemovalId, to: &Path) -> Result<(), Failure> {
    let mut bars = Bars::new(globals.output());
    let handed = client.hand_over(removal, to, |progress: CopyOutProgress| bars.tell(&progress)).await;
    bars.finish();
    let handed = handed?;
    let json = json!({
        "removal": handed.removal.to_string(),
        "session": handed.session.to_string(),
        "begun": handed.begun.0,
        "ended": handed.ended.0,
        "statement": handed.statement.display().to_string(),
        "items": handed.items.iter().map(copied::item_json).collect::<Vec<_>>(),
    });
    globals.output().show(&json, |page| {
        page.thing(&json, &["removal", "statement", "record=ended"]);
        page.things(&json["items"], &copied::ITEMS);
    })
}

async fn show(globals: &Globals, client: &Client, removal: RemovalId, statement: Option<&Path>) -> Result<(), Failure> {
    let shown = client.ask(ShowRemovalRequest { removal_id: removal.to_string() }).await?;
    if let Some(path) = statement {
        fs::write(path, &shown.statement).map_err(Failure::file("write", path))?;
    }
    let (output, mut removal) = (globals.output(), json::of(&shown));
    removal["statement"] = String::from_utf8_lossy(&shown.statement).into();
    output.show(&removal, |page| {
        page.thing(&removal, &REMOVAL);
        page.things(&removal["items"], &["item", "unit", "size=size_bytes", "sha256"]);
        follows(output, page, &removal["items"]);
        page.things(&removal["copy_list"], &COPY);
        page.things(&removal["holders"], &["holder.name=holder", "holder.state=state"]);
        shown::parts(page, &removal["parts"]);
    })
}

/// What goes along with each item.
fn follows(output: Output, page: &mut Page, items: &Value) {
    let of = |item: &Value| {
        let mut obligations = item["obligations"].as_array().cloned().unwrap_or_default();
        obligations.iter_mut().for_each(|one| one["item"] = item["item"].clone());
        obligations
    };
    let obligations = items.as_array().into_iter().flatten().flat_map(of).collect();
    let why = output.lang.pick("why=text_en", "why=text_zh");
    page.things(&obligations, &["item", "follows it=by", why, "kept until=until", "record"]);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_is_told_with_who_must_destroy_it() {
        assert_eq!(copy_at("备份磁带 B12=信息中心"), Ok(("备份磁带 B12".to_owned(), "信息中心".to_owned())));
        assert_eq!(copy_at("a=b=c"), Ok(("a=b".to_owned(), "c".to_owned())));
        assert!(copy_at("nobody").is_err());
    }
}
