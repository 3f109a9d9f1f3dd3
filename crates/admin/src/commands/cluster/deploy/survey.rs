//! Looks at every machine of an inventory, and changes nothing. All that is wrong is told at once.

use strongroom_bootstrap::clock;
use strongroom_client::Failure;
use strongroom_terminal::output::Output;
use strongroom_types::{Message, msg};

use super::host::{Host, on_each};
use super::inventory::{Console, Inventory, Node, Person};
use super::release::INSTALLED;

/// Certificates start an hour before they are made, and signatures are good for as long.
const CLOCK_APART_SECONDS_MAX: u64 = 300;

/// Each script prints lines of a name and a value.
const ANY: &str = r#"echo "time $(date +%s)"
"#;
const SERVICE: &str = r#"sudo -n true 2> /dev/null || { echo no-sudo; exit; }
if systemctl is-enabled --quiet "$1" 2> /dev/null; then echo done; fi
"#;
/// With the disks, `--`, and the addresses of all nodes.
const NODE: &str = r#"shift
if sudo -n grep -qs '^node-id = [1-9]' /var/lib/strongroom/node.toml; then echo joined; fi
taken=" $(stat -c %d /) "
while [ "$1" != -- ]; do
    device=$(sudo -n stat -Lc %d "$1" 2> /dev/null || sudo -n stat -Lc %d "$(dirname "$1")") || echo "no-disk $1"
    case $taken in *" $device "*) echo "shared $1" ;; esac
    case $1 in /srv/*) ;; *) echo "outside $1" ;; esac
    taken="$taken$device "; shift
done; shift
for name; do getent ahosts "$name" > /dev/null || echo "no-name $name"; done"#;
const CONSOLE: &str = r#"for file in /var/lib/strongroom-console/web.pem /var/lib/strongroom-console/web.key; do
sudo -n -u strongroom-console test -r "$file" || echo "no-file $file"; done"#;
const PERSON: &str =
    r#"if [ -e "${XDG_CONFIG_HOME:-$HOME/.config}/strongroom/identities/$1.pem" ]; then echo done; fi"#;

/// What the inventory has on one machine.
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
    /// What may be meant so, and is shown with the plan.
    pub(super) warnings: Vec<Message>,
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

/// Nodes first, in the order of the file.
pub(super) fn survey(inventory: &Inventory, output: Output) -> Result<Vec<Found<'_>>, Failure> {
    let (nodes, consoles) = (inventory.nodes.iter().map(Part::Node), inventory.consoles.iter().map(Part::Console));
    let parts: Vec<_> = nodes.chain(consoles).chain(inventory.people.iter().map(Part::Person)).collect();
    let (mut found, mut count) = (Vec::new(), 0);
    for looked in on_each(&parts, |part| look(inventory, *part)) {
        match looked {
            Ok(one) => found.push(one),
            Err(problems) => {
                count += problems.len();
                problems.iter().for_each(|problem| output.talk(problem.told(output.lang).trim_end()));
            }
        }
    }
    if count == 0 { Ok(found) } else { Err(Failure::failed(msg!("deploy-problem-count", count))) }
}

fn look<'a>(inventory: &Inventory, part: Part<'a>) -> Result<Found<'a>, Vec<Failure>> {
    let (host, script, words) = match part {
        Part::Node(node) => {
            let (disks, names) =
                (node.disks.iter().map(String::as_str), inventory.nodes.iter().map(|node| node.address.as_str()));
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
            None => return Ok(Found { part, host: None, is_done: false, has_joined: false, warnings: Vec::new() }),
        },
    };
    let said = host.run(&script, &words, None).map_err(|failure| vec![failure])?;
    let now = clock::now().map_err(|failure| vec![failure])?.0 / 1000;
    let [is_done, has_joined] = ["done", "joined"].map(|word| said.lines().any(|line| line == word));
    let problem = |line: &str| match line.split_once(' ').unwrap_or((line, "")) {
        ("version", "") => Some(msg!("deploy-not-installed")),
        ("version", said) => {
            let (version, own_version) = (said.trim_start_matches("strongroom "), strongroom_node::version::line());
            (version != own_version).then(|| msg!("deploy-other-version", version, own_version))
        }
        ("time", time) if time.parse::<i64>().is_ok_and(|time| time.abs_diff(now) > CLOCK_APART_SECONDS_MAX) => {
            Some(msg!("deploy-clock-apart"))
        }
        ("no-sudo", _) => Some(msg!("deploy-no-sudo")),
        ("no-disk", disk) => Some(msg!("deploy-no-disk", disk)),
        ("no-name", name) => Some(msg!("deploy-no-name", name)),
        ("no-file", path) => Some(msg!("deploy-no-web-certificate", path)),
        _ => None,
    };
    let failure = |said: Message| Failure::failed(msg!("deploy-machine-failed", machine = host.name(), said));
    // What is set up may be in the middle of an upgrade or a repair, and that must not keep another machine out.
    let problems: Vec<_> =
        said.lines().filter(|line| !is_done || *line == "no-sudo").filter_map(problem).map(failure).collect();
    let warning = |line: &str| match line.split_once(' ')? {
        ("shared", disk) => Some(msg!("deploy-disk-shared", disk)),
        ("outside", disk) => Some(msg!("deploy-disk-outside-srv", disk)),
        _ => None,
    };
    let warnings = said
        .lines()
        .filter_map(warning)
        .map(|said| msg!("deploy-machine-failed", machine = host.name(), said))
        .collect();
    if problems.is_empty() {
        Ok(Found { part, host: Some(host), is_done, has_joined, warnings })
    } else {
        Err(problems)
    }
}
