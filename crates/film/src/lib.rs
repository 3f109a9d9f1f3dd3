//! Plays, cuts, masks and transcribes footage.
//!
//! [`ffmpeg`] converts for viewers and makes derived items, [`player`] serves an item to a program on this machine, and
//! [`transcript`] reads and writes WebVTT. This crate has no rights of its own: it reads under its caller's session.

pub mod ffmpeg;
pub mod media;
pub mod player;
pub mod transcript;
