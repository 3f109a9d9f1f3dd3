//! Chinese: messages and codes by `locales/zh.ftl`. Names, numbers and typed text are shown as they are.

mod stored;

use std::sync::LazyLock;

use strongroom_profile::words::is_code;
use strongroom_types::{
    Joint, Message, UnixMillis,
    message::{Catalogue, Language, source},
};

use super::words::{self, CodeSet, reason};
use super::{agency, version_1};

/// `locales/zh.ftl`.
pub static CHINESE: LazyLock<Catalogue> = LazyLock::new(|| Catalogue::new("zh", &[&source("zh.ftl")]));

/// Facts that are the end of a period.
const ENDS: [&str; 6] = ["confirm by", "deadline", "due", "kept until", "until", "valid until"];

/// A message in Chinese.
pub(crate) fn render(message: &Message) -> String {
    render_by(&CHINESE, message)
}

/// The same with the sentences of this catalogue.
pub(crate) fn render_by(catalogue: &Catalogue, message: &Message) -> String {
    let unmarked = |text: Box<str>| text.replace(SEAM, "\u{fffd}").into();
    let text = Chinese(catalogue).render(&message.clone().map(&|part| match part {
        Message::Text(text) => Message::Text(unmarked(text)),
        Message::Term(code) => Message::Term(unmarked(code)),
        Message::Prose(english) => Message::Prose(unmarked(english)),
        Message::Phrase(mut phrase) => {
            // English quotes the name of a form's field. Chinese has the agency's word for it.
            for (name, value) in &mut phrase.arguments {
                if let Message::Quoted(field) = value
                    && name == "field"
                    && term(field).is_some()
                {
                    *value = Message::term(field);
                }
            }
            Message::Phrase(phrase)
        }
        other => other,
    }));
    let is_chinese = |letter: Option<char>| letter.is_some_and(|letter| letter >= '\u{2e80}');
    // The catalogue puts a space beside an argument that can be Latin. Between Chinese words it is dropped.
    let join = |mut joined: String, next: &str| {
        let (before, after) = (joined.strip_suffix(' ').unwrap_or(&joined), next.strip_prefix(' ').unwrap_or(next));
        let spaces = joined.len() - before.len() + next.len() - after.len();
        if spaces == 1 && is_chinese(before.chars().next_back()) && is_chinese(after.chars().next()) {
            joined.truncate(before.len());
            return joined + after;
        }
        joined + next
    };
    text.split(SEAM).fold(String::new(), join)
}

/// Marks where a translated argument meets its sentence. Unicode keeps this character for such use within a program.
const SEAM: char = '\u{fdd0}';

struct Chinese<'a>(&'a Catalogue);

