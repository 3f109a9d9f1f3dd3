//! The admission of a node: everything that it joins with, sealed for the key that it drew. Anybody who finds the file on its
//! way learns where the node is, and nothing else.

use std::path::Path;

use minicbor::bytes::ByteVec;
use strongroom_client::Failure;
use strongroom_codec::wrap::KeyEncryptionKey;
use strongroom_custody::organisation::rotation::NewKeys;
use strongroom_machine::{Genesis, NodeRequest, key_ring};
use strongroom_net::pki::{self, Authority, CertificateUse, SERVER_DAYS, Validity};
use strongroom_net::sealed::{self, ReceiverKey};
use strongroom_topology::Registration;
use strongroom_types::rows::encode;
use strongroom_types::{NodeId, UnixMillis, msg, with_causes};
use zeroize::{ZeroizeOnDrop, Zeroizing};

use super::letter::LetterKind;

#[derive(minicbor::Encode, minicbor::Decode)]
pub struct Admission {
    #[n(0)]
    pub node: NodeId,
    #[n(1)]
    pub genesis: ByteVec,
    #[n(2)]
    pub client_ca: String,
    #[n(3)]
    pub peer_ca: String,
    #[n(4)]
    pub server_certificate: String,
    #[n(5)]
    pub peer_certificate: String,
    /// For voters, and for nodes that may replace one.
    #[n(6)]
    pub voter_keys: Option<VoterKeys>,
    /// `None` for a node that the genesis file lists.
    #[n(7)]
    pub registration: Option<Registration>,
}

/// The secrets that all voters share.
#[derive(Clone, minicbor::Encode, minicbor::Decode, ZeroizeOnDrop)]
pub struct VoterKeys {
    #[cbor(n(0), with = "minicbor::bytes")]
    pub key_encryption_key: [u8; 32],
    #[cbor(n(1), with = "minicbor::bytes")]
    pub log_seed: [u8; 32],
    /// The certificate and key with which voters renew nodes' certificates, in PEM.
    #[n(2)]
    pub renewal: Option<String>,
    /// Key-encryption keys that came with rotations.
    #[n(3)]
    #[cbor(default)]
    pub later: Vec<[u8; 32]>,
}

/// The key-encryption key of a rotation, on its way to one voter.
#[derive(minicbor::Encode, minicbor::Decode, ZeroizeOnDrop)]
pub struct NextKeys(#[cbor(n(0), with = "minicbor::bytes")] [u8; 32]);

/// [`VoterKeys::renewal`] by itself.
#[derive(minicbor::Encode, minicbor::Decode, ZeroizeOnDrop)]
pub struct RenewalKey(#[n(0)] pub String);

/// The letter: who it is for, for all to read, and the rest for that node alone.
#[derive(minicbor::Encode, minicbor::Decode)]
struct Envelope {
    #[n(0)]
    open: ByteVec,
    #[n(1)]
    sealed: ByteVec,
}

#[derive(minicbor::Encode, minicbor::Decode)]
struct Receiver {
    #[n(0)]
    address: String,
    /// Fingerprint of its request.
    #[n(1)]
    request: String,
    /// The public part of the keys in it, if they are those of a rotation.
    #[n(2)]
    keys: Option<NewKeys>,
}

/// The contents of a letter that only one machine can read.
pub trait EncryptedLetter: minicbor::Encode<()> + for<'b> minicbor::Decode<'b, ()> {
    const LETTER: LetterKind;

    /// Writes it for the machine that made `request`.
    fn write(&self, path: &Path, request: &NodeRequest, told: &[String]) -> Result<(), Failure> {
        Self::LETTER.write(path, told, &seal_envelope(request, None, self)?)
    }

    /// Reads it with the key of the machine that made `request`.
    fn read(path: &Path, request: &NodeRequest, key: &ReceiverKey) -> Result<Self, Failure> {
        read_sealed(Self::LETTER, path, request, key)
    }
}

impl EncryptedLetter for Admission {
    const LETTER: LetterKind = LetterKind::Admission;
}

impl EncryptedLetter for VoterKeys {
    const LETTER: LetterKind = LetterKind::VoterKeys;
}

impl EncryptedLetter for RenewalKey {
    const LETTER: LetterKind = LetterKind::RenewalKey;
}

fn seal_envelope(
    request: &NodeRequest,
    keys: Option<NewKeys>,
    contents: &impl minicbor::Encode<()>,
) -> Result<Vec<u8>, Failure> {
    let open = encode(&Receiver { address: request.client_address.clone(), request: request.fingerprint(), keys });
    let text = Zeroizing::new(encode(contents));
    let sealed = sealed::encrypt_for_receiver(&request.sealing_key, &text, &open).map_err(|error| {
        Failure::from_operation_and_cause(
            msg!("seal-for-recipient-failed", recipient = request.client_address),
            with_causes!(error),
        )
    })?;
    Ok(encode(&Envelope { open: open.into(), sealed: sealed.into() }))
}

/// Reads such a file with the key of the machine that made `request`.
fn read_sealed<T: for<'b> minicbor::Decode<'b, ()>>(
    letter: LetterKind,
    path: &Path,
    request: &NodeRequest,
    key: &ReceiverKey,
) -> Result<T, Failure> {
    let damaged =
        || Failure::failed(msg!("file-damaged-in-transit", path = path.display())).or_hint(msg!("hint-resend-as-file"));
    let envelope: Envelope = minicbor::decode(&letter.read(path)?).map_err(|_| damaged())?;
    let receiver: Receiver = minicbor::decode(&envelope.open).map_err(|_| damaged())?;
    if receiver.request != request.fingerprint() {
        return Err(wrong_machine_failure(path, &receiver, request));
    }
    let text = key.decrypt_message(&envelope.sealed, &envelope.open).map_err(|_| damaged())?;
    minicbor::decode(&text).map_err(|error| {
        Failure::from_operation_and_cause(msg!("file-unusable", path = path.display()), with_causes!(error))
            .or_hint(msg!("hint-install-cluster-version"))
    })
}

/// Who admits nodes: both authorities, and the cluster that they are of.
pub struct NodeAdmitter<'a> {
    pub clients: &'a Authority,
    pub peers: &'a Authority,
    pub genesis: &'a Genesis,
    pub now: UnixMillis,
}

impl NodeAdmitter<'_> {
    /// The admission of the machine that asks, as this node.
    pub fn issue_admission(
        &self,
        request: &NodeRequest,
        node: NodeId,
        voter_keys: Option<VoterKeys>,
    ) -> Result<Admission, Failure> {
        let origin = self.genesis.create.cluster.origin.parse().map_err(ledger_key_failure)?;
        let registration = request.to_registration(node, &origin).map_err(ledger_key_failure)?;
        let is_first = self.genesis.nodes.contains(&registration);
        Ok(Admission {
            node,
            genesis: self.genesis.to_bytes().into(),
            client_ca: self.clients.certificate_pem().to_owned(),
            peer_ca: self.peers.certificate_pem().to_owned(),
            server_certificate: self.clients.certify_key(
                &request.server_key,
                CertificateUse::Server,
                &node.to_string(),
                &request.hosts().0,
                Validity::for_days_from(self.now, SERVER_DAYS),
            )?,
            peer_certificate: self.peers.certify_peer_key(
                &request.peer_key,
                node,
                &[],
                self.peers.validity_from_now_to_own_end(self.now),
            )?,
            voter_keys,
            registration: (!is_first).then_some(registration),
        })
    }
}

