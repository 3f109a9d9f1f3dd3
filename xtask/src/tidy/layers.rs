//! The floors of ARCHITECTURE.md against `cargo metadata`: arrows between crates only go down, never sideways.

use std::collections::BTreeSet;

use anyhow::{Context, Result};
use serde_json::Value;

use super::Finding;

/// Where a crate stands.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Layer {
    /// May use what stands lower.
    At(u8),
    /// For tests and chores: may use everything, and is used by tests only.
    Side,
}

/// The table of ARCHITECTURE.md.
const LAYERS: &[(&str, Layer)] = &[
    ("strongroom-declarations", Layer::At(0)),
    ("strongroom-derive", Layer::At(0)),
    ("strongroom-types", Layer::At(1)),
    ("strongroom-profile", Layer::At(2)),
    ("strongroom-files", Layer::At(2)),
    ("strongroom-host", Layer::At(2)),
    ("strongroom-media", Layer::At(3)),
    ("strongroom-proto", Layer::At(3)),
    ("strongroom-codec", Layer::At(3)),
    ("strongroom-ledger", Layer::At(3)),
    ("strongroom-record", Layer::At(3)),
    ("strongroom-topology", Layer::At(3)),
    ("strongroom-card", Layer::At(4)),
    ("strongroom-custody", Layer::At(4)),
    ("strongroom-shardstore", Layer::At(4)),
    ("strongroom-package", Layer::At(4)),
    ("strongroom-i18n", Layer::At(4)),
    ("strongroom-machine", Layer::At(5)),
    ("strongroom-net", Layer::At(5)),
    ("strongroom-engine", Layer::At(6)),
    ("strongroom-client", Layer::At(6)),
    ("strongroom-metastore", Layer::At(7)),
    ("strongroom-film", Layer::At(7)),
    ("strongroom-import", Layer::At(7)),
    ("strongroom-verify", Layer::At(7)),
    ("strongroom-archive", Layer::At(8)),
    ("strongroom-forms", Layer::At(8)),
    ("strongroom-station", Layer::At(8)),
    ("strongroom-terminal", Layer::At(8)),
    ("strongroom-node", Layer::At(9)),
    ("strongroom-export", Layer::At(9)),
    ("strongroom-console", Layer::At(10)),
    ("strongroom-bootstrap", Layer::At(10)),
    ("strongroom-cli", Layer::At(10)),
    ("strongroom-devcluster", Layer::At(11)),
    ("strongroom-admin", Layer::At(12)),
    ("strongroom", Layer::At(13)),
    ("strongroom-testkit", Layer::Side),
    ("strongroom-benches", Layer::Side),
    ("xtask", Layer::Side),
];

/// Crates for the side of clients: they build without the rules and without a database.
const CLIENT_SIDE: [&str; 10] = [
    "strongroom-film",
    "strongroom-import",
    "strongroom-station",
    "strongroom-i18n",
    "strongroom-client",
    "strongroom-forms",
    "strongroom-verify",
    "strongroom-export",
    "strongroom-terminal",
    "strongroom-console",
];

/// What the first may not depend on, directly or through other crates, wherever the two stand.
fn forbidden_dependencies() -> impl Iterator<Item = (&'static str, &'static str)> {
    let clients = CLIENT_SIDE.into_iter().flat_map(|name| [(name, "strongroom-custody"), (name, "rocksdb")]);
    // A disk must judge a permit without the rules, so that no change to them alters what it accepts.
    let disk = ("strongroom-shardstore", "strongroom-custody");
    // The rules make records, and know nothing of the tree that holds them, of shards, or of the wire.
    let rules = ["strongroom-ledger", "strongroom-topology", "strongroom-codec", "strongroom-proto", "strongroom-card"];
    clients.chain([disk, ("strongroom-cli", "strongroom-node")]).chain(rules.map(|used| ("strongroom-custody", used)))
}

pub(super) fn check(metadata: &Value) -> Result<Vec<Finding>> {
    let mut findings = Vec::new();
    for package in metadata["packages"].as_array().context("cargo metadata lists packages")? {
        let name = package["name"].as_str().context("a package has a name")?;
        let Some(layer) = layer_of(name) else {
            findings.push(Finding::new(name, 0, "stands on no floor: add it to ARCHITECTURE.md and to this table"));
            continue;
        };
        for dependency in package["dependencies"].as_array().context("a package lists its dependencies")? {
            let used = dependency["name"].as_str().context("a dependency has a name")?;
            let for_tests = dependency["kind"].as_str() == Some("dev");
            // A path is ours even where the table does not know it; the package itself is then found above.
            if let Some(used_floor) = layer_of(used).filter(|_| !dependency["path"].is_null()) {
                findings.extend(check_dependency((name, layer), (used, used_floor), for_tests));
            }
        }
    }
    for (from, to) in forbidden_dependencies() {
        if let Some(way) = find_dependency_chain(metadata, from, to, &mut BTreeSet::new()) {
            findings.push(Finding::new(from, 0, format!("may not depend on {to}: {way}")));
        }
    }
    Ok(findings)
}

