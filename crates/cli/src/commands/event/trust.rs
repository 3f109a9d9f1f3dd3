//! The options that say which receiver a forwarder accepts.

use std::path::PathBuf;
use std::sync::Arc;

use clap::Args;
use strongroom_client::{ClientError, Failure};
use strongroom_net::outside::{Fingerprint, Trust};

#[derive(Debug, Args)]
pub(super) struct Trusted {
    #[arg(long, value_name = "FILE")]
    ca: Option<PathBuf>,
    #[arg(long, value_name = "TEXT", conflicts_with = "ca")]
    fingerprint: Vec<String>,
}

impl Trusted {
    pub(super) const fn has_ca_or_fingerprint(&self) -> bool {
        self.ca.is_some() || !self.fingerprint.is_empty()
    }

    pub(super) fn load_trust(&self) -> Result<Arc<Trust>, Failure> {
        let fingerprints: Result<_, _> = self.fingerprint.iter().map(|text| Fingerprint::parse(text)).collect();
        Ok(Trust::new(self.ca.as_deref(), fingerprints.map_err(Failure::usage)?).map_err(ClientError::from)?)
    }
}
