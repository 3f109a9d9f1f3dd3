//! Brings what was made of an original back in, as an item of its own.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use strongroom_card as card;
use strongroom_client::report::Reporter;
use strongroom_client::{
    Client, ClientError, Failure, IngestOptions, OriginalDetails, ReceiptVerifier, UploadStateFolder,
};
use strongroom_files::file_name;
use strongroom_media::TypedValues;
use strongroom_profile::derived::Method;
use strongroom_proto::catalog::Item;
use strongroom_proto::convert;
use strongroom_proto::ingest::Derivation;
use strongroom_types::media_facts::{Finding, MediaFacts, Source};
use strongroom_types::{DeviceId, ItemId, RequestId, UnixMillis};
use tokio::io::AsyncWriteExt as _;

use super::{DerivedFile, Film, TrackChoice, viewing};
use crate::transcript::{self, Transcript};

impl DerivedFile {
    /// Seals it, from a folder that the caller deletes.
    pub async fn seal(
        &self,
        client: &Client,
        original: &Item,
        request: RequestId,
        verify: &ReceiptVerifier,
    ) -> Result<ItemId, Failure> {
        let options = IngestOptions::new(Arc::new(UploadStateFolder::new(self.file.with_file_name("state"))));
        Ok(Box::pin(client.ingest_file(
            &self.file,
            &self.description_to_seal(original, request)?,
            &options,
            verify,
            drop,
        ))
        .await?
        .item)
    }

    /// The description that is sealed with it. The original was handed out under `request`.
    pub fn description_to_seal(&self, original: &Item, request: RequestId) -> Result<OriginalDetails, Failure> {
        let Self { file, method, tool, part, .. } = self;
        if method == Method::Transcript.name() {
            Transcript::check_file(file)?;
        }
        let start = UnixMillis(original.recorded_start_unix_ms);
        let end = UnixMillis(original.recorded_end_unix_ms);
        let (recorded_start, recorded_end) =
            part.map_or((start, end), |(from, to)| (from.to_wall_time(start), to.to_wall_time(start)));
        let (file_name, file_name_bytes) = file_name::display_name(file);
        let read = card::read_file_description(file, &file_name, &TypedValues::default()).map_err(Failure::failed)?;
        let length_source = if recorded_end > recorded_start {
            if part.is_some() { Source::Content } else { Source::Original }
        } else {
            Source::Unknown
        };
        let of_original =
            original.media.clone().and_then(|media| MediaFacts::try_from(media).ok()).unwrap_or(MediaFacts::UNKNOWN);
        let inherited = [Finding::TimesDisagree, Finding::ZoneAssumed, Finding::FirstChapterTime]
            .into_iter()
            .filter(|finding| of_original.findings.contains(finding));
        let facts = MediaFacts {
            start_source: if [Source::FileSystem, Source::Typed].contains(&of_original.start_source) {
                of_original.start_source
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
        Ok(OriginalDetails {
            device: DeviceId::DESK.parse().expect("it is a name"),
            unit: convert::parse_text("unit_id", &original.unit_id).map_err(ClientError::from)?,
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

impl viewing::SessionItem<'_> {
    /// Fetches the original into an empty folder, which the caller deletes.
    pub async fn download_film<'a>(
        &self,
        reporter: &dyn Reporter,
        (original, choice): (&'a Item, TrackChoice),
        folder: &Path,
    ) -> Result<Film<'a>, Failure> {
        let bar = reporter.bytes("", self.granted.size_bytes);
        let path = folder.join(&strongroom_client::copy_out::name::plan_names(std::slice::from_ref(self.granted))[0]);
        let item = convert::parse_fixed_bytes("item_id", &self.granted.item_id)?;
        let mut reading = self.client.range_reader(self.session, item, 0..self.granted.size_bytes);
        let mut file = tokio::fs::File::create_new(&path).await.map_err(Failure::file_error_mapper("create", &path))?;
        let mut digest = blake3::Hasher::new();
        while let Some(piece) = reading.next().await? {
            digest.update(&piece);
            bar.advance(piece.len() as u64);
            file.write_all(&piece).await.map_err(Failure::file_error_mapper("write", &path))?;
        }
        file.flush().await.map_err(Failure::file_error_mapper("write", &path))?;
        if digest.finalize() != original.blake3[..] {
            return Err(Failure::failed(strongroom_types::msg!("derive-fetched-other-bytes")));
        }
        Film::open(&path, original, choice).await
    }

    /// None for an item that is no transcript by its beginning or its size.
    pub async fn fetch_transcript(&self) -> Result<Option<Transcript>, Failure> {
        let size_bytes = self.granted.size_bytes;
        let mut bytes = Vec::new();
        if size_bytes > transcript::BYTES_MAX {
            return Ok(None);
        }
        let mut reading = self.client.range_reader(
            self.session,
            convert::parse_fixed_bytes("item_id", &self.granted.item_id)?,
            0..size_bytes,
        );
        while let Some(piece) = reading.next().await? {
            bytes.extend(piece);
        }
        let text =
            strongroom_i18n::text_file::decode(&bytes).ok().filter(|text| Transcript::looks_like_transcript(text));
        text.map(|text| Transcript::parse_any_format(&text).map_err(|error| Failure::failed(error.0))).transpose()
    }
}
