//! The tests that run the real binary: clusters of processes with TLS and disks, the command line, and a browser.
//!
//! They are one program, so that they link once. nextest gives each test a process of its own.

mod approvals;
mod archives;
mod attacks;
mod audit;
mod authorisation;
mod backups;
mod case_system;
mod clocks;
mod cluster;
mod coming_back;
mod compat;
mod console;
mod crashes;
mod damage;
mod disposal;
mod docking;
mod draws;
mod effects;
mod facts;
mod faults;
mod finding_nodes;
mod founding;
mod growing;
mod guide;
mod health;
mod input;
mod interface;
mod inventories;
mod java_client;
mod json_api;
mod keys;
mod language;
mod leaving;
mod line_commands;
mod links;
mod losses;
mod moves;
mod network;
mod organisation;
mod overload;
mod parsers;
mod profiles;
mod protections;
mod python_client;
mod reencoding;
mod registers;
mod regulations;
mod releases;
mod repairing;
mod repeats;
mod roads;
mod rotation;
mod sharing;
mod shifted_disks;
mod station;
mod storage_nodes;
mod takeovers;
mod upgrades;
mod versions;
mod voters;
mod whole;

/// `make long` names the binary that we ship.
const BINARY: &str = match option_env!("STRONGROOM_TEST_BINARY") {
    Some(shipped) => shipped,
    None => env!("CARGO_BIN_EXE_strongroom"),
};
