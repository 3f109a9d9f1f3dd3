//! Checks of a sender, of its description and of each step that it commits. Nothing here writes.

use strongroom_profile::words::check_label_name;
use strongroom_types::{
    ChunkIndex, Cite, ItemId, MediaType, Message, NodeId, Reason, RecordSeq, Refusal, Role, Rule, UnixMillis,
    UploadEpoch, limits,
    media_facts::{BLANKS_MAX, CODECS_MAX, FORMAT_BYTES_MAX, PATH_BYTES_MAX, PAUSES_MAX, Pause},
    msg,
    rows::Rows,
};

use crate::{
    base::{check::check_text_length, names, step::Stop},
    field::{activity::ACTIVITIES, device::units, owner, strays},
    ingest::{
        derivation, statement, takeover,
        upload::{
            read_upload,
            row::{CommitProgress, OpenUpload, Seal, UploadRow},
        },
    },
    item::{
        Description, ITEM_KEYS, ITEMS, ItemRow, ReceivedOriginal,
        loss::LOSSES,
        manifest::CommittedChunks,
        quota, read_sealed,
        recording::{RECORDINGS, content_and_description_digest},
        tombstone,
    },
    registers::{
        access::{PrincipalRow, require_within_unit, role_refusal},
        decision::Decision,
        equipment::DEVICES,
        unit::UNITS,
    },
};

/// Whether `stream` still owns the upload. Refuses with `UPLOAD_SUPERSEDED` where another does.
pub fn read_upload_if_stream_owns(
    rows: &(impl Rows + ?Sized),
    item: ItemId,
    epoch: UploadEpoch,
    gateway: NodeId,
) -> Result<UploadRow, Stop> {
    let row = read_upload(rows, item)?;
    if row.epoch == epoch && row.gateway == gateway { Ok(row) } else { Err(superseded_refusal(item).into()) }
}

/// A description with the names and the unit that the registers have. A camera whose number was pasted with a byte order
/// mark is still the registered camera.
pub fn resolve_description_names(
    rows: &dyn Rows,
    sender: &PrincipalRow,
    said: &Description,
    now: UnixMillis,
) -> Result<Description, Stop> {
    let mut about = said.clone();
    about.device = strays::resolve_device(rows, &names::registered_spelling(rows, &DEVICES, &about.device)?)?;
    about.unit = names::registered_spelling(rows, &UNITS, &about.unit)?;
    about.activity = about.activity.as_ref().map(|id| names::registered_spelling(rows, &ACTIVITIES, id)).transpose()?;
    // A mistyped unit stays, so that it is refused.
    if UNITS.read(rows, &about.unit)?.is_some() {
        about.unit = owner::unit_of_new_original(rows, &about, &sender.id, now)?.unwrap_or(about.unit);
    }
    Ok(about)
}

pub(super) fn with_registered_names(
    decision: &Decision<'_>,
    by: &PrincipalRow,
    open: &OpenUpload,
) -> Result<OpenUpload, Stop> {
    Ok(OpenUpload {
        description: resolve_description_names(&*decision.rows, by, &open.description, decision.wall)?,
        ..open.clone()
    })
}

pub(super) fn check_may_open(
    decision: &Decision<'_>,
    station: &PrincipalRow,
    command: &OpenUpload,
) -> Result<(), Stop> {
    let description = &command.description;
    check_sender(&*decision.rows, station, description)?;
    description
        .labels
        .keys()
        .try_for_each(|name| crate::ingest::label::check_role_for_reserved_label(station, name))?;
    if UNITS.read(decision.rows, &description.unit)?.is_none() {
        refuse!(
            NotFound,
            Rule::C1,
            msg!("upload-unit-unknown", unit = description.unit),
            msg!("hint-register-upload-unit")
        );
    }
    // A key's row says whether an id is in use, a tombstone whether it was.
    if ITEM_KEYS.read(decision.rows, &command.item)?.is_some()
        || ITEMS.read(decision.rows, &command.item)?.is_some()
        || tombstone::read_tombstone(&*decision.rows, command.item)?.is_some()
    {
        refuse!(
            OriginalImmutable,
            Rule::G1,
            msg!("upload-item-already-exists", item = command.item),
            msg!("hint-upload-under-new-id")
        );
    }
    match command.recovers {
        // Nothing is derived by it.
        Some(item) if LOSSES.read(&*decision.rows, &item)?.is_some() => {}
        Some(item) => {
            let message = msg!("item-not-lost", item);
            let remedy = msg!("hint-list-losses");
            refuse!(WrongState, Rule::G1, message, remedy);
        }
        None => derivation::check_maker_and_original(&*decision.rows, station, description)?,
    }
    check_description(description)?;
    if command.recovers.is_some() {
        return Ok(());
    }
    takeover::authorize_claimed_takeover(&*decision.rows, station, description)?;
    let announced_bytes = command.size_bytes.unwrap_or(0);
    quota::refuse_if_exceeded(
        &*decision.rows,
        (&station.id, description),
        quota::IncomingBytes::Announced(announced_bytes),
        decision.wall,
    )
}

