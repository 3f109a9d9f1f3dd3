//! Makes the items once, while the nodes are stopped, and gives every voter the same state.
//!
//! Each item is a command that the product's own state machine decides and records. What is saved is the log, the other
//! replicas, looking for ids in the database that cannot be there, and sorting its tables more than once.

use std::{
    fs,
    path::{Path, PathBuf},
    sync::mpsc::sync_channel,
    thread,
    time::Instant,
};

use anyhow::{Context, Result, bail};
use strongroom_custody::{
    Actor, Command,
    base::{cluster::CLUSTER, context::Signature},
    item::derived::Derivation,
    keeping::{
        case::{BindCase, OpenCase},
        hold::HoldScope,
    },
    request::{
        ApproveRequest, SubmitRequest,
        session::{BeginSession, EndSession, SessionRight},
    },
    signed_decision,
    tick::AdvanceClock,
};
use strongroom_machine::{Answer, CommandEnvelope, Idempotency, Machine};
use strongroom_metastore::load::BulkLoad;
use strongroom_net::{pki::public_key_of_certificate, tls::CertificateFiles};
use strongroom_profile::{acts::RequestAct, derived::Method};
use strongroom_testkit::{Cluster, Random};
use strongroom_types::{
    CommandDigest, DeviceId, ItemId, KeyHash, SessionId,
    rows::{MemoryRows, Rows},
};

use super::{
    DAY_MS,
    agency::{self, ITEMS_PER_CASE, STATION},
    making::Making,
};
use crate::{
    custody::{identity_key_hash, now},
    print_progress,
};

/// Leaves the cluster stopped, with `count` items. All rows pass through `stored_as`.
pub(super) fn load_items_into_cluster(
    cluster: &Cluster,
    count: u64,
    stored_as: fn(MemoryRows) -> Result<MemoryRows>,
) -> Result<()> {
    let folders = register_station_and_stop(cluster)?;
    let start = Instant::now();
    let mut load = BulkLoad::open(&folders[0])?;
    let mut maker = Maker { rows: Making::default(), random: Random::new(1) };
    load.remove_and_return_all_rows()?
        .iter()
        .for_each(|(table, key, value)| maker.rows.write(table, key, value.to_vec()));
    maker.register_units_and_devices(cluster)?;
    let (made, to_write) = sync_channel::<MemoryRows>(16);
    let writer = thread::spawn(move || to_write.iter().try_for_each(|rows| load.add_rows(&rows)).map(|()| load));
    for first in (0..count / ITEMS_PER_CASE).map(|case| case * ITEMS_PER_CASE) {
        if first == agency::old_item_count(count) {
            let pass = AdvanceClock { by_ms: agency::OLDER_BY_DAYS * DAY_MS, reason: "bench".to_owned() };
            maker.apply(identity_key_hash(cluster, "ops")?, pass.into())?;
        }
        maker.create_case_with_items(cluster, first)?;
        if made.send(stored_as(std::mem::take(&mut maker.rows.new))?).is_err() {
            break;
        }
        let done = first + ITEMS_PER_CASE;
        if done * 20 / count > first * 20 / count {
            print_progress(&format!("catalogue: {done} of {count} items, {:.0?}", start.elapsed()));
        }
    }
    drop(made);
    let mut load = writer.join().expect("writing rows does not panic")?;
    load.add_rows(&stored_as(maker.rows.shared)?)?;
    load.compact_and_close()?;
    print_progress(&format!("catalogue: the tables are sorted, {:.0?}", start.elapsed()));
    for other in &folders[1..] {
        fs::remove_dir_all(other.join("state"))?;
        link_sst_files_and_copy_rest(&folders[0].join("state"), &other.join("state"))?;
    }
    Ok(())
}

/// Registers the agency's station, stops the cluster, and returns the nodes' folders of metadata.
pub(super) fn register_station_and_stop(cluster: &Cluster) -> Result<Vec<PathBuf>> {
    let path = |name: &str| cluster.file_path(name).display().to_string();
    cluster.run_expecting_success(&[
        "pki",
        "issue-client",
        STATION,
        "--authorities",
        &path("pki"),
        "--to",
        &path("identities"),
    ]);
    let certificate = path(&format!("identities/{STATION}.pem"));
    cluster.run_expecting_success(&[
        "principal",
        "register",
        STATION,
        "--certificate",
        &certificate,
        "--role",
        "station",
    ]);
    let folders: Vec<_> =
        cluster.node_names().iter().map(|node| cluster.file_path(&format!("nodes/{node}/data/meta"))).collect();
    stop_nodes_at_same_entry(cluster, &folders)?;
    Ok(folders)
}

/// Stops all nodes after the same entry. Now and then a tick comes in between.
fn stop_nodes_at_same_entry(cluster: &Cluster, folders: &[PathBuf]) -> Result<()> {
    for _ in 0..10 {
        cluster.start_nodes_until_healthy();
        cluster.run_expecting_success(&["dev", "down", "--dir", &cluster.dir()]);
        let digests = folders.iter().map(|folder| Ok(BulkLoad::open(folder)?.digest())).collect::<Result<Vec<_>>>()?;
        if digests.iter().all(|digest| *digest == digests[0]) {
            return Ok(());
        }
    }
    bail!("the nodes never stopped after the same entry")
}

/// Tables never change and are linked; the rest is copied.
fn link_sst_files_and_copy_rest(from: &Path, to: &Path) -> Result<()> {
    if from.is_dir() {
        fs::create_dir(to)?;
        for entry in fs::read_dir(from)? {
            let name = entry?.file_name();
            link_sst_files_and_copy_rest(&from.join(&name), &to.join(&name))?;
        }
    } else if from.extension().is_some_and(|extension| extension == "sst") {
        fs::hard_link(from, to)?;
    } else {
        fs::copy(from, to)?;
    }
    Ok(())
}

