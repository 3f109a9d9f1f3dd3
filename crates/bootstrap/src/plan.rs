//! The durability policy that the nodes of a new cluster can keep, and which of them vote.

use std::collections::BTreeMap;

use strongroom_client::Failure;
use strongroom_machine::NodeRequest;
use strongroom_topology::{DurabilityPolicy, NodeKind, kinds::CATALOGUE_NODES_MIN};
use strongroom_types::{DistrictName, ErasureScheme, msg};

/// The [`strongest_policy`] of a new cluster, or the refusal of too few nodes.
pub fn strongest_policy_or_refuse(
    districts: &[DistrictName],
    scheme: ErasureScheme,
) -> Result<DurabilityPolicy, Failure> {
    let count = districts.len();
    let min = scheme.parity_shards() + 1;
    strongest_policy(districts, scheme).ok_or_else(|| {
        Failure::usage(msg!("scheme-too-few-nodes", count, scheme)).or_hint(msg!(
            "hint-scheme-minimum-nodes",
            scheme,
            min
        ))
    })
}

/// The strongest promise that nodes in these districts can keep, with the scheme or a narrower one of the same parity.
pub fn strongest_policy(districts: &[DistrictName], scheme: ErasureScheme) -> Option<DurabilityPolicy> {
    let needed = scheme.parity_shards() + 1;
    let counts = group_by_district(districts);
    let spread: usize = counts.values().map(|nodes| nodes.len().min(needed - 1)).sum();
    if counts.len() > 1 && spread >= needed {
        Some(DurabilityPolicy::SurviveDistrict)
    } else if districts.len() >= needed {
        Some(DurabilityPolicy::SurviveNode)
    } else {
        None
    }
}

/// The scheme that these nodes write until there are enough for `scheme`. They can keep the `promise`.
#[must_use]
pub fn first_scheme(districts: &[DistrictName], scheme: ErasureScheme, promise: DurabilityPolicy) -> ErasureScheme {
    let counts = group_by_district(districts).into_values().map(|nodes| nodes.len());
    promise.widest_scheme(scheme, counts).unwrap_or(scheme)
}

/// Positions of the first voters, chosen among the catalogue nodes: `count` of them, or the usual number. `districts` and
/// `kinds` are those of the same nodes.
pub fn choose_first_voters(
    districts: &[DistrictName],
    kinds: &[NodeKind],
    count: Option<usize>,
) -> Result<Vec<usize>, Failure> {
    let able: Vec<_> = (0..kinds.len()).filter(|position| kinds[*position].serves_catalogue()).collect();
    if able.len() < kinds.len() && able.len() < CATALOGUE_NODES_MIN {
        let message = msg!("catalogue-nodes-too-few", count = able.len(), min = CATALOGUE_NODES_MIN);
        return Err(Failure::usage(message).or_hint(msg!("hint-fewer-storage-nodes")));
    }
    let count = count.unwrap_or_else(|| default_voter_count(able.len()));
    if ![1, 3, 5].contains(&count) || count > able.len() {
        return Err(Failure::usage(msg!("cluster-voter-count-invalid", voters = count, nodes = able.len())));
    }
    let theirs: Vec<_> = able.iter().map(|position| districts[*position].clone()).collect();
    Ok(pick_voters_across_districts(&theirs, count).into_iter().map(|voter| able[voter]).collect())
}

/// The addresses that clients are given: a storage node serves none.
pub fn client_endpoints(requests: &[NodeRequest]) -> Vec<String> {
    requests.iter().filter(|request| !request.storage).map(|request| request.client_address.clone()).collect()
}

/// The districts that have only storage nodes.
pub fn storage_only_districts<'a>(districts: &'a [DistrictName], kinds: &[NodeKind]) -> Vec<&'a DistrictName> {
    let mut found = group_by_district(districts);
    found.retain(|_, nodes| nodes.iter().all(|position| !kinds[*position].serves_catalogue()));
    found.into_keys().collect()
}

/// How many vote where nobody says it: one in a small cluster, three in any other.
pub const fn default_voter_count(nodes: usize) -> usize {
    if nodes < 3 { 1 } else { 3 }
}

