//! `strongroom archive restore`: everything that new machines need to become the cluster, written as a [`kit`].
//!
//! It reads the archive and changes nothing there. The authorities are new, because their keys are in no archive. The old
//! authority of people stays trusted, so that their certificates go on working.

use std::collections::BTreeMap;
use std::path::PathBuf;

use clap::Args;
use serde_json::json;
use strongroom_archive::{drill, layout::Head};
use strongroom_bootstrap::admission::{Admission, EncryptedLetter as _, NodeAdmitter, VoterKeys};
use strongroom_bootstrap::home::{offline_node_failure, write_private_atomically};
use strongroom_bootstrap::restore::RestoreFile;
use strongroom_bootstrap::shares::recover_key_from_files;
use strongroom_bootstrap::{clock, plan, welcome};
use strongroom_client::Failure;
use strongroom_codec::wrap::KeyEncryptionKey;
use strongroom_custody::archive::ArchiveRow;
use strongroom_custody::organisation::restore::RestorePlan;
use strongroom_engine::ClockAndRandom;
use strongroom_i18n::cell::{self, Cell};
use strongroom_i18n::{columns, fields, keys};
use strongroom_machine::{Genesis, NodeRequest, restore};
use strongroom_net::pki::{self, Authority, AuthorityKind, RenewalAuthority};
use strongroom_node::offline::archive::{self as offline, PlannedRestore, RestoreInputs};
use strongroom_terminal::session::Globals;
use strongroom_terminal::signals;
use strongroom_topology::DurabilityPolicy;
use strongroom_types::rows::Rows;
use strongroom_types::{ArchiveSettings, Message, NodeId, UnixMillis, msg};

use super::Place;
use super::kit::{self, Kit, Parts};
use super::states::{Chosen, State, States};
use crate::commands::cluster::create::{read_requests, write_authorities};
use crate::passphrase::Passphrase;

/// Beside the order: `strongroom node restore` looks for it there.
pub(in crate::commands) const METADATA: &str = "metadata";

#[derive(Debug, Args)]
pub(crate) struct Restore {
    #[arg(value_name = "PLACE", required = true)]
    pub(in crate::commands) places: Vec<String>,
    #[arg(long, value_name = "FILE")]
    pub(in crate::commands) credentials: Vec<PathBuf>,
    #[arg(long = "region", value_name = "NAME", default_value = "us-east-1")]
    pub(in crate::commands) regions: Vec<String>,
    #[arg(long = "backup", value_name = "DIR")]
    pub(in crate::commands) backups: Vec<PathBuf>,
    #[arg(long = "share", value_name = "FILE", required = true)]
    pub(in crate::commands) shares: Vec<PathBuf>,
    #[arg(long = "node", value_name = "FILE", required = true, num_args = 1..)]
    pub(in crate::commands) requests: Vec<PathBuf>,
    #[arg(long, value_name = "NAME")]
    pub(in crate::commands) head: Option<String>,
    #[arg(long, value_name = "TEXT")]
    pub(in crate::commands) reason: String,
    #[arg(long, value_name = "DIR")]
    pub(in crate::commands) to: PathBuf,
    #[arg(long, value_name = "DIR")]
    pub(in crate::commands) safe: Option<PathBuf>,
    #[command(flatten)]
    pub(in crate::commands) passphrase: Passphrase,
    /// Whether `cluster restore run` takes this step, and says itself what comes next.
    #[arg(skip)]
    pub(in crate::commands) is_guided: bool,
}

/// The contents of the kit.
struct Made<'a> {
    head: &'a Head,
    genesis: &'a Genesis,
    plan: &'a RestorePlan,
    requests: &'a [NodeRequest],
    kek: &'a KeyEncryptionKey,
}

impl Restore {
    pub(in crate::commands) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let output = globals.output();
        let system = clock::clock_and_random()?;
        let kek = recover_key_from_files(&self.shares)?;
        let to = std::path::absolute(&self.to).map_err(Failure::file_error_mapper("find", &self.to))?;
        let kit = Kit::create_drafts(&to, self.safe.as_deref())?;
        kit::warn_of_secrets_on_same_medium(output, self.shares.iter().chain(&self.safe), &to);
        if self.safe.is_none() {
            output.warn(msg!("kit-in-one-folder", path = to.join("authorities")));
            globals.ask_to_confirm(&output.lang.render(&msg!("confirm-kit-in-one-folder")))?;
        }
        if self.reason.trim().is_empty() {
            return Err(Failure::usage(msg!("archive-restore-needs-reason")));
        }
        let requests = read_requests(&self.requests)?;
        let places = settings_for_places(self.places, &self.credentials, &self.regions)?;
        let mut states = States::find(places, self.head, &kek, output).await?;
        let genesis = states.genesis.clone();
        let voters = choose_voters(&genesis, &requests)?;
        let passphrase = self.passphrase.choose_new(output)?;

