//! Work before footage is ingested: devices, the people who answer for them, activities, and what went wrong in them.

pub mod activity;
pub mod clearance;
pub mod deadline;
pub mod delay;
pub mod device;
pub mod exemption;
pub mod gaps;
pub mod interruption;
pub mod keeper;
pub mod known;
pub mod late;
pub mod long_term;
pub mod mark;
pub mod naming;
pub mod notice;
pub mod report;
pub mod statement;
pub mod station;
pub(crate) mod strays;
pub mod unassigned;
pub(crate) mod undated;
