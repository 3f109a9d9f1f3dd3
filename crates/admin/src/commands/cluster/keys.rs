//! `strongroom cluster keys`: the keys that voters share are replaced (`docs/dev/design/identity.md`). A new key exists
//! first as recovery shares, and reaches a voter only out of them: so nothing is ever wrapped by a key that the shares
//! do not give.

use std::fs::File;
use std::path::{Path, PathBuf};

use clap::Subcommand;
use strongroom_bootstrap::admission::NextKeys;
use strongroom_bootstrap::clock;
use strongroom_types::states::ChangeState;

use strongroom_bootstrap::home::{create_private_folder, read_node_request};
use strongroom_bootstrap::shares::{recover_key_from_files, render_share_page, split_key};
use strongroom_client::Failure;
use strongroom_codec::wrap::KeyEncryptionKey;
use strongroom_i18n::{cell, columns, fields, json, keys};
use strongroom_machine::key_ring;
use strongroom_net::pki;
use strongroom_proto::cluster::{
    KeyRotation, PeerAuthorities, ProposeKeysRequest, ShowKeysRequest, WithdrawKeysRequest,
};
use strongroom_proto::request;
use strongroom_terminal::parse;
use strongroom_terminal::session::{Globals, UsualRole};
use strongroom_terminal::shown;
use strongroom_types::{Message, RecordSeq, msg};
use zeroize::Zeroizing;

use super::arguments::Withdrawal;
use crate::compared::Compared;
use crate::show;

#[derive(Debug, Subcommand)]
pub(crate) enum Keys {
    #[command(name = "generate")]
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
        #[arg(value_parser = parse::parse_record_number)]
        record: u64,
        #[command(flatten)]
        compared: Compared,
    },
    Withdraw(Withdrawal),
    List,
}

impl Keys {
    pub(super) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        match self {
            Self::Draw { to } => generate_key_shares(globals, &to),
            Self::Seal { shares, request, to, compared } => {
                let kek = recover_key_from_files(&shares)?;
                let request = read_node_request(&request)?;
                compared.confirm_fingerprint(
                    globals,
                    "fingerprint",
                    &request.fingerprint(),
                    &msg!("confirm-machine-fingerprint"),
                )?;
                NextKeys::write(&to, &request, &kek)?;
                print_key_fingerprint(globals, &kek, msg!("hint-take-and-propose-keys"))
            }
            Self::Propose { file, reason } => {
                let keys = NextKeys::read_public_part(&file)?;
                let key_id = keys.kek.to_vec().into();
                let log_key = keys.log.to_vec().into();
                let request = ProposeKeysRequest { key_id, log_key, reason, ..Default::default() };
                let record = globals.connect_client(UsualRole::Ops)?.ask(request).await?.record_seq;
                shown::print_change_and_record(globals, "proposal", record, record)
            }
            Self::Approve { record, compared } => approve(globals, RecordSeq(record), &compared).await,
            Self::Withdraw(Withdrawal { record, reason }) => {
                let request = request!(WithdrawKeysRequest { proposal_record_seq: record, reason });
                shown::print_change_and_record(
                    globals,
                    "proposal",
                    record,
                    globals.connect_client(UsualRole::Ops)?.ask(request).await?.record_seq,
                )
            }
            Self::List => print_rotations(globals).await,
        }
    }
}

fn generate_key_shares(globals: &Globals, to: &Path) -> Result<(), Failure> {
    create_private_folder(to)?;
    if to.read_dir().map_err(Failure::file_error_mapper("read", to))?.next().is_some() {
        return Err(Failure::failed(msg!("path-already-exists", path = to.display()))
            .or_hint(msg!("hint-new-folder-for-shares")));
    }
    let system = clock::clock_and_random()?;
    let kek = KeyEncryptionKey::generate(system.random_bytes());
    for (index, text) in split_key(&kek, &system)? {
        let page = Zeroizing::new(render_share_page(globals.output().lang, index, &text));
        pki::write_secret(&to.join(format!("share-{index}.txt")), page.as_bytes())?;
    }
    File::open(to.join("..")).and_then(|above| above.sync_all()).map_err(Failure::file_error_mapper("write", to))?;
    print_key_fingerprint(globals, &kek, msg!("hint-print-shares-seal-key"))
}

fn print_key_fingerprint(globals: &Globals, kek: &KeyEncryptionKey, next: Message) -> Result<(), Failure> {
    let key = kek.id().to_string();
    let fingerprint = key_ring::public_identifiers(kek).fingerprint();
    let fields = fields![key, fingerprint_of_the_keys: fingerprint];
    show::print_with_notes(globals.output(), &keys![key, fingerprint].to_json(), fields, [next])
}

async fn approve(globals: &Globals, proposal: RecordSeq, compared: &Compared) -> Result<(), Failure> {
    let client = globals.connect_client(UsualRole::Security)?;
    let rotations = client.ask(ShowKeysRequest {}).await?.rotations;
    let rotation = rotations.iter().find(|rotation| rotation.record_seq == proposal.0).ok_or_else(|| {
        Failure::failed(msg!("record-not-key-proposal", record = proposal)).or_hint(msg!("hint-see-keys-list"))
    })?;
    compared.confirm_fingerprint(
        globals,
        "fingerprint_of_the_keys",
        &rotation.fingerprint,
        &msg!("confirm-new-recovery-shares"),
    )?;
    let record = client.approve_keys(proposal, &rotation.fingerprint).await?.record_seq;
    shown::print_change_and_record(globals, "proposal", proposal.0, record)
}

async fn print_rotations(globals: &Globals) -> Result<(), Failure> {
    let keys = globals.connect_client(UsualRole::Ops)?.ask(ShowKeysRequest {}).await?;
    globals.output().print_json_or_text(&json::message_to_json(&keys), |page| {
        page.write_fields(fields![key_in_force: keys.key]);
        page.write_table_if_any(
            &keys.rotations,
            &columns![it: KeyRotation;
                proposal: cell::record_from_wire(it.record_seq), key, state: cell::code("state", &it.state), wrapped_anew,
                damaged_keys, reason, proposed_by, approved_by,
            ],
        );
        let authorities = columns![it: PeerAuthorities; node, trusted_authorities: it.trusts, issuer];
        page.write_table_if_any(&keys.peer_authorities, &authorities);
        if keys.rotations.first().is_some_and(|newest| newest.state() == Some(ChangeState::Approved)) {
            page.write_message(msg!("voters-lack-new-keys"));
        }
    })
}
