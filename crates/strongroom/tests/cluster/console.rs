//! The web console through the real binary: clusters of processes with two consoles, a visitor without JavaScript, and Chromium.
//!
//! `make console` leaves screenshots of every screen in `target/tmp/console`, in both languages and at 200 %.

pub(crate) mod chromium;
pub(crate) mod visitor;
pub(crate) mod world;

mod assistance;
mod cards;
mod finding;
mod firefox;
mod footage;
mod frame;
mod identity;
mod lists;
mod masking;
mod matches;
mod office;
mod playing;
mod profiles;
mod reporting;
mod reviewing;
mod screens;
mod showroom;
mod sign_on;
mod stories;
