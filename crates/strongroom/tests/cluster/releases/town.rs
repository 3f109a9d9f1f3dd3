//! The nodes of a trial cluster as the machines of an inventory, with stand-ins for `ssh`, `sudo`, systemd and apt.
//!
//! Each machine is a folder in the place of `/var/lib`. The program in the package is today's real one.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use strongroom_testkit::dock::write_file_with_parents;

use super::command;
use crate::BINARY;
use crate::inventories::{build_deb_package, write_shell_script};

/// A file `kill` in a machine's folder holds words. The script that has them is not run, and its caller is killed.
const SSH: &str = r#"while [ "$1" != -- ]; do shift; done
export MACHINE="$PWD/$2"
[ ! -e "$MACHINE/off" ] || exit 255
exec 9> ssh.lock && flock --shared 9
if [ -e "$MACHINE/kill" ] && printf %s "$3" | grep -qFf "$MACHINE/kill"; then rm "$MACHINE/kill"; kill -9 $PPID; exit 255; fi
echo 'Welcome'
PATH=$MACHINE/bin:$PATH exec sh -c "$(printf %s "$3" | sed "s|/var/lib/|$MACHINE/|g")""#;
const SUDO: &str = r#"shift; [ "$1" != -u ] || shift 2; exec "$@""#;
/// It starts a node as `dev up` does, so that `dev down` finds it.
const SYSTEMCTL: &str = r#"cd -P "$MACHINE/strongroom"
runs() { [ -e pid ] && grep -qs '^State:.[^Z]' "/proc/$(cat pid)/status"; }
case $1 in
is-active) runs ;;
stop) ! runs || kill "$(cat pid)"; while runs; do sleep 0.05; done ;;
start) runs || { setsid strongroom node run --config "$PWD/node.toml" < /dev/null >> node.log 2>&1 9>&- & echo $! > pid; } ;;
esac"#;
const APT_GET: &str = r#"for package; do :; done
dpkg-deb --extract "$package" "$MACHINE/unpacked" && mv "$MACHINE/unpacked/usr/bin/strongroom" "$MACHINE/bin/""#;

pub(super) struct Town {
    /// The folder that holds `cluster`.
    root: PathBuf,
}

impl Town {
    /// `earlier` is the script that each machine has installed as its program.
    pub(super) fn new(root: &Path, nodes: &[impl AsRef<str>], earlier: &str) -> Self {
        let stand_ins =
            [("ssh", SSH), ("sudo", SUDO), ("systemctl", SYSTEMCTL), ("apt-get", APT_GET), ("dpkg", "echo mock")];
        for (name, text) in stand_ins {
            write_shell_script(&root.join("stand-ins").join(name), text);
        }
        let mut entries = Vec::new();
        for (number, node) in (1..).zip(nodes.iter().map(AsRef::as_ref)) {
            write_shell_script(&root.join(node).join("bin/strongroom"), earlier);
            symlink(root.join("cluster/nodes").join(node), root.join(node).join("strongroom")).expect("links");
            entries.push(format!("{{ address = '127.0.0.{number}', ssh = '{node}', district = 'd1' }}"));
        }
        let inventory = format!(
            "name = 'city'\nprofiles = []\ndisks = ['/srv']\nnodes = [{}]\npeople = [{{ name = 'ops', roles = ['ops'], local = true }}]\n",
            entries.join(", ")
        );
        write_file_with_parents(&root.join("inventory.toml"), inventory.as_bytes());
        let version = Command::new(BINARY).arg("--version").output().expect("runs").stdout;
        let version = String::from_utf8(version).expect("text");
        build_deb_package(root, Some(version.trim()), &format!("exec '{BINARY}' \"$@\""));
        Self { root: root.to_owned() }
    }

    /// Runs `cluster upgrade`, and waits for all that it has started on the machines.
    pub(super) fn upgrade(&self, flags: &str) -> Output {
        let path = format!("{}:{}", self.root.join("stand-ins").display(), std::env::var("PATH").expect("a path"));
        let mut upgrade =
            command(BINARY.as_ref(), &self.root, &format!("cluster upgrade inventory.toml s.deb {flags}"));
        let done = upgrade.env("PATH", path).env("STRONGROOM_PATIENCE", "2s").output().expect("runs");
        fs::File::create(self.root.join("ssh.lock")).and_then(|lock| lock.lock()).expect("locks");
        done
    }

    /// Runs the upgrade until it would run a script with these words on this machine, and kills it there.
    pub(super) fn upgrade_and_kill_at(&self, machine: &str, words: &str) {
        let order = self.root.join(machine).join("kill");
        fs::write(&order, words).expect("writes");
        let done = self.upgrade("--yes");
        assert!(done.status.code().is_none() && !order.exists(), "{machine} never came to `{words}`: {done:?}");
    }

    pub(super) fn set_reachable(&self, machine: &str, is_reachable: bool) {
        let off = self.root.join(machine).join("off");
        if is_reachable { fs::remove_file(off) } else { fs::write(off, "") }.expect("changes");
    }

    /// What a machine's program says to `--version`.
    pub(super) fn installed_version(&self, machine: &str) -> String {
        let program = self.root.join(machine).join("bin/strongroom");
        String::from_utf8(Command::new(program).arg("--version").output().expect("runs").stdout).expect("text")
    }
}

impl Drop for Town {
    fn drop(&mut self) {
        let _ = command(BINARY.as_ref(), &self.root, "dev down --dir cluster").output();
    }
}
