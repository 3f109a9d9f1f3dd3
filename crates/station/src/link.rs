//! The station's calls besides uploads: the roster, dockings, the confirmation of items and the permit to clear.
//!
//! A docking is entered before any file that was taken after it is sent, because the seal reads the camera's clock from it.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::PathBuf;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use bytes::Bytes;
use strongroom_client::{Client, ClientError, Failure, ReceiptFacts};
use strongroom_files::file;
use strongroom_proto::device::DockDeviceRequest;
use strongroom_proto::holder::LookUpBytesRequest;
use strongroom_proto::ingest::FetchReceiptRequest;
use strongroom_proto::request;
use strongroom_proto::station::{ClearDeviceRequest, FinishDockingRequest, ListRosterRequest};
use strongroom_types::states::CopyStanding;
use strongroom_types::station::CLOCK_OFFSET_MS_MAX;
use strongroom_types::{DeviceId, ItemDigest, ItemId, Message, Reason, UnitId, UnixMillis, limits, msg};
use tokio::sync::Semaphore;
use tokio::task::block_in_place;

use crate::config::Config;
use crate::connection::ClusterConnection;
use crate::journal::{self, DockingRow, Id};
use crate::roster::{Registered, Roster};
use crate::threads::lock;

/// An answer that took longer does not tell the cluster's time well enough.
const ROUND_TRIP_MAX: Duration = Duration::from_secs(2);
/// Items that the cluster reads back for this station at once.
const READ_BACKS_MAX: usize = 4;

pub(crate) struct Link {
    pub(crate) cluster: ClusterConnection,
    unit: UnitId,
    state: PathBuf,
    contact: Mutex<Contact>,
    /// By time. Each says whether its card is still being worked on.
    dockings: Mutex<BTreeMap<(UnixMillis, Id), (DockingRow, bool)>>,
    entering: tokio::sync::Mutex<()>,
    /// When the last finished call for the roster began.
    refreshed: tokio::sync::Mutex<Option<Instant>>,
    read_backs: Semaphore,
}

/// How the last calls went.
#[derive(Clone, Default)]
pub(crate) struct Contact {
    /// None until the cluster has told it once.
    pub(crate) roster: Option<Arc<Roster>>,
    /// The station's clock minus the cluster's, as measured since the start.
    pub(crate) clock_offset_ms: Option<i64>,
    pub(crate) is_online: bool,
    /// How often it has come online.
    pub(crate) return_count: u64,
    /// Why it is not.
    pub(crate) why_not: Message,
    /// Whether the cluster is there and refuses. Each refusal is a record, so it is asked seldom.
    pub(crate) is_refused: bool,
    /// Whether its last answer was that this station is revoked.
    pub(crate) is_revoked: bool,
    pub(crate) asked_at: Option<Instant>,
}

/// The cluster's confirmation of an item that it gave a receipt for.
#[derive(Debug)]
pub(crate) enum Confirmed {
    /// It has it, by this receipt, which was verified.
    Stored(Box<ReceiptFacts>),
    /// It cannot read the item that is named, or knows none.
    Lost(Option<ItemId>),
    /// It has disposed of it, or removed it.
    Gone {
        is_removed: bool,
        /// The item and its digest, where the cluster has said of a whole reading that it is of that item.
        of: Option<(ItemId, ItemDigest)>,
    },
}

/// Why a call came to nothing.
#[derive(Clone, Debug)]
pub(crate) enum Missed {
    /// It may work later.
    Outage,
    Refused(Message),
}

impl Link {
    pub(crate) fn open(config: &Config, cluster: ClusterConnection) -> io::Result<Self> {
        let folder = config.state.join("dockings");
        file::create_folder_durably(&folder)?;
        let mut dockings = BTreeMap::new();
        for path in journal::list_files_with_extension(&folder, "docking")? {
            match journal::read_row::<DockingRow>(&path) {
                Ok(row) => dockings.extend(row.map(|row| ((row.at, row.id.clone()), (row, false)))),
                Err(error) => tracing::error!(%error, path = %path.display(), "a docking cannot be read"),
            }
        }
        let roster = journal::read_row(&config.state.join("roster")).unwrap_or_default().map(Arc::new);
        Ok(Self {
            cluster,
            unit: UnitId::clone(&config.unit),
            state: config.state.clone(),
            contact: Mutex::new(Contact { roster, ..Contact::default() }),
            dockings: Mutex::new(dockings),
            entering: tokio::sync::Mutex::default(),
            refreshed: tokio::sync::Mutex::default(),
            read_backs: Semaphore::new(READ_BACKS_MAX),
        })
    }