impl Admission {
    /// People compare this before a machine joins.
    pub fn cluster_fingerprint(&self, genesis: &Genesis) -> Result<String, Failure> {
        let keys = |pem: &str| pki::combined_authority_key_hash(pem.as_bytes());
        Ok(genesis.trust_anchors(keys(&self.client_ca)?, keys(&self.peer_ca)?).fingerprint())
    }
}

impl NextKeys {
    /// Writes a key for one voter, from which the others get it.
    pub fn write(path: &Path, request: &NodeRequest, kek: &KeyEncryptionKey) -> Result<(), Failure> {
        let contents = seal_envelope(request, Some(key_ring::public_identifiers(kek)), &Self(*kek.expose()))?;
        LetterKind::NextKeys.write(path, std::slice::from_ref(&request.client_address), &contents)
    }

    /// Reads it with the key of the node that made `request`.
    pub fn read(path: &Path, request: &NodeRequest, key: &ReceiverKey) -> Result<KeyEncryptionKey, Failure> {
        read_sealed(LetterKind::NextKeys, path, request, key).map(|next: Self| KeyEncryptionKey::from_bytes(next.0))
    }

    /// Reads the part of the letter that is not encrypted.
    pub fn read_public_part(path: &Path) -> Result<NewKeys, Failure> {
        let envelope = minicbor::decode::<Envelope>(&LetterKind::NextKeys.read(path)?).ok();
        let keys = envelope.and_then(|envelope| minicbor::decode::<Receiver>(&envelope.open).ok()?.keys);
        keys.ok_or_else(|| Failure::failed(msg!("file-damaged-in-transit", path = path.display())))
    }
}

/// A file was carried to the wrong machine, or the machine asked anew after the request that it answers.
fn wrong_machine_failure(path: &Path, receiver: &Receiver, request: &NodeRequest) -> Failure {
    let path = path.display();
    let address = &receiver.address;
    let own = &request.client_address;
    if address == own {
        return Failure::failed(msg!("admission-answers-older-request", path))
            .or_hint(msg!("hint-revert-or-resend-request"));
    }
    Failure::failed(msg!("admission-wrong-machine", path, address, own_address = own)).or_hint(msg!(
        "hint-use-own-admission-file",
        own_address = own,
        address
    ))
}

pub(crate) fn ledger_key_failure(error: strongroom_ledger::key::KeyError) -> Failure {
    Failure::from_operation_and_cause(msg!("ledger-key-generation-failed"), with_causes!(error))
}
