//! What the code says in English, in Chinese: `sentences.txt` has messages and hints, `values.txt` the words that stand
//! under a head of a table. Text that is in neither is shown as it is: names, numbers, and what people typed.

use std::sync::OnceLock;

use strongroom_profile::words::is_code;
use strongroom_types::{Reason, UnixMillis};

use super::agency;
use super::phrases::Phrases;

const SENTENCES: &str = include_str!("sentences.txt");
const VALUES: &str = include_str!("values.txt");

/// Heads of ends: at midnight a day ends, and none begins.
const ENDS: [&str; 9] = [
    "confirm by",
    "corrected end",
    "deadline",
    "due",
    "good until",
    "kept until",
    "labels due",
    "until",
    "valid until",
];

/// Heads of lengths of time.
const LENGTHS: [&str; 8] = [
    "clock behind wall",
    "corrected by",
    "counted length",
    "explained by outages",
    "recorded length",
    "recorded outages",
    "set ahead",
    "unexplained",
];

struct Tables {
    sentences: Phrases,
    sections: Vec<Section>,
}

/// The words under some heads.
struct Section {
    heads: Vec<&'static str>,
    words: Phrases,
}

impl Section {
    /// Whether messages stand there too.
    fn has_messages(&self) -> bool {
        self.heads.contains(&"…")
    }
}

impl Tables {
    fn get() -> &'static Self {
        static TABLES: OnceLock<Tables> = OnceLock::new();
        TABLES.get_or_init(|| Self { sentences: Phrases::read(SENTENCES.lines()), sections: sections(VALUES) })
    }
}

/// `[head, head]` begins the words of these heads; a head may name its table too, as in `[volume.state]`.
fn sections(text: &'static str) -> Vec<Section> {
    let heads = |line: &'static str| line.strip_prefix('[')?.strip_suffix(']').filter(|heads| !heads.contains(" => "));
    let lines: Vec<_> = text.lines().collect();
    let starts = (0..lines.len()).filter(|at| heads(lines[*at]).is_some());
    let section = |at: usize| {
        let words = lines[at + 1..].iter().copied().take_while(|line| heads(line).is_none());
        Section { heads: heads(lines[at]).unwrap_or_default().split(", ").collect(), words: Phrases::read(words) }
    };
    starts.map(section).collect()
}

/// A message, hint or answer. One that was put together of several is said part by part; what people wrote stays as it is.
pub fn said(text: &str) -> String {
    known(text).unwrap_or_else(|| text.split('\n').map(line).collect::<Vec<_>>().join("\n"))
}

fn line(text: &str) -> String {
    if let Some(said) = known(text) {
        return said;
    }
    // What follows another part may be known together with what joins it.
    let joined = |part: &str| Some(known(&format!("; {part}"))?.trim_start_matches('；').to_owned());
    let part = |part: &str| known(part).or_else(|| joined(part)).or_else(|| chain(part));
    let parts: Vec<_> = text.split("; ").map(|text| (text, part(text))).collect();
    if parts.iter().all(|(_, said)| said.is_none()) {
        return running(text);
    }
    parts.into_iter().map(|(text, said)| said.unwrap_or_else(|| running(text))).collect::<Vec<_>>().join("；")
}

