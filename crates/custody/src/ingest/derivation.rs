//! Who brings in a derived item: only somebody who had its original by an approved request, in a session that is on the ledger.

use strongroom_profile::{act::Act, derived::Method};
use strongroom_types::{ItemId, Joint, Message, Refusal, Rule, limits, msg, rows::Rows};

use crate::{
    base::{check::check_required_field, step::Stop},
    disposal::batches,
    item::{
        Description, ItemRow,
        derived::{self, DERIVED_ITEMS},
        read_sealed,
    },
    keeping::{paper, withdrawal},
    registers::access::PrincipalRow,
    request,
};

/// How the names of sound codecs begin. Any other track may be a picture.
const SOUND_CODECS: [&str; 13] =
    ["aac", "ac3", "adpcm", "alac", "amr", "eac3", "ec3", "flac", "mp2", "mp3", "opus", "pcm", "vorbis"];

/// Asked when an upload opens and again at its seal. An original passes.
pub(super) fn check_maker_and_original(
    rows: &dyn Rows,
    maker: &PrincipalRow,
    description: &Description,
) -> Result<(), Stop> {
    let Some(derivation) = &description.derived else { return Ok(()) };
    let from = derivation.from;
    let request = request::read(rows, derivation.request)?;
    check_required_field(Message::term("tool"), &derivation.tool, Rule::G1)?;
    let mut handed = request.steps.iter().filter(|step| step.act == Act::CopyOutBegin);
    let had_it = handed.any(|step| request.requester == maker.id || step.by.as_ref() == Some(&maker.id));
    if !had_it || !request.items.contains(&from) {
        let message = msg!("derivation-source-not-received", person = maker.id, item = from, request = request.id);
        let remedy = msg!("hint-derive-after-copy-out");
        refuse!(OutsideGrant, Rule::G8, message, remedy);
    }
    let original = read_sealed(rows, from)?.description;
    if let Some(earlier) = original.derived {
        let message = msg!("derivation-source-not-original", item = from, original = earlier.from);
        refuse!(InvalidArgument, Rule::G1, message, msg!("hint-derive-from-original"));
    }
    let is_as_recorded =
        !description.device.is_desk() || description.activity.is_some() || description.device_proof.is_some();
    if is_as_recorded || description.unit != original.unit {
        return Err(Refusal::invalid(msg!("derivation-description-invalid")).into());
    }
    if derivation.method == Method::Masked {
        refuse_multiple_tracks(description.facts.as_ref().map_or(&[], |facts| &facts.codecs))?;
    }
    if derived::items_derived_from(rows, from)?.len() >= limits::PAGE_ROWS_MAX {
        return Err(Refusal::invalid(msg!("derivation-limit-reached", max = limits::PAGE_ROWS_MAX)).into());
    }
    batches::refuse_if_in_open_batch(rows, from)
}

/// Most players show the first track of each kind, so nobody would notice that another was not masked.
fn refuse_multiple_tracks(codecs: &[String]) -> Result<(), Refusal> {
    let sounds = codecs.iter().filter(|codec| SOUND_CODECS.iter().any(|sound| codec.starts_with(sound))).count();
    if sounds <= 1 && codecs.len() - sounds <= 1 {
        return Ok(());
    }
    let message = msg!("masked-copy-has-further-tracks", codecs = Joint::Comma.join(codecs));
    refuse!(InvalidArgument, Rule::G8, message, msg!("hint-export-one-track"))
}

/// Ties an item that is being sealed to its original, if it has one.
pub(super) fn check_and_tie_to_original(
    rows: &mut dyn Rows,
    maker: &PrincipalRow,
    id: ItemId,
    item: &ItemRow,
) -> Result<(), Stop> {
    let Some(from) = item.description.derived.as_ref().map(|derivation| derivation.from) else { return Ok(()) };
    check_maker_and_original(&*rows, maker, &item.description)?;
    if read_sealed(&*rows, from)?.original == item.original {
        let message = msg!("derivation-same-as-original", original = from);
        refuse!(InvalidArgument, Rule::G1, message, msg!("hint-name-derived-file"));
    }
    if let Some(record) = withdrawal::withdrawal_of_bytes(&*rows, item.original.blake3)? {
        let message = msg!("derivation-was-withdrawn", record);
        let remedy = msg!("hint-change-derived-item");
        refuse!(Restricted, Rule::G8, message, remedy);
    }
    DERIVED_ITEMS.write(rows, &(from, id), &id);
    paper::link_to_items(rows, id, &[from]);
    Ok(())
}
