//! The summary of a run: skipped files, the outcome of each file, and findings that somebody should look at.

use std::collections::BTreeMap;
use std::path::PathBuf;

use serde_json::Value;
use strongroom_card::{FoundFile, SkipReason};
use strongroom_client::{Failure, IngestedItem, SealedDescription};
use strongroom_files::file_name;
use strongroom_i18n::cell::{self, Cell, Fields};
use strongroom_i18n::{columns, keys};
use strongroom_terminal::output::Output;
use strongroom_types::{Message, msg};

use super::options::Ingest;

/// A file, and what became of it.
pub(super) struct Outcome {
    pub(super) file: PathBuf,
    pub(super) ended: Result<IngestedItem, Failure>,
}

/// Names that are said of many; of the others their number.
const NAMES_SHOWN: usize = 5;

/// The title of the progress bar.
pub(super) fn progress_bar_title(output: Output, files: &[FoundFile]) -> String {
    match files {
        [one] => one.path.file_name().unwrap_or_default().to_string_lossy().into_owned(),
        files => format!("{} {}", files.len(), output.lang.render(&msg!("label-files-after-count"))),
    }
}

/// Reports the files that are not ingested, and why.
pub(super) fn report_skipped(output: Output, skipped: &BTreeMap<SkipReason, Vec<PathBuf>>) {
    for (why, paths) in skipped {
        let what = why.describe();
        let names = !matches!(why, SkipReason::Ours | SkipReason::Proof);
        let names = if names { paths.iter().map(|path| file_name::display_path(path)).collect() } else { Vec::new() };
        let names = if names.is_empty() {
            String::new()
        } else {
            output.lang.join_with_colon("", join_names_truncated(output, &names))
        };
        let count = paths.len();
        output.warn(msg!("ingest-files-skipped", count, kind = what, names));
    }
}

/// Shows what became of each file, then what somebody should look at.
pub(super) fn print_outcomes(output: Output, asked: &Ingest, outcomes: &[Outcome]) -> Result<(), Failure> {
    let rows: Vec<_> = outcomes.iter().filter_map(|outcome| outcome.ended.as_ref().ok()).collect();
    let columns = columns![it: IngestedItem;
        item, size: cell::size(it.size_bytes), sealed_at, record, receipt: receipt_path(it),
    ];
    output.print_json_or_text(&outcomes.iter().map(|outcome| outcome_json(asked, outcome)).collect(), |page| {
        page.write_table_if_any(rows.iter().copied(), &columns);
    })?;
    let items = || outcomes.iter().filter_map(|outcome| Some((outcome, outcome.ended.as_ref().ok()?)));
    if outcomes.len() > 1 {
        let before = items().filter(|(_, item)| item.already_ingested).count();
        let ingested = rows.len() - before;
        let failed = outcomes.len() - rows.len();
        output.warn(msg!("ingest-outcome-counts", ingested, already_ingested = before, failed));
    }
    let mut notes: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for (outcome, item) in items() {
        for note in item_remarks(output, asked, item) {
            notes.entry(note).or_default().push(format!("{} ({})", file_name::display_path(&outcome.file), item.item));
        }
    }
    for (note, files) in notes {
        output.warn(format!("{note}\n  {}", join_names_truncated(output, &files)));
    }
    Ok(())
}

/// The first failure, which of several files was told already.
pub(super) fn require_all_ingested(outcomes: Vec<Outcome>) -> Result<(), Failure> {
    let count = outcomes.len();
    let mut failures: Vec<_> = outcomes.into_iter().filter_map(|outcome| outcome.ended.err()).collect();
    match (failures.len(), count) {
        (_, 0) => Err(Failure::failed(msg!("ingest-no-files")).or_hint(msg!("hint-check-card-or-name-files"))),
        (0, _) => Ok(()),
        (_, 1) => Err(failures.remove(0)),
        (failed, _) => Err(failures.remove(0).with_failure_count(failed, count)),
    }
}

fn join_names_truncated(output: Output, names: &[String]) -> String {
    let shown = names.iter().take(NAMES_SHOWN).cloned().collect::<Vec<_>>().join(", ");
    match names.len().checked_sub(NAMES_SHOWN) {
        None | Some(0) => shown,
        Some(more) => format!("{shown}{} {more}", output.lang.render(&msg!("label-more-names-count"))),
    }
}

/// Remarks on an item, each with its remedy.
fn item_remarks(output: Output, asked: &Ingest, item: &IngestedItem) -> Vec<String> {
    let remarks = [
        (item.lost_as.is_some(), msg!("ingest-lost-item-resent")),
        (item.recovered, msg!("ingest-lost-item-recovered")),
        (!item.is_read_whole, msg!("ingest-known-by-samples")),
        (item.is_gone, msg!("ingest-erased-item-not-resent")),
        (
            !item.already_ingested && item.sealed_as.unit != asked.unit,
            msg!("ingest-filed-by-register", unit = item.sealed_as.unit),
        ),
        (item.size_bytes == 0, msg!("ingest-empty-file-kept")),
    ];
    let remarks = remarks.into_iter().filter_map(|(applies, note)| applies.then_some(note));
    let mut notes: Vec<_> = remarks.chain(quarantine_note(item)).map(|note| output.lang.render(&note)).collect();
    let odd: Vec<_> = item.sealed_as.findings.iter().filter(|name| *name != "UNREGISTERED_DEVICE").collect();
    if !odd.is_empty() && !item.already_ingested {
        let odd = cell::codes("findings", odd).render(output.lang);
        notes.push(output.lang.join_with_colon(output.lang.render(&msg!("ingest-accepted-with-finding")), odd));
    }
    if item.already_ingested && !item.is_gone {
        for Difference { what, sealed, given } in differences_from_sealed(asked, &item.sealed_as) {
            let told = match what {
                "device" => msg!("ingest-sealed-device-differs", sealed, given),
                _ => msg!("ingest-sealed-field-differs", field = what, sealed, given),
            };
            notes.push(output.lang.render(&told));
        }
    }
    notes.extend(
        item.copy_of.as_ref().map(|path| format!("{} {path}", output.lang.render(&msg!("ingest-duplicate-of-file")))),
    );
    notes
}

