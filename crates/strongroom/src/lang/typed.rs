//! Chinese words on the command line, where it takes one of a few: `--act 查阅`, `--role 法制部门`. The words are those that the
//! same values are shown by.

use std::error::Error as _;
use std::ffi::OsString;

use clap::Error;
use clap::error::{ContextKind, ContextValue, ErrorKind};
use strongroom_i18n::offices::{OFFICES, guess_role_from_office_name};
use strongroom_terminal::lookup::replace_argument_value;
use strongroom_types::{MediaType, Role, TypedTime, UnixMillis, text::to_half_width, time::TimeError};

use super::chinese;
use super::usage::context_value_to_strings;

/// The command line with a code in place of the word that it was refused for; none where that is no word for one thing alone.
pub(crate) fn replace_chinese_word_with_code(line: &[OsString], error: &Error) -> Option<Vec<OsString>> {
    if !matches!(error.kind(), ErrorKind::InvalidValue | ErrorKind::ValueValidation) {
        return None;
    }
    let of = |kind| error.get(kind).map(context_value_to_strings).unwrap_or_default();
    let argument = of(ContextKind::InvalidArg).concat();
    let said = of(ContextKind::InvalidValue).concat();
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
    let wants_time = error.source().is_some_and(|source| source.is::<TimeError>());
    let code = wants_time.then(|| complete_partial_time(&said, strongroom_terminal::clock::now())).flatten();
    let code = code.or_else(|| named().map(|(_, code)| (*code).to_owned()));
    // Profiles write their codes with underscores.
    let code = code.or_else(|| known.iter().find(|code| **code == said.replace('_', "-")).cloned());
    let code = code.or_else(|| chinese::code_for_word(&known, &said));
    let role = || if argument.starts_with("--role") { guess_role_from_office_name(&said) } else { None };
    let code = code.or_else(|| role().map(str::to_owned));
    let code = code.or_else(|| to_half_width_if_not_chinese(&said))?;
    // The caller parses again after each replacement, and would never end.
    if code == said {
        return None;
    }
    replace_argument_value(line, &argument, &said, &code)
}

/// A number, an id or a duration that was typed in full width. Chinese text keeps its punctuation, so it is none.
fn to_half_width_if_not_chinese(said: &str) -> Option<String> {
    let plain: String = said.chars().map(to_half_width).collect();
    (plain.is_ascii() && !said.is_ascii()).then_some(plain)
}

/// A time that was given without its year or its date, such as `12月16日` or `09:16`, in full.
fn complete_partial_time(said: &str, now: UnixMillis) -> Option<String> {
    match TypedTime::parse(said, Some(now)).ok()? {
        TypedTime::Day(at) | TypedTime::Instant(at) => Some(at.to_string()),
        TypedTime::Month(_) => None,
    }
}

#[cfg(test)]
mod tests {
    use clap::Parser as _;

    use super::*;
    use crate::arguments::Arguments;

    fn with_words_replaced_by_codes(line: &str) -> Option<String> {
        let mut words: Vec<OsString> = line.split_whitespace().map(OsString::from).collect();
        loop {
            match Arguments::try_parse_from(&words) {
                Ok(_) => return Some(words.iter().map(|word| word.to_string_lossy()).collect::<Vec<_>>().join(" ")),
                Err(error) => words = replace_chinese_word_with_code(&words, &error)?,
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
            ("item classify I state_secret --basis x", "item classify I state-secret --basis x"),
            ("item restrict I --kind 与执法无关 --reason x", "item restrict I --kind non-duty --reason x"),
            (
                "principal register li --certificate c --role 城管执法人员",
                "principal register li --certificate c --role recorder",
            ),
            (
                "principal register li --certificate c --role 法制科 --role 执法人员",
                "principal register li --certificate c --role legal --role recorder",
            ),
        ] {
            let in_full = |line: &str| format!("strongroom {}", line.replace(" I ", &format!(" {item} ")));
            assert_eq!(with_words_replaced_by_codes(&in_full(line)), Some(in_full(expected)));
        }
        assert_eq!(with_words_replaced_by_codes("strongroom principal register li --certificate c --role 厨师"), None);
    }

    #[test]
    fn a_code_that_its_option_refuses_is_not_tried_again() {
        for code in ["video", "legal"] {
            let words = ["strongroom", "item", "list", "--from", code].map(OsString::from);
            let error = Arguments::try_parse_from(&words).unwrap_err();
            assert_eq!(replace_chinese_word_with_code(&words, &error), None, "{code}");
        }
    }

    #[test]
    fn a_refused_value_is_tried_in_half_width_and_text_stays_as_typed() {
        for (line, expected) in [
            ("cluster size --cameras ５００", "cluster size --cameras 500"),
            (
                "cluster maintenance announce d2 --for ４ｈ --reason ＵＰＳ",
                "cluster maintenance announce d2 --for 4h --reason ＵＰＳ",
            ),
            (
                "disposal close-lost --node ｎ４ --reason 被盗，已报案",
                "disposal close-lost --node n4 --reason 被盗，已报案",
            ),
        ] {
            assert_eq!(
                with_words_replaced_by_codes(&format!("strongroom {line}")),
                Some(format!("strongroom {expected}"))
            );
        }
        assert_eq!(with_words_replaced_by_codes("strongroom cluster size --cameras ５ｘ"), None);
    }

    #[test]
    fn a_time_is_of_this_year_and_of_today_where_nothing_else_is_said() {
        let now = "2026-12-20 09:16:42".parse().unwrap();
        assert_eq!(complete_partial_time("9时", now).as_deref(), Some("2026-12-20T09:00:00.000+08:00"));
        assert_eq!(complete_partial_time("12月16日", now).as_deref(), Some("2026-12-16T00:00:00.000+08:00"));
        assert!(
            with_words_replaced_by_codes("strongroom activity end A --at 下午2点")
                .is_some_and(|line| line.contains("T14:00:00"))
        );
        assert_eq!(with_words_replaced_by_codes("strongroom activity end A --at 25:00"), None);
    }

    #[test]
    fn an_office_is_known_by_what_each_text_calls_it() {
        for agency in super::super::tests::words_of_all_agencies() {
            for word in agency.words.iter().filter(|word| word.of == "role") {
                assert_eq!(
                    guess_role_from_office_name(&word.words),
                    Some(word.code.as_str()),
                    "{}: {}",
                    agency.profile,
                    word.words
                );
            }
        }
    }
}
