//! Signs states with the voters' cosigner keys, and verifies such signatures. The voters are named by a chain of
//! policies, from the genesis file to the current one.

use std::sync::Arc;

use minicbor::bytes::ByteVec;
use strongroom_engine::succession::{self, VoterSuccession};
use strongroom_ledger::{Policy, VerifierKey, policy::PolicyError, tree};
use strongroom_machine::{Genesis, policies};
use strongroom_types::{
    ItemDigest, NodeId, TreeHash, msg,
    rows::{Rows, encode},
};

use crate::{SignedStateSummary, StateSigners, catalog::VoterSecrets};

/// Domain separator: begins the signed text, so that the signature is valid for nothing else.
const DOMAIN: &str = "strongroom state v1";

/// One node's implementation of [`StateSigners`].
pub struct ClusterSigners {
    genesis: [u8; 32],
    /// The policy of the genesis file.
    first: Policy,
    secrets: Option<Arc<VoterSecrets>>,
}

/// Proof that a majority of voters signed a state, for a node that trusts only the voters of the genesis file.
#[derive(Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
struct ProofRow {
    /// Each replacement of a voter, oldest first.
    #[n(0)]
    changes: Vec<VoterSuccession>,
    /// Signatures of the voters after those changes.
    #[n(1)]
    signatures: Vec<ByteVec>,
}

impl ClusterSigners {
    /// For a node of the cluster defined by `genesis`. Pass `secrets` if the node holds a voter's keys.
    pub fn new(genesis: &Genesis, secrets: Option<Arc<VoterSecrets>>) -> Result<Self, PolicyError> {
        let first = Policy::parse_canonical(&genesis.create.cluster.policy)?;
        Ok(Self { genesis: genesis.digest(), first, secrets })
    }

    /// The text that a voter signs.
    fn statement_to_sign(&self, state: &SignedStateSummary) -> String {
        let cluster = ItemDigest::new(self.genesis);
        let digest = ItemDigest::new(state.digest);
        format!("{DOMAIN}\ngenesis {cluster}\nentry {}\nstate {digest}\n", state.index)
    }

    /// One valid signature for each voter of `policy` who signed; `None` if they are not a majority.
    fn majority_signatures(
        &self,
        policy: &Policy,
        state: &SignedStateSummary,
        signatures: &[ByteVec],
    ) -> Option<Vec<ByteVec>> {
        let statement = self.statement_to_sign(state);
        let by = |voter: &VerifierKey| {
            signatures.iter().find(|signature| voter.verifies_statement(statement.as_bytes(), signature)).cloned()
        };
        let signed: Vec<_> = policy.voters().iter().filter_map(by).collect();
        (signed.len() >= policy.majority()).then_some(signed)
    }

    fn current_policy(&self, rows: &dyn Rows) -> Result<Policy, String> {
        match policies::current_policy_text(rows).map_err(|error| error.to_string())? {
            Some(text) => Policy::parse_canonical(&text).map_err(|error| error.to_string()),
            None => Ok(self.first.clone()),
        }
    }
}

impl StateSigners for ClusterSigners {
    fn voters(&self, rows: &dyn Rows) -> Result<(Vec<NodeId>, usize), String> {
        policies::cosigners_and_quorum(rows).map_err(|error| error.to_string())
    }

    fn sign(&self, state: &SignedStateSummary) -> Option<Vec<u8>> {
        let secrets = self.secrets.as_ref()?;
        Some(secrets.cosigner.sign_statement(self.statement_to_sign(state).as_bytes()).to_vec())
    }

    fn proof(
        &self,
        rows: &dyn Rows,
        state: &SignedStateSummary,
        signatures: &[Vec<u8>],
    ) -> Result<Option<Vec<u8>>, String> {
        // Include only valid signatures: a voter may have sent a bad one, and the verifier refuses more signatures than
        // there are voters.
        let signatures: Vec<ByteVec> = signatures.iter().cloned().map(Into::into).collect();
        let Some(signatures) = self.majority_signatures(&self.current_policy(rows)?, state, &signatures) else {
            return Ok(None);
        };
        let changes = succession::policy_changes(rows).map_err(|refusal| refusal.to_string())?;
        Ok(Some(encode(&ProofRow { changes, signatures })))
    }

    fn check(&self, rows: &dyn Rows, state: &SignedStateSummary, proof: &[u8]) -> Result<(), String> {
        let ProofRow { changes, signatures } =
            minicbor::decode(proof).map_err(|error| format!("their signatures do not decode: {error}"))?;
        if changes.len() < policies::effective_change_count(rows).map_err(|error| error.to_string())? {
            return Err("its signatures are of voters that were replaced since".to_owned());
        }
        let policy = succession::verify_to_latest_policy(self.first.clone(), changes)
            .map_err(|error| format!("it does not show who votes: {error}"))?;
        if signatures.len() > policy.voters().len() || self.majority_signatures(&policy, state, &signatures).is_none() {
            return Err(msg!(
                "voter-signatures-below-majority",
                majority = policy.majority(),
                voters = policy.voters().len()
            )
            .render_english());
        }
        Ok(())
    }

