//! Signs and verifies voters' clock readings, and selects those that a tick counts (rule C2).
//!
//! Every replica verifies the signatures itself, against the keys in its own rows: a leader can withhold readings, but
//! cannot forge them. A reading that does not verify, or is not a voter's, is ignored.

use aws_lc_rs::signature::{ED25519, Ed25519KeyPair, UnparsedPublicKey};
use minicbor::bytes::ByteVec;
use strongroom_custody::{base::clock::ClockReading, tick::Tick};
use strongroom_ledger::VerifierKey;
use strongroom_topology::read;
use strongroom_types::{
    NodeId,
    rows::{RowError, Rows, encode},
};

/// Prefix of the signed bytes, for domain separation.
const DOMAIN: &[u8] = b"strongroom clock reading v1\n";

/// A reading with its signature, as it goes over the wire and into the log.
#[derive(minicbor::Encode, minicbor::Decode)]
struct SignedReading {
    /// [`ClockReading`] in stored form.
    #[n(0)]
    reading: ByteVec,
    /// Ed25519 over [`DOMAIN`] and those bytes.
    #[n(1)]
    signature: ByteVec,
}

/// Why a reading is rejected.
#[derive(Debug, thiserror::Error)]
pub enum ReadingError {
    #[error("it does not decode: {0}")]
    NotAReading(String),
    #[error("it speaks for {found}, not for {expected}")]
    OtherNode {
        /// The node that was asked.
        expected: NodeId,
        /// The node that the reading names.
        found: NodeId,
    },
    #[error("its signature is not valid")]
    Signature,
}

#[must_use]
pub fn sign(pair: &Ed25519KeyPair, reading: &ClockReading) -> Vec<u8> {
    let reading = encode(reading);
    let signature = pair.sign(&bytes_to_sign(&reading));
    encode(&SignedReading { reading: reading.into(), signature: signature.as_ref().to_vec().into() })
}

/// Decodes a reading, and checks that it is from `node` and signed by `vkey`.
pub fn verify(node: NodeId, vkey: &VerifierKey, bytes: &[u8]) -> Result<ClockReading, ReadingError> {
    let (signed, reading) = decode_unverified(bytes)?;
    if reading.node != node {
        return Err(ReadingError::OtherNode { expected: node, found: reading.node });
    }
    UnparsedPublicKey::new(&ED25519, vkey.public_key_bytes())
        .verify(&bytes_to_sign(&signed.reading), &signed.signature)
        .map_err(|_| ReadingError::Signature)?;
    Ok(reading)
}

/// Builds a tick from the valid readings of registered voters, and the number of voters.
pub(crate) fn build_tick(rows: &dyn Rows, signed: &[ByteVec]) -> Result<Tick, RowError> {
    let voters: Vec<_> = read::nodes(rows)?.into_iter().filter(|node| node.voter).collect();
    // Verify no more readings than there are voters, however many the leader sends.
    let readings = signed.iter().take(voters.len()).filter_map(|bytes| {
        let (_, reading) = decode_unverified(bytes).ok()?;
        let voter = voters.iter().find(|voter| voter.id == reading.node)?;
        verify(voter.id, &voter.clock_vkey.parse().ok()?, bytes).ok()
    });
    Ok(Tick { readings: readings.collect(), voters: u32::try_from(voters.len()).unwrap_or(u32::MAX) })
}

fn decode_unverified(bytes: &[u8]) -> Result<(SignedReading, ClockReading), ReadingError> {
    let told = |error: minicbor::decode::Error| ReadingError::NotAReading(error.to_string());
    let signed: SignedReading = minicbor::decode(bytes).map_err(told)?;
    let reading = minicbor::decode(&signed.reading).map_err(told)?;
    Ok((signed, reading))
}

fn bytes_to_sign(reading: &[u8]) -> Vec<u8> {
    [DOMAIN, reading].concat()
}
