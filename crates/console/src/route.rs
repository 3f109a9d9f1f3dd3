//! Addresses: which function answers which path, and which act a person's roles must allow for it.
//!
//! The acts only spare people forms that the cluster would refuse, and make the menu. The cluster decides every call itself.

use std::fmt::{Display, Write as _};

use futures::future::BoxFuture;
use http::Method;
use strongroom_profile::act::Act;
use strongroom_types::Role;

use crate::reply::Answer;
use crate::screens;
use crate::visit::Visit;

/// One address of the console.
pub struct Route {
    pub kind: Kind,
    /// Its path; `{name}` stands for one segment.
    pub path: &'static str,
    /// It is open to whoever may do one of these acts; where none is named, to everybody.
    pub acts: &'static [Act],
    pub(crate) answer: for<'a> fn(&'a Visit) -> BoxFuture<'a, Answer>,
}

/// How an address is asked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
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

/// The routes of a screen, one a line: `Form "/items/{item}/extend" [ItemExtend] extend;`.
macro_rules! routes {
    ($($kind:ident $path:literal [$($act:ident)*] $answer:path;)*) => {
        pub(crate) const ROUTES: &[$crate::route::Route] = &[$($crate::route::Route {
            kind: $crate::route::Kind::$kind,
            path: $path,
            acts: &[$(strongroom_profile::act::Act::$act),*],
            answer: |visit| Box::pin($answer(visit)),
        }),*];
    };
}
pub(crate) use routes;

/// Every address of the console.
pub fn all() -> impl Iterator<Item = &'static Route> {
    screens::ALL.iter().copied().flatten()
}

/// The route of a path. A word in a route's path goes before a `{name}`.
pub fn find(method: &Method, path: &str) -> Option<&'static Route> {
    let fitting = all().filter(|route| route.takes(method) && route.fits(path));
    fitting.min_by_key(|route| route.path.matches('{').count())
}

/// The route that a link or a button with this address leads to.
pub(crate) fn of_address(address: &str) -> Option<&'static Route> {
    let path = address.split(['?', '#']).next()?;
    find(&Method::GET, path).or_else(|| find(&Method::POST, path))
}

impl Route {
    /// The roles that have one of its acts.
    pub(crate) fn roles(&self) -> Vec<Role> {
        Role::ALL.into_iter().filter(|role| self.acts.iter().any(|act| act.roles().contains(role))).collect()
    }

    fn takes(&self, method: &Method) -> bool {
        match self.kind {
            Kind::Page => method == Method::GET,
            Kind::Form | Kind::Public => method == Method::GET || method == Method::POST,
            Kind::Post => method == Method::POST,
            Kind::Put => method == Method::PUT,
        }
    }

    fn fits(&self, path: &str) -> bool {
        let fits = |(ours, given): (&str, &str)| ours == given || (ours.starts_with('{') && !given.is_empty());
        self.path.split('/').count() == path.split('/').count() && self.path.split('/').zip(path.split('/')).all(fits)
    }

    /// What `path` has in the places of the names.
    pub(crate) fn named(&self, path: &str) -> Vec<(String, String)> {
        let named = |(ours, given): (&str, &str)| {
            let name = ours.strip_prefix('{')?.strip_suffix('}')?;
            let pair = format!("{name}={}", given.replace('+', "%2B").replace('&', "%26"));
            form_urlencoded::parse(pair.as_bytes()).into_owned().next()
        };
        self.path.split('/').zip(path.split('/')).filter_map(named).collect()
    }
}

/// A name as one segment of a path, or as one value of a query.
pub(crate) fn segment(name: impl Display) -> String {
    name.to_string().bytes().fold(String::new(), |mut text, byte| {
        if byte.is_ascii_alphanumeric() || b"-_.".contains(&byte) {
            text.push(byte.into());
        } else {
            write!(text, "%{byte:02X}").expect("a string grows");
        }
        text
    })
}

/// A path with a query. Empty values are left out.
pub(crate) fn address(path: &str, query: &[(&str, &str)]) -> String {
    let given = query.iter().filter(|(_, value)| !value.is_empty());
    let pairs: Vec<_> = given.map(|(name, value)| format!("{}={}", segment(name), segment(value))).collect();
    if pairs.is_empty() { path.to_owned() } else { format!("{path}?{}", pairs.join("&")) }
}

/// `address` if it stays at this console, and else the home page.
pub(crate) fn local(address: &str) -> &str {
    let is_plain = address.bytes().all(|byte| byte.is_ascii_graphic() && byte != b'\\');
    if is_plain && address.starts_with('/') && !address.starts_with("//") { address } else { "/" }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_comes_back_from_a_path_as_it_was() {
        for name in ["云城执罚〔2026〕1号", "a+b &c=d", "a/b?c#d", "100%"] {
            let path = format!("/requests/{}", segment(name));
            let route = find(&Method::GET, &path).expect("a route");
            assert_eq!(route.named(&path), [("request".to_owned(), name.to_owned())]);
        }
    }

    #[test]
    fn no_route_is_hidden_by_another() {
        for route in all() {
            for method in [Method::GET, Method::POST, Method::PUT].iter().filter(|method| route.takes(method)) {
                let found = find(method, route.path).expect("a route");
                assert_eq!((found.path, found.kind, found.acts), (route.path, route.kind, route.acts));
            }
        }
    }

    #[test]
    fn nobody_is_sent_on_to_another_site() {
        for foreign in ["//evil.example", "/\\evil.example", "/\t/evil.example", "https://evil.example", ""] {
            assert_eq!(local(foreign), "/");
        }
        assert_eq!(local("/items?q=a"), "/items?q=a");
    }
}