/// Refuses more bytes of an upload whose sender has used up a quota (`QUOTA_EXCEEDED`).
/// The copy of a lost item is always taken.
pub fn check_quota(rows: &dyn Rows, row: &UploadRow, now: UnixMillis) -> Result<(), Stop> {
    if row.recovers.is_some() || row.end.is_some() {
        return Ok(());
    }
    quota::refuse_if_exceeded(
        rows,
        (&row.opened_by, &row.description),
        quota::IncomingBytes::After(row.committed_bytes),
        now,
    )
}

/// Refuses the upload of another unit, unless this sender has opened it (`OUTSIDE_UNIT`).
pub fn check_rights_over_upload(rows: &dyn Rows, sender: &PrincipalRow, row: &UploadRow) -> Result<(), Stop> {
    if sender.id == row.opened_by {
        return units::check_sender_may_ingest(rows, sender, &row.description);
    }
    Ok(require_within_unit(sender, &row.description.unit)?)
}

/// A station may go on with any upload of its unit. People go on only with their own, so that nobody adds bytes to an
/// original that another has begun.
pub(super) fn check_may_continue(rows: &dyn Rows, sender: &PrincipalRow, row: &UploadRow) -> Result<(), Stop> {
    check_rights_over_upload(rows, sender, row)?;
    check_sender(rows, sender, &row.description)?;
    if (sender.roles.contains(&Role::Station) && row.description.derived.is_none()) || sender.id == row.opened_by {
        return Ok(());
    }
    let message = msg!("upload-opened-by-other", uploader = row.opened_by);
    refuse!(NotYourStep, Rule::C1, message, msg!("hint-finish-or-restart-upload"))
}

/// Footage comes from stations, and from recorders and custodians where a unit has no station. Other people bring in
/// papers at a desk, such as a form that was signed.
pub(super) fn check_sender(rows: &dyn Rows, sender: &PrincipalRow, description: &Description) -> Result<(), Stop> {
    units::check_sender_may_ingest(rows, sender, description)?;
    if description.device.is_desk() {
        return match description.media_type {
            Some(MediaType::Document) => Ok(()),
            _ if description.derived.is_some() => Ok(()),
            _ => Err(Refusal::invalid(msg!("upload-from-desk-not-document")).into()),
        };
    }
    let senders = [Role::Station, Role::Recorder, Role::Custodian];
    if senders.iter().any(|role| sender.roles.contains(role)) {
        return Ok(());
    }
    let what = msg!("to-ingest-from-device", device = description.device);
    Err(role_refusal(sender, what, &senders, Rule::C1).into())
}

pub(in crate::ingest) fn check_description(description: &Description) -> Result<(), Refusal> {
    check_text_length(msg!("the-upload-file-name"), &description.file_name)?;
    if description.file_name_bytes.as_ref().is_some_and(|bytes| bytes.len() > limits::TEXT_BYTES_MAX) {
        return Err(Refusal::invalid(msg!("upload-file-name-too-long", max = limits::TEXT_BYTES_MAX)));
    }
    if description.labels.len() > limits::LABELS_MAX {
        return Err(Refusal::invalid(msg!("item-too-many-labels", max = limits::LABELS_MAX)));
    }
    for (name, value) in &description.labels {
        check_label_name(name)?;
        check_text_length(Message::text(name), value)?;
    }
    if let Some(facts) = &description.facts
        && (facts.codecs.len() > CODECS_MAX
            || facts.path.len() > PATH_BYTES_MAX
            || facts.codecs.iter().chain([&facts.container]).any(|name| name.len() > FORMAT_BYTES_MAX))
    {
        let message = msg!("media-facts-too-long", codecs = CODECS_MAX, name = FORMAT_BYTES_MAX, path = PATH_BYTES_MAX);
        return Err(Refusal::invalid(message));
    }
    let fits = |pauses: &[Pause], max: usize| {
        pauses.len() <= max && pauses.iter().flat_map(|pause| [pause.from_ms, pause.to_ms]).is_sorted()
    };
    if !fits(description.pauses(), PAUSES_MAX) {
        return Err(Refusal::invalid(msg!("media-pauses-invalid", max = PAUSES_MAX)));
    }
    if !description.dark_and_silent_spans().all(|(_, stretches)| fits(stretches, BLANKS_MAX)) {
        return Err(Refusal::invalid(msg!("media-blanks-invalid", max = BLANKS_MAX)));
    }
    if let Some(proof) = &description.device_proof {
        check_label_name(&proof.scheme)?;
        if proof.value.is_empty() || proof.value.len() > limits::TEXT_BYTES_MAX {
            return Err(Refusal::invalid(msg!(
                "upload-device-signature-size",
                max = limits::TEXT_BYTES_MAX,
                size = proof.value.len()
            )));
        }
    }
    Ok(())
}

