//! Notices cards that come and go, and gives each a thread.

use std::sync::Arc;
use std::thread::sleep;
use std::time::{Duration, Instant};

use strongroom_card::FoundFile;
use strongroom_types::station::Trouble;
use strongroom_types::{Message, msg};

use crate::board::{Phase, Progress, Shared};
use crate::card::{Card, NO_EXFAT, Plug};
use crate::docking::{Docking, Source};
use crate::roster::Claims;
use crate::service::Service;
use crate::threads::{lock, spawn_detached_thread};
use crate::{plan, reading};

const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// A docking waits no longer for a fresh roster.
const ROSTER_TIMEOUT: Duration = Duration::from_secs(3);

pub(crate) fn spawn_bay_watcher(service: &Arc<Service>) {
    let service = Arc::clone(service);
    spawn_detached_thread(move || {
        let mut docked: Vec<Option<(Plug, Shared)>> = vec![None; service.config.bays.len()];
        while !docked.is_empty() {
            for (bay, docked) in service.config.bays.iter().zip(&mut docked) {
                let entry = service.config.mounts.join(&bay.name);
                let plug = Plug::from_bay_entry(&entry);
                if plug.as_ref() == docked.as_ref().map(|(plug, _)| plug) {
                    continue;
                }
                if let Some((_, progress)) = docked.take() {
                    lock(&progress).left_at = Some(Instant::now());
                }
                if let Some(plug) = plug {
                    let progress = Progress::new(Phase::Reading);
                    service.board.set_bay_progress(&bay.name, vec![Arc::clone(&progress)]);
                    *docked = Some((plug.clone(), Arc::clone(&progress)));
                    let service = Arc::clone(&service);
                    let bay = bay.name.clone();
                    spawn_detached_thread(move || {
                        run_card_docking(&service, bay, Card::from_bay_entry(entry, plug), progress)
                    });
                }
            }
            sleep(POLL_INTERVAL);
        }
    });
}

fn run_card_docking(service: &Arc<Service>, bay: String, card: Card, progress: Shared) {
    tracing::info!(bay, "a card is docked");
    let refuse = |trouble, detail| {
        tracing::warn!(bay, ?trouble, "a card is refused");
        let mut progress = lock(&progress);
        progress.note_trouble(trouble, detail);
        progress.enter_phase(Phase::Waiting);
    };
    if let Some(error) = &card.note.error {
        let detail = if error == NO_EXFAT { msg!("station-kernel-lacks-exfat") } else { Message::english_prose(error) };
        return refuse(Trouble::Unmountable, detail);
    }
    refresh_roster(service);
    if service.link.contact_state().is_revoked {
        return refuse(Trouble::Revoked, Message::none());
    }
    let was_taken = |file: &FoundFile, asking| {
        reading::hash_spooled_copy(&file.path, None).is_ok_and(|blake3| {
            let is_sealed =
                || service.runtime.block_on(service.link.find_item_by_digest(blake3)).is_ok_and(|item| item.is_some());
            service.spool.was_left_on_card(blake3)
                || (asking == plan::Asking::Cluster && service.link.is_online() && is_sealed())
        })
    };
    let claims =
        Claims { unlocked: card.note.unlocked.clone(), serials: card.note.serials.clone(), ..Claims::default() };
    let is_registered = service.link.roster().is_some_and(|roster| roster.identify_camera(&claims).is_registered);
    let plugged = plan::Plugged { usb_ids: &card.note.usb_ids, is_registered };
    let plan = plan::plan_card_with_history(&card.root, plugged, &service.config.models, &was_taken);
    if plan.is_foreign {
        return refuse(if card.is_present() { Trouble::Foreign } else { Trouble::Unplugged }, Message::none());
    }
    if let Some((_, why)) = plan.unread.first()
        && card.is_present()
    {
        lock(&progress).note_trouble(Trouble::Unreadable, why.clone());
    }
    let clears = plan.model.is_some_and(|model| service.config.clear.contains(&model.name));
    let files = plan.files.into_iter().map(|file| (file, None)).collect();
    let mut docking = Docking::new(
        service,
        Source { bay, card: Some(card), clears, device: None, clears_at: Instant::now() },
        files,
        progress,
    );
    docking.spool_new_files();
    while docking.is_source_present() && !docking.confirm_and_clear_if_ready() {
        sleep(POLL_INTERVAL);
    }
}

/// The camera may have been registered, handed over or sealed a moment ago.
pub(crate) fn refresh_roster(service: &Service) {
    let contact = service.link.contact_state();
    if contact.is_online || contact.asked_at.is_none() {
        // Without an answer, the docking goes by the roster that there is.
        let refresh = async {
            service.link.refresh_roster_and_contact().await;
            // The cluster judges the dates of new recordings by the camera's last finished docking.
            service.link.is_online() && service.report_finished_dockings().await.is_ok()
        };
        if service.runtime.block_on(async { tokio::time::timeout(ROSTER_TIMEOUT, refresh).await }).is_err() {
            service.link.mark_contact_check_due();
        }
    }
}
