//! The hand-over of a package, as people are shown it.

use strongroom_proto::{package::ReceiverReceipt, report::Field};

/// Each signed receipt once, oldest first. A receipt is filed again to enter or correct the time of the hand-over, so
/// its latest filing stands for it.
pub fn distinct_receipts(filed: &[ReceiverReceipt]) -> Vec<&ReceiverReceipt> {
    let mut receipts: Vec<&ReceiverReceipt> = Vec::new();
    for one in filed {
        receipts.retain(|earlier| {
            earlier.signer != one.signer
                || earlier.signature != one.signature
                || earlier.scan_item_id != one.scan_item_id
        });
        receipts.push(one);
    }
    receipts
}

/// A register's field for people. A hand-over at midnight stands for that day, so it has no time.
pub fn register_field_text(field: &Field) -> &str {
    if field.name == "transferred_at" { field.text.trim_end_matches("T00:00:00.000+08:00") } else { &field.text }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_receipt_that_is_filed_again_counts_once() {
        let filed = [("周某", 1), ("门卫", 2), ("周某", 3)].map(|(signer, record_seq)| ReceiverReceipt {
            signer: signer.to_owned(),
            record_seq,
            ..ReceiverReceipt::default()
        });
        assert_eq!(distinct_receipts(&filed).iter().map(|receipt| receipt.record_seq).collect::<Vec<_>>(), [2, 3]);
    }

    #[test]
    fn only_a_hand_over_at_midnight_is_a_day() {
        let midnight = "2027-01-06T00:00:00.000+08:00";
        let field = |name: &str| Field { name: name.to_owned(), text: midnight.to_owned(), ..Field::default() };
        assert_eq!(register_field_text(&field("transferred_at")), "2027-01-06");
        assert_eq!(register_field_text(&field("viewed_at")), midnight);
    }
}
