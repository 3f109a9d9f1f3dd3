//! Registers of people, units and equipment, and the checks that every command goes through.

pub mod access;
pub mod assertion;
pub mod backups;
pub mod console;
pub mod decision;
pub mod equipment;
pub mod freeze;
pub mod login;
pub mod passkey;
pub mod provider;
pub mod signature;
pub(crate) mod sponsor;
pub mod time_stamps;
pub mod two_person;
pub mod unanswered;
pub mod unit;
pub mod validity;
pub mod witnesses;
