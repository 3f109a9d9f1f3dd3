//! The folder of a node on its own machine: its keys, its configuration, its metadata.
//!
//! ```text
//!  HOME/node.toml node.request genesis.cbor registration.cbor pid node.log
//!  HOME/tls/{peer,server}.{key,pem} {client-ca,peer-ca}.pem
//!  HOME/keys/{cosigner.seed,clock.seed,sealing.key,kek,kek-NAME,device.uri,log.seed,renewal.pem,guard.cbor}      HOME/data/
//!  HOME/next/…                                             keys that were drawn anew and are not in use yet
//! ```
//! Every step may be taken again after it was interrupted: keys are drawn once, the configuration is written last, and a
//! disk that holds anything is never touched.

use std::collections::BTreeMap;
use std::fs;
use std::io::Write as _;
use std::os::unix::fs::{DirBuilderExt as _, MetadataExt as _};
use std::path::{Path, PathBuf};

use sha2::{Digest, Sha256};
use strongroom_client::Failure;
use strongroom_codec::wrap::KeyEncryptionKey;
use strongroom_engine::ClockAndRandom;
use strongroom_i18n::text_file;
use strongroom_ledger::CosignerKey;
use strongroom_machine::{Genesis, NodeRequest};
use strongroom_net::pki::{self, OwnKey};
use strongroom_net::sealed::ReceiverKey;
use strongroom_net::token::Uri;
use strongroom_node::config::{RawDisk, RawKeys, RawListen, RawTls};
use strongroom_node::offline::backup::move_durably;
use strongroom_node::{Config, RawConfig, key_files};
use strongroom_shardstore::{Disk, DiskMarker, MarkerError};
use strongroom_types::rows::encode;
use strongroom_types::{DiskId, DistrictName, NodeId, msg, with_causes};
use zeroize::Zeroizing;

use crate::admission::{Admission, EncryptedLetter as _, NextKeys, RenewalKey, VoterKeys, ledger_key_failure};
use crate::letter::LetterKind;

/// Where a node's folder is, if nobody says it: the home of the service's user.
pub const HOME: &str = "/var/lib/strongroom";

const REQUEST: &str = "node.request";
const REGISTRATION: &str = "registration.cbor";
/// Folder of keys that were drawn anew.
const NEXT: &str = "next";
/// Its files, the request last: it says whose admissions can be read.
const NEW_KEYS: [&str; 6] =
    ["tls/peer.key", "tls/server.key", "keys/cosigner.seed", "keys/clock.seed", "keys/sealing.key", REQUEST];
const KEK: &str = "keys/kek";
const LOG_SEED: &str = "keys/log.seed";
const RENEWAL: &str = "keys/renewal.pem";

/// Where a node stands, and what it is made of.
#[derive(Clone, Debug)]
pub struct NodeDescription {
    pub district: DistrictName,
    /// Where clients reach it, as `HOST:PORT`.
    pub client_address: String,
    /// Where other nodes do.
    pub peer_address: String,
    /// Further names by which clients reach it.
    pub names: Vec<String>,
    pub listen: RawListen,
    /// Folders of its disks, as the configuration names them.
    pub disks: Vec<PathBuf>,
    /// Whether it joins as a storage node.
    pub storage: bool,
}

#[derive(Clone, Debug)]
pub struct NodeHome(PathBuf);

impl NodeHome {
    pub fn at(path: impl Into<PathBuf>) -> Self {
        Self(path.into())
    }

    pub fn path(&self) -> &Path {
        &self.0
    }

    pub fn config_path(&self) -> PathBuf {
        self.0.join("node.toml")
    }

    pub fn request_path(&self) -> PathBuf {
        self.0.join(REQUEST)
    }

