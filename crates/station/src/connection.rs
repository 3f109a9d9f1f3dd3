//! What the program that starts a station gives it to reach the cluster and to verify its receipts.

use strongroom_client::{Client, ReceiptVerifier};

/// How a station reaches its cluster.
pub struct ClusterConnection {
    pub client: Client,
    pub verify: Box<ReceiptVerifier>,
    /// Whether `verify` goes by the agency's policy. Without one anybody can make a receipt, so nothing is cleared.
    pub has_policy: bool,
    /// This program's version, for reports.
    pub version: String,
}
