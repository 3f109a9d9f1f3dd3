//! The rules of custody from the outside: commands in, answers, refusals, rows and records out.
//!
//! Every command of every test goes through [`fixture::Cluster::apply_and_assert_invariants`], which also checks what holds of all of
//! them: a refusal changes no row, and what is done or refused leaves its one record.

mod absurd;
mod fixture;
#[path = "../stored/mod.rs"]
mod stored;

mod aliases;
mod cameras;
mod cases;
mod chains;
mod corrections;
mod days;
mod derived;
mod determinism;
mod disposals;
mod draws;
mod facts;
mod golden;
mod holders;
mod holds;
mod inboxes;
mod inspections;
mod items;
mod keeping;
mod lives;
mod model;
mod outages;
mod oversight;
mod papers;
mod pending;
mod profiles;
mod proposals;
mod quotas;
mod recordings;
mod refill;
mod registers;
mod removals;
mod reports;
mod requests;
mod retained;
mod roles;
#[path = "../../../types/tests/sample/mod.rs"]
mod sample;
mod samples;
mod searches;
mod series;
mod sessions;
mod standings;
mod stations;
mod tables;
mod uploads;

mod approvals;
mod archives;
mod articles;
mod asking;
mod mandates;
mod passkeys;
mod people;
mod sign_on;
mod signed_decisions;
mod validity;
mod viewlists;

mod activities;
mod deadlines;
mod devices;
mod interruptions;

mod tagging;
mod takeovers;

mod leaves;
mod traces;
mod transfers;
mod units;
mod visits;

mod admissions;
mod lines;
mod machines;
mod names;
mod node_kinds;
mod orphans;
mod scrubs;
mod voters;
