//! Routes: which paths there are, how each is asked, and which act a person's roles must allow for it.
//!
//! The acts make the menu. A form's first act is also what `may` asks about. The cluster decides every call itself.

use std::borrow::Borrow;

use http::Method;
use strongroom_profile::act::Act;
use strongroom_types::Role;

use crate::subject::{Subject, Values};

/// One address of the console.
pub struct Route {
    pub kind: RouteMethod,
    /// Its path; `{name}` stands for one segment.
    pub path: &'static str,
    /// It is open to whoever may do one of these acts; where none is named, to everybody.
    pub acts: &'static [Act],
    /// What a form does its first act to.
    pub(crate) subject: Subject,
}

/// How an address is asked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RouteMethod {
    /// By GET; it changes nothing.
    Page,
    /// By GET for the form, and by POST to do it.
    Form,
    /// By POST alone.
    Post,
    /// By PUT, with a body that the screen reads itself. The form key comes in the header `x-form-key`.
    Put,
    /// Like a form, also before login.
    Public,
}

/// The entry of a table that has the route of a path. A word in a route's path goes before a `{name}`.
pub(crate) fn find<'a, T: Borrow<Route>>(
    table: impl Iterator<Item = &'a T>,
    method: &Method,
    path: &str,
) -> Option<&'a T> {
    let routes = table.map(|entry| (entry, T::borrow(entry)));
    let fitting = routes.filter(|(_, route)| route.takes_method(method) && route.matches_path(path));
    fitting.min_by_key(|(_, route)| route.path.matches('{').count()).map(|(entry, _)| entry)
}

impl Route {
    /// The roles that have one of its acts.
    pub(crate) fn roles(&self) -> Vec<Role> {
        Role::ALL.into_iter().filter(|role| self.acts.iter().any(|act| act.roles().contains(role))).collect()
    }

    pub(crate) fn takes_method(&self, method: &Method) -> bool {
        match self.kind {
            RouteMethod::Page => method == Method::GET,
            RouteMethod::Form | RouteMethod::Public => method == Method::GET || method == Method::POST,
            RouteMethod::Post => method == Method::POST,
            RouteMethod::Put => method == Method::PUT,
        }
    }

    fn matches_path(&self, path: &str) -> bool {
        let fits = |(ours, given): (&str, &str)| ours == given || (ours.starts_with('{') && !given.is_empty());
        self.path.split('/').zip(path.split('/')).all(fits) && self.path.split('/').count() == path.split('/').count()
    }

    /// What an address of this route says.
    pub(crate) fn parse_address_params(&self, address: &str) -> Values {
        let address = address.split_once('#').map_or(address, |(address, _)| address);
        let (path, query) = address.split_once('?').unwrap_or((address, ""));
        let query = form_urlencoded::parse(query.as_bytes()).into_owned();
        Values(self.parse_path_params(path).into_iter().chain(query).collect())
    }

    /// The values of `path` in the places of the names.
    pub(crate) fn parse_path_params(&self, path: &str) -> Vec<(String, String)> {
        let named = |(ours, given): (&str, &str)| {
            let name = ours.strip_prefix('{')?.strip_suffix('}')?;
            let pair = format!("{name}={}", given.replace('+', "%2B").replace('&', "%26"));
            form_urlencoded::parse(pair.as_bytes()).into_owned().next()
        };
        self.path.split('/').zip(path.split('/')).filter_map(named).collect()
    }
}
