//! Checks from records alone what passkeys signed: the signature, whose key it was at that place in the ledger, and that
//! the text which was signed is about what the record says.

use std::collections::{BTreeMap, BTreeSet};

use strongroom_profile::act::Act;
use strongroom_types::{ClusterId, Message, PrincipalId, msg};

use crate::{
    base::{
        context::{PasskeyAssertion, Signature},
        record::{Fact, Record},
    },
    registers::{assertion, console::TRIAL_RP_ID, signature},
};

/// Lines of an assent, and the facts of its record that say the same.
const SAID_TWICE: [(&str, Fact); 7] = [
    ("request", Fact::Request),
    ("batch", Fact::Batch),
    ("removal", Fact::Removal),
    ("hold", Fact::Hold),
    ("case", Fact::Case),
    ("principal", Fact::Principal),
    ("public-key", Fact::Key),
];

/// Passkeys as the records so far describe them.
#[derive(Clone, Debug, Default)]
pub struct Passkeys {
    cluster: Option<ClusterId>,
    rp_id: Option<String>,
    /// The owner of each key that counts.
    owners: BTreeMap<Vec<u8>, String>,
    /// Those that were signed: none counts twice.
    challenges: BTreeSet<String>,
}

impl Passkeys {
    /// How many signatures were verified.
    #[must_use]
    pub fn verified_count(&self) -> usize {
        self.challenges.len()
    }

    /// Follows the record of something that was done.
    pub(super) fn apply_record(&mut self, record: &Record) -> Result<(), Message> {
        if record.facts.contains_key(&Fact::AssentClient) {
            self.verify_record_signature(record)?;
        }
        let key = || record.fact_as_bytes(Fact::Key).unwrap_or_default();
        match record.act {
            Act::ClusterCreate => self.cluster = record.fact_as_bytes(Fact::Cluster).and_then(|id| id.try_into().ok()),
            Act::ConsoleSet if record.fact_as_text(Fact::State) == Some("approved") => {
                self.rp_id = record.fact_as_text(Fact::RpId).map(str::to_owned);
            }
            // Records without a state are from when a registration took no second person.
            Act::PasskeyRegister if record.facts.contains_key(&Fact::State) => {}
            Act::PasskeyRegister | Act::PasskeyConfirm => {
                self.owners.insert(key().to_vec(), record.fact_as_text(Fact::Principal).unwrap_or_default().to_owned());
            }
            Act::PasskeyRevoke => drop(self.owners.remove(key())),
            _ => {}
        }
        Ok(())
    }

    fn verify_record_signature(&mut self, record: &Record) -> Result<(), Message> {
        let bytes = |fact| record.fact_as_bytes(fact).unwrap_or_default().to_vec().into();
        let asserted =
            PasskeyAssertion { authenticator: bytes(Fact::AssentAuthenticator), client: bytes(Fact::AssentClient) };
        let signature = Signature {
            public_key: bytes(Fact::AssentBy),
            value: bytes(Fact::AssentSignature),
            at: record.fact_as_time(Fact::AssentTime).unwrap_or_default(),
            passkey: Some(Box::new(asserted)),
        };
        let rp_id = self.rp_id.as_deref().unwrap_or(TRIAL_RP_ID);
        let verified = assertion::verify(rp_id, &signature).map_err(|refusal| refusal.message)?;
        if !self.is_key_owned_by_signer(record, signature::signer_key_hash(&signature).as_bytes()) {
            return Err(msg!("passkey-not-valid-for-signer"));
        }
        let fits = match record.fact_as_bytes(Fact::AssentText) {
            Some(text) => verified.is_signature_of(text) && self.signed_text_matches_record(record, text),
            None => signature::LONG_DECISIONS.contains(&record.act),
        };
        if !fits || !self.challenges.insert(verified.challenge.to_owned()) {
            return Err(msg!("passkey-signed-other-decision"));
        }
        Ok(())
    }

    fn is_key_owned_by_signer(&self, record: &Record, key: &[u8]) -> bool {
        let signer = match record.act {
            Act::PasskeyOffer => return record.fact_as_bytes(Fact::Key) == Some(key),
            Act::LoginOpen => record.fact_as_text(Fact::Principal),
            _ => record.stamp.principal.as_ref().map(PrincipalId::as_str),
        };
        self.owners.get(key).is_some_and(|owner| Some(owner.as_str()) == signer)
    }

    fn signed_text_matches_record(&self, record: &Record, text: &[u8]) -> bool {
        let text = String::from_utf8_lossy(text);
        let line = |name: &str| text.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
        let agrees = |(name, fact): &(&str, Fact)| {
            line(name).zip(record.facts.get(fact)).is_none_or(|(signed, recorded)| signed == recorded.to_string())
        };
        line("cluster").and_then(|id| id.parse().ok()) == self.cluster
            && line("key") == record.fact_as_text(Fact::AssentKey)
            && line("time").and_then(|ms| ms.parse().ok()) == record.fact_as_time(Fact::AssentTime).map(|at| at.0)
            && line("act") == Some(record.act.name())
            && SAID_TWICE.iter().all(agrees)
    }
}
