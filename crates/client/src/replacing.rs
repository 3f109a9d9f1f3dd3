//! Keeps a secret from being ended by accident while earlier rules are in force.
//!
//! This program says that classes and restrictions add up. Under earlier rules a new one replaces the item's last, and those
//! rules cannot change, so the client refuses.

use bytes::Bytes;
use strongroom_proto::catalog::{ClassifyItemRequest, Item, RestrictItemRequest, ShowItemRequest};
use strongroom_types::{Cite, Message, Reason, Refusal, msg};

use crate::{call::Client, error::ClientError};

const RESTRICTIONS_ADD_UP_SINCE: u32 = 6;
const CLASSES_ADD_UP_SINCE: u32 = 7;
const STATE_SECRET: &str = "state-secret";
const SUSPECTED_SECRET: &str = "suspected-secret";

impl Client {
    /// Refuses a lesser class that would take the place of `state-secret`.
    pub async fn refuse_secret_class_downgrade(&self, request: &ClassifyItemRequest) -> Result<(), ClientError> {
        let is_lesser = !["", "open", STATE_SECRET].contains(&request.class.as_str());
        if !is_lesser || self.fetch_rules_version().await? >= Some(CLASSES_ADD_UP_SINCE) {
            return Ok(());
        }
        match self.fetch_item_unless_refused(&request.item_id).await? {
            Some(item) if item.class == STATE_SECRET => {
                Err(would_end_secret_error(STATE_SECRET, msg!("hint-end-class-first")))
            }
            Some(_) | None => Ok(()),
        }
    }

    /// Refuses a lesser restriction that would take the place of a suspected secret.
    pub async fn refuse_restriction_downgrade(&self, request: &RestrictItemRequest) -> Result<(), ClientError> {
        let rules = self.fetch_rules_version().await?;
        if request.kind == SUSPECTED_SECRET || rules >= Some(RESTRICTIONS_ADD_UP_SINCE) {
            return Ok(());
        }
        let Some(item) = self.fetch_item_unless_refused(&request.item_id).await? else { return Ok(()) };
        // A node of 0.3.0 does not name its rules. It lists restrictions, and warns by itself.
        let would_replace = rules.is_some() || item.restrictions.is_empty();
        if would_replace && item.restriction == SUSPECTED_SECRET {
            return Err(would_end_secret_error(SUSPECTED_SECRET, msg!("hint-restrict-after-upgrade")));
        }
        Ok(())
    }

    /// A refusal is left to the command itself, so that the ledger records what was attempted.
    async fn fetch_item_unless_refused(&self, item_id: &Bytes) -> Result<Option<Item>, ClientError> {
        match self.ask(ShowItemRequest { item_id: item_id.clone() }).await {
            Ok(shown) => Ok(shown.item),
            Err(error) if error.is_outage() => Err(error),
            Err(_) => Ok(None),
        }
    }
}

fn would_end_secret_error(secret: &'static str, remedy: Message) -> ClientError {
    let message = msg!("earlier-rules-would-end-secret", secret = Message::term(secret));
    Refusal::new(Reason::WrongState, Cite::NONE, message, remedy).into()
}
