//! Registers of people, units and equipment, and the checks that every command goes through.

pub mod access;
pub mod backups;
pub mod decision;
pub mod equipment;
pub mod signature;
pub mod unit;
