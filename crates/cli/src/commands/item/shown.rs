//! Items as the command line shows them.

use strongroom_client::Failure;
use strongroom_i18n::cell::{self, Cell, Columns, Fields, ToCell as _};
use strongroom_i18n::{columns, facts, fields, json};
use strongroom_profile::words::Of;
use strongroom_proto::catalog::{ArchivedCopy, Item, ItemStatement, Removed, Restriction};
use strongroom_proto::ingest::Pause;
use strongroom_terminal::session::Globals;
use strongroom_types::states::ArchivedState;
use strongroom_types::{MediaType, UnixMillis, msg, suspicion, takeover};

use crate::cells;
use crate::names::ItemNames;

pub(super) fn list_columns() -> Columns<'static, Item> {
    columns![it: Item;
        item: it.item_id, recorded_start: UnixMillis(it.recorded_start_unix_ms),
        sealed_at: cell::time(it.sealed_at_unix_ms), size: cell::size(it.size_bytes), device: cell::device(&it.device_id),
        unit: it.unit_id, kept_until: cell::kept_until(it.kept_until_unix_ms), file: it.file_name,
        open_question: it.waits,
    ]
}

pub(super) fn restriction_columns() -> Columns<'static, Restriction> {
    columns![it: Restriction;
        restriction: cell::code("restriction", &it.kind), record: cell::record_from_wire(it.record_seq),
        set_on: it.set_on_item_id, reason: restriction_reason_cell(it), set_by,
        set_at: it.set_at_unix_ms.map(UnixMillis),
    ]
}

fn restriction_reason_cell(restriction: &Restriction) -> Cell {
    let cause = if restriction.kind == "suspected-secret" {
        suspicion::coded_reason_to_message(&restriction.reason)
    } else {
        None
    };
    cause.map_or_else(|| cell::text(&restriction.reason), Cell::Message)
}

/// A catalogue entry.
pub(super) fn show_item(globals: &Globals, item: &Item, names: &ItemNames) -> Result<(), Failure> {
    let loss = item.loss.as_ref().map(|loss| {
        let lost = loss.lost_bytes;
        let size = loss.size_bytes;
        let record = loss.record_seq;
        match loss.signatures.last() {
            Some(signed) if loss.written_off => msg!("item-loss-written-off", lost, size, record = signed.record_seq),
            _ => msg!("item-loss-open", lost, size, record),
        }
    });
    let recovered =
        (item.recovered_record_seq > 0).then(|| msg!("item-was-recovered", record = item.recovered_record_seq));
    let withdrawn = (item.withdrawn_record_seq > 0)
        .then(|| msg!("item-withdrawn", item = hex::encode(&item.item_id), record = item.withdrawn_record_seq));
    let sealed = fields![item;
        item: item.item_id, item_name: names.cell_for_item(&item.item_id), removed: cell::list(&item.removed, removal_cell),
        file: item.file_name,
        size: Cell::ExactSize(item.size_bytes), blake3, sha256, sm3, sealed_at: cell::time(item.sealed_at_unix_ms),
        record: cell::record_from_wire(item.record_seq), device: cell::device(&item.device_id),
    ];
    globals.output().print_json_or_text(&json::message_to_json(item), |page| {
        loss.or(recovered).into_iter().chain(withdrawn).for_each(|note| page.write_message(note));
        // Of an item that was removed nothing else is here.
        page.write_fields(sealed.followed_by(
            item.removed.is_none().then(|| recording_fields(item).followed_by(label_and_retention_fields(item))),
        ));
        page.write_table_if_any(&item.restrictions, &restriction_columns());
        cells::print_trigger_prompts(page, &item.prompts);
    })
}

pub(super) fn removal_cell(it: &Removed) -> Cell {
    cell::signed_step("", "", it.removed_unix_ms, it.record_seq)
        .followed_by_named_parts(fields![it; carrier, organ, receiver, removal: it.removal_id])
}

/// The origin and the media facts of an item.
fn recording_fields(item: &Item) -> Fields {
    let length_ms = Some(item.recorded_end_unix_ms.saturating_sub(item.recorded_start_unix_ms)).filter(|ms| *ms > 0);
    let is_unknown = length_ms.is_none() && item.media_type().is_some_and(MediaType::has_duration);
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
        start_source: cell::code("start_source", takeover::time_source_to_show(&media.start_source, &item.findings)),
        recorded_end: (!is_unknown).then_some(UnixMillis(item.recorded_end_unix_ms)),
        length: if is_unknown { cell::code("length", "unknown") } else { length_ms.map(clock).to_cell() },
        length_source: cell::code("length_source", takeover::time_source_to_show(&media.length_source, &item.findings)),
        pauses: listed(&media.pauses), dark: dark, silent: silent,
        container: cell::code("container", &media.container), codecs,
        picture: picture, position, path_on_card: media.path, companion,
        other_statements: cell::list(&item.other_statements, stated_details_cell),
    ]
}

/// The activities, labels and retention of an item.
fn label_and_retention_fields(item: &Item) -> Fields {
    let in_own_words = |cell: Cell| cell.in_agency_words(&item.profile, &item.unit_id);
    let label = |label| cell::agency_word(&[Of::Label], label);
    fields![item;
        activity: item.activity_ids, ingest_due: cell::time(item.ingest_due_unix_ms),
        ingest: cell::code("ingest", &item.ingest),
        labels: in_own_words(facts::labels_or_fields_cell(Of::Label, &item.labels)),
        known_labels: in_own_words(facts::labels_or_fields_cell(Of::Label, &item.known_labels)),
        labels_missing: in_own_words(cell::list(&item.labels_missing, label)),
        display_name, folders, kept_until: cells::kept_until(item.kept_until_unix_ms, item.waits), profile,
        holds: cells::hold_names(&item.hold_ids), off_site_copies: cell::list(&item.archives, archived_copy_cell),
        restriction: cell::code("restriction", &item.restriction),
        class: cells::item_classes(&item.classes, &item.class), quarantined, findings: cell::codes("findings", &item.findings),
    ]
}

fn stated_details_cell(it: &ItemStatement) -> Cell {
    let stated = fields![it;
        file_name, media_type: cell::code("media_type", &it.media_type),
        recorded_end: UnixMillis(it.recorded_end_unix_ms), recorded_start: UnixMillis(it.recorded_start_unix_ms),
        replaced,
    ];
    cell::signed_step(&it.by, "", 0, it.record_seq).followed_by_named_parts(stated)
}

fn archived_copy_cell(copy: &ArchivedCopy) -> Cell {
    let archive = &copy.archive;
    Cell::Message(match copy.locked_until_unix_ms {
        0 if copy.state() == Some(ArchivedState::Withheld) => msg!("archive-withheld-item", archive),
        0 if copy.state() == Some(ArchivedState::Missing) => msg!("archive-has-no-good-copy", archive),
        0 => msg!("archive-lacks-item", archive),
        until => msg!("archive-has-item", archive, time = UnixMillis(until)),
    })
}
