//! The work that each role begins by itself, and that no task therefore leads to.

use maud::{Html, html};
use strongroom_types::Role::{self, Archivist, Auditor, Custodian, Head, Inspector, Legal, Security, UnitHead};

use crate::icon::Icon;
use crate::page_request::PageRequest;
use crate::parts;

/// An address, the id of its words, its icon, and for whom it is.
const SHORTCUTS: [(&str, &str, Icon, &[Role]); 12] = [
    ("/items", "inbox-find-footage", Icon::Search, &Role::ALL),
    ("/upload", "inbox-upload", Icon::Upload, &Role::ALL),
    ("/reports/overview", "inbox-this-month", Icon::ChartColumn, &[UnitHead, Head, Inspector]),
    ("/cases/new", "case-open-case", Icon::FolderOpen, &[Legal]),
    ("/holds/new", "hold-place-hold", Icon::Lock, &[Legal]),
    ("/inspections/draw", "inspection-draw-sample", Icon::ClipboardCheck, &[Inspector]),
    ("/stations", "device-stations", Icon::Camera, &[Custodian]),
    ("/due", "disposal-at-their-end", Icon::Archive, &[Archivist]),
    ("/reports/uses", "report-viewings-and-copies", Icon::ScrollText, &[Custodian, Archivist, Head, Auditor]),
    ("/people/new", "people-register-somebody", Icon::Users, &[Security]),
    ("/keys/invite", "keys-invite-somebody", Icon::KeyRound, &[Security]),
    ("/health", "inbox-see-how-machines-are", Icon::Activity, &Role::ALL),
];

pub(super) fn links_html(v: &PageRequest) -> Html {
    let own = SHORTCUTS.iter().filter(|(.., roles)| v.me.roles.iter().any(|role| roles.contains(role)));
    html! { .shortcuts.no-print { @for (address, words, icon, _) in own {
        (parts::html_if_allowed(v, address, html! { a href=(address) { (icon) (v.translate(words)) } }))
    } } }
}