/// A receipt tells how an item was sealed, so only a new one shows that the item is in quarantine now.
fn quarantine_note(item: &IngestedItem) -> Option<Message> {
    let was_disposed = item.sealed_as.findings.iter().any(|finding| finding == "DISPOSED_BEFORE");
    if item.is_gone || !item.sealed_as.quarantined {
        None
    } else if item.already_ingested {
        Some(msg!("ingest-was-sealed-in-quarantine", item = item.item))
    } else if was_disposed {
        Some(msg!("ingest-quarantined-disposed-before"))
    } else {
        Some(msg!("ingest-quarantined-unregistered-device"))
    }
}

/// A value that was given now for an original that was sealed with another.
struct Difference {
    what: &'static str,
    sealed: String,
    given: String,
}

fn differences_from_sealed(asked: &Ingest, sealed: &SealedDescription) -> Vec<Difference> {
    let times = [
        ("recorded_start", sealed.recorded_start, asked.recorded_start),
        ("recorded_end", sealed.recorded_end, asked.recorded_end),
    ];
    let mut all = vec![
        ("device", sealed.device.to_string(), Some(asked.device.to_string())),
        ("unit", sealed.unit.to_string(), Some(asked.unit.to_string())),
        (
            "activity",
            sealed.activity.as_ref().map(ToString::to_string).unwrap_or_default(),
            asked.activity.as_ref().map(ToString::to_string),
        ),
    ];
    // Only times that were given: a file's own change when it is copied.
    all.extend(times.map(|(what, sealed, given)| (what, sealed.to_string(), given.map(|given| given.to_string()))));
    all.into_iter()
        .filter_map(|(what, sealed, given)| Some(Difference { what, given: given?, sealed }))
        .filter(|difference| difference.sealed != difference.given)
        .collect()
}

fn outcome_json(asked: &Ingest, outcome: &Outcome) -> Value {
    let file = file_name::display_path(&outcome.file);
    let item = match &outcome.ended {
        Ok(item) => item,
        Err(failure) => {
            return keys![file, error: failure.message(), reason: failure.reason().map(cell::text)].to_json();
        }
    };
    let differences = if item.already_ingested { differences_from_sealed(asked, &item.sealed_as) } else { Vec::new() };
    let otherwise = differences.into_iter().map(|it| (it.what, Cell::Named(keys![it; sealed, given])));
    let fields = keys![item;
        file: file, item, size_bytes, blake3, sha256, sealed_at, record, receipt: receipt_path(item), already_ingested,
        quarantined: item.sealed_as.quarantined, findings: item.sealed_as.findings, copy_of, lost_as,
        gone: item.is_gone, recovered, read_whole: item.is_read_whole, sealed_otherwise: Fields(otherwise.collect()),
    ];
    fields.to_json()
}

fn receipt_path(item: &IngestedItem) -> Option<String> {
    item.receipt_path.as_deref().map(file_name::display_path)
}

#[cfg(test)]
mod tests {
    use strongroom_types::{RecordSeq, UnixMillis};

    use super::*;

    fn sample_ingested_item(quarantined: bool, finding: &str) -> IngestedItem {
        IngestedItem {
            item: "1".repeat(32).parse().expect("an id"),
            size_bytes: 1,
            blake3: "2".repeat(64).parse().expect("a digest"),
            sha256: "3".repeat(64).parse().expect("a digest"),
            sealed_at: UnixMillis(0),
            record: RecordSeq(7),
            sealed_as: SealedDescription {
                device: "D1".parse().expect("a name"),
                unit: "U1".parse().expect("a name"),
                activity: None,
                recorded_start: UnixMillis(0),
                recorded_end: UnixMillis(0),
                quarantined,
                findings: vec![finding.to_owned()],
                device_proof: None,
            },
            receipt: bytes::Bytes::new(),
            receipt_path: None,
            already_ingested: false,
            copy_of: None,
            lost_as: None,
            is_gone: false,
            recovered: false,
            is_read_whole: true,
        }
    }

    #[test]
    fn only_an_item_that_was_sealed_just_now_is_said_to_be_in_quarantine() {
        for (finding, note) in [
            ("UNREGISTERED_DEVICE", msg!("ingest-quarantined-unregistered-device")),
            ("DISPOSED_BEFORE", msg!("ingest-quarantined-disposed-before")),
        ] {
            let new = sample_ingested_item(true, finding);
            assert_eq!(quarantine_note(&new), Some(note));
            let again = IngestedItem { already_ingested: true, ..new };
            assert_eq!(quarantine_note(&again), Some(msg!("ingest-was-sealed-in-quarantine", item = again.item)));
            assert_eq!(quarantine_note(&IngestedItem { is_gone: true, ..again }), None);
        }
        assert_eq!(
            quarantine_note(&IngestedItem { already_ingested: true, ..sample_ingested_item(false, "CLOCK_FAULT") }),
            None
        );
        assert_eq!(
            quarantine_note(&sample_ingested_item(false, "DISPOSED_BEFORE")),
            None,
            "a companion has no quarantine of its own"
        );
    }
}
