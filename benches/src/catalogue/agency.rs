//! The agency whose catalogue is measured: everything about an item follows from its number.

use anyhow::Result;
use strongroom_custody::{
    ingest::upload::{OpenUpload, SealOriginal},
    item::{Description, ReceivedOriginal, manifest::CommittedChunks},
    keeping::hold::{HoldScope, PlaceHold},
    organisation::register::{AddDevice, AddUnit},
};
use strongroom_profile::equipment::DeviceType;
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
/// With each such case come so many holds on its items, and as many empty cases.
pub(super) const HOLDS_PER_CASE: usize = 20;
/// One original of so many has a transcript, which is an item more.
pub(super) const ITEMS_PER_TRANSCRIPT: u64 = 100;
/// How much earlier than the others the [`old_item_count`] are sealed.
pub(super) const OLDER_BY_DAYS: i64 = 150;
/// January 2024 has the first 100,000 items, so that its report counts the same in catalogues of any size. Ten million take two years.
pub(super) const JANUARY_END: UnixMillis = UnixMillis(1_706_716_800_000);
const FIRST_START: UnixMillis = JANUARY_END.plus_ms(-100_000 * GAP_MS);
const GAP_MS: i64 = 6300;
const LENGTH_MS: i64 = 600_000;

/// Different parties and places: a search by words alone reads the list of them.
const PARTIES: u64 = 100_000;
const PLACES: u64 = 20_000;
/// What names are made of, with the pinyin.
const SYLLABLES: &str = "安an 宝bao 长chang 达da 恩en 福fu 广guang 禾he 佳jia 康kang 乐le 明ming 宁ning 欧ou 平ping 庆qing \
    荣rong 单shan 泰tai 旺wang 鑫xin 永yong 曾zeng 华hua 金jin 林lin 顺shun 祥xiang 云yun 中zhong 东dong 和he";

/// A name, and the pinyin of the characters that tell it from others.
pub(super) type Name = (String, Vec<&'static str>);

/// The first ninth. Without those that a case keeps, they are a tenth of the catalogue.
pub(super) const fn old_item_count(of: u64) -> u64 {
    (of / 9).next_multiple_of(ITEMS_PER_CASE)
}

pub(super) fn officer_name(of_device: u64) -> Name {
    seeded_chinese_name(of_device, 3, "")
}

pub(super) fn party_name(of_item: u64) -> Name {
    seeded_chinese_name(DEVICES + of_item % PARTIES, 4, "餐饮店")
}

pub(super) fn place_name(of_item: u64) -> Name {
    seeded_chinese_name(DEVICES + PARTIES + of_item % PLACES, 3, &format!("路{}号", of_item % 200))
}

fn seeded_chinese_name(seed: u64, length: usize, ending: &str) -> Name {
    let all: Vec<_> = SYLLABLES.split(' ').map(|syllable| syllable.split_at("安".len())).collect();
    let drawn = random_bytes::<8>(&mut Random::new(seed)).map(|byte| all[usize::from(byte) % all.len()]);
    let (text, pinyin): (String, _) = drawn.into_iter().take(length).unzip();
    (text + ending, pinyin)
}

pub(super) fn unit_id_of_device(of_device: u64) -> String {
    format!("unit-{}", of_device % UNITS)
}

pub(super) fn device_id(number: u64) -> String {
    format!("camera-{number}")
}

pub(super) fn case_id_of_item(of_item: u64) -> String {
    format!("case-{}", of_item / ITEMS_PER_CASE)
}

pub(super) fn device_number_of_item(item: u64) -> u64 {
    if item < RARE_DEVICES { item } else { RARE_DEVICES + Random::new(item).next_below(DEVICES - RARE_DEVICES) }
}

pub(super) fn item_start_time(item: u64) -> UnixMillis {
    FIRST_START.plus_ms(item.cast_signed() * GAP_MS)
}

pub(super) fn file_name(item: u64) -> String {
    format!("{}_{}.mp4", device_number_of_item(item), item_start_time(item).0)
}

pub(super) fn add_unit_command(number: u64) -> Result<AddUnit> {
    Ok(AddUnit {
        unit: unit_id_of_device(number).parse()?,
        full_name: unit_id_of_device(number),
        profile: "dev".parse()?,
    })
}

pub(super) fn add_device_command(number: u64) -> Result<AddDevice> {
    let device = device_id(number).parse()?;
    let unit = unit_id_of_device(number).parse()?;
    Ok(AddDevice { device, unit, device_type: DeviceType::Bwc, brand_model: "a camera".to_owned(), asset: None })
}

pub(super) fn place_hold_command(name: &str, scope: HoldScope) -> Result<Box<PlaceHold>> {
    let [authority, document, reason] = ["市司法局", "复议 15 号", "行政复议期间不得销毁"].map(str::to_owned);
    Ok(Box::new(PlaceHold { hold: name.parse()?, authority, document, reason, scope }))
}

/// The seal of an empty original. Id, digests and key are drawn, so that they spread and do not compress, like real ones.
pub(super) fn seal_empty_original_command(number: u64, random: &mut Random) -> Result<SealOriginal> {
    let item = ItemId::new(random_bytes(random));
    let camera = device_number_of_item(number);
    let start = item_start_time(number);
    let labels = [
        ("officer", officer_name(camera).0),
        ("content", "日常巡查".to_owned()),
        ("party", party_name(number).0),
        ("place", place_name(number).0),
    ];
    let description = Description {
        device: device_id(camera).parse()?,
        unit: unit_id_of_device(camera).parse()?,
        file_name: file_name(number),
        recorded_start: start,
        recorded_end: start.plus_ms(LENGTH_MS),
        activity: None,
        labels: labels.map(|(name, value)| (name.to_owned(), value)).into(),
        media_type: None,
        device_proof: None,
        derived: None,
        facts: None,
        file_name_bytes: None,
    };
    let open = OpenUpload {
        item,
        recovers: None,
        size_bytes: None,
        description,
        wrapped_key: random_bytes::<72>(random).to_vec().into(),
        gateway: NodeId(1),
    };
    let end = ReceivedOriginal {
        size_bytes: 0,
        blake3: ItemDigest::new(random_bytes(random)),
        sha256: Sha256Digest::new(random_bytes(random)),
    };
    Ok(SealOriginal { open, step: CommittedChunks { runs: Vec::new() }, end })
}

pub(super) fn random_bytes<const N: usize>(random: &mut Random) -> [u8; N] {
    let mut bytes = [0; N];
    bytes.as_chunks_mut().0.fill_with(|| random.next_u64().to_be_bytes());
    bytes
}
