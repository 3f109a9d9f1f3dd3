//! Items as the command line shows them.

use strongroom_client::Failure;
use strongroom_i18n::cell::{self, Cell, Columns, Fields, ToCell as _};
use strongroom_i18n::{columns, facts, fields, json};
use strongroom_profile::words::Of;
use strongroom_proto::catalog::{ArchivedCopy, Item, ItemStatement, Removed, Restriction};
use strongroom_proto::ingest::Pause;
use strongroom_terminal::session::Globals;
use strongroom_terminal::shown;
use strongroom_types::{UnixMillis, msg, takeover};

use crate::cells;

pub(super) fn list() -> Columns<'static, Item> {
    columns![it: Item;
        item: it.item_id, recorded_start: UnixMillis(it.recorded_start_unix_ms),
        sealed_at: cell::time(it.sealed_at_unix_ms), size: cell::size(it.size_bytes), device: it.device_id,
        unit: it.unit_id, kept_until: cell::kept_until(it.kept_until_unix_ms), file: it.file_name,
        open_question: it.waits,
    ]
}

pub(super) fn restrictions() -> Columns<'static, Restriction> {
    columns![it: Restriction;
        restriction: cell::code("restriction", &it.kind), record: cell::record(it.record_seq),
        set_on: it.set_on_item_id, reason,
    ]
}

/// A catalogue entry.
pub(super) fn show(globals: &Globals, item: &Item) -> Result<(), Failure> {
    let loss = item.loss.as_ref().map(|loss| {
        let (lost, size, record) = (loss.lost_bytes, loss.size_bytes, loss.record_seq);
        match loss.signatures.last().filter(|_| loss.written_off) {
            Some(signed) => msg!("item-loss-written-off", lost, size, record = signed.record_seq),
            None => msg!("item-loss-open", lost, size, record),
        }
    });
    let recovered =
        (item.recovered_record_seq > 0).then(|| msg!("item-was-recovered", record = item.recovered_record_seq));
    let withdrawn = (item.withdrawn_record_seq > 0)
        .then(|| msg!("item-withdrawn", item = hex::encode(&item.item_id), record = item.withdrawn_record_seq));
    let sealed = fields![item;
        item: item.item_id, removed: cell::list(&item.removed, removed), file: item.file_name,
        size: Cell::ExactSize(item.size_bytes), blake3, sha256, sm3, sealed_at: cell::time(item.sealed_at_unix_ms),
        record: cell::record(item.record_seq), device: item.device_id,
    ];
    globals.output().show(&json::of(item), |page| {
        loss.or(recovered).into_iter().chain(withdrawn).for_each(|note| page.print(note));
        // Of an item that was removed nothing else is here.
        page.fields(sealed.and(item.removed.is_none().then(|| recording(item).and(keeping(item)))));
        page.sublist(&item.restrictions, &restrictions());
        cells::prompts(page, &item.prompts);
    })
}

pub(super) fn removed(it: &Removed) -> Cell {
    cell::step("", "", it.removed_unix_ms, it.record_seq)
        .with(fields![it; carrier, organ, receiver, removal: it.removal_id])
}

/// The origin and the media facts of an item.
fn recording(item: &Item) -> Fields {
    let length_ms = Some(item.recorded_end_unix_ms.saturating_sub(item.recorded_start_unix_ms)).filter(|ms| *ms > 0);
    let is_unknown = length_ms.is_none() && ["video", "audio"].contains(&item.media_type.as_str());
    let clock =
        |ms: i64| format!("{:02}:{:02}:{:02}.{:03}", ms / 3_600_000, ms / 60_000 % 60, ms / 1000 % 60, ms % 1000);
    let media = item.media.clone().unwrap_or_default();
    let listed = |pauses: &[Pause]| {
        let written = |one: &Pause| format!("{}–{}", clock(one.from_ms.into()), clock(one.to_ms.into()));
        cell::list(pauses.iter().map(written), Cell::Text)
    };
    let [dark, silent] = [&media.dark, &media.silent].map(|checked| {
        checked
            .as_ref()
            .map(|it| if it.found.is_empty() { msg!("blanks-none-found").to_cell() } else { listed(&it.found) })
    });
    let picture = media.width.zip(media.height).map(|(width, height)| format!("{width}x{height}"));
    fields![media;
        kind: cell::code("device_kind", &item.device_type), media_type: cell::code("media_type", &item.media_type),
        derived_from: item.derived_from_item_id, method: cell::code("method", &item.derivation_method),
        tool: item.derivation_tool, derived_items: item.derived_item_ids, same_recording: item.recording_item_ids,
        device_signed: fields![scheme: item.device_scheme, value_hex: item.device_proof],
        unit: item.unit_id, recorded_start: UnixMillis(item.recorded_start_unix_ms),
        start_source: cell::code("start_source", takeover::source(&media.start_source, &item.findings)),
        recorded_end: (!is_unknown).then_some(UnixMillis(item.recorded_end_unix_ms)),
        length: if is_unknown { cell::code("length", "unknown") } else { length_ms.map(clock).to_cell() },
        length_source: cell::code("length_source", takeover::source(&media.length_source, &item.findings)),
        pauses: listed(&media.pauses), dark: dark, silent: silent,
        container: cell::code("container", &media.container), codecs,
        picture: picture, position, path_on_card: media.path, companion,
        other_statements: cell::list(&item.other_statements, statement),
    ]
}

/// The activities, labels and retention of an item.
fn keeping(item: &Item) -> Fields {
    let in_own_words = |cell: Cell| cell.of_agency(&item.profile, &item.unit_id);
    let label = |label| cell::word(&[Of::Label], label);
    // An earlier release sends no media facts, and only one activity.
    let activities = if item.media.is_none() { item.activity_id.to_cell() } else { item.activity_ids.to_cell() };
    fields![item;
        activity: activities, ingest_due: cell::time(item.ingest_due_unix_ms),
        ingest: cell::code("ingest", &item.ingest),
        labels: in_own_words(facts::given(Of::Label, &item.labels)),
        known_labels: in_own_words(facts::given(Of::Label, &item.known_labels)),
        labels_missing: in_own_words(cell::list(&item.labels_missing, label)),
        display_name, folders, kept_until: cells::kept_until(item.kept_until_unix_ms, item.waits), profile,
        holds: cells::holds(&item.hold_ids), off_site_copies: cell::list(&item.archives, archived),
        restriction: cell::code("restriction", &item.restriction),
        class: cells::classes(&item.classes, &item.class), quarantined, findings: cell::codes("findings", &item.findings),
    ]
}

fn statement(it: &ItemStatement) -> Cell {
    let stated = fields![it;
        file_name, media_type: cell::code("media_type", &it.media_type),
        recorded_end: UnixMillis(it.recorded_end_unix_ms), recorded_start: UnixMillis(it.recorded_start_unix_ms),
        replaced,
    ];
    cell::step(&it.by, "", 0, it.record_seq).with(stated)
}

fn archived(copy: &ArchivedCopy) -> Cell {
    let archive = &copy.archive;
    Cell::Message(match copy.locked_until_unix_ms {
        0 if copy.state == "withheld" => msg!("archive-withheld-item", archive),
        0 if copy.state == "missing" => msg!("archive-has-no-good-copy", archive),
        0 => msg!("archive-lacks-item", archive),
        until => msg!("archive-has-item", archive, time = shown::time(until)),
    })
}
