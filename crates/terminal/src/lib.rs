//! Shared by all commands: the common options, the client that they lead to, and output. Data goes to stdout,
//! messages to stderr.

pub mod clock;
pub mod lookup;
mod nouns;
pub mod output;
pub mod parse;
pub mod passphrase;
pub mod profile_file;
pub mod runtime;
pub mod session;
pub mod shown;
pub mod signals;