/// Positions of the nodes that vote: one of each district after the other.
pub fn pick_voters_across_districts(districts: &[DistrictName], count: usize) -> Vec<usize> {
    let mut nodes_of: Vec<_> = group_by_district(districts).into_values().collect();
    // Districts in the order in which the nodes name them.
    nodes_of.sort_unstable();
    let rounds = (0..districts.len()).flat_map(|round| nodes_of.iter().filter_map(move |nodes| nodes.get(round)));
    let mut voters: Vec<_> = rounds.take(count).copied().collect();
    voters.sort_unstable();
    voters
}

/// The district whose loss would stop all writes, because half of the voters or more stand in it.
pub fn decisive_district<'a>(districts: &'a [DistrictName], voters: &[usize]) -> Option<&'a DistrictName> {
    let of_voters: Vec<_> = voters.iter().map(|voter| &districts[*voter]).collect();
    let count = |district| of_voters.iter().filter(|other| **other == district).count();
    of_voters.iter().copied().find(|district| 2 * count(*district) >= of_voters.len() && of_voters.len() > 1)
}

fn group_by_district(districts: &[DistrictName]) -> BTreeMap<&DistrictName, Vec<usize>> {
    let mut found = BTreeMap::<_, Vec<usize>>::new();
    for (position, district) in districts.iter().enumerate() {
        found.entry(district).or_default().push(position);
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse_districts(text: &str) -> Vec<DistrictName> {
        text.split(' ').map(|name| name.parse().expect("a name")).collect()
    }

    #[test]
    fn the_promise_is_the_strongest_that_the_nodes_can_keep() {
        for (nodes, scheme, expected) in [
            ("a b c a b c", "4+2", Some(DurabilityPolicy::SurviveDistrict)),
            ("a a a a a a", "4+2", Some(DurabilityPolicy::SurviveNode)),
            ("a b a b", "2+2", Some(DurabilityPolicy::SurviveDistrict)),
            ("a b c", "4+2", Some(DurabilityPolicy::SurviveDistrict)),
            ("a b a", "4+2", Some(DurabilityPolicy::SurviveDistrict)),
            ("a b", "1+1", Some(DurabilityPolicy::SurviveDistrict)),
            ("a a", "1+1", Some(DurabilityPolicy::SurviveNode)),
            ("a b", "4+2", None),
            ("a", "1+1", None),
        ] {
            let scheme = scheme.parse().expect("a scheme");
            assert_eq!(strongest_policy(&parse_districts(nodes), scheme), expected, "{nodes}, {scheme}");
        }
    }

    #[test]
    fn only_catalogue_nodes_vote_and_there_are_three_at_least() {
        use NodeKind::{Catalogue, Storage};
        let nodes = parse_districts("a a b b c d");
        let mut kinds = [Storage, Catalogue, Catalogue, Storage, Storage, Catalogue];
        assert_eq!(choose_first_voters(&nodes, &kinds, None).expect("three"), [1, 2, 5]);
        assert_eq!(storage_only_districts(&nodes, &kinds), [&nodes[4]]);
        assert!(choose_first_voters(&nodes, &kinds, Some(5)).is_err());
        kinds[5] = Storage;
        assert!(choose_first_voters(&nodes, &kinds, Some(1)).is_err());
    }

    #[test]
    fn voters_stand_in_as_many_districts_as_there_are() {
        for (nodes, count, expected, decisive) in [
            ("a b c a b c", 3, vec![0, 1, 2], None),
            ("a a a b b c", 3, vec![0, 3, 5], None),
            ("a a a a b", 3, vec![0, 1, 4], Some("a")),
            ("b b a a c c", 5, vec![0, 1, 2, 3, 4], None),
            ("a b", 1, vec![0], None),
        ] {
            let nodes = parse_districts(nodes);
            let voters = pick_voters_across_districts(&nodes, count);
            assert_eq!(voters, expected, "{nodes:?}");
            assert_eq!(decisive_district(&nodes, &voters).map(ToString::to_string).as_deref(), decisive, "{nodes:?}");
        }
    }
}
