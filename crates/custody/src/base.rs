//! The base of all other modules: records, the compliance clock, and checks of what people give.

#[macro_use]
mod macros;

pub mod check;
pub mod clock;
pub mod cluster;
pub mod context;
pub(crate) mod meter;
pub mod names;
pub mod rules;
pub(crate) mod scan;
pub mod step;
pub(crate) mod stored_key;
pub(crate) mod subtable;

pub use strongroom_record::{reading, record};
