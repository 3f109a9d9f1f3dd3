//! `strongroom derive`: what is made of an original comes back in as an item of its own.
//!
//! It reads no footage from the cluster. It works on a file that was copied out under an approved request, so a second clip, or a
//! second try, spends no use of the grant.

use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;
use std::sync::Arc;

use bytes::Bytes;
use clap::{Args, Subcommand};
use strongroom_client::{Client, Failure, IngestOptions, IngestProgress};
use strongroom_engine::receipt::CustodyRecordParser;
use strongroom_film::ffmpeg::{
    DerivationKind, DerivedFile, Film, Mask, MovingBox, Offset, Stretch, TrackChoice, hash_file,
};
use strongroom_film::transcript::Transcript;
use strongroom_i18n::{cell, columns, keys, text_file};
use strongroom_profile::derived::Method;
use strongroom_proto::catalog::{Item, ShowItemRequest};
use strongroom_proto::request::ShowRequestRequest;
use strongroom_terminal::output::Output;
use strongroom_terminal::session::{Globals, UsualRole};
use strongroom_terminal::{shown, signals};
use strongroom_types::{ItemId, Reason, RequestId, msg};
use strongroom_verify::receipts;

use crate::station::StationFolder;

#[derive(Debug, Subcommand)]
pub(crate) enum Derive {
    Clip {
        #[command(flatten)]
        source: CopiedOut,
        #[arg(long, value_name = "TIME")]
        start: Offset,
        #[arg(long, value_name = "TIME")]
        end: Offset,
    },
    Playable(CopiedOut),
    Masked {
        #[command(flatten)]
        source: CopiedOut,
        #[arg(long = "box", value_name = "TEXT", required_unless_present = "muted")]
        boxes: Vec<MovingBox>,
        #[arg(long = "mute", value_name = "TEXT")]
        muted: Vec<Stretch>,
        #[arg(long, value_name = "TIME")]
        start: Option<Offset>,
        #[arg(long, value_name = "TIME")]
        end: Option<Offset>,
        #[arg(long, value_name = "NUMBER")]
        picture: Option<usize>,
        #[arg(long, value_name = "NUMBER")]
        sound: Option<usize>,
    },
    Stills {
        #[command(flatten)]
        source: CopiedOut,
        #[arg(long, value_name = "TIME", required = true)]
        at: Vec<Offset>,
        #[arg(long, value_name = "NUMBER")]
        picture: Option<usize>,
    },
    Transcript {
        #[command(flatten)]
        source: CopiedOut,
        #[arg(long, value_name = "TIME")]
        start: Option<Offset>,
        #[arg(long, value_name = "TIME")]
        end: Option<Offset>,
        #[arg(long, value_name = "NUMBER")]
        sound: Option<usize>,
    },
    Import {
        file: PathBuf,
        #[arg(long, value_name = "ITEM")]
        from: ItemId,
        #[arg(long, value_name = "KIND", value_parser = Method::ALL.map(Method::name))]
        method: String,
        #[arg(long, value_name = "TEXT")]
        tool: String,
        #[command(flatten)]
        grant: Grant,
    },
}

#[derive(Debug, Args)]
pub(crate) struct CopiedOut {
    file: PathBuf,
    #[arg(long, value_name = "DIR")]
    to: PathBuf,
    #[command(flatten)]
    grant: Grant,
}

#[derive(Debug, Args)]
pub(crate) struct Grant {
    #[arg(long)]
    request: RequestId,
    #[command(flatten)]
    state: StationFolder,
}

/// A derived file that is sealed.
struct Derived {
    item: ItemId,
    original: Bytes,
    method: String,
    part: Option<(Offset, Offset)>,
    size_bytes: u64,
    file: PathBuf,
}

impl Derive {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let client = globals.connect_client(UsualRole::Archivist)?;
        let mask;
        let mut choice = TrackChoice::default();
        let (source, works) = match self {
            Self::Clip { start, end, .. } if end <= start => {
                return Err(Failure::usage(msg!("clip-end-not-after-start")));
            }
            Self::Clip { source, start, end } => (source, vec![DerivationKind::Clip(start, end)]),
            Self::Masked { source, boxes, muted, start, end, picture, sound } => {
                (mask, choice) = (Mask { boxes, muted, start, end }, TrackChoice { picture, sound });
                (source, vec![DerivationKind::Masked(&mask)])
            }
            Self::Playable(source) => (source, vec![DerivationKind::Playable]),
            Self::Stills { source, at, picture } => {
                choice.picture = picture;
                (source, BTreeSet::from_iter(at).into_iter().map(DerivationKind::Still).collect())
            }
            Self::Transcript { source, start, end, sound } => {
                choice.sound = sound;
                let original = source.find_item_by_digest(globals.output(), &client).await?;
                fs::create_dir_all(&source.to).map_err(Failure::file_error_mapper("create", &source.to))?;
                let draft = Box::pin(async {
                    let speech = Film::open(&source.file, &original, choice)
                        .await?
                        .extract_speech(start, end, &source.to)
                        .await?;
                    speech.recognise(&globals.output()).await
                });
                let made =
                    signals::run_until_interrupted(draft).await?.write_to_folder(&original.file_name, &source.to)?;
                return print_derived_items(
                    globals,
                    &[source.grant.ingest_derived_file(globals, &client, &original, made).await?],
                );
            }
            Self::Import { file, from, method, tool, grant } => {
                let original = fetch_item(&client, from.into()).await?;
                let made = DerivedFile { file, method, tool, part: None, notes: Vec::new() };
                let sealed = grant.ingest_derived_file(globals, &client, &original, made).await?;
                warn_of_transcript_overrun(globals.output(), &sealed, &original);
                return print_derived_items(globals, &[sealed]);
            }
        };
        let original = source.find_item_by_digest(globals.output(), &client).await?;
        let all = Box::pin(async {
            let film = Film::open(&source.file, &original, choice).await?;
            let mut items = Vec::new();
            works.iter().try_for_each(|work| film.check_requested_positions(*work))?;
            fs::create_dir_all(&source.to).map_err(Failure::file_error_mapper("create", &source.to))?;
            for work in works {
                let made = film.make_derived(&globals.output(), work, &source.to).await?;
                items.push(source.grant.ingest_derived_file(globals, &client, &original, made).await?);
            }
            Ok(items)
        });
        print_derived_items(globals, &signals::run_until_interrupted(all).await?)
    }
}

