//! `strongroom cluster create`: machines that were prepared become a cluster. Everything is checked and shown before
//! anything is made, and the folder with the result appears whole or not at all.

use std::collections::BTreeMap;
use std::net::ToSocketAddrs as _;
use std::path::{Path, PathBuf};

use clap::Args;
use strongroom_bootstrap::admission::EncryptedLetter as _;
use strongroom_bootstrap::authority::file_stem;
use strongroom_bootstrap::cluster::{ClusterChoices, CreatedCluster, NewClusterSecrets};
use strongroom_bootstrap::home::{create_private_folder, read_node_request, write_private_atomically};
use strongroom_bootstrap::shares::render_share_page;
use strongroom_bootstrap::welcome::{self, Welcome};
use strongroom_bootstrap::{clock, plan};
use strongroom_client::Failure;
use strongroom_custody::organisation::register::{AddDevice, RegisterPrincipal};
use strongroom_custody::registers::signature;
use strongroom_engine::ClockAndRandom;
use strongroom_i18n::{cell, columns, fields, keys, text_file};
use strongroom_machine::NodeRequest;
use strongroom_net::pki::{self, Authority, CertificateUse};
use strongroom_profile::Profile;
use strongroom_terminal::output::Output;
use strongroom_terminal::profile_file;
use strongroom_terminal::session::Globals;
use strongroom_topology::{DurabilityPolicy, NodeKind};
use strongroom_types::{
    DistrictName, ErasureScheme, Joint, Message, NodeId, PrincipalId, Role, UnitId, argument, msg, with_causes,
};
use tempfile::TempDir;

use crate::passphrase::Passphrase;
use crate::show;

#[derive(Debug, Args)]
pub(crate) struct Create {
    #[arg(required = true, value_name = "REQUEST")]
    requests: Vec<PathBuf>,
    #[arg(long = "profile", required = true, value_name = "FILE")]
    profiles: Vec<PathBuf>,
    #[arg(long, required = true, value_name = "FILE")]
    security: Vec<PathBuf>,
    #[arg(long, required = true, value_name = "FILE")]
    ops: Vec<PathBuf>,
    #[arg(long, default_value = "4+2", value_name = "K+M")]
    scheme: ErasureScheme,
    #[arg(long, value_name = "COUNT")]
    voters: Option<usize>,
    #[arg(long, default_value = "strongroom.local")]
    name: String,
    #[arg(long, value_name = "DIR", default_value = "cluster")]
    to: PathBuf,
    #[command(flatten)]
    passphrase: Passphrase,
}

/// The parts of a new cluster, from the command line or from an inventory.
pub(super) struct Founding<'a> {
    pub(super) requests: Vec<PathBuf>,
    pub(super) profiles: &'a [PathBuf],
    pub(super) people: Vec<Person>,
    pub(super) devices: Vec<AddDevice>,
    pub(super) scheme: ErasureScheme,
    pub(super) voters: Option<usize>,
    pub(super) name: &'a str,
}

/// Somebody whom the cluster begins with.
pub(super) struct Person {
    pub(super) id: PrincipalId,
    pub(super) roles: Vec<Role>,
    pub(super) unit: Option<UnitId>,
    pub(super) key: Vec<u8>,
}

/// The inputs, read and checked.
struct Plan<'a> {
    requests: Vec<NodeRequest>,
    people: &'a [Person],
    profiles: Vec<(Profile, String)>,
    promise: DurabilityPolicy,
    scheme: ErasureScheme,
    /// Narrower than `scheme` where there are too few nodes.
    first_scheme: ErasureScheme,
    voters: Vec<usize>,
    warnings: Vec<Message>,
}

