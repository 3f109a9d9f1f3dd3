//! A witness 见证方 (C2SP tlog-witness), and all that it keeps.
//! Each file is replaced whole and synced, and `checkpoint` is synced before its cosignature leaves.
//!
//! ```text
//!  key            its name and its secret
//!  policy         whose checkpoints it takes
//!  checkpoint     the one that it cosigned last, or `none`
//!  refused-DAY-KIND   the first such refusal of a day, never replaced: why, when, its own checkpoint, and the request
//! ```
//!
//! Without a sound `checkpoint` it cosigns nothing: a witness that has forgotten would vouch for any history.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

use sha2::{Digest as _, Sha256};
use strongroom_client::Failure;
use strongroom_client::report::Reporter;
use strongroom_i18n::text_file;
use strongroom_ledger::witness::{self, SIZE_TYPE, WitnessRefusal};
use strongroom_ledger::{CosignerKey, KeyName, Policy, SignedCheckpoint, TreeHead, VerifierKey};
use strongroom_net::pki;
use strongroom_net::web::{self, Reply, WebRequest};
use strongroom_types::{Clock, Message, UnixMillis, argument, msg, with_causes};
use tokio::net::TcpListener;
use zeroize::Zeroizing;

const KEY: &str = "key";
const POLICY: &str = "policy";
const CHECKPOINT: &str = "checkpoint";
const NONE: &str = "none\n";
const REFUSED: &str = "refused-";
const ROLLBACK: &str = "rollback";
const FORK: &str = "fork";
/// Has a file of its own, because strangers can cause the other two by sending real checkpoints again.
const TWO_ROOTS: &str = "two-roots";

pub struct WitnessFolder {
    path: PathBuf,
    key: CosignerKey,
    /// The refusal that was told last; a cluster repeats itself every few seconds.
    told: String,
}

/// The checkpoint that a witness cosigned last.
pub struct LastCosigned {
    pub head: TreeHead,
    pub at: Option<UnixMillis>,
    pub note: String,
}

impl WitnessFolder {
    pub fn create(path: PathBuf, name: &KeyName, policy: &Policy, seed: &[u8; 32]) -> Result<Self, Failure> {
        let has_cosigned = fs::read(path.join(CHECKPOINT)).is_ok_and(|note| note != NONE.as_bytes());
        if has_cosigned || path.join(KEY).exists() {
            return Err(Failure::failed(msg!("path-already-exists", path = path.display()))
                .or_hint(msg!("hint-new-witness-folder")));
        }
        if !path.is_dir() {
            fs::create_dir(&path).map_err(Failure::file_error_mapper("write", &path))?;
        }
        File::open(path.join(".."))
            .and_then(|above| above.sync_all())
            .map_err(Failure::file_error_mapper("write", &path))?;
        pki::write_certificate(&path.join(POLICY), &policy.to_string())?;
        pki::write_certificate(&path.join(CHECKPOINT), NONE)?;
        // The key comes last: without it, the same command starts again.
        let seed = Zeroizing::new(hex::encode(seed));
        pki::write_secret(&path.join(KEY), Zeroizing::new(format!("{name} {}\n", *seed)).as_bytes())?;
        Self::open(path)
    }

    pub fn open(path: PathBuf) -> Result<Self, Failure> {
        let file = path.join(KEY);
        let text = Zeroizing::new(fs::read_to_string(&file).map_err(Failure::file_error_mapper("read", &file))?);
        let key = text.trim_end().split_once(' ').and_then(|(name, digits)| {
            let mut seed = Zeroizing::new([0; 32]);
            hex::decode_to_slice(digits, seed.as_mut_slice()).ok()?;
            CosignerKey::from_seed(name.parse().ok()?, seed).ok()
        });
        Ok(Self { key: key.ok_or_else(|| damaged_state_failure(&file))?, path, told: String::new() })
    }

    /// Keeps a second server out, for as long as the answer is held.
    pub fn lock(&self) -> Result<File, Failure> {
        let file = File::open(self.path.join(KEY)).map_err(Failure::file_error_mapper("read", &self.path))?;
        file.try_lock().map_err(|_| Failure::failed(msg!("witness-already-running", path = self.path.display())))?;
        Ok(file)
    }

    pub const fn verifier_key(&self) -> &VerifierKey {
        self.key.verifier()
    }

    pub fn read_trusted_policy(&self) -> Result<Policy, Failure> {
        read_policy(&self.path.join(POLICY))
    }

    pub fn replace_trusted_policy(&self, policy: &Policy) -> Result<(), Failure> {
        if self.read_trusted_policy()?.origin() != policy.origin() {
            return Err(Failure::failed(msg!("witness-cluster-mismatch")));
        }
        Ok(pki::write_certificate(&self.path.join(POLICY), &policy.to_string())?)
    }

    pub fn read_last_cosigned(&self) -> Result<LastCosigned, Failure> {
        let file = self.path.join(CHECKPOINT);
        let note = fs::read_to_string(&file).map_err(Failure::file_error_mapper("read", &file))?;
        if note == NONE {
            return Ok(LastCosigned { head: TreeHead::EMPTY, at: None, note });
        }
        let signed = SignedCheckpoint::parse_canonical(note.as_bytes()).map_err(|_| damaged_state_failure(&file))?;
        let own = signed
            .cosignatures()
            .iter()
            .find(|line| self.verifier_key().verifies_cosignature(signed.checkpoint(), line));
        Ok(LastCosigned {
            head: signed.checkpoint().head(),
            at: Some(own.ok_or_else(|| damaged_state_failure(&file))?.time()),
            note,
        })
    }

