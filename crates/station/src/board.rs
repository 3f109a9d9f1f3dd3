//! How each bay is: what dockings say of their progress, and the status that the wall screen and `station status` show.

use std::collections::{BTreeMap, HashMap};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};
use strongroom_i18n::Lang;
use strongroom_types::station::{ROOM_HOURS_MIN, Trouble};
use strongroom_types::{Joint, Message, msg};

use crate::config::Config;
use crate::journal::Id;
use crate::link::Link;
use crate::roster::{Claims, Roster};
use crate::spool::{BlankCheck, Slot, Spool};
use crate::threads::lock;

/// Reading that has not moved for so long has stalled.
const STALL: Duration = Duration::from_secs(60);
/// A bay stays red so long after its camera has left, unless another one comes.
const RED_AFTER_LEAVING: Duration = Duration::from_secs(24 * 3600);

/// How a station is, in one language.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Status {
    pub unit: String,
    pub connected: bool,
    /// Why it is not connected.
    pub error: Option<String>,
    pub backlog_files: u64,
    pub backlog_bytes: u64,
    pub room_bytes: u64,
    /// None before the station has taken anything.
    pub room_hours: Option<u64>,
    pub room_is_short: bool,
    pub bays: Vec<Tile>,
    /// Cameras that have left a bay which another one has now, and whose copies are in trouble.
    #[serde(default)]
    pub departed: Vec<Tile>,
    /// Whether the cluster has revoked this station. It takes nothing then.
    #[serde(default)]
    pub revoked: bool,
}

/// How a bay or a folder is.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Tile {
    pub bay: String,
    pub state: TileColour,
    pub docked: bool,
    pub is_folder: bool,
    /// Whether pulling the camera now would leave something uncopied, or harm the card.
    pub must_stay: bool,
    pub officer: Option<String>,
    pub device: Option<String>,
    pub files: u64,
    pub sealed: u64,
    pub deleted: u64,
    /// Of the files that no earlier docking has told of, those with a dark stretch, and those with a silent one.
    #[serde(default)]
    pub dark: u64,
    #[serde(default)]
    pub silent: u64,
    /// Of the reading while it lasts, then of the upload.
    pub percent: u64,
    pub minutes_left: Option<u64>,
    pub troubles: Vec<TileProblem>,
}

/// The colour of a tile.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum TileColour {
    #[default]
    Idle,
    /// It is copied, checked or cleared.
    Reading,
    /// It is copied, and not evidence yet.
    Spooled,
    Sealed,
    Trouble,
}

/// Why a tile is red.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct TileProblem {
    pub trouble: String,
    pub cause: String,
    pub remedy: String,
    /// The first case of it. The wall screen leaves this out, because the name of a file can name a party.
    pub detail: String,
}

/// The progress of one docking, or of the scan of a folder.
#[derive(Debug)]
pub(crate) struct Progress {
    /// Whether it is the scan of a folder.
    is_scan: bool,
    pub(crate) phase: Phase,
    pub(crate) claims: Option<Claims>,
    pub(crate) file_count: u64,
    /// The files that were taken or known.
    pub(crate) ids: Vec<Id>,
    pub(crate) read_bytes: u64,
    pub(crate) to_read_bytes: u64,
    pub(crate) deleted: u64,
    pub(crate) troubles: BTreeMap<Trouble, Message>,
    pub(crate) moved_at: Instant,
    pub(crate) left_at: Option<Instant>,
    began_at: Instant,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Phase {
    /// A folder is listed, which is not worth showing unless it hangs.
    Scanning,
    Reading,
    /// For receipts, or for nothing any more.
    Waiting,
    Clearing,
}

pub(crate) type Shared = Arc<Mutex<Progress>>;

/// The progress under each bay's or folder's name.
#[derive(Default)]
pub(crate) struct Board(Mutex<HashMap<String, Vec<Shared>>>);

impl Progress {
    pub(crate) fn new(phase: Phase) -> Shared {
        let now = Instant::now();
        Arc::new(Mutex::new(Self {
            is_scan: phase == Phase::Scanning,
            phase,
            claims: None,
            file_count: 0,
            ids: Vec::new(),
            read_bytes: 0,
            to_read_bytes: 0,
            deleted: 0,
            troubles: BTreeMap::new(),
            moved_at: now,
            left_at: None,
            began_at: now,
        }))
    }

    pub(crate) fn enter_phase(&mut self, phase: Phase) {
        (self.phase, self.moved_at) = (phase, Instant::now());
    }

    pub(crate) fn note_trouble(&mut self, trouble: Trouble, detail: Message) {
        self.troubles.entry(trouble).or_insert(detail);
    }