    pub(crate) const fn client(&self) -> &Client {
        &self.cluster.client
    }

    pub(crate) fn contact_state(&self) -> Contact {
        lock(&self.contact).clone()
    }

    pub(crate) fn is_online(&self) -> bool {
        lock(&self.contact).is_online
    }

    pub(crate) fn roster(&self) -> Option<Arc<Roster>> {
        lock(&self.contact).roster.clone()
    }

    /// Whether a camera's clock can be measured against the station's.
    pub(crate) fn has_good_clock(&self) -> bool {
        lock(&self.contact).clock_offset_ms.is_some_and(|ms| ms.unsigned_abs() <= CLOCK_OFFSET_MS_MAX)
    }

    /// Asks for the roster, and so finds out whether the cluster is there.
    pub(crate) async fn refresh_roster_and_contact(&self) {
        // A city's roster has several pages, so the cameras that are docked at the end of a shift share one call.
        let wanted_at = Instant::now();
        let mut refreshed = self.refreshed.lock().await;
        if refreshed.is_some_and(|began| began > wanted_at) {
            return;
        }
        let began = Instant::now();
        let fetched = self.fetch_roster().await;
        *refreshed = Some(began);
        let mut contact = lock(&self.contact);
        if contact.is_online != fetched.is_ok() || contact.asked_at.is_none() {
            tracing::info!(
                online = fetched.is_ok(),
                error = fetched.as_ref().err().map(tracing::field::display),
                "contact with the cluster"
            );
        }
        contact.return_count += u64::from(fetched.is_ok() && !contact.is_online);
        (contact.is_online, contact.asked_at) = (fetched.is_ok(), Some(Instant::now()));
        contact.is_refused = fetched.as_ref().is_err_and(|error| error.refusal().is_some() && !error.is_outage());
        if fetched.as_ref().err().is_none_or(|error| error.refusal().is_some() && !error.is_outage()) {
            contact.is_revoked = fetched.as_ref().is_err_and(|error| error.is_refused_for(Reason::PrincipalRevoked));
        }
        match fetched {
            Ok((roster, clock_offset_ms)) => {
                contact.clock_offset_ms = clock_offset_ms.or(contact.clock_offset_ms);
                let roster = Arc::new(roster);
                let before = contact.roster.take();
                (contact.roster, contact.why_not) = (Some(Arc::clone(&roster)), Message::none());
                drop(contact);
                if before.as_ref() != Some(&roster) {
                    log_journal_write_error(block_in_place(|| {
                        journal::write_row(&self.state.join("roster"), &*roster)
                    }));
                }
            }
            Err(error) => contact.why_not = Failure::from(error).message().clone(),
        }
    }

    async fn fetch_roster(&self) -> Result<(Roster, Option<i64>), ClientError> {
        let mut roster = Roster::default();
        let mut page_token = Bytes::new();
        loop {
            let unit_id = self.unit.to_string();
            let asked_at = Instant::now();
            let page = self.client().ask(ListRosterRequest { unit_id, page_size: 1000, page_token }).await?;
            let offset_ms = self.client().now().ms_since(UnixMillis(page.now_unix_ms));
            for device in page.devices {
                roster.numbers.extend(device.numbers.into_iter().map(|number| (number, device.device_id.clone())));
                roster.devices.insert(
                    device.device_id,
                    Registered { holder: device.holder, is_sealed: device.sealed, sealings: device.sealings },
                );
            }
            page_token = page.next_page_token;
            if page_token.is_empty() {
                return Ok((roster, (asked_at.elapsed() < ROUND_TRIP_MAX).then_some(offset_ms)));
            }
        }
    }

