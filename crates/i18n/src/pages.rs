//! The text of the console's pages: its own words from `locales/console/`, and messages as a browser shows them.

use std::collections::HashMap;
use std::sync::LazyLock;

use strongroom_types::message::{Catalogue, Language, read_locale_file};
use strongroom_types::{Joint, Message, UnixMillis};

use crate::{Lang, cell, chinese, version_1};

static OWN: LazyLock<[Own; 2]> = LazyLock::new(|| ["en", "zh"].map(Own::load));

/// `en.ftl` and `zh.ftl` without the parts that only a terminal shows.
static SHARED: LazyLock<[Catalogue; 2]> = LazyLock::new(|| {
    ["en", "zh"].map(|language| Catalogue::for_web_console(language, &[&read_locale_file(&format!("{language}.ftl"))]))
});

/// The beginnings of a command and of an option in a sentence.
const COMMANDS: [&str; 2] = ["`strongroom ", "`--"];

/// The console's catalogue of one language.
struct Own {
    catalogue: Catalogue,
    /// Each entry as text, so that pages can borrow also those that Fluent has to put together.
    texts: HashMap<String, String>,
}

/// One of the console's own entries without arguments. An unknown id is shown as it is.
pub fn console_text(lang: Lang, id: &'static str) -> &'static str {
    pick_for_language(&OWN, lang).texts.get(id).map_or(id, String::as_str)
}

/// One of the console's own entries with its arguments.
pub fn render_console_message(lang: Lang, message: &Message) -> String {
    pick_for_language(&OWN, lang).render(message)
}

/// The head of a typed column or field: the entry `SCREEN-NAME`, or else `ui-NAME`.
pub fn column_head(lang: Lang, screen: &str, name: &'static str) -> &'static str {
    let entry = |group: &str| pick_for_language(&OWN, lang).texts.get(&format!("{group}-{}", name.replace('_', "-")));
    entry(screen).or_else(|| entry("ui")).map_or(name, String::as_str)
}

/// The step that an inbox entry of this kind asks for.
pub fn inbox_step_text(lang: Lang, kind: &str) -> String {
    match lang {
        Lang::En => pick_for_language(&OWN, lang)
            .catalogue
            .text_if_single_line("inbox-steps", Some(kind))
            .unwrap_or_default()
            .to_owned(),
        Lang::Zh => cell::code("inbox_task", kind).render(lang),
    }
}

/// A message without the parts that only a terminal shows, such as commands to type.
pub fn render_for_browser(lang: Lang, message: &Message) -> String {
    render_with_catalogue(pick_for_language(&SHARED, lang), lang, message)
}

/// A message of a record. Nothing is left out of it, but its times are those of a page.
pub fn render_unabridged(lang: Lang, message: &Message) -> String {
    render_with_catalogue(lang.catalogue(), lang, message)
}

/// A text without types, such as a library's error or a stored fact, with its instants as `2026-12-15 09:05:00`.
pub fn shorten_instants(text: &str) -> String {
    let short = |piece: &str| {
        let (before, instant) =
            piece.split_at_checked(piece.len().checked_sub("2026-12-15T09:05:00.000+08:00".len())?)?;
        let time = UnixMillis::from_rfc_3339(instant)?.to_string();
        Some(format!("{before}{}", time.split_once('.')?.0.replace('T', " ")))
    };
    text.split_inclusive("+08:00").map(|piece| short(piece).unwrap_or_else(|| piece.to_owned())).collect()
}

fn render_with_catalogue(catalogue: &Catalogue, lang: Lang, message: &Message) -> String {
    let render = |message: &Message| match lang {
        Lang::En => English(catalogue).render(message),
        Lang::Zh => chinese::render_with_catalogue(catalogue, message),
    };
    // An old sentence loses its commands by way of its entry. Other English keeps its own wording.
    let recognised = message.clone().map_nested_parts(&|part| match part {
        Message::Prose(english) if lang == Lang::Zh || COMMANDS.iter().any(|opening| english.contains(opening)) => {
            Joint::Nothing.join([version_1::recognise_message(&english)])
        }
        other => other,
    });
    let is_shown = |part: &Message| part.is_empty() || !render(part).is_empty();
    render(&recognised.map_nested_parts(&|part| match part {
        Message::Text(text) => Message::text(shorten_instants(&text)),
        // A part that only a terminal shows takes its joint with it.
        Message::List(joint, parts) => Message::List(joint, parts.into_iter().filter(is_shown).collect()),
        other => other,
    }))
}

/// English with the times of a page. Chinese writes them alike everywhere.
struct English<'a>(&'a Catalogue);

impl Language for English<'_> {
    fn catalogue(&self) -> &Catalogue {
        self.0
    }

    fn time(&self, time: UnixMillis) -> String {
        shorten_instants(&time.to_string())
    }

    fn prose(&self, english: &str) -> String {
        shorten_instants(english)
    }
}

