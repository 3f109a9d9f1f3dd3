//! The part of `cluster upgrade` for a release with new rules: all nodes stop, switch at one log entry, and start.
//!
//! ```text
//!  rehearse ─▶ keep the program, install ─▶ stop ─▶ survey ─▶ order ─▶ copy ─▶ switch ─▶ start
//!  └────────── the cluster serves ────────┘         └─ `node migrate` on each machine ─┘
//! ```
//!
//! Every machine has the new program before the first one stops. That program does not start on the earlier metadata,
//! so no restart of a machine can revive the earlier cluster beside nodes that have switched.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use strongroom_bootstrap::home::offline_node_failure;
use strongroom_client::{Client, Failure};
use strongroom_machine::rules;
use strongroom_node::offline::migration::{self, Cut, NextStep, ORDER_FILE, STATE_FOLDER, Survey};
use strongroom_proto::cluster::ShowStatusResponse;
use strongroom_terminal::output::Output;
use strongroom_types::msg;

use super::host::{Host, map_in_parallel};
use super::inventory::Node;
use super::packages::Packages;
use super::release::Release;
use super::restart::{LOOK_PATIENCE, await_cluster_in_service};
use crate::migration::{RUN_SECONDS, Rehearsal, parse_surveys, require_most_voters};
use crate::show;

/// What a machine has noted in place of its package's digest while it takes part.
pub(super) const SWITCHING: &str = "switching";

/// After a script that has put the package's program at `$program`. The node's user cannot run it in that place.
const REHEARSE: &str = r#"sudo -n test -e /var/lib/strongroom/node.toml || exit 0
next=/var/lib/strongroom.next; sudo -n install -m 755 "$program" $next; cd /; status=0
sudo -n -u strongroom $next node migrate /var/lib/strongroom --rehearse --output json || status=$?
sudo -n rm $next; exit $status"#;
/// With the note. It is all that tells a later run of a switch whose nodes are stopped, so it survives a crash.
const NOTE: &str = r#"note=/var/lib/strongroom.package; echo "$1" | sudo -n tee $note.new > /dev/null
sudo -n sync $note.new; sudo -n mv $note.new $note; sudo -n sync /var/lib/"#;
const KEEP_PROGRAM: &str = r#"sudo -n install -m 755 "$(command -v "$0")" /var/lib/strongroom.earlier
sudo -n sync /var/lib/strongroom.earlier"#;
const STOP: &str = "sudo -n systemctl stop strongroom";
const SURVEY: &str = r#"sudo -n test -e /var/lib/strongroom/node.toml || exit 0
cd / && sudo -n -u strongroom "$0" node migrate /var/lib/strongroom --survey"#;
/// With the seconds. A machine without the earlier program stays out, and the others may do without it.
const RUN_EARLIER: &str = r#"[ -e /var/lib/strongroom.earlier ] || exit 0; echo ran; cd /
sudo -n -u strongroom "$0" node migrate /var/lib/strongroom --survey --earlier-program /var/lib/strongroom.earlier --run-for "$1s""#;
/// With the operator's name, and all surveys as its input.
const MIGRATE: &str = r#"cd / && sudo -n -u strongroom sh -ec 'surveys=$(mktemp); trap "rm $surveys" EXIT; cat > $surveys
"$0" node migrate /var/lib/strongroom --with $surveys --operator "$1"' "$0" "$1""#;
/// With a folder and names in it.
const PACK: &str = r#"cd / && folder=$1 && shift && sudo -n -u strongroom tar -c -C "$folder" "$@""#;
/// With a folder, and what [`PACK`] prints as its input. The folder appears whole or not at all.
const UNPACK: &str = r#"cd / && sudo -n -u strongroom sh -ec 'umask 077; rm -rf "$0" "$0.new"; mkdir "$0.new"
tar -x -C "$0.new"; cat > /dev/null; find "$0.new" -exec sync {} +; mv "$0.new" "$0"; sync "$0/.."' "$1""#;
/// A node that was started too often on its earlier metadata counts as failed.
const START: &str =
    "sudo -n systemctl reset-failed strongroom 2> /dev/null || true; sudo -n systemctl start strongroom";
