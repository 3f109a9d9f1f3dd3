//! Every screen that links lead to, with the data of the demo.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use strongroom_console::route::{self, Kind, Route};
use strongroom_types::Role;

use crate::chromium::{Chromium, thorough};
use crate::visitor::{Page, Visitor};
use crate::world::World;

#[test]
fn no_link_leads_nowhere_and_every_screen_is_accessible() {
    let world = World::with_samples();
    let roles = Role::ALL.into_iter().filter(|role| !matches!(role, Role::Station | Role::Console));
    let visitors: Vec<_> = roles.map(|role| world.visitor(role.name())).chain([world.stranger()]).collect();
    let mut pages: Vec<_> = visitors.iter().flat_map(|visitor| crawl(visitor).into_iter().map(move |page| (visitor, page))).collect();
    let broken = pages.iter().filter(|(_, page)| page.status == 404 || page.status >= 500);
    assert_eq!(broken.map(|(_, page)| format!("{} {}", page.status, page.path)).collect::<Vec<_>>(), [""; 0]);

    // Of each screen the fullest page that anybody got. Forms are all made by one function, and the stories look at some.
    pages.retain(|(_, page)| page.status == 200 && page.header("content-type").starts_with("text/html"));
    pages.retain(|(_, page)| thorough().is_some() || route_of(&page.path).is_some_and(|route| route.kind != Kind::Form));
    pages.sort_by_key(|(_, page)| page.body.len());
    let screens: BTreeMap<_, _> = pages.iter().map(|found| (name_of(&found.1.path), found)).collect();
    assert!(screens.len() > 25, "{:?}", screens.keys());
    let chromium = Chromium::start();
    for (name, (visitor, page)) in screens {
        chromium.take_over(visitor);
        // The page of health would load itself again while it is looked at.
        chromium.open(&visitor.origin, if page.path == "/health" { "/health?still=yes" } else { &page.path });
        chromium.look(&name);
    }
    chromium.close();
}

/// One page of each screen that a visitor can reach.
fn crawl(visitor: &Visitor) -> Vec<Page> {
    let (mut pages, mut links) = (Vec::new(), VecDeque::from(["/".to_owned()]));
    let mut seen = BTreeSet::from([name_of("/prefer")]);
    while let Some(link) = links.pop_front() {
        if link.starts_with('/') && seen.insert(name_of(&link)) {
            let page = visitor.get(&link);
            links.extend(page.links());
            pages.push(page);
        }
    }
    pages
}

fn name_of(address: &str) -> String {
    format!("screen{}", route_of(address).map_or(address, |route| route.path).replace('/', "-").replace(['{', '}'], ""))
}

fn route_of(address: &str) -> Option<&'static Route> {
    route::find(&http::Method::GET, address.split(['?', '#']).next()?)
}
