//! The six recordings and their files. An item's id says which bytes it has, so the product is never asked that.

use std::fmt;

use strongroom_custody::{
    command::{CommitProgress, OpenUpload, Seal, SealOriginal},
    item::{
        Description, ReceivedOriginal,
        manifest::{ChunkEntry, CommittedChunks, ManifestRun},
    },
};
use strongroom_types::{
    ChunkDigest, ChunkIndex, ItemDigest, ItemId, MediaType, PlacementEpoch, Sha256Digest, SubtreeValue, UnixMillis,
    UploadEpoch, VolumeId,
    media_facts::{Finding, MediaFacts},
    takeover,
};

use crate::agency::{CAMERAS, MINUTE, NODE, OFFICERS, TAKEOVER, UNITS, parse_id};

/// Cameras use their names again, and the last is marked as important.
pub(crate) const NAMES: [&str; 3] = ["MOV1", "MOV2", "MOV3_IMP"];

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Recording(pub(crate) u8);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum File {
    Film,
    /// It has the name of the film, and is a recording of its own.
    Photo,
    Log,
    Preview,
    Clip,
    Transcript,
    Masked,
    /// The scan of a signed approval.
    Form,
}

/// The bytes that all uploads of a file have.
pub(crate) type Content = (Recording, File);

/// One upload of a file.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Item {
    pub(crate) recording: Recording,
    pub(crate) file: File,
    pub(crate) number: u16,
}

impl Recording {
    pub(crate) const ALL: [Self; 6] = [Self(0), Self(1), Self(2), Self(3), Self(4), Self(5)];

    pub(crate) fn camera(self) -> &'static str {
        CAMERAS[usize::from(self.0 % 3)]
    }

    /// Who is given its camera first.
    pub(crate) fn officer(self) -> &'static str {
        OFFICERS[usize::from(self.0 % 3)]
    }

    pub(crate) fn unit(self) -> &'static str {
        UNITS[usize::from(self.0 % 3 / 2)]
    }

    /// Two recordings of one name are of one camera on other days, or of two cameras that may turn out to be one.
    pub(crate) fn file_stem(self) -> &'static str {
        NAMES[[0, 1, 0, 2, 1, 1][usize::from(self.0)]]
    }

    /// A word that stands for its content. All its files have it in a label.
    pub(crate) fn marker_word(self) -> String {
        format!("marker{}", self.0)
    }
}

impl File {
    const ALL: [Self; 8] =
        [Self::Film, Self::Photo, Self::Log, Self::Preview, Self::Clip, Self::Transcript, Self::Masked, Self::Form];

    pub(crate) fn is_film_or_photo(self) -> bool {
        matches!(self, Self::Film | Self::Photo)
    }

    pub(crate) fn is_companion(self) -> bool {
        matches!(self, Self::Log | Self::Preview)
    }

    pub(crate) fn is_derived(self) -> bool {
        matches!(self, Self::Clip | Self::Transcript | Self::Masked)
    }

    pub(crate) fn is_companion_or_derived(self) -> bool {
        self.is_companion() || self.is_derived()
    }

    pub(crate) fn file_name_for_stem(self, name: &str) -> String {
        let endings = [".MP4", ".JPG", ".gps", ".LRV", "-clip.mp4", "-words.vtt", "-masked.mkv", "-form.pdf"];
        format!("{name}{}", endings[self as usize])
    }
}

impl Item {
    pub(crate) fn from_id(id: ItemId) -> Self {
        let bytes = id.as_bytes();
        let number = u16::from_le_bytes([bytes[0], bytes[1]]);
        Self { number, recording: Recording(bytes[2]), file: File::ALL[usize::from(bytes[3])] }
    }

    pub(crate) fn id(self) -> ItemId {
        let (mut bytes, [low, high]) = ([0x11; 16], self.number.to_le_bytes());
        bytes[..4].copy_from_slice(&[low, high, self.recording.0, self.file as u8]);
        ItemId::new(bytes)
    }

    pub(crate) fn content_identity(self) -> Content {
        (self.recording, self.file)
    }

    pub(crate) fn has_bytes_of(self, other: Self) -> bool {
        self.content_identity() == other.content_identity()
    }

    /// As a station describes it. A companion names its film if both come in one run.
    pub(crate) fn description(self, start: UnixMillis, film: Option<Self>) -> Description {
        let (marker, is_companion) = (self.recording.marker_word(), self.file.is_companion());
        let media_type = match self.file {
            File::Photo => Some(MediaType::Photo),
            File::Form => Some(MediaType::Document),
            _ => None,
        };
        Description {
            device: parse_id(self.recording.camera()),
            unit: parse_id(self.recording.unit()),
            file_name: self.file.file_name_for_stem(self.recording.file_stem()),
            recorded_start: start,
            recorded_end: start.plus_ms(20 * MINUTE),
            activity: None,
            labels: [("note".to_owned(), marker)].into(),
            media_type,
            device_proof: None,
            file_name_bytes: None,
            derived: None,
            facts: Some(MediaFacts { is_companion, companion_of: film.map(Self::id), ..MediaFacts::UNKNOWN }.into()),
        }
    }

    pub(crate) fn seal_original_command(self, description: Description) -> SealOriginal {
        SealOriginal { open: self.open_upload_command(description), step: one_chunk(), end: self.size_and_digests() }
    }

    pub(crate) fn open_upload_command(self, description: Description) -> OpenUpload {
        let wrapped_key = vec![1; 4].into();
        OpenUpload { item: self.id(), recovers: None, size_bytes: None, description, wrapped_key, gateway: NODE }
    }

    pub(crate) fn progress_command(self) -> CommitProgress {
        CommitProgress {
            item: self.id(),
            epoch: UploadEpoch(0),
            first: ChunkIndex(0),
            step: one_chunk(),
            bytes: self.size_and_digests().size_bytes,
            sha256_midstate: vec![9; 8].into(),
            end: Some(self.size_and_digests()),
            completed: None,
        }
    }

    pub(crate) fn seal_command(self) -> Seal {
        Seal {
            item: self.id(),
            size_bytes: self.size_and_digests().size_bytes,
            blake3: Some(self.size_and_digests().blake3),
            sha256: None,
        }
    }

    fn size_and_digests(self) -> ReceivedOriginal {
        let digest = [1 + self.recording.0 * 8 + self.file as u8; 32];
        ReceivedOriginal { size_bytes: 100_000, blake3: ItemDigest::new(digest), sha256: Sha256Digest::new(digest) }
    }
}

impl fmt::Debug for Item {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{:?}{}#{}", self.file, self.recording.0, self.number)
    }
}

/// The same file as an old store has it.
pub(crate) fn with_takeover_labels(mut description: Description) -> Description {
    description.activity = None;
    description.labels.insert(takeover::NAME.to_owned(), TAKEOVER.to_owned());
    description.facts.get_or_insert_with(|| MediaFacts::UNKNOWN.into()).findings.insert(Finding::TakenOver);
    description
}

fn one_chunk() -> CommittedChunks {
    let run = ManifestRun {
        first: ChunkIndex(0),
        epoch: UploadEpoch(0),
        volume: VolumeId(1),
        placement_epoch: PlacementEpoch(0),
        chunks: vec![ChunkEntry { name: ChunkDigest::new([3; 32]), value: SubtreeValue::new([4; 32]) }],
        absent: Vec::new(),
    };
    CommittedChunks { runs: vec![run] }
}