    /// Stores a new docking. It blocks.
    pub(crate) fn store_new_docking(&self, row: DockingRow) -> io::Result<()> {
        let written = journal::write_row(&self.docking_file_path(&row.id), &row);
        lock(&self.dockings).insert((row.at, row.id.clone()), (row, true));
        written
    }

    /// Changes a docking durably. It blocks.
    pub(crate) fn update_docking(
        &self,
        key: &(UnixMillis, Id),
        change: impl FnOnce(&mut DockingRow),
    ) -> io::Result<()> {
        let mut dockings = lock(&self.dockings);
        let Some((row, _)) = dockings.get_mut(key) else { return Ok(()) };
        let before = row.clone();
        change(row);
        if *row == before { Ok(()) } else { journal::write_row(&self.docking_file_path(&key.1), row) }
    }

    /// Nothing more is taken or deleted in this docking.
    pub(crate) fn close_docking(&self, key: &(UnixMillis, Id)) {
        lock(&self.dockings).get_mut(key).into_iter().for_each(|(_, is_open)| *is_open = false);
    }

    /// Enters the dockings that the cluster does not have yet, the oldest first. A camera that is not registered has no
    /// register to enter them in.
    pub(crate) async fn report_new_dockings(&self) -> Result<(), Missed> {
        let _entering = self.entering.lock().await;
        let roster = self.roster().ok_or(Missed::Outage)?;
        let new: Vec<_> = lock(&self.dockings)
            .values()
            .filter(|(row, _)| row.entered_as.is_none())
            .map(|(row, _)| row.clone())
            .collect();
        for row in new {
            let camera = roster.identify_camera(&row.claims);
            if !camera.is_registered {
                continue;
            }
            let request = DockDeviceRequest {
                idempotency_key: format!("{}-dock", row.id),
                device_id: camera.device.to_string(),
                offset_ms: row.offset_ms.unwrap_or(0),
                against: "station".to_owned(),
                clock_unmeasured: row.offset_ms.is_none(),
                battery_percent: row.battery_percent.map(u32::from),
                free_bytes: row.free_bytes,
                un_ingested: row.to_send,
                shows_time: None,
                docking_id: row.id.clone(),
                bay: row.bay,
                station_time_unix_ms: Some(row.at.0),
                via_folder: row.via_folder,
            };
            // Footage does not wait for a docking that is refused. The refusal is a record.
            fail_only_on_outage(self.client().ask(request).await)?;
            let key = (row.at, row.id);
            log_journal_write_error(block_in_place(|| {
                self.update_docking(&key, |row| row.entered_as = Some(camera.device))
            }));
        }
        Ok(())
    }

    /// Tells the cluster of the dockings that are over, once it has all that was taken from their cameras.
    pub(crate) async fn report_finished_dockings(
        &self,
        unsent: impl FnOnce(&Roster) -> BTreeSet<DeviceId>,
    ) -> Result<(), Missed> {
        let closed = || -> Vec<_> {
            lock(&self.dockings).values().filter(|(_, is_open)| !is_open).map(|(row, _)| row.clone()).collect()
        };
        let ids = closed().into_iter().map(|row| row.id).collect::<BTreeSet<_>>();
        let roster = self.roster().ok_or(Missed::Outage)?;
        self.report_new_dockings().await?;
        if ids.is_empty() {
            return Ok(());
        }
        let unsent = unsent(&roster);
        for row in closed()
            .into_iter()
            .filter(|row| ids.contains(&row.id) && !unsent.contains(&roster.identify_camera(&row.claims).device))
        {
            if let Some(device) = &row.entered_as
                && !row.via_folder
            {
                let request = FinishDockingRequest {
                    idempotency_key: format!("{}-finish", row.id),
                    device_id: device.to_string(),
                    docking_id: row.id.clone(),
                    station_time_unix_ms: row.at.0,
                    un_ingested: row.left,
                    deleted: row.deleted,
                };
                fail_only_on_outage(self.client().ask(request).await)?;
            }
            log_journal_write_error(block_in_place(|| file::remove_if_exists(&self.docking_file_path(&row.id))));
            lock(&self.dockings).remove(&(row.at, row.id));
        }
        Ok(())
    }

