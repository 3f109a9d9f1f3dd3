//! The only way to the parsers: a job for a worker, which has limits of time and memory.
//!
//! The caller sends the beginning of the file, and then the parts that the worker asks for. So the file stays with the caller,
//! and so does its key.

mod remote_file;

use std::io;

use minicbor::{Decode, Encode};
use strongroom_host::worker::{Channel, Limits, Parser, Stopped};

use crate::mpeg::late::{LateTrack, Search};
use crate::reader::{PART_BYTES_MAX, ReadAt};
use crate::{Content, probe};
use remote_file::{BLOCK_BYTES, RemoteFile};

/// How many files a program parses at once.
pub const FILES_AT_ONCE: usize = 8;

/// For the program's start, which must know every parser.
pub static PARSER: Parser = Parser::new(
    "media",
    Limits { processor_seconds: 10, memory_mib: 128, jobs_at_once: FILES_AT_ONCE, keeps_workers: true },
    serve_job,
);

/// A search through the parts of an MPEG stream, in order. Each part is a job of its own, so the stream may have any length.
#[derive(Clone, Default, Encode, Decode)]
pub struct LateTrackSearch {
    #[n(0)]
    search: Search,
    #[n(1)]
    late_tracks: Vec<LateTrack>,
    #[n(2)]
    has_video_and_audio: bool,
}

/// Bytes follow each: the first block of the file, or the next part of the stream.
#[derive(Encode, Decode)]
enum Job {
    #[n(0)]
    Probe {
        #[n(0)]
        size_bytes: u64,
        #[n(1)]
        skips_middle: bool,
    },
    #[n(1)]
    Scan(#[n(0)] Search),
}

/// What a worker says during [`Job::Probe`].
#[derive(Encode, Decode)]
enum Step {
    /// The answer is these bytes, or none if they cannot be read.
    #[n(0)]
    Read {
        #[n(0)]
        offset: u64,
        #[n(1)]
        count: usize,
    },
    #[n(1)]
    Done(#[n(0)] Box<Content>),
}

/// Reads what a file says of itself. It blocks.
pub fn probe_content(size_bytes: u64, read_at: &mut ReadAt<'_>) -> Result<Content, Stopped> {
    probe_in_worker(size_bytes, &Job::Probe { size_bytes, skips_middle: false }, read_at)
}

/// The same where each read is dear: pauses are looked for only in a file that has an index of its samples.
pub fn probe_skipping_middle(size_bytes: u64, read_at: &mut ReadAt<'_>) -> Result<Content, Stopped> {
    probe_in_worker(size_bytes, &Job::Probe { size_bytes, skips_middle: true }, read_at)
}

impl LateTrackSearch {
    /// With `awaits_header`, a picture begins only where it can first be decoded: a file that was cut between two key
    /// frames has packets before that.
    #[must_use]
    pub fn new(awaits_header: bool) -> Self {
        Self { search: Search::new(awaits_header), ..Self::default() }
    }

    /// The search after one more part. It blocks.
    pub fn with_next_part(&self, part: &[u8]) -> Result<Self, Stopped> {
        PARSER.run_job(|worker| {
            worker.send(&Job::Scan(self.search.clone()))?;
            worker.send_bytes(part)?;
            worker.receive()
        })
    }

    #[must_use]
    pub const fn scanned_byte_count(&self) -> u64 {
        self.search.scanned_byte_count()
    }

    /// Whether both a picture and a sound have begun.
    #[must_use]
    pub const fn has_video_and_audio(&self) -> bool {
        self.has_video_and_audio
    }

    #[must_use]
    pub fn late_tracks(&self) -> &[LateTrack] {
        &self.late_tracks
    }
}

fn probe_in_worker(size_bytes: u64, job: &Job, read_at: &mut ReadAt<'_>) -> Result<Content, Stopped> {
    let mut read = |offset: u64, count: usize| {
        let mut bytes = vec![0; count];
        read_at(offset, &mut bytes).map(|()| bytes).unwrap_or_default()
    };
    let head = read(0, usize::try_from(size_bytes).unwrap_or(BLOCK_BYTES).min(BLOCK_BYTES));
    if !probe::needs_parser(&head) {
        return Ok(probe::content_from_head(&head));
    }
    PARSER.run_job(|worker| {
        worker.send(job)?;
        worker.send_bytes(&head)?;
        loop {
            match worker.receive()? {
                Step::Done(content) => return Ok(*content),
                Step::Read { offset, count } => {
                    if count as u64 > PART_BYTES_MAX.min(size_bytes.saturating_sub(offset)) || count == 0 {
                        return Err(io::ErrorKind::InvalidData.into());
                    }
                    worker.send_bytes(&read(offset, count))?;
                }
            }
        }
    })
}

fn serve_job(caller: &mut Channel) -> io::Result<()> {
    let job = caller.receive()?;
    let bytes = caller.receive_bytes()?;
    match job {
        Job::Probe { size_bytes, skips_middle } => {
            let mut file = RemoteFile::new(size_bytes, bytes, |offset, count| {
                caller.send(&Step::Read { offset, count })?;
                caller.receive_bytes()
            });
            let content = probe::parse_file(size_bytes, skips_middle, &mut |offset, into| file.read_at(offset, into));
            caller.send(&Step::Done(Box::new(content)))
        }
        Job::Scan(mut search) => {
            search.scan_part(&bytes);
            let late_tracks = search.late_tracks();
            let has_video_and_audio = search.has_video_and_audio();
            caller.send(&LateTrackSearch { search, late_tracks, has_video_and_audio })
        }
    }
}