        let drafts = kit.draft_paths();
        for backup in &self.backups {
            signals::run_until_interrupted(states.add_backup(backup, &drafts.machines)).await?;
        }
        let asked = requests.clone();
        let key = kek.clone();
        let reason = self.reason;
        let mut all = states.all.clone();
        // Anybody with the credentials can write a name.
        all.retain(|state| state.head.is_some() || state.archive.is_none());
        let runtime = tokio::runtime::Handle::current();
        let planning = move |own: &State, rows: &mut dyn Rows, held| {
            let same = all.iter().filter(|other| other.position.history == own.position.history);
            let known = same.map(|other| other.position.records).max().unwrap_or(0);
            let term = all.iter().map(|other| other.position.history.term).max().unwrap_or(0);
            let wanted = RestoreInputs { requests: &asked, voters: &voters, kek: &key, reason: &reason, known, term };
            let places: BTreeMap<_, _> =
                all.iter().filter_map(|one| Some((&one.place, one.archive.as_ref()?))).collect();
            let mut absent = BTreeMap::new();
            for (place, (id, source)) in places {
                absent.insert(place.clone(), runtime.block_on(drill::count_items_missing_packs(&**source, *id, rows))?);
            }
            Ok((offline::plan_restore(rows, held, &wanted).map_err(offline_node_failure)?, absent))
        };
        let Chosen { state, metadata, leaves_behind, made } =
            states.run_on_chosen_state(&drafts.machines, planning).await?;
        std::fs::rename(metadata.path(), drafts.machines.join(METADATA))
            .map_err(Failure::file_error_mapper("write", &to))?;
        let (PlannedRestore { order, items, archives }, absent) = made;
        let head = state.head.as_ref().unwrap_or(&states.newest);
        let is_given =
            |id| states.all.iter().any(|state| state.archive.as_ref().is_some_and(|(given, _)| *given == id));
        let plan = order.plan.clone();
        let made = Made { head, genesis: &genesis, plan: &plan, requests: &requests, kek: &kek };
        let fingerprint = made.write_kit(&drafts, passphrase, &system)?;
        RestoreFile::new(genesis.create.cluster.cluster, order, &kek, &[])?
            .write(&drafts.machines.join("restore.order"))?;
        let Parts { public, machines, safe } = kit.move_into_place()?;
        let parts = fields![for_everybody: public, for_machines: machines, for_the_safe: safe];

        let nodes: Vec<_> = plan.machines.iter().map(|(node, _)| *node).zip(&requests).collect();
        let node_columns = columns![it: (NodeId, &NodeRequest);
            node: it.0, district: it.1.district, address: it.1.client_address, votes: plan.voters.contains(&it.0),
            fingerprint: it.1.fingerprint(),
        ];
        let archive = |row: &ArchiveRow| keys![row; name, items: row.counts.copied, compared: is_given(row.id)];
        let history = state.position.history.to_string();
        let taken_at = state.head.as_ref().map_or(state.position.at, |head| UnixMillis(head.at_unix_ms));
        let mut json = keys![
            head: state.name, history, states: states.json_cell(), leaves_behind, taken_at, records: plan.size, items,
            archives: archives.iter().map(archive).collect::<Vec<_>>(),
            nodes: cell::list(&nodes, |node| Cell::Named(node_columns.fields_of_row(node))), fingerprint, folder: to,
        ]
        .followed_by(parts.clone())
        .to_json();
        json["absent_items"] = json!(absent);
        let told = |page: &mut strongroom_i18n::table::Page| {
            states.print_table(page);
            page.write_table_if_any(&nodes, &node_columns);
            let folders = if self.safe.is_some() { parts } else { fields![folder: to] };
            page.write_fields(
                fields![history, metadata_of: taken_at, items, cluster_fingerprint: fingerprint].followed_by(folders),
            );
            page.write_table_if_any(
                &archives,
                &columns![it: ArchiveRow; off_site_archive: it.name, items: it.counts.copied],
            );
            for row in archives.iter().filter(|row| !is_given(row.id)) {
                page.write_message(msg!("archive-not-compared", archive = row.name, place = row.settings.place));
            }
            for (place, count) in absent.iter().filter(|(_, count)| **count > 0) {
                page.write_message(msg!("archive-copy-incomplete", place, count = *count));
            }
            if leaves_behind {
                page.write_message(msg!("archive-restore-leaves-behind"));
            }
            page.write_message(msg!("archive-restore-loses-later"));
            page.write_message(msg!("restore-voids-approvals"));
        };
        if self.is_guided {
            output.print_page_to_stderr(told);
            return Ok(());
        }
        output.print_json_or_text(&json, |page| {
            told(page);
            page.write_message(msg!("hint-archive-restore-next"));
        })
    }
}

