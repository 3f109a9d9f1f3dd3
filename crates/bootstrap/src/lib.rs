//! How machines become a cluster, and later ones nodes of it. No private key leaves the machine that drew it:
//!
//! ```text
//!  each machine              founder's machine                each machine
//!  home::prepare ─ request ─▶ cluster::found ─ admission ────▶ home::join
//!                   (public)                  (sealed for it)
//! ```
//! `dev up` takes the same way within one folder.

pub mod admission;
pub mod authority;
pub mod clock;
pub mod cluster;
pub mod home;
pub mod letter;
pub mod plan;
pub mod restore;
pub mod shares;
pub mod welcome;
