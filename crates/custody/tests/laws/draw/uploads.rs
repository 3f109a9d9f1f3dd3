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
    agency::{
        CAMERAS, CASES, DAY, HOUR, MINUTE, OFFICERS, PARTIES, PLACES, TAKEOVER, UNITS, VISITS, parse_id,
        placeholder_reason,
    },
    draw::{Hand, step_by_person},
    footage::{self, File, Item, NAMES, Recording},
    world::Step,
};

/// Too far for a tie by time.
const WRONG_CLOCK_MS: i64 = -3 * DAY;

pub(crate) fn random_seal_original_step(hand: &mut Hand<'_>) -> Option<Step> {
    let (item, description) = pick_camera_file(hand)?;
    Some(seal_original_step(item, description))
}

/// A file comes under the number that no camera has at first.
pub(crate) fn seal_from_unknown_camera_step(hand: &mut Hand<'_>) -> Option<Step> {
    let focus = hand.dice.pick(&[Recording(2), Recording(5)]);
    let (item, description) = pick_camera_file(&mut Hand { focus, ..*hand })?;
    Some(seal_original_step(item, description))
}

pub(crate) fn seal_film_step(hand: &mut Hand<'_>) -> Option<Step> {
    let item = Item { recording: hand.focus, file: File::Film, number: hand.number };
    may_store_another_copy(hand, item).then(|| seal_original_step(item, item.description(hand.recording_start(), None)))
}

pub(crate) fn seal_form_step(hand: &mut Hand<'_>) -> Option<Step> {
    let item = Item { recording: hand.focus, file: File::Form, number: hand.number };
    let description = Description { device: parse_id("desk"), ..item.description(hand.recording_start(), None) };
    may_store_another_copy(hand, item).then(|| Step::new("legal", item.seal_original_command(description)))
}

pub(crate) fn open_upload_step(hand: &mut Hand<'_>) -> Option<Step> {
    let (item, description) = pick_camera_file(hand)?;
    step_by_person("custodian", item.open_upload_command(description))
}

pub(crate) fn commit_progress_step(hand: &mut Hand<'_>) -> Option<Step> {
    Some(Step::sent_by_node(hand.world.diary.uploading.keys().max_by_key(|item| item.number)?.progress_command()))
}

pub(crate) fn seal_newest_upload_step(hand: &mut Hand<'_>) -> Option<Step> {
    step_by_person("custodian", hand.world.diary.uploading.keys().max_by_key(|item| item.number)?.seal_command())
}

pub(crate) fn expire_uploads_step(_: &mut Hand<'_>) -> Option<Step> {
    Some(Step::sent_by_node(ExpireUploads { limit: 10 }))
}

pub(crate) fn label_item_step(hand: &mut Hand<'_>) -> Option<Step> {
    let (name, value) = pick_label(hand);
    step_by_person("legal", LabelItem { item: hand.pick_item_id()?, name, value })
}

pub(crate) fn label_activity_step(hand: &mut Hand<'_>) -> Option<Step> {
    let (name, value) = pick_label(hand);
    step_by_person("legal", LabelActivity { activity: hand.pick_activity()?, name, value })
}

pub(crate) fn correct_item_step(hand: &mut Hand<'_>) -> Option<Step> {
    let start = hand.recording_start().plus_ms(hand.dice.pick(&[0, -2 * HOUR, 2 * HOUR, WRONG_CLOCK_MS]));
    let (start, end) = (Some(start), Some(start.plus_ms(20 * MINUTE)));
    step_by_person(
        "legal",
        CorrectItem {
            item: hand.pick_item_id()?,
            start,
            end,
            media_type: None,
            blanks: None,
            reason: placeholder_reason(),
        },
    )
}

pub(crate) fn release_quarantine_step(hand: &mut Hand<'_>) -> Option<Step> {
    let rows = &hand.world.rows;
    let item =
        hand.pick_item_where(|item| ITEMS.read(rows, &item.id()).expect("reads").is_some_and(|row| row.quarantined))?;
    let office = hand.dice.pick(&["custodian", "unit-head"]);
    step_by_person(hand.pick_office_holder(office), ReleaseQuarantine { item: item.id(), reason: placeholder_reason() })
}

pub(crate) fn refile_items_step(hand: &mut Hand<'_>) -> Option<Step> {
    let (rows, owners) = (&hand.world.rows, OwningUnitFinder::default());
    let (item, to) = hand.world.last_sights().keys().find_map(|item| {
        let row = ITEMS.read(rows, &item.id()).expect("reads")?;
        Some((item.id(), owners.find_right_unit_if_misfiled(rows, item.id(), &row).expect("reads")?))
    })?;
    let is_second = refiling::first_signature(rows, item, &to, hand.world.now).expect("reads").is_some();
    step_by_person(
        hand.pick_office_holder(if is_second { "head" } else { "legal" }),
        RefileItems { to, items: vec![item], reason: placeholder_reason() },
    )
}

pub(crate) fn withdraw_item_step(hand: &mut Hand<'_>) -> Option<Step> {
    step_by_person(
        "legal",
        WithdrawItem { item: hand.pick_item_where(|item| item.file.is_derived())?.id(), reason: placeholder_reason() },
    )
}

