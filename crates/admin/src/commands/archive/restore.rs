//! `strongroom archive restore`: everything that new machines need to become the cluster, written into one folder.
//!
//! It reads the archive and changes nothing there. The authorities are new, because their keys are in no archive. The old
//! authority of people stays trusted, so that their certificates go on working.

use std::path::{Path, PathBuf};

use clap::Args;
use serde_json::json;
use strongroom_archive::layout::{self, Head};
use strongroom_archive::targets::{self, Target};
use strongroom_bootstrap::admission::{Admission, Admitting, VoterKeys};
use strongroom_bootstrap::home::{make_folder, of_node, read_request, write_over};
use strongroom_bootstrap::restore::RestoreFile;
use strongroom_bootstrap::shares::key_of;
use strongroom_bootstrap::{clock, plan, welcome};
use strongroom_client::Failure;
use strongroom_codec::backup::BackupKey;
use strongroom_codec::wrap::KeyEncryptionKey;
use strongroom_custody::organisation::restore::RestorePlan;
use strongroom_engine::{Genesis, NodeRequest, System, restore};
use strongroom_net::pki::{self, Authority, AuthorityKind, Renewal};
use strongroom_node::offline::archive::{self as offline, Planned, Wanted};
use strongroom_terminal::session::Globals;
use strongroom_terminal::signals;
use strongroom_topology::DurabilityPolicy;
use strongroom_types::{Message, UnixMillis, msg};

use super::Place;
use crate::commands::backup::in_private_folder;
use crate::commands::cluster::create::{refuse_alike, refuse_other_versions, write_authority};
use crate::passphrase::Passphrase;

/// Beside the order: `strongroom node restore` looks for it there.
pub(in crate::commands) const METADATA: &str = "metadata";

#[derive(Debug, Args)]
pub(crate) struct Restore {
    #[command(flatten)]
    place: Place,
    /// File with a recovery share (twice)
    #[arg(long = "share", value_name = "FILE", required = true)]
    shares: Vec<PathBuf>,
    /// Request file of a new machine, from `strongroom node init` (repeatable)
    #[arg(long = "node", value_name = "FILE", required = true, num_args = 1..)]
    requests: Vec<PathBuf>,
    /// Restore this state of the metadata and not the newest: the name of an object below heads/, or its beginning
    #[arg(long, value_name = "NAME")]
    head: Option<String>,
    /// Reason
    #[arg(long, value_name = "TEXT")]
    reason: String,
    /// Folder to write; it must not exist
    #[arg(long, value_name = "DIR")]
    to: PathBuf,
    #[command(flatten)]
    passphrase: Passphrase,
}

/// What is written for the machines.
struct Made<'a> {
    head: &'a Head,
    genesis: &'a Genesis,
    plan: &'a RestorePlan,
    requests: &'a [NodeRequest],
    kek: &'a KeyEncryptionKey,
}

impl Restore {
    pub(super) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let (output, system, kek) = (globals.output(), clock::system()?, key_of(&self.shares)?);
        let to = std::path::absolute(&self.to).map_err(Failure::file("find", &self.to))?;
        if to.exists() {
            return Err(Failure::failed(msg!("path-already-exists", path = to)));
        }
        if self.reason.trim().is_empty() {
            return Err(Failure::usage(msg!("archive-restore-needs-reason")));
        }
        let requests = self.requests.iter().map(|path| read_request(path)).collect::<Result<Vec<_>, _>>()?;
        refuse_alike(&self.requests, &requests)?;
        refuse_other_versions(&requests)?;
        let target = targets::open(&self.place.settings()?, system.clock.clone()).await?;
        let head = newest(&*target, &BackupKey::of(&kek), &self.head.unwrap_or_default()).await?;
        let genesis = Genesis::from_bytes(&hex::decode(&head.genesis).unwrap_or_default()).map_err(Failure::failed)?;
        let (voters, passphrase) = (voters(&genesis, &requests)?, self.passphrase.choose(output)?);

        let parent = to.parent().unwrap_or(&to);
        let draft = tempfile::Builder::new()
            .prefix(".strongroom-")
            .tempdir_in(parent)
            .map_err(Failure::file("write", parent))?;
        let (metadata, genesis_file) = (draft.path().join(METADATA), draft.path().join("genesis.cbor"));
        std::fs::create_dir(&metadata).map_err(Failure::file("create", &metadata))?;
        write_over(&genesis_file, &genesis.to_bytes())?;
        let bar = output.bar("", head.tables.iter().map(|part| part.size_bytes).sum());
        layout::download(&*target, &head, &metadata, |bytes| bar.inc(bytes)).await?;
        bar.finish_and_clear();
        let (asked, key, reason) = (requests.clone(), kek.clone(), self.reason);
        let planning = in_private_folder(move |scratch| {
            let wanted = Wanted { requests: &asked, voters: &voters, kek: &key, reason: &reason };
            offline::plan(&metadata, &genesis_file, scratch, &wanted).map_err(of_node)
        });
        let Planned { order, items, copied } = signals::unless_ended(planning).await?;
        let plan = order.plan.clone();
        let made = Made { head: &head, genesis: &genesis, plan: &plan, requests: &requests, kek: &kek };
        let fingerprint = made.write(draft.path(), passphrase, &system)?;
        RestoreFile::new(genesis.create.cluster.cluster, order, &kek, &[])?
            .write(&draft.path().join("restore.order"))?;
        std::fs::rename(draft.path(), &to).map_err(Failure::file("write", &to))?;

