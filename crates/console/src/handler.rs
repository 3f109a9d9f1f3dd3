//! How a screen declares its routes, each with the function that answers it.

use std::borrow::Borrow;

use futures::future::BoxFuture;

use crate::page_request::PageRequest;
use crate::reply::Answer;
use crate::routing::Route;

pub(crate) struct Handler {
    pub(crate) route: Route,
    pub(crate) answer: for<'a> fn(&'a PageRequest) -> BoxFuture<'a, Answer>,
}

/// The routes of a screen, one a line: `Form "/items/{item}/extend" [ItemExtend] extend;`.
///
/// A form whose act is done to more than its items says so before its function, by the methods of
/// [`Subject`](crate::subject::Subject): `[CaseAccept] (object "id", number "offer", detail "decline") decline;`.
macro_rules! routes {
    ($($kind:ident $path:literal [$($act:ident)*] $(($($part:ident $($name:expr)?),*))? $answer:path;)*) => {
        pub(crate) const ROUTES: &[$crate::handler::Handler] = &[$($crate::handler::Handler {
            route: $crate::routing::Route {
                kind: $crate::routing::RouteMethod::$kind,
                path: $path,
                acts: &[$(strongroom_profile::act::Act::$act),*],
                subject: $crate::subject::Subject::ITEMS $($(.$part($($name)?))*)?,
            },
            answer: |visit| Box::pin($answer(visit)),
        }),*];
    };
}
pub(crate) use routes;

impl Borrow<Route> for Handler {
    fn borrow(&self) -> &Route {
        &self.route
    }
}
