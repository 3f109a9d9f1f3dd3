//! `strongroom cluster restore`: most voters of the cluster are lost, and it begins anew with what the other machines hold. Planning
//! and signing change no machine: `strongroom node restore` does, or `run` with an inventory.

use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use strongroom_bootstrap::clock;
use strongroom_bootstrap::home::{HOME, NodeHome, offline_node_failure, read_kek};
use strongroom_bootstrap::letter::LetterKind;
use strongroom_bootstrap::restore::RestoreFile;
use strongroom_client::Failure;
use strongroom_codec::wrap::KeyEncryptionKey;
use strongroom_custody::base::context::Signature;
use strongroom_i18n::cell;
use strongroom_i18n::signing;
use strongroom_i18n::{fields, keys, text_file};
use strongroom_net::sealed::{self, ReceiverKey};
use strongroom_net::tls::CertificateFiles;
use strongroom_node::Config;
use strongroom_node::offline::{self, PlanOrReferral, RestoreInputs};
use strongroom_terminal::session::{Globals, UsualRole};
use strongroom_types::{NodeId, msg, with_causes};
use zeroize::Zeroizing;

use crate::commands::archive::{kit, survivors};
use crate::show;
use crate::survey;

#[derive(Debug, Subcommand)]
pub(crate) enum Restore {
    Run(Box<super::deploy::restore::Run>),
    Plan(Box<Plan>),
    Sign { order: PathBuf },
}

#[derive(Debug, Args)]
pub(crate) struct Plan {
    #[arg(value_name = "SURVEY")]
    surveys: Vec<PathBuf>,
    #[arg(long = "voter", value_name = "NODE")]
    voters: Vec<NodeId>,
    #[arg(long, value_name = "FILE")]
    key_encryption_key: Option<PathBuf>,
    #[arg(long = "checkpoint", value_name = "FILE")]
    checkpoints: Vec<PathBuf>,
    #[arg(long, value_name = "TEXT")]
    reason: String,
    #[arg(long, value_name = "FILE")]
    to: PathBuf,
    #[arg(long, value_name = "DIR", env = "STRONGROOM_HOME", default_value = HOME)]
    home: PathBuf,
}

impl Restore {
    pub(super) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        match self {
            Self::Run(run) => run.run(globals).await,
            Self::Plan(plan) => plan.run(globals).await,
            Self::Sign { order } => sign_order(globals, &order),
        }
    }
}

impl Plan {
    async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let home = NodeHome::at(&self.home);
        let config = home.load_config()?;
        let read = |path: &PathBuf| {
            text_file::read_up_to(path, strongroom_types::limits::LIST_FILE_BYTES_MAX)
                .map(String::into_bytes)
                .map_err(Failure::file_error_mapper("read", path))
        };
        let named = |path: &PathBuf| Ok((path.display().to_string(), read(path)?));
        let key = hex::encode(clock::clock_and_random()?.random_bytes::<16>());
        let receiver = home.ensure_receiver_key()?;
        let kek = self.load_key_encryption_key(&config, &receiver)?;
        kit::warn_of_secrets_on_same_medium(globals.output(), &self.key_encryption_key, &self.to);
        let wanted = RestoreInputs {
            surveys: self.surveys.iter().map(|path| LetterKind::Survey.read(path)).collect::<Result<_, _>>()?,
            voters: self.voters.clone(),
            checkpoints: self.checkpoints.iter().map(named).collect::<Result<_, Failure>>()?,
            kek: KeyEncryptionKey::from_bytes(*kek),
            reason: self.reason.clone(),
            key: key.parse().expect("digits are a name"),
        };
        let mut planned = match offline::plan_restore(&config, *receiver.public_key(), wanted)
            .map_err(offline_node_failure)?
        {
            PlanOrReferral::Here(planned) => *planned,
            PlanOrReferral::There(node, key) => {
                write_sealed_key(&self.to, &kek, &key)?;
                let message = msg!("restore-newer-metadata-elsewhere", newer_node = node, local_node = config.node);
                return Err(Failure::failed(message).or_hint(msg!("hint-restore-on-newer-node", node, path = self.to)));
            }
        };
        let kek = KeyEncryptionKey::from_bytes(*kek);
        let compared = survivors::compare_plan_with_archives(&mut planned, &kek).await?;
        let file = RestoreFile::new(planned.cluster, planned.order, &kek, &planned.voters)?;
        file.write(&self.to)?;
        let plan = &file.order.plan;
        let output = globals.output();
        let voters = cell::list(&plan.voters, cell::text);
        let file = &self.to;
        let nodes: Vec<_> = planned.surveys.iter().map(survey::json_fields).collect();
        let json = fields![
            from: plan.node, records: plan.size, missing: plan.missing_record_count(), voters, reason: plan.reason, file, nodes,
        ];
        output.print_json_or_text(
            &json.followed_by(keys![archives: cell::list(&compared.keys, Clone::clone)]).to_json(),
            |page| {
                page.write_table_if_any(&planned.surveys, &survey::columns());
                page.write_fields(fields![
                    restored_from: plan.node, records: plan.size, records_missing: plan.missing_record_count(), voters,
                    file,
                ]);
                if let Some(by) = &planned.missed_by {
                    page.write_message(msg!("restore-loses-known-records", source = by));
                }
                compared.told.into_iter().for_each(|told| page.write_message(told));
                page.write_message(msg!("restore-voids-approvals"));
                page.write_message(msg!("hint-sign-restore-next"));
            },
        )
    }

    /// The key that opens item keys: a file, that of this node, or what another one sealed for it when the plan was begun there.
    fn load_key_encryption_key(&self, config: &Config, receiver: &ReceiverKey) -> Result<Zeroizing<[u8; 32]>, Failure> {
        let sent = LetterKind::RestoreKey
            .read(&self.to)
            .ok()
            .and_then(|sealed| receiver.decrypt_message(&sealed, KEY_FOR_PLAN).ok());
        let sent = sent.and_then(|key| Some(Zeroizing::new(<[u8; 32]>::try_from(key.as_slice()).ok()?)));
        match (&self.key_encryption_key, &config.keys.voter, sent) {
            (Some(path), ..) => Ok(Zeroizing::new(*read_kek(path)?.expose())),
            (None, Some(keys), None) => Ok(Zeroizing::new(
                *strongroom_node::key_files::read_key_in_force(config, &keys.kek)
                    .map_err(offline_node_failure)?
                    .expose(),
            )),
            (None, _, Some(sent)) => Ok(sent),
            (None, None, None) => Err(Failure::usage(msg!("restore-node-lacks-key", node = config.node))
                .or_hint(msg!("hint-use-voter-or-key"))),
        }
    }
}

