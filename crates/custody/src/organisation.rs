//! How the agency itself changes: units, people, profiles, nodes and voters; and how it begins anew.

pub mod admission;
pub mod after_restore;
pub mod certificates;
pub mod disk_transfer;
pub mod disown;
pub mod enrolment;
pub mod erased;
pub mod genesis;
pub mod help;
pub mod kinds;
pub(crate) mod lapsed;
pub mod leave;
pub mod lines;
pub mod machines;
pub mod maintenance;
pub mod orphans;
pub mod place;
pub mod plans;
pub mod proposal;
pub mod register;
pub mod restore;
pub mod rotation;
pub mod scrub;
pub mod sign_on;
pub mod unit_change;
pub mod voters;
