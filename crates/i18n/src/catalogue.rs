//! The Chinese catalogue, which is read once, when it is first needed.

use std::sync::LazyLock;

use strongroom_types::message::{Catalogue, read_locale_file};

/// `locales/zh.ftl`.
pub static CHINESE: LazyLock<Catalogue> = LazyLock::new(|| Catalogue::new("zh", &[&read_locale_file("zh.ftl")]));
