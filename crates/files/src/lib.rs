//! Files on the machine that runs a command, a station or a console: writes that survive a crash, names in any encoding,
//! and copies that rest encrypted.

pub mod at_rest;
pub mod file;
pub mod file_name;
pub mod together;
