//! The console's own words. They are in `locales/console/`, and `crates/i18n/tests/catalogues.rs` checks their ids.

/// `msg!` in the reader's language: `t!(v, "ui-record-number", record = seq)`.
macro_rules! t {
    ($visit:expr, $($message:tt)*) => {
        strongroom_i18n::pages::render_console_message($visit.lang, &strongroom_types::msg!($($message)*))
    };
}
pub(crate) use t;

/// Stands for the visit in `t!`, where the words are not for the person at the screen.
pub(crate) struct Reader {
    pub(crate) lang: strongroom_i18n::Lang,
}

/// Registers are kept in Chinese, whichever language the console shows.
pub(crate) const REGISTER: Reader = Reader { lang: strongroom_i18n::Lang::Zh };

/// Words with a capital first letter, to begin a line.
pub(crate) fn capitalise(words: &str) -> String {
    let mut letters = words.chars();
    letters.next().map(|first| first.to_ascii_uppercase()).into_iter().chain(letters).collect()
}