pub(crate) fn backdate_takeover_step(hand: &mut Hand<'_>) -> Option<Step> {
    step_by_person(
        hand.dice.pick(&["legal", "head"]),
        BackdateTakeover { name: TAKEOVER.to_owned(), reason: placeholder_reason() },
    )
}

/// Makes something of a film that was handed out.
pub(crate) fn seal_any_derived_item_step(hand: &mut Hand<'_>) -> Option<Step> {
    let ways = [(File::Clip, Method::Clip), (File::Transcript, Method::Transcript), (File::Masked, Method::Masked)];
    let way = hand.dice.pick(&ways);
    seal_derived_step(hand, way)
}

pub(crate) fn seal_masked_copy_step(hand: &mut Hand<'_>) -> Option<Step> {
    seal_derived_step(hand, (File::Masked, Method::Masked))
}

fn seal_derived_step(hand: &Hand<'_>, (file, method): (File, Method)) -> Option<Step> {
    let world = hand.world;
    let request = world.all_rows(&REQUESTS).into_iter().rfind(|row| row.uses > 0 && row.submitted_at == world.now)?;
    let film = request.items.iter().map(|item| Item::from_id(*item)).find(|item| item.file == File::Film)?;
    let original = ITEMS.read(&world.rows, &film.id()).expect("reads")?.description;
    let item = Item { file, number: hand.number, ..film };
    let derived = Some(Derivation { from: film.id(), method, tool: placeholder_reason(), request: request.id }.into());
    let made = item.description(original.recorded_start, None);
    let description = Description { device: parse_id("desk"), unit: original.unit, derived, ..made };
    may_store_another_copy(hand, item).then(|| Step::new("archivist", item.seal_original_command(description)))
}

fn seal_original_step(item: Item, description: Description) -> Step {
    Step::new(
        if description.is_from_old_store() { "custodian" } else { "station" },
        item.seal_original_command(description),
    )
}

fn pick_camera_file(hand: &mut Hand<'_>) -> Option<(Item, Description)> {
    let file =
        hand.dice.pick(&[File::Film, File::Film, File::Film, File::Log, File::Preview, File::Preview, File::Photo]);
    let item = Item { recording: hand.focus, file, number: hand.number };
    // A station that sees a photo of the same name may take that for the film.
    let beside = hand.pick_item_where(|other| other.recording == item.recording && other.file.is_film_or_photo());
    let is_one_run = hand.dice.one_in(2);
    let mut description =
        item.description(hand.recording_start(), beside.filter(|_| file.is_companion() && is_one_run));
    corrupt_description(hand, item, &mut description);
    match hand.dice.number_below(10) {
        0 | 1 => description.activity = Some(parse_id(hand.dice.pick(&VISITS))),
        2 => description.labels.extend([pick_label(hand)]),
        3 | 4 => {
            let claims = [(takeover::OFFICER, hand.dice.pick(&OFFICERS)), (takeover::CASE, hand.dice.pick(&CASES))];
            let claims = claims.into_iter().take(hand.dice.number_below(3));
            description.labels.extend(claims.map(|(name, value)| (name.to_owned(), value.to_owned())));
            description = footage::with_takeover_labels(description);
        }
        _ => {}
    }
    may_store_another_copy(hand, item).then_some((item, description))
}

/// What careless senders and wrong clocks make of a file.
fn corrupt_description(hand: &mut Hand<'_>, item: Item, description: &mut Description) {
    match hand.dice.number_below(14) {
        0 | 1 => description.facts = None,
        2 => {
            description.facts = None;
            description.media_type = Some(hand.dice.pick(&[MediaType::Video, MediaType::Photo, MediaType::Document]));
        }
        3 => {
            description.recorded_start = description.recorded_start.plus_ms(WRONG_CLOCK_MS);
            description.recorded_end = description.recorded_end.plus_ms(WRONG_CLOCK_MS);
        }
        4 => description.file_name = item.file.file_name_for_stem(hand.dice.pick(&NAMES)),
        // Only the bytes tell that this is a copy.
        5 if item.file == File::Film => {
            (description.device, description.unit) =
                (parse_id(hand.dice.pick(&CAMERAS)), parse_id(hand.dice.pick(&UNITS)));
            description.file_name.insert_str(0, "copy-");
        }
        _ => {}
    }
}

/// One more stored copy of a file costs time and shows nothing new.
fn may_store_another_copy(hand: &Hand<'_>, item: Item) -> bool {
    let copies_max = if matches!(item.file, File::Photo | File::Form) { 1 } else { 2 };
    hand.world.last_sights().keys().filter(|other| other.has_bytes_of(item)).count() < copies_max
}

fn pick_label(hand: &mut Hand<'_>) -> (String, String) {
    let labels: [(&str, &[&str]); 5] = [
        ("officer", &OFFICERS),
        ("party", &PARTIES),
        ("当事人", &PARTIES),
        ("place", &PLACES),
        ("content", &["巡查", "投诉"]),
    ];
    let (name, values) = hand.dice.pick(&labels);
    (name.to_owned(), hand.dice.pick(values).to_owned())
}
