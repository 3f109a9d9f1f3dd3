//! The context file: which cluster, where, and as whom.
//!
//! TOML with kebab-case keys; unknown keys are refused, so that a misspelt one is not silently ignored. Relative paths
//! are relative to the file. It holds paths of keys, never keys.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use strongroom_i18n::text_file;
use strongroom_types::{ClusterId, Message, ToMessage, msg};

#[derive(Debug, thiserror::Error, ToMessage)]
pub enum ContextError {
    #[message("context-file-unreadable", path)]
    Read {
        path: PathBuf,
        #[source]
        source: std::io::Error,
    },
    #[message("context-file-unwritable", path)]
    Write {
        path: PathBuf,
        #[source]
        source: std::io::Error,
    },
    /// It is not what a context file is.
    #[message("context-file-invalid", path, detail)]
    Malformed {
        path: PathBuf,
        /// The mistake, with its line.
        detail: Message,
    },
    /// No identity was asked for and the file has no default.
    #[message("context-no-default-identity", identities = known.join(", "))]
    NoDefault {
        /// The names that it has.
        known: Vec<String>,
    },
    /// An identity that the file does not have.
    #[message("context-identity-unknown", name = Message::quoted(name), identities = known.join(", "))]
    UnknownIdentity {
        /// As asked.
        name: String,
        /// The names that it has.
        known: Vec<String>,
    },
}

/// The file as it is written: for tools that make one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub struct ContextFile {
    /// The cluster's id, 32 hexadecimal digits.
    pub cluster: String,
    /// Client ports of nodes, `HOST:PORT`; tried in this order. The cluster's other nodes are learned through them.
    pub endpoints: Vec<String>,
    /// Whether no other address is ever called.
    #[serde(default, skip_serializing_if = "strongroom_types::is_default")]
    pub only_endpoints: bool,
    /// The client authority's certificate: what a node must show.
    pub ca: PathBuf,
    /// The `.tlog-policy` by which receipts are judged, got from somewhere else than the cluster.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub policy: Option<PathBuf>,
    /// The identity that acts if none is named.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub default_identity: Option<String>,
    /// The name that nodes' certificates carry, where it is not the endpoint's host.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub server_name: Option<String>,
    /// The district of this machine. Its nodes are asked first.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub district: Option<String>,
    /// Certificates and keys by name.
    #[serde(default)]
    pub identities: BTreeMap<String, IdentityFiles>,
}

/// Where an identity's certificate and key are.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub struct IdentityFiles {
    /// PEM file of the certificate.
    pub certificate: PathBuf,
    /// PEM file of the private key.
    pub key: PathBuf,
}

/// The folder beside a context file whose certificates are identities.
const IDENTITIES: &str = "identities";

/// A context that makes sense, with its paths resolved.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Context {
    pub cluster: ClusterId,
    /// Client ports of nodes; at least one.
    pub endpoints: Vec<String>,
    /// Whether no other address is ever called.
    pub only_endpoints: bool,
    /// The client authority's certificate.
    pub authority: PathBuf,
    /// The policy file, where there is one.
    pub policy: Option<PathBuf>,
    /// The name that nodes' certificates carry, where it is not the endpoint's host.
    pub server_name: Option<String>,
    /// The district whose nodes are asked first.
    pub district: Option<String>,
    default_identity: Option<String>,
    identities: BTreeMap<String, IdentityFiles>,
}

impl Context {
    /// Reads a context file. Certificates that lie with their keys in the folder `identities` beside it are identities too, by
    /// their file names.
    pub fn load(path: &Path) -> Result<Self, ContextError> {
        let text = text_file::read_normalised_toml_text(path)
            .map_err(|source| ContextError::Read { path: path.to_owned(), source })?;
        let mut context = Self::parse(&text, path)?;
        let beside = path.parent().unwrap_or_else(|| Path::new("")).join(IDENTITIES);
        for certificate in std::fs::read_dir(beside).into_iter().flatten().flatten().map(|entry| entry.path()) {
            let key = certificate.with_extension("key");
            let name = certificate.file_stem().and_then(|name| name.to_str());
            if let Some(name) = name
                && certificate.extension().is_some_and(|end| end == "pem")
                && key.is_file()
            {
                context.identities.entry(name.to_owned()).or_insert(IdentityFiles { certificate, key });
            }
        }
        Ok(context)
    }

    /// Adds an identity to a context file. Its other content is unchanged.
    pub fn add_identity(path: &Path, name: &str, files: IdentityFiles) -> Result<(), ContextError> {
        #[derive(Serialize)]
        struct Added {
            identities: BTreeMap<String, IdentityFiles>,
        }
        let added = Added { identities: BTreeMap::from([(name.to_owned(), files)]) };
        let text = toml::to_string(&added).expect("paths that were read as text are text");
        // Appending would spoil a file in GBK or UTF-16.
        let before = text_file::read(path).map_err(|source| ContextError::Read { path: path.to_owned(), source })?;
        strongroom_files::file::replace_atomically(path, format!("{before}\n{text}").as_bytes())
            .map_err(|source| ContextError::Write { path: path.to_owned(), source })
    }

    /// A context from the text of the file at `path`.
    pub fn parse(text: &str, path: &Path) -> Result<Self, ContextError> {
        let malformed = |detail: Message| ContextError::Malformed { path: path.to_owned(), detail };
        let file: ContextFile = toml::from_str(text).map_err(|error| malformed(Message::english_prose(error)))?;
        Self::from_context_file(file, path).map_err(malformed)
    }

