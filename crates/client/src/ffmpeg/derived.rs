//! Brings what was made of an original back in, as an item of its own.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use strongroom_media::Typed;
use strongroom_proto::catalog::Item;
use strongroom_proto::convert;
use strongroom_proto::ingest::Derivation;
use strongroom_types::media_facts::{Finding, MediaFacts, Source};
use strongroom_types::{DeviceId, ItemId, RequestId, UnixMillis};
use tokio::io::AsyncWriteExt as _;

use super::{Film, Made, Work, viewing};
use crate::{ClientError, Failure, IngestOptions, Original, Station, VerifyReceipt, card, file_name};

impl Made {
    /// What is sealed about it. The original was handed out under `request`.
    pub fn about(&self, original: &Item, request: RequestId) -> Result<Original, Failure> {
        let Self { file, method, tool, part } = self;
        let (start, end) = (UnixMillis(original.recorded_start_unix_ms), UnixMillis(original.recorded_end_unix_ms));
        let (recorded_start, recorded_end) =
            part.map_or((start, end), |(from, to)| (from.after(start), to.after(start)));
        let (file_name, file_name_bytes) = file_name::of(file);
        let read = card::describe(file, &file_name, &Typed::default())?;
        let length_source = if recorded_end > recorded_start {
            if part.is_some() { Source::Content } else { Source::Original }
        } else {
            Source::Unknown
        };
        let of_original =
            original.media.clone().and_then(|media| MediaFacts::try_from(media).ok()).unwrap_or(MediaFacts::UNKNOWN);
        let inherited = [Finding::TimesDisagree, Finding::ZoneAssumed]
            .into_iter()
            .filter(|finding| of_original.findings.contains(finding));
        let facts = MediaFacts {
            start_source: if of_original.start_source == Source::FileSystem {
                Source::FileSystem
            } else {
                Source::Original
            },
            length_source,
            // Its name and times are those of its making.
            findings: read
                .facts
                .findings
                .iter()
                .copied()
                .filter(|finding| *finding == Finding::Unfinished)
                .chain(inherited)
                .collect(),
            is_companion: false,
            ..read.facts
        };
        Ok(Original {
            device: DeviceId::DESK.parse().expect("it is a name"),
            unit: convert::parsed("unit_id", &original.unit_id).map_err(ClientError::from)?,
            file_name,
            file_name_bytes,
            recorded_start,
            recorded_end,
            activity: None,
            labels: BTreeMap::new(),
            media_type: read.media_type,
            facts: Some(facts),
            device_proof: None,
            derived: Some(Derivation {
                from_item_id: original.item_id.clone(),
                method: method.clone(),
                tool: tool.clone(),
                request_id: request.to_string(),
            }),
        })
    }
}

impl viewing::Source<'_> {
    /// Fetches the original into an empty folder, does the work there, and seals the result. The caller deletes the folder.
    pub async fn derive(
        &self,
        work: Work<'_>,
        (original, request): (&Item, RequestId),
        folder: &Path,
        verify: &VerifyReceipt,
    ) -> Result<ItemId, Failure> {
        let path = folder.join(&crate::copy_out::name::plan(std::slice::from_ref(self.granted))[0]);
        let item = convert::fixed("item_id", &self.granted.item_id)?;
        let mut reading = self.client.read(self.session, item, 0..self.granted.size_bytes);
        let mut file = tokio::fs::File::create_new(&path).await.map_err(Failure::file("create", &path))?;
        let mut digest = blake3::Hasher::new();
        while let Some(piece) = reading.next().await? {
            digest.update(&piece);
            file.write_all(&piece).await.map_err(Failure::file("write", &path))?;
        }
        file.flush().await.map_err(Failure::file("write", &path))?;
        if digest.finalize() != original.blake3[..] {
            let message = strongroom_types::msg!("derive-source-not-in-request", path = &original.file_name, request);
            return Err(Failure::failed(message));
        }
        let film = Film::open(&path, original).await?;
        film.check(work)?;
        let made = film.make(&viewing::Log, work, folder).await?;
        let options = IngestOptions::new(Arc::new(Station::new(folder.join("state"))));
        let about = made.about(original, request)?;
        Ok(Box::pin(self.client.ingest_file(&made.file, &about, &options, verify, drop)).await?.item)
    }
}