pub(super) struct Maker<R> {
    pub(super) rows: R,
    pub(super) random: Random,
}

impl<R: Rows> Maker<R> {
    pub(super) fn register_units_and_devices(&mut self, cluster: &Cluster) -> Result<()> {
        let security = identity_key_hash(cluster, "security")?;
        let custodian = identity_key_hash(cluster, "custodian")?;
        for number in 0..agency::UNITS {
            self.apply(security, agency::add_unit_command(number)?.into())?;
        }
        for number in 0..agency::DEVICES {
            self.apply(custodian, agency::add_device_command(number)?.into())?;
        }
        Ok(())
    }

    /// The items from this number on, and their case.
    fn create_case_with_items(&mut self, cluster: &Cluster, first: u64) -> Result<()> {
        let station = identity_key_hash(cluster, STATION)?;
        let legal = identity_key_hash(cluster, "legal")?;
        let mut items = Vec::new();
        for number in first..first + ITEMS_PER_CASE {
            let seal = agency::seal_empty_original_command(number, &mut self.random)?;
            let item = seal.open.item;
            self.apply(station, seal.into())?;
            if number.is_multiple_of(agency::ITEMS_PER_TRANSCRIPT) {
                self.add_transcript(cluster, number, item)?;
            }
            items.extend(number.is_multiple_of(10).then_some(item));
        }
        let name = agency::case_id_of_item(first);
        let unit = agency::unit_id_of_device(agency::device_number_of_item(first)).parse()?;
        self.apply(legal, OpenCase { case: name.parse()?, unit, title: name.clone() }.into())?;
        for (number, item) in items.iter().take(agency::HOLDS_PER_CASE).enumerate() {
            let hold = format!("{name}-{number}");
            let scope = HoldScope { items: vec![*item], ..HoldScope::default() };
            self.apply(legal, agency::place_hold_command(&hold, scope)?.into())?;
            self.apply(
                legal,
                OpenCase {
                    case: hold.parse()?,
                    unit: agency::unit_id_of_device(first + number as u64).parse()?,
                    title: hold,
                }
                .into(),
            )?;
        }
        self.apply(legal, BindCase { case: name.parse()?, items }.into()).map(drop)
    }

    /// The original is asked for and handed out, and its transcript comes back.
    fn add_transcript(&mut self, cluster: &Cluster, number: u64, from: ItemId) -> Result<()> {
        let legal = identity_key_hash(cluster, "legal")?;
        let archivist = identity_key_hash(cluster, "archivist")?;
        let fields = [("reason".to_owned(), "制作文字记录".to_owned())].into();
        let asked = self.apply(legal, SubmitRequest { act: RequestAct::Copy, items: vec![from], fields }.into())?;
        let Answer::Custody(strongroom_custody::Answer::Request(row)) = asked else { bail!("no request: {asked:?}") };
        let request = row.id;
        let session = SessionId::new(agency::random_bytes(&mut self.random));
        self.sign_and_apply(cluster, "approver", ApproveRequest { request }.into())?;
        self.apply(
            archivist,
            BeginSession { session, under: SessionRight::CopyOut(request), registered: [].into() }.into(),
        )?;
        self.apply(archivist, EndSession { session, complete: true }.into())?;
        let mut seal = agency::seal_empty_original_command(number, &mut self.random)?;
        let about = &mut seal.open.description;
        about.derived =
            Some(Box::new(Derivation { from, method: Method::Transcript, tool: "by hand".into(), request }));
        (about.device, about.file_name) = (DeviceId::DESK.parse()?, format!("{}.vtt", about.file_name));
        self.apply(legal, seal.into()).map(drop)
    }

    /// Applies a command that the person has to sign.
    pub(super) fn sign_and_apply(&mut self, cluster: &Cluster, name: &str, command: Command) -> Result<Answer> {
        let [certificate, key] = ["pem", "key"].map(|ending| cluster.file_path(&format!("identities/{name}.{ending}")));
        let signer = CertificateFiles::open(&certificate, &key)?;
        let at = now()?;
        let key = format!("bench-{}", self.random.next_u64()).parse()?;
        let decision = signed_decision::asked(&self.rows, &command)?.context("nobody signs this")?;
        let text = decision.render_for_signing(CLUSTER.read(&self.rows, &())?.context("no cluster")?.cluster, &key, at);
        let public_key = public_key_of_certificate(&fs::read(certificate)?)?.into();
        let assent = Some(Signature { public_key, value: signer.sign(text.as_bytes())?.into(), at, passkey: None });
        let request = CommandDigest::new(agency::random_bytes(&mut self.random));
        self.apply_with_idempotency(
            identity_key_hash(cluster, name)?,
            command,
            Some(Idempotency { key, request, assent, source: None }),
        )
    }

    pub(super) fn apply(&mut self, by: KeyHash, command: Command) -> Result<Answer> {
        self.apply_with_idempotency(by, command, None)
    }

    fn apply_with_idempotency(
        &mut self,
        by: KeyHash,
        command: Command,
        idempotency: Option<Idempotency>,
    ) -> Result<Answer> {
        let seed = agency::random_bytes(&mut self.random);
        let envelope =
            CommandEnvelope { command: command.into(), actor: Actor::Client(by), wall: now()?, seed, idempotency };
        Machine.apply(&mut self.rows, &envelope)?.into_result().context("a command was refused")
    }
}
