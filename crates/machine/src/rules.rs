//! The version of the rules. A program holds one set of rules, and decides only on rows of that version: on others it
//! would compute other rows than the replicas that wrote them. `docs/dev/releases.md` says how to change the rules.

use strongroom_custody::base::cluster::CLUSTER;
pub use strongroom_custody::base::rules::{CURRENT, stored_version};
use strongroom_types::{
    Cite, Reason, Refusal, msg,
    rows::{RowError, Rows},
};

/// Stops this program before it applies anything to a cluster of another rules version.
pub(crate) fn check_rows_are_current(rows: &(impl Rows + ?Sized)) -> Result<(), RowError> {
    let version = stored_version(rows)?;
    if version == CURRENT || CLUSTER.read(rows, &())?.is_none() {
        return Ok(());
    }
    Err(other_version_error(version))
}

/// Stops this program at rows of a later release, which it cannot migrate.
pub(crate) fn check_rows_are_not_later(rows: &dyn Rows) -> Result<(), RowError> {
    let version = stored_version(rows)?;
    if version > CURRENT { Err(other_version_error(version)) } else { Ok(()) }
}

/// Refuses a program whose rules are not those of the cluster, which has `version`.
pub fn check_program_has_version(version: u32, of_program: u32) -> Result<(), Refusal> {
    if of_program == version { Ok(()) } else { Err(other_version_refusal(version, of_program)) }
}

fn other_version_refusal(version: u32, supported: u32) -> Refusal {
    let message = msg!("rules-version-unsupported", supported, version);
    Refusal::new(Reason::WrongState, Cite::NONE, message, msg!("hint-install-matching-release"))
}

fn other_version_error(version: u32) -> RowError {
    let refusal = other_version_refusal(version, CURRENT);
    RowError::Store(format!("{refusal}: {}", refusal.remedy.render_english()))
}
