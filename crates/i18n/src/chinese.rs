//! Chinese: messages and codes by `locales/zh.ftl`. Names, numbers and typed text are shown as they are.

mod stored;

use strongroom_profile::words::Of;
use strongroom_types::{
    Joint, Message, UnixMillis,
    message::{Catalogue, Language},
};

pub use super::catalogue::CHINESE;
use super::terms::translate_term;
use super::words::{self, CodeSet, reason_meaning};
use super::{agency, version_1};

/// Facts that are the end of a period.
const ENDS: [&str; 6] = ["confirm by", "deadline", "due", "kept until", "until", "valid until"];

/// The arguments that hold a duration as text such as `2h5m`, which is the form that released programs read.
const DURATION_ARGUMENTS: [&str; 4] = ["lasts", "length", "lock", "offset"];

/// Messages whose arguments `field` and `fields` are fields of a register.
const OF_REGISTER: [&str; 5] = [
    "hint-fill-field-at-handout",
    "hint-use-register-fields",
    "request-field-already-approved",
    "use-register-field-automatic",
    "use-register-incomplete",
];

/// A message in Chinese.
pub(crate) fn render(message: &Message) -> String {
    render_with_catalogue(&CHINESE, message)
}

/// The same with the sentences of this catalogue.
pub(crate) fn render_with_catalogue(catalogue: &Catalogue, message: &Message) -> String {
    let unmarked = |text: Box<str>| text.replace(SEAM, "\u{fffd}").into();
    let text = Chinese(catalogue).render(&message.clone().map_nested_parts(&|part| match part {
        Message::Text(text) => Message::Text(unmarked(text)),
        Message::Term(code) => Message::Term(unmarked(code)),
        Message::Prose(english) => Message::Prose(unmarked(english)),
        Message::Phrase(mut phrase) => {
            let is_of_register = OF_REGISTER.iter().any(|id| phrase.id == *id);
            for (name, value) in &mut phrase.arguments {
                if is_of_register && name.starts_with("field") {
                    *value = value.clone().map_nested_parts(&word_of_register_field);
                }
                // English quotes the name of a form's field. Chinese has the agency's word for it.
                if let Message::Quoted(field) = value
                    && name == "field"
                    && translate_term(field).is_some()
                {
                    *value = Message::term(field);
                }
                if let Message::Text(length) = value
                    && DURATION_ARGUMENTS.contains(&name.as_ref())
                {
                    *value = Message::text(translate_duration(length));
                }
                if name == "class" || name == "classes" {
                    *value = value.clone().map_nested_parts(&|part| word_from_set("class", part));
                }
                if name == "state" && phrase.id == "case-wrong-state" {
                    *value = word_from_set("case_state", value.clone());
                }
            }
            Message::Phrase(phrase)
        }
        other => other,
    }));
    let is_chinese = |letter: Option<char>| letter.is_some_and(|letter| letter >= '\u{2e80}');
    // The catalogue puts a space beside an argument that can be Latin. Between Chinese words it is dropped.
    let join = |mut joined: String, next: &str| {
        let before = joined.strip_suffix(' ').unwrap_or(&joined);
        let after = next.strip_prefix(' ').unwrap_or(next);
        let spaces = joined.len() - before.len() + next.len() - after.len();
        if spaces == 1 && is_chinese(before.chars().next_back()) && is_chinese(after.chars().next()) {
            joined.truncate(before.len());
            return joined + after;
        }
        joined + next
    };
    text.split(SEAM).fold(String::new(), join)
}

/// A code such as `open` has another word in each set.
fn word_from_set(set: &str, part: Message) -> Message {
    let word = if let Message::Term(code) = &part { find_word_for_code(set, code) } else { None };
    word.map_or(part, |word| Message::Term(word.into()))
}

/// People type a field by the word that they were shown, and the cluster takes only the agency's. The glossary may have
/// the same code for something else: `recorder` is also a role.
fn word_of_register_field(part: Message) -> Message {
    let (Message::Term(code) | Message::Quoted(code)) = &part else { return part };
    agency::word_for_code(&[Of::Field], code, &[]).map_or(part, Message::term)
}

/// Marks where a translated argument meets its sentence. Unicode keeps this character for such use within a program.
const SEAM: char = '\u{fdd0}';

struct Chinese<'a>(&'a Catalogue);

