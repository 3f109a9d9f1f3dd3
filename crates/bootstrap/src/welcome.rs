//! A person's welcome: the certificate for their key, the cluster's addresses and its trust policy.
//! Nothing in it is secret.

use std::path::{Path, PathBuf};

use strongroom_client::{Context, ContextFile, Failure, IdentityFiles};
use strongroom_ledger::Policy;
use strongroom_machine::Genesis;
use strongroom_machine::genesis::TrustAnchors;
use strongroom_net::pki::personal::{PersonalKey, needs_passphrase_or_pin};
use strongroom_net::pki::{self, OwnKey, PrivateKeyPem};
use strongroom_net::token::Uri;
use strongroom_types::rows::encode;
use strongroom_types::{ClusterId, KeyHash, msg, spoken, with_causes};
use zeroize::Zeroizing;

use super::home::{create_private_folder, read_text, write_private_atomically};
use super::letter::LetterKind;

/// Begins what fingerprints of people's keys are made of.
const DOMAIN: &str = "strongroom identity v1";
const CONTEXT: &str = "context.toml";
const AUTHORITY: &str = "client-ca.pem";
const POLICY: &str = "policy.tlog-policy";
const IDENTITIES: &str = "identities";

pub fn public_key_fingerprint(key: &[u8]) -> String {
    spoken::fingerprint(DOMAIN, key)
}

/// The contents of a person's letter.
#[derive(Clone, minicbor::Encode, minicbor::Decode)]
pub struct Welcome {
    /// As the cluster knows them.
    #[n(0)]
    pub name: String,
    #[n(1)]
    pub certificate: String,
    #[n(2)]
    pub place: ClusterAccess,
}

/// Where a cluster is, and what it is judged by.
#[derive(Clone, minicbor::Encode, minicbor::Decode)]
pub struct ClusterAccess {
    #[n(0)]
    pub cluster: ClusterId,
    #[n(1)]
    pub endpoints: Vec<String>,
    /// Certificate of the client authority.
    #[n(2)]
    pub client_ca: String,
    /// That of the genesis file. Later voters are proved by receipts themselves.
    #[n(3)]
    pub policy: String,
    /// Digest of the genesis file. This and the next one are needed for the fingerprint alone.
    #[cbor(n(4), with = "minicbor::bytes", default)]
    pub genesis: [u8; 32],
    /// Keys of the authorities of nodes.
    #[n(5)]
    pub peers: Option<KeyHash>,
}

impl ClusterAccess {
    /// Where the nodes are as a context has it, and what the cluster began with.
    pub fn from_context(context: &Context, genesis: &Genesis, peer_ca: &str) -> Result<Self, Failure> {
        Ok(Self {
            cluster: context.cluster,
            endpoints: context.endpoints.clone(),
            client_ca: read_text(&context.authority)?,
            policy: genesis.create.cluster.policy.clone(),
            genesis: genesis.digest(),
            peers: Some(pki::combined_authority_key_hash(peer_ca.as_bytes())?),
        })
    }

    /// People compare this before they trust a welcome.
    pub fn fingerprint(&self) -> Result<String, Failure> {
        let policy = Policy::parse_canonical(&self.policy).map_err(|error| {
            Failure::from_operation_and_cause(msg!("welcome-policy-unreadable"), with_causes!(error))
        })?;
        let trusted = TrustAnchors {
            cluster: self.cluster,
            genesis: self.genesis,
            policy: *policy.fingerprint().as_bytes(),
            clients: pki::combined_authority_key_hash(self.client_ca.as_bytes())?,
            peers: self.peers.unwrap_or(KeyHash::new([0; 32])),
        };
        Ok(trusted.fingerprint())
    }

    /// Writes a context into `folder`, with the identities that lie there.
    pub fn write_context(&self, folder: &Path, first: Option<&str>) -> Result<PathBuf, Failure> {
        write_private_atomically(&folder.join(AUTHORITY), self.client_ca.as_bytes())?;
        write_private_atomically(&folder.join(POLICY), self.policy.as_bytes())?;
        let context = ContextFile {
            district: None,
            cluster: self.cluster.to_string(),
            endpoints: self.endpoints.clone(),
            ca: AUTHORITY.into(),
            policy: Some(POLICY.into()),
            default_identity: first.map(str::to_owned),
            only_endpoints: false,
            server_name: None,
            identities: first.map(context_identity_entry).into_iter().collect(),
        };
        let path = folder.join(CONTEXT);
        write_private_atomically(
            &path,
            toml::to_string(&context).expect("names and paths have a TOML form").as_bytes(),
        )?;
        Ok(path)
    }
}

/// The entry of a context file for this identity.
pub fn context_identity_entry(name: &str) -> (String, IdentityFiles) {
    let file = |ending| Path::new(IDENTITIES).join(format!("{name}.{ending}"));
    (name.to_owned(), IdentityFiles { certificate: file("pem"), key: file("key") })
}

/// A new person's key and request.
pub struct NewPersonKey {
    pub request: PathBuf,
    pub fingerprint: String,
}

