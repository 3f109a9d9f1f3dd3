//! `strongroom cluster deploy`: the steps of the manual bootstrap, on the machines of an inventory.
//!
//! It keeps no state of its own. Each run asks the machines how far they are, so it can be repeated after any interruption. It signs
//! nothing in anybody's name: where an officer must decide, it prints the command.

mod check;
mod compare;
mod duties;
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
pub(super) mod upgrade;

use std::path::{Path, PathBuf};

use clap::Args;
use strongroom_bootstrap::admission::{EncryptedLetter as _, NodeAdmitter};
use strongroom_bootstrap::authority::{file_stem, load_authority};
use strongroom_bootstrap::home::{make_folder, read_genesis, read_request, read_text, write_over};
use strongroom_bootstrap::{clock, welcome};
use strongroom_client::{Client, Context, Failure};
use strongroom_i18n::cell::{Columns, Fields};
use strongroom_i18n::{columns, fields, keys};
use strongroom_machine::{Genesis, NodeRequest};
use strongroom_net::pki::{self, Authority, AuthorityKind};
use strongroom_proto::cluster::{ListAdmissionsRequest, ProposeNodeRequest};
use strongroom_terminal::output::Output;
use strongroom_terminal::session::{Globals, UsualRole};
use strongroom_types::{ClusterId, Joint, Message, NodeId, Role, msg};