impl CopiedOut {
    /// The item of the request that the file is, bit for bit.
    async fn find_item_by_digest(&self, output: Output, client: &Client) -> Result<Item, Failure> {
        let request = client
            .ask(ShowRequestRequest { request_id: self.grant.request.to_string() })
            .await?
            .request
            .unwrap_or_default();
        let digest = hash_file(&output, &self.file)?;
        for id in request.item_ids {
            match fetch_item(client, id).await {
                Ok(item) if digest == item.blake3[..] => return Ok(item),
                Err(failure) if failure.reason() != Some(Reason::Disposed) => return Err(failure),
                Ok(_) | Err(_) => {}
            }
        }
        Err(Failure::failed(msg!(
            "derive-source-not-in-request",
            path = self.file.display(),
            request = self.grant.request
        ))
        .or_hint(msg!("hint-name-copied-out-file")))
    }
}

impl Grant {
    async fn ingest_derived_file(
        &self,
        globals: &Globals,
        client: &Client,
        original: &Item,
        made: DerivedFile,
    ) -> Result<Derived, Failure> {
        let about = made.description_to_seal(original, self.request)?;
        let DerivedFile { file, method, part, .. } = made;

        let verify = receipts::build_receipt_verifier(
            CustodyRecordParser,
            receipts::read_context_policy(&globals.load_context()?)?,
        );
        // Somebody sits in front of it, unlike a station.
        let patience = std::time::Duration::from_secs(120);
        let options = IngestOptions { patience, ..IngestOptions::new(Arc::new(self.state.upload_state_folder()?)) };
        let bar = globals.output().new_bytes_progress_bar(&about.file_name, 0);
        let progress = |progress: IngestProgress| {
            if let IngestProgress::Committed { arrived_bytes, total_bytes, .. } = progress {
                bar.set_length(total_bytes);
                bar.set_position(arrived_bytes);
            }
        };
        let done = Box::pin(client.ingest_file(&file, &about, &options, &verify, progress)).await;
        bar.finish_and_clear();
        let done = done?;
        // The same work gives the same bytes, and those are the same item.
        if let record @ 1.. = fetch_item(client, done.item.into()).await?.withdrawn_record_seq {
            let message = msg!("derivation-was-withdrawn", record);
            return Err(Failure::failed(message).or_hint(msg!("hint-change-derived-item")));
        }
        Ok(Derived {
            item: done.item,
            original: original.item_id.clone(),
            method,
            part,
            size_bytes: done.size_bytes,
            file,
        })
    }
}

/// A PDF has no lines to compare.
fn warn_of_transcript_overrun(output: Output, sealed: &Derived, original: &Item) {
    if sealed.method == Method::Transcript.name()
        && let Ok(text) = text_file::read(&sealed.file)
        && let Ok(transcript) = Transcript::parse_any_format(&text)
        && let Some(warning) =
            transcript.beyond_end_warning(original.recorded_end_unix_ms - original.recorded_start_unix_ms)
    {
        output.warn(warning);
    }
}

async fn fetch_item(client: &Client, item_id: Bytes) -> Result<Item, Failure> {
    Ok(client.ask(ShowItemRequest { item_id }).await?.item.unwrap_or_default())
}

fn print_derived_items(globals: &Globals, items: &[Derived]) -> Result<(), Failure> {
    let start = |it: &Derived| it.part.map(|(start, _)| start.to_string());
    let end = |it: &Derived| it.part.map(|(_, end)| end.to_string());
    let columns = columns![it: Derived;
        item, method: cell::code("method", &it.method), start: start(it), end: end(it), size: cell::size(it.size_bytes),
        file,
    ];
    shown::print_rows_with_custom_json(globals, items, &columns, |it| {
        keys![it;
            item, derived_from: it.original, method, start: start(it), end: end(it), size_bytes, file,
        ]
        .to_json()
    })
}
