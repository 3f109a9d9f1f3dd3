//! The commands of those who work with footage and its records. They need no node on this machine; those that do are in `admin`.

mod commands;

mod act;
mod blanks;
mod cells;
mod conditions;
mod copied;
mod drawn;
mod effect;
mod import;
mod items;
mod mapping;
mod names;
mod proofs;
mod protected;
mod scans;
mod station;
mod staying;

pub use commands::Command;
