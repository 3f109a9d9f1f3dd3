//! Why a rule has restricted an item as a suspected secret. The rules store only `= NAME` as the reason.

use crate::{DeviceId, ItemId, Message, RemovalId, msg};

/// The cause in words. None for a reason that somebody typed.
#[must_use]
pub fn coded_reason_to_message(reason: &str) -> Option<Message> {
    let name = reason.strip_prefix("= ")?;
    if let Ok(item) = name.parse::<ItemId>() {
        return Some(msg!("suspected-by-item", item));
    }
    if let Ok(removal) = name.parse::<RemovalId>() {
        return Some(msg!("suspected-by-removal", removal));
    }
    name.parse::<DeviceId>().ok().map(|device| msg!("suspected-by-camera", device))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stored_name_is_told_by_its_kind() {
        let of_item = format!("= {}", "01".repeat(16));
        for (reason, id) in [
            (of_item.as_str(), Some("suspected-by-item")),
            ("= RMV-2", Some("suspected-by-removal")),
            ("= D3", Some("suspected-by-camera")),
            ("画面中有涉密文件", None),
        ] {
            assert_eq!(coded_reason_to_message(reason).as_ref().and_then(Message::id), id, "{reason}");
        }
    }
}
