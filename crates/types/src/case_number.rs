//! Tells the number of a case from what spreadsheets and exports make of one. These are guesses, so no rule goes by them.

use crate::{Message, msg, text::fold_lookalikes};

/// What stands between several values in one cell.
pub const SEPARATORS: [char; 7] = ['、', ',', '，', ';', '；', '|', '\n'];
/// As programs write them in a date.
pub const MONTHS: [&str; 12] = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];

/// Spreadsheets write zeros for the digits after these.
const DIGITS_KEPT: usize = 15;
/// Fewer zeros end too many true numbers.
const ZEROS_MIN: usize = 3;
const FOOTERS: &str = "合计|总计|小计|共计|总数|共|制表|制表人|制表日期|制表时间|填表人|审核人|导出时间|打印时间|total";

/// Why this is probably not the number of a case.
#[must_use]
pub fn why_doubtful(number: &str) -> Option<Message> {
    let plain = fold_lookalikes(number);
    let case = Message::quoted(number);
    let cause = if !has_nonzero_numeral(&plain) || is_totals_footer(number) || holds_several_numbers(number) {
        msg!("matter-case-no-number", case)
    } else if plain.contains(['?', '\u{fffd}']) || plain.contains("锟斤拷") {
        msg!("import-case-garbled", case)
    } else if plain.contains("...") || plain.contains('…') || has_year_but_blank_serial(&plain) {
        msg!("import-case-incomplete", case)
    } else if is_formatted_as_amount(number)
        || has_digits_rounded_to_zeros(number, ZEROS_MIN)
        || is_formatted_as_date(number)
    {
        msg!("import-case-converted", case)
    } else {
        return None;
    };
    Some(cause)
}

/// Whether a spreadsheet may have made it of another number. Too many true numbers look so for it to be refused.
#[must_use]
pub fn may_be_spreadsheet_mangled(number: &str) -> bool {
    let day = number.split([' ', 'T']).next().unwrap_or(number);
    let within =
        |part: &str, max: u8| part.len() <= 2 && part.parse().is_ok_and(|count: u8| (1..=max).contains(&count));
    let is_day = matches!(day.split('-').collect::<Vec<_>>()[..], [year, month, day]
        if year.parse().is_ok_and(|year: u16| (1900..2100).contains(&year)) && within(month, 12) && within(day, 31));
    is_day || has_digits_rounded_to_zeros(number, 1)
}

/// As in `合计：21` and `共 12 条`.
#[must_use]
pub fn is_totals_footer(said: &str) -> bool {
    let said = fold_lookalikes(said);
    FOOTERS.split('|').filter_map(|word| said.strip_prefix(word)).any(|rest| {
        let unit = rest.trim_start_matches(char::is_numeric);
        unit.is_empty() || unit.starts_with([':', '条', '件', '个', '项', '行', '页'])
    })
}

/// As in `17.0` and `1,001`.
#[must_use]
pub fn is_formatted_as_amount(number: &str) -> bool {
    let is_grouped = |mark, groups_min| {
        let fits = |(index, group): (usize, &str)| {
            group.parse::<u16>().is_ok() && (group.len() == 3 || index == 0 && group.len() < 3)
        };
        number.split::<char>(mark).count() >= groups_min && number.split(mark).enumerate().all(fits)
    };
    let is_float = number.strip_suffix(".0").is_some_and(|whole| whole.parse().is_ok_and(|whole: u128| whole > 0));
    is_float || is_grouped(',', 2) || is_grouped('.', 3)
}

/// Whether it has a numeral other than 0.
#[must_use]
pub fn has_nonzero_numeral(said: &str) -> bool {
    said.contains(|letter: char| letter.is_numeric() && letter != '0')
}

/// A space parts two numbers only if they are built alike.
fn holds_several_numbers(said: &str) -> bool {
    let shapes: Vec<_> = said.split_whitespace().map(|word| word.replace(char::is_numeric, "")).collect();
    said.contains(SEPARATORS) || matches!(&shapes[..], [one, other, ..] if one == other && !one.is_empty())
}

/// A form's blank, as in `城罚(2026)第__号`.
fn has_year_but_blank_serial(plain: &str) -> bool {
    let Some((before, rest)) = plain.split_once("(20") else { return false };
    let is_blank =
        |(year, serial): (&str, &str)| year.len() == 2 && serial.chars().all(|it| "字第号_x×*()".contains(it));
    !has_nonzero_numeral(before) && rest.split_once(')').is_some_and(is_blank)
}

fn has_digits_rounded_to_zeros(number: &str, zeros_min: usize) -> bool {
    number.len() >= DIGITS_KEPT + zeros_min
        && number.bytes().all(|byte| byte.is_ascii_digit())
        && number.trim_end_matches('0').len() <= DIGITS_KEPT
        && !number.starts_with('0')
}

/// What spreadsheets make of `2026-3` and `3-7`.
fn is_formatted_as_date(number: &str) -> bool {
    let words = number.replace(|letter: char| letter.is_ascii_digit() || letter == '-', "");
    ["月日", "年月", "年月日"].contains(&words.as_str()) || (number.contains('-') && MONTHS.contains(&words.as_str()))
}
