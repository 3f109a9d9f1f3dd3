//! The profiles that are in force, and the minimum retention that follows from them.

pub mod in_force;
pub mod minimum_retention;