    /// Asks whether the cluster has an item. With `read_back` it reads and verifies every chunk first.
    pub(crate) async fn confirm_item_stored(&self, item: ItemId, read_back: bool) -> Result<Confirmed, Missed> {
        let _turn = self.read_backs.acquire().await;
        match self.client().ask(FetchReceiptRequest { item_id: item.into(), check_stored: read_back }).await {
            Ok(answer) if answer.lost => Ok(Confirmed::Lost(Some(item))),
            Ok(answer) => match (self.cluster.verify)(&answer.receipt).map_err(Missed::Refused)? {
                facts if (facts.cluster, facts.item) == (self.client().cluster(), item) => {
                    Ok(Confirmed::Stored(Box::new(facts)))
                }
                facts => {
                    Err(Missed::Refused(msg!("receipt-for-other-item", item = facts.item, cluster = facts.cluster)))
                }
            },
            Err(error) if error.is_refused_for(Reason::NotFound) => Ok(Confirmed::Lost(None)),
            Err(error) if error.is_refused_for(Reason::ShardsMissing) && !read_back => Ok(Confirmed::Lost(Some(item))),
            Err(error) if error.is_refused_for(Reason::Disposed) || error.is_refused_for(Reason::Removed) => {
                Ok(Confirmed::Gone { is_removed: error.is_refused_for(Reason::Removed), of: None })
            }
            Err(error) => Err(error.into()),
        }
    }

    /// The item that has or had these bytes, and whether it is gone.
    pub(crate) async fn find_item_by_digest(&self, blake3: ItemDigest) -> Result<Option<(ItemId, bool)>, Missed> {
        let answer = self.client().ask(LookUpBytesRequest { blake3: blake3.into() }).await?;
        let is_gone = matches!(answer.standing(), Some(CopyStanding::Removed | CopyStanding::Disposed));
        Ok(ItemId::try_from(&answer.item_id[..]).ok().map(|item| (item, is_gone)))
    }

    /// Has the cluster check and record that the files of these items are about to be deleted. The key is new each time, so
    /// that no earlier answer stands for the check.
    pub(crate) async fn request_clearing_permit(
        &self,
        docking: &str,
        device: &DeviceId,
        items: &[ItemId],
    ) -> Result<(), Missed> {
        self.report_new_dockings().await?;
        for items in items.chunks(limits::BATCH_ITEMS_MAX) {
            let clear = request!(ClearDeviceRequest { device_id: device, docking_id: docking, item_ids: items });
            self.client().ask(clear).await?;
        }
        Ok(())
    }

    /// Has the next look at the cluster come at once.
    pub(crate) fn mark_contact_check_due(&self) {
        lock(&self.contact).asked_at.take();
    }

    fn docking_file_path(&self, docking: &str) -> PathBuf {
        self.state.join(format!("dockings/{docking}.docking"))
    }
}

impl From<ClientError> for Missed {
    fn from(error: ClientError) -> Self {
        // A certificate that is not good keeps every call from the cluster, as an outage does.
        let is_revoked =
            error.is_refused_for(Reason::PrincipalRevoked) || error.is_refused_for(Reason::UnknownPrincipal);
        if error.is_outage() || error.refusal().is_none() || is_revoked {
            Self::Outage
        } else {
            Self::Refused(Failure::from(error).message().clone())
        }
    }
}

fn fail_only_on_outage<T>(answer: Result<T, ClientError>) -> Result<(), Missed> {
    match answer.map_err(Missed::from) {
        Err(Missed::Outage) => return Err(Missed::Outage),
        Err(Missed::Refused(why)) => tracing::warn!(error = why.render_english(), "the cluster refused a docking"),
        Ok(_) => {}
    }
    Ok(())
}

/// For a write of the journal whose loss only costs doing something again.
pub(crate) fn log_journal_write_error(written: io::Result<()>) {
    if let Err(error) = written {
        tracing::error!(%error, "the journal could not be written");
    }
}
