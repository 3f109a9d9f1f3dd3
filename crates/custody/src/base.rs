//! The base of all other modules: acts, records, the compliance clock, and checks of what people give.

pub(crate) use named::named;

pub mod act;
pub mod check;
pub mod clock;
pub mod cluster;
pub mod context;
pub(crate) mod meter;
mod named;
pub mod record;
pub mod step;