/// A committed step has no gaps, belongs to its stream, and only the last chunk of an original is short.
pub(super) fn check_progress_step(command: &CommitProgress, row: &UploadRow) -> Result<(), Refusal> {
    let chunks = command.step.chunk_count();
    check_chunk_runs(&command.step, command.first, command.epoch)?;
    let full = chunks * limits::CHUNK_BYTES as u64;
    let short_by = full.checked_sub(command.bytes);
    let fits = match command.end {
        None => short_by == Some(0) && chunks > 0 && !command.sha256_midstate.is_empty(),
        Some(end) => {
            short_by.is_some_and(|short| short < limits::CHUNK_BYTES as u64)
                && row.committed_bytes + command.bytes == end.size_bytes
        }
    };
    if !fits || chunks > limits::PROGRESS_CHUNKS as u64 {
        return Err(Refusal::invalid(msg!("upload-step-size-mismatch")));
    }
    if row.committed_bytes + command.bytes > limits::ORIGINAL_BYTES_MAX {
        return Err(Refusal::invalid(msg!("upload-original-too-large", max = limits::ORIGINAL_BYTES_MAX)));
    }
    Ok(())
}

pub(super) fn check_chunk_runs(step: &CommittedChunks, first: ChunkIndex, epoch: UploadEpoch) -> Result<(), Refusal> {
    let mut next = first.0;
    for run in &step.runs {
        let end = next + run.chunks.len() as u64;
        let absent_inside = run.absent.iter().all(|absent| (next..end).contains(&absent.chunk.0));
        if run.first.0 != next || run.chunks.is_empty() || run.epoch != epoch || !absent_inside {
            return Err(Refusal::invalid(msg!("upload-step-runs-invalid")));
        }
        next = end;
    }
    Ok(())
}

pub(super) fn superseded_refusal(item: ItemId) -> Refusal {
    Refusal::new(
        Reason::UploadSuperseded,
        Cite::NONE,
        msg!("upload-stream-superseded", item),
        msg!("hint-continue-newer-upload-stream"),
    )
}

pub(super) fn out_of_order_refusal(command: &CommitProgress, row: &UploadRow) -> Refusal {
    Refusal::new(
        Reason::OutOfOrder,
        Cite::NONE,
        msg!(
            "upload-progress-mismatch",
            item = command.item,
            first_chunk = command.first.0,
            committed_chunks = row.chunks.0
        ),
        msg!("hint-resume-from-committed"),
    )
}

pub(super) fn check_size_and_digests(command: &Seal, end: &ReceivedOriginal) -> Result<(), Refusal> {
    let differs = if command.size_bytes != end.size_bytes {
        Some(msg!("upload-size-mismatch", announced_bytes = command.size_bytes, received_bytes = end.size_bytes))
    } else if command.blake3.is_some_and(|blake3| blake3 != end.blake3) {
        Some(msg!("upload-blake3-mismatch", digest = end.blake3))
    } else if command.sha256.is_some_and(|sha256| sha256 != end.sha256) {
        Some(msg!("upload-sha256-mismatch", digest = end.sha256))
    } else {
        None
    };
    differs.map_or(Ok(()), |message| {
        Err(Refusal::new(Reason::DigestMismatch, Rule::G1, message, msg!("hint-resend-in-new-upload")))
    })
}

pub(super) fn check_repeated_seal(command: &Seal, item: &ItemRow) -> Result<(ItemId, RecordSeq, UnixMillis), Refusal> {
    match check_size_and_digests(command, &item.original) {
        Ok(()) => Ok((command.item, item.seq, item.sealed_at)),
        Err(difference) => refuse!(
            OriginalImmutable,
            Rule::G1,
            msg!("item-sealed-with-different-content", item = command.item, difference = difference.message),
            msg!("hint-original-is-immutable")
        ),
    }
}

/// The item that this very recording is already, where it is one: a station that comes back after its idempotency key was
/// forgotten, or another one that the same camera is docked at, gets that item and no second one.
/// A copy of a lost item is that item, or is refused.
pub(super) fn find_item_with_same_recording(
    rows: &(impl Rows + ?Sized),
    (description, recovers): (&Description, Option<ItemId>),
    original: &ReceivedOriginal,
) -> Result<Option<ItemId>, Stop> {
    if let Some(item) = recovers {
        if read_sealed(rows, item)?.original == *original {
            return Ok(Some(item));
        }
        let message = msg!("copy-differs-from-item", item);
        let remedy = msg!("hint-copy-must-be-original");
        refuse!(DigestMismatch, Rule::G1, message, remedy);
    }
    if let Some(id) = RECORDINGS.read(rows, &content_and_description_digest(description, original))?
        && ITEMS.read(rows, &id)?.is_some()
    {
        return Ok(Some(id));
    }
    Ok(statement::find_same_recording(rows, description, original)?)
}
