//! Finds the message in a sentence of rules version 1, so that old records read well in Chinese.
//!
//! This is the only place that matches finished English, and its table never changes. It can take a name for a term,
//! so its result is only shown, and nothing is decided by it.

use strongroom_types::{
    Joint, Message, UnixMillis,
    message::version_1::{SentenceTemplate, WORDINGS, list_separator},
    msg,
};

use crate::terms;

/// How deep sentences are looked for in sentences.
const DEPTH_MAX: usize = 6;
/// Parts of `a: b: c` that can be one sentence.
const CHAIN_PARTS_MAX: usize = 4;
/// Phrases that end in a reason, which can have clauses.
const NESTING: [&str; 3] = ["batch-nothing-disposable", "disposal-blocked-by-footage", "item-still-retained"];
/// Phrases that are appended to others.
const ENDINGS: [&str; 2] = ["list-and-more", "the-kept-by-option"];
/// Longer text is shown as it is.
const TEXT_BYTES_MAX: usize = 64 << 10;

/// The message that version 1 words so. Parts that are not in its table stay text.
#[must_use]
pub fn recognise_message(english: &str) -> Message {
    if english.len() > TEXT_BYTES_MAX { Message::text(english) } else { Reader(DEPTH_MAX).parse_or_keep_text(english) }
}

/// The entry among `ids` that version 1 words so.
pub(crate) fn recognise_among_ids(ids: &[&str], english: &str) -> Option<Message> {
    plausible_templates(english)
        .filter(|(id, ..)| ids.contains(id))
        .find_map(|found| Reader(DEPTH_MAX).message_from_match(found))
}

/// With the depth that is left.
#[derive(Clone, Copy)]
struct Reader(usize);

impl Reader {
    fn parse_or_keep_text(self, text: &str) -> Message {
        if text.contains('\n') {
            return self
                .parse_fully_known(text)
                .unwrap_or_else(|| Joint::Line.join(text.split('\n').map(|line| self.parse_or_keep_text(line))));
        }
        self.parse_fully_known(text)
            .or_else(|| self.parse_semicolon_clauses(text))
            .unwrap_or_else(|| time_or_text_message(text))
    }

    /// `a; b`, where at least one is known.
    fn parse_semicolon_clauses(self, text: &str) -> Option<Message> {
        let parts: Vec<_> = text
            .split("; ")
            .map(|part| (part, self.parse_fully_known(part).or_else(|| self.parse_colon_chain(part))))
            .collect();
        // A term alone is no sign of a sentence of ours: people type `legal` and `head` too.
        let is_known = parts
            .iter()
            .flat_map(|(_, known)| known)
            .flat_map(Message::self_and_nested_parts)
            .any(|part| part.id().is_some());
        is_known.then(|| {
            Joint::Semicolon
                .join(parts.into_iter().map(|(part, known)| known.unwrap_or_else(|| time_or_text_message(part))))
        })
    }

    /// `a: b: c`, where at least one is known. A sentence can have a colon of its own.
    fn parse_colon_chain(self, text: &str) -> Option<Message> {
        let parts: Vec<_> = text.split(": ").collect();
        let mut links = Vec::new();
        let mut next = 0;
        let mut is_known = false;
        while next < parts.len() {
            let mut ends = (next + 1..=parts.len().min(next + CHAIN_PARTS_MAX)).rev();
            let found = ends.find_map(|end| Some((end, self.parse_fully_known(&parts[next..end].join(": "))?)));
            is_known |= found.is_some();
            let (end, link) = found.unwrap_or_else(|| (next + 1, time_or_text_message(parts[next])));
            links.push(link);
            next = end;
        }
        is_known.then(|| Joint::Colon.join(links))
    }

    /// A text that is known in all its parts.
    fn parse_fully_known(self, text: &str) -> Option<Message> {
        let list = |between: &Joint| {
            let parts = text.contains(list_separator(*between)).then(|| text.split(list_separator(*between)))?;
            Some(between.join(parts.map(|part| self.parse_term_or_phrase(part)).collect::<Option<Vec<_>>>()?))
        };
        // Known parts with commas between them are a list, and not the value of a sentence that has no comma.
        let has_comma = |(_, wording, _): Match<'_>| wording.around.iter().any(|own| own.contains(", "));
        let is_row = !text.contains([';', ':', '(']) && !plausible_templates(text).next().is_some_and(has_comma);
        let row = is_row.then(|| list(&Joint::Comma)).flatten();
        let joints = [Joint::Semicolon, Joint::Comma, Joint::Or, Joint::And, Joint::Space];
        let inner = Self(self.0.checked_sub(1)?);
        let first_of = |fits: fn(&Match<'_>) -> bool| {
            matching_templates(text).filter(fits).find_map(|found| inner.message_from_match(found))
        };
        // A semicolon can stand within a sentence, between two, or in what a person typed: they are tried in that order.
        let around_clauses =
            || first_of(|(_, wording, _)| !has_words(wording)).or_else(|| first_of(|(id, ..)| NESTING.contains(id)));
        row.or_else(|| self.parse_term_or_phrase(text))
            .or_else(|| text.contains("; ").then(around_clauses).flatten())
            .or_else(|| joints.iter().find_map(list))
            .or_else(|| first_of(|(_, wording, _)| !wording.around[0].is_empty()))
    }

