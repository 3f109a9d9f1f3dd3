//! What all commands share: the common options, the client that they lead to, and how things are shown. Data goes to stdout,
//! messages to stderr.

pub mod clock;
pub mod lookup;
pub mod output;
pub mod parse;
pub mod profile_file;
pub mod runtime;
pub mod session;
pub mod shown;
pub mod signals;