/// A cell under `head`, which may be named `table.head`. Only what is expected there is said: a person may be called `legal`.
pub fn value(head: &str, text: &str) -> String {
    let name = head.rsplit_once('.').map_or(head, |(_, name)| name);
    if LENGTHS.contains(&name) {
        return span(text);
    }
    let sections_of =
        |name: &str| Tables::get().sections.iter().filter(|section| section.heads.contains(&name)).collect::<Vec<_>>();
    let plain = if ENDS.contains(&name) { end(text) } else { cell(text) };
    let is_word = plain == text || text == YES;
    // What stands under a head of its own table comes before what stands under every head of that name.
    let sections = Some(sections_of(head)).filter(|found| !found.is_empty()).unwrap_or_else(|| sections_of(name));
    if sections.is_empty() || !is_word {
        return plain;
    }
    let again = |text: &str| Some(value(head, text)).filter(|said| said != text).unwrap_or_else(|| said(text));
    let has_offices = sections.iter().any(|section| section.heads.contains(&"role"));
    let office = |text: &str| has_offices.then(|| agency::role(text))?.map(str::to_owned);
    let own = |text: &str| sections.iter().find_map(|section| section.words.say(text, again, cell));
    let word = |text: &str| own(text).or_else(|| reason(text).map(str::to_owned));
    let one = |text: &str| office(text).or_else(|| word(text));
    let rest = || if sections.iter().any(|section| section.has_messages()) { said(text) } else { plain };
    list(text, one).or_else(|| one(text)).unwrap_or_else(rest)
}

/// The code among `known` that is shown by this word, or by words of which it is a part that no other's have.
pub fn code(known: &[String], said: &str) -> Option<String> {
    let named = |fits: &dyn Fn(&str) -> bool| {
        let shown =
            |code: &str| Tables::get().sections.iter().any(|section| section.words.word(code).is_some_and(fits));
        let mut named = known.iter().filter(|code| shown(code));
        named.next().filter(|_| named.next().is_none()).cloned()
    };
    let is_part = |word: &str| said.chars().count() > 1 && word.contains(said);
    named(&|word| word == said).or_else(|| named(&is_part))
}

/// A value of the command line by the word that may be typed for it.
pub fn word_for(code: &str) -> &str {
    Tables::get().sections.iter().find_map(|section| section.words.word(code)).unwrap_or(code)
}

fn reason(text: &str) -> Option<&'static str> {
    Reason::from_name(text).map(Reason::chinese)
}