impl Create {
    pub(crate) fn run(self, globals: &Globals) -> Result<(), Failure> {
        if self.to.exists() {
            return Err(Failure::failed(msg!("path-already-exists", path = self.to.display()))
                .or_hint(msg!("hint-cluster-created-once")));
        }
        let security = self.security.iter().map(|file| read_person_request(file, vec![Role::Security]));
        let people = security
            .chain(self.ops.iter().map(|file| read_person_request(file, vec![Role::Ops])))
            .collect::<Result<_, _>>()?;
        let Self { requests, profiles, scheme, voters, name, to, passphrase, .. } = self;
        let founding =
            Founding { requests, profiles: &profiles, people, devices: Vec::new(), scheme, voters, name: &name };
        let question = msg!("confirm-cluster-creation");
        let [cluster, fingerprint, policy_fingerprint] =
            founding.confirm_and_create(globals, &question, &to, &passphrase)?;
        let json = keys![cluster, fingerprint, folder: to, policy_fingerprint].to_json();
        let fields = fields![cluster, cluster_fingerprint: fingerprint, policy_fingerprint, data: to];
        let steps = [msg!("hint-after-create-fingerprint")].into_iter().chain(show::numbered_steps(next_steps()));
        show::print_with_steps(globals.output(), &json, fields, steps)
    }
}

impl Founding<'_> {
    /// Shows the plan, asks, and writes the folder `to`. Returns the cluster's id, its fingerprint and its policy's.
    pub(super) fn confirm_and_create(
        &self,
        globals: &Globals,
        question: &Message,
        to: &Path,
        passphrase: &Passphrase,
    ) -> Result<[String; 3], Failure> {
        let output = globals.output();
        let plan = self.plan()?;
        let system = clock::clock_and_random()?;
        let founder = NewClusterSecrets::generate(self.name, &system)?;
        let founded = founder.found_cluster(self.cluster_choices(&plan), &plan.requests)?;
        founded.genesis.check_by_dry_run()?;
        plan.print_plan(output);
        globals.ask_to_confirm(&output.lang.render(question))?;
        let made = Made { founder: &founder, founded: &founded, requests: &plan.requests, people: plan.people };
        made.write_atomically(to, passphrase.choose_new(output)?, &system, output)?;
        let policy = hex::encode(founded.policy.fingerprint().as_bytes());
        Ok([founder.cluster.to_string(), founder.cluster_fingerprint(&founded.genesis)?, policy])
    }

    /// Refuses what `make` would refuse of nodes in these districts, whatever their keys, and answers with its warnings.
    pub(super) fn validate_and_collect_warnings(
        &self,
        districts: &[DistrictName],
        kinds: &[NodeKind],
    ) -> Result<Vec<Message>, Failure> {
        let plan = self.plan_for_districts_and_kinds(districts, kinds, Vec::new())?;
        NewClusterSecrets::generate(self.name, &clock::clock_and_random()?)?
            .dry_run_founding(self.cluster_choices(&plan))?;
        Ok(plan.warnings)
    }

    fn cluster_choices(&self, plan: &Plan<'_>) -> ClusterChoices {
        ClusterChoices {
            trial: false,
            scheme: self.scheme,
            promise: plan.promise,
            profiles: plan.profiles.clone(),
            devices: self.devices.clone(),
            people: plan.people.iter().map(Person::registration).collect(),
            voters: plan.voters.clone(),
        }
    }

    fn plan(&self) -> Result<Plan<'_>, Failure> {
        let requests = read_requests(&self.requests)?;
        let districts: Vec<_> = requests.iter().map(|request| request.district.clone()).collect();
        let kinds: Vec<_> = requests.iter().map(NodeRequest::kind).collect();
        self.plan_for_districts_and_kinds(&districts, &kinds, requests)
    }

    fn plan_for_districts_and_kinds(
        &self,
        districts: &[DistrictName],
        kinds: &[NodeKind],
        requests: Vec<NodeRequest>,
    ) -> Result<Plan<'_>, Failure> {
        let promise = plan::strongest_policy_or_refuse(districts, self.scheme)?;
        let voters = plan::choose_first_voters(districts, kinds, self.voters)?;
        let mut profiles = Vec::<(Profile, String)>::new();
        for file in self.profiles {
            let (text, profile) = profile_file::read_checked(file)?;
            if profiles.iter().any(|(known, _)| known.name == profile.name) {
                return Err(Failure::usage(msg!("profile-given-twice", profile = profile.name)));
            }
            profiles.push((profile, text));
        }
        let mut warnings = unresolved_name_warnings(&requests);
        if let Some(district) = plan::decisive_district(districts, &voters) {
            warnings.push(msg!("voters-concentrated-in-district", district));
        }
        for district in plan::storage_only_districts(districts, kinds) {
            warnings.push(msg!("district-without-catalogue", district));
        }
        if voters.len() == 1 {
            warnings.push(msg!("cluster-single-voter"));
        }
        if self.people.iter().filter(|person| person.roles.contains(&Role::Security)).count() == 1 {
            warnings.push(msg!("cluster-single-security-officer"));
        }
        for (at, person) in self.people.iter().enumerate() {
            if let Some(known) = self.people[..at].iter().find(|known| known.key == person.key || known.id == person.id)
            {
                let message = msg!("cluster-person-duplicate", first_person = known.id, second_person = person.id);
                return Err(Failure::usage(message).or_hint(msg!("hint-separate-security-and-ops")));
            }
        }
        let scheme = self.scheme;
        let first_scheme = plan::first_scheme(districts, self.scheme, promise);
        Ok(Plan { people: &self.people, requests, profiles, promise, scheme, first_scheme, voters, warnings })
    }
}

