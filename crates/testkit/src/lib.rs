//! What tests of whole clusters share. It knows the product by its binary alone: a test names the binary, and everything
//! goes through its command line, real processes, TLS and disks. Only [`passkey`] uses the client, as a console does.

pub mod boots;
pub mod chinese;
pub mod clocks;
pub mod cluster;
pub mod crashes;
pub mod damage;
pub mod dock;
pub mod healing;
pub mod network;
pub mod passkey;
pub mod powercut;
pub mod repairs;
pub mod rounds;
pub mod shim;
pub mod stations;
pub mod tsa;
pub mod uplink;

mod data;
mod history;
mod lines;
mod ports;
mod random;
mod wait;

pub use cluster::{Cluster, Shape};
pub use data::seeded_random_bytes;
pub use network::{Link, Network};
pub use ports::reserve_three_consecutive_ports;
pub use powercut::Loss;
pub use random::Random;
pub use shim::Shim;
pub use uplink::{Relay, Uplink};
pub use wait::{poll_until_true_or_timeout, sleep_with_backoff, trial_cluster_timing, wait_for};
