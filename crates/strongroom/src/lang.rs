//! The command line in two languages: its help, its mistakes of usage, and the Chinese words that may be typed for codes.
//! The parts that the console uses too are in [`strongroom_i18n`].

mod groups;
mod help;
mod typed;
mod usage;

#[cfg(test)]
mod sources;
#[cfg(test)]
mod tests;

use strongroom_i18n::chinese;

pub(crate) use help::with_localized_help;
pub(crate) use typed::replace_chinese_word_with_code;
pub(crate) use usage::render_error_in_chinese as usage_told;

macro_rules! embedded {
    ($($name:literal),*) => { &[$(($name, include_str!(concat!("../../../locales/", $name)))),*] };
}

/// The files of `locales/`, by name.
pub(crate) const CATALOGUES: &[(&str, &str)] = embedded!["en.ftl", "zh.ftl", "console/en.ftl", "console/zh.ftl"];
