//! The text of the console's pages: its own words from `locales/console/`, and messages as a browser shows them.

use std::collections::HashMap;
use std::sync::LazyLock;

use strongroom_types::Message;
use strongroom_types::message::{Catalogue, Language, source};

use crate::{Lang, cell};

static OWN: LazyLock<[Own; 2]> = LazyLock::new(|| ["en", "zh"].map(Own::load));

/// The console's catalogue of one language.
struct Own {
    catalogue: Catalogue,
    /// Each entry as text, so that pages can borrow also those that Fluent has to put together.
    texts: HashMap<String, String>,
}

/// One of the console's own entries without arguments. An unknown id is shown as it is.
pub fn text(lang: Lang, id: &'static str) -> &'static str {
    of(&OWN, lang).texts.get(id).map_or(id, String::as_str)
}

/// One of the console's own entries with its arguments.
pub fn sentence(lang: Lang, message: &Message) -> String {
    of(&OWN, lang).render(message)
}

/// The step that an inbox entry of this kind asks for.
pub fn inbox_step(lang: Lang, kind: &str) -> String {
    match lang {
        Lang::En => of(&OWN, lang).catalogue.word("inbox-steps", Some(kind)).unwrap_or_default().to_owned(),
        Lang::Zh => cell::code("inbox_task", kind).render(lang),
    }
}

impl Own {
    fn load(language: &str) -> Self {
        let source = source(&format!("console/{language}.ftl"));
        let catalogue = Catalogue::new(language, &[&source]);
        let ids = source.lines().filter_map(|line| Some(line.split_once(" = ")?.0));
        let texts = ids.filter_map(|id| Some((id.to_owned(), catalogue.text(id, None)?.into_owned()))).collect();
        Self { catalogue, texts }
    }
}

impl Language for Own {
    fn catalogue(&self) -> &Catalogue {
        &self.catalogue
    }
}

fn of<T>([english, chinese]: &[T; 2], lang: Lang) -> &T {
    match lang {
        Lang::En => english,
        Lang::Zh => chinese,
    }
}