    /// The files of refusals, each with its reason.
    pub fn list_refusal_files(&self) -> Result<Vec<(String, String)>, Failure> {
        let mut refused = Vec::new();
        for entry in fs::read_dir(&self.path).map_err(Failure::file_error_mapper("read", &self.path))? {
            let file = entry.map_err(Failure::file_error_mapper("read", &self.path))?.path();
            if file.file_name().is_some_and(|name| name.to_string_lossy().starts_with(REFUSED)) {
                let text = fs::read_to_string(&file).map_err(Failure::file_error_mapper("read", &file))?;
                refused.extend(text.lines().next().map(|why| (file.display().to_string(), why.to_owned())));
            }
        }
        refused.sort();
        Ok(refused)
    }

    /// Answers the calls of C2SP tlog-witness until it is dropped. The caller holds [`Self::lock`].
    pub async fn serve(self, listener: TcpListener, clock: Arc<dyn Clock>, reporter: Arc<dyn Reporter>) {
        // Comparing and storing are one step, or two requests could both continue the same checkpoint.
        let folder = Mutex::new(self);
        let answer = move |asked: WebRequest<'_>| {
            let mut folder = folder.lock().unwrap_or_else(PoisonError::into_inner);
            let answered = match asked {
                WebRequest::Post("/add-checkpoint", request) => {
                    folder.answer_add_checkpoint(&*reporter, request, clock.wall())
                }
                WebRequest::Get(path) => folder.answer_checkpoint_request(path),
                WebRequest::Post(..) => Ok(Reply::plain_text(404, "")),
            };
            answered.unwrap_or_else(|failure| {
                reporter.note(&failure.render(reporter.lang()));
                Reply::plain_text(500, "")
            })
        };
        web::serve(listener, Arc::new(answer)).await;
    }

    /// The last checkpoint. Monitors ask for it under the SHA-256 of the log's origin.
    fn answer_checkpoint_request(&self, path: &str) -> Result<Reply, Failure> {
        let origin = hex::encode(Sha256::digest(self.read_trusted_policy()?.origin().as_str()));
        let last = self.read_last_cosigned()?;
        let is_there = last.at.is_some() && (path == "/checkpoint" || path == format!("/{origin}/checkpoint"));
        Ok(if is_there { Reply::plain_text(200, last.note) } else { Reply::plain_text(404, "") })
    }

    /// Answers `add-checkpoint`. The files are read each time, so that memory never differs from them after a write has failed.
    fn answer_add_checkpoint(
        &mut self,
        reporter: &dyn Reporter,
        request: &[u8],
        now: UnixMillis,
    ) -> Result<Reply, Failure> {
        let last = self.read_last_cosigned()?;
        let objection = match witness::verify_request(&self.read_trusted_policy()?, last.head, request) {
            Ok(signed) => return self.cosign_and_store(signed, now),
            Err(objection) => objection,
        };
        let (why, kind) = explain_refusal(objection, last.head.size);
        if (kind.is_some() || objection == WitnessRefusal::NotSigned) && why.render_english() != self.told {
            reporter.note(&format!("{now} {}", reporter.lang().render(&why)));
            let file = kind.map(|kind| self.path.join(format!("{REFUSED}{:.10}-{kind}", now.to_string())));
            if let Some(file) = file.filter(|file| !file.exists()) {
                let evidence = format!(
                    "{}\n{now}\n\n{}\n{}",
                    why.render_frozen_wording(),
                    last.note,
                    String::from_utf8_lossy(request)
                );
                pki::write_certificate(&file, &evidence)?;
            }
            self.told = why.render_english();
        }
        Ok(match objection.http_status() {
            409 => {
                Reply { content_type: SIZE_TYPE.to_owned(), ..Reply::plain_text(409, format!("{}\n", last.head.size)) }
            }
            status => Reply::plain_text(status, format!("{}\n", why.render_english())),
        })
    }

    fn cosign_and_store(&self, signed: SignedCheckpoint, now: UnixMillis) -> Result<Reply, Failure> {
        let line = self.key.cosign(signed.checkpoint(), now).map_err(|error| Failure::failed(argument!(error)))?;
        let kept = signed.with_cosignature(line.clone()).map_err(|error| Failure::failed(argument!(error)))?;
        pki::write_certificate(&self.path.join(CHECKPOINT), &kept.to_string())?;
        Ok(Reply::plain_text(200, line.to_string()))
    }
}

pub fn read_policy(file: &Path) -> Result<Policy, Failure> {
    let text = text_file::read(file).map_err(Failure::file_error_mapper("read", file))?;
    Policy::parse_canonical(&text).map_err(|error| {
        Failure::from_operation_and_cause(msg!("path-unreadable", path = file.display()), with_causes!(error))
    })
}

/// The objection as a message, and its kind if evidence of it is kept.
fn explain_refusal(objection: WitnessRefusal, seen: u64) -> (Message, Option<&'static str>) {
    match objection {
        WitnessRefusal::Malformed | WitnessRefusal::OtherOldSize => (msg!("witness-protocol-violation"), None),
        WitnessRefusal::OtherLog => (msg!("witness-cluster-mismatch"), None),
        WitnessRefusal::NotSigned => (msg!("witness-refused-missing-signatures"), None),
        WitnessRefusal::Shorter { size } => (msg!("witness-refused-rollback", size, cosigned = seen), Some(ROLLBACK)),
        WitnessRefusal::NotContinued { size } => {
            (msg!("witness-refused-inconsistent-ledger", size, cosigned = seen), Some(FORK))
        }
        WitnessRefusal::OtherRoot => (msg!("witness-refused-same-size-fork", size = seen), Some(TWO_ROOTS)),
    }
}

fn damaged_state_failure(file: &Path) -> Failure {
    Failure::failed(msg!("witness-state-damaged", path = file.display())).or_hint(msg!("hint-new-witness-folder"))
}
