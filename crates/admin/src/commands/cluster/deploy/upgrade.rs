//! `strongroom cluster upgrade`: a package goes to one machine after another. A node is restarted only while the cluster can spare it,
//! and the first failure ends the run. Machines remember the package that they were restarted with, so a second run goes on.
//! A package of an earlier release is installed only on request, and only if it knows the cluster's rules.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use serde_json::json;
use strongroom_client::{Client, Failure};
use strongroom_terminal::output::Output;
use strongroom_terminal::session::{Globals, Usual};
use strongroom_types::{msg, with_causes};

use super::await_node;
use super::host::{Host, on_each};
use super::inventory::{Inventory, Node};
use super::release::{INSTALLED, Release};

/// By then the other nodes have forgotten the answers of the process that ended.
const NOTICED_AFTER: Duration = Duration::from_secs(8);

/// With the package's digest and the service.
const IS_DONE: &str = r#"sudo -n true; if ! systemctl is-active "$2" > /dev/null; then echo down
elif [ "$(cat "/var/lib/$2.package" 2> /dev/null)" = "$1" ]; then echo done; fi"#;
/// With the package as its input. It prints nothing for a file that this machine could not install. Packages of 0.1.0 lack
/// the field, so their program is asked.
const IN_PACKAGE: &str = r#"folder=$(mktemp -d); trap 'rm -r "$folder"' EXIT; cd "$folder"; cat > strongroom.deb
own=$(dpkg --print-architecture); dpkg-deb --fsys-tarfile strongroom.deb > /dev/null || exit 0
case $(dpkg-deb --show --showformat '${Package} ${Architecture}' strongroom.deb) in "strongroom $own") ;; *) exit 0 ;; esac
version=$(dpkg-deb --field strongroom.deb Strongroom-Version)
[ -n "$version" ] || version=$(dpkg-deb --extract strongroom.deb files && files/usr/bin/strongroom --version)
echo "version $version""#;
/// With the service, and the package as its input.
const INSTALL: &str = r#"folder=$(mktemp -d); trap 'rm -r "$folder"' EXIT; chmod 755 "$folder"; cat > "$folder/strongroom.deb"
sudo -n rm -f "/var/lib/$1.package"
sudo -n apt-get install --yes --quiet --reinstall --allow-downgrades --no-install-recommends "$folder/strongroom.deb" < /dev/null
sudo -n systemctl restart "$1""#;
const NOTE_DONE: &str = r#"systemctl is-active "$2" >&2; echo "$1" | sudo -n tee "/var/lib/$2.package""#;
const OK_TO_STOP: &str = r#""$0" --context "$2" --as "$3" cluster ok-to-stop "$1" --wait "$4" >&2"#;

#[derive(Debug, Args)]
pub(crate) struct Upgrade {
    /// Inventory file
    inventory: PathBuf,
    /// Debian package to install
    package: PathBuf,
    /// Restart nodes even if uploads must pause for it, as in a cluster of three
    #[arg(long)]
    pause_uploads: bool,
    /// Also install a release that is earlier than a machine's
    #[arg(long)]
    allow_downgrade: bool,
    /// Only show the effect; change nothing
    #[arg(long)]
    dry_run: bool,
}