const END: &str = "systemctl is-active strongroom >&2; sudo -n rm -f /var/lib/strongroom.earlier";

/// A machine whose node has earlier rules, or has begun to switch.
pub(super) struct Machine<'a> {
    pub(super) node: &'a Node,
    pub(super) packages: Packages,
    pub(super) installed: Option<Release>,
}

/// A switch that was rehearsed, and has changed nothing yet.
pub(super) struct Switch<'a> {
    /// Each with what its node has rehearsed; nothing for a machine that has not joined.
    machines: Vec<(Machine<'a>, Option<Rehearsal>)>,
    client: &'a Client,
    output: Output,
}

pub(super) struct Switched {
    /// From the first node's stop until all were in service.
    pub(super) paused: Duration,
    /// The machines that failed during the pause, and stay stopped.
    pub(super) left_out: Vec<String>,
}

/// The nodes of a stopped cluster. One that fails is left out, as if it were away, so that it does not keep the others down.
struct TakingPart<'a> {
    nodes: Vec<&'a Node>,
    left_out: Vec<String>,
    output: Output,
}

impl<'a> Switch<'a> {
    /// Has the package's program migrate each node's state in memory. Fails if that does, if a machine has a node of
    /// another cluster, or if too few voters can be reached.
    pub(super) fn rehearse(
        machines: Vec<Machine<'a>>,
        client: &'a Client,
        status: Option<&ShowStatusResponse>,
        output: Output,
    ) -> Result<Self, Failure> {
        let said = map_in_parallel(&machines, |machine| machine.packages.run_program(&machine.node.host(), REHEARSE));
        let mut rehearsed = Vec::new();
        for (machine, said) in machines.into_iter().zip(said) {
            let rehearsal = parse_rehearsal(&machine.node.host(), &said?)?;
            if rehearsal.as_ref().is_some_and(|it| it.cluster != client.cluster().to_string()) {
                return Err(Failure::failed(msg!("upgrade-other-cluster", address = machine.node.address)));
            }
            rehearsed.push((machine, rehearsal));
        }
        let switch = Self { machines: rehearsed, client, output };
        status.map_or(Ok(()), |status| switch.check_most_voters_take_part(status))?;
        Ok(switch)
    }

    /// Says what the migration will change.
    pub(super) fn show_plan(&self) {
        let changes = self.machines.iter().find_map(|(_, rehearsal)| rehearsal.as_ref()?.changes.as_ref());
        self.output.print_page_to_stderr(|page| {
            page.write_message(msg!("upgrade-switch-plan"));
            page.write_message(if changes.is_some() {
                msg!("upgrade-rehearsed")
            } else {
                msg!("migration-no-earlier-state")
            });
            for line in changes.iter().flat_map(|changes| changes.describe()) {
                page.write_message(line);
            }
            page.write_message(msg!("migration-plan-earlier-metadata"));
        });
    }

    /// `others` are the nodes that have the package already.
    pub(super) async fn carry_out(
        &self,
        others: &[&Node],
        release: &Release,
        operator: &str,
    ) -> Result<Switched, Failure> {
        for_all(&self.machines, |(machine, rehearsal)| self.install(machine, rehearsal.as_ref(), release))?;
        let joined = self.machines.iter().filter(|(_, rehearsal)| rehearsal.is_some());
        let joined: Vec<_> = joined.map(|(machine, _)| machine.node).collect();
        let leader = self
            .client
            .with_patience(LOOK_PATIENCE)
            .show_status()
            .await
            .map(|status| status.leader)
            .unwrap_or_default();
        self.output.warn(msg!("upgrade-nodes-stop"));
        let began = Instant::now();
        // The leader stops first, while the others can still commit what it has begun. Otherwise its log would end in
        // entries that only the earlier program can apply.
        let leads = |rehearsal: &Option<Rehearsal>| rehearsal.as_ref().is_some_and(|it| it.node == leader);
        for (machine, _) in self.machines.iter().filter(|(_, rehearsal)| leads(rehearsal)) {
            machine.node.host().run_script(STOP, &[], None)?;
        }
        for_all(&joined, |node| node.host().run_script(STOP, &[], None))?;
        let mut taking_part =
            TakingPart { nodes: [&joined, others].concat(), left_out: Vec::new(), output: self.output };
        taking_part.migrate(operator)?;
        let is_switched = |machine: &Machine<'_>| taking_part.nodes.iter().any(|it| it.address == machine.node.address);
        let mut switched = Vec::new();
        for (machine, rehearsal) in &self.machines {
            match rehearsal {
                Some(rehearsal) if is_switched(machine) => switched.push((rehearsal.node.as_str(), machine)),
                Some(_) => {}
                None => self.output.warn(msg!("upgrade-node-not-joined", address = machine.node.address)),
            }
        }
        for_all(&switched, |(_, machine)| machine.node.host().run_script(START, &[], None))?;
        let names: Vec<_> = switched.iter().map(|(name, machine)| (*name, machine.node)).collect();
        await_cluster_in_service(self.client, &names).await?;
        let paused = began.elapsed();
        let end = [END, NOTE].join("\n");
        for_all(&switched, |(_, machine)| machine.node.host().run_script(&end, &[&machine.packages.digest], None))?;
        Ok(Switched { paused, left_out: taking_part.left_out })
    }

