//! The calls that a voter answers for other voters in a key rotation (`docs/dev/design/identity.md`). Each is decided
//! on the voter's own linearizable read.

use strongroom_codec::wrap;
use strongroom_custody::organisation::rotation::SignedRotationStep;
use strongroom_engine::Catalog;
use strongroom_machine::{error::internal_refusal, key_ring::missing_key_refusal, rotation};
use strongroom_proto::peer::{FetchKeyRequest, FetchKeyResponse};
use strongroom_types::{Message, NodeId, Reason, Refusal, Rule, msg, rows::encode};

use crate::node::Node;

impl Node {
    /// Sends a key to a voter, wrapped under an earlier key. So neither a voter's peer key nor an old key alone is
    /// enough to get it.
    pub(crate) async fn wrapped_key_for_voter(
        &self,
        to: NodeId,
        asked: &FetchKeyRequest,
    ) -> Result<FetchKeyResponse, Refusal> {
        let ring = &self.catalog.secrets()?.ring;
        let rows = self.catalog.read().await?;
        let refused = || {
            let message = msg!("rotated-key-transfer-refused");
            Refusal::new(Reason::RoleNotAllowed, Rule::C3, message, Message::none())
        };
        let due = rotation::keys_node_should_hold(&*rows, to).map_err(internal_refusal)?;
        let keys = due.iter().find(|keys| asked.key_id == keys.kek[..]).ok_or_else(refused)?;
        let kek = ring.find(keys).ok_or_else(|| missing_key_refusal(keys))?;
        let is_held = |id: wrap::KekId| asked.held_key_ids.iter().any(|held| held[..] == id.as_bytes()[..]);
        let earlier = ring
            .current_and_earlier_keys(&*rows)?
            .into_iter()
            .find(|earlier| is_held(earlier.id()))
            .ok_or_else(refused)?;
        tracing::info!(peer_id = %to, name = %kek.id(), "a voter was given a key-encryption key");
        Ok(FetchKeyResponse { wrapped_key: encode(&wrap::wrap_kek(&earlier, &kek)).into() })
    }

    /// Signs a rotation step if this node's own check agrees with it.
    pub(crate) async fn sign_rotation_step(&self, step: &SignedRotationStep) -> Result<Vec<u8>, Refusal> {
        let secrets = self.catalog.secrets()?;
        let rows = self.catalog.read().await?;
        Ok(secrets
            .cosigner
            .sign_statement(&rotation::statement_if_step_matches_own(&*rows, &secrets.ring, step)?)
            .to_vec())
    }
}
