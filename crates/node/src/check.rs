//! `strongroom node check-config`: checks a node's configuration, certificates, keys and disks without starting it.

use std::path::Path;

use strongroom_metastore::catalog::VoterSecrets;
use strongroom_net::{
    pki::CertificateUse,
    tls::{CertificateFiles, TrustedAuthority},
};
use strongroom_shardstore::Disk;
use strongroom_types::{Clock, Joint, Message, UnixMillis, argument, msg, rows::MemoryRows};

use crate::{
    clock::SystemClock,
    config::{Config, ConfigError},
    home, key_files, run,
};

/// A certificate that expires sooner than this gets a warning.
const SOON_MS: i64 = 14 * 24 * 3600 * 1000;

/// The result of a check. A node with problems would not start, or not work.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CheckResult {
    /// Each problem names its file.
    pub problems: Vec<Message>,
    /// Findings that need attention soon.
    pub warnings: Vec<Message>,
}

/// Checks a configuration file and everything that it refers to. If the file itself is invalid, nothing else is
/// checked.
pub fn check_config(path: &Path) -> Result<CheckResult, ConfigError> {
    let config = Config::load(path)?;
    let mut checked = CheckResult::default();
    let clock = SystemClock::new();
    match &clock {
        Ok(clock) => check_certificates(&config, clock.wall(), &mut checked),
        Err(error) => checked.problems.push(msg!("machine-clocks-unreadable", error)),
    }
    check_authorities(&config, &mut checked);
    match home::read_genesis(&config.genesis) {
        Ok(genesis) => check_key_and_disk_ownership(&config, &genesis, &mut checked),
        Err(error) => checked.problems.push(crate::error_to_message(&error)),
    }
    // The node starts without its device, and waits for it.
    if let Some(keys) = config.keys.voter.as_ref().filter(|keys| key_files::is_wrapped(&keys.kek)) {
        checked.warnings.extend(key_files::read_key(&keys.kek).err().map(|error| crate::error_to_message(&error)));
    }
    if config.disks.is_empty() {
        checked.warnings.push(msg!("node-metadata-only"));
    }
    Ok(checked)
}

fn check_authorities(config: &Config, checked: &mut CheckResult) {
    for file in [&config.tls.client_ca, &config.tls.peer_ca] {
        if let Err(error) = TrustedAuthority::from_file(file) {
            checked.problems.push(Joint::Colon.join([argument!(file.display()), argument!(error)]));
        }
    }
}

fn check_certificates(config: &Config, now: UnixMillis, checked: &mut CheckResult) {
    let tls = &config.tls;
    for (certificate, key, usage) in [
        (&tls.server_certificate, &tls.server_key, CertificateUse::Server),
        (&tls.peer_certificate, &tls.peer_key, CertificateUse::Peer),
    ] {
        let name = certificate.display();
        let facts = match CertificateFiles::open(certificate, key) {
            Ok(files) => files.certificate_facts(),
            Err(error) => {
                checked.problems.push(msg!("as-given", message = error));
                continue;
            }
        };
        if facts.usage != usage {
            checked.problems.push(msg!(
                "certificate-usage-mismatch",
                name,
                found = format!("{:?}", facts.usage),
                expected = format!("{usage:?}")
            ));
        }
        if now < facts.not_before || now > facts.not_after {
            checked.problems.push(msg!(
                "certificate-outside-validity",
                name,
                not_before = facts.not_before,
                not_after = facts.not_after
            ));
        } else if facts.not_after.ms_since(now) < SOON_MS {
            checked.warnings.push(msg!("certificate-expires-at", name, not_after = facts.not_after));
        }
    }
}

/// Checks that the keys and disks belong to this node in this cluster.
fn check_key_and_disk_ownership(config: &Config, genesis: &strongroom_machine::Genesis, checked: &mut CheckResult) {
    let mut note = |outcome: anyhow::Result<()>| {
        if let Err(error) = outcome {
            checked.problems.push(msg!("as-given", message = Message::english_prose(format_args!("{error:#}"))));
        }
    };
    let registration = config.registration.as_deref().map(home::read_registration).transpose();
    let own = registration.and_then(|registration| home::own_node_row(config, genesis, registration.as_ref()));
    match own {
        Ok(own) => {
            note(home::open_clock_key(config, &own).map(|_| ()));
            let no_rows = MemoryRows::default();
            let log_key = |secrets: VoterSecrets| run::check_log_key(config, genesis, &no_rows, secrets.log.verifier());
            note(run::load_secrets_if_voter(config, genesis, &own).and_then(|secrets| secrets.map_or(Ok(()), log_key)));
            note(home::load_renewal_authorities(config).map(|_| ()));
        }
        Err(error) => note(Err(error)),
    }
    let expected = home::expected_disk_marker(config, genesis);
    for disk in &config.disks {
        note(check_disk_marker(&disk.path, &expected));
    }
}

fn check_disk_marker(path: &Path, expected: &strongroom_shardstore::ExpectedMarker) -> anyhow::Result<()> {
    let marker = Disk::read_marker(path)?;
    let same = (marker.cluster, marker.node, marker.genesis) == (expected.cluster, expected.node, expected.genesis);
    anyhow::ensure!(
        same,
        msg!(
            "disk-identity-mismatch",
            path = path.display(),
            node = marker.node,
            cluster = marker.cluster,
            expected_node = expected.node,
            expected_cluster = expected.cluster
        )
        .into_error()
    );
    Ok(())
}
