//! The agency whose catalogue is measured: everything about an item follows from its number.

use anyhow::Result;
use strongroom_custody::{
    Command,
    ingest::upload::{OpenUpload, SealOriginal},
    item::{Description, UploadEnd, manifest::ManifestStep},
};
use strongroom_testkit::Random;
use strongroom_types::{ItemDigest, ItemId, NodeId, Sha256Digest, UnixMillis};

/// The station that sends for all units.
pub(super) const STATION: &str = "central";
pub(super) const UNITS: u64 = 100;
pub(super) const DEVICES: u64 = 5000;
/// So many of the devices made one recording each, at the very beginning.
pub(super) const RARE_DEVICES: u64 = 100;
/// A case is opened after so many items, and a tenth of them are bound to it.
pub(super) const ITEMS_PER_CASE: u64 = 1000;
/// From 2024 on; ten million take two years.
const FIRST_START: UnixMillis = UnixMillis(1_704_067_200_000);
const GAP_MS: i64 = 6300;
const LENGTH_MS: i64 = 600_000;

pub(super) fn unit(of_device: u64) -> String {
    format!("unit-{}", of_device % UNITS)
}

pub(super) fn device(number: u64) -> String {
    format!("camera-{number}")
}

pub(super) fn case(of_item: u64) -> String {
    format!("case-{}", of_item / ITEMS_PER_CASE)
}

pub(super) fn device_of(item: u64) -> u64 {
    if item < RARE_DEVICES { item } else { RARE_DEVICES + Random::new(item).below(DEVICES - RARE_DEVICES) }
}

pub(super) fn start_of(item: u64) -> UnixMillis {
    FIRST_START.plus_ms(item.cast_signed() * GAP_MS)
}

/// The seal of an empty original. Id, digests and key are drawn, so that they spread and do not compress, like real ones.
pub(super) fn seal(number: u64, random: &mut Random) -> Result<(ItemId, Command)> {
    let (item, camera, start) = (ItemId::new(drawn(random)), device_of(number), start_of(number));
    let labels = [("officer", format!("officer {camera}")), ("content", "patrol".to_owned())];
    let description = Description {
        device: device(camera).parse()?,
        unit: unit(camera).parse()?,
        file_name: format!("{camera}_{}.mp4", start.0),
        recorded_start: start,
        recorded_end: start.plus_ms(LENGTH_MS),
        activity: None,
        labels: labels.map(|(name, value)| (name.to_owned(), value)).into(),
        media_type: None,
        device_proof: None,
        file_name_bytes: None,
    };
    let open = OpenUpload { item, description, wrapped_key: drawn::<72>(random).to_vec().into(), gateway: NodeId(1) };
    let end =
        UploadEnd { size_bytes: 0, blake3: ItemDigest::new(drawn(random)), sha256: Sha256Digest::new(drawn(random)) };
    Ok((item, SealOriginal { open, step: ManifestStep { runs: Vec::new() }, end }.into()))
}

pub(super) fn drawn<const N: usize>(random: &mut Random) -> [u8; N] {
    let mut bytes = [0; N];
    bytes.as_chunks_mut().0.fill_with(|| random.number().to_be_bytes());
    bytes
}
