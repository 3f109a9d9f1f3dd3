//! The settings of an off-site archive: what two people approve.

use minicbor::{Decode, Encode};

use crate::{NodeId, Refusal, limits, msg, time::DAY_MS};

const NAME_BYTES_MAX: usize = 32;
const PLACE_BYTES_MAX: usize = 512;
/// Each head brings about twenty objects, and all of them are listed before any is deleted.
const HEADS_MAX: i64 = 30_000;
const RATE_MIN: u64 = 1 << 20;

#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct ArchiveSettings {
    /// The absolute path of a folder, or the address of a bucket.
    #[n(0)]
    pub place: String,
    #[n(1)]
    pub region: String,
    /// The file on each node that holds the keys to the bucket.
    #[n(2)]
    pub credentials: String,
    /// The nodes that reach it; empty for all.
    #[n(3)]
    pub nodes: Vec<NodeId>,
    /// How long each state of the metadata is locked. Stolen credentials cannot destroy the keys sooner, and a disposal cannot either.
    #[n(4)]
    pub key_lock_ms: i64,
    /// The pause between two states of the metadata.
    #[n(5)]
    pub every_ms: i64,
    /// Of all nodes together; 0 for no limit.
    #[n(6)]
    pub bytes_per_second: u64,
    /// For a bucket without Object Lock, how long it keeps every object by a policy of its own.
    #[n(7)]
    pub bucket_retention_ms: Option<i64>,
}

impl ArchiveSettings {
    #[must_use]
    pub fn is_bucket(&self) -> bool {
        self.place.starts_with("https://") || self.place.starts_with("http://")
    }

    /// Warnings for people who rely on it.
    #[must_use]
    pub fn warnings(&self) -> Vec<crate::Message> {
        let plain = self.place.starts_with("http://").then(|| msg!("archive-without-tls"));
        let fixed = self.bucket_retention_ms.map(|ms| msg!("archive-fixed-retention", days = ms / DAY_MS));
        plain.into_iter().chain(fixed).collect()
    }

    /// Whether this node reaches it.
    #[must_use]
    pub fn is_reachable_by_node(&self, node: NodeId) -> bool {
        self.nodes.is_empty() || self.nodes.contains(&node)
    }

    /// The name must fit a metric's label.
    pub fn check_name(name: &str) -> Result<(), Refusal> {
        let is_plain = name.bytes().all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-');
        require_or_refuse(
            is_plain && (1..=NAME_BYTES_MAX).contains(&name.len()),
            msg!("archive-name-invalid", max = NAME_BYTES_MAX),
        )
    }

    /// A trial cluster may have times of seconds.
    pub fn validate(&self, is_trial: bool) -> Result<(), Refusal> {
        let is_text = |text: &str| text.len() <= PLACE_BYTES_MAX && !text.contains(char::is_control);
        let is_path = |text: &str| is_text(text) && text.starts_with('/');
        if self.is_bucket() {
            // The address stands in records, so it holds no password.
            let is_plain = self.place.bytes().all(|byte| byte.is_ascii_graphic() && !b"@?%".contains(&byte));
            require_or_refuse(is_plain && is_text(&self.place), msg!("archive-place-invalid"))?;
            require_or_refuse(is_path(&self.credentials), msg!("archive-credentials-needed"))?;
            require_or_refuse(Self::check_name(&self.region).is_ok(), msg!("archive-region-invalid"))?;
        } else {
            let is_alone = self.credentials.is_empty() && self.region.is_empty();
            require_or_refuse(is_path(&self.place) && is_alone, msg!("archive-place-invalid"))?;
        }
        let (lock_min, every_min) = if is_trial { (1000, 1000) } else { (DAY_MS, 60_000) };
        let are_times = (lock_min..=366 * DAY_MS).contains(&self.key_lock_ms)
            && (every_min.max(self.key_lock_ms / HEADS_MAX)..=self.key_lock_ms / 8).contains(&self.every_ms);
        require_or_refuse(are_times, msg!("archive-times-invalid"))?;
        let fits =
            |kept_ms: i64| self.is_bucket() && (2 * self.key_lock_ms..=self.every_ms * HEADS_MAX).contains(&kept_ms);
        require_or_refuse(self.bucket_retention_ms.is_none_or(fits), msg!("archive-retention-invalid"))?;
        require_or_refuse(
            self.bytes_per_second == 0 || self.bytes_per_second >= RATE_MIN,
            msg!("archive-rate-too-low"),
        )?;
        require_or_refuse(self.nodes.len() <= limits::PAGE_ROWS_MAX, msg!("archive-note-invalid"))
    }
}

fn require_or_refuse(holds: bool, otherwise: crate::Message) -> Result<(), Refusal> {
    if holds { Ok(()) } else { Err(Refusal::invalid(otherwise)) }
}