impl Person {
    /// Writes `NAME.welcome` into `folder`, and answers with the certificate in it.
    pub(super) fn write_welcome(
        &self,
        clients: &Authority,
        place: &welcome::ClusterAccess,
        folder: &Path,
    ) -> Result<String, Failure> {
        let name = self.id.to_string();
        let certificate = clients.certify_key(
            &self.key,
            CertificateUse::Client,
            &name,
            &[],
            clients.validity_from_now_to_own_end(clock::now()?),
        )?;
        let welcome = Welcome { name: name.clone(), certificate, place: place.clone() };
        welcome.write(&folder.join(format!("{name}.welcome")), &[name])?;
        Ok(welcome.certificate)
    }

    fn registration(&self) -> RegisterPrincipal {
        let key = pki::key_hash(&self.key);
        RegisterPrincipal { principal: self.id.clone(), key, roles: self.roles.clone(), unit: self.unit.clone() }
    }
}

/// Somebody's request; one without a name is called after its file.
pub(super) fn read_person_request(file: &Path, roles: Vec<Role>) -> Result<Person, Failure> {
    let pem = text_file::read_pem_or_der(file).map_err(Failure::file_error_mapper("read", file))?;
    let asked = pki::parse_signing_request(&pem).map_err(|error| {
        Failure::from_operation_and_cause(msg!("file-unusable", path = file.display()), with_causes!(error))
            .or_hint(msg!("hint-each-creates-own-identity"))
    })?;
    if !signature::is_supported_signing_key(&asked.key) {
        return Err(Failure::failed(msg!("identity-key-cannot-sign", path = file.display()))
            .or_hint(msg!("hint-use-elliptic-key")));
    }
    let stem = || file.file_stem().unwrap_or_default().to_string_lossy().into_owned();
    let name = asked.name.unwrap_or_else(stem);
    let id = name.parse::<PrincipalId>();
    let id = id.map_err(|error| Failure::usage(Joint::Colon.join([argument!(file.display()), argument!(error)])))?;
    Ok(Person { id, roles, unit: None, key: asked.key })
}

/// Reads the requests of machines that are to be one cluster, and so must differ from each other and have our version.
pub(crate) fn read_requests(files: &[PathBuf]) -> Result<Vec<NodeRequest>, Failure> {
    let requests = files.iter().map(|path| read_node_request(path)).collect::<Result<Vec<_>, _>>()?;
    require_distinct_machines(files, &requests)?;
    let own_version = env!("CARGO_PKG_VERSION");
    let Some(other) = requests.iter().find(|request| request.version != own_version) else { return Ok(requests) };
    let address = &other.client_address;
    let version = &other.version;
    Err(Failure::failed(msg!("node-request-version-mismatch", address, version, own_version))
        .or_hint(msg!("hint-install-one-version")))
}

