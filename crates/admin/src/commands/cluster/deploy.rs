//! `strongroom cluster deploy`: the steps of the manual bootstrap, on the machines of an inventory.
//!
//! It keeps no state of its own. Each run asks the machines how far they are, so it can be repeated after any interruption. It signs
//! nothing in anybody's name: where an officer must decide, it prints the command.

mod compare;
mod host;
mod install;
mod inventory;
mod packages;
pub(super) mod questions;
mod release;
mod restart;
pub(super) mod restore;
mod settings;
mod steps;
mod survey;
mod switch;
pub(super) mod upgrade;

use std::path::{Path, PathBuf};

use clap::Args;
use strongroom_bootstrap::admission::{EncryptedLetter as _, NodeAdmitter};
use strongroom_bootstrap::authority::{file_stem, load_authority};
use strongroom_bootstrap::home::{
    create_private_folder, read_genesis, read_node_request, read_text, write_private_atomically,
};
use strongroom_bootstrap::{clock, welcome};
use strongroom_client::{Client, Context, Failure};
use strongroom_i18n::cell::{Columns, Fields};
use strongroom_i18n::{columns, fields, keys};
use strongroom_machine::{Genesis, NodeRequest};
use strongroom_net::pki::{self, Authority, AuthorityKind};
use strongroom_proto::cluster::{ListAdmissionsRequest, ProposeNodeRequest};
use strongroom_terminal::output::Output;
use strongroom_terminal::session::{Globals, UsualRole};
use strongroom_types::states::ChangeState;
use strongroom_types::{ClusterId, Joint, Message, NodeId, Role, msg};

use super::create::{Person, read_person_request};
use crate::passphrase::Passphrase;
use crate::pasted;
use crate::show;
use compare::{ClusterView, Comparison, Difference};
use host::{Host, map_in_parallel, require_no_skipped_machines};
use inventory::Inventory;
use restart::{Restarts, await_node_in_service};
use steps::Steps;
use survey::{Found, Part};

/// With district, address, kind and disks. Prints the request. A folder that exists is left to `node init`, which checks it.
const INIT: &str = r#"district=$1 address=$2 kind=$3; shift 3
for disk; do
    sudo -n test -e "$disk" || sudo -n install -d -o strongroom -g strongroom -m 700 "$disk"
    set -- "$@" --disk "$disk"; shift
done
if [ "$kind" = storage ]; then set -- "$@" --storage; fi
cd / && sudo -n -u strongroom "$0" node init --district="$district" --address="$address" "$@" > /dev/null
sudo -n cat /var/lib/strongroom/node.request"#;
/// With the cluster's fingerprint, and the admission as its input. That names people, so it does not outlast a failure.
const JOIN: &str = r#"cd / && sudo -n -u strongroom sh -ec 'umask 077; file=/var/lib/strongroom/deploy.admission
trap "rm -f $file" EXIT; cat > $file; "$0" node join $file --no-start --fingerprint "$1"' "$0" "$1""#;
const IDENTITY: &str =
    r#""$0" identity new -- "$1" > /dev/null; cat "${XDG_CONFIG_HOME:-$HOME/.config}/strongroom/$1.request""#;
/// With the cluster's fingerprint, and the welcome as its input.
const ACCEPT: &str = r#"file=$(mktemp); cat > "$file"; "$0" identity accept "$file" --fingerprint "$1"; rm "$file""#;
/// Runs the script of its first argument as the console's user.
const AS_CONSOLE: &str = r#"script=$1; shift; cd / && sudo -n -H -u strongroom-console sh -ec "$script" "$0" "$@""#;
const CONSOLE_SETTINGS: &str = r#"printf 'ORIGIN=%s\nLISTEN=0.0.0.0:%s\n' "$1" "$2" > "$HOME/console.env""#;
const ENABLE: &str = r#"sudo -n systemctl enable --now "$1""#;

#[derive(Debug, Args)]
pub(crate) struct Deploy {
    inventory: PathBuf,
    #[arg(long, value_name = "DIR", default_value = "cluster")]
    to: PathBuf,
    #[arg(long, value_name = "DIR")]
    bundle: Option<PathBuf>,
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    passphrase: Passphrase,
    #[command(flatten)]
    restarts: Restarts,
}