/// A chain of dependencies from one crate to another, without those of tests.
fn find_dependency_chain<'a>(
    metadata: &'a Value,
    from: &'a str,
    to: &str,
    seen: &mut BTreeSet<&'a str>,
) -> Option<String> {
    if from == to {
        return Some(to.to_owned());
    }
    let package = metadata["packages"].as_array()?.iter().find(|package| package["name"] == from)?;
    let rest = package["dependencies"].as_array()?.iter().filter(|used| used["kind"] != "dev").find_map(|used| {
        let name = used["name"].as_str().filter(|name| seen.insert(name))?;
        find_dependency_chain(metadata, name, to, seen)
    })?;
    Some(format!("{from} → {rest}"))
}

fn check_dependency(from: (&str, Layer), to: (&str, Layer), for_tests: bool) -> Option<Finding> {
    let allowed = match (from.1, to.1) {
        (Layer::Side, Layer::At(_) | Layer::Side) => true,
        (Layer::At(_), Layer::Side) => for_tests,
        (Layer::At(upper), Layer::At(lower)) => lower < upper,
    };
    (!allowed).then(|| Finding::new(from.0, 0, format!("may not use {}: arrows only go down", to.0)))
}

fn layer_of(name: &str) -> Option<Layer> {
    LAYERS.iter().find(|row| row.0 == name).map(|row| row.1)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn finding_count(package: &str, uses: &str, kind: Value) -> usize {
        let metadata = serde_json::json!({ "packages": [{
            "name": package,
            "dependencies": [{ "name": uses, "kind": kind, "path": "/somewhere" }],
        }]});
        check(&metadata).expect("reads").len()
    }

    #[test]
    fn arrows_up_and_sideways_are_found() {
        for (package, uses, kind, expected) in [
            ("strongroom-engine", "strongroom-custody", Value::Null, 0),
            ("strongroom-custody", "strongroom-engine", Value::Null, 1),
            ("strongroom-custody", "strongroom-package", Value::Null, 1),
            ("strongroom-custody", "strongroom-package", Value::from("dev"), 1),
            ("strongroom-custody", "strongroom-package", Value::from("build"), 1),
            ("strongroom-node", "strongroom-testkit", Value::from("dev"), 0),
            ("strongroom-node", "strongroom-testkit", Value::Null, 1),
            ("strongroom-testkit", "strongroom-cli", Value::Null, 0),
            ("strongroom-newcomer", "strongroom-types", Value::Null, 1),
            ("strongroom-engine", "tokio", Value::Null, 0),
        ] {
            assert_eq!(finding_count(package, uses, kind.clone()), expected, "{package} uses {uses} ({kind})");
        }
    }

    #[test]
    fn clients_reach_neither_the_rules_nor_rocksdb_through_other_crates() {
        for (client, below, uses, kind, expected) in [
            ("strongroom-client", "strongroom-net", "strongroom-custody", Value::Null, 1),
            ("strongroom-console", "strongroom-shardstore", "rocksdb", Value::Null, 1),
            ("strongroom-forms", "strongroom-net", "rocksdb", Value::from("build"), 1),
            ("strongroom-i18n", "strongroom-proto", "rocksdb", Value::Null, 1),
            ("strongroom-client", "strongroom-net", "strongroom-custody", Value::from("dev"), 0),
            ("strongroom-client", "strongroom-net", "strongroom-types", Value::Null, 0),
            ("strongroom-node", "strongroom-shardstore", "rocksdb", Value::Null, 0),
        ] {
            let metadata = serde_json::json!({ "packages": [
                { "name": client, "dependencies": [{ "name": below, "kind": null, "path": "/somewhere" }] },
                { "name": below, "dependencies": [{ "name": uses, "kind": kind, "path": "/somewhere" }] },
            ]});
            assert_eq!(check(&metadata).expect("reads").len(), expected, "{client}, {below}, {uses} ({kind})");
        }
        assert_eq!(finding_count("strongroom-cli", "strongroom-node", Value::Null), 1);
    }

    #[test]
    fn disks_and_rules_share_only_the_record() {
        assert_eq!(finding_count("strongroom-shardstore", "strongroom-record", Value::Null), 0);
        assert_eq!(finding_count("strongroom-custody", "strongroom-record", Value::Null), 0);
        // One finding is for the layers, and one for the chain of dependencies.
        assert_eq!(finding_count("strongroom-shardstore", "strongroom-custody", Value::Null), 2);
        assert_eq!(finding_count("strongroom-record", "strongroom-custody", Value::Null), 1);
        assert_eq!(finding_count("strongroom-custody", "strongroom-ledger", Value::Null), 1);
    }

    #[test]
    fn a_registry_crate_that_shares_a_name_is_not_ours() {
        let metadata = serde_json::json!({ "packages": [{
            "name": "strongroom-types",
            "dependencies": [{ "name": "xtask", "kind": null, "path": null }],
        }]});
        assert_eq!(check(&metadata).expect("reads"), []);
    }
}
