//! The menu. It shows what a person's roles do every day, and folds away whatever else they may open.

use maud::{Html, html};
use strongroom_types::Role::{
    self, Approver, Archivist, Auditor, Custodian, Head, Inspector, Legal, Ops, Recorder, Secrecy, Security, UnitHead,
};

use crate::icon::Icon;
use crate::page_request::PageRequest;

/// A fold for so few entries would save nothing.
const UNFOLDED_MAX: usize = 2;

struct Entry {
    /// Its address, and the other paths that belong to it.
    paths: &'static [&'static str],
    /// The id of its words.
    words: &'static str,
    icon: Icon,
    /// The roles for which it is never folded away.
    daily: &'static [Role],
}

#[rustfmt::skip]
const MENU: [Entry; 16] = [
    Entry { paths: &["/", "/help"], words: "ui-inbox", icon: Icon::Inbox, daily: &Role::ALL },
    Entry { paths: &["/items", "/view", "/viewing", "/review", "/labels"], words: "ui-items", icon: Icon::Film, daily: &Role::ALL },
    Entry { paths: &["/activities", "/activity", "/notices"], words: "ui-activities", icon: Icon::MapPin, daily: &[Recorder, Custodian, UnitHead, Inspector] },
    Entry { paths: &["/cases", "/case"], words: "ui-cases", icon: Icon::FolderOpen, daily: &[Recorder, UnitHead, Legal, Archivist] },
    Entry { paths: &["/requests", "/copy", "/copying", "/lists"], words: "ui-requests", icon: Icon::FilePenLine, daily: &[Recorder, Custodian, UnitHead, Legal, Archivist, Approver, Head, Inspector] },
    Entry { paths: &["/devices", "/device", "/stations"], words: "ui-devices", icon: Icon::Camera, daily: &[Recorder, Custodian, UnitHead, Secrecy] },
    Entry { paths: &["/upload"], words: "ui-upload", icon: Icon::Upload, daily: &[Recorder, Custodian, Archivist] },
    Entry { paths: &["/holds", "/hold"], words: "ui-holds", icon: Icon::Lock, daily: &[Legal, Head] },
    Entry { paths: &["/disposals", "/due", "/corrections", "/removals", "/quarantine", "/losses"], words: "layout-retention", icon: Icon::Archive, daily: &[Custodian, Legal, Archivist, Head, Secrecy] },
    Entry { paths: &["/inspections"], words: "ui-inspections", icon: Icon::ClipboardCheck, daily: &[UnitHead, Legal, Inspector] },
    Entry { paths: &["/reports"], words: "layout-reports", icon: Icon::ChartColumn, daily: &[Custodian, UnitHead, Legal, Archivist, Head, Inspector, Auditor] },
    Entry { paths: &["/units", "/unit", "/people", "/person", "/mandates", "/profiles", "/profile"], words: "layout-organisation", icon: Icon::Users, daily: &[Head, Security] },
    Entry { paths: &["/health"], words: "ui-health", icon: Icon::Activity, daily: &[Ops, Security, Auditor] },
    Entry { paths: &["/ledger"], words: "ui-ledger", icon: Icon::ScrollText, daily: &[Auditor] },
    Entry { paths: &["/signed"], words: "layout-my-signatures", icon: Icon::Signature, daily: &[Approver, Head] },
    Entry { paths: &["/keys"], words: "ui-keys", icon: Icon::KeyRound, daily: &[Security] },
];

pub(crate) fn menu_html(v: &PageRequest, inbox_count: usize) -> Html {
    let here = format!("/{}", v.path().split('/').nth(1).unwrap_or_default());
    let is_here = |entry: &Entry| entry.paths.contains(&here.as_str());
    let open = MENU.iter().filter(|entry| v.may_open(entry.paths[0]));
    let (daily, others): (Vec<_>, Vec<_>) =
        open.partition(|entry| v.me.roles.iter().any(|role| entry.daily.contains(role)));
    let links = |entries: &[&Entry]| {
        html! { div { @for entry in entries {
            a href=(entry.paths[0]) aria-current=[is_here(entry).then_some("true")] {
                (entry.icon) span { (v.translate(entry.words)) }
                @if entry.paths[0] == "/" && inbox_count > 0 { " " b { (inbox_count) } }
            }
        } } }
    };
    html! {
        nav.menu aria-label=(v.translate("layout-main-menu")) {
            (links(&daily))
            @if others.len() <= UNFOLDED_MAX {
                (links(&others))
            } @else {
                details open[others.iter().copied().any(is_here)] { summary { (v.translate("layout-everything-else")) } (links(&others)) }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use strongroom_i18n::{Lang, pages};

    use super::*;
    use crate::guide;

    #[test]
    fn the_guide_covers_every_entry_of_the_menu() {
        for Entry { paths, words, .. } in &MENU {
            let name =
                |path: &&str| guide::page_name_for_screen(path).unwrap_or_else(|| panic!("no page explains {path}"));
            let names: Vec<_> = paths.iter().map(name).collect();
            let entry = format!("“{}”", pages::console_text(Lang::Zh, words));
            assert!(
                guide::render_page(names[0]).expect("a page").1.into_string().contains(&entry),
                "{}.md lacks {entry}",
                names[0]
            );
        }
    }

    #[test]
    fn no_role_has_more_than_eight_entries_in_sight() {
        for role in Role::ALL {
            assert!(MENU.iter().filter(|entry| entry.daily.contains(&role)).count() <= 8, "{role}");
        }
    }
}