    /// Stopping fewer would only take the cluster down.
    fn check_most_voters_take_part(&self, status: &ShowStatusResponse) -> Result<(), Failure> {
        if status.rules_version >= Some(rules::CURRENT) {
            return Ok(());
        }
        let reached: BTreeSet<_> = self.machines.iter().filter_map(|(_, it)| Some(&it.as_ref()?.node)).collect();
        let voters: Vec<_> = status.nodes.iter().filter(|node| node.raft_role != "learner").collect();
        let count = voters.iter().filter(|voter| reached.contains(&voter.name)).count();
        if count > voters.len() / 2 {
            return Ok(());
        }
        Err(Failure::failed(msg!("upgrade-voters-unreached", count, voters = voters.len())))
    }

    fn install(&self, machine: &Machine<'_>, rehearsal: Option<&Rehearsal>, release: &Release) -> Result<(), Failure> {
        let host = machine.node.host();
        if rehearsal.is_some() {
            host.run_script(NOTE, &[SWITCHING], None)?;
            if machine.installed.as_ref().is_some_and(|installed| installed.rules < release.rules) {
                host.run_script(KEEP_PROGRAM, &[], None)?;
            }
        }
        machine.packages.install(&host)?;
        release.require_installed(&host)?;
        show::warn_with_subject(self.output, host.name(), &msg!("deploy-installed"));
        Ok(())
    }
}

impl<'a> TakingPart<'a> {
    /// Takes the next step that the nodes' surveys call for, until none has earlier metadata.
    fn migrate(&mut self, operator: &str) -> Result<(), Failure> {
        let mut runs = RUN_SECONDS.into_iter();
        let mut last_cut = None;
        loop {
            let surveys = self.survey();
            let all: Vec<_> = surveys.iter().map(|(_, survey)| survey.clone()).collect();
            let text: String = all.iter().map(|survey| survey.to_string() + "\n").collect();
            let migrate = |node: &Node| node.host().run_script_with_text_input(MIGRATE, &[operator], &text);
            let earlier: Vec<_> = surveys.iter().filter(|(_, survey)| survey.position().is_some()).cloned().collect();
            match migration::decide_next_step(&all).map_err(offline_node_failure)? {
                NextStep::Nothing => return Ok(()),
                NextStep::RunEarlierProgram(refusal) => {
                    let refused = || Failure::failed(refusal.clone()).or_hint(msg!("hint-upgrade-earlier-program"));
                    let seconds = runs.next().ok_or_else(refused)?;
                    self.output.warn(msg!("migration-runs-earlier-program", seconds));
                    if !run_earlier_program(&earlier, seconds)? {
                        return Err(refused());
                    }
                }
                NextStep::WriteOrder(cut) if last_cut.as_ref() == Some(&cut) => {
                    return Err(Failure::failed(msg!("migration-node-has-run", node = cut.source)));
                }
                NextStep::WriteOrder(cut) => {
                    self.output.warn(msg!("upgrade-state-chosen", source = cut.source, index = cut.entry.index));
                    let (source, others): (Vec<_>, Vec<_>) =
                        earlier.into_iter().partition(|(_, it)| it.node == cut.source);
                    let named: Vec<_> = others.into_iter().filter(|(_, it)| cut.nodes.contains_key(&it.node)).collect();
                    for source in &source {
                        migrate(source.0)?;
                        self.run_or_leave_out(&named, |to| copy_order(&cut, source, to));
                    }
                    last_cut = Some(cut);
                }
                NextStep::Switch(order) => {
                    order.map_or(Ok(()), |order| require_most_voters(&order, &all))?;
                    self.run_or_leave_out(&earlier, |(node, _)| migrate(node));
                    return Ok(());
                }
            }
        }
    }