    /// Draws the keys that are missing, and writes the configuration and the request, which it answers.
    pub fn init_keys_and_request(
        &self,
        place: &NodeDescription,
        told: &[String],
        system: &ClockAndRandom,
    ) -> Result<NodeRequest, Failure> {
        create_private_folder(&self.0)?;
        self.refuse_if_joined()?;
        for folder in ["tls", "keys", "data"] {
            create_private_folder(&self.0.join(folder))?;
        }
        let receiver = self.ensure_receiver_key()?;
        let disks = place
            .disks
            .iter()
            .map(|path| self.check_disk_and_derive_id(path, receiver.public_key()))
            .collect::<Result<_, _>>()?;
        let request = NodeRequest {
            version: env!("CARGO_PKG_VERSION").to_owned(),
            district: place.district.clone(),
            client_address: place.client_address.clone(),
            peer_address: place.peer_address.clone(),
            disks,
            peer_key: self.ensure_tls_public_key("peer")?,
            server_key: self.ensure_tls_public_key("server")?,
            cosigner_key: self.ensure_signing_public_key("cosigner", system)?,
            clock_key: self.ensure_signing_public_key("clock", system)?,
            sealing_key: *receiver.public_key(),
            names: place.names.clone(),
            storage: place.storage,
        };
        self.write_config(&initial_config(place))?;
        let fingerprint = format!("fingerprint {}", request.fingerprint());
        let told: Vec<_> = told.iter().cloned().chain([fingerprint]).collect();
        LetterKind::NodeRequest.write(&self.request_path(), &told, &request.to_bytes())?;
        Ok(request)
    }

    /// Where the keys are that this node has drawn anew, until it takes them up.
    fn pending_keys_home(&self) -> Self {
        Self(self.0.join(NEXT))
    }

    /// Draws new keys beside the present ones, which stay in use, and writes a request for them. Said again, it is the same request.
    pub fn generate_new_keys(&self, system: &ClockAndRandom) -> Result<(PathBuf, NodeRequest), Failure> {
        let next = self.pending_keys_home();
        let present = self.read_own_request()?;
        if !self.has_joined() {
            return Err(Failure::failed(msg!("node-not-joined", path = self.0.display()))
                .or_hint(msg!("hint-node-keys-already-new")));
        }
        // An interruption left copies of keys that are in use, or keys that no request names.
        if next.0.exists() && !next.request_path().exists() {
            next.delete_folder()?;
        }
        for folder in ["tls", "keys"] {
            create_private_folder(&next.0.join(folder))?;
        }
        let request = NodeRequest {
            version: env!("CARGO_PKG_VERSION").to_owned(),
            peer_key: next.ensure_tls_public_key("peer")?,
            server_key: next.ensure_tls_public_key("server")?,
            cosigner_key: next.ensure_signing_public_key("cosigner", system)?,
            clock_key: next.ensure_signing_public_key("clock", system)?,
            sealing_key: *next.ensure_receiver_key()?.public_key(),
            ..present
        };
        let told =
            [format!("new keys of {}", request.client_address), format!("fingerprint {}", request.fingerprint())];
        LetterKind::NodeRequest.write(&next.request_path(), &told, &request.to_bytes())?;
        Ok((next.request_path(), request))
    }

    /// The admission that a file holds: for the node's new keys where it has drawn any, and for its present ones otherwise.
    pub fn read_admission(&self, file: &Path) -> Result<(Admission, bool), Failure> {
        let next = self.pending_keys_home();
        let renews = next.request_path().exists();
        let of = if renews { &next } else { self };
        Ok((Admission::read(file, &of.read_own_request()?, &of.ensure_receiver_key()?)?, renews))
    }

    /// Puts new keys in the place of the present ones, with what certifies them. Taken again after an interruption, it goes on.
    pub fn activate_new_keys(&self, admission: &Admission) -> Result<(), Failure> {
        let mut config = self.read_raw_config()?;
        let same = self.is_same_cluster(admission)?;
        let is_for_this_node = same && config.node_id == admission.node.0;
        let registration = if is_for_this_node { admission.registration.as_ref() } else { None };
        let registration = registration.ok_or_else(|| {
            Failure::failed(msg!("admission-not-for-new-keys", node = NodeId(config.node_id)))
                .or_hint(msg!("hint-admit-new-keys-request"))
        })?;
        let next = self.pending_keys_home();
        for name in NEW_KEYS {
            let new = next.0.join(name);
            let bytes = Zeroizing::new(fs::read(&new).map_err(Failure::file_error_mapper("read", &new))?);
            write_private_atomically(&self.0.join(name), &bytes)?;
        }
        pki::write_certificate(&self.0.join("tls/server.pem"), &admission.server_certificate)?;
        pki::write_certificate(&self.0.join("tls/peer.pem"), &admission.peer_certificate)?;
        write_private_atomically(&self.0.join(REGISTRATION), &encode(registration))?;
        config.registration = Some(REGISTRATION.into());
        self.write_config(&config)?;
        next.delete_folder()
    }

