//! Takes the steps that bring a running node in line with the inventory. Each can be taken again.

use strongroom_client::{Client, Failure};
use strongroom_proto::cluster::ProposeVoterRequest;
use strongroom_proto::request;
use strongroom_terminal::output::Output;
use strongroom_types::states::ChangeState;
use strongroom_types::{NodeId, msg};

use super::compare::{Comparison, Step};
use super::inventory::Node;
use super::restart::{NOTICED_AFTER, Restarts, await_node_in_service};
use super::settings::{self, Settings};
use crate::show;

/// With the folder and its former node. The service's user may have another number after a reinstallation.
const TAKE_DISK: &str = r#"sudo -n chown -RH strongroom: "$1"
cd / && sudo -n -u strongroom "$0" node add-disk "$1" --from "$2" --config /var/lib/strongroom/node.toml"#;
pub(super) const REQUEST: &str = "sudo -n cat /var/lib/strongroom/node.request";
/// With a node's request as its input. Prints the keys, encrypted for that node.
const SHARE_KEYS: &str = r#"cd / && sudo -n -u strongroom sh -ec 'at=$(mktemp -d); cat > $at/request
"$0" node share-keys $at/request --to $at/keys --yes >&2; cat $at/keys; rm -r $at' "$0""#;
const TAKE_KEYS: &str = r#"cd / && sudo -n -u strongroom sh -ec 'file=$(mktemp); cat > $file; "$0" node take-keys $file; rm $file' "$0"
"#;
/// A node that has stopped itself stays stopped until somebody has looked.
const RESTART: &str =
    "if systemctl is-active strongroom; then sudo -n systemctl restart strongroom; echo restarted; fi";

pub(super) struct Steps<'a> {
    pub(super) output: Output,
    pub(super) client: &'a Client,
    pub(super) restarts: &'a Restarts,
    pub(super) settings: &'a Settings,
}

impl Steps<'_> {
    pub(super) async fn execute_all(&self, compared: &Comparison<'_>) -> Result<(), Failure> {
        // Disks first: the cluster may spare no node before it has them back.
        let (late, early): (Vec<_>, Vec<_>) =
            compared.steps.iter().partition(|(_, step)| matches!(step, Step::Configure));
        for (node, step) in early.into_iter().chain(late) {
            self.execute_step(node, step).await?;
        }
        Ok(())
    }

    async fn execute_step(&self, node: &Node, step: &Step<'_>) -> Result<(), Failure> {
        let said = match step {
            Step::Configure => {
                self.restarts.await_safe_to_restart(self.output, self.client, node).await?;
                write_settings_and_restart(node, self.settings)?
            }
            Step::TakeDisk(path, from) => node.host().run_script(TAKE_DISK, &[path, &from.to_string()], None)?,
            Step::TakeKeys(giver, id) => {
                let request = node.host().run_script(REQUEST, &[], None)?;
                self.require_approved_request(*id, &request).await?;
                // It stands in for a node that is gone, so the cluster is no worse off without it than it was.
                node.host().run_script_with_text_input(
                    &[TAKE_KEYS, RESTART].concat(),
                    &[],
                    &giver.host().run_script_with_text_input(SHARE_KEYS, &[], &request)?,
                )?
            }
            Step::ProposeVoter { old, new } => {
                let reason = self.output.lang.render(&msg!("deploy-reason-reinstalled", address = node.address));
                let request = request!(ProposeVoterRequest { old_node_id: old, new_node_id: new, reason });
                return Ok(self.client.ask(request).await.map(drop)?);
            }
        };
        if said.ends_with("restarted\n") {
            show::warn_with_subject(self.output, &node.address, &msg!("node-started-awaiting-service"));
            tokio::time::sleep(NOTICED_AFTER).await;
            await_node_in_service(self.client, node).await?;
        }
        Ok(())
    }

    /// The voters' keys go only to keys whose fingerprint security has compared.
    async fn require_approved_request(&self, node: NodeId, request: &str) -> Result<(), Failure> {
        let request = strongroom_bootstrap::home::read_node_request(super::host::write_temp_file(request)?.path())?;
        let listed = self.client.ask(strongroom_proto::cluster::ListAdmissionsRequest {}).await?.admissions;
        let mut approved = listed.iter().filter(|one| one.state() == Some(ChangeState::Approved));
        if approved.any(|one| one.request == request.to_bytes() && one.node == node.to_string()) {
            return Ok(());
        }
        Err(Failure::failed(msg!("node-admission-pending", node = request.client_address))
            .or_hint(msg!("hint-admit-node")))
    }
}

/// Writes the settings where they differ, and restarts a node that runs. Answers what the machine printed.
pub(super) fn write_settings_and_restart(node: &Node, settings: &Settings) -> Result<String, Failure> {
    let read = node.host().run_script(settings::READ, &[], None)?;
    let (checksum, config) = read.split_once('\n').unwrap_or_default();
    match settings.merge_into_config(config)? {
        (_, changes) if changes.is_empty() => Ok(String::new()),
        (config, _) => node.host().run_script_with_text_input(
            &[settings::WRITE, RESTART].concat(),
            &[checksum, &config.len().to_string()],
            &config,
        ),
    }
}