    /// The surveys of the machines that have a node.
    fn survey(&mut self) -> Vec<(&'a Node, Survey)> {
        let nodes: Vec<_> = self.nodes.iter().map(|node| (*node, ())).collect();
        let found = self.run_or_leave_out(&nodes, |(node, ())| {
            let host = node.host();
            let failed = |said| Failure::failed(msg!("deploy-machine-failed", machine = host.name(), said));
            let survey = parse_surveys(&host.run_script(SURVEY, &[], None)?).map_err(failed)?.pop();
            Ok(survey.map(|survey| (*node, survey)))
        });
        found.into_iter().flatten().collect()
    }

    /// The answers of the nodes on which `work` succeeds.
    fn run_or_leave_out<T: Sync, A: Send>(
        &mut self,
        nodes: &[(&'a Node, T)],
        work: impl Fn(&(&'a Node, T)) -> Result<A, Failure> + Sync,
    ) -> Vec<A> {
        let mut answers = Vec::new();
        for ((node, _), done) in nodes.iter().zip(map_in_parallel(nodes, work)) {
            match done {
                Ok(answer) => answers.push(answer),
                Err(failure) => {
                    self.output.warn(failure.message());
                    self.nodes.retain(|other| other.address != node.address);
                    self.left_out.push(node.host().name().to_owned());
                }
            }
        }
        answers
    }
}

/// Runs the voters, which must all run at once. Returns whether any of them has the earlier program.
fn run_earlier_program(earlier: &[(&Node, Survey)], seconds: u64) -> Result<bool, Failure> {
    let newest = earlier.iter().filter_map(|(_, survey)| survey.position()).max_by_key(|position| position.applied);
    let voters: BTreeSet<_> = newest.iter().flat_map(|position| position.voter_sets.iter().flatten()).collect();
    // Only the logs name the voters of a cluster that has never stored its state.
    let running: Vec<_> =
        earlier.iter().filter(|(_, survey)| voters.is_empty() || voters.contains(&survey.node)).collect();
    let said = for_all(&running, |(node, _)| node.host().run_script(RUN_EARLIER, &[&seconds.to_string()], None))?;
    Ok(said.iter().any(|said| !said.is_empty()))
}

fn parse_rehearsal(host: &Host, said: &str) -> Result<Option<Rehearsal>, Failure> {
    if said.is_empty() {
        return Ok(None);
    }
    let parsed = serde_json::from_str::<[Rehearsal; 1]>(said).map(|[rehearsal]| Some(rehearsal));
    parsed.map_err(|_| Failure::failed(msg!("deploy-machine-failed", machine = host.name(), said)))
}

/// Copies the order from the source to another node, with the state if that node is behind. The state passes through
/// this machine's memory, and never touches its disk.
fn copy_order(
    cut: &Cut,
    (source, of_source): &(&Node, Survey),
    (node, survey): &(&Node, Survey),
) -> Result<(), Failure> {
    let mut words = vec![of_source.order_folder.as_str(), ORDER_FILE];
    words.extend(cut.is_behind(survey.node).then_some(STATE_FOLDER));
    let pack = |pipe| source.host().pipe_script(PACK, &words, pipe);
    node.host().run_script_with_piped_input(UNPACK, &[&survey.order_folder], pack).map(drop)
}

fn for_all<T: Sync, A: Send>(things: &[T], work: impl Fn(&T) -> Result<A, Failure> + Sync) -> Result<Vec<A>, Failure> {
    map_in_parallel(things, work).into_iter().collect()
}
