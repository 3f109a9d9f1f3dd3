//! TOML that was pasted from a web page or a word processor, or typed with a Chinese keyboard.
//!
//! Only what stands outside values and comments is looked at, so no value changes. The lexer of the `toml` crate cannot help: it
//! takes a quotation mark behind an odd space for a part of a word.

use strongroom_types::{Message, msg};

/// Signs that look like those of TOML, each with the one that is meant.
const LOOK_ALIKES: [(&str, char); 7] =
    [("“”„＂", '"'), ("‘’＇", '\''), ("＝", '='), ("，", ','), ("［【", '['), ("］】", ']'), ("＃", '#')];
/// What begins a value or a comment, and what ends it. Longer signs come first.
const ENCLOSURES: [(&str, &str); 5] = [("\"\"\"", "\"\"\""), ("'''", "'''"), ("\"", "\""), ("'", "'"), ("#", "\n")];

/// The text with plain spaces. A look-alike sign is refused, because nobody can tell where a value in curly quotes ends.
pub(super) fn normalise_toml(text: &str) -> Result<String, Message> {
    // No odd space and no look-alike is ASCII, and every command reads such a file.
    if text.is_ascii() {
        return Ok(text.to_owned());
    }
    let mut plain = String::with_capacity(text.len());
    let mut rest = text;
    while let Some(next) = rest.chars().next() {
        let line = || plain.matches('\n').count() + 1;
        if let Some((open, close)) = ENCLOSURES.into_iter().find(|(open, _)| rest.starts_with(open)) {
            let (whole, after) = rest.split_at(open.len() + length_through_closer(close, &rest[open.len()..]));
            // A value that a curly quote was meant to close.
            if open.len() == 1 && open == close && !whole.ends_with(close) {
                whole.chars().rev().find_map(|sign| look_alike_sign_message(sign, line)).map_or(Ok(()), Err)?;
            }
            plain.push_str(whole);
            rest = after;
        } else {
            look_alike_sign_message(next, line).map_or(Ok(()), Err)?;
            let is_odd_space = !next.is_ascii() && (next.is_whitespace() || next == '\u{200b}');
            plain.push(if is_odd_space { ' ' } else { next });
            rest = &rest[next.len_utf8()..];
        }
    }
    Ok(plain)
}

/// The bytes up to and with `close`. What belongs in one line ends with that line.
fn length_through_closer(close: &str, text: &str) -> usize {
    let mut signs = text.char_indices();
    while let Some((at, sign)) = signs.next() {
        if text[at..].starts_with(close) {
            // A value of several lines may end in quotation marks of its own.
            return at + if close.len() == 1 { 1 } else { text[at..].chars().take_while(|it| *it == sign).count() };
        } else if sign == '\n' && close.len() == 1 {
            return at;
        } else if sign == '\\' && close.starts_with('"') {
            signs.next();
        }
    }
    text.len()
}

fn look_alike_sign_message(sign: char, line: impl Fn() -> usize) -> Option<Message> {
    let (_, meant) = LOOK_ALIKES.into_iter().find(|(signs, _)| signs.contains(sign))?;
    Some(msg!("toml-sign-looks-alike", line = line(), sign = sign.to_string(), meant = meant.to_string()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn odd_spaces_become_plain_and_values_and_comments_stay() {
        let values = "b = \"“甲”\u{3000}\\\"，\" # ‘乙’\u{a0}\nc = '''\n＝''''\nd = 'C:\\'\n";
        let pasted = format!("\u{3000}a\u{a0}=\u{a0}\"x\"\u{a0}\n{values}");
        assert_eq!(normalise_toml(&pasted).expect("reads"), format!(" a = \"x\" \n{values}"));
    }

    #[test]
    fn a_sign_that_only_looks_right_is_named_with_its_line() {
        for (line, sign) in [("a = “x”", '“'), ("a = \"x”", '”'), ("a ＝ 1", '＝'), ("a = [1，2]", '，')]
        {
            let why = normalise_toml(&format!("# “\n{line}\n")).expect_err(line).render_english();
            assert!(why.contains(&format!("line 2 has {sign}")), "{why}");
        }
    }
}