/// A machine that was copied with its keys would be two nodes with one name, and so would a request that is named twice.
fn require_distinct_machines(files: &[PathBuf], requests: &[NodeRequest]) -> Result<(), Failure> {
    let mut known = BTreeMap::<&[u8], &Path>::new();
    for (file, request) in files.iter().zip(requests) {
        for key in [&request.peer_key[..], &request.cosigner_key, &request.sealing_key] {
            if let Some(first) = known.insert(key, file) {
                let message =
                    msg!("node-requests-same-machine", first_path = first.display(), second_path = file.display());
                return Err(Failure::failed(message).or_hint(msg!("hint-reinit-copied-machine")));
            }
        }
    }
    let named: Vec<_> = files.iter().zip(requests.iter().map(NodeRequest::hosts)).collect();
    for (at, (file, hosts)) in named.iter().enumerate() {
        let taken = named[..at].iter().find_map(|(first, known)| Some((first, hosts.first_name_shared_with(known)?)));
        if let Some((first, name)) = taken {
            let message =
                msg!("node-requests-same-name", first_path = first.display(), second_path = file.display(), name);
            return Err(Failure::failed(message).or_hint(msg!("hint-give-nodes-distinct-names")));
        }
    }
    Ok(())
}

/// Names that this machine cannot resolve. It may be kept apart from the network, so this is only said. All are looked up at
/// once: one that nobody answers takes many seconds.
fn unresolved_name_warnings(requests: &[NodeRequest]) -> Vec<Message> {
    let looked_up: Vec<bool> = std::thread::scope(|scope| {
        let look_up = |request: &NodeRequest| {
            let address = request.client_address.clone();
            scope.spawn(move || address.to_socket_addrs().is_ok())
        };
        let looking: Vec<_> = requests.iter().map(look_up).collect();
        looking.into_iter().map(|one| one.join().unwrap_or(false)).collect()
    });
    let unknown = requests.iter().zip(looked_up).filter(|(_, is_known)| !is_known);
    unknown.map(|(request, _)| msg!("node-address-unresolvable", address = request.client_address)).collect()
}

impl Plan<'_> {
    /// The room that footage takes, now and when the cluster has grown.
    fn describe_storage_overhead(&self) -> Message {
        let size = |scheme: ErasureScheme| format!("{:.1}", scheme.total_shards() as f64 / scheme.data_shards() as f64);
        let Self { scheme, first_scheme, .. } = *self;
        if first_scheme == scheme {
            return msg!("cluster-create-scheme", scheme, times = size(scheme));
        }
        let times = size(scheme);
        let first_times = size(first_scheme);
        let nodes = scheme.total_shards();
        msg!("cluster-create-scheme-grows", first_scheme, first_times, scheme, times, nodes)
    }

    fn print_plan(&self, output: Output) {
        let nodes: Vec<_> = self.requests.iter().enumerate().collect();
        let survives = match self.promise {
            DurabilityPolicy::SurviveNode => "the loss of a node",
            DurabilityPolicy::SurviveDistrict => "the loss of a district",
        };
        let profile: Vec<_> = self.profiles.iter().map(|(profile, _)| &profile.name).collect();
        output.print_page_to_stderr(|page| {
            page.write_table_if_any(
                &nodes,
                &columns![it: (usize, &NodeRequest);
                    node: NodeId(it.0 as u64 + 1), district: it.1.district, address: it.1.client_address,
                    further_names: it.1.hosts().0[1..], disks: it.1.disks.len(), votes: self.voters.contains(&it.0),
                    fingerprint: it.1.fingerprint(),
                ],
            );
            let people =
                columns![it: Person; person: it.id, role: it.roles, fingerprint: welcome::public_key_fingerprint(&it.key)];
            page.write_table_if_any(self.people, &people);
            page.write_line("");
            page.write_fields(fields![survives: cell::code("survives", survives), profile]);
            let storage_nodes: Vec<_> =
                nodes.iter().filter(|it| it.1.storage).map(|it| NodeId(it.0 as u64 + 1)).collect();
            if !storage_nodes.is_empty() {
                page.write_fields(fields![storage_nodes]);
            }
            page.write_message(self.describe_storage_overhead());
            for warning in &self.warnings {
                page.write_message(msg!("cluster-create-warning", warning));
            }
        });
    }
}