        let node = |((node, _), request): (&(strongroom_types::NodeId, _), &NodeRequest)| {
            json!({
                "node": node.to_string(),
                "district": request.district.as_str(),
                "address": request.client_address,
                "votes": plan.voters.contains(node),
                "fingerprint": request.fingerprint(),
            })
        };
        let json = json!({
            "head": head.name,
            "taken_at": UnixMillis(head.at_unix_ms).to_string(),
            "records": plan.size,
            "items": items,
            "archives": copied.iter().map(|(name, copied)| json!({ "name": name, "items": copied })).collect::<Vec<_>>(),
            "nodes": plan.machines.iter().zip(&requests).map(node).collect::<Vec<_>>(),
            "fingerprint": fingerprint,
            "folder": to.display().to_string(),
        });
        output.show(&json, |page| {
            page.things(&json["nodes"], &["node", "district", "address", "votes", "fingerprint"]);
            page.thing(&json, &["metadata of=taken_at", "items", "cluster fingerprint=fingerprint", "data=folder"]);
            page.things(&json["archives"], &["off-site archive=name", "items"]);
            page.tell(msg!("archive-restore-loses-later"));
            page.tell(msg!("restore-voids-approvals"));
            page.tell(msg!("hint-archive-restore-next"));
        })
    }
}

/// The newest head that these shares open. A newer one under a later key must not be passed over unseen.
async fn newest(target: &dyn Target, key: &BackupKey, start: &str) -> Result<Head, Failure> {
    target.check().await?;
    let heads = layout::heads(target, start).await?;
    let Some((first, _)) = heads.first() else {
        return Err(Failure::failed(msg!("archive-has-no-head")).hint(msg!("hint-archive-check-address")));
    };
    for listed in &heads {
        match layout::open_head(target, key, listed).await? {
            Some(head) if head.name == first.name => return Ok(head),
            Some(head) => {
                let passed =
                    msg!("archive-newer-head-unopened", newer = Message::quoted(&first.name), head = head.name);
                return Err(Failure::failed(passed).hint(msg!("hint-archive-newer-shares")));
            }
            None => {}
        }
    }
    Err(Failure::failed(msg!("archive-shares-open-nothing", key = key.kek())).hint(msg!("hint-use-shares-of-backup")))
}

/// Who votes, where the machines can keep the cluster's durability policy.
fn voters(genesis: &Genesis, requests: &[NodeRequest]) -> Result<Vec<usize>, Failure> {
    let (districts, class): (Vec<_>, _) =
        (requests.iter().map(|request| request.district.clone()).collect(), &genesis.class);
    match plan::promise(&districts, class.widest) {
        Some(kept) if kept == class.promise || kept == DurabilityPolicy::SurviveDistrict => {
            Ok(plan::voters(&districts, plan::usual_voters(requests.len()).min(3)))
        }
        Some(_) | None => {
            let (policy, scheme) = (Message::term(class.promise), class.widest);
            Err(Failure::usage(msg!("archive-restore-too-few-machines", policy, scheme)))
        }
    }
}

impl Made<'_> {
    /// Writes authorities, admissions and a context, and answers the cluster's new fingerprint.
    fn write(&self, folder: &Path, passphrase: &str, system: &System) -> Result<String, Failure> {
        let Self { head, genesis, plan, requests, kek } = *self;
        let (cluster, now) = (genesis.create.cluster.cluster, system.clock.wall());
        let clients = Authority::create(AuthorityKind::Client, cluster, now)?;
        let peers = Authority::create(AuthorityKind::Peer, cluster, now)?;
        make_folder(&folder.join("authorities"))?;
        for authority in [&clients, &peers] {
            write_authority(&folder.join("authorities"), authority, passphrase, system)?;
        }
        let client_ca = format!("{}{}", clients.certificate_pem(), head.client_ca);
        // The CA administrator admits later machines from this folder, and they must trust both too.
        pki::write_public(&folder.join("authorities/client-ca.pem"), &client_ca)?;
        let keys = VoterKeys {
            key_encryption_key: *kek.expose(),
            log_seed: *restore::log_seed(kek, plan.key.as_str()),
            renewal: Some(Renewal::create(&clients, now)?.expose().to_owned()),
            later: Vec::new(),
        };
        let admitting = Admitting { clients: &clients, peers: &peers, genesis, now };
        for ((node, _), request) in plan.machines.iter().zip(requests) {
            let admitted = admitting.admit(request, *node, plan.voters.contains(node).then(|| keys.clone()))?;
            let told = format!("{node} {}", request.client_address);
            Admission { client_ca: client_ca.clone(), ..admitted }.write(
                &folder.join(format!("{node}.admission")),
                request,
                &[told],
            )?;
        }
        let place = welcome::Cluster {
            cluster,
            endpoints: requests.iter().map(|request| request.client_address.clone()).collect(),
            client_ca,
            policy: genesis.create.cluster.policy.clone(),
            genesis: genesis.digest(),
            peers: Some(pki::keys_of_authorities(peers.certificate_pem().as_bytes())?),
        };
        place.write_context(folder, None)?;
        place.fingerprint()
    }
}
