//! Tells the number of a case or a card from what else stands in such a column.

use std::str::FromStr;

use strongroom_types::case_number::{self, has_nonzero_numeral, is_formatted_as_amount};
use strongroom_types::{CaseId, Joint, Message, ToMessage, msg};

use super::placeholders::{means_no_case, means_nothing};

/// Why no import opens a case of this number. It is a guess, so it does not apply to a case that exists.
pub(crate) fn why_case_number_doubtful(number: &str) -> Option<Message> {
    case_number::why_doubtful(number).map(|cause| Joint::Semicolon.join([cause, msg!("hint-import-case-doubt")]))
}

pub(crate) fn validate_case_id(number: &str) -> Result<String, Message> {
    if number.contains('/') {
        return Err(msg!("import-case-has-slash", case = Message::quoted(number)));
    }
    validate_id::<CaseId>(number.to_owned())
}

/// The card to register; empty for none. A word such as 办理中 would give its holder the matters of all who wait for a card.
pub(crate) fn parse_card(said: &str) -> Result<String, Message> {
    match strip_export_guard(said) {
        card if card.is_empty() || means_nothing(card) => Ok(String::new()),
        card if has_nonzero_numeral(card) && !means_no_case(card) && !is_formatted_as_amount(card) => {
            Ok(card.to_owned())
        }
        card => Err(msg!("import-card-no-number", card = Message::quoted(card))),
    }
}

/// Without the mark by which exports keep a spreadsheet from converting it.
pub(crate) fn strip_export_guard(said: &str) -> &str {
    said.trim_start_matches(['\'', '`'])
}

pub(crate) fn validate_id<T: FromStr<Err: ToMessage>>(name: String) -> Result<String, Message> {
    name.parse::<T>().map_err(|error| error.to_message())?;
    Ok(name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_no_case_number_has_its_cause_and_ordinary_numbers_pass() {
        for (numbers, cause) in [
            ("合计|合计：21|共 12 条|制表人：张三|同上|〃|########|A1、A2|A34 A35", "number of one case"),
            ("锟斤拷2026|城罚?2026?7号", "encoding"),
            ("城罚〔2026〕 号|城罚[2026]第__号|城罚〔2026〕00...|城罚〔2026…", "shortened"),
            ("1234.0|350203202603020000|Mar-26|7-Mar|3月7日", "spreadsheet"),
        ] {
            for number in numbers.split('|') {
                assert!(
                    why_case_number_doubtful(number).is_some_and(|it| it.render_english().contains(cause)),
                    "{number}"
                );
            }
        }
        let ordinary = "城罚〔2026〕 7 号|城罚〔2026〕第(2017)号|城罚〔2026〕十七号|共城罚〔2026〕1号|17|2026-3|2026 017|DEC-12|\
            350203202603020100|3502032026030210|A3502032026030200000|3月7日占道案";
        ordinary.split('|').for_each(|number| assert!(why_case_number_doubtful(number).is_none(), "{number}"));
        assert!(validate_case_id("2026/3/1").is_err_and(|it| it.render_english().contains("a date")));
    }

    #[test]
    fn only_a_number_is_registered_as_a_card() {
        for (said, meant) in [("'0777", "0777"), ("闽ZF003", "闽ZF003"), ("无", ""), ("", "")] {
            assert_eq!(parse_card(said).ok().as_deref(), Some(meant));
        }
        "办理中 待办 0 -1 777.0".split(' ').for_each(|said| assert!(parse_card(said).is_err(), "{said}"));
    }

    #[test]
    fn a_file_that_begins_like_a_total_is_none() {
        assert_eq!(
            ["合计：21", "Total 21", "合计.mp4", "total1.mp4"].map(case_number::is_totals_footer),
            [true, true, false, false]
        );
    }
}