    fn parse_term_or_phrase(self, text: &str) -> Option<Message> {
        let inner = Self(self.0.checked_sub(1)?);
        let os_error = || {
            let code: i32 = text.strip_suffix(')')?.rsplit_once(" (os error ")?.1.parse().ok()?;
            (!text.contains(": ")).then(|| msg!("os-error", code, text))
        };
        let phrase = || plausible_templates(text).find_map(|found| inner.message_from_match(found));
        terms::translate_term(text)
            .map(|_| Message::term(text))
            .or_else(os_error)
            .or_else(|| inner.parse_with_ending(text))
            .or_else(phrase)
    }

    /// A known text that goes on with a fragment, such as ` and 3 more`.
    fn parse_with_ending(self, text: &str) -> Option<Message> {
        ENDINGS.iter().find_map(|id| {
            let wording = WORDINGS.get(id)?;
            let (before, ending) = text.split_at(text.rfind(&wording.around[0])?);
            Some(Joint::Nothing.join([
                self.parse_term_or_phrase(before)?,
                self.message_from_match((id, wording, extract_template_values(wording, ending)?))?,
            ]))
        })
    }

    fn message_from_match(self, (id, wording, values): Match<'_>) -> Option<Message> {
        // Brackets and commas alone are no sign of a sentence of ours.
        let has_words = has_words(wording);
        let subject = values.first().copied().unwrap_or_default();
        let argument = |(name, text): (&&'static str, &str)| {
            let read = match name.chars().next_back() {
                // A state with its holder, or a node with its state.
                _ if id == "with-remark" && *name == "subject" && terms::translate_term(text).is_some() => {
                    Message::term(text)
                }
                Some('*') if id == "with-remark" && terms::translate_term(subject).is_some() => Message::text(text),
                Some('*') if has_words || text.is_empty() => self.parse_or_keep_text(text),
                Some('*') => self.parse_fully_known(text)?,
                Some('?') if *name == "field?" => Message::term(text.strip_prefix('"')?.strip_suffix('"')?),
                Some('?') => Message::text(text.strip_prefix('"')?.strip_suffix('"')?),
                _ if !has_words && text.contains(' ') => return None,
                _ => time_or_text_message(text),
            };
            Some((name.trim_end_matches(['*', '?']).into(), read))
        };
        let is_ours = has_words || wording.arguments.iter().any(|name| name.ends_with('*'));
        let arguments = wording.arguments.iter().zip(values).map(argument);
        is_ours.then(|| Some(Message::phrase(id, arguments.collect::<Option<_>>()?)))?
    }
}

/// An id, its wording, and the text at each of its arguments.
type Match<'a> = (&'static str, &'static SentenceTemplate, Vec<&'a str>);

/// The wordings that fit, those with the most text of their own first.
fn matching_templates(text: &str) -> impl Iterator<Item = Match<'_>> {
    let own_bytes = |wording: &SentenceTemplate| wording.around.iter().map(String::len).sum::<usize>();
    let all = WORDINGS.iter().filter(|(_, wording)| own_bytes(wording) > 0);
    let mut found: Vec<_> =
        all.filter_map(|(id, wording)| Some((*id, wording, extract_template_values(wording, text)?))).collect();
    found.sort_by_key(|(_, wording, values)| (std::cmp::Reverse(own_bytes(wording)), values.len()));
    found.into_iter().filter(|(.., values)| !values.iter().any(|value| value.contains('\n')))
}

/// Those of them that take no other sentence for a value, nor a place that stands before its mistake.
fn plausible_templates(text: &str) -> impl Iterator<Item = Match<'_>> {
    matching_templates(text).filter(|(_, wording, values)| {
        let mut early = values.iter().take(values.len().saturating_sub(1).max(1));
        let begins_with_place = wording.around[0].is_empty() && early.any(|value| value.contains(": "));
        !begins_with_place && !values.iter().any(|value| value.contains("; "))
    })
}

fn has_words(wording: &SentenceTemplate) -> bool {
    wording.around.iter().any(|own| own.contains(|letter: char| letter.is_ascii_alphabetic()))
}

fn extract_template_values<'a>(wording: &SentenceTemplate, text: &'a str) -> Option<Vec<&'a str>> {
    let (first, others) = wording.around.split_first()?;
    let rest = text.strip_prefix(first.as_str())?;
    let Some((last, middle)) = others.split_last() else { return rest.is_empty().then(Vec::new) };
    let mut rest = rest.strip_suffix(last.as_str())?;
    let mut values = Vec::new();
    for between in middle {
        // Of two values with nothing between them, the first takes all.
        let (value, after) = match between.as_str() {
            "" => (rest, ""),
            // An article before the bracket can have brackets of its own.
            " (" if !has_words(wording) => rest.rsplit_once(" (")?,
            between => rest.split_once(between)?,
        };
        values.push(value);
        rest = after;
    }
    values.push(rest);
    Some(values)
}

fn time_or_text_message(text: &str) -> Message {
    let time = text.parse().ok().filter(|time: &UnixMillis| time.to_string() == text);
    time.map_or_else(|| Message::text(text), Message::Time)
}