    fn continues(&self, rows: &dyn Rows, cosigned: Option<(u64, [u8; 32])>, next: &dyn Rows) -> Result<(), String> {
        let own = tree::head(rows).map_err(|error| error.to_string())?;
        let cosigned = cosigned.map(|(size, root)| (size, TreeHash::new(root)));
        let there = tree::size(next).map_err(|error| error.to_string())?;
        for (size, root) in cosigned.into_iter().chain([(own.size, own.root)]) {
            if there < size {
                return Err(format!("it has {there} records, and this node knows {size}"));
            }
            if tree::root_at_size(next, size).map_err(|error| error.to_string())? != root {
                return Err(format!("its first {size} records are others"));
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use strongroom_ledger::{CosignerKey, KeyName, LogKey, policy::WitnessQuorum};
    use strongroom_types::{UnixMillis, rows::MemoryRows};

    use super::*;

    const STATE: SignedStateSummary = SignedStateSummary { index: 7, digest: [0xab; 32] };

    fn key_name(text: &str) -> KeyName {
        text.parse().unwrap()
    }

    fn voter_keys() -> [CosignerKey; 3] {
        [1, 2, 3].map(|voter| CosignerKey::from_seed(key_name(&format!("voter-{voter}")), [voter; 32].into()).unwrap())
    }

    fn cluster_signers(genesis: [u8; 32]) -> ClusterSigners {
        let log = LogKey::from_seed(key_name("log"), [9; 32].into()).unwrap();
        let keys = voter_keys().iter().map(|key| key.verifier().clone()).collect();
        let first = Policy::new(log.verifier().clone(), keys, Vec::new(), WitnessQuorum::Optional).unwrap();
        ClusterSigners { genesis, first, secrets: None }
    }

    #[test]
    fn what_is_signed_names_cluster_entry_and_state() {
        let [cluster, state] = ["cd", "ab"].map(|byte| byte.repeat(32));
        let expected = format!("strongroom state v1\ngenesis {cluster}\nentry 7\nstate {state}\n");
        assert_eq!(cluster_signers([0xcd; 32]).statement_to_sign(&STATE), expected);
    }

    #[test]
    fn only_a_majority_of_the_voters_shows_a_state() {
        let signers = cluster_signers([1; 32]);
        let rows = MemoryRows::default();
        let [first, second, _] = voter_keys();
        let by = |key: &CosignerKey, signers: &ClusterSigners, state: &SignedStateSummary| {
            key.sign_statement(signers.statement_to_sign(state).as_bytes()).to_vec()
        };
        let one = by(&first, &signers, &STATE);
        let two = by(&second, &signers, &STATE);
        let proof = signers.proof(&rows, &STATE, &[one.clone(), two.clone()]).unwrap().unwrap();
        assert_eq!((&proof[..4], proof.len()), (&[0x82, 0x80, 0x82, 0x58][..], 3 + 2 * 66));
        assert_eq!(signers.check(&rows, &STATE, &proof), Ok(()));
        let with_nonsense = [vec![1], vec![2; 64], one.clone(), two.clone()];
        assert_eq!(signers.proof(&rows, &STATE, &with_nonsense), Ok(Some(proof.clone())), "nonsense is left out");
        for other in [SignedStateSummary { index: 8, ..STATE }, SignedStateSummary { digest: [0; 32], ..STATE }] {
            assert!(signers.check(&rows, &other, &proof).is_err(), "{other:?}");
        }
        let stranger = CosignerKey::from_seed(key_name("voter-2"), [7; 32].into()).unwrap();
        for (what, second) in [
            ("the same twice", one.clone()),
            ("of another state", by(&second, &signers, &SignedStateSummary { index: 8, ..STATE })),
            ("of another cluster", by(&second, &self::cluster_signers([2; 32]), &STATE)),
            ("by another key of that name", by(&stranger, &signers, &STATE)),
        ] {
            let given = [one.clone(), second];
            assert_eq!(signers.proof(&rows, &STATE, &given), Ok(None), "{what}");
            let forged = ProofRow { changes: Vec::new(), signatures: given.map(Into::into).to_vec() };
            assert!(signers.check(&rows, &STATE, &encode(&forged)).is_err(), "{what}");
        }
        assert!(signers.check(&rows, &STATE, b"nonsense").is_err());
    }

    #[test]
    fn golden_bytes_of_a_proof() {
        let text = |text: &str| text.to_owned();
        let change =
            VoterSuccession { record: vec![1], salt: [2; 32], leaf: vec![3], proof: text("p"), next: text("n") };
        let form = encode(&ProofRow { changes: vec![change], signatures: vec![vec![4].into()] });
        let hex = form.iter().map(|byte| format!("{byte:02x}")).collect::<String>();
        assert_eq!(hex, format!("82818541015820{}41036170616e814104", "02".repeat(32)));
    }

    #[test]
    fn a_ledger_continues_only_what_it_begins_with() {
        let ledger = |records: &[u8]| {
            let mut rows = MemoryRows::default();
            for record in records {
                tree::append_record(&mut rows, UnixMillis(0), &[0; 32], vec![*record]).unwrap();
            }
            rows
        };
        let own = ledger(&[1, 2, 3]);
        let head = tree::head(&own).unwrap();
        let cosigned = Some((head.size, *head.root.as_bytes()));
        let signers = cluster_signers([1; 32]);
        for (next, own, cosigned, expected) in [
            (&[1, 2, 3, 4][..], &own, cosigned, Ok(())),
            (&[1, 2, 3], &own, None, Ok(())),
            (&[1], &ledger(&[]), None, Ok(())),
            (&[1, 2], &own, None, Err("it has 2 records, and this node knows 3")),
            (&[1, 2, 4, 4], &own, None, Err("its first 3 records are others")),
            // The node's rows are behind the checkpoint that it cosigned.
            (&[1, 2, 4, 4], &ledger(&[1]), cosigned, Err("its first 3 records are others")),
        ] {
            let found = signers.continues(own, cosigned, &ledger(next));
            assert_eq!(found, expected.map_err(str::to_owned), "{next:?}");
        }
    }
}