impl Language for Chinese<'_> {
    fn catalogue(&self) -> &Catalogue {
        self.0
    }

    fn term(&self, code: &str) -> String {
        translate_term(code).unwrap_or(code).to_owned()
    }

    /// The sentences have their own quotation marks.
    fn quoted(&self, text: &str) -> String {
        let escaped = format!("{text:?}");
        escaped[1..escaped.len() - 1].to_owned()
    }

    /// Midnight is written out, so that people need not guess whether the day counts.
    fn time(&self, time: UnixMillis) -> String {
        let (date, clock) = beijing_date_and_time_of_day(time);
        let numbers =
            |text: &str, by| -> Vec<u32> { text.split(by).filter_map(|number| number.parse().ok()).collect() };
        let [year, month, day] = numbers(&date, '-')[..] else { return time.to_string() };
        let [hour, minute, _] = numbers(&clock, ':')[..] else { return time.to_string() };
        let minute = if minute > 0 { format!("{minute}分") } else { String::new() };
        format!("{year}年{month}月{day}日{hour}时{minute}")
    }

    fn prose(&self, english: &str) -> String {
        self.render(&version_1::recognise_message(english))
    }

    fn joint(&self, joint: Joint) -> &str {
        match joint {
            Joint::Nothing => "",
            Joint::Space => " ",
            Joint::Comma => "、",
            Joint::Semicolon => "；",
            Joint::Colon => "：",
            Joint::And => "和",
            Joint::Or => "或",
            Joint::Line => "\n",
        }
    }

    fn argument(&self, argument: &Message) -> String {
        let text = self.render(argument);
        if matches!(argument, Message::Text(_) | Message::Quoted(_)) { text } else { format!("{SEAM}{text}{SEAM}") }
    }
}

/// The text of a record's fact: a time, a flag, or a code of the set that has the fact's name.
pub(crate) fn translate_fact(name: &str, text: &str) -> String {
    match parse_instant(text) {
        Some(time) if ENDS.contains(&name) => format_period_end(time),
        Some(time) => format_time(time),
        None => localise_instants(&find_word_for_code(name, text).unwrap_or_else(|| translate_stored_value(text))),
    }
}

/// A stored sentence with each instant in it as a table shows it. Such sentences are signed, and so cannot be reworded.
pub fn localise_instants(text: &str) -> String {
    const LENGTH: usize = "2026-03-01T09:30:00.000+08:00".len();
    let mut shown = String::new();
    let mut copied = 0;
    for (at, zone) in text.match_indices("+08:00") {
        let end = at + zone.len();
        let start = (at + zone.len()).saturating_sub(LENGTH);
        if let Some(time) = text.get(start..end).and_then(parse_instant) {
            shown.extend([&text[copied..start], &format_time(time)]);
            copied = end;
        }
    }
    shown + &text[copied..]
}

/// The word for a code of a set, or else the code.
pub fn word_for_code(set: &str, code: &str) -> String {
    find_word_for_code(set, code).unwrap_or_else(|| code.to_owned())
}

/// The word for a code of the set `set`, or for several in a row. A word of another set does not count: a person may be
/// called `legal`.
pub(crate) fn find_word_for_code(set: &str, code: &str) -> Option<String> {
    let sets = Some(CodeSet::all_with_name(set)).filter(|sets| !sets.is_empty())?;
    let has_offices = sets.iter().any(|set| set.has_name("role"));
    let office = |code: &str| has_offices.then(|| agency::word_for_role(code))?.map(str::to_owned);
    let own = |code: &str| {
        sets.iter().find_map(|set| set.word(code).map(str::to_owned).or_else(|| stored::translate(&set.names[0], code)))
    };
    let one = |code: &str| office(code).or_else(|| own(code)).or_else(|| reason_meaning(code).map(str::to_owned));
    let sentence =
        || sets.iter().any(|set| set.allows_sentence_for_code()).then(|| render(&Message::english_prose(code)));
    translate_list(code, one).or_else(|| one(code)).or_else(sentence)
}

/// The code among `known` that is shown by this word, or by words of which it is a part that no other's have.
pub fn code_for_word(known: &[String], said: &str) -> Option<String> {
    let named = |fits: &dyn Fn(&str) -> bool| {
        let shown = |code: &str| words::chinese_words_for_choice(code).any(fits);
        let mut named = known.iter().filter(|code| shown(code));
        let first = named.next()?;
        if named.next().is_none() { Some(first.clone()) } else { None }
    };
    let is_part = |word: &str| said.chars().count() > 1 && word.contains(said);
    named(&|word| word == said).or_else(|| named(&is_part))
}

/// A value of the command line by the word that may be typed for it.
pub fn word_for_option_value(code: &str) -> &str {
    words::chinese_words_for_choice(code).next().unwrap_or(code)
}

/// A regulation ends a list with words such as 等客观原因. By themselves they read 其他客观原因.
pub fn reword_catch_all_cause(words: &str) -> String {
    let is_rest = |rest: &&str| ["原因", "情况", "情形"].iter().any(|noun| rest.ends_with(noun));
    words.strip_prefix('等').filter(is_rest).map_or_else(|| words.to_owned(), |rest| format!("其他{rest}"))
}

