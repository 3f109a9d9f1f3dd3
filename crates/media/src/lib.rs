//! Finds a file's type, length and time of recording.
//!
//! [`probe_content`] reads what the content says. [`decide_file_facts`] weighs that against the name, the file system
//! and what people typed, and keeps the source of each fact. What they cannot establish is unknown.
//!
//! What a parser reads is bounded by the size of its file, whatever the file claims of itself. In case one has a fault, the
//! parsers are private, and run only in a confined worker. If that is [`Stopped`], the content is unknown.

mod audio;
mod chapter;
mod complete;
mod confined;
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
mod probe;
mod reader;
mod riff;
mod stamp;
mod timeline;

pub use chapter::{EarlierChapters, earlier_chapter_names};
pub use complete::{SentFile, complete_description};
pub use confined::{FILES_AT_ONCE, LateTrackSearch, PARSER, probe_content, probe_skipping_middle};
pub use content::{Content, Track};
pub use describe::{Entry, TypedValues, decide_file_facts};
pub use kind::{Kind, classify_file, is_recycle_bin};
pub use mpeg::late::LateTrack;
pub use namesakes::{companion_owner_rank, find_companion_owner};
pub use probe::needs_parser;
pub use reader::ReadAt;
pub use stamp::EmbeddedTime;
pub use strongroom_host::worker::Stopped;
pub use strongroom_types::media_facts::FileDescription;
