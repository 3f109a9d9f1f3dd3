//! The crate as others use it, on real connections.

mod common;
mod fixed;
mod loopback;
