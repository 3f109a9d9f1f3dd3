//! Draws uploads by every road, and what people say of an item afterwards.

use strongroom_custody::{
    command::{
        BackdateTakeover, CorrectItem, ExpireUploads, LabelActivity, LabelItem, RefileItems, ReleaseQuarantine,
        WithdrawItem,
    },
    field::owner::OwningUnitFinder,
    ingest::refiling,
    item::{Description, ITEMS, derived::Derivation},
    request::REQUESTS,
};
use strongroom_profile::derived::Method;
use strongroom_types::{MediaType, takeover};

use crate::{
    agency::{CAMERAS, CASES, DAY, HOUR, MINUTE, OFFICERS, PARTIES, PLACES, TAKEOVER, UNITS, VISITS, id, why},
    draw::{Hand, by},
    footage::{self, File, Item, NAMES, Recording},
    world::Step,
};

/// Too far for a tie by time.
const WRONG_CLOCK_MS: i64 = -3 * DAY;

pub(crate) fn seal_original(hand: &mut Hand<'_>) -> Option<Step> {
    let (item, description) = from_card(hand)?;
    Some(whole(item, description))
}

/// A file comes under the number that no camera has at first.
pub(crate) fn seal_stray(hand: &mut Hand<'_>) -> Option<Step> {
    let focus = hand.dice.of(&[Recording(2), Recording(5)]);
    let (item, description) = from_card(&mut Hand { focus, ..*hand })?;
    Some(whole(item, description))
}

pub(crate) fn seal_film(hand: &mut Hand<'_>) -> Option<Step> {
    let item = Item { recording: hand.focus, file: File::Film, number: hand.number };
    has_room(hand, item).then(|| whole(item, item.described(hand.start(), None)))
}

pub(crate) fn seal_form(hand: &mut Hand<'_>) -> Option<Step> {
    let item = Item { recording: hand.focus, file: File::Form, number: hand.number };
    let description = Description { device: id("desk"), ..item.described(hand.start(), None) };
    has_room(hand, item).then(|| Step::new("legal", item.whole(description)))
}

pub(crate) fn open_upload(hand: &mut Hand<'_>) -> Option<Step> {
    let (item, description) = from_card(hand)?;
    by("custodian", item.open(description))
}

pub(crate) fn commit_progress(hand: &mut Hand<'_>) -> Option<Step> {
    Some(Step::of_node(hand.world.diary.uploading.keys().max_by_key(|item| item.number)?.progress()))
}

pub(crate) fn seal(hand: &mut Hand<'_>) -> Option<Step> {
    by("custodian", hand.world.diary.uploading.keys().max_by_key(|item| item.number)?.seal())
}

pub(crate) fn expire_uploads(_: &mut Hand<'_>) -> Option<Step> {
    Some(Step::of_node(ExpireUploads { limit: 10 }))
}

pub(crate) fn label_item(hand: &mut Hand<'_>) -> Option<Step> {
    let (name, value) = label(hand);
    by("legal", LabelItem { item: hand.item()?, name, value })
}

pub(crate) fn label_activity(hand: &mut Hand<'_>) -> Option<Step> {
    let (name, value) = label(hand);
    by("legal", LabelActivity { activity: hand.visit()?, name, value })
}

pub(crate) fn correct_item(hand: &mut Hand<'_>) -> Option<Step> {
    let start = hand.start().plus_ms(hand.dice.of(&[0, -2 * HOUR, 2 * HOUR, WRONG_CLOCK_MS]));
    let (start, end) = (Some(start), Some(start.plus_ms(20 * MINUTE)));
    by("legal", CorrectItem { item: hand.item()?, start, end, media_type: None, blanks: None, reason: why() })
}

pub(crate) fn release_quarantine(hand: &mut Hand<'_>) -> Option<Step> {
    let rows = &hand.world.rows;
    let item =
        hand.item_that(|item| ITEMS.read(rows, &item.id()).expect("reads").is_some_and(|row| row.quarantined))?;
    let office = hand.dice.of(&["custodian", "unit-head"]);
    by(hand.either(office), ReleaseQuarantine { item: item.id(), reason: why() })
}

pub(crate) fn refile_items(hand: &mut Hand<'_>) -> Option<Step> {
    let (rows, owners) = (&hand.world.rows, OwningUnitFinder::default());
    let (item, to) = hand.world.seen().keys().find_map(|item| {
        let row = ITEMS.read(rows, &item.id()).expect("reads")?;
        Some((item.id(), owners.misfiled(rows, item.id(), &row).expect("reads")?))
    })?;
    let is_second = refiling::begun(rows, item, &to, hand.world.now).expect("reads").is_some();
    by(hand.either(if is_second { "head" } else { "legal" }), RefileItems { to, items: vec![item], reason: why() })
}