    /// Deletes keys that are not in use, or second copies of those that are.
    fn delete_folder(&self) -> Result<(), Failure> {
        fs::remove_dir_all(&self.0).map_err(Failure::file_error_mapper("delete", &self.0))
    }

    /// The configuration that this node runs with.
    pub fn load_config(&self) -> Result<Config, Failure> {
        self.refuse_other_user()?;
        Config::load(&self.config_path())
            .map_err(|error| Failure::from_operation_and_cause(msg!("node-config-unreadable"), with_causes!(error)))
    }

    fn read_raw_config(&self) -> Result<RawConfig, Failure> {
        RawConfig::read_unvalidated(&self.config_path())
            .map_err(|error| Failure::from_operation_and_cause(msg!("node-config-read-failed"), with_causes!(error)))
    }

    fn write_config(&self, config: &RawConfig) -> Result<(), Failure> {
        write_private_atomically(&self.config_path(), config.to_toml().as_bytes())
    }

    /// The request that this machine has written.
    pub fn read_own_request(&self) -> Result<NodeRequest, Failure> {
        let path = self.request_path();
        if !path.exists() {
            return Err(Failure::failed(msg!("node-folder-uninitialized", path = self.0.display()))
                .or_hint(msg!("hint-init-node-first")));
        }
        read_node_request(&path)
    }

    /// Puts in place what the admission brings, and formats the disks. Taken again, it changes nothing.
    pub fn join(&self, admission: &Admission) -> Result<(), Failure> {
        let mut config = RawConfig::read_unvalidated(&self.config_path()).map_err(|error| {
            Failure::from_operation_and_cause(msg!("node-init-files-unreadable"), with_causes!(error))
        })?;
        let genesis = Genesis::from_bytes(&admission.genesis).map_err(Failure::failed)?;
        if config.node_id != 0 {
            return self.require_same_admission(NodeId(config.node_id), admission);
        }
        let tls = self.0.join("tls");
        for (name, text) in [
            ("client-ca.pem", &admission.client_ca),
            ("peer-ca.pem", &admission.peer_ca),
            ("server.pem", &admission.server_certificate),
            ("peer.pem", &admission.peer_certificate),
        ] {
            pki::write_certificate(&tls.join(name), text)?;
        }
        write_private_atomically(&self.0.join("genesis.cbor"), &admission.genesis)?;
        if let Some(registration) = &admission.registration {
            write_private_atomically(&self.0.join(REGISTRATION), &encode(registration))?;
            config.registration = Some(REGISTRATION.into());
        }
        if let Some(keys) = &admission.voter_keys {
            self.install_voter_keys(keys, &mut config)?;
        }
        let ids = self.read_own_request()?.disks;
        for (disk, id) in config.disks.iter_mut().zip(ids) {
            self.format_disk(&disk.path, admission.node, id, &genesis)?;
            disk.id = Some(id.to_string());
        }
        config.node_id = admission.node.0;
        self.write_config(&config)
    }

    /// Takes the keys that a file holds: a voter's, so that this node may take a voter's place once it was started again, or what voters
    /// renew certificates with.
    pub fn import_keys(&self, file: &Path) -> Result<(), Failure> {
        let mut config = self.read_raw_config()?;
        let request = self.read_own_request()?;
        let key = self.ensure_receiver_key()?;
        if LetterKind::RenewalKey.matches_file(file) {
            self.write_renewal_key(&RenewalKey::read(file, &request, &key)?.0, &mut config)?;
        } else {
            self.install_voter_keys(&VoterKeys::read(file, &request, &key)?, &mut config)?;
        }
        self.write_config(&config)
    }

