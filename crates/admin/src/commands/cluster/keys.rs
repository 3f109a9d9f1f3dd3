//! `strongroom cluster keys`: the keys that voters share are replaced (`docs/dev/design/identity.md`). A new key exists
//! first as recovery shares, and reaches a voter only out of them: so nothing is ever wrapped by a key that the shares
//! do not give.

use std::fs::File;
use std::path::{Path, PathBuf};

use clap::Subcommand;
use serde_json::json;
use strongroom_bootstrap::admission::NextKeys;
use strongroom_bootstrap::clock;
use strongroom_bootstrap::cluster::{SHARES, SHARES_NEEDED};
use strongroom_bootstrap::home::{make_folder, read_request};
use strongroom_bootstrap::shares::{key_of, share_page};
use strongroom_client::Failure;
use strongroom_codec::shares;
use strongroom_codec::wrap::KeyEncryptionKey;
use strongroom_engine::key_ring;
use strongroom_i18n::json;
use strongroom_net::pki;
use strongroom_proto::cluster::{ProposeKeysRequest, ShowKeysRequest, WithdrawKeysRequest};
use strongroom_terminal::session::{Globals, Usual};
use strongroom_terminal::shown;
use strongroom_types::{Message, RecordSeq, msg, with_causes};
use zeroize::Zeroizing;

use crate::compared::{Compared, machines};

#[derive(Debug, Subcommand)]
pub(crate) enum Keys {
    #[command(name = "generate", alias = "draw")]
    Draw {
        #[arg(long, value_name = "DIR")]
        to: PathBuf,
    },
    Seal {
        #[arg(required = true, value_name = "SHARE")]
        shares: Vec<PathBuf>,
        #[arg(long = "for", value_name = "FILE")]
        request: PathBuf,
        #[arg(long, value_name = "FILE")]
        to: PathBuf,
        #[command(flatten)]
        compared: Compared,
    },
    Propose {
        file: PathBuf,
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    Approve {
        record: u64,
        #[command(flatten)]
        compared: Compared,
    },
    Withdraw {
        record: u64,
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    List,
}

impl Keys {
    pub(super) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        match self {
            Self::Draw { to } => draw(globals, &to),
            Self::Seal { shares, request, to, compared } => {
                let (kek, request) = (key_of(&shares)?, read_request(&request)?);
                compared.check(globals, "fingerprint", &request.fingerprint(), &machines(globals.output()))?;
                NextKeys::write(&to, &request, &kek)?;
                show(globals, &kek, msg!("hint-take-and-propose-keys"))
            }
            Self::Propose { file, reason } => {
                let keys = NextKeys::public(&file)?;
                let (key_id, log_key) = (keys.kek.to_vec().into(), keys.log.to_vec().into());
                let request = ProposeKeysRequest { key_id, log_key, reason, ..Default::default() };
                let record = globals.client(Usual::Ops)?.ask(request).await?.record_seq;
                shown::done(globals, "proposal", record, record)
            }
            Self::Approve { record, compared } => approve(globals, RecordSeq(record), &compared).await,
            Self::Withdraw { record, reason } => {
                let request = WithdrawKeysRequest { proposal_record_seq: record, reason, ..Default::default() };
                let done = globals.client(Usual::Ops)?.ask(request).await?.record_seq;
                shown::done(globals, "proposal", record, done)
            }
            Self::List => list(globals).await,
        }
    }
}

fn draw(globals: &Globals, to: &Path) -> Result<(), Failure> {
    make_folder(to)?;
    if to.read_dir().map_err(Failure::file("read", to))?.next().is_some() {
        return Err(
            Failure::failed(msg!("path-already-exists", path = to.display())).hint(msg!("hint-new-folder-for-shares"))
        );
    }
    let system = clock::system()?;
    let kek = KeyEncryptionKey::generate(system.draw());
    let shares = shares::split(&kek, SHARES_NEEDED, SHARES, |bytes| (system.random)(bytes))
        .map_err(|error| Failure::caused_by(msg!("recovery-shares-creation-failed"), with_causes!(error)))?;
    for share in &shares {
        let page = Zeroizing::new(share_page(globals.output().lang, share.index(), &share.to_text()));
        pki::write_secret(&to.join(format!("share-{}.txt", share.index())), page.as_bytes())?;
    }
    File::open(to.join("..")).and_then(|above| above.sync_all()).map_err(Failure::file("write", to))?;
    show(globals, &kek, msg!("hint-print-shares-seal-key"))
}

fn show(globals: &Globals, kek: &KeyEncryptionKey, next: Message) -> Result<(), Failure> {
    let json = json!({ "key": kek.id().to_string(), "fingerprint": key_ring::public(kek).fingerprint() });
    globals.output().show(&json, |page| {
        page.thing(&json, &["key", "fingerprint of the keys=fingerprint"]);
        page.print(next);
    })
}

async fn approve(globals: &Globals, proposal: RecordSeq, compared: &Compared) -> Result<(), Failure> {
    let client = globals.client(Usual::Security)?;
    let rotations = client.ask(ShowKeysRequest {}).await?.rotations;
    let rotation = rotations.iter().find(|rotation| rotation.record_seq == proposal.0).ok_or_else(|| {
        Failure::failed(msg!("record-not-key-proposal", record = proposal)).hint(msg!("hint-see-keys-list"))
    })?;
    let question = globals.output().render(&msg!("confirm-new-recovery-shares"));
    compared.check(globals, "fingerprint of the keys", &rotation.fingerprint, &question)?;
    let record = client.approve_keys(proposal, &rotation.fingerprint).await?.record_seq;
    shown::done(globals, "proposal", proposal.0, record)
}

async fn list(globals: &Globals) -> Result<(), Failure> {
    let json = json::of(&globals.client(Usual::Ops)?.ask(ShowKeysRequest {}).await?);
    globals.output().show(&json, |page| {
        page.thing(&json, &["key in force=key"]);
        let columns =
            ["proposal=record", "key", "state", "wrapped anew", "damaged keys", "reason", "proposed by", "approved by"];
        page.things(&json["rotations"], &columns);
        page.things(&json["peer_authorities"], &["node", "trusted authorities=trusts", "issuer"]);
        if json["rotations"][0]["state"] == "approved" {
            page.print(msg!("voters-lack-new-keys"));
        }
    })
}
