//! Footage of a camera that nobody knew yet. It is sealed under the number that the camera gave, and is filed under the camera as
//! soon as the custodian registers that number. Its receipt keeps the number, and a hold on either name covers it. It follows
//! the number to another camera too, because the first may have been a slip; holds on the first still cover it.

use strongroom_profile::act::Act;
use strongroom_types::{
    DeviceId, ItemId, Rule, limits,
    rows::{Key as _, RowError, Rows, Table},
    text,
};

use crate::{
    base::{
        step::Stop,
        subtable::{Number, Subtable},
    },
    field::{
        activity::{self, ITEM_TIMES, row::ItemTimesRow},
        device::{history, numbers},
        envelope, ties,
    },
    item::{
        ITEMS, ItemRow, bytes, index, read_sealed,
        recording::{self, RECORDINGS},
    },
    registers::{decision::Decision, equipment::DEVICES},
};

/// Items of unregistered devices, also those that are gone, by the number as it would be registered.
const STRAYS: Table<(DeviceId, ItemId), ItemId> = Table::new(198, "items_by_unknown_number");
/// Registered numbers that have such items, each with the last of them that is done.
const TO_REFILE: Table<DeviceId, (DeviceId, Option<ItemId>)> = Table::new(199, "numbers_to_refile");

/// Items whose camera two people have named.
const SETTLED: Subtable<ItemId, ()> = Subtable::new(Number::CamerasCorrected, "cameras_corrected");

/// An item is filed under no more cameras than this.
pub(crate) const FILINGS_MAX: usize = 16;

/// The device that a sender means: itself if it is registered, and else the one that has it as a number.
pub(crate) fn resolve_device(rows: &dyn Rows, said: &DeviceId) -> Result<DeviceId, RowError> {
    for number in possible_camera_numbers(rows, said)? {
        if let Some(device) = numbers::find_device_by_number(rows, &number)? {
            return Ok(device);
        }
    }
    Ok(said.clone())
}

/// Remembers a stored item under the numbers that earlier rules did not read from the name of its camera.
pub(crate) fn index_under_newer_spellings(rows: &mut dyn Rows, id: ItemId, item: &ItemRow) -> Result<(), RowError> {
    let said = device_at_seal(item);
    let was_read_alike = said.as_str().is_ascii() && possible_camera_numbers(rows, said)?.len() <= 1;
    if was_read_alike { Ok(()) } else { index_if_camera_unregistered(rows, id, item) }
}

/// Remembers an item if its device is not registered.
pub(crate) fn index_if_camera_unregistered(rows: &mut dyn Rows, id: ItemId, item: &ItemRow) -> Result<(), RowError> {
    for number in possible_camera_numbers(rows, device_at_seal(item))? {
        STRAYS.write(rows, &(number.clone(), id), &id);
        if numbers::find_device_by_number(rows, &number)?.is_some() {
            TO_REFILE.write(rows, &number, &(number.clone(), None));
        }
    }
    Ok(())
}

/// The item follows its number no more. Else one custodian could undo what two people have decided.
pub(crate) fn stop_auto_refiling_item(rows: &mut dyn Rows, id: ItemId) {
    SETTLED.write(rows, id, &());
}

/// Files what has come under these numbers so far.
pub(crate) fn start_refiling_numbers(decision: &mut Decision<'_>, numbers: &[DeviceId]) -> Result<(), Stop> {
    numbers.iter().for_each(|number| TO_REFILE.write(decision.rows, number, &(number.clone(), None)));
    refile_next_page(decision)
}

/// Files a page of items under their cameras. Every tick does.
pub(crate) fn refile_next_page(decision: &mut Decision<'_>) -> Result<(), Stop> {
    let mut left = limits::PAGE_ROWS_MAX;
    for (_, (number, after)) in TO_REFILE.scan(&*decision.rows, &(), None, left)? {
        let after = after.map(|item| (&number, item).to_bytes());
        let page = STRAYS.scan(&*decision.rows, &number, after.as_deref(), left)?;
        let items: Vec<_> = page.into_iter().map(|(_, item)| item).collect();
        if let Some(device) = numbers::find_device_by_number(&*decision.rows, &number)? {
            refile_items_under_camera(decision, (&number, &device), &items)?;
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
pub(crate) fn refuse_while_refiling(rows: &(impl Rows + ?Sized)) -> Result<(), Stop> {
    if TO_REFILE.scan(rows, &(), None, 1)?.is_empty() { Ok(()) } else { Err(bytes::catching_up_refusal().into()) }
}

fn refile_items_under_camera(
    decision: &mut Decision<'_>,
    (number, device): (&DeviceId, &DeviceId),
    items: &[ItemId],
) -> Result<(), Stop> {
    let rows = &mut *decision.rows;
    let mut refiled = Vec::new();
    let mut gone = Vec::new();
    for id in items {
        let Some(mut item) = ITEMS.read(rows, id)? else {
            gone.push(*id);
            continue;
        };
        let is_filed = item.description.device == *device || item.filed_before.len() >= FILINGS_MAX;
        if is_filed || resolve_device(rows, device_at_seal(&item))? != *device || SETTLED.read(rows, *id)?.is_some() {
            continue;
        }
        set_item_camera(rows, (*id, &mut item), device)?;
        let times = activity::item_times(rows, *id)?.with_shown_values_added_to_history(&item.description);
        let user = history::holder_at(rows, device, times.corrected_time(item.description.recorded_start))?;
        let user = if item.description.is_from_old_store() { None } else { user };
        ITEM_TIMES.write(rows, id, &ItemTimesRow { user, ..times });
        refiled.push(*id);
    }
    if !refiled.is_empty() {
        let facts = facts!(Before = number, Device = device);
        decision.append_record(Act::ItemRefile, Rule::C1, refiled.clone(), facts);
    }
    for id in refiled {
        let item = read_sealed(&*decision.rows, id)?;
        envelope::restrict_if_camera_sealed(decision, (id, &item), device)?;
    }
    gone.into_iter().try_for_each(|id| ties::index_and_link_gone_item(decision, id, Some(device)))?;
    Ok(())
}

/// Gives an item another camera, and rewrites the indexes that do not follow by themselves.
pub(crate) fn set_item_camera(
    rows: &mut dyn Rows,
    (id, item): (ItemId, &mut ItemRow),
    device: &DeviceId,
) -> Result<(), RowError> {
    let content = |item: &ItemRow| recording::content_and_device_digest(&item.description, &item.original);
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

fn device_at_seal(item: &ItemRow) -> &DeviceId {
    item.filed_before.first().unwrap_or(&item.description.device)
}

/// The numbers that a name may stand for, the likeliest first; none for a registered device and for a desk. A station puts
/// `usb-` before a serial number. In another case or width, that may be the prefix or a part of the number.
fn possible_camera_numbers(rows: &dyn Rows, said: &DeviceId) -> Result<Vec<DeviceId>, RowError> {
    if said.is_desk() || DEVICES.read(rows, said)?.is_some() {
        return Ok(Vec::new());
    }
    let typed = said.as_str().strip_prefix("usb-").unwrap_or(said.as_str());
    let number = typed.chars().map(text::to_half_width).collect::<String>().to_ascii_uppercase();
    let serial = number.strip_prefix("USB-");
    Ok([number.as_str()].into_iter().chain(serial).filter_map(|number| number.parse().ok()).collect())
}