/// A text that is in a table, or a row of such.
fn known(text: &str) -> Option<String> {
    let sentence = |text: &str| Tables::get().sentences.say(text, said, running);
    let word = |text: &str| Tables::get().sections.iter().find_map(|section| section.words.word(text));
    let one = |text: &str| {
        let in_brackets =
            || text.strip_prefix('(')?.strip_suffix(')').and_then(known).map(|said| format!("（{said}）"));
        let office = agency::role(text).map(str::to_owned).or_else(in_brackets);
        office.or_else(|| sentence(text)).or_else(|| {
            word(text)
                .or_else(|| reason(text))
                .or_else(|| agency::named(text))
                .or_else(|| choice(text))
                .map(str::to_owned)
        })
    };
    // A text whose parts are each known is a row, and not a value of a sentence that has no comma of its own.
    let is_closed = |part: &str| part.matches('(').count() == part.matches(')').count();
    let is_row = text.contains(", ") && !text.contains("; ") && text.split(", ").all(is_closed);
    // So is a cause that stands behind a colon.
    let has_comma = |text: &str| Tables::get().sentences.has(text, ", ");
    let is_sentence = || has_comma(text) || text.match_indices(": ").any(|(at, _)| has_comma(&text[at + 2..]));
    let row = || (is_row && !is_sentence()).then(|| list(text, one))?;
    row().or_else(|| one(text)).or_else(|| list(text, one))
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

/// A chain of parts `a: b: c`, some of them known: an attempt and why it failed, or a place and the mistake there.
fn chain(text: &str) -> Option<String> {
    let parts: Vec<_> = text.split(": ").collect();
    let (mut said, mut next, mut is_known) = (Vec::new(), 0, false);
    while next < parts.len() {
        // The longest that is known: a message may hold a colon of its own.
        let longest = (next + 1..=parts.len().min(next + CHAIN_PARTS_MAX)).rev();
        let found =
            longest.map(|end| (end, parts[next..end].join(": "))).find_map(|(end, part)| Some((end, known(&part)?)));
        is_known |= found.is_some();
        let (end, part) = found.unwrap_or_else(|| (next + 1, running(parts[next])));
        said.push(part);
        next = end;
    }
    is_known.then(|| said.join("："))
}

/// Parts of a chain that are looked up together.
const CHAIN_PARTS_MAX: usize = 4;

/// A value within a sentence. What failed may have its cause behind it.
fn running(text: &str) -> String {
    if let Some((what, why)) = text.split_once(": ").and_then(|(what, why)| Some((what, known(why)?))) {
        return format!("{what}：{why}");
    }
    // Midnight is written out, so that people need not guess whether the day counts.
    let date = |time: UnixMillis| {
        let (date, clock) = parts(time);
        let numbers =
            |text: &str, by| -> Vec<u32> { text.split(by).filter_map(|number| number.parse().ok()).collect() };
        let [year, month, day] = numbers(&date, '-')[..] else { return time.to_string() };
        let [hour, minute, _] = numbers(&clock, ':')[..] else { return time.to_string() };
        let minute = if minute > 0 { format!("{minute}分") } else { String::new() };
        format!("{year}年{month}月{day}日{hour}时{minute}")
    };
    if let Some((before, time, after)) = time_in(text) {
        return format!("{before}{}{}", date(time), running(after));
    }
    if let Some(seconds) = text.strip_suffix('s').and_then(|seconds| seconds.parse::<f64>().ok()) {
        return format!(" {seconds:.0} 秒");
    }
    // The code quotes what people wrote; the Chinese does so itself.
    text.strip_prefix('"').and_then(|text| text.strip_suffix('"')).unwrap_or(text).to_owned()
}

/// The first instant in a text, with what stands around it.
fn time_in(text: &str) -> Option<(&str, UnixMillis, &str)> {
    const ZONE: &str = "+08:00";
    text.match_indices(ZONE).find_map(|(at, _)| {
        let end = at + ZONE.len();
        let start = end.checked_sub("2026-03-01T09:30:00.000+08:00".len())?;
        Some((text.get(..start)?, instant(text.get(start..end)?)?, &text[end..]))
    })
}

/// An end in a table: midnight is the end of the day before.
fn end(text: &str) -> String {
    match instant(text).filter(|time| parts(*time).1 == "00:00:00") {
        Some(time) => format!("{} 24时", parts(time.plus_ms(-1)).0),
        None => cell(text),
    }
}

/// The value for something that is so, without details.
const YES: &str = "yes";

/// A value in a table: dates of one width, in a form that options take too.
fn cell(text: &str) -> String {
    let date = |time: UnixMillis| {
        let (date, clock) = parts(time);
        format!("{date} {}", clock.strip_suffix(":00").unwrap_or(&clock))
    };
    if [YES, "true"].contains(&text) {
        return "是".to_owned();
    }
    if let Some((from, to)) = text.split_once(" – ").and_then(|(from, to)| Some((instant(from)?, instant(to)?))) {
        return format!("{} 至 {}", date(from), date(to));
    }
    if let Some(bytes) = text.strip_suffix(" B").filter(|bytes| bytes.parse::<u64>().is_ok()) {
        return format!("{bytes} 字节");
    }
    let exact = text.strip_suffix(" B)").and_then(|text| text.split_once(" ("));
    if let Some((size, bytes)) = exact.filter(|(_, bytes)| bytes.parse::<u64>().is_ok()) {
        return format!("{size}（{bytes} 字节）");
    }
    instant(text).map_or_else(|| text.to_owned(), date)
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
fn span(text: &str) -> String {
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

/// The English of every sentence of our own, and those whose Chinese is torn.
pub fn sentences() -> (std::collections::BTreeSet<String>, Vec<String>) {
    let own = SENTENCES.split(OTHERS).next().unwrap_or_default();
    (Phrases::read(own.lines()).english().collect(), Phrases::read(SENTENCES.lines()).torn())
}

/// Every word that stands under some head.
pub fn words() -> std::collections::BTreeSet<String> {
    Tables::get().sections.iter().flat_map(|section| section.words.english()).collect()
}

/// From this line on the English is put together from pieces, or that of a library.
const OTHERS: &str = "\n# Not in one piece in the code\n";
