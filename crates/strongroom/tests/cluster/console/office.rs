//! An office does its work by links and forms alone. The stories click what a page offers and choose what a form lists, so a
//! button that is missing, or shown to the wrong person, fails them.

mod cameras;
mod court;
mod field;
mod imports;
mod keeping;
mod organisation;
mod papers;
mod review;

use std::fs;

use crate::console::visitor::{Page, Visitor};
use crate::console::world::World;

/// Somebody with a page in front of them.
struct Tab {
    visitor: Visitor,
    page: Page,
}

impl Visitor {
    #[track_caller]
    fn open_tab(&self, path: &str) -> Tab {
        Tab::new(self, self.get(path))
    }
}

impl Tab {
    #[track_caller]
    fn new(visitor: &Visitor, page: Page) -> Self {
        page.assert_ok();
        Self { visitor: visitor.clone(), page }
    }

    /// Follows the first link with exactly these words.
    #[track_caller]
    fn click_link(&self, words: &str) -> Self {
        let Some(address) = self.find_link(words) else {
            panic!("{} has no link {words}: {}", self.page.path, self.page.text())
        };
        self.visitor.open_tab(&address)
    }

    /// Sends the form that has this button. Values are written `name=value|name=value`.
    #[track_caller]
    fn submit_with_button(&self, button: &str, values: &str) -> Self {
        Self::new(&self.visitor, self.submit_checking_values_are_offered(&format!("{button}</button>"), values))
    }

    /// Sends the form of a page that is one form.
    #[track_caller]
    fn submit_only_form(&self, values: &str) -> Self {
        self.submit_with_button("", values)
    }

    #[track_caller]
    fn submit_expecting_refusal(&self, values: &str, why: &str) -> Self {
        let page = self.submit_checking_values_are_offered("</button>", values);
        assert!((400..500).contains(&page.assert_says(why).status), "{}", page.text());
        Self { visitor: self.visitor.clone(), page }
    }

    /// Ticks an item on the page that asks for some.
    #[track_caller]
    fn choose_item(&self, item: &str) -> Self {
        self.submit_with_button("下一步", &format!("item={item}"))
    }

    #[track_caller]
    fn sign(&self) -> Self {
        Self::new(&self.visitor, self.visitor.sign_and_submit(&self.page))
    }

    /// Goes to the other console as the page asks, logs in there, and is at the same matter.
    #[track_caller]
    fn continue_at_other_console(&self, world: &World) -> Self {
        let links = self.page.links();
        let path =
            links.iter().find_map(|link| link.strip_prefix(&world.origins[1])).expect("a link to the other console");
        self.visitor.with_origin(&world.origins[1]).open_tab(path).sign()
    }

    #[track_caller]
    fn assert_contains(&self, words: &str) -> &Self {
        self.page.assert_says(words);
        self
    }

    #[track_caller]
    fn assert_lacks(&self, words: &str) -> &Self {
        assert!(!self.main().contains(words), "{} has {words}: {}", self.page.path, self.page.text());
        self
    }

    /// Saves a download; answers its path.
    fn save_as_downloaded_file(&self, world: &World) -> String {
        let (_, name) = self.page.header("content-disposition").rsplit_once('\'').expect("a file");
        let path = world.cluster.scratch_path(name);
        fs::write(&path, &self.page.body).expect("writes");
        path.display().to_string()
    }

    fn find_link(&self, words: &str) -> Option<String> {
        let main = self.main().replace("<bdi>", "").replace("</bdi>", "");
        let (_, link) = main.split_once(&format!(">{words}</a>"))?.0.rsplit_once(" href=\"")?;
        Some(link.split('"').next()?.replace("&amp;", "&"))
    }

    #[track_caller]
    fn submit_checking_values_are_offered(&self, form: &str, values: &str) -> Page {
        let values: Vec<_> = values.split('|').filter_map(|pair| pair.split_once('=')).collect();
        let main = self.main();
        for (name, value) in &values {
            let list = main
                .split_once(&format!("<select id=\"field-{name}\""))
                .and_then(|(_, rest)| rest.split("</select>").next());
            let boxes = main.contains(&format!("type=\"checkbox\" name=\"{name}\"")).then_some(main.as_str());
            let is_offered = list.or(boxes).is_none_or(|offered| offered.contains(&format!(" value=\"{value}\"")));
            assert!(is_offered, "{} does not offer {value} as {name}: {main}", self.page.path);
        }
        self.visitor.submit(&self.page, form, &values)
    }

    fn main(&self) -> String {
        self.page.html().split_once("<main").expect("a page").1.to_owned()
    }
}

/// Ingests a small file of unit U1 with these options; answers its item.
fn ingest(world: &World, name: &str, options: &str) -> String {
    let path = world.cluster.scratch_path(name).display().to_string();
    fs::write(&path, name.repeat(100)).expect("writes");
    let words: Vec<_> = ["ingest", &path, "--unit", "U1"].into_iter().chain(options.split(' ')).collect();
    world.cluster.run_for_json(&words)[0]["item"].as_str().expect("an item").to_owned()
}

/// The date so many days after the cluster's today.
fn date_in_days(world: &World, days: i64) -> String {
    let told = world.cluster.run_for_json(&["--as", "legal", "principal", "whoami"]);
    let now: strongroom_types::UnixMillis = told["now"].as_str().and_then(|now| now.parse().ok()).expect("a time");
    now.plus_ms(days * 86_400_000).to_string()[..10].to_owned()
}