/// One run, once the cluster's folder exists.
struct Run<'a> {
    deploy: &'a Deploy,
    globals: &'a Globals,
    genesis: Genesis,
    place: welcome::ClusterAccess,
    fingerprint: String,
    next_steps: Vec<Message>,
    /// The differences from the inventory that remain.
    differences: Vec<Difference>,
}

impl Deploy {
    pub(super) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let output = globals.output();
        let inventory = Inventory::read(&self.inventory)?;
        let is_new = !self.to.exists();
        let warnings = if is_new { inventory.validate_founding_for_warnings()? } else { Vec::new() };
        let to_install = match &self.bundle {
            Some(bundle) => install::install_missing_packages(globals, &inventory, bundle, self.dry_run)?,
            None => Vec::new(),
        };
        let lacking: Vec<_> = to_install.iter().map(|(host, _)| host.name()).collect();
        let (found, unreached) = survey::survey_machines(&inventory, output, &lacking)?;
        if is_new && !unreached.is_empty() {
            return Err(Failure::failed(msg!("deploy-problem-count", count = unreached.len())));
        }
        if let Some(old) = found.iter().find(|one| is_new && (one.is_done || one.has_joined)) {
            let message = msg!("deploy-folder-missing", name = old.part.name(), path = self.to.display());
            return Err(Failure::failed(message).or_hint(msg!("hint-deploy-name-folder")));
        }
        let is_welcomed = |one: &Found<'_>| one.host.is_none() && self.welcome_path(one.part.name()).exists();
        let open: Vec<_> = found.iter().filter(|one| !one.is_done && !is_welcomed(one)).collect();
        let before = if is_new { None } else { Some(Run::open(&self, globals)?) };
        let known = match &before {
            Some(run) if found.iter().any(|one| one.is_done && one.node().is_some()) => run.fetch_cluster_view().await,
            _ => None,
        };
        let compared = Comparison::new(&inventory, &found, known.as_ref())?;
        print_plan(output, &open, warnings);
        if self.dry_run || !compared.steps.is_empty() {
            output.print_page_to_stderr(|page| page.write_table_if_any(&compared.differences, &difference_columns()));
        }
        if open.is_empty() && compared.differences.is_empty() && unreached.is_empty() && lacking.is_empty() {
            output.warn(msg!("deploy-nothing-to-do"));
        }
        if self.dry_run {
            let installs = to_install.iter().map(install::plan_fields);
            // Programs expect this key in every step of a plan that installs something.
            let no_packages = || (!lacking.is_empty()).then(|| keys![packages: Vec::<String>::new()]);
            let steps = installs.chain(open.iter().map(|one| plan_fields(one).followed_by(no_packages())));
            output.print_json_or_text(&steps.map(|step| step.to_json()).collect(), |_| {})?;
            return require_no_skipped_machines(&unreached);
        }
        let cluster = before.map(|run| run.place.cluster);
        if !open.is_empty() || !compared.steps.is_empty() {
            globals.ask_to_confirm(&output.lang.render(&msg!("confirm-deploy")))?;
        }
        let requests = tempfile::tempdir().map_err(Failure::file_error_mapper("create", &std::env::temp_dir()))?;
        let asked =
            map_in_parallel(&open, |one| Ok((*one, generate_keys_and_fetch_request(one, cluster, requests.path())?)));
        let open = asked.into_iter().collect::<Result<Vec<_>, Failure>>()?;
        if is_new {
            self.found_cluster(globals, &inventory, &open)?;
        }
        let mut run = Run::open(&self, globals)?;
        if let Err(failure) = run.issue_welcomes_and_start_machines(&inventory, &open, &compared).await {
            // The next run finds these parts done, and would not say it.
            output.print_page_to_stderr(|page| {
                show::numbered_steps(run.next_steps).for_each(|step| page.write_message(step))
            });
            return Err(failure);
        }
        if self.to.join("recovery-shares").exists() {
            run.next_steps.extend([msg!("hint-after-create-shares"), msg!("hint-deploy-keep-folder")]);
        }
        run.print_summary(&inventory, (!is_new).then(|| msg!("deploy-only-adds")))
            .and_then(|()| require_no_skipped_machines(&unreached))
    }

    fn found_cluster(
        &self,
        globals: &Globals,
        inventory: &Inventory,
        open: &[(&Found<'_>, PathBuf)],
    ) -> Result<(), Failure> {
        let (nodes, people): (Vec<_>, Vec<_>) = open.iter().partition(|(one, _)| one.node().is_some());
        let requests = nodes.into_iter().map(|(_, request)| request.clone()).collect();
        let people =
            people.into_iter().map(|(one, request)| read_listed_person(one, request)).collect::<Result<_, _>>()?;
        inventory
            .to_founding(requests, people)
            .confirm_and_create(globals, &founding_confirm_prompt(open), &self.to, &self.passphrase)
            .map(drop)
    }

    fn welcome_path(&self, name: &str) -> PathBuf {
        self.to.join(format!("people/{name}.welcome"))
    }
}

impl<'a> Run<'a> {
    fn open(deploy: &'a Deploy, globals: &'a Globals) -> Result<Self, Failure> {
        let genesis = read_genesis(&deploy.to.join("genesis.cbor"))?;
        let peers = read_text(&deploy.to.join(format!("authorities/{}.pem", file_stem(AuthorityKind::Peer))))?;
        let place =
            welcome::ClusterAccess::from_context(&Context::load(&deploy.to.join("context.toml"))?, &genesis, &peers)?;
        let fingerprint = place.fingerprint()?;
        Ok(Self { deploy, globals, genesis, fingerprint, place, next_steps: Vec::new(), differences: Vec::new() })
    }

    async fn issue_welcomes_and_start_machines(
        &mut self,
        inventory: &Inventory,
        open: &[(&Found<'_>, PathBuf)],
        compared: &Comparison<'_>,
    ) -> Result<(), Failure> {
        // The operator's own identity comes first: a new node is proposed with it.
        for (one, request) in open.iter().filter(|(one, _)| matches!(one.part, Part::Person(_))) {
            self.issue_welcome(one, request)?;
        }
        let client = self.connect_as_ops()?;
        let mut started = Vec::new();
        for (one, request) in open {
            match one.part {
                Part::Node(node) => started
                    .extend(self.join_and_start_node(&client, (one, node), request, inventory).await?.then_some(node)),
                Part::Console(_) => self.issue_welcome(one, request)?,
                Part::Person(_) => {}
            }
        }
        self.start_consoles(inventory, open)?;
        for node in started {
            await_node_in_service(&client, node).await?;
        }
        self.reconcile_nodes(&client, inventory, compared).await
    }

    /// Takes the steps of the plan. A node that has just joined may need further ones, which get a plan of their own.
    async fn reconcile_nodes(
        &mut self,
        client: &Client,
        inventory: &Inventory,
        planned: &Comparison<'_>,
    ) -> Result<(), Failure> {
        let output = self.globals.output();
        let steps = Steps { output, client, restarts: &self.deploy.restarts, settings: &inventory.settings };
        steps.execute_all(planned).await?;
        for is_last in [false, true] {
            let found = survey::survey_quietly(inventory);
            let compared = Comparison::new(inventory, &found, Some(&ClusterView::fetch(client).await?))?;
            self.differences.clone_from(&compared.differences);
            if is_last || compared.steps.is_empty() {
                break;
            }
            output.print_page_to_stderr(|page| page.write_table_if_any(&self.differences, &difference_columns()));
            self.globals.ask_to_confirm(&output.lang.render(&msg!("confirm-deploy")))?;
            steps.execute_all(&compared).await?;
        }
        Ok(())
    }

    fn connect_as_ops(&self) -> Result<Client, Failure> {
        let client = self.globals.clone().with_default_context().connect_client(UsualRole::Ops)?;
        if client.cluster() != self.place.cluster {
            return Err(
                Failure::usage(msg!("node-cluster-differs-from-context")).or_hint(msg!("hint-deploy-name-folder"))
            );
        }
        Ok(client)
    }

    /// A first run that broke off may have left no cluster that answers.
    async fn fetch_cluster_view(&self) -> Option<ClusterView> {
        let warn = |failure: &Failure| {
            self.globals.output().warn(msg!("deploy-cluster-not-compared", error = failure.message()))
        };
        async { ClusterView::fetch(&self.connect_as_ops()?).await }.await.inspect_err(warn).ok()
    }

    fn unlock_authority(&self, kind: AuthorityKind) -> Result<Authority, Failure> {
        let passphrase = self.deploy.passphrase.lazy_provider(self.globals.output());
        load_authority(&self.deploy.to.join("authorities"), kind, &passphrase)
    }

    /// Gives a person or a console its certificate. One that the cluster did not begin with is left to a security officer to register.
    fn issue_welcome(&mut self, one: &Found<'_>, request: &Path) -> Result<(), Failure> {
        let person = read_listed_person(one, request)?;
        let folder = self.deploy.to.join("people");
        let file = self.deploy.welcome_path(one.part.name());
        let is_first = self.genesis.create.principals.iter().any(|first| first.key == pki::key_hash(&person.key));
        if !is_first || !file.exists() {
            create_private_folder(&folder)?;
            let certificate =
                person.write_welcome(&self.unlock_authority(AuthorityKind::Client)?, &self.place, &folder)?;
            pki::write_certificate(&folder.join(format!("{}.pem", person.id)), &certificate)?;
        }
        if !is_first {
            let name = person.id.as_str();
            let pem = format!("{}.pem", person.id);
            let roles = person.roles.iter().flat_map(|role| ["--role", role.name()]);
            let unit = person.unit.iter().flat_map(|unit| ["--unit", unit.as_str()]);
            let command = pasted::command_line(
                ["principal", "register", name, "--certificate", &pem].into_iter().chain(roles).chain(unit),
            );
            self.next_steps.push(msg!("hint-deploy-register", path = folder.join(&pem).display(), command));
        }
        match (&one.host, one.part) {
            (Some(host), Part::Console(_)) => {
                drop(host.run_script(AS_CONSOLE, &[ACCEPT, &self.fingerprint], Some(&file))?)
            }
            (Some(host), _) => drop(host.run_script(ACCEPT, &[&self.fingerprint], Some(&file))?),
            (None, _) => {
                self.next_steps.push(msg!("hint-deploy-send-welcome", path = file.display(), person = person.id))
            }
        }
        show::warn_with_subject(self.globals.output(), one.part.name(), &msg!("deploy-has-certificate"));
        Ok(())
    }

    /// Lets a node join, and starts it. False where it waits for a security officer.
    async fn join_and_start_node(
        &mut self,
        client: &Client,
        (one, node): (&Found<'_>, &inventory::Node),
        file: &Path,
        inventory: &Inventory,
    ) -> Result<bool, Failure> {
        if !one.has_joined {
            let request = read_node_request(file)?;
            let first = self.genesis.nodes.iter().find(|first| first.peer_key == pki::key_hash(&request.peer_key));
            let admission = match first {
                Some(first) => self.deploy.to.join(format!("admissions/{}.admission", first.id)),
                None => {
                    let Some(id) = self.find_or_propose_admission(client, node, &request).await? else {
                        return Ok(false);
                    };
                    let clients = self.unlock_authority(AuthorityKind::Client)?;
                    let peers = self.unlock_authority(AuthorityKind::Peer)?;
                    let admitting =
                        NodeAdmitter { clients: &clients, peers: &peers, genesis: &self.genesis, now: clock::now()? };
                    let path = file.with_extension("admission");
                    admitting.issue_admission(&request, id, None)?.write(&path, &request, &[id.to_string()])?;
                    path
                }
            };
            node.host().run_script(JOIN, &[&self.fingerprint], Some(&admission))?;
        }
        if !one.has_joined || restart::is_down(node)? {
            steps::write_settings_and_restart(node, &inventory.settings)?;
        }
        node.host().run_script(ENABLE, &["strongroom"], None)?;
        show::warn_with_subject(self.globals.output(), one.part.name(), &msg!("node-started-awaiting-service"));
        Ok(true)
    }

    /// The number of a later node, once security has approved it. It is proposed where it is not yet.
    async fn find_or_propose_admission(
        &mut self,
        client: &Client,
        node: &inventory::Node,
        request: &NodeRequest,
    ) -> Result<Option<NodeId>, Failure> {
        let bytes = request.to_bytes();
        let listed = client.ask(ListAdmissionsRequest {}).await?.admissions;
        let record =
            match listed.into_iter().find(|one| one.request == bytes && one.state() != Some(ChangeState::Withdrawn)) {
                Some(one) if one.state() == Some(ChangeState::Approved) => {
                    return Ok(Some(strongroom_proto::convert::parse_text("node", &one.node)?));
                }
                Some(one) => one.record_seq,
                None => {
                    if let Some(old) = ClusterView::fetch(client).await?.find_node_at_address(node) {
                        self.next_steps.push(msg!("hint-deploy-declare-lost", address = node.address, old));
                        return Ok(None);
                    }
                    client.ask(ProposeNodeRequest { request: bytes.into(), ..Default::default() }).await?.record_seq
                }
            };
        let address = &request.client_address;
        let fingerprint = request.fingerprint();
        self.next_steps.push(msg!("hint-deploy-approve-node", address, fingerprint, record));
        Ok(None)
    }

    fn start_consoles(&mut self, inventory: &Inventory, open: &[(&Found<'_>, PathBuf)]) -> Result<(), Failure> {
        let domain = inventory.console_domain.as_deref().unwrap_or_default();
        let mut is_changed = false;
        for (one, _) in open {
            let Part::Console(console) = one.part else { continue };
            let port = console.origin_port(domain).unwrap_or_default().to_string();
            console.host().run_script(AS_CONSOLE, &[CONSOLE_SETTINGS, &console.origin, &port], None)?;
            console.host().run_script(ENABLE, &["strongroom-console"], None)?;
            is_changed = true;
        }
        if is_changed {
            let listed: Vec<_> =
                inventory.consoles.iter().map(|console| format!("{}={}", console.name.0, console.origin)).collect();
            let listed = listed.iter().flat_map(|console| ["--console", console]);
            let command =
                pasted::command_line(["passkey", "set-consoles", "--rp-id", domain].into_iter().chain(listed));
            self.next_steps.push(msg!("hint-deploy-list-consoles", command));
        }
        Ok(())
    }

    fn print_summary(self, inventory: &Inventory, remark: Option<Message>) -> Result<(), Failure> {
        let cluster = self.place.cluster;
        let fingerprint = &self.fingerprint;
        let folder = &self.deploy.to;
        let consoles: Vec<_> = inventory.consoles.iter().map(|console| &console.origin).collect();
        let differences: Vec<_> = self.differences.iter().map(|one| difference_columns().fields_of_row(one)).collect();
        let next_steps: Vec<_> = self.next_steps.iter().chain(&remark).cloned().collect();
        let json = keys![cluster, fingerprint, folder, consoles, differences, next_steps].to_json();
        self.globals.output().print_json_or_text(&json, |page| {
            page.write_fields(fields![cluster, cluster_fingerprint: fingerprint, data: folder, console: consoles]);
            page.write_table_if_any(&self.differences, &difference_columns());
            page.write_line("");
            show::numbered_steps(self.next_steps).chain(remark).for_each(|step| page.write_message(step));
        })
    }
}

/// SSH has shown where a request came from. Only one that somebody sent as a file is still to be compared.
fn founding_confirm_prompt(open: &[(&Found<'_>, PathBuf)]) -> Message {
    let senders: Vec<_> = open.iter().filter(|(one, _)| one.host.is_none()).map(|(one, _)| one.part.name()).collect();
    if senders.is_empty() {
        return msg!("confirm-deploy-creation");
    }
    msg!("confirm-deploy-creation-with-files", people = Joint::Comma.join(senders.into_iter().map(Message::text)))
}

fn difference_columns() -> Columns<'static, Difference> {
    columns![it: Difference; name: it.0, difference: it.1]
}

fn describe_next_step(one: &Found<'_>) -> Message {
    match (one.part, &one.host) {
        (Part::Node(node), _) if !node.kind().serves_catalogue() => msg!("deploy-step-storage-node"),
        (Part::Node(_), _) => msg!("deploy-step-node"),
        (Part::Console(_), _) => msg!("deploy-step-console"),
        (Part::Person(_), Some(_)) => msg!("deploy-step-person"),
        (Part::Person(_), None) => msg!("deploy-step-request"),
    }
}

fn plan_fields(one: &Found<'_>) -> Fields {
    keys![
        name: one.part.name(), machine: one.host.as_ref().map(Host::name),
        district: one.node().map(|node| &node.district.0), disks: one.node().map(|node| &node.disks),
        step: describe_next_step(one),
    ]
}

fn print_plan(output: Output, open: &[&Found<'_>], warnings: Vec<Message>) {
    let is_shared = |one: &&Found<'_>| match (one.part, &one.host) {
        (Part::Person(person), Some(Host::Ssh(_))) => person.roles.iter().any(|role| role.0 != Role::Station),
        _ => false,
    };
    output.print_page_to_stderr(|page| {
        page.write_table_if_any(
            open.iter().copied(),
            &columns![it: Found<'_>;
                name: it.part.name(), machine: it.host.as_ref().map(Host::name),
                district: it.node().map(|node| &node.district.0), disks: it.node().map(|node| &node.disks),
                next_step: describe_next_step(it),
            ],
        );
        for warning in open.iter().flat_map(|one| one.warnings.clone()).chain(warnings) {
            page.write_message(msg!("cluster-create-warning", warning));
        }
        if open.iter().any(is_shared) {
            page.write_message(msg!("cluster-create-warning", warning = msg!("deploy-accounts-shared")));
        }
    });
}

/// Has the machine generate its keys, and answers with the file of its request.
fn generate_keys_and_fetch_request(
    one: &Found<'_>,
    cluster: Option<ClusterId>,
    folder: &Path,
) -> Result<PathBuf, Failure> {
    let name = one.part.name();
    let request = match (one.part, &one.host) {
        (Part::Person(person), None) => return Ok(person.request.clone().unwrap_or_default()),
        (Part::Person(_), Some(host)) => host.run_script(IDENTITY, &[name], None)?,
        (Part::Console(console), _) => console.host().run_script(AS_CONSOLE, &[IDENTITY, name], None)?,
        (Part::Node(_), _) if one.has_joined => String::new(),
        // A join that broke off may have formatted disks, and its request must stay the same.
        (Part::Node(node), _) if one.is_joining => node.host().run_script(steps::REQUEST, &[], None)?,
        (Part::Node(node), _) => {
            // Disks of the node that this machine was before come back by a transfer, with their shards.
            let is_free =
                |disk: &&String| !one.markers.iter().any(|(at, marker)| at == *disk && Some(marker.cluster) == cluster);
            let words = [node.district.0.as_str(), name, node.kind().name()]
                .into_iter()
                .chain(node.disks.iter().filter(is_free).map(String::as_str));
            node.host().run_script(INIT, &words.collect::<Vec<_>>(), None)?
        }
    };
    let path = folder.join(format!("{name}.request"));
    write_private_atomically(&path, request.as_bytes()).map(|()| path)
}

fn read_listed_person(one: &Found<'_>, request: &Path) -> Result<Person, Failure> {
    let (roles, unit) = match one.part {
        Part::Person(person) => person.roles_and_unit(),
        Part::Console(_) | Part::Node(_) => (vec![Role::Console], None),
    };
    let person = Person { unit, ..read_person_request(request, roles)? };
    let name = one.part.name();
    if person.id.as_str() == name {
        return Ok(person);
    }
    Err(Failure::usage(msg!("deploy-request-of-other", path = request, person = name, other = person.id)))
}