/// Associated data of the key that is sent to the node that must make the plan.
const KEY_FOR_PLAN: &[u8] = b"strongroom key for a restore plan";

fn write_sealed_key(path: &Path, kek: &[u8; 32], receiver: &[u8; 32]) -> Result<(), Failure> {
    let sealed = sealed::encrypt_for_receiver(receiver, kek, KEY_FOR_PLAN)
        .map_err(|error| Failure::from_operation_and_cause(msg!("restore-key-seal-failed"), with_causes!(error)))?;
    LetterKind::RestoreKey.write(path, &[], &sealed)
}

fn sign_order(globals: &Globals, path: &Path) -> Result<(), Failure> {
    let mut file = RestoreFile::read(path)?;
    let context = globals.load_context()?;
    let output = globals.output();
    if context.cluster != file.cluster {
        return Err(Failure::usage(msg!("restore-order-context-mismatch", path = path.display())));
    }
    let (name, identity) = context.identity(globals.choose_identity(&context, UsualRole::Security))?;
    let at = clock::now()?;
    let text = file.order.plan.text_to_sign().render_for_signing(file.cluster, &file.order.plan.key, at);
    for sentence in signing::explain_effect(&text) {
        output.warn(&sentence);
    }
    globals.ask_to_confirm(&output.lang.render(&msg!("confirm-restore-decision")))?;
    let files = CertificateFiles::open(&identity.certificate, &identity.key).map_err(|error| {
        Failure::from_operation_and_cause(msg!("restore-signer-certificate-unusable"), with_causes!(error))
    })?;
    let value = files
        .sign(text.as_bytes())
        .map_err(|error| Failure::from_operation_and_cause(msg!("restore-signing-failed"), with_causes!(error)))?;
    let public_key = strongroom_net::pki::public_key_of_certificate(files.certificate_pem().as_bytes())?.into();
    let signature = Signature { public_key, value: value.into(), at, passkey: None };
    file.verify_and_add_signature(signature).map_err(|why| {
        Failure::failed(msg!("restore-signature-invalid", reason = why)).or_hint(msg!("hint-restore-eligible-signers"))
    })?;
    let signers = file.verify_signers();
    file.write(path)?;
    let json =
        fields![signed_by: name, signed: file.order.signatures.len(), missing: signers.as_ref().err(), file: path];
    let note = match signers {
        Ok(_) => msg!("hint-restore-every-machine"),
        Err(missing) => msg!("restore-signatures-pending", missing),
    };
    show::print_with_notes(output, &json.to_json(), fields![signed_by: name, file: path], [note])
}