    /// Takes the key of a rotation, beside those that this voter has.
    pub fn import_rotation_key(&self, file: &Path) -> Result<(), Failure> {
        self.read_voter_keys()?;
        let next = NextKeys::read(file, &self.read_own_request()?, &self.ensure_receiver_key()?)?;
        key_files::store_rotated_key(&self.load_config()?.keys.guard, &next).map_err(offline_node_failure)
    }

    /// Has a device wrap this node's key-encryption keys, or none. It works before the node joins, so that no key ever lies
    /// here in the clear. Answers how many keys there are.
    pub fn set_key_device(&self, uri: Option<&Uri>) -> Result<usize, Failure> {
        self.refuse_other_user()?;
        let keys = self.read_raw_config()?.keys;
        let first = keys.key_encryption_key.map(|path| self.0.join(path));
        key_files::rewrap_keys_with_device(&self.0.join(keys.guard).with_file_name(""), first.as_deref(), uri)
            .map_err(offline_node_failure)
    }

    /// Lets this node vote with keys that it was given, once it is started again.
    pub fn install_voter_secrets(&self, kek: &[u8; 32], log_seed: &[u8; 32]) -> Result<(), Failure> {
        let mut config = self.read_raw_config()?;
        self.write_secrets(kek, log_seed, &mut config)?;
        self.write_config(&config)
    }

    /// Another key-encryption key that was here is kept beside the new one: backups may need it.
    fn write_secrets(&self, kek: &[u8; 32], log_seed: &[u8; 32], config: &mut RawConfig) -> Result<(), Failure> {
        let path = self.0.join(KEK);
        // A key whose device is away is not damaged, and must not be overwritten.
        let before = match read_kek(&path) {
            Err(failure) if key_files::is_wrapped(&path) => {
                return Err(failure.or_hint(msg!("hint-replace-key-device")));
            }
            before => before.ok(),
        };
        if let Some(before) = before.filter(|before| before.expose() != kek) {
            key_files::store_rotated_key(&self.0.join(&config.keys.guard), &before).map_err(offline_node_failure)?;
        }
        key_files::write_key(&path, &KeyEncryptionKey::from_bytes(*kek)).map_err(offline_node_failure)?;
        write_seed(&self.0.join(LOG_SEED), log_seed)?;
        (config.keys.key_encryption_key, config.keys.log) = (Some(KEK.into()), Some(LOG_SEED.into()));
        Ok(())
    }

    /// Puts the metadata of this node away, so that it begins without. Nothing is deleted. Broken off anywhere, the node does not start
    /// until it is said again: metadata without its guard does not open, nor a guard without what it stands for.
    pub fn set_metadata_aside(&self, config: &Config, name: &str) -> Result<(), Failure> {
        [&config.meta_dir, &config.keys.guard].into_iter().try_for_each(|path| rename_aside(path, name))
    }

    /// Refuses to work in the folder of another user: what root writes there, the service cannot read.
    pub fn refuse_other_user(&self) -> Result<(), Failure> {
        let owner = |path: &Path| fs::metadata(path).ok().map(|found| found.uid());
        if owner(Path::new("/proc/self")) != Some(0) || owner(&self.0).is_none_or(|owner| owner == 0) {
            return Ok(());
        }
        Err(Failure::usage(msg!("node-folder-wrong-owner", path = self.0.display()))
            .or_hint(msg!("hint-run-as-service-user")))
    }

    fn install_voter_keys(&self, keys: &VoterKeys, config: &mut RawConfig) -> Result<(), Failure> {
        for later in &keys.later {
            key_files::store_rotated_key(&self.0.join(&config.keys.guard), &KeyEncryptionKey::from_bytes(*later))
                .map_err(offline_node_failure)?;
        }
        self.write_secrets(&keys.key_encryption_key, &keys.log_seed, config)?;
        keys.renewal.iter().try_for_each(|renewal| self.write_renewal_key(renewal, config))
    }