impl Language for Chinese<'_> {
    fn catalogue(&self) -> &Catalogue {
        self.0
    }

    fn term(&self, code: &str) -> String {
        term(code).unwrap_or(code).to_owned()
    }

    /// The sentences have their own quotation marks.
    fn quoted(&self, text: &str) -> String {
        let escaped = format!("{text:?}");
        escaped[1..escaped.len() - 1].to_owned()
    }

    /// Midnight is written out, so that people need not guess whether the day counts.
    fn time(&self, time: UnixMillis) -> String {
        let (date, clock) = parts(time);
        let numbers =
            |text: &str, by| -> Vec<u32> { text.split(by).filter_map(|number| number.parse().ok()).collect() };
        let [year, month, day] = numbers(&date, '-')[..] else { return time.to_string() };
        let [hour, minute, _] = numbers(&clock, ':')[..] else { return time.to_string() };
        let minute = if minute > 0 { format!("{minute}分") } else { String::new() };
        format!("{year}年{month}月{day}日{hour}时{minute}")
    }

    fn prose(&self, english: &str) -> String {
        self.render(&version_1::recognise(english))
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

/// The word for a code: the agency's for a role, the glossary's, or the agency's for a code of its own.
pub(crate) fn term(code: &str) -> Option<&str> {
    let word = || words::of(code).next();
    let ours = agency::role(code).or_else(word).or_else(|| reason(code));
    ours.or_else(|| agency::named(code)).or_else(|| choice(code))
}

/// The text of a record's fact: a time, a flag, or a code of the set that has the fact's name.
pub(crate) fn fact(name: &str, text: &str) -> String {
    match instant(text) {
        Some(time) if ENDS.contains(&name) => end_date(time),
        Some(time) => date(time),
        None => code_of(name, text).unwrap_or_else(|| plain(text)),
    }
}

/// The word for a code of a set, or else the code.
pub fn of_code(set: &str, code: &str) -> String {
    code_of(set, code).unwrap_or_else(|| code.to_owned())
}

/// The word for a code of the set `set`, or for several in a row. A word of another set does not count: a person may be
/// called `legal`.
pub(crate) fn code_of(set: &str, code: &str) -> Option<String> {
    let sets = Some(CodeSet::named(set)).filter(|sets| !sets.is_empty())?;
    let has_offices = sets.iter().any(|set| set.has_name("role"));
    let office = |code: &str| has_offices.then(|| agency::role(code))?.map(str::to_owned);
    let own = |code: &str| {
        sets.iter().find_map(|set| set.word(code).map(str::to_owned).or_else(|| stored::read(&set.names[0], code)))
    };
    let one = |code: &str| office(code).or_else(|| own(code)).or_else(|| reason(code).map(str::to_owned));
    let sentence = || sets.iter().any(|set| set.has_sentences()).then(|| render(&Message::prose(code)));
    list(code, one).or_else(|| one(code)).or_else(sentence)
}

/// The code among `known` that is shown by this word, or by words of which it is a part that no other's have.
pub fn code(known: &[String], said: &str) -> Option<String> {
    let named = |fits: &dyn Fn(&str) -> bool| {
        let shown = |code: &str| words::of(code).any(fits);
        let mut named = known.iter().filter(|code| shown(code));
        named.next().filter(|_| named.next().is_none()).cloned()
    };
    let is_part = |word: &str| said.chars().count() > 1 && word.contains(said);
    named(&|word| word == said).or_else(|| named(&is_part))
}

/// A value of the command line by the word that may be typed for it.
pub fn word_for(code: &str) -> &str {
    words::of(code).next().unwrap_or(code)
}

/// The words of a choice that is told as its code and its words: either may be typed.
fn choice(text: &str) -> Option<&str> {
    let (code, words) = text.split_once(' ')?;
    let is_word = words.starts_with(|letter: char| letter >= '\u{2e80}') && !words.contains(' ');
    // A text ends its list by 等特殊情况: as a choice of its own it has no 等.
    (is_code(code) && is_word).then(|| words.strip_prefix('等').unwrap_or(words))
}

/// Several words or sentences in a row, where all of them are known.
fn list(text: &str, one: impl Fn(&str) -> Option<String>) -> Option<String> {
    let between = [("；", "；"), ("; ", "；"), (", ", "、"), (" or ", "或"), (" and ", "和"), (" ", "、")];
    between
        .into_iter()
        .filter(|(english, _)| text.contains(english))
        .find_map(|(english, chinese)| Some(text.split(english).map(&one).collect::<Option<Vec<_>>>()?.join(chinese)))
}

/// An end in a table: midnight is the end of the day before.
pub(crate) fn end_date(time: UnixMillis) -> String {
    if parts(time).1 == "00:00:00" { format!("{} 24时", parts(time.plus_ms(-1)).0) } else { date(time) }
}

/// A time in a table, in a form that options take too.
pub(crate) fn date(time: UnixMillis) -> String {
    let (date, clock) = parts(time);
    format!("{date} {}", clock.strip_suffix(":00").unwrap_or(&clock))
}

/// A stored value that may be a flag, a time or a period.
fn plain(text: &str) -> String {
    if let Some((from, to)) = text.split_once(" – ").and_then(|(from, to)| Some((instant(from)?, instant(to)?))) {
        return format!("{} 至 {}", date(from), date(to));
    }
    if ["yes", "true"].contains(&text) { "是".to_owned() } else { instant(text).map_or_else(|| text.to_owned(), date) }
}

/// The instant that `text` is, in the one form in which the code writes them.
fn instant(text: &str) -> Option<UnixMillis> {
    text.parse().ok().filter(|time: &UnixMillis| time.to_string() == text)
}

/// Day and time of day in Beijing.
fn parts(time: UnixMillis) -> (String, String) {
    let text = time.to_string();
    let (date, clock) = text.split_once('T').unwrap_or_default();
    (date.to_owned(), clock.split('.').next().unwrap_or_default().to_owned())
}

/// A length of time such as `3d4h`.
pub(crate) fn span(text: &str) -> String {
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
