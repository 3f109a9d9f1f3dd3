//! The office's guide. Its pages are those of `docs/guide`, built in so that they need no network and fit this version.

use maud::Html;
use pulldown_cmark::{Event, Parser, Tag, TagEnd};

use crate::assets;

macro_rules! tasks {
    ($($name:literal [$($screen:literal)*])*) => {
        const TASKS: &[Task] = &[$(Task {
            name: $name,
            screens: &[$($screen),*],
            markdown: include_str!(concat!("../../../docs/guide/", $name, ".md")),
        }),*];
    };
}

tasks! {
    "README" ["" "help" "signed"]
    "dock" ["activities" "activity" "labels" "notices" "quarantine" "upload"]
    "view" ["calendar" "items" "view"]
    "review" ["review" "viewing"]
    "request" ["copy" "copying" "lists" "requests"]
    "hold" ["hold" "holds"]
    "mask" ["edit" "masked"]
    "transcript" ["transcript"]
    "court" ["case" "cases" "forms" "package"]
    "inspect" ["inspections"]
    "report" ["reports"]
    "disposal" ["corrections" "disposals" "due" "losses" "replacements"]
    "secret" ["holders" "removals"]
    "devices" ["device" "devices" "stations"]
    "organisation" ["keys" "mandates" "people" "person" "profile" "profiles" "unit" "units"]
    "system" ["health" "ledger"]
    "judge" []
}

/// The page that lists the others.
pub(crate) const FIRST: &str = "README";

struct Task {
    name: &'static str,
    /// The screens that link to it, by a fixed part of their path.
    screens: &'static [&'static str],
    markdown: &'static str,
}

/// The address of the page that explains a screen, or else of the first page.
pub(crate) fn address_for_screen(path: &str) -> String {
    page_address(page_name_for_screen(path).unwrap_or(FIRST))
}

/// The name of the page that explains a screen. The editor lies below a copy, so its own part counts first.
pub(crate) fn page_name_for_screen(path: &str) -> Option<&'static str> {
    let parts: Vec<_> = path.split('/').collect();
    let own = if parts.get(1) == Some(&"copying") { parts.get(3) } else { None };
    let task = own.into_iter().chain(parts.get(1)).find_map(|part| TASKS.iter().find(|it| it.screens.contains(part)));
    task.map(|task| task.name)
}

pub(crate) fn page_address(name: &str) -> String {
    if name == FIRST { "/guide".to_owned() } else { format!("/guide/{name}") }
}

/// The title and the rest of a page.
pub(crate) fn render_page(name: &str) -> Option<(&'static str, Html)> {
    let (title, rest) = TASKS.iter().find(|task| task.name == name)?.markdown.strip_prefix("# ")?.split_once('\n')?;
    let mut events: Vec<_> = Parser::new(rest).collect();
    for index in 0..events.len() {
        let (event, later) = events[index..].split_first_mut()?;
        match event {
            Event::Start(Tag::Heading { id, .. }) => *id = Some(heading_anchor(later).into()),
            Event::Start(Tag::Link { dest_url, .. }) => *dest_url = link_address(dest_url).into(),
            Event::Start(Tag::Image { dest_url, .. }) => {
                *dest_url = assets::asset_address(dest_url.trim_start_matches("../pictures/")).into();
            }
            _ => {}
        }
    }
    let mut html = String::new();
    pulldown_cmark::html::push_html(&mut html, events.into_iter());
    Some((title, Html::from_already_escaped(html)))
}

/// The letters and digits of the heading that these events begin with, as links between the files name it.
fn heading_anchor(events: &[Event<'_>]) -> String {
    let inside = events.iter().take_while(|event| !matches!(event, Event::End(TagEnd::Heading(_))));
    let texts = inside.filter_map(|event| if let Event::Text(text) = event { Some(text.chars()) } else { None });
    texts.flatten().filter(|letter| letter.is_alphanumeric()).collect()
}

/// The address for a link such as `hold.md#解除`.
fn link_address(target: &str) -> String {
    target.split_once(".md").map_or_else(|| target.to_owned(), |(name, anchor)| page_address(name) + anchor)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn page_html_at_path(path: &str) -> String {
        let task =
            TASKS.iter().find(|task| page_address(task.name) == path).unwrap_or_else(|| panic!("no page at {path}"));
        render_page(task.name).expect("a title").1.into_string()
    }

    fn quoted_values_after_prefix<'a>(html: &'a str, opening: &'a str) -> impl Iterator<Item = &'a str> {
        html.split(opening).skip(1).filter_map(|rest| rest.split('"').next())
    }

    #[test]
    fn every_page_of_the_folder_is_built_in_with_its_links_and_a_picture() {
        let folder = std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/guide")).expect("the folder");
        assert_eq!(folder.count(), TASKS.len());
        for task in TASKS {
            let html = page_html_at_path(&page_address(task.name));
            for link in quoted_values_after_prefix(&html, "<a href=\"") {
                let (path, anchor) = link.split_once('#').unwrap_or((link, ""));
                let (anchor, _) = form_urlencoded::parse(anchor.as_bytes()).next().unwrap_or_default();
                let target = page_html_at_path(path);
                assert!(
                    anchor.is_empty() || quoted_values_after_prefix(&target, " id=\"").any(|id| id == anchor),
                    "{link}"
                );
            }
            let pictures: Vec<_> = quoted_values_after_prefix(&html, "<img src=\"").collect();
            assert!(
                !pictures.is_empty() && pictures.iter().all(|it| assets::asset_response(it).is_some()),
                "{}",
                task.name
            );
        }
    }

    #[test]
    fn what_a_page_tells_people_to_press_or_fill_in_is_on_a_screen() {
        let root = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
        let files = ["locales/console/zh.ftl", "locales/zh.ftl", "crates/forms/src/kinds.toml"];
        let sources = files.map(|file| std::fs::read_to_string(root.join(file)).expect(file)).concat();
        let mut unknown = Vec::new();
        // The judge's page is about the page in a package.
        for task in TASKS.iter().filter(|task| task.name != "judge") {
            let mut is_control = false;
            for (before, words) in task.markdown.split('”').filter_map(|piece| piece.rsplit_once('“')) {
                is_control = ["点", "菜单", "填写"].iter().any(|verb| before.ends_with(verb))
                    || is_control && ["", "和", "或"].contains(&before);
                // Such a button is put together of 申请 and an act.
                if is_control && !sources.contains(words.trim_start_matches("申请")) {
                    unknown.push((task.name, words));
                }
            }
        }
        assert_eq!(unknown, []);
    }

    #[test]
    fn a_screen_links_to_its_task_whatever_its_subject_is_called() {
        for (path, expected) in [
            ("/hold/edit", "/guide/hold"),
            ("/copying/7/edit/0", "/guide/mask"),
            ("/copying/7", "/guide/request"),
            ("/case/a/edit", "/guide/court"),
            ("/", "/guide"),
        ] {
            assert_eq!(address_for_screen(path), expected);
        }
    }
}