    fn write_renewal_key(&self, pem: &str, config: &mut RawConfig) -> Result<(), Failure> {
        config.keys.renewal = Some(RENEWAL.into());
        write_private_atomically(&self.0.join(RENEWAL), pem.as_bytes())
    }

    /// The keys that this node shares with the other voters.
    pub fn read_voter_keys(&self) -> Result<VoterKeys, Failure> {
        let config = Config::load(&self.config_path())
            .map_err(|error| Failure::from_operation_and_cause(msg!("node-config-read-failed"), with_causes!(error)))?;
        let later = key_files::read_rotated_keys(&config).map_err(offline_node_failure)?;
        let paths = config.keys.voter.ok_or_else(|| {
            Failure::failed(msg!("node-lacks-voter-keys", node = config.node)).or_hint(msg!("hint-run-on-voter"))
        })?;
        Ok(VoterKeys {
            key_encryption_key: *read_kek(&paths.kek)?.expose(),
            log_seed: *read_seed(&paths.log)?,
            renewal: paths.renewal.as_deref().map(read_text).transpose()?,
            later: later.iter().map(|kek| *kek.expose()).collect(),
        })
    }

    /// The number is written last, so a node that has it has everything, and may have renewed some of it since.
    fn require_same_admission(&self, node: NodeId, admission: &Admission) -> Result<(), Failure> {
        if self.is_same_cluster(admission)? && node == admission.node {
            return Ok(());
        }
        Err(Failure::failed(msg!("admission-for-another-node", node, admitted_node = admission.node))
            .or_hint(msg!("hint-node-identity-is-fixed")))
    }

    /// Compares digests and not files, because a storage node keeps its genesis file without the people in it.
    fn is_same_cluster(&self, admission: &Admission) -> Result<bool, Failure> {
        let brought = Genesis::from_bytes(&admission.genesis).map_err(Failure::failed)?;
        Ok(read_own_genesis(&self.0.join("genesis.cbor"))?.digest() == brought.digest())
    }

    /// Whether the node has its number.
    pub fn has_joined(&self) -> bool {
        RawConfig::read_unvalidated(&self.config_path()).is_ok_and(|config| config.node_id != 0)
    }

    fn refuse_if_joined(&self) -> Result<(), Failure> {
        let number = if self.config_path().exists() { self.read_raw_config()?.node_id } else { 0 };
        if number == 0 {
            return Ok(());
        }
        let node = NodeId(number);
        let home = self.0.display();
        Err(Failure::failed(msg!("node-already-joined", path = home, node)).or_hint(msg!("hint-other-folder-for-node")))
    }

    /// The disk that a folder will be. Asked again for the same folder, it is the same disk.
    fn check_disk_and_derive_id(&self, path: &Path, receiver: &[u8; 32]) -> Result<DiskId, Failure> {
        let digest = Sha256::new().chain_update(receiver).chain_update(path.as_os_str().as_encoded_bytes()).finalize();
        let disk = DiskId::new(*digest.first_chunk().expect("a digest has more than 16 bytes"));
        let whole = self.0.join(path);
        match Disk::check_formattable(&whole) {
            // By this node, which was interrupted when it joined.
            Err(MarkerError::AlreadyFormatted { .. })
                if Disk::read_marker(&whole).is_ok_and(|found| found.disk == disk) => {}
            outcome => outcome.map_err(|error| {
                let hint = Disk::read_marker(&whole).map_or_else(
                    |_| msg!("hint-name-empty-disk-folder"),
                    |found| msg!("hint-keep-disk-of-node", node = found.node),
                );
                Failure::from_operation_and_cause(
                    msg!("disk-folder-unusable", path = whole.display()),
                    with_causes!(error),
                )
                .or_hint(hint)
            })?,
        }
        Ok(disk)
    }

