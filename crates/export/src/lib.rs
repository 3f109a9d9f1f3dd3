//! Writes what leaves the cluster: bags with their forms and time-stamps, archives, and disc images (`docs/formats.md`).
//!
//! It prints nothing, and needs neither the rules nor a database: the caller passes in the reader of records
//! (`engine::receipt::CustodyRecords`).

mod make;

mod added;
mod bag;
mod carrier;
mod papers;
mod part;
mod plan;
mod playable;
mod signature;
mod stamp;

pub use carrier::{BagFile, compare_disc_with_image};
pub use make::PackageOrder;
pub use part::FinishedBag;
pub use plan::parse_disc_size;
pub use signature::{AgencySigner, SignatureSource};
pub use stamp::add_time_stamp;
