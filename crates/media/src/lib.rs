//! Finds a file's type, length and time of recording.
//!
//! [`probe`] reads what the content says. [`describe`] weighs that against the name, the file system and what people
//! typed, and keeps the source of each fact. Neither fails: what they cannot establish is unknown. Reading is bounded in
//! bytes, calls and memory, whatever the file claims of itself.

mod audio;
mod chapter;
mod complete;
mod content;
mod cover;
mod describe;
mod dhav;
mod kind;
mod matroska;
mod mp4;
mod mpeg;
mod name;
mod namesakes;
mod photo;
mod reader;
mod riff;
mod stamp;
mod timeline;

pub use chapter::{EarlierChapters, earlier_chapters};
pub use complete::{SentFile, complete};
pub use content::{Content, Track, probe, probe_ends};
pub use describe::{Entry, TypedValues, describe};
pub use kind::{Kind, is_bin, kind};
pub use mpeg::late::{LateTrack, LateTrackSearch};
pub use namesakes::{film_among, film_rank};
pub use reader::ReadAt;
pub use stamp::EmbeddedTime;
pub use strongroom_types::media_facts::FileDescription;