    fn format_disk(&self, path: &Path, node: NodeId, disk: DiskId, genesis: &Genesis) -> Result<(), Failure> {
        let path = self.0.join(path);
        let marker = build_disk_marker(genesis, node, disk);
        match Disk::format(&path, &marker) {
            // By this node, before it was interrupted.
            Err(MarkerError::AlreadyFormatted { .. })
                if Disk::read_marker(&path).is_ok_and(|found| found == marker) =>
            {
                Ok(())
            }
            Err(MarkerError::NotEmpty { entry, .. }) => {
                let message = msg!("disk-folder-not-empty", path = path.display(), entry);
                Err(Failure::failed(message).or_hint(msg!("hint-empty-disk-and-rerun")))
            }
            outcome => outcome.map_err(|error| {
                Failure::from_operation_and_cause(
                    msg!("disk-format-failed", path = path.display()),
                    with_causes!(error),
                )
                .or_hint(msg!("hint-empty-disk-and-rerun"))
            }),
        }
    }

    /// The public half of a key for connections, drawn where there is none.
    fn ensure_tls_public_key(&self, name: &str) -> Result<Vec<u8>, Failure> {
        Ok(ensure_tls_key(&self.0.join("tls").join(format!("{name}.key")))?.public_key_der())
    }

    /// The public half of an Ed25519 key, drawn where there is none.
    fn ensure_signing_public_key(&self, name: &str, system: &ClockAndRandom) -> Result<[u8; 32], Failure> {
        let path = self.0.join("keys").join(format!("{name}.seed"));
        if !path.exists() {
            write_seed(&path, &Zeroizing::new(system.random_bytes()))?;
        }
        let seed = read_seed(&path)?;
        // Its name is that of the node, and comes with the admission.
        let name = "unnamed".parse().map_err(ledger_key_failure)?;
        let key = CosignerKey::from_seed(name, seed).map_err(ledger_key_failure)?;
        Ok(*key.verifier().public_key_bytes())
    }

    /// The key that admissions are sealed for, drawn where there is none.
    pub fn ensure_receiver_key(&self) -> Result<ReceiverKey, Failure> {
        let path = self.0.join("keys/sealing.key");
        if !path.exists() {
            let key = ReceiverKey::create().map_err(|error| {
                Failure::from_operation_and_cause(msg!("node-key-generation-failed"), with_causes!(error))
            })?;
            write_private_atomically(&path, key.to_text().as_bytes())?;
        }
        let text = Zeroizing::new(read_text(&path)?);
        ReceiverKey::from_text(&text)
            .ok_or_else(|| Failure::failed(msg!("admission-key-invalid", path = path.display())))
    }
}

/// Gives a file or folder a name that nothing has, which says before what it was put away. One that is not there is fine.
pub fn rename_aside(path: &Path, before: &str) -> Result<(), Failure> {
    if !path.exists() {
        return Ok(());
    }
    let mut aside = path.as_os_str().to_owned();
    aside.push(format!("-before-{before}"));
    while Path::new(&aside).exists() {
        aside.push("+");
    }
    move_durably(path, Path::new(&aside)).map_err(offline_node_failure)
}

/// The marker of a node's disk in this cluster.
pub fn build_disk_marker(genesis: &Genesis, node: NodeId, disk: DiskId) -> DiskMarker {
    let cluster = genesis.create.cluster.cluster;
    let trial = genesis.create.cluster.trial;
    DiskMarker { format_version: DiskMarker::FORMAT_VERSION, cluster, node, disk, genesis: genesis.digest(), trial }
}

/// The key for connections in this file, which is generated if there is none.
pub(crate) fn ensure_tls_key(path: &Path) -> Result<OwnKey, Failure> {
    if path.exists() {
        return Ok(OwnKey::load(&Zeroizing::new(read_text(path)?))?);
    }
    let key = OwnKey::create()?;
    pki::write_private_key(path, &key.private_pem())?;
    Ok(key)
}

pub fn read_text(path: &Path) -> Result<String, Failure> {
    text_file::read(path).map_err(Failure::file_error_mapper("read", path))
}

pub fn read_genesis(path: &Path) -> Result<Genesis, Failure> {
    Genesis::from_bytes(&text_file::read_bytes(path).map_err(Failure::file_error_mapper("read", path))?)
        .map_err(Failure::failed)
}