/// How a new key is kept.
pub enum KeyStorage<'a> {
    /// In a file, under the passphrase that this gives, if it gives one.
    File(&'a dyn Fn() -> Result<Option<Zeroizing<String>>, Failure>),
    Token(&'a Uri),
}

/// Draws a person's key, where there is none of this name, and writes the request for its certificate.
pub fn create_key_and_request(folder: &Path, name: &str, keeping: &KeyStorage<'_>) -> Result<NewPersonKey, Failure> {
    create_private_folder(&folder.join(IDENTITIES))?;
    let path = folder.join(context_identity_entry(name).1.key);
    let known = path.exists().then(|| read_text(&path).map(Zeroizing::new)).transpose()?;
    let key = match (known, keeping) {
        (Some(text), KeyStorage::Token(uri)) if text.trim() != uri.as_str() => {
            return Err(
                Failure::failed(msg!("path-already-exists", path)).or_hint(msg!("hint-other-folder-for-identity"))
            );
        }
        (Some(text), _) => PersonalKey::open(&path, &text)?,
        (None, KeyStorage::Token(uri)) => {
            let key = PersonalKey::create_in_token(&path, uri)?;
            pki::write_secret(&path, format!("{}\n", uri.as_str()).as_bytes())?;
            key
        }
        (None, KeyStorage::File(passphrase)) => {
            let plain = OwnKey::create()?.private_pem();
            match passphrase()? {
                Some(passphrase) => write_key_with_passphrase(&path, &plain, &passphrase)?,
                None => pki::write_private_key(&path, &plain)?,
            }
            PersonalKey::InFile(plain)
        }
    };
    let request = folder.join(format!("{name}.request"));
    pki::write_certificate(&request, &key.signing_request(name)?)?;
    Ok(NewPersonKey { request, fingerprint: public_key_fingerprint(&key.public_key_der()?) })
}

/// Writes a key under a passphrase, in place of the file that is there.
pub fn write_key_with_passphrase(path: &Path, plain: &PrivateKeyPem, passphrase: &str) -> Result<(), Failure> {
    Ok(pki::write_private_key(
        path,
        &plain.encrypt_with_passphrase(passphrase, crate::clock::clock_and_random()?.random_bytes())?,
    )?)
}

impl Welcome {
    pub fn write(&self, path: &Path, told: &[String]) -> Result<(), Failure> {
        LetterKind::Welcome.write(path, told, &encode(self))
    }

    pub fn read(path: &Path) -> Result<Self, Failure> {
        let contents = LetterKind::Welcome.read(path)?;
        minicbor::decode(&contents).map_err(|error| {
            Failure::from_operation_and_cause(msg!("file-unusable", path = path.display()), with_causes!(error))
        })
    }

    /// Puts certificate and context beside the key, and answers the context file. Where the folder knows no cluster yet, `compare`
    /// is asked before anything is kept; one that it knows is not changed.
    pub fn install_identity(
        &self,
        folder: &Path,
        compare: impl FnOnce(&str) -> Result<(), Failure>,
    ) -> Result<PathBuf, Failure> {
        let identities = folder.join(IDENTITIES);
        let key = self.find_matching_key_file(&identities)?;
        let path = folder.join(CONTEXT);
        let known = if path.exists() { Some(Context::load(&path)?) } else { None };
        if let Some(other) = known.as_ref().filter(|context| context.cluster != self.place.cluster) {
            return Err(Failure::failed(msg!("welcome-wrong-cluster", path = path.display(), cluster = other.cluster))
                .or_hint(msg!("hint-other-folder-for-identity")));
        }
        if known.is_none() {
            compare(&self.place.fingerprint()?)?;
        }
        pki::write_certificate(&key.with_extension("pem"), &self.certificate)?;
        if known.is_none() {
            let name = key.file_stem().unwrap_or_default().to_string_lossy();
            self.place.write_context(folder, Some(&name))?;
        }
        Ok(path)
    }

    /// The key that the certificate is for.
    fn find_matching_key_file(&self, identities: &Path) -> Result<PathBuf, Failure> {
        let wanted = pki::public_key_of_certificate(self.certificate.as_bytes())?;
        let mut keys = Vec::new();
        for path in std::fs::read_dir(identities).into_iter().flatten().flatten().map(|entry| entry.path()) {
            if path.extension().is_some_and(|end| end == "key") {
                keys.push((Zeroizing::new(read_text(&path)?), path));
            }
        }
        // A person is asked for as few passphrases as may be.
        keys.sort_by_key(|(text, path)| (needs_passphrase_or_pin(text), path.file_stem() != Some(self.name.as_ref())));
        for (text, path) in keys {
            if PersonalKey::open(&path, &text)?.public_key_der().is_ok_and(|public| public == wanted) {
                return Ok(path);
            }
        }
        Err(Failure::failed(msg!("welcome-key-not-found", person = self.name, path = identities.display()))
            .or_hint(msg!("hint-accept-where-identity-created")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_fingerprint_of_a_key_is_fixed() {
        assert_eq!(public_key_fingerprint(b"key"), "67722 66741 46022 72267 54984 08545", "people have it on paper");
    }
}
