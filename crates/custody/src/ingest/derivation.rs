//! Who brings in a derived item: only somebody who had its original by an approved request, in a session that is on the ledger.

use strongroom_profile::act::Act;
use strongroom_types::{ItemId, Reason, Refusal, limits, rows::Rows};

use crate::{
    base::{check::check_given, step::Stop},
    disposal,
    item::{
        Description, ItemRow,
        derived::{self, DERIVED_ITEMS},
        sealed,
    },
    keeping::paper,
    registers::access::PrincipalRow,
    request,
};

/// Asked when an upload opens and again at its seal. An original passes.
pub(super) fn check(rows: &dyn Rows, maker: &PrincipalRow, description: &Description) -> Result<(), Stop> {
    let Some(derivation) = &description.derived else { return Ok(()) };
    let (from, request) = (derivation.from, request::read(rows, derivation.request)?);
    check_given("tool", &derivation.tool, "G1")?;
    let mut handed = request.steps.iter().filter(|step| step.act == Act::CopyOutBegin);
    let had_it = handed.any(|step| request.requester == maker.id || step.by.as_ref() == Some(&maker.id));
    if !had_it || !request.items.contains(&from) {
        let message = format!("{} did not get item {from} under request {}", maker.id, request.id);
        let remedy = "after `strongroom copy-out`, the requester or whoever handed it out can";
        return Err(Refusal::new(Reason::OutsideGrant, "G8", message, remedy).into());
    }
    let original = sealed(rows, from)?.description;
    if let Some(earlier) = original.derived {
        let message = format!("item {from} is no original: it was made of item {}", earlier.from);
        return Err(Refusal::new(Reason::InvalidArgument, "G1", message, "make it of the original").into());
    }
    let is_as_recorded =
        !description.device.is_desk() || description.activity.is_some() || description.device_proof.is_some();
    if is_as_recorded || description.unit != original.unit {
        return Err(Refusal::invalid("a derived item has the unit of its original, and no device or activity").into());
    }
    if derived::made_of(rows, from)?.len() >= limits::PAGE_ROWS_MAX {
        return Err(Refusal::invalid(format!("an original has at most {} derived items", limits::PAGE_ROWS_MAX)).into());
    }
    disposal::refuse_in_batch(rows, from)
}

/// Ties an item that is being sealed to its original, if it has one.
pub(super) fn note_seal(rows: &mut dyn Rows, maker: &PrincipalRow, id: ItemId, item: &ItemRow) -> Result<(), Stop> {
    let Some(from) = item.description.derived.as_ref().map(|derivation| derivation.from) else { return Ok(()) };
    check(&*rows, maker, &item.description)?;
    if sealed(&*rows, from)?.original == item.original {
        let message = format!("this file is item {from} itself, unchanged");
        return Err(Refusal::new(Reason::InvalidArgument, "G1", message, "name the file that was made of it").into());
    }
    DERIVED_ITEMS.write(rows, &(from, id), &id);
    paper::about_items(rows, id, &[from]);
    Ok(())
}