pub(crate) fn withdraw_item(hand: &mut Hand<'_>) -> Option<Step> {
    by("legal", WithdrawItem { item: hand.item_that(|item| item.file.is_derived())?.id(), reason: why() })
}

pub(crate) fn backdate_takeover(hand: &mut Hand<'_>) -> Option<Step> {
    by(hand.dice.of(&["legal", "head"]), BackdateTakeover { name: TAKEOVER.to_owned(), reason: why() })
}

/// Makes something of a film that was handed out.
pub(crate) fn derive(hand: &mut Hand<'_>) -> Option<Step> {
    let ways = [(File::Clip, Method::Clip), (File::Transcript, Method::Transcript), (File::Masked, Method::Masked)];
    let way = hand.dice.of(&ways);
    derived(hand, way)
}

pub(crate) fn mask(hand: &mut Hand<'_>) -> Option<Step> {
    derived(hand, (File::Masked, Method::Masked))
}

fn derived(hand: &Hand<'_>, (file, method): (File, Method)) -> Option<Step> {
    let world = hand.world;
    let request = world.list(&REQUESTS).into_iter().rfind(|row| row.uses > 0 && row.submitted_at == world.now)?;
    let film = request.items.iter().map(|item| Item::of(*item)).find(|item| item.file == File::Film)?;
    let original = ITEMS.read(&world.rows, &film.id()).expect("reads")?.description;
    let item = Item { file, number: hand.number, ..film };
    let derived = Some(Derivation { from: film.id(), method, tool: why(), request: request.id }.into());
    let made = item.described(original.recorded_start, None);
    let description = Description { device: id("desk"), unit: original.unit, derived, ..made };
    has_room(hand, item).then(|| Step::new("archivist", item.whole(description)))
}

fn whole(item: Item, description: Description) -> Step {
    Step::new(if description.is_taken_over() { "custodian" } else { "station" }, item.whole(description))
}

fn from_card(hand: &mut Hand<'_>) -> Option<(Item, Description)> {
    let file =
        hand.dice.of(&[File::Film, File::Film, File::Film, File::Log, File::Preview, File::Preview, File::Photo]);
    let item = Item { recording: hand.focus, file, number: hand.number };
    // A station that sees a photo of the same name may take that for the film.
    let beside = hand.item_that(|other| other.recording == item.recording && other.file.is_whole());
    let is_one_run = hand.dice.one_in(2);
    let mut description = item.described(hand.start(), beside.filter(|_| file.is_companion() && is_one_run));
    misdescribe(hand, item, &mut description);
    match hand.dice.below(10) {
        0 | 1 => description.activity = Some(id(hand.dice.of(&VISITS))),
        2 => description.labels.extend([label(hand)]),
        3 | 4 => {
            let claims = [(takeover::OFFICER, hand.dice.of(&OFFICERS)), (takeover::CASE, hand.dice.of(&CASES))];
            let claims = claims.into_iter().take(hand.dice.below(3));
            description.labels.extend(claims.map(|(name, value)| (name.to_owned(), value.to_owned())));
            description = footage::taken_over(description);
        }
        _ => {}
    }
    has_room(hand, item).then_some((item, description))
}

/// What careless senders and wrong clocks make of a file.
fn misdescribe(hand: &mut Hand<'_>, item: Item, description: &mut Description) {
    match hand.dice.below(14) {
        0 | 1 => description.facts = None,
        2 => {
            description.facts = None;
            description.media_type = Some(hand.dice.of(&[MediaType::Video, MediaType::Photo, MediaType::Document]));
        }
        3 => {
            description.recorded_start = description.recorded_start.plus_ms(WRONG_CLOCK_MS);
            description.recorded_end = description.recorded_end.plus_ms(WRONG_CLOCK_MS);
        }
        4 => description.file_name = item.file.named(hand.dice.of(&NAMES)),
        // Only the bytes tell that this is a copy.
        5 if item.file == File::Film => {
            (description.device, description.unit) = (id(hand.dice.of(&CAMERAS)), id(hand.dice.of(&UNITS)));
            description.file_name.insert_str(0, "copy-");
        }
        _ => {}
    }
}

/// One more stored copy of a file costs time and shows nothing new.
fn has_room(hand: &Hand<'_>, item: Item) -> bool {
    let copies_max = if matches!(item.file, File::Photo | File::Form) { 1 } else { 2 };
    hand.world.seen().keys().filter(|other| other.has_bytes_of(item)).count() < copies_max
}

fn label(hand: &mut Hand<'_>) -> (String, String) {
    let labels: [(&str, &[&str]); 5] = [
        ("officer", &OFFICERS),
        ("party", &PARTIES),
        ("当事人", &PARTIES),
        ("place", &PLACES),
        ("content", &["巡查", "投诉"]),
    ];
    let (name, values) = hand.dice.of(&labels);
    (name.to_owned(), hand.dice.of(values).to_owned())
}