/// Gives each bucket its credentials and region: one for all, or one for each in their order.
fn settings_for_places(
    places: Vec<String>,
    credentials: &[PathBuf],
    regions: &[String],
) -> Result<Vec<ArchiveSettings>, Failure> {
    let buckets = places.iter().filter(|place| place.contains("://")).count();
    if credentials.len() > buckets
        || [credentials.len(), regions.len()].iter().any(|count| *count > 1 && *count != buckets)
    {
        return Err(Failure::usage(msg!("archive-credentials-for-each")));
    }
    let mut credentials = credentials.iter().cycle().cloned();
    let mut regions = regions.iter().cycle().cloned();
    let settings = |place: String| match place.contains("://") {
        true => {
            Place { place, credentials: credentials.next(), region: regions.next().unwrap_or_default() }.into_settings()
        }
        false => Place { place, credentials: None, region: String::new() }.into_settings(),
    };
    places.into_iter().map(settings).collect()
}

/// Who votes, where the machines can keep the cluster's durability policy.
fn choose_voters(genesis: &Genesis, requests: &[NodeRequest]) -> Result<Vec<usize>, Failure> {
    let (districts, class): (Vec<_>, _) =
        (requests.iter().map(|request| request.district.clone()).collect(), &genesis.class);
    match plan::strongest_policy(&districts, class.widest) {
        Some(kept) if kept == class.promise || kept == DurabilityPolicy::SurviveDistrict => {
            plan::choose_first_voters(&districts, &requests.iter().map(NodeRequest::kind).collect::<Vec<_>>(), None)
        }
        Some(_) | None => {
            let policy = Message::term(class.promise);
            let scheme = class.widest;
            Err(Failure::usage(msg!("archive-restore-too-few-machines", policy, scheme)))
        }
    }
}

impl Made<'_> {
    /// Writes authorities, admissions and a context, and answers the cluster's new fingerprint.
    fn write_kit(&self, parts: &Parts, passphrase: &str, system: &ClockAndRandom) -> Result<String, Failure> {
        let Self { head, genesis, plan, requests, kek } = *self;
        let cluster = genesis.create.cluster.cluster;
        let now = system.clock.wall();
        let clients = Authority::create(AuthorityKind::Client, cluster, now)?;
        let peers = Authority::create(AuthorityKind::Peer, cluster, now)?;
        write_authorities(&parts.safe, [&clients, &peers], passphrase, system)?;
        let client_ca = format!("{}{}", clients.certificate_pem(), head.client_ca);
        // The CA administrator admits later machines from this folder, and they must trust both too.
        pki::write_certificate(&parts.safe.join("authorities/client-ca.pem"), &client_ca)?;
        write_private_atomically(&parts.safe.join("genesis.cbor"), &genesis.to_bytes())?;
        let keys = VoterKeys {
            key_encryption_key: *kek.expose(),
            log_seed: *restore::derive_log_seed(kek, plan.key.as_str()),
            renewal: Some(RenewalAuthority::create(&clients, now)?.expose_certificate_and_key().to_owned()),
            later: Vec::new(),
        };
        let admitting = NodeAdmitter { clients: &clients, peers: &peers, genesis, now };
        for ((node, _), request) in plan.machines.iter().zip(requests) {
            let admitted =
                admitting.issue_admission(request, *node, plan.voters.contains(node).then(|| keys.clone()))?;
            let told = format!("{node} {}", request.client_address);
            let admission = Admission { client_ca: client_ca.clone(), ..admitted };
            admission.write(&parts.machines.join(format!("{node}.admission")), request, &[told])?;
        }
        let place = welcome::ClusterAccess {
            cluster,
            endpoints: plan::client_endpoints(requests),
            client_ca,
            policy: genesis.create.cluster.policy.clone(),
            genesis: genesis.digest(),
            peers: Some(pki::combined_authority_key_hash(peers.certificate_pem().as_bytes())?),
        };
        place.write_context(&parts.public, None)?;
        place.write_context(&parts.safe, None)?;
        place.fingerprint()
    }
}