impl Upgrade {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let (output, inventory, client) =
            (globals.output(), Inventory::read(&self.inventory)?, globals.client(Usual::Ops)?);
        let digest = blake3::Hasher::new()
            .update_reader(std::fs::File::open(&self.package).map_err(Failure::file("read", &self.package))?)
            .map(|hasher| hasher.finalize().to_string())
            .map_err(Failure::file("read", &self.package))?;
        let nodes = inventory.nodes.iter().map(|node| (node.host(), "strongroom", Some(node)));
        let all: Vec<_> = nodes
            .chain(inventory.consoles.iter().map(|console| (console.host(), "strongroom-console", None)))
            .collect();
        let look = [INSTALLED, IS_DONE].concat();
        let done = on_each(&all, |(host, service, _)| host.run(&look, &[&digest, service], None));
        let done = done.into_iter().collect::<Result<Vec<_>, _>>()?;
        let release = self.release_on(all.first().map_or(&Host::Here, |(host, ..)| host))?;
        let is_done = |said: &str| has_line(said, "done") && Release::in_output(said).as_ref() == Some(&release);
        let mut open: Vec<_> = all.iter().zip(done).filter(|(_, said)| !is_done(said)).collect();
        // What the last run left broken comes first: no other node can be spared before it is back.
        open.sort_by_key(|(_, said)| !has_line(said, "down"));
        let installed: Vec<_> = open.iter().map(|((host, ..), said)| (host.name(), Release::in_output(said))).collect();
        if !open.is_empty() {
            self.refuse_earlier(&client, output, &release, &installed).await?;
        }
        let steps = installed.iter().map(|(machine, installed)| {
            json!({ "machine": machine, "from": installed.as_ref().map(Release::to_string), "to": release.to_string() })
        });
        let steps: Vec<_> = steps.collect();
        let json =
            json!({ "machines": installed.iter().map(|(machine, _)| machine).collect::<Vec<_>>(), "steps": steps });
        output.talk_page(|page| {
            if open.is_empty() {
                page.tell(msg!("deploy-nothing-to-do"))
            } else {
                page.things(&json["steps"], &["machine", "installed version=from", "new version=to"])
            }
        });
        if self.dry_run || open.is_empty() {
            return output.show(&json, |_| {});
        }
        globals.agree(&output.say(&msg!("confirm-upgrade")))?;
        for ((host, service, node), said) in open {
            output.talk(output.lang.pair(host.name(), output.say(&msg!("upgrade-begins"))));
            if let Some(node) = node.filter(|_| !has_line(&said, "down")) {
                self.await_spare(globals, &client, node).await?;
            }
            host.run(INSTALL, &[service], Some(&self.package))?;
            if Release::in_output(&host.run(INSTALLED, &[], None)?).as_ref() != Some(&release) {
                let message = msg!("upgrade-other-program", machine = host.name(), version = release.to_string());
                return Err(Failure::failed(message).hint(msg!("hint-upgrade-other-program")));
            }
            tokio::time::sleep(NOTICED_AFTER).await;
            if let Some(node) = node {
                await_node(&client, node).await?;
            }
            host.run(NOTE_DONE, &[&digest, service], None)?;
        }
        output.show(&json, |page| page.tell(msg!("upgrade-done")))
    }

    /// The package's version. A machine reads it, because this one may have no `dpkg-deb`.
    fn release_on(&self, host: &Host) -> Result<Release, Failure> {
        Release::in_output(&host.run(IN_PACKAGE, &[], Some(&self.package))?).ok_or_else(|| {
            Failure::failed(msg!("upgrade-package-unusable", path = self.package.display(), machine = host.name()))
                .hint(msg!("hint-upgrade-copy-package"))
        })
    }

    async fn refuse_earlier(
        &self,
        client: &Client,
        output: Output,
        release: &Release,
        installed: &[(&str, Option<Release>)],
    ) -> Result<(), Failure> {
        let version = release.to_string();
        match client.show_status().await.map(|status| status.rules_version.unwrap_or(1)) {
            Ok(rules) if release.rules < rules => {
                let message = msg!("upgrade-rules-too-old", version, rules);
                return Err(Failure::failed(message).hint(msg!("hint-upgrade-package")));
            }
            Ok(_) => {}
            // Another package may be what brings the cluster back.
            Err(error) => output.talk(output.say(&msg!("upgrade-rules-unknown", error = with_causes!(error)))),
        }
        let mut known = installed.iter().filter_map(|(machine, installed)| Some((*machine, installed.as_ref()?)));
        let later = known.find(|(_, installed)| release.is_before(installed) && !self.allow_downgrade);
        let Some((machine, later)) = later else { return Ok(()) };
        let message = msg!("upgrade-package-earlier", version, machine, installed = later.to_string());
        Err(Failure::failed(message).hint(msg!("hint-upgrade-downgrade")))
    }

    /// Waits until a node may be restarted.
    async fn await_spare(&self, globals: &Globals, client: &Client, node: &Node) -> Result<(), Failure> {
        let nodes = client.show_status().await?.nodes;
        let known = nodes.iter().find(|known| node.is_at(&known.address));
        let known = known.ok_or_else(|| Failure::failed(msg!("upgrade-node-unknown", address = node.address)))?;
        if known.state == "unreachable" {
            return Ok(());
        }
        if self.pause_uploads {
            let away = nodes.iter().find(|other| other.state == "unreachable");
            return away.map_or(Ok(()), |away| Err(Failure::failed(msg!("upgrade-other-node-down", node = away.name))));
        }
        let (context, path) = (globals.context()?, globals.context.clone().unwrap_or_default().display().to_string());
        let identity = context.identity(globals.identity_in(&context, Usual::Ops))?.0;
        let wait = if nodes.len() > 3 { "30m" } else { "0s" };
        let asked = Host::Here.run(OK_TO_STOP, &[&known.name, &path, identity, wait], None);
        asked.map(drop).map_err(|failure| failure.hint(msg!("hint-upgrade-pause")))
    }
}

fn has_line(said: &str, wanted: &str) -> bool {
    said.lines().any(|line| line == wanted)
}