/// Several words or sentences in a row, where all of them are known.
fn translate_list(text: &str, one: impl Fn(&str) -> Option<String>) -> Option<String> {
    let between = [("；", "；"), ("; ", "；"), (", ", "、"), (" or ", "或"), (" and ", "和"), (" ", "、")];
    between
        .into_iter()
        .filter(|(english, _)| text.contains(english))
        .find_map(|(english, chinese)| Some(text.split(english).map(&one).collect::<Option<Vec<_>>>()?.join(chinese)))
}

/// An end in a table: midnight is the end of the day before.
pub(crate) fn format_period_end(time: UnixMillis) -> String {
    if beijing_date_and_time_of_day(time).1 == "00:00:00" {
        format!("{} 24时", beijing_date_and_time_of_day(time.plus_ms(-1)).0)
    } else {
        format_time(time)
    }
}

/// A time in a table, in a form that options take too.
pub(crate) fn format_time(time: UnixMillis) -> String {
    let (date, clock) = beijing_date_and_time_of_day(time);
    format!("{date} {}", clock.strip_suffix(":00").unwrap_or(&clock))
}

/// A stored value that may be a flag, a time or a period.
fn translate_stored_value(text: &str) -> String {
    if let Some((from, to)) =
        text.split_once(" – ").and_then(|(from, to)| Some((parse_instant(from)?, parse_instant(to)?)))
    {
        return format!("{} 至 {}", format_time(from), format_time(to));
    }
    if ["yes", "true"].contains(&text) {
        "是".to_owned()
    } else {
        parse_instant(text).map_or_else(|| text.to_owned(), format_time)
    }
}

/// The instant that `text` is, in the one form in which the code writes them.
fn parse_instant(text: &str) -> Option<UnixMillis> {
    text.parse().ok().filter(|time: &UnixMillis| time.to_string() == text)
}

/// Day and time of day in Beijing.
fn beijing_date_and_time_of_day(time: UnixMillis) -> (String, String) {
    let text = time.to_string();
    let (date, clock) = text.split_once('T').unwrap_or_default();
    (date.to_owned(), clock.split('.').next().unwrap_or_default().to_owned())
}

/// A length of time such as `3d4h`.
pub(crate) fn translate_duration(text: &str) -> String {
    const UNITS: [char; 4] = ['d', 'h', 'm', 's'];
    if let Some(ms) = text.strip_suffix(" ms") {
        return format!("{ms} 毫秒");
    }
    let is_part = |part: &str| part.strip_suffix(UNITS).is_some_and(|count| count.parse::<i64>().is_ok());
    if !text.split_inclusive(UNITS).all(is_part) {
        return text.to_owned();
    }
    let named = [('d', "天"), ('h', "小时"), ('m', "分钟"), ('s', "秒")];
    named.into_iter().fold(text.to_owned(), |text, (unit, word)| text.replace(unit, word))
}

#[cfg(test)]
mod tests {
    use strongroom_types::{Message, msg};

    #[test]
    fn a_duration_in_a_sentence_has_chinese_units() {
        assert!(super::render(&msg!("health-receipts-pending", length = "2h5s")).contains("2小时5秒"));
    }

    #[test]
    fn the_end_of_a_list_can_stand_alone() {
        let shown = ["等客观原因", "等特殊情况", "等候当事人", "电量不足"].map(super::reword_catch_all_cause);
        assert_eq!(shown, ["其他客观原因", "其他特殊情况", "等候当事人", "电量不足"]);
    }

    #[test]
    fn the_class_open_is_no_verb() {
        assert!(super::render(&msg!("the-class-of-item", class = Message::term("open"))).contains("无密级"));
        assert_eq!(super::word_for_option_value("open"), "无密级");
        assert!(super::render(&msg!("case-wrong-state", case = "C1", state = Message::term("open"))).contains("未结"));
        let classes = ["open", "state-secret"].map(str::to_owned);
        assert_eq!(super::code_for_word(&classes, "无密级").as_deref(), Some("open"));
        assert_eq!(super::code_for_word(&classes, "打开"), None);
    }

    #[test]
    fn only_whole_instants_in_a_sentence_are_rewritten() {
        let text = "自 2026-03-01T09:30:00.000+08:00 起算，至2026-09-02T00:00:07.000+08:00，时区 +08:00";
        assert_eq!(super::localise_instants(text), "自 2026-03-01 09:30 起算，至2026-09-02 00:00:07，时区 +08:00");
    }
}
