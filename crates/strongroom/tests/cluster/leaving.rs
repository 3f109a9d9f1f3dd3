//! What leaves the cluster, made by the real binary and checked by other people's programs.

mod fixture;

mod derived;
mod forks;
mod forms;
mod packages;
mod page;
mod verifying;
mod witnesses;
