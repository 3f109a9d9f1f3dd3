//! The table of every route of the console.

use http::Method;

pub use crate::routing::{Route, RouteMethod};
use crate::{routing, screens};

/// Every address of the console.
pub fn all_routes() -> impl Iterator<Item = &'static Route> {
    screens::handlers().map(|handler| &handler.route)
}

/// The route of a path. A word in a route's path goes before a `{name}`.
pub fn find(method: &Method, path: &str) -> Option<&'static Route> {
    routing::find(all_routes(), method, path)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::url::encode_segment;

    #[test]
    fn a_name_comes_back_from_a_path_as_it_was() {
        for name in ["云城执罚〔2026〕1号", "a+b &c=d", "a/b?c#d", "100%"] {
            let path = format!("/requests/{}", encode_segment(name));
            let route = find(&Method::GET, &path).expect("a route");
            assert_eq!(route.parse_path_params(&path), [("request".to_owned(), name.to_owned())]);
        }
    }

    #[test]
    fn a_form_stands_for_the_action_that_its_route_declares() {
        let item = "0f".repeat(16);
        for (address, declared) in [
            ("/case/C%201/decline?offer=7#x".to_owned(), ("case.accept", "C 1", "decline", Some(7), 0)),
            (format!("/requests/new?act=view&item={item}&item={item}"), ("request.submit", "", "view", None, 2)),
            ("/holds/new?case=C-1".to_owned(), ("hold.place", "C-1", "", None, 0)),
            ("/holds/new?hold=H-1&authority=x".to_owned(), ("hold.place", "H-1", "widen", None, 0)),
            (format!("/review/item/{item}"), ("view.begin", "", "", None, 1)),
            (format!("/review/case/C-1?item={item}"), ("view.begin", "", "", None, 1)),
            ("/review/request/REQ-1".to_owned(), ("view.begin", "REQ-1", "", None, 0)),
        ] {
            let route = find(&Method::POST, address.split('?').next().expect("a path")).expect("a route");
            let it = route.subject.to_action(route.acts[0], &route.parse_address_params(&address));
            assert_eq!((&*it.act, &*it.object_id, &*it.detail, it.number, it.item_ids.len()), declared);
        }
    }

    #[test]
    fn no_route_is_hidden_by_another() {
        for route in all_routes() {
            for method in [Method::GET, Method::POST, Method::PUT].iter().filter(|method| route.takes_method(method)) {
                let found = find(method, route.path).expect("a route");
                assert_eq!((found.path, found.kind, found.acts), (route.path, route.kind, route.acts));
            }
        }
    }
}
