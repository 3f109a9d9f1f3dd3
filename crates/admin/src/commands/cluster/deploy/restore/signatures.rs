//! Brings the order to those who may sign it, and waits for two of them. It signs in nobody's name.

use std::path::Path;
use std::time::{Duration, Instant};

use strongroom_bootstrap::restore::RestoreFile;
use strongroom_client::Failure;
use strongroom_terminal::session::Globals;
use strongroom_types::{Role, msg};

use super::super::host::{Host, map_in_parallel, write_temp_file};
use super::super::inventory::Inventory;
use super::path_text;
use crate::pasted;

const POLL_INTERVAL: Duration = Duration::from_secs(2);
/// In the home folder of a person's account.
const COPY: &str = "strongroom-restore.order";
const READ: &str = r#"cat "$HOME/$1" 2> /dev/null || true"#;
const WRITE: &str = r#"cat > "$HOME/$1""#;
const DELETE: &str = r#"rm -f "$HOME/$1""#;

/// Returns the order once it has its signatures, which are then in its file.
pub(super) async fn collect_signatures(
    globals: &Globals,
    inventory: &Inventory,
    path: &Path,
    wait: Duration,
) -> Result<RestoreFile, Failure> {
    let output = globals.output();
    let file = RestoreFile::read(path)?;
    if file.verify_signers().is_ok() {
        return Ok(file);
    }
    let may_sign = |role: Role| [Role::Security, Role::Ops].contains(&role);
    let people = inventory.people.iter().filter(|it| it.unit.is_none() && it.roles.iter().any(|role| may_sign(role.0)));
    let accounts: Vec<_> =
        people.filter_map(|it| Some((&it.name.0, it.host().filter(|host| !matches!(host, Host::Here))?))).collect();
    let command = |file: &str| pasted::command_line(["cluster", "restore", "sign", file]);
    output.warn(msg!("restore-awaits-signatures", command = command(&path_text(path))));
    for (person, host) in &accounts {
        // A copy of this order may have a signature from an earlier run.
        match fetch_order_copy(host, &file).is_some() || host.run_script(WRITE, &[COPY], Some(path)).is_ok() {
            true => output.warn(msg!("restore-order-delivered", person, command = command(COPY))),
            false => output.warn(msg!("restore-order-not-delivered", person, path)),
        }
    }
    let began = Instant::now();
    loop {
        let mut file = RestoreFile::read(path)?;
        for copy in map_in_parallel(&accounts, |(_, host)| fetch_order_copy(host, &file)).into_iter().flatten() {
            // `sign` has told its user if a signature does not count.
            copy.order.signatures.into_iter().for_each(|signature| drop(file.verify_and_add_signature(signature)));
        }
        match file.verify_signers() {
            Ok(_) => {
                file.write(path)?;
                map_in_parallel(&accounts, |(_, host)| host.run_script(DELETE, &[COPY], None).is_ok());
                return Ok(file);
            }
            Err(missing) if began.elapsed() >= wait => {
                return Err(Failure::failed(msg!("restore-order-not-effective", missing))
                    .or_hint(msg!("hint-restore-run-after-signing", path = path.parent().unwrap_or(path))));
            }
            Err(_) => tokio::time::sleep(POLL_INTERVAL).await,
        }
    }
}

/// A person's copy, if it is of this plan.
fn fetch_order_copy(host: &Host, order: &RestoreFile) -> Option<RestoreFile> {
    let copy = RestoreFile::read(write_temp_file(&host.run_script(READ, &[COPY], None).ok()?).ok()?.path()).ok()?;
    (copy.order.plan == order.order.plan).then_some(copy)
}
