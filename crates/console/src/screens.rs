//! The screens, each with its routes at its top.

mod item;
mod request;
mod view_list;

mod check;
mod trial;

use crate::route::Route;

#[rustfmt::skip]
pub(crate) const ALL: &[&[Route]] = &[
    item::ROUTES,
    request::ROUTES,
    view_list::ROUTES,
    check::ROUTES,
    trial::ROUTES,
];
