//! Names the disks and replicas of a certificate that have not attested, with what people have signed of them.

use strongroom_i18n::{
    cell::{self, Cell},
    keys,
    table::Page,
};
use strongroom_package::certificate::ClosedMedium;
use strongroom_types::{MediumFate, Message, msg};

/// Whether two people vouch for each that nothing is left on it.
pub(super) fn are_all_fates_known(closed: &[ClosedMedium]) -> bool {
    count_unknown_fates(closed) == 0
}

pub(super) fn count_unknown_fates(closed: &[ClosedMedium]) -> usize {
    closed.iter().filter(|medium| !medium.fate.is_known()).count()
}

pub(super) fn print_fates(page: &mut Page, closed: &[ClosedMedium]) {
    for one in closed {
        let medium = describe_medium(one);
        let people = one.decided_by.as_deref().unwrap_or_default();
        page.write_message(match one.fate {
            MediumFate::Unknown => msg!("verify-medium-unknown", medium),
            MediumFate::Wiped => msg!("verify-medium-wiped", medium, people),
            MediumFate::Destroyed => msg!("verify-medium-destroyed", medium, people),
        });
    }
}

pub(super) fn fates_json_cell(closed: &[ClosedMedium]) -> Cell {
    cell::list(closed, |one| Cell::Named(keys![one; disk, node, fate: one.fate.name(), decided_by]))
}

fn describe_medium(medium: &ClosedMedium) -> Message {
    match (medium.disk, medium.node) {
        (Some(disk), Some(node)) => msg!("the-node-disk", disk, node),
        (Some(disk), None) => msg!("the-disk-to-erase", disk),
        (None, Some(node)) => msg!("the-replica-of-node", node),
        (None, None) => Message::none(),
    }
}
