//! How a long operation reports notes and progress. It prints nothing itself: its caller decides where they go.

use std::io::{self, Read};
use std::sync::atomic::{AtomicU64, Ordering};

use strongroom_i18n::Lang;
use strongroom_types::Message;

/// Takes the notes and the progress of an operation.
pub trait Reporter: Send + Sync {
    /// The language of notes and hints.
    fn lang(&self) -> Lang;

    /// Something that people should know, and that does not end the operation.
    fn note(&self, text: &str);

    /// A step over so many bytes begins.
    fn bytes(&self, name: &str, total_bytes: u64) -> Progress;

    /// A step over so many things begins, which a word of the glossary names.
    fn count(&self, name: &'static str, total: u64) -> Progress;

    /// The text of this reporter's language.
    fn render(&self, message: &Message) -> String {
        self.lang().render(message)
    }
}

/// How far a step is. The step ends when this is dropped.
pub struct Progress {
    position: AtomicU64,
    show: Box<dyn Fn(u64) + Send + Sync>,
}

impl Progress {
    /// `show` is called with each new position.
    pub fn new(show: impl Fn(u64) + Send + Sync + 'static) -> Self {
        Self { position: AtomicU64::new(0), show: Box::new(show) }
    }

    pub fn position(&self) -> u64 {
        self.position.load(Ordering::Relaxed)
    }

    pub fn set_position(&self, position: u64) {
        self.position.store(position, Ordering::Relaxed);
        (self.show)(position);
    }

    pub fn advance(&self, more: u64) {
        (self.show)(self.position.fetch_add(more, Ordering::Relaxed).saturating_add(more));
    }

    /// Counts the bytes that are read.
    pub fn wrap_read<R: Read>(&self, reader: R) -> ProgressReader<'_, R> {
        ProgressReader { progress: self, reader }
    }
}

/// A reader that advances a [`Progress`].
pub struct ProgressReader<'a, R> {
    progress: &'a Progress,
    reader: R,
}

impl<R: Read> Read for ProgressReader<'_, R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.reader.read(buffer).inspect(|count| self.progress.advance(*count as u64))
    }
}
