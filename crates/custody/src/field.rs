//! Work before footage is ingested: devices, the people who answer for them, activities, and what went wrong in them.
//!
//! Each module uses only those before it: registers and lookups come first, and the commands that touch several last.

pub mod gaps;

pub mod device;

pub mod keeper;

pub mod activity;

pub mod matter;

pub mod deadline;

pub mod known;

pub(crate) mod intake;

pub(crate) mod notice_list;

pub mod mark;

pub mod delay;

pub mod long_term;

pub mod notice;

pub(crate) mod ties;

pub(crate) mod envelope;

pub(crate) mod strays;

pub mod naming;

pub mod exemption;

pub mod interruption;

pub mod statement;

pub mod clearance;

pub mod station;

pub(crate) mod undated;

pub mod unassigned;

pub mod owner;

pub mod report;

pub mod late;

pub mod repeats;

pub mod device_rules;

pub mod device_move;

pub mod activity_rules;
