//! Details: ids, record numbers and rule ids. Auditors and operators need them, and clerks do not, so a page has them and shows
//! them only when the bar's switch is on.

use maud::{Html, ToHtml, html};

use strongroom_types::Rule;

use crate::markup;
use crate::page_request::PageRequest;
use crate::session::Regulation;
use crate::words::t;

/// How a sentence cites a record in passing: what stands before the number, and what closes the citation.
const CITATIONS: [(&str, &str); 6] = [
    ("（存证条目 ", "）"),
    ("，存证条目 ", ""),
    ("，见存证条目 ", ""),
    (" (record ", ")"),
    (", record ", ""),
    (", see record ", ""),
];

/// Something that only shows with the details.
pub(crate) fn detail_only_html(inside: impl ToHtml) -> Html {
    html! { span.detail { (inside) } }
}

/// A text in which every id, digest and passing citation of a record is a detail. A fold shows other details, but not these.
pub(crate) fn mark_ids_as_details(text: &str) -> Html {
    let mut pieces = Vec::new();
    let mut rest = text;
    while let Some((start, end)) = first_record_citation_range(rest) {
        pieces.push(html! { (mark_hex_ids_as_details(&rest[..start])) span.detail.id { (rest[start..end]) } });
        rest = &rest[end..];
    }
    html! { @for piece in &pieces { (piece) } (mark_hex_ids_as_details(rest)) }
}

/// Where it begins and ends. A record that the sentence goes on to speak of is not cited in passing.
fn first_record_citation_range(text: &str) -> Option<(usize, usize)> {
    text.char_indices().find_map(|(start, _)| {
        CITATIONS.iter().find_map(|(opening, closing)| {
            let number = text[start..].strip_prefix(opening)?.trim_start_matches('#');
            let after = number.trim_start_matches(|letter: char| letter.is_ascii_digit());
            let rest = after.strip_prefix(closing)?;
            let is_whole = after.len() < number.len() && !after.starts_with(' ');
            is_whole.then_some((start, text.len() - rest.len()))
        })
    })
}

fn mark_hex_ids_as_details(text: &str) -> Html {
    html! { @for piece in text.split_inclusive(|letter: char| !letter.is_ascii_alphanumeric()) {
        @let word = piece.trim_end_matches(|letter: char| !letter.is_ascii_alphanumeric());
        @if is_hex_id(word) { span.detail.id { (word) } (piece[word.len()..]) } @else { (piece) }
    } }
}

/// Whether a text has an id or a digest in it.
pub(crate) fn contains_hex_id(text: &str) -> bool {
    text.split(|letter: char| !letter.is_ascii_alphanumeric()).any(is_hex_id)
}

/// The regulation and the article that a rule's id names, with the id as a detail.
pub(crate) fn regulation_and_article_html(v: &PageRequest, rule: &str) -> Html {
    html! {
        @if let Some(regulation) = regulation_of_rule(v, rule) { (t!(v, "ui-regulation-title", title = regulation.title.as_str())) }
        (article_html(v, rule))
    }
}

/// The article alone, for a column of a table.
pub(crate) fn article_html(v: &PageRequest, rule: &str) -> Html {
    let is_part = regulation_of_rule(v, rule).is_some_and(|regulation| !regulation.has_articles);
    html! {
        @if let Some(number) = article_number(rule) {
            @if is_part { (t!(v, "ui-part-of-regulation", number)) } @else { (t!(v, "ui-article", number)) }
        }
        @else if Rule::from_id(rule).is_some() { (v.translate("ui-general-rule")) }
        @if !rule.is_empty() { (detail_only_html(format!(" {rule}"))) }
    }
}

/// Whether this is one detail and nothing else. Its head or name is then a detail too.
pub(super) fn is_only_detail_markup(piece: &Html) -> bool {
    let markup = markup::text_of(piece);
    let Some(inside) = markup.strip_prefix(r#"<span class="detail">"#) else { return false };
    let mut open = 1;
    let mut pieces = inside.split_inclusive("</span>");
    let is_closed = pieces.any(|piece| {
        open = open + piece.matches("<span").count() - 1;
        open == 0
    });
    is_closed && pieces.next().is_none()
}

fn regulation_of_rule<'a>(v: &'a PageRequest, rule: &str) -> Option<&'a Regulation> {
    v.me.regulation.as_deref().filter(|regulation| regulation.has_rule(rule))
}

/// An id has 32 digits and a digest 64. No number that people use is so long.
fn is_hex_id(word: &str) -> bool {
    word.len() >= 32 && word.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// 5 for `R-003-5e`.
fn article_number(rule: &str) -> Option<u32> {
    let (_, article) = rule.strip_prefix("R-")?.split_once('-')?;
    article.trim_end_matches(|letter: char| letter.is_ascii_lowercase()).parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_beside_a_detail_are_no_detail() {
        let id = detail_only_html(html! { span.mono { "4f" } });
        let all = [html! { (id) }, html! { (id) "甲" }, html! { (id) "甲" (id) }, html! { "甲" (id) }, html! {}];
        assert_eq!(all.map(|markup| is_only_detail_markup(&markup)), [true, false, false, false, false]);
    }

    #[test]
    fn an_id_in_a_sentence_is_a_detail_and_a_persons_number_is_not() {
        let id = "0f".repeat(16);
        assert_eq!(
            mark_ids_as_details(&format!("资料 {id}，<证号> 350203199001011234")).into_string(),
            format!(r#"资料 <span class="detail id">{id}</span>，&lt;证号&gt; 350203199001011234"#)
        );
    }

    #[test]
    fn a_record_is_a_detail_where_the_sentence_can_do_without_it() {
        let shown = |text| {
            mark_ids_as_details(text).into_string().replace(r#"<span class="detail id">"#, "[").replace("</span>", "]")
        };
        assert_eq!(
            shown("H 有效（存证条目 #4）；已延长（无期限，存证条目 #53）"),
            "H 有效[（存证条目 #4）]；已延长（无期限[，存证条目 #53]）"
        );
        assert_eq!(shown("已限制处理，见存证条目 #66"), "已限制处理[，见存证条目 #66]");
        assert_eq!(shown("H stands over it (record #4)"), "H stands over it[ (record #4)]");
        assert_eq!(shown("不行，存证条目 #7 的轮换尚未结束"), "不行，存证条目 #7 的轮换尚未结束");
    }

    #[test]
    fn only_a_numbered_article_has_a_number() {
        let numbers = ["R-003-5e", "R-000-21", "R-003-A1", "R-004-RET", "G6"].map(article_number);
        assert_eq!(numbers, [Some(5), Some(21), None, None, None]);
    }
}
