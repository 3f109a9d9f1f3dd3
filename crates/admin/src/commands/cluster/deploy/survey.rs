//! Looks at every machine of an inventory, and changes nothing. All that is wrong is told at once.

use strongroom_bootstrap::clock;
use strongroom_client::Failure;
use strongroom_shardstore::DiskMarker;
use strongroom_terminal::output::Output;
use strongroom_types::{Message, msg};

use super::host::{Host, is_ssh_unreachable, map_in_parallel};
use super::inventory::{Console, Inventory, Node, Person};
use super::release::INSTALLED;

/// Certificates start an hour before they are made, and signatures are good for as long.
const CLOCK_APART_SECONDS_MAX: u64 = 300;

/// Each script prints lines of a name and a value.
const ANY: &str = r#"echo "time $(date +%s)"
"#;
const SERVICE: &str = r#"sudo -n true 2> /dev/null || { echo no-sudo; exit; }
if systemctl is-enabled --quiet "$1" 2> /dev/null; then echo done; fi
systemctl is-active "$1" > /dev/null || echo down
"#;
/// With the disks, `--`, and the addresses of all nodes.
const NODE: &str = r#"shift
if sudo -n grep -qs '^node-id = [1-9]' /var/lib/strongroom/node.toml; then
    echo joined; sudo -n sed 's/^/config /' /var/lib/strongroom/node.toml; echo
