//! Registers the spool's copies with the cluster, and follows its orders. No copy is sent before a round that began after it was taken.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use strongroom_client::holder::HeldCopiesReporter;
use strongroom_proto::holder::{HeldCopy, Order, RegisteredCopy};
use strongroom_types::states::CopyStanding;
use strongroom_types::{ItemDigest, ItemId};
use tokio::sync::Mutex;
use tokio::task::block_in_place;
use tokio::time::{Instant, sleep};

use crate::dropping;
use crate::journal::Id;
use crate::link::{Missed, log_journal_write_error};
use crate::service::Service;
use crate::threads::lock;

const PERIOD: Duration = Duration::from_secs(3);
/// A refusal is a record, so the next round after one waits so long.
const AFTER_REFUSAL: Duration = Duration::from_secs(60);
/// The order to recover an item stands until that has worked, and is followed once in so long.
const RECOVERY_PAUSE: Duration = Duration::from_secs(600);

pub(crate) struct Orders {
    state: Mutex<State>,
    /// Copies to check against the cluster. A read-back takes long, so no round waits for it.
    to_check: std::sync::Mutex<BTreeSet<Id>>,
}

struct State {
    register: HeldCopiesReporter,
    /// When the last round began, and why it failed.
    last: Option<(Instant, Option<Missed>)>,
    return_count: u64,
    /// Copies that must not be sent.
    stopped: HashSet<ItemDigest>,
    recovering: HashMap<ItemDigest, Instant>,
}

impl Orders {
    pub(crate) fn open(state: &Path) -> io::Result<Self> {
        let register = HeldCopiesReporter::open(state)?;
        let (stopped, recovering) = Default::default();
        let state = Mutex::new(State { register, last: None, return_count: 0, stopped, recovering });
        Ok(Self { state, to_check: Default::default() })
    }
}

/// Whether the cluster lets a copy be sent now. Those who ask at the same time share a round.
pub(crate) async fn may_send(service: &Service, blake3: ItemDigest) -> Result<bool, Missed> {
    let asked_at = Instant::now();
    let mut state = service.orders.state.lock().await;
    state.run_round_unless_fresh(service, asked_at).await?;
    Ok(!state.stopped.contains(&blake3))
}

pub(crate) async fn keep_following_orders(service: Arc<Service>) {
    loop {
        if service.link.is_online() {
            let asked_at = Instant::now();
            // It has logged why.
            let _ = service.orders.state.lock().await.run_round_unless_fresh(&service, asked_at).await;
        }
        sleep(PERIOD).await;
    }
}

pub(crate) async fn keep_confirming_queued_copies(service: Arc<Service>) {
    loop {
        let asked = std::mem::take(&mut *lock(&service.orders.to_check));
        for id in asked {
            match dropping::reconcile_with_read_back(&service, &id).await {
                Ok(()) => {}
                Err(Missed::Outage) => drop(lock(&service.orders.to_check).insert(id)),
                Err(Missed::Refused(why)) => {
                    tracing::warn!(entry = id, error = why.render_english(), "the cluster did not confirm an item")
                }
            }
        }
        sleep(PERIOD).await;
    }
}

impl State {
    async fn run_round_unless_fresh(&mut self, service: &Service, since: Instant) -> Result<(), Missed> {
        let is_fresh = |(began, missed): &(Instant, Option<Missed>)| {
            *began > since || (matches!(missed, Some(Missed::Refused(_))) && began.elapsed() < AFTER_REFUSAL)
        };
        if !self.last.as_ref().is_some_and(is_fresh) {
            let began = Instant::now();
            self.last = Some((began, Box::pin(self.report_copies_and_follow_orders(service)).await.err()));
        }
        self.last.clone().and_then(|(_, missed)| missed).map_or(Ok(()), Err)
    }

    async fn report_copies_and_follow_orders(&mut self, service: &Service) -> Result<(), Missed> {
        let Service { link, spool, .. } = service;
        let return_count = link.contact_state().return_count;
        if std::mem::replace(&mut self.return_count, return_count) != return_count {
            self.register.force_full_resync();
        }
        let roster = link.roster().ok_or(Missed::Outage)?;
        let mut ids = HashMap::<ItemDigest, Vec<Id>>::new();
        let mut held: Vec<_> = spool.with_all_entries(|slots| {
            let held = slots.values().map(|slot| {
                let entry = &slot.entry;
                let camera = roster.identify_camera(&slot.entry.claims);
                ids.entry(entry.known.blake3).or_default().push(entry.id.clone());
                HeldCopy {
                    blake3: entry.known.blake3.into(),
                    size_bytes: entry.size_bytes,
                    device_id: camera.device.to_string(),
                    companion: entry.facts.is_companion,
                    recorded_start_unix_ms: entry.start.0,
                    suspect: !slot.is_sealed() && (camera.is_secret || camera.sealings > entry.sealings.unwrap_or(0)),
                }
            });
            held.collect()
        });
        for (id, blake3, size_bytes) in spool.copies_of_damaged_entries() {
            ids.entry(blake3).or_default().push(id);
            held.push(HeldCopy { blake3: blake3.into(), size_bytes, ..Default::default() });
        }
        let ordered = self.register.report_changes(link.client(), held).await.map_err(|error| {
            tracing::warn!(%error, "the copies were not registered");
            link.mark_contact_check_due();
            Missed::from(error)
        })?;
        let was_stopped = std::mem::take(&mut self.stopped);
        self.recovering.retain(|_, since| since.elapsed() < RECOVERY_PAUSE);
        self.recovering.retain(|blake3, _| ordered.iter().any(|copy| copy.blake3 == blake3.as_bytes()[..]));
        for copy in &ordered {
            let Ok(blake3) = ItemDigest::try_from(&copy.blake3[..]) else { continue };
            self.follow_order_for_copy(service, (blake3, copy), ids.get(&blake3).map_or(&[], Vec::as_slice));
        }
        let released = was_stopped.difference(&self.stopped).filter_map(|blake3| ids.get(blake3));
        released.flatten().for_each(|id| spool.release_for_sending(id));
        Ok(())
    }

    fn follow_order_for_copy(&mut self, service: &Service, (blake3, copy): (ItemDigest, &RegisteredCopy), ids: &[Id]) {
        let spool = &service.spool;
        let item = ItemId::try_from(&copy.item_id[..]).ok();
        let sealed =
            || ids.iter().filter(|id| spool.find_remembered_file(id).is_some_and(|known| known.item.is_some()));
        match copy.order() {
            Order::Unspecified => {}
            Order::Withhold => drop(self.stopped.insert(blake3)),
            Order::Erase => {
                self.stopped.insert(blake3);
                for id in ids {
                    tracing::info!(entry = id, "a copy is erased on the cluster's order");
                    log_journal_write_error(block_in_place(|| {
                        spool.erase(id, item, copy.standing() == Some(CopyStanding::Removed))
                    }));
                }
            }
            Order::Recover if self.recovering.contains_key(&blake3) => {}
            Order::Recover => {
                if let Some(id) = sealed().next() {
                    self.recovering.insert(blake3, Instant::now());
                    log_journal_write_error(block_in_place(|| spool.reset_and_queue_for_resend(id, item)).map(drop));
                }
            }
            Order::Resend => {
                ids.iter().for_each(|id| spool.release_for_sending(id));
                lock(&service.orders.to_check).extend(sealed().cloned());
                self.register.queue_resent_notice(copy.blake3.clone());
            }
        }
    }
}
