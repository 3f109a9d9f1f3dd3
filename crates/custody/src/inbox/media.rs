//! Disks and replicas whose fate one person has signed, and a second must.

use strongroom_profile::inbox::Kind;
use strongroom_types::{MediumFate, msg, rows::RowError};

use crate::{
    base::step::Stop,
    disposal::erasure::{CloseLost, ErasureSite, LOST, closing},
    inbox::{
        desk::{Desk, TYPED},
        entry::Entry,
    },
};

pub(super) fn add_medium_fate_entries(desk: &mut Desk<'_>) -> Result<(), Stop> {
    desk.for_each_row(&LOST, &(), |desk, key, row| {
        let Some((first, fate)) = closing::waiting_signature(desk.rows, row)? else { return Ok(()) };
        let site = ErasureSite::from_key_bytes(key)
            .ok_or_else(|| RowError::Corrupt { table: LOST.name, detail: "a key names no medium".to_owned() })?;
        let (option, subject) = match site {
            ErasureSite::Disk(disk) => ("--disk", disk.to_string()),
            ErasureSite::Replica(node) => ("--replica", node.to_string()),
        };
        let flag = match fate {
            MediumFate::Unknown => "",
            MediumFate::Wiped => " --wiped",
            MediumFate::Destroyed => " --destroyed",
        };
        let options = format!("{option} {subject}{flag}");
        let entry = Entry {
            concern: msg!("medium-fate-awaits-second", medium = site, fate = closing::describe_fate(fate), options),
            ..Entry::new(Kind::CloseLost, &subject).with_initiator(&first.by, first.at, first.seq)
        };
        desk.add_entry_by_dry_run(
            entry,
            CloseLost { keeper: site, reason: TYPED.to_owned(), fate, is_whole_node: false }.into(),
        )
    })
}