/// Reads the genesis file in a node's own folder. That of a storage node names no people.
pub fn read_own_genesis(path: &Path) -> Result<Genesis, Failure> {
    Genesis::from_bytes_maybe_nameless(&text_file::read_bytes(path).map_err(Failure::file_error_mapper("read", path))?)
        .map_err(Failure::failed)
}

/// Reads the request of a node.
pub fn read_node_request(path: &Path) -> Result<NodeRequest, Failure> {
    let contents = LetterKind::NodeRequest.read(path)?;
    NodeRequest::from_bytes(&contents)
        .map_err(|error| Failure::failed(msg!("file-unusable-with-error", path = path.display(), error)))
}

/// The node's configuration without its number, which it gets when it joins.
fn initial_config(place: &NodeDescription) -> RawConfig {
    RawConfig {
        node_id: 0,
        data_dir: "data".into(),
        genesis: "genesis.cbor".into(),
        registration: None,
        client_address: None,
        upload_window: None,
        memory_budget: None,
        listen: place.listen.clone(),
        tls: RawTls {
            client_ca: "tls/client-ca.pem".into(),
            server_certificate: "tls/server.pem".into(),
            server_key: "tls/server.key".into(),
            peer_ca: "tls/peer-ca.pem".into(),
            peer_certificate: "tls/peer.pem".into(),
            peer_key: "tls/peer.key".into(),
        },
        keys: RawKeys {
            cosigner: "keys/cosigner.seed".into(),
            clock: "keys/clock.seed".into(),
            key_encryption_key: None,
            log: None,
            renewal: None,
            guard: "keys/guard.cbor".into(),
        },
        disks: place.disks.iter().map(|path| RawDisk { path: path.clone(), capacity: None, id: None }).collect(),
        raft: None,
        peer_addresses: BTreeMap::new(),
    }
}

/// Only its owner may look inside: there are keys below.
pub fn create_private_folder(path: &Path) -> Result<(), Failure> {
    fs::DirBuilder::new().recursive(true).mode(0o700).create(path).map_err(Failure::file_error_mapper("create", path))
}

/// Writes a file that its owner alone may read, whole or not at all. The same again does not touch it.
pub fn write_private_atomically(path: &Path, bytes: &[u8]) -> Result<(), Failure> {
    if fs::read(path).is_ok_and(|found| found == bytes) {
        return Ok(());
    }
    let folder = path.parent().unwrap_or_else(|| Path::new("."));
    let mut draft = tempfile::NamedTempFile::new_in(folder).map_err(Failure::file_error_mapper("write", path))?;
    draft
        .write_all(bytes)
        .and_then(|()| draft.as_file().sync_all())
        .map_err(Failure::file_error_mapper("write", path))?;
    draft.persist(path).map_err(|error| Failure::file_error_mapper("write", path)(error.error))?;
    Ok(())
}

/// Reads a key-encryption key, and asks the device if one wraps it.
pub fn read_kek(path: &Path) -> Result<KeyEncryptionKey, Failure> {
    key_files::read_key(path).map_err(offline_node_failure)
}

/// Reads a secret of 32 bytes.
pub fn read_seed(path: &Path) -> Result<Zeroizing<[u8; 32]>, Failure> {
    let text = Zeroizing::new(read_text(path)?);
    let mut seed = Zeroizing::new([0; 32]);
    hex::decode_to_slice(text.trim(), &mut *seed)
        .map_err(|_| Failure::failed(msg!("key-file-not-hex", path = path.display())))?;
    Ok(seed)
}

/// Writes a secret of 32 bytes.
pub(crate) fn write_seed(path: &Path, seed: &[u8; 32]) -> Result<(), Failure> {
    let mut text = Zeroizing::new(hex::encode(seed));
    text.push('\n');
    write_private_atomically(path, text.as_bytes())
}

/// An error of a node that does not run.
pub fn offline_node_failure(error: impl Into<anyhow::Error>) -> Failure {
    Failure::failed(strongroom_node::error_to_message(&error.into()))
}
