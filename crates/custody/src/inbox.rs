//! The inbox 待办: what waits for somebody (`docs/dev/design/applications.md`).
//!
//! No task is stored, and no rule is written a second time. For each open matter the command of its next step is *tried* in the person's
//! name, on rows that are thrown away. If the rules would grant it, it is their turn. Work that is no single command, such as missing
//! labels, comes from the same reports as the monthly figures.
//!
//! Long tables are read through [`crate::pending`]. Each list is looked through with a bounded amount of work. One that was too long is
//! named, so that a short inbox never misleads.

mod copies;
mod decisions;
mod desk;
mod discs;
mod docking;
mod entry;
mod media;
mod receipts;
mod restrictions;
mod work;

mod labels;

use strongroom_profile::act::Act;
use strongroom_types::{UnixMillis, rows::Rows};

use crate::{
    base::{meter::Meter, step::Stop},
    registers::access::PrincipalRow,
    request::RequestRow,
};

use desk::Desk;

pub use entry::Entry;

/// The entries that wait for one person.
#[derive(Debug, Default)]
pub struct Inbox {
    /// Their turn: the earliest deadline first, then what has waited longest.
    pub entries: Vec<Entry>,
    /// Matters that they began, while it is the turn of others.
    pub waiting: Vec<Entry>,
    /// Lists in which more may wait.
    pub cut: Vec<&'static str>,
}

type List = fn(&mut Desk<'_>) -> Result<(), Stop>;

/// Every list, with an act that a role must have for anything in it to be theirs.
const LISTS: &[(&str, Act, List)] = &[
    ("losses", Act::LossWriteOff, decisions::add_lost_items_entry),
    ("disposals", Act::DisposalResume, decisions::add_resume_disposal_entry),
    ("removals", Act::HolderRelease, copies::add_secret_sighting_entries),
    ("removals", Act::ItemUnrestrict, restrictions::add_undecided_protection_entries),
    ("copies", Act::HolderErase, copies::add_held_copy_entries),
    ("copies", Act::HolderClose, copies::add_holder_closing_entries),
    ("disposals", Act::DisposalReplace, copies::add_person_replacement_entries),
    ("disposals", Act::DisposalCloseLost, media::add_medium_fate_entries),
    ("requests", Act::RequestShow, decisions::add_entries_for_all_requests),
    ("packages", Act::PackageReceive, receipts::add_missing_receipt_entries),
    ("holds", Act::HoldRelease, decisions::add_hold_release_entries),
    ("corrections", Act::CorrectionApprove, decisions::add_correction_entries),
    ("corrections", Act::ItemCorrectCamera, decisions::add_camera_correction_entries),
    ("corrections", Act::RefilingSign, decisions::add_refiling_entries),
    ("disposals", Act::DisposalShow, decisions::add_disposal_entries),
    ("removals", Act::DisposalShow, decisions::add_removal_entries),
    ("proposals", Act::ProfileWithdraw, decisions::add_profile_and_unit_entries),
    ("mandates", Act::MandateRevoke, decisions::add_mandate_entries),
    ("machines", Act::NodeWithdraw, decisions::add_voter_and_node_entries),
    ("quarantine", Act::QuarantineRelease, decisions::add_quarantine_entries),
    ("transfers", Act::CaseAccept, decisions::add_case_transfer_entries),
    ("cases", Act::CaseArchive, decisions::add_case_archiving_entries),
    ("reviews", Act::ListClose, work::add_viewing_list_entries),
    ("devices", Act::DeviceAccept, work::add_device_entries),
    ("devices", Act::DeviceRestore, work::add_sealed_device_entries),
    ("notices", Act::NoticeAcknowledge, work::add_notice_entries),
    ("activities", Act::ActivityInterruption, work::add_recent_activity_entries),
    ("labels", Act::ItemLabel, labels::add_missing_label_entries),
    ("labels", Act::ItemLabel, discs::add_disc_burning_entries),
    ("visits", Act::ActivityOpen, docking::add_confirm_visits_entry),
    ("visits", Act::MatterAnswer, docking::add_confirm_matches_entry),
    ("stations", Act::StationList, docking::add_station_concern_entries),
    ("stations", Act::DeviceAccept, docking::add_undocked_cameras_entry),
    ("stations", Act::DeviceIssue, docking::add_dark_or_silent_cameras_entry),
    ("due", Act::DisposalPropose, work::add_expired_items_entry),
    ("inspections", Act::InspectionResult, work::add_inspection_entries),
    ("rectifications", Act::InspectionRectify, work::add_rectification_entries),
    ("notes", Act::HelpClose, work::add_help_note_entries),
    ("leaves", Act::PrincipalLeave, work::add_leaving_person_entries),
    ("passkeys", Act::PasskeyConfirm, work::add_entries_for_all_passkeys),
    ("certificates", Act::AssentList, work::add_new_certificate_entries),
    ("signatures", Act::AssentList, work::add_disowned_signature_entries),
];

/// Somebody's inbox. `wall` is the clock of the node, as a command would carry it.
pub fn build_inbox(rows: &dyn Rows, who: &PrincipalRow, wall: UnixMillis) -> Result<Inbox, Stop> {
    let mut inbox = Inbox::default();
    for (name, _, list) in LISTS.iter().filter(|(_, act, _)| act.roles().iter().any(|role| who.roles.contains(role))) {
        let meter = Meter::new(rows);
        let mut desk = Desk::new(&meter, who, wall)?;
        list(&mut desk)?;
        inbox.entries.append(&mut desk.entries);
        inbox.waiting.append(&mut desk.waiting);
        inbox.cut.extend(desk.is_cut.then_some(name));
    }
    inbox.cut.dedup();
    inbox.sort();
    Ok(inbox)
}

/// Whether a request is in somebody's inbox.
pub fn is_request_in_inbox(
    rows: &dyn Rows,
    who: &PrincipalRow,
    wall: UnixMillis,
    request: &RequestRow,
) -> Result<bool, Stop> {
    let meter = Meter::new(rows);
    let mut desk = Desk::new(&meter, who, wall)?;
    decisions::add_entries_for_request(&mut desk, request)?;
    Ok(!desk.entries.is_empty())
}

impl Inbox {
    /// Puts the entries in their order again, after some were added.
    pub fn sort(&mut self) {
        for entries in [&mut self.entries, &mut self.waiting] {
            entries.sort_by_key(|entry| (entry.due.is_none(), entry.due, entry.since.is_none(), entry.since));
        }
    }
}
