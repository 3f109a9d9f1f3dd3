//! Important marks 重点文件, which officers set on the camera. A mark is a finding, and asks the head of the unit whether
//! the footage must be kept longer. It sets no retention, because the regulations name the reasons for that. But the item
//! is not disposed of until the head has answered.

use strongroom_types::{
    ItemId, RecordSeq,
    media_facts::Finding,
    rows::{RowError, Rows, Table},
};

use crate::{
    base::step::Stop,
    field::notice_list,
    item::{Description, ItemRow},
    registers::decision::Decision,
};

/// The notices of marks that wait for an answer.
pub(super) const OPEN_MARKS: Table<ItemId, RecordSeq> = Table::new(132, "open_marks");
/// The finding of such a notice.
pub const FINDING: &str = Finding::Marked.name();

/// Whether a sender brings a mark. Stations know the marks of each model; the usual one counts whoever brings the file.
pub(crate) fn is_marked_by_sender(said: &Description) -> bool {
    let stem = said.file_name.rsplit_once('.').map_or(said.file_name.as_str(), |(stem, _)| stem);
    let is_named_so = stem.to_ascii_uppercase().ends_with("_IMP") && !said.is_companion() && !said.device.is_desk();
    said.sender_reported_findings().any(|finding| finding == Finding::Marked) || is_named_so
}

/// Whether a sender has brought a mark for this item before.
pub(crate) fn is_item_marked(item: &ItemRow) -> bool {
    item.findings.iter().any(|finding| finding == FINDING)
}

/// Marks the item and asks the head. The record that is appended next is the cause.
pub(crate) fn mark_item_and_notify_head(
    decision: &mut Decision<'_>,
    (id, item): (ItemId, &mut ItemRow),
) -> Result<(), Stop> {
    let seq = decision.next_seq();
    if !is_item_marked(item) {
        item.findings.push(FINDING.to_owned());
    }
    OPEN_MARKS.write(decision.rows, &id, &seq);
    notice_list::add_item_notice(decision, (id, &item.description), FINDING)
}

/// The notice about the item's mark, while it waits for an answer.
pub(crate) fn find_unanswered_notice(rows: &(impl Rows + ?Sized), item: ItemId) -> Result<Option<RecordSeq>, RowError> {
    OPEN_MARKS.read(rows, &item)
}
