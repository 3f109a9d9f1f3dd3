//! The screens, each with its routes at its top.

mod item;
mod request;
mod view_list;

mod activity;
mod case;
mod device;
mod inspection;

mod correction;
mod disposal;
mod hold;
mod quarantine;
mod removal;

mod ledger;
mod mandate;
mod people;
mod profile;
mod unit;

mod check;
mod trial;

use crate::route::Route;

#[rustfmt::skip]
pub(crate) const ALL: &[&[Route]] = &[
    item::ROUTES,
    request::ROUTES,
    view_list::ROUTES,
    activity::ROUTES,
    case::ROUTES,
    device::ROUTES,
    inspection::ROUTES,
    correction::ROUTES,
    disposal::ROUTES,
    hold::ROUTES,
    quarantine::ROUTES,
    removal::ROUTES,
    ledger::ROUTES,
    mandate::ROUTES,
    people::ROUTES,
    profile::ROUTES,
    unit::ROUTES,
    check::ROUTES,
    trial::ROUTES,
];
