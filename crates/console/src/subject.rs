//! What a form's act is done to. Its route declares that, so that `may` can ask the cluster before a button is drawn.

use bytes::Bytes;
use strongroom_profile::act::Act;
use strongroom_proto::permission::Action;
use strongroom_types::{ItemId, limits};

/// The names under which an address holds the parts of an [`Action`]. `docs/use/actions.md` says what each act takes.
#[derive(Clone, Copy)]
pub(crate) struct Subject {
    pub(crate) object: Option<&'static str>,
    items: &'static str,
    number: Option<&'static str>,
    detail: Detail,
    /// Whether the object is a request that the form needs, and does not find by itself.
    pub(crate) is_grant: bool,
    pub(crate) is_checked: bool,
    pub(crate) resumes: Option<Work>,
    chooser: Option<fn(&Values) -> Self>,
}

/// What a person has under way for a request at this console.
#[derive(Clone, Copy)]
pub(crate) enum Work {
    Copy,
    Package,
}

/// The names and values of an address: first those of its path, then those of its query.
pub(crate) struct Values(pub(crate) Vec<(String, String)>);

#[derive(Clone, Copy)]
enum Detail {
    Fixed(&'static str),
    /// The values of these names, with spaces between them.
    Given(&'static [&'static str]),
}

impl Subject {
    /// Every `item` of the address, and nothing else. Each declaration begins with this.
    pub(crate) const ITEMS: Self = Self {
        object: None,
        items: "item",
        number: None,
        detail: Detail::Fixed(""),
        is_grant: false,
        is_checked: true,
        resumes: None,
        chooser: None,
    };

    pub(crate) const fn with_object_param(self, name: &'static str) -> Self {
        Self { object: Some(name), ..self }
    }

    /// The object is the request that allows the act. A button gets it from the cluster's verdict.
    pub(crate) const fn with_grant_param(self, name: &'static str) -> Self {
        Self { is_grant: true, ..self.with_object_param(name) }
    }

    pub(crate) const fn with_items_param(self, name: &'static str) -> Self {
        Self { items: name, ..self }
    }

    /// The record or entry that the act answers.
    pub(crate) const fn with_number_param(self, name: &'static str) -> Self {
        Self { number: Some(name), ..self }
    }

    /// Which form of the act this is.
    pub(crate) const fn with_fixed_detail(self, detail: &'static str) -> Self {
        Self { detail: Detail::Fixed(detail), ..self }
    }

    pub(crate) const fn with_detail_params(self, names: &'static [&'static str]) -> Self {
        Self { detail: Detail::Given(names), ..self }
    }

    /// The form decides nothing, or goes on with what the cluster has granted.
    pub(crate) const fn without_permission_check(self) -> Self {
        Self { is_checked: false, ..self }
    }

    /// The form only leads back to this work, if the person has begun it. That spends no further use.
    pub(crate) const fn with_unchecked_resume_of_work(self, work: Work) -> Self {
        Self { resumes: Some(work), ..self }
    }

    /// For a form that serves several subjects.
    pub(crate) const fn with_subject_resolver(self, chooser: fn(&Values) -> Self) -> Self {
        Self { chooser: Some(chooser), ..self }
    }

    /// The action at an address of this subject's route.
    pub(crate) fn to_action(self, act: Act, address: &Values) -> Action {
        let subject = self.chooser.map_or(self, |choose| choose(address));
        let items = address.all_with_name(subject.items).filter_map(|id| id.parse::<ItemId>().ok());
        let detail = match subject.detail {
            Detail::Fixed(detail) => detail.to_owned(),
            Detail::Given(names) => Vec::from_iter(names.iter().map(|name| address.get(name))).join(" "),
        };
        Action {
            act: act.name().to_owned(),
            object_id: subject.object.map_or("", |name| address.get(name)).to_owned(),
            // A longer choice is sent in several calls, of which this is the first.
            item_ids: items.take(limits::REQUEST_ITEMS_MAX).map(Bytes::from).collect(),
            detail: detail.trim_end().to_owned(),
            number: subject.number.and_then(|name| address.get(name).parse().ok()),
            principal_id: String::new(),
        }
    }
}

impl Values {
    /// Empty where there is none.
    pub(crate) fn get(&self, name: &str) -> &str {
        self.all_with_name(name).next().unwrap_or_default()
    }

    fn all_with_name<'a>(&'a self, name: &str) -> impl Iterator<Item = &'a str> {
        self.0.iter().filter(move |(known, _)| known == name).map(|(_, value)| value.trim())
    }
}
