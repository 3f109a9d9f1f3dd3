//! Footage of a camera that nobody knew yet. It is sealed under the number that the camera gave, and is filed under the camera as
//! soon as the custodian registers that number. Its receipt keeps the number, and a hold on either name covers it. It follows
//! the number to another camera too, because the first may have been a slip; holds on the first still cover it.

use strongroom_profile::act::Act;
use strongroom_types::{
    DeviceId, ItemId, Rule, limits,
    rows::{Key as _, RowError, Rows, Table},
};

use crate::{
    base::{
        rules::Rules,
        step::Stop,
        subtable::{Number, Subtable},
    },
    field::{
        activity::{self, ITEM_TIMES, row::ItemTimesRow},
        device::{history, numbers},
        envelope, ties,
    },
    item::{
        Description, ITEMS, ItemRow, bytes, companion, index,
        recording::{self, RECORDINGS},
        sealed,
    },
    registers::{decision::Decision, equipment::DEVICES},
};

/// Items of unregistered devices, by the number as it would be registered. From rules version 7 on, also those that are gone.
const STRAYS: Table<(DeviceId, ItemId), ItemId> = Table::new(198, "items_by_unknown_number");
/// Registered numbers that have such items, each with the last of them that is done.
const TO_REFILE: Table<DeviceId, (DeviceId, Option<ItemId>)> = Table::new(199, "numbers_to_refile");

/// Items whose camera two people have named.
const SETTLED: Subtable<ItemId, ()> = Subtable::new(Number::CamerasCorrected, "cameras_corrected");

/// An item is filed under no more cameras than this.
pub(crate) const FILINGS_MAX: usize = 16;

/// The device that a sender means: itself if it is registered, and else the one that has it as a number.
pub(crate) fn meant(rows: &dyn Rows, said: &DeviceId) -> Result<DeviceId, RowError> {
    let device = match number(rows, said)? {
        Some(number) => numbers::device_of(rows, &number)?,
        None => None,
    };
    Ok(device.unwrap_or_else(|| said.clone()))
}

/// Remembers an item if its device is not registered.
pub(crate) fn note(rows: &mut dyn Rows, id: ItemId, item: &ItemRow) -> Result<(), RowError> {
    let Some(number) = number(rows, sealed_with(item))? else { return Ok(()) };
    STRAYS.write(rows, &(number.clone(), id), &id);
    if numbers::device_of(rows, &number)?.is_some() {
        TO_REFILE.write(rows, &number, &(number.clone(), None));
    }
    Ok(())
}

pub(crate) fn forget(rows: &mut dyn Rows, id: ItemId, item: &ItemRow) -> Result<(), RowError> {
    if let Some(number) = number(rows, sealed_with(item))? {
        STRAYS.remove(rows, &(number, id));
    }
    Ok(())
}

/// The item follows its number no more. Else one custodian could undo what two people have decided.
pub(crate) fn settle(rows: &mut dyn Rows, id: ItemId) {
    SETTLED.write(rows, id, &());
}

/// Files what has come under these numbers so far.
pub(crate) fn registered(decision: &mut Decision<'_>, numbers: &[DeviceId]) -> Result<(), Stop> {
    if decision.rules.follows_camera_numbers() {
        numbers.iter().for_each(|number| TO_REFILE.write(decision.rows, number, &(number.clone(), None)));
    }
    refile_page(decision)
}

/// Files a page of items under their cameras. Every tick does.
pub(crate) fn refile_page(decision: &mut Decision<'_>) -> Result<(), Stop> {
    let mut left = limits::PAGE_ROWS_MAX;
    for (_, (number, after)) in TO_REFILE.scan(&*decision.rows, &(), None, left)? {
        let after = after.map(|item| (&number, item).to_bytes());
        let page = STRAYS.scan(&*decision.rows, &number, after.as_deref(), left)?;
        let items: Vec<_> = page.into_iter().map(|(_, item)| item).collect();
        if let Some(device) = numbers::device_of(&*decision.rows, &number)? {
            refile(decision, (&number, &device), &items)?;
        }
        if items.len() == left {
            TO_REFILE.write(decision.rows, &number, &(number.clone(), items.last().copied()));
            break;
        }
        left -= items.len();
        TO_REFILE.remove(decision.rows, &number);
    }
    Ok(())
}

