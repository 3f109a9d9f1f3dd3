//! The folder of a local cluster: what lies where, and `dev.toml`, which says which nodes there are.
//!
//! ```text
//!  D/dev.toml context.toml genesis.cbor policy.tlog-policy
//!  D/pki/{client-ca,peer-ca}.{pem,key}      D/identities/NAME.{pem,key}      D/recovery-shares/share-N.txt
//!  D/nodes/nN/{node.toml,tls/,keys/,data/,disk0/,node.log,pid}      D/consoles/NAME/{port,console.log,pid}
//!  D/station/{station.toml,bays/,state/,station.log,pid}
//! ```

use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use strongroom_client::{Context, Failure};
use strongroom_types::{Joint, Message, msg};

const DEV_FILE: &str = "dev.toml";

/// `dev.toml`. Written last: where it is, the cluster was made completely.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub struct DevFile {
    pub cluster: String,
    /// The widest scheme.
    pub scheme: String,
    #[serde(rename = "node")]
    pub nodes: Vec<DevNode>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub struct DevNode {
    /// Such as `n1`.
    pub name: String,
    pub district: String,
    /// Whether it began as a voter.
    pub voter: bool,
    /// Port for clients.
    pub client: String,
    /// Port for peers.
    pub peer: String,
    /// Port for Prometheus.
    pub metrics: String,
}

/// A local cluster, by its folder.
#[derive(Clone, Debug)]
pub struct DevFolder {
    root: PathBuf,
    pub file: DevFile,
}

impl DevFolder {
    /// Whether there is a complete cluster in `root`.
    pub fn exists(root: &Path) -> bool {
        root.join(DEV_FILE).exists()
    }

    /// The cluster in `root`.
    pub fn open(root: &Path) -> Result<Self, Failure> {
        let path = root.join(DEV_FILE);
        let hint = msg!("hint-create-dev-cluster");
        let text = std::fs::read_to_string(&path)
            .map_err(|error| Failure::file_error_mapper("read", &path)(error).or_hint(hint.to_owned()))?;
        let file = toml::from_str(&text)
            .map_err(|error| Failure::failed(msg!("dev-cluster-file-malformed", path = path.display(), error)))?;
        let root = root.canonicalize().map_err(Failure::file_error_mapper("open", root))?;
        Ok(Self { root, file })
    }

    /// Writes `dev.toml`, in place of one that is there: the cluster is complete.
    pub(crate) fn mark_complete(root: &Path, file: DevFile) -> Result<Self, Failure> {
        let path = root.join(DEV_FILE);
        let text = toml::to_string(&file).expect("names and addresses have a TOML form");
        strongroom_files::file::replace_atomically(&path, text.as_bytes())
            .map_err(Failure::file_error_mapper("write", &path))?;
        Ok(Self { root: root.to_owned(), file })
    }

    pub fn root(&self) -> &Path {
        &self.root
    }

    pub fn context_file(&self) -> PathBuf {
        self.root.join("context.toml")
    }

    pub fn policy_file(&self) -> PathBuf {
        self.root.join("policy.tlog-policy")
    }

    pub fn load_context(&self) -> Result<Context, Failure> {
        Ok(Context::load(&self.context_file())?)
    }

    pub fn nodes(&self) -> impl Iterator<Item = NodeFolder<'_>> {
        self.file.nodes.iter().map(|node| NodeFolder { path: self.root.join("nodes").join(&node.name), node })
    }

    pub fn node(&self, name: &str) -> Result<NodeFolder<'_>, Failure> {
        self.nodes().find(|node| node.node.name == name).ok_or_else(|| {
            let known: Vec<_> = self.file.nodes.iter().map(|node| node.name.as_str()).collect();
            Failure::usage(msg!(
                "dev-node-unknown",
                node = Message::quoted(name),
                nodes = Joint::Comma.join_terms(known)
            ))
        })
    }
}

#[derive(Clone, Debug)]
pub struct NodeFolder<'a> {
    pub path: PathBuf,
    pub node: &'a DevNode,
}

impl NodeFolder<'_> {
    pub fn config_file(&self) -> PathBuf {
        self.path.join("node.toml")
    }

    /// The file that takes its stdout and stderr.
    pub fn log_file(&self) -> PathBuf {
        self.path.join("node.log")
    }

    pub fn disk_folder(&self) -> PathBuf {
        self.path.join("disk0")
    }

    /// The failure of a node whose process has ended, with the end of its log.
    pub fn exit_failure(&self) -> Failure {
        let text = std::fs::read(self.log_file()).unwrap_or_default();
        let text = String::from_utf8_lossy(&text);
        let lines: Vec<_> = text.lines().collect();
        let log_tail: String =
            lines[lines.len().saturating_sub(12)..].iter().map(|line| format!("\n  {line}")).collect();
        Failure::failed(msg!("node-exited-with-log", node = self.node.name, log_tail))
            .or_hint(msg!("hint-see-full-node-log", path = self.log_file()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_written_reads_back() {
        let folder = tempfile::tempdir().expect("a folder");
        let node = DevNode {
            name: "n1".to_owned(),
            district: "d1".to_owned(),
            voter: true,
            client: "127.0.0.1:1".to_owned(),
            peer: "127.0.0.1:2".to_owned(),
            metrics: "127.0.0.1:3".to_owned(),
        };
        let file = DevFile { cluster: "00".repeat(16), scheme: "4+2".to_owned(), nodes: vec![node] };
        assert!(!DevFolder::exists(folder.path()));
        assert_eq!(DevFolder::open(folder.path()).expect_err("nothing there").exit_code(), 1);
        DevFolder::mark_complete(folder.path(), file.clone()).expect("writes");
        let opened = DevFolder::open(folder.path()).expect("opens");
        assert_eq!(opened.file, file);
        assert!(opened.node("n1").expect("there").config_file().ends_with("nodes/n1/node.toml"));
        assert_eq!(opened.node("n2").expect_err("absent").exit_code(), 2);
    }
}
