//! The files by which a cluster begins anew after most of its voters were lost: what each machine holds, and the order that people
//! sign. The key-encryption key travels in the order, sealed for each machine that is to vote.

use std::path::Path;

use minicbor::bytes::ByteVec;
use strongroom_client::Failure;
use strongroom_codec::wrap::KeyEncryptionKey;
use strongroom_custody::Record;
use strongroom_custody::base::context::Signature;
use strongroom_custody::organisation::restore::RestoreOrder;
use strongroom_net::sealed::{self, ReceiverKey};
use strongroom_types::rows::encode;
use strongroom_types::{ClusterId, Message, NodeId, PrincipalId, argument, msg, with_causes};
use zeroize::Zeroizing;

use super::letter::LetterKind;

/// An order with what its machines need.
#[derive(Clone, Debug, minicbor::Encode, minicbor::Decode)]
pub struct RestoreFile {
    #[n(0)]
    pub cluster: ClusterId,
    #[n(1)]
    pub order: RestoreOrder,
    #[n(2)]
    keys: Vec<SealedKey>,
}

/// The key-encryption key for one machine.
#[derive(Clone, Debug, minicbor::Encode, minicbor::Decode)]
struct SealedKey {
    #[n(0)]
    node: NodeId,
    #[n(1)]
    sealed: ByteVec,
}

impl RestoreFile {
    /// An order that nobody has signed yet, with the key for those who are to vote.
    pub fn new(
        cluster: ClusterId,
        order: RestoreOrder,
        kek: &KeyEncryptionKey,
        voters: &[(NodeId, [u8; 32])],
    ) -> Result<Self, Failure> {
        let open = encode(&order.plan);
        let seal = |(node, key): &(NodeId, [u8; 32])| {
            let sealed = sealed::encrypt_for_receiver(key, kek.expose(), &open).map_err(|error| {
                Failure::from_operation_and_cause(
                    msg!("seal-for-recipient-failed", recipient = node),
                    with_causes!(error),
                )
            })?;
            Ok(SealedKey { node: *node, sealed: sealed.into() })
        };
        let keys = voters.iter().map(seal).collect::<Result<_, Failure>>()?;
        Ok(Self { cluster, order, keys })
    }

    pub fn read(path: &Path) -> Result<Self, Failure> {
        let contents = LetterKind::RestoreOrder.read(path)?;
        minicbor::decode(&contents).map_err(|error| {
            Failure::from_operation_and_cause(msg!("file-unusable", path = path.display()), with_causes!(error))
                .or_hint(msg!("hint-install-plan-version"))
        })
    }

    /// Writes it, with lines for people above it.
    pub fn write(&self, path: &Path) -> Result<(), Failure> {
        let plan = &self.order.plan;
        let told = [format!("{} {}", plan.node, plan.reason)];
        LetterKind::RestoreOrder.write(path, &told, &encode(self))
    }

    /// The key for this machine, where it is to vote.
    pub fn unseal_key_for(&self, node: NodeId, receiver: &ReceiverKey) -> Result<Option<KeyEncryptionKey>, Failure> {
        let Some(key) = self.keys.iter().find(|key| key.node == node) else { return Ok(None) };
        let text = receiver.decrypt_message(&key.sealed, &encode(&self.order.plan)).map_err(|error| {
            Failure::from_operation_and_cause(msg!("restore-order-key-unreadable"), with_causes!(error))
        })?;
        let bytes =
            Zeroizing::new(<[u8; 32]>::try_from(text.as_slice()).map_err(|error| Failure::failed(argument!(error)))?);
        Ok(Some(KeyEncryptionKey::from_bytes(*bytes)))
    }

    /// Who signed, where that is enough; or what is missing.
    pub fn verify_signers(&self) -> Result<Vec<PrincipalId>, Message> {
        self.order.verify_signers(self.cluster, &self.parse_signer_records().map_err(Message::english_prose)?)
    }

    /// Takes a signature, in place of an earlier one by the same person; refuses that of somebody who may not decide it.
    pub fn verify_and_add_signature(&mut self, signature: Signature) -> Result<(), Message> {
        self.order.check_signature(
            self.cluster,
            &self.parse_signer_records().map_err(Message::english_prose)?,
            &signature,
        )?;
        self.order.signatures.retain(|signed| signed.public_key != signature.public_key);
        self.order.signatures.push(signature);
        Ok(())
    }

    fn parse_signer_records(&self) -> Result<Vec<Record>, String> {
        let records = self.order.people.iter().map(|shown| Record::from_bytes(&shown.record));
        records.collect::<Result<_, _>>().map_err(|error| error.to_string())
    }
}
