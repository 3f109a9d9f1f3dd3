//! The reason of a use, as registers show it.

use strongroom_proto::report::Use;
use strongroom_types::{Message, msg};

/// An approver or an executor types no reason, so the record of their view has only the request's number.
pub fn describe_use_reason(line: &Use) -> Message {
    let request = &line.reason;
    match line.basis.as_str() {
        "approving" => msg!("label-viewed-to-decide", request),
        "attesting" => msg!("label-viewed-to-attest", request),
        "checking" => msg!("label-viewed-to-check", request),
        _ => Message::text(&line.reason),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Lang;

    #[test]
    fn the_number_of_a_request_is_no_reason() {
        let shown = |basis: &str, reason: &str| {
            Lang::Zh.render(&describe_use_reason(&Use { basis: basis.into(), reason: reason.into(), ..Use::default() }))
        };
        assert_eq!([shown("approving", "REQ-1"), shown("unit", "日常检查")], ["审批申请 REQ-1", "日常检查"]);
    }
}
