//! Arguments that several commands of `strongroom cluster` share.

use clap::Args;
use strongroom_i18n::units::parse_duration_ms;
use strongroom_terminal::parse;

#[derive(Debug, Args)]
pub(crate) struct Why {
    #[arg(long, value_name = "TEXT")]
    pub(crate) reason: String,
}

/// The end of a proposal that waits for its second person.
#[derive(Debug, Args)]
pub(crate) struct Withdrawal {
    #[arg(value_parser = parse::parse_record_number)]
    pub(crate) record: u64,
    #[arg(long, value_name = "TEXT")]
    pub(crate) reason: String,
}

/// A pause that ends by itself.
#[derive(Debug, Args)]
pub(crate) struct Pause {
    #[arg(long = "for", value_name = "LENGTH", value_parser = parse_duration_ms)]
    pub(crate) rest_ms: i64,
    #[arg(long, value_name = "TEXT")]
    pub(crate) reason: String,
}
