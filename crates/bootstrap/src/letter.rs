//! Files that people carry from machine to machine. They are text, so that a mail or a chat does not break them, and begin
//! with lines for people, which no program reads.

use std::fmt::Write as _;
use std::path::Path;

use sha2::{Digest, Sha256};
use strongroom_client::Failure;
use strongroom_i18n::text_file;
use strongroom_net::pki;
use strongroom_types::{Message, msg};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LetterKind {
    /// A machine asks to become a node.
    NodeRequest,
    Admission,
    Welcome,
    /// The voters' keys, for a node that may take a voter's place.
    VoterKeys,
    /// The keys that voters are to share next.
    NextKeys,
    /// A new authority of nodes, with its certificate for one of them.
    PeerAuthority,
    /// A new key for renewing certificates, after the authority was replaced.
    RenewalKey,
    /// The state of a stopped node.
    Survey,
    RestoreOrder,
    /// The key for the node that must make the restore plan.
    RestoreKey,
}

/// Hexadecimal digits on a line.
const LINE: usize = 96;
/// Behind the contents.
const SUM_BYTES: usize = 4;

impl LetterKind {
    const ALL: [Self; 10] = [
        Self::NodeRequest,
        Self::Admission,
        Self::Welcome,
        Self::VoterKeys,
        Self::NextKeys,
        Self::PeerAuthority,
        Self::RenewalKey,
        Self::Survey,
        Self::RestoreOrder,
        Self::RestoreKey,
    ];

    /// The line above the contents, and the name of the kind for people.
    fn header_and_label(self) -> (&'static str, Message) {
        match self {
            Self::NodeRequest => ("STRONGROOM NODE REQUEST", msg!("the-node-request-file")),
            Self::Admission => ("STRONGROOM ADMISSION", msg!("the-node-admission-file")),
            Self::Welcome => ("STRONGROOM WELCOME", msg!("the-welcome-file")),
            Self::VoterKeys => ("STRONGROOM VOTER KEYS", msg!("the-shared-voter-keys-file")),
            Self::NextKeys => ("STRONGROOM NEXT KEYS", msg!("the-new-voter-keys-file")),
            Self::PeerAuthority => ("STRONGROOM PEER AUTHORITY", msg!("the-peer-authority-file")),
            Self::RenewalKey => ("STRONGROOM RENEWAL KEY", msg!("the-renewal-key-file")),
            Self::Survey => ("STRONGROOM SURVEY", msg!("the-node-survey-file")),
            Self::RestoreOrder => ("STRONGROOM RESTORE ORDER", msg!("the-restore-order-file")),
            Self::RestoreKey => ("STRONGROOM RESTORE KEY", msg!("the-restore-plan-key-file")),
        }
    }

    /// Whether a file is one of this kind.
    pub fn matches_file(self, path: &Path) -> bool {
        let (mark, _) = self.header_and_label();
        text_file::read(path).is_ok_and(|text| text.lines().any(|line| line.trim() == mark))
    }

    /// Writes one, with lines for people above it.
    pub fn write(self, path: &Path, told: &[String], contents: &[u8]) -> Result<(), Failure> {
        let mut text = String::new();
        for line in told.iter().flat_map(|line| line.lines()) {
            let _ = writeln!(text, "# {line}");
        }
        let _ = writeln!(text, "{}", self.header_and_label().0);
        let digits = hex::encode([contents, &checksum(contents)].concat());
        for start in (0..digits.len()).step_by(LINE) {
            let _ = writeln!(text, "{}", &digits[start..digits.len().min(start + LINE)]);
        }
        Ok(pki::write_certificate(path, &text)?)
    }

    /// Reads one of this kind.
    pub fn read(self, path: &Path) -> Result<Vec<u8>, Failure> {
        let text = text_file::read(path).map_err(|error| {
            let is_denied = error.kind() == std::io::ErrorKind::PermissionDenied;
            let failure = Failure::file_error_mapper("read", path)(error);
            if is_denied { failure.or_hint(msg!("hint-copy-into-node-folder")) } else { failure }
        })?;
        let lines = text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#'));
        let mut lines = lines.peekable();
        let found = lines.next_if(|line| line.starts_with("STRONGROOM "));
        let kind = found.and_then(|mark| Self::ALL.into_iter().find(|kind| kind.header_and_label().0 == mark));
        if kind != Some(self) {
            let found = kind.map_or_else(|| msg!("the-unknown-file-kind"), |kind| kind.header_and_label().1);
            let message = msg!("file-kind-mismatch", path = path.display(), kind = found);
            return Err(
                Failure::usage(message).or_hint(msg!("hint-file-kind-needed", kind = self.header_and_label().1))
            );
        }
        let whole = hex::decode(lines.collect::<String>()).ok().and_then(|mut bytes| {
            let sum = bytes.split_off(bytes.len().checked_sub(SUM_BYTES)?);
            (sum == checksum(&bytes)).then_some(bytes)
        });
        whole.ok_or_else(|| {
            Failure::failed(msg!("file-damaged-in-transit", path = path.display())).or_hint(msg!("hint-resend-as-file"))
        })
    }
}

/// By this a letter that was cut is known. It keeps nobody from changing one: people compare fingerprints for that.
fn checksum(contents: &[u8]) -> [u8; SUM_BYTES] {
    *Sha256::digest(contents).first_chunk().expect("a digest is longer")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_letter_survives_a_mail_and_is_taken_for_no_other() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("n1.request");
        let contents: Vec<u8> = (0..=255).collect();
        LetterKind::NodeRequest.write(&path, &["n1\nd1".to_owned()], &contents).expect("writes");
        assert_eq!(LetterKind::NodeRequest.read(&path).expect("reads"), contents);
        let text = std::fs::read_to_string(&path).expect("reads");
        std::fs::write(&path, text.replace('\n', "\r\n  ")).expect("writes");
        assert_eq!(LetterKind::NodeRequest.read(&path).expect("reads"), contents, "as some mail programs have it");
        assert_eq!(LetterKind::Admission.read(&path).expect_err("another kind").exit_code(), 2);
        std::fs::write(&path, &text[..text.len() - 3]).expect("writes");
        assert_eq!(LetterKind::NodeRequest.read(&path).expect_err("cut").exit_code(), 1);
        std::fs::write(&path, "hello").expect("writes");
        assert_eq!(LetterKind::NodeRequest.read(&path).expect_err("something else").exit_code(), 2);
    }
}
