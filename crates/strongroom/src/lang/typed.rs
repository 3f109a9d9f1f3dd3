//! Chinese words on the command line, where it takes one of a few: `--act 查阅`, `--role 法制部门`. The words are those that the
//! same values are shown by.

use std::ffi::OsString;

use clap::Error;
use clap::error::{ContextKind, ContextValue, ErrorKind};
use strongroom_i18n::offices::{OFFICES, office};
use strongroom_terminal::lookup::put;
use strongroom_types::{MediaType, Role, UnixMillis};

use super::chinese;
use super::usage::values;

/// The command line with a code in place of the word that it was refused for; none where that is no word for one thing alone.
pub(crate) fn in_codes(line: &[OsString], error: &Error) -> Option<Vec<OsString>> {
    if !matches!(error.kind(), ErrorKind::InvalidValue | ErrorKind::ValueValidation) {
        return None;
    }
    let of = |kind| error.get(kind).map(values).unwrap_or_default();
    let (argument, said) = (of(ContextKind::InvalidArg).concat(), of(ContextKind::InvalidValue).concat());
    let known = match error.get(ContextKind::ValidValue) {
        Some(ContextValue::Strings(known)) if !known.is_empty() => known.clone(),
        _ => Role::ALL
            .map(Role::name)
            .iter()
            .chain(&MediaType::ALL.map(MediaType::name))
            .map(ToString::to_string)
            .collect(),
    };
    let named = || OFFICES.iter().find(|(words, code)| *words == said && known.iter().any(|known| known == code));
    let today = || strongroom_terminal::clock::now().to_string();
    let code = moment(&said, today).or_else(|| named().map(|(_, code)| (*code).to_owned()));
    let code = code.or_else(|| chinese::code(&known, &said));
    let code = code.or_else(|| office(&said).filter(|_| argument.starts_with("--role")).map(str::to_owned))?;
    put(line, &argument, &said, &code)
}

/// A time as it is told in Chinese, such as `2026年12月16日9时30分`, `12月16日` or `2026-12-16 24时`, a month such as `2026年12月`, or a
/// time of today such as `09:16`.
fn moment(said: &str, today: impl Fn() -> String) -> Option<String> {
    let is_clock = said.contains(':') && said.chars().all(|letter| letter.is_ascii_digit() || letter == ':');
    if !is_clock && !said.contains(['年', '月', '时']) {
        return None;
    }
    let numbers = |text: &str| -> Vec<i64> {
        text.split(|letter: char| !letter.is_ascii_digit()).filter_map(|part| part.parse().ok()).collect()
    };
    let mut all = numbers(said);
    if let ([year, month], true) = (all.as_slice(), said.contains('年') && said.ends_with('月')) {
        return Some(format!("{year:04}-{month:02}"));
    }
    if !said.contains(['年', '-']) {
        // Without a year it is this one, and without a day today.
        let today = numbers(today().get(..10)?);
        let missing = if said.contains('月') { 1 } else { 3 };
        all.splice(0..0, today.get(..missing)?.iter().copied());
    }
    let (day, clock) = all.split_at_checked(3)?;
    let day = format!("{:04}-{:02}-{:02}", day[0], day[1], day[2]);
    let minutes = match clock {
        [] => return Some(day),
        [hour] => hour * 60,
        [hour, minute] => hour * 60 + minute,
        _ => return None,
    };
    let midnight: UnixMillis = format!("{day}T00:00:00").parse().ok()?;
    (minutes <= 24 * 60).then(|| midnight.plus_ms(minutes * 60_000).to_string())
}

#[cfg(test)]
mod tests {
    use clap::Parser as _;

    use super::*;
    use crate::arguments::Arguments;

    fn coded(line: &str) -> Option<String> {
        let mut words: Vec<OsString> = line.split_whitespace().map(OsString::from).collect();
        loop {
            match Arguments::try_parse_from(&words) {
                Ok(_) => return Some(words.iter().map(|word| word.to_string_lossy()).collect::<Vec<_>>().join(" ")),
                Err(error) => words = in_codes(&words, &error)?,
            }
        }
    }

    #[test]
    fn words_stand_for_the_codes_of_their_own_option() {
        let item = "01".repeat(16);
        for (line, expected) in [
            ("request submit --act 查阅 --item I --reason 查阅", "request submit --act view --item I --reason 查阅"),
            ("request submit --act=复制 --item I --reason x", "request submit --act copy --item I --reason x"),
            ("item classify I 国家秘密 --basis 国家秘密", "item classify I state-secret --basis 国家秘密"),
            ("item restrict I --kind 与执法无关 --reason x", "item restrict I --kind non-duty --reason x"),
            (
                "principal register li --certificate c --role 城管执法人员",
                "principal register li --certificate c --role recorder",
            ),
            ("report month 2026年12月", "report month 2026-12"),
            (
                "principal register li --certificate c --role 法制科 --role 执法人员",
                "principal register li --certificate c --role legal --role recorder",
            ),
            (
                "item extend I --until 2029年12月31日24时 --reason x",
                "item extend I --until 2030-01-01T00:00:00.000+08:00 --reason x",
            ),
        ] {
            let in_full = |line: &str| format!("strongroom {}", line.replace(" I ", &format!(" {item} ")));
            assert_eq!(coded(&in_full(line)), Some(in_full(expected)));
        }
        assert_eq!(coded("strongroom principal register li --certificate c --role 厨师"), None);
    }

    #[test]
    fn a_time_is_of_this_year_and_of_today_where_nothing_else_is_said() {
        let today = || "2026-12-20T09:16:42.000+08:00".to_owned();
        for (said, expected) in [
            ("09:16", Some("2026-12-20T09:16:00.000+08:00")),
            ("9时", Some("2026-12-20T09:00:00.000+08:00")),
            ("12月16日", Some("2026-12-16")),
            ("12月16日9时30分", Some("2026-12-16T09:30:00.000+08:00")),
            ("2025年1月2日", Some("2025-01-02")),
            ("2026-12-16 24时", Some("2026-12-17T00:00:00.000+08:00")),
            ("2026年12月", Some("2026-12")),
            ("昨天", None),
            ("25:00", None),
        ] {
            assert_eq!(moment(said, today).as_deref(), expected, "{said}");
        }
    }

    #[test]
    fn an_office_is_known_by_what_each_text_calls_it() {
        for agency in super::super::tests::agencies() {
            for word in agency.words.iter().filter(|word| word.of == "role") {
                assert_eq!(office(&word.words), Some(word.code.as_str()), "{}: {}", agency.profile, word.words);
            }
        }
    }
}