    fn minutes_left(&self) -> Option<u64> {
        let left_bytes = u128::from(self.to_read_bytes.saturating_sub(self.read_bytes));
        let left_ms = (left_bytes * self.began_at.elapsed().as_millis()).checked_div(self.read_bytes.into())?;
        if self.phase == Phase::Reading { u64::try_from(left_ms.div_ceil(60_000)).ok() } else { None }
    }
}

impl Board {
    pub(crate) fn set_bay_progress(&self, bay: &str, progress: Vec<Shared>) {
        lock(&self.0).insert(bay.to_owned(), progress);
    }

    /// A camera that is docked again takes back what it left at another bay.
    pub(crate) fn forget_departed_camera(&self, claims: &Claims) {
        let has_left = |progress: &Progress| progress.left_at.is_some() && progress.claims.as_ref() == Some(claims);
        lock(&self.0).values_mut().for_each(|shown| shown.retain(|progress| !has_left(&lock(progress))));
    }

    pub(crate) fn status(&self, config: &Config, spool: &Spool, link: &Link, lang: Lang) -> Status {
        let contact = link.contact_state();
        let load = spool.measure_backlog_and_room(link.client().now());
        let shown = lock(&self.0).clone();
        let roster = contact.roster.unwrap_or_default();
        let mut bays = Vec::new();
        let mut departed = Vec::new();
        spool.with_all_entries(|slots| {
            let mut troubles = BTreeMap::<(&str, String), (String, BTreeMap<Trouble, Message>)>::new();
            for (slot, (trouble, detail)) in slots.values().filter_map(|slot| Some((slot, slot.trouble.as_ref()?))) {
                let camera = roster.identify_camera(&slot.entry.claims);
                let (_, of_camera) = troubles
                    .entry((&slot.entry.bay, camera.device.to_string()))
                    .or_insert((camera.holder, BTreeMap::new()));
                of_camera.entry(*trouble).or_insert_with(|| detail.clone());
            }
            for bay in config.bay_and_folder_names() {
                let shown = shown.get(bay).map_or(&[][..], Vec::as_slice);
                let is_folder = config.folders.iter().any(|one| one.name == bay);
                let mut own = BTreeMap::new();
                if let Some(path) = spool.first_damaged_entry_path()
                    && bays.is_empty()
                {
                    own.insert(Trouble::SpoolFailed, Message::text(path.display()));
                }
                let now = build_bay_tile(shown, BTreeMap::new(), slots, &roster, lang);
                let mut device = now.device;
                let mut officer = now.officer;
                for ((_, camera), (holder, found)) in troubles.extract_if(.., |(at, _), _| *at == bay) {
                    let camera = Some(camera);
                    let holder = Some(holder).filter(|name| !name.is_empty());
                    if device == camera || (device.is_none() && !now.docked) {
                        (device, officer) = (camera, holder);
                        own.extend(found);
                    } else {
                        let told = build_bay_tile(&[], found, slots, &roster, lang);
                        departed.push(Tile { bay: bay.to_owned(), is_folder, device: camera, officer: holder, ..told });
                    }
                }
                bays.push(Tile {
                    bay: bay.to_owned(),
                    is_folder,
                    device,
                    officer,
                    ..build_bay_tile(shown, own, slots, &roster, lang)
                });
            }
        });
        Status {
            unit: config.unit.to_string(),
            connected: contact.is_online,
            error: (!contact.why_not.is_empty()).then_some(lang.render(&contact.why_not)),
            backlog_files: load.backlog_files,
            backlog_bytes: load.backlog_bytes,
            room_bytes: load.room_bytes,
            room_hours: load.room_hours,
            room_is_short: load.room_hours.is_some_and(|hours| hours < ROOM_HOURS_MIN),
            bays,
            departed,
            revoked: contact.is_revoked,
        }
    }
}

fn build_bay_tile(
    shown: &[Shared],
    mut troubles: BTreeMap<Trouble, Message>,
    slots: &HashMap<Id, Slot>,
    roster: &Roster,
    lang: Lang,
) -> Tile {
    let mut tile = Tile::default();
    let mut reading = None;
    let mut size_bytes = 0;
    let mut unsent_bytes = 0;
    let mut is_spooled = false;
    for progress in shown.iter().map(|progress| lock(progress)) {
        let is_red = !progress.troubles.is_empty();
        if progress.left_at.is_some_and(|at| !is_red || at.elapsed() > RED_AFTER_LEAVING) {
            continue;
        }
        troubles.extend(progress.troubles.clone());
        if let Some(camera) = progress.claims.as_ref().map(|claims| roster.identify_camera(claims)) {
            (tile.device, tile.officer) =
                (Some(camera.device.to_string()), Some(camera.holder).filter(|name| !name.is_empty()));
        }
        let is_here = progress.left_at.is_none();
        if is_here && matches!(progress.phase, Phase::Scanning | Phase::Reading) && progress.moved_at.elapsed() > STALL
        {
            troubles.insert(Trouble::Stalled, Message::none());
        }
        if is_here && matches!(progress.phase, Phase::Reading | Phase::Clearing) {
            reading = Some((percent(progress.read_bytes, progress.to_read_bytes), progress.minutes_left()));
        }
        tile.docked |= is_here && !progress.is_scan;
        (tile.files, tile.deleted) = (tile.files + progress.file_count, tile.deleted + progress.deleted);
        for slot in progress.ids.iter().map(|id| slots.get(id)) {
            size_bytes += slot.map_or(0, |slot| slot.entry.size_bytes);
            // A card that is not cleared brings its old files again, and its officer may have heard of those.
            let is_new = |slot: &&Slot| {
                is_here
                    && slot.blank_check == BlankCheck::Ended
                    && *slot.advised_at.get_or_init(Instant::now) >= progress.began_at
            };
            if let Some(facts) = slot.filter(is_new).map(|slot| &slot.entry.facts) {
                tile.dark += u64::from(facts.dark.as_ref().is_some_and(|found| !found.is_empty()));
                tile.silent += u64::from(facts.silent.as_ref().is_some_and(|found| !found.is_empty()));
            }
            match slot.filter(|slot| !slot.is_sealed()) {
                Some(slot) => {
                    unsent_bytes += slot.entry.size_bytes.saturating_sub(slot.sent_bytes);
                    (is_spooled, tile.must_stay) = (true, tile.must_stay || slot.source.is_some());
                }
                None => tile.sealed += 1,
            }
        }
    }
    let state = match (troubles.is_empty(), reading, is_spooled, tile.docked) {
        (false, ..) => TileColour::Trouble,
        (true, Some(_), ..) => TileColour::Reading,
        (true, None, true, _) => TileColour::Spooled,
        (true, None, false, true) => TileColour::Sealed,
        (true, None, false, false) => TileColour::Idle,
    };
    let told = |(trouble, detail): (Trouble, Message)| {
        let [cause, remedy] = trouble.cause_and_remedy().map(|message| lang.render(&message));
        TileProblem { trouble: trouble.name().to_owned(), cause, remedy, detail: lang.render(&detail) }
    };
    let (percent, minutes_left) = reading.unwrap_or_else(|| (percent(size_bytes - unsent_bytes, size_bytes), None));
    let must_stay = tile.must_stay || reading.is_some();
    let troubles = troubles.into_iter().map(told).collect();
    Tile { state, percent, minutes_left, must_stay, troubles, ..tile }
}

fn percent(done: u64, total: u64) -> u64 {
    done.saturating_mul(100).checked_div(total).unwrap_or(100).min(100)
}

impl Tile {
    /// The words of its colour.
    #[must_use]
    pub fn describe_state(&self) -> Message {
        match self.state {
            TileColour::Idle if self.is_folder => msg!("wall-watching"),
            TileColour::Idle => msg!("wall-idle"),
            TileColour::Reading => msg!("wall-reading"),
            TileColour::Spooled => msg!("wall-spooled"),
            TileColour::Sealed if self.files == 0 => msg!("wall-nothing"),
            TileColour::Sealed => msg!("wall-sealed"),
            TileColour::Trouble => msg!("wall-trouble"),
        }
    }

    /// What its officer should look at before the next shift. It turns no bay red, since a film of the night is dark too.
    #[must_use]
    pub fn blank_footage_warnings(&self) -> Vec<Message> {
        let dark = (self.dark > 0).then(|| msg!("wall-dark", count = self.dark));
        dark.into_iter().chain((self.silent > 0).then(|| msg!("wall-silent", count = self.silent))).collect()
    }

    /// How far it is, in words.
    #[must_use]
    pub fn describe_progress(&self) -> Message {
        let sealed = self.sealed;
        let files = self.files;
        let deleted = self.deleted;
        let parts = [
            (files > 0).then(|| msg!("wall-count", sealed, files)),
            self.minutes_left.map(|minutes| msg!("wall-minutes-left", minutes)),
            (deleted > 0).then(|| msg!("wall-deleted", deleted)),
            (deleted == 0 && files > 0 && self.state == TileColour::Sealed).then(|| msg!("wall-not-cleared")),
            (self.must_stay && self.state == TileColour::Trouble).then(|| msg!("wall-must-stay")),
        ];
        Joint::Semicolon.join(parts.into_iter().flatten())
    }
}
