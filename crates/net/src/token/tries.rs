//! A note on disk of how a token answered the PIN in a file, so that no restart tries a wrong PIN again.
//!
//! A try is synced before the token sees the PIN. This module never gets the PIN or its length, because a digest of a PIN is
//! guessed in seconds. It tells PINs apart by when their file was written.

use std::fs::{File, TryLockError};
use std::io::{self, Read as _};
use std::os::unix::fs::{FileExt as _, MetadataExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};
use strongroom_files::file;
use strongroom_types::Message;

use super::error::TokenError;

/// Many tokens lock at the third, and a script may write the same wrong PIN anew before each start.
const FAILURES_MAX: u8 = 2;
/// A note is overwritten within one sector, so it cannot be torn and needs no new space.
const NOTE_BYTES: usize = 256;
const LOCK_PAUSE: Duration = Duration::from_millis(20);
const LOCK_PAUSES_MAX: u32 = 3000;

/// One writing of a PIN file: its inode and time. None where that says nothing about the PIN.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
pub(super) struct Writing(Option<(u64, i64, i64)>);

/// The note of one token and one PIN file. It is locked, so that programs which start together try once.
pub(super) struct Tries {
    file: File,
    path: PathBuf,
    pin_file: PathBuf,
    before: Note,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Verdict {
    Accepted,
    Refused,
    /// The token did not look at the PIN.
    NotTried,
    /// The token failed in a way that may or may not have cost a try.
    Unclear,
}

#[derive(Clone, Copy, Debug, Default, Deserialize, Serialize)]
struct Note {
    writing: Writing,
    /// The token's last answer to this writing was yes.
    accepted: bool,
    /// Tries since the last yes, with or without an answer.
    failures: u8,
}

impl Writing {
    pub(super) fn from_pin_file(pin_file: &Path) -> Self {
        // systemd writes a credential anew at each start.
        let is_credential = path_from_env("CREDENTIALS_DIRECTORY").is_some_and(|folder| pin_file.starts_with(folder));
        let found = pin_file.metadata().ok().filter(|found| found.is_file() && !is_credential);
        Self(found.map(|found| (found.ino(), found.mtime(), found.mtime_nsec())))
    }

    pub(super) const fn is_known(self) -> bool {
        self.0.is_some()
    }
}

impl Tries {
    /// Opens the note in the first place that takes it: the user's state, the service's cache, or beside the PIN file.
    /// None if no place does.
    pub(super) fn open_note_file(token: &[String], pin_file: &Path) -> Result<Option<Self>, TokenError> {
        let state = path_from_env("XDG_STATE_HOME").or_else(|| Some(path_from_env("HOME")?.join(".local/state")));
        let beside = pin_file.parent().map(Path::to_owned);
        let places = [state.map(|state| state.join("strongroom")), path_from_env("CACHE_DIRECTORY"), beside];
        Self::open_note_in_first_usable(places.into_iter().flatten(), token, pin_file)
    }

    fn open_note_in_first_usable(
        places: impl Iterator<Item = PathBuf>,
        token: &[String],
        pin_file: &Path,
    ) -> Result<Option<Self>, TokenError> {
        let name = hex::encode(&Sha256::digest(format!("{}\n{}", token.join("\n"), pin_file.display()))[..8]);
        for folder in places.map(|place| place.join("pin-tries")) {
            let path = folder.join(&name);
            if let Ok(file) = file::create_folder_durably(&folder).and_then(|()| open_or_create_note_file(&path)) {
                let before = lock_and_read_note(&file, &path).map_err(|error| note_failure_error(&path, &error))?;
                return Ok(Some(Self { file, path, pin_file: pin_file.to_owned(), before }));
            }
        }
        Ok(None)
    }

    /// Notes a try, or forbids it. `saw_wrong_pin` is the token's own word that its last login failed.
    pub(super) fn record_or_refuse_try(&self, writing: Writing, saw_wrong_pin: bool) -> Result<(), TokenError> {
        let failures = self.before.failures;
        let accepted = self.was_pin_accepted(writing);
        // A power cut in the middle of a login must not keep a voter from its key. So a PIN that was right gets another try.
        let is_spent = failures > 0 && self.before.writing == writing && (!accepted || saw_wrong_pin);
        if is_spent || failures >= FAILURES_MAX {
            return Err(self.tries_spent_error(writing, failures));
        }
        self.write_note(Note { writing, accepted, failures: failures + 1 })
    }

    /// Notes the token's answer. A refusal comes back as the error that says how to go on.
    pub(super) fn record_verdict(self, writing: Writing, verdict: Verdict) -> Result<(), TokenError> {
        let failures = self.before.failures + 1;
        match verdict {
            Verdict::Accepted => self.write_note(Note { writing, accepted: true, failures: 0 }),
            Verdict::Refused => {
                self.write_note(Note { writing, accepted: false, failures })?;
                Err(self.tries_spent_error(writing, failures))
            }
            Verdict::Unclear if !self.was_pin_accepted(writing) => Ok(()),
            Verdict::Unclear | Verdict::NotTried => self.write_note(self.before),
        }
    }