use super::create::{Person, read_person};
use crate::passphrase::Passphrase;
use crate::pasted;
use crate::show;
use compare::{ClusterView, Comparison, Difference};
use host::{Host, left_out, on_each};
use inventory::Inventory;
use restart::{Restarts, await_node};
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
        let (output, inventory) = (globals.output(), Inventory::read(&self.inventory)?);
        let is_new = !self.to.exists();
        let warnings = if is_new { inventory.rehearse()? } else { Vec::new() };
        let to_install = match &self.bundle {
            Some(bundle) => install::install(globals, &inventory, bundle, self.dry_run)?,
            None => Vec::new(),
        };
        let lacking: Vec<_> = to_install.iter().map(|(host, _)| host.name()).collect();
        let (found, unreached) = survey::survey(&inventory, output, &lacking)?;
        if is_new && !unreached.is_empty() {
            return Err(Failure::failed(msg!("deploy-problem-count", count = unreached.len())));
        }
        if let Some(old) = found.iter().find(|one| is_new && (one.is_done || one.has_joined)) {
            let message = msg!("deploy-folder-missing", name = old.part.name(), path = self.to.display());
            return Err(Failure::failed(message).hint(msg!("hint-deploy-name-folder")));
        }
        let is_welcomed = |one: &Found<'_>| one.host.is_none() && self.welcome_of(one.part.name()).exists();
        let open: Vec<_> = found.iter().filter(|one| !one.is_done && !is_welcomed(one)).collect();
        let before = if is_new { None } else { Some(Run::open(&self, globals)?) };
        let known = match &before {
            Some(run) if found.iter().any(|one| one.is_done && one.node().is_some()) => run.known().await,
            _ => None,
        };
        let compared = Comparison::of(&inventory, &found, known.as_ref())?;
        tell_plan(output, &open, warnings);
        if self.dry_run || !compared.steps.is_empty() {
            output.warn_page(|page| page.sublist(&compared.differences, &difference_columns()));
        }
        if open.is_empty() && compared.differences.is_empty() && unreached.is_empty() && lacking.is_empty() {
            output.warn(msg!("deploy-nothing-to-do"));
        }
        if self.dry_run {
            let installs = to_install.iter().map(install::planned);
            // Programs expect this key in every step of a plan that installs something.
            let no_packages = || (!lacking.is_empty()).then(|| keys![packages: Vec::<String>::new()]);
            let steps = installs.chain(open.iter().map(|one| planned(one).and(no_packages())));
            output.show(&steps.map(|step| step.json()).collect(), |_| {})?;
            return left_out(&unreached);
        }
        let cluster = before.map(|run| run.place.cluster);
        if !open.is_empty() || !compared.steps.is_empty() {
            globals.agree(&output.lang.render(&msg!("confirm-deploy")))?;
        }
        let requests = tempfile::tempdir().map_err(Failure::file("create", &std::env::temp_dir()))?;
        let asked = on_each(&open, |one| Ok((*one, request_of(one, cluster, requests.path())?)));
        let open = asked.into_iter().collect::<Result<Vec<_>, Failure>>()?;
        if is_new {
            self.found(globals, &inventory, &open)?;
        }
        let mut run = Run::open(&self, globals)?;
        if let Err(failure) = run.set_up(&inventory, &open, &compared).await {
            // The next run finds these parts done, and would not say it.
            output.warn_page(|page| show::numbered(run.next_steps).for_each(|step| page.print(step)));
            return Err(failure);
        }
        if self.to.join("recovery-shares").exists() {
            run.next_steps.extend([msg!("hint-after-create-shares"), msg!("hint-deploy-keep-folder")]);
        }
        run.finish(&inventory, (!is_new).then(|| msg!("deploy-only-adds"))).and_then(|()| left_out(&unreached))
    }

    fn found(&self, globals: &Globals, inventory: &Inventory, open: &[(&Found<'_>, PathBuf)]) -> Result<(), Failure> {
        let (nodes, people): (Vec<_>, Vec<_>) = open.iter().partition(|(one, _)| one.node().is_some());
        let requests = nodes.into_iter().map(|(_, request)| request.clone()).collect();
        let people = people.into_iter().map(|(one, request)| person(one, request)).collect::<Result<_, _>>()?;
        inventory
            .founding(requests, people)
            .make(globals, &founding_question(open), &self.to, &self.passphrase)
            .map(drop)
    }

    fn welcome_of(&self, name: &str) -> PathBuf {
        self.to.join(format!("people/{name}.welcome"))
    }
}

impl<'a> Run<'a> {
    fn open(deploy: &'a Deploy, globals: &'a Globals) -> Result<Self, Failure> {
        let genesis = read_genesis(&deploy.to.join("genesis.cbor"))?;
        let peers = read_text(&deploy.to.join(format!("authorities/{}.pem", file_stem(AuthorityKind::Peer))))?;
        let place = welcome::ClusterAccess::of(&Context::load(&deploy.to.join("context.toml"))?, &genesis, &peers)?;
        let fingerprint = place.fingerprint()?;
        Ok(Self { deploy, globals, genesis, fingerprint, place, next_steps: Vec::new(), differences: Vec::new() })
    }

    async fn set_up(
        &mut self,
        inventory: &Inventory,
        open: &[(&Found<'_>, PathBuf)],
        compared: &Comparison<'_>,
    ) -> Result<(), Failure> {
        // The operator's own identity comes first: a new node is proposed with it.
        for (one, request) in open.iter().filter(|(one, _)| matches!(one.part, Part::Person(_))) {
            self.welcome(one, request)?;
        }
        let (client, mut started) = (self.client()?, Vec::new());
        for (one, request) in open {
            match one.part {
                Part::Node(node) => {
                    started.extend(self.join(&client, (one, node), request, inventory).await?.then_some(node))
                }
                Part::Console(_) => self.welcome(one, request)?,
                Part::Person(_) => {}
            }
        }
        self.start_consoles(inventory, open)?;
        for node in started {
            await_node(&client, node).await?;
        }
        self.bring_in_line(&client, inventory, compared).await
    }

    /// Takes the steps of the plan. A node that has just joined may need further ones, which get a plan of their own.
    async fn bring_in_line(
        &mut self,
        client: &Client,
        inventory: &Inventory,
        planned: &Comparison<'_>,
    ) -> Result<(), Failure> {
        let output = self.globals.output();
        let steps = Steps { output, client, restarts: &self.deploy.restarts, settings: &inventory.settings };
        steps.take_all(planned).await?;
        for is_last in [false, true] {
            let found = survey::again(inventory);
            let compared = Comparison::of(inventory, &found, Some(&ClusterView::ask(client).await?))?;
            self.differences.clone_from(&compared.differences);
            if is_last || compared.steps.is_empty() {
                break;
            }
            output.warn_page(|page| page.sublist(&self.differences, &difference_columns()));
            self.globals.agree(&output.lang.render(&msg!("confirm-deploy")))?;
            steps.take_all(&compared).await?;
        }
        Ok(())
    }

    fn client(&self) -> Result<Client, Failure> {
        let client = self.globals.clone().or_own_context().client(UsualRole::Ops)?;
        if client.cluster() != self.place.cluster {
            return Err(Failure::usage(msg!("node-cluster-differs-from-context")).hint(msg!("hint-deploy-name-folder")));
        }
        Ok(client)
    }

    /// A first run that broke off may have left no cluster that answers.
    async fn known(&self) -> Option<ClusterView> {
        let warn = |failure: &Failure| {
            self.globals.output().warn(msg!("deploy-cluster-not-compared", error = failure.message()))
        };
        async { ClusterView::ask(&self.client()?).await }.await.inspect_err(warn).ok()
    }

    fn authority(&self, kind: AuthorityKind) -> Result<Authority, Failure> {
        let passphrase = self.deploy.passphrase.on_demand(self.globals.output());
        load_authority(&self.deploy.to.join("authorities"), kind, &passphrase)
    }

    /// Gives a person or a console its certificate. One that the cluster did not begin with is left to a security officer to register.
    fn welcome(&mut self, one: &Found<'_>, request: &Path) -> Result<(), Failure> {
        let (person, folder) = (person(one, request)?, self.deploy.to.join("people"));
        let file = self.deploy.welcome_of(one.part.name());
        let is_first = self.genesis.create.principals.iter().any(|first| first.key == pki::key_hash(&person.key));
        if !is_first || !file.exists() {
            make_folder(&folder)?;
            let certificate = person.welcome(&self.authority(AuthorityKind::Client)?, &self.place, &folder)?;
            pki::write_public(&folder.join(format!("{}.pem", person.id)), &certificate)?;
        }
        if !is_first {
            let (name, pem) = (person.id.as_str(), format!("{}.pem", person.id));
            let roles = person.roles.iter().flat_map(|role| ["--role", role.name()]);
            let unit = person.unit.iter().flat_map(|unit| ["--unit", unit.as_str()]);
            let command = pasted::command(
                ["principal", "register", name, "--certificate", &pem].into_iter().chain(roles).chain(unit),
            );
            self.next_steps.push(msg!("hint-deploy-register", path = folder.join(&pem).display(), command));
        }
        match (&one.host, one.part) {
            (Some(host), Part::Console(_)) => drop(host.run(AS_CONSOLE, &[ACCEPT, &self.fingerprint], Some(&file))?),
            (Some(host), _) => drop(host.run(ACCEPT, &[&self.fingerprint], Some(&file))?),
            (None, _) => {
                self.next_steps.push(msg!("hint-deploy-send-welcome", path = file.display(), person = person.id))
            }
        }
        show::warn_about(self.globals.output(), one.part.name(), &msg!("deploy-has-certificate"));
        Ok(())
    }

    /// Lets a node join, and starts it. False where it waits for a security officer.
    async fn join(
        &mut self,
        client: &Client,
        (one, node): (&Found<'_>, &inventory::Node),
        file: &Path,
        inventory: &Inventory,
    ) -> Result<bool, Failure> {
        if !one.has_joined {
            let request = read_request(file)?;
            let first = self.genesis.nodes.iter().find(|first| first.peer_key == pki::key_hash(&request.peer_key));
            let admission = match first {
                Some(first) => self.deploy.to.join(format!("admissions/{}.admission", first.id)),
                None => {
                    let Some(id) = self.admitted(client, node, &request).await? else { return Ok(false) };
                    let (clients, peers) =
                        (self.authority(AuthorityKind::Client)?, self.authority(AuthorityKind::Peer)?);
                    let admitting =
                        NodeAdmitter { clients: &clients, peers: &peers, genesis: &self.genesis, now: clock::now()? };
                    let path = file.with_extension("admission");
                    admitting.admit(&request, id, None)?.write(&path, &request, &[id.to_string()])?;
                    path
                }
            };
            node.host().run(JOIN, &[&self.fingerprint], Some(&admission))?;
        }
        if !one.has_joined || restart::is_down(node)? {
            steps::configure(node, &inventory.settings)?;
        }
        node.host().run(ENABLE, &["strongroom"], None)?;
        show::warn_about(self.globals.output(), one.part.name(), &msg!("node-started-awaiting-service"));
        Ok(true)
    }

    /// The number of a later node, once security has approved it. It is proposed where it is not yet.
    async fn admitted(
        &mut self,
        client: &Client,
        node: &inventory::Node,
        request: &NodeRequest,
    ) -> Result<Option<NodeId>, Failure> {
        let (bytes, listed) = (request.to_bytes(), client.ask(ListAdmissionsRequest {}).await?.admissions);
        let record = match listed.into_iter().find(|one| one.request == bytes && one.state != "withdrawn") {
            Some(one) if one.state == "approved" => {
                return Ok(Some(strongroom_proto::convert::parsed("node", &one.node)?));
            }
            Some(one) => one.record_seq,
            None => {
                if let Some(old) = ClusterView::ask(client).await?.holder_of_name(node) {
                    self.next_steps.push(msg!("hint-deploy-declare-lost", address = node.address, old));
                    return Ok(None);
                }
                client.ask(ProposeNodeRequest { request: bytes.into(), ..Default::default() }).await?.record_seq
            }
        };
        let (address, fingerprint) = (&request.client_address, request.fingerprint());
        self.next_steps.push(msg!("hint-deploy-approve-node", address, fingerprint, record));
        Ok(None)
    }

    fn start_consoles(&mut self, inventory: &Inventory, open: &[(&Found<'_>, PathBuf)]) -> Result<(), Failure> {
        let (domain, mut is_changed) = (inventory.console_domain.as_deref().unwrap_or_default(), false);
        for (one, _) in open {
            let Part::Console(console) = one.part else { continue };
            let port = console.port(domain).unwrap_or_default().to_string();
            console.host().run(AS_CONSOLE, &[CONSOLE_SETTINGS, &console.origin, &port], None)?;
            console.host().run(ENABLE, &["strongroom-console"], None)?;
            is_changed = true;
        }
        if is_changed {
            let listed: Vec<_> =
                inventory.consoles.iter().map(|console| format!("{}={}", console.name.0, console.origin)).collect();
            let listed = listed.iter().flat_map(|console| ["--console", console]);
            let command = pasted::command(["passkey", "set-consoles", "--rp-id", domain].into_iter().chain(listed));
            self.next_steps.push(msg!("hint-deploy-list-consoles", command));
        }
        Ok(())
    }

    fn finish(self, inventory: &Inventory, remark: Option<Message>) -> Result<(), Failure> {
        let (cluster, fingerprint, folder) = (self.place.cluster, &self.fingerprint, &self.deploy.to);
        let consoles: Vec<_> = inventory.consoles.iter().map(|console| &console.origin).collect();
        let differences: Vec<_> = self.differences.iter().map(|one| difference_columns().of(one)).collect();
        let next_steps: Vec<_> = self.next_steps.iter().chain(&remark).cloned().collect();
        let json = keys![cluster, fingerprint, folder, consoles, differences, next_steps].json();
        self.globals.output().show(&json, |page| {
            page.fields(fields![cluster, cluster_fingerprint: fingerprint, data: folder, console: consoles]);
            page.sublist(&self.differences, &difference_columns());
            page.line("");
            show::numbered(self.next_steps).chain(remark).for_each(|step| page.print(step));
        })
    }
}

/// SSH has shown where a request came from. Only one that somebody sent as a file is still to be compared.
fn founding_question(open: &[(&Found<'_>, PathBuf)]) -> Message {
    let senders: Vec<_> = open.iter().filter(|(one, _)| one.host.is_none()).map(|(one, _)| one.part.name()).collect();
    if senders.is_empty() {
        return msg!("confirm-deploy-creation");
    }
    msg!("confirm-deploy-creation-with-files", people = Joint::Comma.of(senders.into_iter().map(Message::text)))
}

fn difference_columns() -> Columns<'static, Difference> {
    columns![it: Difference; name: it.0, difference: it.1]
}

fn next_step(one: &Found<'_>) -> Message {
    match (one.part, &one.host) {
        (Part::Node(node), _) if !node.kind().serves() => msg!("deploy-step-storage-node"),
        (Part::Node(_), _) => msg!("deploy-step-node"),
        (Part::Console(_), _) => msg!("deploy-step-console"),
        (Part::Person(_), Some(_)) => msg!("deploy-step-person"),
        (Part::Person(_), None) => msg!("deploy-step-request"),
    }
}

fn planned(one: &Found<'_>) -> Fields {
    keys![
        name: one.part.name(), machine: one.host.as_ref().map(Host::name),
        district: one.node().map(|node| &node.district.0), disks: one.node().map(|node| &node.disks),
        step: next_step(one),
    ]
}

fn tell_plan(output: Output, open: &[&Found<'_>], warnings: Vec<Message>) {
    let is_shared = |one: &&Found<'_>| match (one.part, &one.host) {
        (Part::Person(person), Some(Host::Ssh(_))) => person.roles.iter().any(|role| role.0 != Role::Station),
        _ => false,
    };
    output.warn_page(|page| {
        page.sublist(
            open.iter().copied(),
            &columns![it: Found<'_>;
                name: it.part.name(), machine: it.host.as_ref().map(Host::name),
                district: it.node().map(|node| &node.district.0), disks: it.node().map(|node| &node.disks),
                next_step: next_step(it),
            ],
        );
        for warning in open.iter().flat_map(|one| one.warnings.clone()).chain(warnings) {
            page.print(msg!("cluster-create-warning", warning));
        }
        if open.iter().any(is_shared) {
            page.print(msg!("cluster-create-warning", warning = msg!("deploy-accounts-shared")));
        }
    });
}

/// Has the machine generate its keys, and answers with the file of its request.
fn request_of(one: &Found<'_>, cluster: Option<ClusterId>, folder: &Path) -> Result<PathBuf, Failure> {
    let name = one.part.name();
    let request = match (one.part, &one.host) {
        (Part::Person(person), None) => return Ok(person.request.clone().unwrap_or_default()),
        (Part::Person(_), Some(host)) => host.run(IDENTITY, &[name], None)?,
        (Part::Console(console), _) => console.host().run(AS_CONSOLE, &[IDENTITY, name], None)?,
        (Part::Node(_), _) if one.has_joined => String::new(),
        // A join that broke off may have formatted disks, and its request must stay the same.
        (Part::Node(node), _) if one.is_joining => node.host().run(steps::REQUEST, &[], None)?,
        (Part::Node(node), _) => {
            // Disks of the node that this machine was before come back by a transfer, with their shards.
            let is_free =
                |disk: &&String| !one.markers.iter().any(|(at, marker)| at == *disk && Some(marker.cluster) == cluster);
            let words = [node.district.0.as_str(), name, node.kind().name()]
                .into_iter()
                .chain(node.disks.iter().filter(is_free).map(String::as_str));
            node.host().run(INIT, &words.collect::<Vec<_>>(), None)?
        }
    };
    let path = folder.join(format!("{name}.request"));
    write_over(&path, request.as_bytes()).map(|()| path)
}

fn person(one: &Found<'_>, request: &Path) -> Result<Person, Failure> {
    let (roles, unit) = match one.part {
        Part::Person(person) => person.rights(),
        Part::Console(_) | Part::Node(_) => (vec![Role::Console], None),
    };
    let (person, name) = (Person { unit, ..read_person(request, roles)? }, one.part.name());
    if person.id.as_str() == name {
        return Ok(person);
    }
    Err(Failure::usage(msg!("deploy-request-of-other", path = request, person = name, other = person.id)))
}