/// Refuses a disposal while a hold on a camera does not reach all of its footage.
pub(crate) fn refuse_waiting(rows: &(impl Rows + ?Sized)) -> Result<(), Stop> {
    if TO_REFILE.scan(rows, &(), None, 1)?.is_empty() { Ok(()) } else { Err(bytes::behind().into()) }
}

fn refile(decision: &mut Decision<'_>, (number, device): (&DeviceId, &DeviceId), items: &[ItemId]) -> Result<(), Stop> {
    let (rows, mut refiled, mut gone) = (&mut *decision.rows, Vec::new(), Vec::new());
    for id in items {
        let Some(mut item) = ITEMS.read(rows, id)? else {
            gone.push(*id);
            continue;
        };
        let is_filed = item.description.device == *device || item.filed_before.len() >= FILINGS_MAX;
        if is_filed || meant(rows, sealed_with(&item))? != *device || SETTLED.read(rows, *id)?.is_some() {
            continue;
        }
        file_under(rows, (*id, &mut item), device)?;
        let times = activity::times(rows, *id)?.remembering(decision.rules, &item.description);
        let user = history::holder_at(rows, device, times.corrected(item.description.recorded_start))?;
        ITEM_TIMES.write(rows, id, &ItemTimesRow { user: user.filter(|_| !item.description.is_taken_over()), ..times });
        if decision.rules.protects_recordings() && !decision.rules.ties_by_every_name() {
            companion::earlier::tie(rows, *id, &Description { device: device.clone(), ..item.as_sealed() }, None)?;
        }
        refiled.push(*id);
    }
    if !refiled.is_empty() {
        let facts = facts!(Before = number, Device = device);
        decision.record(Act::ItemRefile, Rule::C1, refiled.clone(), facts);
    }
    if decision.rules.looks_up_camera_seals() {
        for id in refiled {
            let item = sealed(&*decision.rows, id)?;
            envelope::restrict(decision, (id, &item), device)?;
        }
    }
    if decision.rules.ties_by_every_name() {
        gone.into_iter().try_for_each(|id| ties::file_gone(decision, id, Some(device)))?;
    }
    Ok(())
}

/// Gives an item another camera, and rewrites the indexes that do not follow by themselves.
pub(crate) fn file_under(
    rows: &mut dyn Rows,
    (id, item): (ItemId, &mut ItemRow),
    device: &DeviceId,
) -> Result<(), RowError> {
    let content = |item: &ItemRow| recording::content(&item.description, &item.original);
    index::remove(rows, id, item);
    if let Some(digest) = content(item)
        && RECORDINGS.read(rows, &digest)? == Some(id)
    {
        RECORDINGS.remove(rows, &digest);
    }
    item.filed_before.push(std::mem::replace(&mut item.description.device, device.clone()));
    ITEMS.write(rows, &id, item);
    index::add(rows, id, item);
    if let Some(digest) = content(item)
        && RECORDINGS.read(rows, &digest)?.is_none()
    {
        RECORDINGS.write(rows, &digest, &id);
    }
    Ok(())
}

fn sealed_with(item: &ItemRow) -> &DeviceId {
    item.filed_before.first().unwrap_or(&item.description.device)
}

/// None for a registered device and for a desk. A station puts `usb-` before a serial number.
fn number(rows: &dyn Rows, said: &DeviceId) -> Result<Option<DeviceId>, RowError> {
    if said.is_desk() || !Rules::read(rows)?.follows_camera_numbers() || DEVICES.read(rows, said)?.is_some() {
        return Ok(None);
    }
    Ok(said.as_str().strip_prefix("usb-").unwrap_or(said.as_str()).to_ascii_uppercase().parse().ok())
}
