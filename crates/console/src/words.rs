//! The console's own words. They stand where they are used, Chinese and English side by side, so a missing one does not compile.

/// `format!` in both languages: `t!(v, "{count} 件", "{count} items")`.
macro_rules! t {
    ($visit:expr, $zh:literal, $en:literal $(, $value:expr)* $(,)?) => {
        match $visit.lang {
            strongroom_i18n::Lang::Zh => format!($zh $(, $value)*),
            strongroom_i18n::Lang::En => format!($en $(, $value)*),
        }
    };
}
pub(crate) use t;

/// Words with a capital first letter, to begin a line.
pub(crate) fn capital(words: &str) -> String {
    let mut letters = words.chars();
    letters.next().map(|first| first.to_ascii_uppercase()).into_iter().chain(letters).collect()
}