    fn from_context_file(file: ContextFile, path: &Path) -> Result<Self, Message> {
        let folder = path.parent().unwrap_or_else(|| Path::new(""));
        if file.endpoints.is_empty() {
            return Err(msg!("context-endpoints-empty"));
        }
        if let Some(name) = &file.default_identity
            && !file.identities.contains_key(name)
        {
            return Err(msg!("context-default-identity-unknown", name = Message::quoted(name)));
        }
        let identities = file.identities.into_iter().map(|(name, files)| {
            (name, IdentityFiles { certificate: folder.join(files.certificate), key: folder.join(files.key) })
        });
        Ok(Self {
            cluster: file
                .cluster
                .parse()
                .map_err(|error: strongroom_types::id::IdError| msg!("field-invalid", field = "cluster", error))?,
            endpoints: file.endpoints,
            only_endpoints: file.only_endpoints,
            authority: folder.join(file.ca),
            policy: file.policy.map(|policy| folder.join(policy)),
            server_name: file.server_name,
            district: file.district,
            default_identity: file.default_identity,
            identities: identities.collect(),
        })
    }

    /// The identity of this name, or the default one, with its name.
    pub fn identity(&self, name: Option<&str>) -> Result<(&str, &IdentityFiles), ContextError> {
        let known = || self.identities.keys().cloned().collect();
        let name =
            name.or(self.default_identity.as_deref()).ok_or_else(|| ContextError::NoDefault { known: known() })?;
        match self.identities.get_key_value(name) {
            Some((name, files)) => Ok((name, files)),
            None => Err(ContextError::UnknownIdentity { name: name.to_owned(), known: known() }),
        }
    }

    pub fn identity_names(&self) -> impl Iterator<Item = &str> {
        self.identities.keys().map(String::as_str)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const GOOD: &str = r#"
cluster = "01010101010101010101010101010101"
endpoints = ["127.0.0.1:7443", "node.example:7443"]
ca = "pki/client-ca.pem"
policy = "/etc/strongroom/city.tlog-policy"
default-identity = "legal"

[identities.legal]
certificate = "pki/legal.pem"
key = "pki/legal.key"

[identities.station]
certificate = "/run/station.pem"
key = "/run/station.key"
"#;

    fn parse(text: &str) -> Result<Context, ContextError> {
        Context::parse(text, Path::new("/srv/dev/context.toml"))
    }

    #[test]
    fn relative_paths_are_relative_to_the_file() {
        let context = parse(GOOD).expect("good");
        assert_eq!(context.cluster, ClusterId::new([1; 16]));
        assert_eq!(context.authority, Path::new("/srv/dev/pki/client-ca.pem"));
        assert_eq!(context.policy.as_deref(), Some(Path::new("/etc/strongroom/city.tlog-policy")));
        let (name, files) = context.identity(None).expect("the default");
        assert_eq!((name, files.key.as_path()), ("legal", Path::new("/srv/dev/pki/legal.key")));
        let (_, files) = context.identity(Some("station")).expect("named");
        assert_eq!(files.certificate, Path::new("/run/station.pem"));
    }

    #[test]
    fn a_file_that_a_tool_writes_reads_back() {
        let file: ContextFile = toml::from_str(GOOD).expect("good");
        let written = toml::to_string(&file).expect("writes");
        assert_eq!(parse(&written).expect("good"), parse(GOOD).expect("good"));
    }

    #[test]
    fn whoever_gets_a_certificate_and_a_key_here_can_act_at_once() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("context.toml");
        std::fs::write(&path, GOOD).expect("writes");
        std::fs::create_dir(folder.path().join(IDENTITIES)).expect("makes");
        for name in ["张三.pem", "张三.key", "李强.pem", "notes.txt"] {
            std::fs::write(folder.path().join(IDENTITIES).join(name), "").expect("writes");
        }
        let names =
            |path: &Path| Context::load(path).expect("good").identity_names().map(str::to_owned).collect::<Vec<_>>();
        assert_eq!(names(&path), ["legal", "station", "张三"], "李强 has no key here");
        let files = IdentityFiles { certificate: "/other/王芳.pem".into(), key: "/other/王芳.key".into() };
        Context::add_identity(&path, "王芳", files.clone()).expect("adds");
        assert_eq!(Context::load(&path).expect("good").identity(Some("王芳")).expect("added"), ("王芳", &files));
        assert_eq!(names(&path), ["legal", "station", "张三", "王芳"]);
    }

    #[test]
    fn mistakes_are_refused_with_their_place() {
        for (from, to, says) in [
            ("default-identity", "default_identity", "unknown field"),
            ("\"legal\"", "\"boss\"", "boss"),
            ("0101\"", "01\"", "32 hexadecimal digits"),
            ("[\"127.0.0.1:7443\", \"node.example:7443\"]", "[]", "at least one node"),
            ("key = \"pki/legal.key\"", "", "missing field"),
        ] {
            let error = parse(&GOOD.replacen(from, to, 1)).expect_err(to).to_string();
            assert!(error.contains(says) && error.contains("/srv/dev/context.toml"), "{error}");
        }
    }

    #[test]
    fn an_unknown_identity_is_answered_with_the_known_ones() {
        let context = parse(GOOD).expect("good");
        let error = context.identity(Some("boss")).expect_err("unknown").to_string();
        assert!(error.contains("legal, station"), "{error}");
        let context = parse(&GOOD.replace("default-identity = \"legal\"", "")).expect("good");
        assert!(matches!(context.identity(None), Err(ContextError::NoDefault { .. })));
    }
}
