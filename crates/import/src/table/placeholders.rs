//! The words that fill a cell and stand for nothing, or for no case.

use strongroom_types::text;

/// What people, databases and programs write for nothing, folded.
const NOTHING: &str = "无|暂无|/|-|--|---|待定|不予立案|未关联|未立案|null|(null)|<null>|\\n|n/a|none|nan|nat|undefined|\
    0000-00-00|0000-00-0000:00:00";
/// And for no case.
const NO_CASE: &str = "-1|(1)|1-|-1.0|0.0|未绑定|未绑定案件|未关联案件|无案件|无案号|待立案|不立案|否|空|false|na";

pub(crate) fn means_nothing(said: &str) -> bool {
    is_among_words(NOTHING, said)
}

pub(crate) fn means_no_case(said: &str) -> bool {
    means_nothing(said) || is_among_words(NO_CASE, said) || said.bytes().all(|byte| b"0-".contains(&byte))
}

fn is_among_words(words: &str, said: &str) -> bool {
    let said = text::fold_lookalikes(said);
    words.split('|').any(|word| word == said)
}
