//! Fingerprints that two people compare by phone: digits sound alike to everybody, and in every language.

use sha2::{Digest, Sha256};

/// Domain of what a machine shows of itself before it is a node.
pub const NODE_REQUEST: &str = "strongroom node request v1";

/// Domain of what whoever joins a cluster believes.
pub const CLUSTER: &str = "strongroom cluster v2";

/// Domain of the keys that voters are to share next.
pub const NEW_KEYS: &str = "strongroom new keys v1";

/// Groups of five digits. Together about 100 bits: nobody finds something else with the same ones.
const GROUPS: usize = 6;
/// Bytes that a group is made of: many more than it shows, so that all groups are alike.
const GROUP_BYTES: usize = 5;

/// The fingerprint of `bytes`, such as `04219 88120 …`. The domain says what they are, so that one thing's fingerprint is
/// never another's.
#[must_use]
pub fn fingerprint(domain: &str, bytes: &[u8]) -> String {
    let digest = Sha256::new().chain_update(domain).chain_update([0_u8]).chain_update(bytes).finalize();
    let number = |group: &[u8]| group.iter().fold(0_u64, |number, byte| number << 8 | u64::from(*byte));
    let (groups, _) = digest.as_chunks::<GROUP_BYTES>();
    let groups = groups.iter().take(GROUPS).map(|group| format!("{:05}", number(group) % 100_000));
    groups.collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fingerprint_is_six_groups_of_digits_and_changes_with_domain_and_bytes() {
        let said = fingerprint("a", b"b");
        assert_eq!(said, "83931 54465 32017 64527 73361 39402", "people have it on paper");
        assert!(said != fingerprint("a", b"c") && said != fingerprint("ab", b"") && said != fingerprint("b", b"b"));
    }
}