fi
if sudo -n test -e /var/lib/strongroom/genesis.cbor; then echo joining; fi
taken=" $(stat -c %d /) "
while [ "$1" != -- ]; do
    device=$(sudo -n stat -Lc %d "$1" 2> /dev/null || sudo -n stat -Lc %d "$(dirname "$1")") || echo "no-disk $1"
    case $taken in *" $device "*) echo "shared $1" ;; esac
    case $1 in /srv/*) ;; *) echo "outside $1" ;; esac
    echo "marker $(sudo -n od -An -v -tx1 -N4096 "$1/strongroom-disk.cbor" 2> /dev/null | tr -d ' \n') $1"
    taken="$taken$device "; shift
done; shift
for name; do getent ahosts "$name" > /dev/null || echo "no-name $name"; done"#;
const CONSOLE: &str = r#"for file in /var/lib/strongroom-console/web.pem /var/lib/strongroom-console/web.key; do
sudo -n -u strongroom-console test -r "$file" || echo "no-file $file"; done"#;
const PERSON: &str =
    r#"if [ -e "${XDG_CONFIG_HOME:-$HOME/.config}/strongroom/identities/$1.pem" ]; then echo done; fi"#;

/// The inventory's entry for one machine.
#[derive(Clone, Copy)]
pub(super) enum Part<'a> {
    Node(&'a Node),
    Console(&'a Console),
    Person(&'a Person),
}

pub(super) struct Found<'a> {
    pub(super) part: Part<'a>,
    /// None for a person who sends a request.
    pub(super) host: Option<Host>,
    /// Its service is enabled, or the person has a certificate.
    pub(super) is_done: bool,
    /// Of a node: it has taken its admission.
    pub(super) has_joined: bool,
    /// It has begun to take it.
    pub(super) is_joining: bool,
    /// Oddities that may be intended. They are shown with the plan.
    pub(super) warnings: Vec<Message>,
    /// Of a machine that is set up: what is not as the inventory wants it.
    pub(super) differences: Vec<Message>,
    /// Of a node that has joined: its `node.toml`.
    pub(super) config: String,
    /// The inventory's disks that are formatted, by this node or an earlier one.
    pub(super) markers: Vec<(String, DiskMarker)>,
}

impl<'a> Found<'a> {
    const fn empty(part: Part<'a>) -> Self {
        Self {
            part,
            host: None,
            is_done: false,
            has_joined: false,
            is_joining: false,
            warnings: Vec::new(),
            differences: Vec::new(),
            config: String::new(),
            markers: Vec::new(),
        }
    }

    pub(super) const fn node(&self) -> Option<&'a Node> {
        if let Part::Node(node) = self.part { Some(node) } else { None }
    }

    pub(super) fn parse_config(&self) -> Option<strongroom_node::RawConfig> {
        toml::from_str(&self.config).ok()
    }
}

impl Part<'_> {
    pub(super) fn name(&self) -> &str {
        match self {
            Self::Node(node) => &node.address,
            Self::Console(console) => console.name.0.as_str(),
            Self::Person(person) => person.name.0.as_str(),
        }
    }
}

/// Nodes first, in the order of the file; and the names of those that `ssh` does not get into. The machines that are
/// `lacking` packages will get them first.
pub(super) fn survey_machines<'a>(
    inventory: &'a Inventory,
    output: Output,
    lacking: &[&str],
) -> Result<(Vec<Found<'a>>, Vec<String>), Failure> {
    let parts = list_nodes_consoles_and_people(inventory);
    let mut found = Vec::new();
    let mut unreached = Vec::new();
    let mut count = 0;
    for (part, looked) in parts.iter().zip(map_in_parallel(&parts, |part| survey_part(inventory, *part, lacking))) {
        match looked {
            Ok(one) => found.push(one),
            Err(problems) => {
                if problems.iter().all(is_ssh_unreachable) {
                    unreached.push(part.name().to_owned());
                } else {
                    count += problems.len();
                }
                problems.iter().for_each(|problem| output.warn(problem.render(output.lang).trim_end()));
            }
        }
    }
    if count == 0 { Ok((found, unreached)) } else { Err(Failure::failed(msg!("deploy-problem-count", count))) }
}

/// The machines after a run, without what [`survey_machines`] has told already.
pub(super) fn survey_quietly(inventory: &Inventory) -> Vec<Found<'_>> {
    map_in_parallel(&list_nodes_consoles_and_people(inventory), |part| survey_part(inventory, *part, &[]).ok())
        .into_iter()
        .flatten()
        .collect()
}

fn list_nodes_consoles_and_people(inventory: &Inventory) -> Vec<Part<'_>> {
    let nodes = inventory.nodes.iter().map(Part::Node);
    let consoles = inventory.consoles.iter().map(Part::Console);
    nodes.chain(consoles).chain(inventory.people.iter().map(Part::Person)).collect()
}

fn survey_part<'a>(inventory: &Inventory, part: Part<'a>, lacking: &[&str]) -> Result<Found<'a>, Vec<Failure>> {
    let (host, script, words) = match part {
        Part::Node(node) => {
            let disks = node.disks.iter().map(String::as_str);
            let names = inventory.nodes.iter().map(|node| node.address.as_str());
            (
                node.host(),
                [INSTALLED, ANY, SERVICE, NODE].concat(),
                ["strongroom"].into_iter().chain(disks).chain(["--"]).chain(names).collect(),
            )
        }
        Part::Console(console) => {
            (console.host(), [INSTALLED, ANY, SERVICE, CONSOLE].concat(), vec!["strongroom-console"])
        }
        Part::Person(person) => match person.host() {
            Some(host) => (host, [INSTALLED, ANY, PERSON].concat(), vec![person.name.0.as_str()]),
            None => return Ok(Found::empty(part)),
        },
    };
    let said = host.run_script(&script, &words, None).map_err(|failure| vec![failure])?;
    let now = clock::now().map_err(|failure| vec![failure])?.0 / 1000;
    let [is_done, has_joined, is_joining] =
        ["done", "joined", "joining"].map(|word| said.lines().any(|line| line == word));
    // A machine can lose the node's folder and keep its service.
    let is_done = is_done && (has_joined || !matches!(part, Part::Node(_)));
    // The package brings the program, and the console's user and folder.
    let is_bare = lacking.contains(&host.name()) && said.lines().any(|line| line == "version ");
    let problem = |line: &str| match line.split_once(' ').unwrap_or((line, "")) {
        ("version" | "no-file", _) if is_bare => None,
        ("version", "") => Some(msg!("deploy-not-installed")),
        ("version", said) => {
            let version = said.trim_start_matches("strongroom ");
            let own_version = strongroom_node::version::version_text();
            (version != own_version).then(|| msg!("deploy-other-version", version, own_version))
        }
        ("time", time) if time.parse::<i64>().is_ok_and(|time| time.abs_diff(now) > CLOCK_APART_SECONDS_MAX) => {
            Some(msg!("deploy-clock-apart"))
        }
        ("down", _) if is_done => Some(msg!("deploy-service-down")),
        ("no-sudo", _) => Some(msg!("deploy-no-sudo")),
        ("no-disk", disk) => Some(msg!("deploy-no-disk", disk)),
        ("no-name", name) => Some(msg!("deploy-no-name", name)),
        ("no-file", path) => Some(msg!("deploy-no-web-certificate", path)),
        _ => None,
    };
    let of_machine = |said: Message| msg!("deploy-machine-failed", machine = host.name(), said);
    // A machine that is set up may be in the middle of an upgrade or a repair, and that must not keep another machine out.
    let problems = said.lines().filter(|line| !is_done || *line == "no-sudo").filter_map(problem);
    let problems: Vec<_> = problems.map(of_machine).map(Failure::failed).collect();
    let warning = |line: &str| match line.split_once(' ')? {
        ("shared", disk) => Some(msg!("deploy-disk-shared", disk)),
        ("no-file", path) if is_bare => Some(msg!("deploy-no-web-certificate", path)),
        ("outside", disk) => Some(msg!("deploy-disk-outside-srv", disk)),
        _ => None,
    };
    let warnings = said.lines().filter_map(warning).map(of_machine).collect();
    let differences = said.lines().filter_map(problem).collect();
    let config = said.lines().filter_map(|line| line.strip_prefix("config ")).collect::<Vec<_>>().join("\n");
    let marker = |line: &str| {
        let (digits, disk) = line.strip_prefix("marker ")?.split_once(' ')?;
        Some((disk.to_owned(), minicbor::decode(&hex::decode(digits).ok()?).ok()?))
    };
    let markers = said.lines().filter_map(marker).collect();
    if problems.is_empty() {
        Ok(Found { part, host: Some(host), is_done, has_joined, is_joining, warnings, differences, config, markers })
    } else {
        Err(problems)
    }
}
