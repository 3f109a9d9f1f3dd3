//! English texts with their Chinese. The English is the template as the code has it, a value stands where `{}` is; so a text
//! that is put together at run time, here or on a node, is still found.
//!
//! A table is a text: one `English => 中文` a line, `#` begins a comment, `\n` is a new line. In the Chinese, `{}` is the next
//! value as it is and `{2}` the second; `{*}` and `{2*}` are said in Chinese too, where this is known how.

use std::cmp::Reverse;

/// A table of texts.
pub(super) struct Phrases(Vec<Phrase>);

struct Phrase {
    /// What stands around the values.
    english: Vec<String>,
    chinese: String,
}

impl Phrases {
    /// The table that `text` writes.
    pub(super) fn read<'a>(lines: impl IntoIterator<Item = &'a str>) -> Self {
        let written = lines.into_iter().filter(|line| !line.is_empty() && !line.starts_with('#'));
        Self(
            written
                .map(|line| {
                    let (english, chinese) = line.split_once(" => ").expect("a line of a table is English => Chinese");
                    let english = unescaped(english).split("{}").map(str::to_owned).collect();
                    Phrase { english, chinese: unescaped(chinese) }
                })
                .collect(),
        )
    }

    /// `text` in Chinese, if it is in the table; `again` says values that are to be said too. Where several fit, the one with
    /// the most words of its own is meant.
    pub(super) fn say(
        &self,
        text: &str,
        again: impl Fn(&str) -> String,
        plain: impl Fn(&str) -> String,
    ) -> Option<String> {
        let (phrase, values) = self.meant(text)?;
        let (mut said, mut rest, mut next) = (String::new(), phrase.chinese.as_str(), 0);
        // Words that were said join what stands around them; other values keep their spaces.
        let mut joins = false;
        while let Some((before, (place, after))) =
            rest.split_once('{').and_then(|(before, rest)| Some((before, rest.split_once('}')?)))
        {
            append(&mut said, before, joins);
            let number = place.trim_end_matches('*');
            let index = number.parse::<usize>().map_or(next, |number| number - 1);
            next = index + 1;
            let value = values.get(index).copied().unwrap_or_default();
            joins = place.ends_with('*');
            append(&mut said, &if joins { again(value) } else { plain(value) }, joins);
            rest = after;
        }
        append(&mut said, rest, joins);
        Some(said)
    }

    /// The line that `text` is from, with its values.
    fn meant<'a>(&self, text: &'a str) -> Option<(&Phrase, Vec<&'a str>)> {
        let fitting = self.0.iter().filter_map(|phrase| Some((phrase, phrase.values(text)?)));
        // Rows, texts of several lines, and places with their mistakes are translated part by part.
        let is_whole = |(phrase, values): &(&Phrase, Vec<&str>)| {
            let before_last = values.len().saturating_sub(1);
            let begins_with_place = phrase.english.first().is_some_and(String::is_empty)
                && values.iter().take(before_last.max(1)).any(|value| value.contains(": "));
            !begins_with_place && !values.iter().any(|value| value.contains("; ") || value.contains('\n'))
        };
        let whole = fitting.filter(is_whole);
        whole.max_by_key(|(phrase, values)| (phrase.own_bytes(), Reverse(values.len())))
    }

    /// The Chinese of a text without values.
    pub(super) fn word(&self, text: &str) -> Option<&str> {
        let is_it = |phrase: &&Phrase| matches!(phrase.english.as_slice(), [all] if all == text);
        self.0.iter().find(is_it).map(|phrase| phrase.chinese.as_str())
    }

    /// The English of every line.
    pub(super) fn english(&self) -> impl Iterator<Item = String> {
        self.0.iter().map(|phrase| phrase.english.join("{}"))
    }
}

impl Phrase {
    fn own_bytes(&self) -> usize {
        self.english.iter().map(String::len).sum()
    }

    /// The values of `text`, if it was made from this template.
    fn values<'a>(&self, text: &'a str) -> Option<Vec<&'a str>> {
        let (first, others) = self.english.split_first()?;
        let mut rest = text.strip_prefix(first.as_str())?;
        let Some((last, middle)) = others.split_last() else { return rest.is_empty().then(Vec::new) };
        let mut values = Vec::with_capacity(others.len());
        for part in middle {
            // Of two values without anything between them the first is the longer one.
            if part.is_empty() {
                let value = rest.strip_suffix(last.as_str())?;
                values.push(value);
                rest = &rest[value.len()..];
                continue;
            }
            let (value, after) = rest.split_once(part.as_str())?;
            values.push(value);
            rest = after;
        }
        values.push(rest.strip_suffix(last.as_str())?);
        Some(values)
    }
}

/// Puts `next` behind `said`; where they join, without a single space between Chinese words.
fn append(said: &mut String, next: &str, joins: bool) {
    let is_chinese = |letter: Option<char>| letter.is_some_and(|letter| letter >= '\u{2e80}');
    let after = next.strip_prefix(' ').unwrap_or(next);
    let before = said.strip_suffix(' ').unwrap_or(said);
    let spaces = said.len() - before.len() + next.len() - after.len();
    if joins && spaces == 1 && is_chinese(before.chars().next_back()) && is_chinese(after.chars().next()) {
        said.truncate(before.len());
        said.push_str(after);
    } else {
        said.push_str(next);
    }
}

fn unescaped(text: &str) -> String {
    text.replace("\\n", "\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn say(table: &str, text: &str) -> Option<String> {
        let again = |value: &str| format!("<{value}>");
        Phrases::read(table.lines()).say(text, again, str::to_owned)
    }

    #[test]
    fn a_text_is_found_by_its_template_and_the_closest_one_counts() {
        let table =
            "# people\nitem {} is {} => 资料{}{*}\n{} is {} => {2}：{1}\n\nno item => 无\nsay {}: {} => 说明{2*}与{}";
        for (text, expected) in [
            ("item a is sealed", Some("资料a<sealed>")),
            ("b is c", Some("c：b")),
            ("no item", Some("无")),
            ("no items", None),
            ("say x: y", Some("说明<y>与")),
            ("", None),
        ] {
            assert_eq!(say(table, text).as_deref(), expected, "{text}");
        }
    }
}