    fn was_pin_accepted(&self, writing: Writing) -> bool {
        self.before.accepted && self.before.writing == writing
    }

    fn tries_spent_error(&self, writing: Writing, failures: u8) -> TokenError {
        let path = self.pin_file.clone();
        if writing.is_known() && failures < FAILURES_MAX {
            TokenError::PinFileSpent { path }
        } else {
            TokenError::TriesSpent { path, note: self.path.clone() }
        }
    }

    fn write_note(&self, note: Note) -> Result<(), TokenError> {
        let write = || {
            self.file.write_all_at(format!("{:NOTE_BYTES$}", serde_json::to_string(&note)?).as_bytes(), 0)?;
            self.file.sync_data()
        };
        write().map_err(|error| note_failure_error(&self.path, &error))
    }
}

fn path_from_env(name: &str) -> Option<PathBuf> {
    std::env::var_os(name).map(PathBuf::from).filter(|path| path.is_absolute())
}

fn open_or_create_note_file(path: &Path) -> io::Result<File> {
    File::options().read(true).write(true).create(true).truncate(false).mode(0o600).open(path)
}

fn lock_and_read_note(file: &File, path: &Path) -> io::Result<Note> {
    for pauses in 0.. {
        match file.try_lock() {
            Ok(()) => break,
            Err(TryLockError::WouldBlock) if pauses < LOCK_PAUSES_MAX => std::thread::sleep(LOCK_PAUSE),
            Err(error) => return Err(error.into()),
        }
    }
    let mut bytes = Vec::new();
    if file.take(NOTE_BYTES as u64).read_to_end(&mut bytes)? == 0 {
        return file::sync_parent_folder(path).map(|()| Note::default());
    }
    // A damaged note may have told of a wrong PIN.
    Ok(serde_json::from_slice(&bytes).unwrap_or_else(|_| Note { failures: FAILURES_MAX, ..Note::default() }))
}

fn note_failure_error(path: &Path, error: &io::Error) -> TokenError {
    TokenError::NotNoted { path: path.to_owned(), error: Message::english_prose(error) }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each word is a start: the writing of the PIN file, and the token's answer. `k` kills the program before the answer,
    /// and `!` says that the token tells of a wrong PIN. Gives `+` for each start that reached the token.
    fn simulate_program_starts(story: &str) -> String {
        let folder = tempfile::tempdir().unwrap();
        let start = |word: &str| {
            let writing = Writing(Some((1, word[..1].parse().unwrap(), 0)));
            let places = ["/dev/null".into(), folder.path().to_owned()];
            let tries = Tries::open_note_in_first_usable(places.into_iter(), &[], Path::new("/pin")).unwrap().unwrap();
            if tries.record_or_refuse_try(writing, word.ends_with('!')).is_err() {
                return '-';
            }
            match &word[1..2] {
                "y" => tries.record_verdict(writing, Verdict::Accepted).unwrap(),
                "n" => assert!(matches!(
                    tries.record_verdict(writing, Verdict::Refused),
                    Err(TokenError::PinFileSpent { .. } | TokenError::TriesSpent { .. })
                )),
                "a" => tries.record_verdict(writing, Verdict::NotTried).unwrap(),
                "?" => tries.record_verdict(writing, Verdict::Unclear).unwrap(),
                _ => {}
            }
            '+'
        };
        story.split(' ').map(start).collect()
    }

    #[test]
    fn a_pin_reaches_the_token_again_only_if_nothing_speaks_against_it() {
        for (what, story, reached) in [
            ("a wrong file is mended", "1n 1n 1n 2y 2y", "+--++"),
            ("the token's PIN is changed", "1y 1n 1n 2y", "++-+"),
            ("a crash at the first try", "1k 1n 2y", "+-+"),
            ("power cuts with the right PIN", "1y 1k 1y 1k 1y", "+++++"),
            ("a crash hides a refusal that the token tells of", "1y 1k 1n! 2y!", "++-+"),
            ("a module that crashes at each wrong PIN", "1y 1k 1k 1k", "+++-"),
            ("a script writes the wrong PIN before each start", "1n 2n 3n 4n", "++--"),
            ("an outage of the device", "1a 1y 1? 1? 1? 1y", "++++++"),
            ("another code for a wrong PIN", "1? 1? 2y", "+-+"),
        ] {
            assert_eq!(simulate_program_starts(story), reached, "{what}");
        }
    }

    #[test]
    fn a_damaged_note_forbids_a_try_and_a_read_only_machine_has_none() {
        let folder = tempfile::tempdir().unwrap();
        let open = |place: &Path| {
            Tries::open_note_in_first_usable([place.to_owned()].into_iter(), &[], Path::new("/pin")).unwrap()
        };
        assert!(open(Path::new("/dev/null")).is_none());
        std::fs::write(open(folder.path()).unwrap().path, "damaged").unwrap();
        let begun = open(folder.path()).unwrap().record_or_refuse_try(Writing::default(), false);
        assert!(matches!(begun, Err(TokenError::TriesSpent { .. })));
    }
}
