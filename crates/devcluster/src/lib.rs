//! A cluster of real node processes on this machine: its folder, its creation, its processes and their health.
//!
//! Another process can stop what this one starts: pids are in the folder, and no process is ever signalled
//! that does not carry this folder's configuration file on its command line. It never looks for processes by name.

pub mod console;
pub mod create;
pub mod folder;
pub mod footage;
pub mod health;
pub mod node;
pub mod ports;
pub mod process;
pub mod samples;
pub mod showroom;
pub mod start;
pub mod station;
pub mod tamper;

mod sys;