/// Everything that was made, before it is written.
struct Made<'a> {
    founder: &'a NewClusterSecrets,
    founded: &'a CreatedCluster,
    requests: &'a [NodeRequest],
    people: &'a [Person],
}

impl Made<'_> {
    /// Writes it beside its place, and moves it there when it is complete.
    fn write_atomically(
        &self,
        to: &Path,
        passphrase: &str,
        system: &ClockAndRandom,
        output: Output,
    ) -> Result<(), Failure> {
        let to = std::path::absolute(to).map_err(Failure::file_error_mapper("find", to))?;
        let parent = to.parent().unwrap_or(&to);
        std::fs::create_dir_all(parent).map_err(Failure::file_error_mapper("create", parent))?;
        let draft = create_draft_folder(parent)?;
        self.write_cluster_files(draft.path(), passphrase, system, output)?;
        std::fs::rename(draft.path(), &to).map_err(Failure::file_error_mapper("write", &to))
    }

    fn write_cluster_files(
        &self,
        folder: &Path,
        passphrase: &str,
        system: &ClockAndRandom,
        output: Output,
    ) -> Result<(), Failure> {
        let Self { founder, founded, .. } = self;
        write_private_atomically(&folder.join("genesis.cbor"), &founded.genesis.to_bytes())?;
        let place = welcome::ClusterAccess {
            cluster: founder.cluster,
            endpoints: plan::client_endpoints(self.requests),
            client_ca: founder.clients.certificate_pem().to_owned(),
            policy: founded.policy.to_string(),
            genesis: founded.genesis.digest(),
            peers: Some(pki::combined_authority_key_hash(founder.peers.certificate_pem().as_bytes())?),
        };
        place.write_context(folder, None)?;
        write_authorities(folder, [&founder.clients, &founder.peers], passphrase, system)?;
        let shares = folder.join("recovery-shares");
        create_private_folder(&shares)?;
        for (index, text) in founder.recovery_shares(system)? {
            write_private_atomically(
                &shares.join(format!("share-{index}.txt")),
                render_share_page(output.lang, index, &text).as_bytes(),
            )?;
        }
        let admissions = folder.join("admissions");
        create_private_folder(&admissions)?;
        for (admission, request) in founded.admissions.iter().zip(self.requests) {
            let told = format!("{} {}", admission.node, request.client_address);
            admission.write(&admissions.join(format!("{}.admission", admission.node)), request, &[told])?;
        }
        let people = folder.join("people");
        create_private_folder(&people)?;
        for person in self.people {
            person.write_welcome(&founder.clients, &place, &people)?;
        }
        Ok(())
    }
}

/// A hidden folder that is renamed once it is complete.
pub(crate) fn create_draft_folder(parent: &Path) -> Result<TempDir, Failure> {
    tempfile::Builder::new()
        .prefix(".strongroom-")
        .tempdir_in(parent)
        .map_err(Failure::file_error_mapper("write", parent))
}

/// Writes `authorities/` into a cluster's folder, with the keys locked.
pub(crate) fn write_authorities(
    folder: &Path,
    both: [&Authority; 2],
    passphrase: &str,
    system: &ClockAndRandom,
) -> Result<(), Failure> {
    create_private_folder(&folder.join("authorities"))?;
    for authority in both {
        let file = |ending| folder.join(format!("authorities/{}.{ending}", file_stem(authority.kind())));
        pki::write_private_key(
            &file("key"),
            &authority.key_pem().encrypt_with_passphrase(passphrase, system.random_bytes())?,
        )?;
        pki::write_certificate(&file("pem"), authority.certificate_pem())?;
    }
    Ok(())
}

fn next_steps() -> [Message; 4] {
    [
        msg!("hint-after-create-admissions"),
        msg!("hint-after-create-people"),
        msg!("hint-after-create-shares"),
        msg!("hint-after-create-folder"),
    ]
}