impl Own {
    fn load(language: &str) -> Self {
        let source = read_locale_file(&format!("console/{language}.ftl"));
        let catalogue = Catalogue::new(language, &[&source]);
        let ids = source.lines().filter_map(|line| Some(line.split_once(" = ")?.0));
        let texts = ids.filter_map(|id| Some((id.to_owned(), catalogue.entry_text(id, None)?.into_owned()))).collect();
        Self { catalogue, texts }
    }
}

impl Language for Own {
    fn catalogue(&self) -> &Catalogue {
        &self.catalogue
    }
}

fn pick_for_language<T>([english, chinese]: &[T; 2], lang: Lang) -> &T {
    match lang {
        Lang::En => english,
        Lang::Zh => chinese,
    }
}

#[cfg(test)]
mod tests {
    use strongroom_types::msg;

    use super::*;

    #[test]
    fn an_english_count_of_one_is_singular() {
        for (id, one, two) in [
            ("import-enter-count-rows", "Enter 1 row", "Enter 2 rows"),
            ("import-sign-for-count-people", "Sign for 1 person", "Sign for 2 people"),
            ("search-count-items", "1 item", "2 items"),
        ] {
            let of = |count| Message::phrase(id, vec![("count".into(), Message::Number(count))]);
            assert_eq!([1, 2].map(|count| render_console_message(Lang::En, &of(count))), [one, two]);
        }
    }

    #[test]
    fn instants_in_a_sentence_are_short() {
        assert_eq!(
            shorten_instants("自 2026-12-25T15:11:54.317+08:00 起，+08:00"),
            "自 2026-12-25 15:11:54 起，+08:00"
        );
        let time = Message::Time("2026-12-25T15:11:54.317+08:00".parse().expect("a time"));
        assert_eq!(render_for_browser(Lang::En, &time), "2026-12-25 15:11:54");
    }

    #[test]
    fn no_remedy_names_a_command_or_an_option() {
        for (lang, file) in [(Lang::En, "en.ftl"), (Lang::Zh, "zh.ftl")] {
            let source = read_locale_file(file);
            for (id, _) in
                source.lines().filter(|line| line.starts_with("hint-")).filter_map(|line| line.split_once(" ="))
            {
                let text = pick_for_language(&SHARED, lang).entry_text(id, None).expect("a sentence");
                assert!(!COMMANDS.iter().any(|opening| text.contains(opening)), "{file}: {id} = {text}");
            }
        }
    }

    #[test]
    fn a_part_for_terminals_leaves_no_joint_and_typed_text_has_no_marks() {
        let command = msg!("hint-bare-command", command = "strongroom status");
        let typed = "<cli>a</cli>, `--b`";
        let list = Joint::Semicolon.join([command.clone(), Message::text(typed), command.clone()]);
        for lang in [Lang::En, Lang::Zh] {
            assert_eq!(render_for_browser(lang, &list), typed);
            assert_eq!([render_unabridged(lang, &command), lang.render(&command)], ["`strongroom status`"; 2]);
        }
    }

    #[test]
    fn only_a_terminal_names_the_profile() {
        let message = msg!("profile-inspectors-unspecified", profile = "p");
        assert_eq!(render_for_browser(Lang::En, &message), "the profile does not say who inspects");
        assert_eq!(render_for_browser(Lang::Zh, &message), "管理制度未规定抽查人员");
        assert_eq!(message.render_english(), "profile p does not say who inspects");
    }
}
