//! Reads the files in a node's folder that say who it is.

use std::path::Path;

use anyhow::{Context, bail, ensure};
use strongroom_custody::organisation::restore::RestoreOrder;
use strongroom_i18n::text_file;
use strongroom_ledger::VerifierKey;
use strongroom_machine::Genesis;
use strongroom_shardstore::ExpectedMarker;
use strongroom_topology::{NodeRow, Registration};
use strongroom_types::msg;

use crate::{
    config::Config,
    directory::row_from_registration,
    keys::{ClockKey, read_secret},
    kind,
    renewal_keys::Renewing,
};

pub(crate) fn read_genesis(path: &Path) -> anyhow::Result<Genesis> {
    let bytes =
        text_file::read_bytes(path).with_context(|| msg!("path-unreadable", path = path.display()).into_error())?;
    Genesis::from_bytes_maybe_nameless(&bytes)
        .map_err(|error| anyhow::anyhow!(msg!("file-unusable-with-error", path = path.display(), error).into_error()))
}

pub(crate) fn read_registration(path: &Path) -> anyhow::Result<Registration> {
    let bytes =
        text_file::read_bytes(path).with_context(|| msg!("path-unreadable", path = path.display()).into_error())?;
    minicbor::decode(&bytes)
        .map_err(|error| anyhow::anyhow!("could not use {}: it is no registration: {error}", path.display()))
}

/// This node's row, from the registration that it joins with or else from the genesis file.
pub(crate) fn own_node_row(
    config: &Config,
    genesis: &Genesis,
    registration: Option<&Registration>,
) -> anyhow::Result<NodeRow> {
    let own = registration.or_else(|| genesis.nodes.iter().find(|node| node.id == config.node));
    let Some(own) = own else {
        bail!("{} is not in the genesis file, and the configuration names no registration to join with", config.node)
    };
    ensure!(own.id == config.node, "the registration is that of {}, not of {}", own.id, config.node);
    // A founding voter that was a storage node since has lost its vote and a voter's keys.
    Ok(row_from_registration(own, genesis.voters.contains(&config.node) && !kind::was_ever_storage(config)))
}

pub(crate) fn open_clock_key(config: &Config, own: &NodeRow) -> anyhow::Result<ClockKey> {
    let path = &config.keys.clock;
    let key = ClockKey::from_seed(&*read_secret(path)?)
        .with_context(|| format!("could not make a key of {}", path.display()))?;
    let vkey: VerifierKey = own.clock_vkey.parse().context("could not read the clock key that is registered")?;
    ensure!(
        key.matches_verifier_key(&vkey),
        "{} is not the clock key that {} is registered with",
        path.display(),
        own.id
    );
    Ok(key)
}

pub(crate) fn load_renewal_authorities(config: &Config) -> anyhow::Result<Renewing> {
    let voter = config.keys.voter.as_ref().and_then(|voter| voter.renewal.as_deref());
    Renewing::load_authorities(&config.tls.client_ca, voter)
}

/// The restore order, if one was applied on this machine.
pub(crate) fn read_restore_order(config: &Config) -> anyhow::Result<Option<RestoreOrder>> {
    let path = &config.restore_order;
    if !path.exists() {
        return Ok(None);
    }
    let bytes =
        text_file::read_bytes(path).with_context(|| msg!("path-unreadable", path = path.display()).into_error())?;
    let order = minicbor::decode(&bytes);
    order
        .map(Some)
        .map_err(|error| anyhow::anyhow!(msg!("file-unusable-with-error", path = path.display(), error).into_error()))
}

pub(crate) fn expected_disk_marker(config: &Config, genesis: &Genesis) -> ExpectedMarker {
    ExpectedMarker { cluster: genesis.create.cluster.cluster, node: config.node, genesis: genesis.digest() }
}
