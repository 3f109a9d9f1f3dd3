//! The text of one cue of WebVTT or SRT: who says what, without the markup.

/// Tags that only style or time the words. Anything else in angle brackets is what somebody wrote.
const STYLES: [&str; 8] = ["b", "c", "font", "i", "lang", "ruby", "s", "u"];
const ENTITIES: [(&str, &str); 8] =
    [("amp", "&"), ("lt", "<"), ("gt", ">"), ("quot", "\""), ("apos", "'"), ("nbsp", " "), ("lrm", ""), ("rlm", "")];
/// No tag or entity is longer, so that a text full of `<` is not searched to its end each time.
const MARKUP_BYTES_MAX: usize = 256;

/// Each speaker in turn, with their words. Words outside any voice have none.
pub(super) fn split_by_speaker(text: &str) -> Vec<(String, String)> {
    let mut turns = vec![(String::new(), String::new())];
    let mut rest = text;
    while let Some(next) = rest.chars().next() {
        let words = &mut turns.last_mut().expect("it begins with one").1;
        let enclosed = |end: u8| Some(&rest[1..rest.bytes().take(MARKUP_BYTES_MAX).position(|byte| byte == end)?]);
        let tag = match next {
            '<' => enclosed(b'>'),
            // SRT places a cue with `{\an8}`.
            '{' if rest.starts_with("{\\") => enclosed(b'}'),
            _ => None,
        };
        let (name, note) = tag.map_or(("", ""), |tag| tag.split_once(char::is_whitespace).unwrap_or((tag, "")));
        let is_time = name.contains(':') && name.bytes().all(|byte| b"0123456789:.".contains(&byte));
        match name.split('.').next().unwrap_or_default().to_ascii_lowercase().as_str() {
            "v" => turns.push((note.to_owned(), String::new())),
            "/v" => turns.push(Default::default()),
            "rt" => words.push('（'),
            "/rt" => words.push('）'),
            name if is_time || name.starts_with('\\') || STYLES.contains(&name.trim_start_matches('/')) => {}
            _ => {
                words.push(next);
                rest = &rest[next.len_utf8()..];
                continue;
            }
        }
        rest = &rest[tag.unwrap_or_default().len() + 2..];
    }
    let is_silent = turns.iter().all(|(_, words)| words.trim().is_empty());
    // A cue without words still says that somebody spoke then.
    let first_named = turns.iter().position(|(speaker, _)| !speaker.is_empty()).unwrap_or(0);
    let said = turns.into_iter().enumerate();
    let said =
        said.filter(|(index, (_, words))| if is_silent { *index == first_named } else { !words.trim().is_empty() });
    said.map(|(_, (speaker, words))| (unescape(&speaker), unescape(&words))).collect()
}

fn unescape(text: &str) -> String {
    let mut parts = text.trim().split('&');
    let mut plain = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        match part.split_once(';').and_then(|(name, rest)| Some((decode_entity(name)?, rest))) {
            Some((letter, rest)) => plain.extend([letter.as_str(), rest]),
            None => plain.extend(["&", part]),
        }
    }
    plain
}

fn decode_entity(name: &str) -> Option<String> {
    let Some(number) = name.strip_prefix('#') else {
        return ENTITIES.iter().find(|(known, _)| *known == name).map(|(_, text)| (*text).to_owned());
    };
    let code = match number.strip_prefix(['x', 'X']) {
        Some(digits) => u32::from_str_radix(digits, 16),
        None => number.parse(),
    };
    // A line break would begin another line of the transcript.
    char::from_u32(code.ok()?).map(|letter| if letter.is_control() { ' ' } else { letter }.into())
}

#[cfg(test)]
mod tests {
    #[test]
    fn each_voice_keeps_its_own_words_and_no_markup_is_left() {
        for (cue, expected) in [
            ("<v 执法人员>摊位是你的吗</v> <v 当事人>不是我的</v>", "执法人员:摊位是你的吗|当事人:不是我的"),
            ("<v 甲>一<v.loud.fast 乙 丙>二</v>三", "甲:一|乙 丙:二|:三"),
            ("<u>请</u>出示<00:00:02.000><c.red>证件</c>", ":请出示证件"),
            ("{\\an8}<FONT color=\"#fff\"><I>喂</I></FONT>", ":喂"),
            ("<ruby>鑫<rt>xīn</rt></ruby>", ":鑫（xīn）"),
            ("罚款<50元，不是>50元 <听不清> {笑} <", ":罚款<50元，不是>50元 <听不清> {笑} <"),
            ("&amp;lt; &#20320;&#x597d;&nbsp;A&B; &lt;v 乙&gt;", ":&lt; 你好 A&B; <v 乙>"),
            ("<v 甲>", "甲:"),
            ("", ":"),
        ] {
            let turns: Vec<_> =
                super::split_by_speaker(cue).iter().map(|(who, words)| format!("{who}:{words}")).collect();
            assert_eq!(turns.join("|"), expected);
        }
    }
}
