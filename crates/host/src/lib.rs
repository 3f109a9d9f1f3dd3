//! What the machine offers: outside programs, confined workers, the kernel and systemd.

pub mod platform;
pub mod programs;
pub mod volume;
pub mod worker;
