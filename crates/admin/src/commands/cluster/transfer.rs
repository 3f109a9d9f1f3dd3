//! `strongroom cluster transfer-disk`: two people give a disk of a lost node to another node.

use clap::Args;
use serde_json::json;
use strongroom_client::failure::Failure;
use strongroom_proto::loss::TransferDiskRequest;
use strongroom_terminal::session::{Globals, Usual};
use strongroom_types::{DiskId, NodeId, msg};

#[derive(Debug, Args)]
pub(crate) struct TransferDisk {
    disk: DiskId,
    #[arg(long, value_name = "NODE")]
    to: NodeId,
    #[arg(long, value_name = "TEXT")]
    reason: String,
}

impl TransferDisk {
    pub(super) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let Self { disk, to, reason } = self;
        let request = TransferDiskRequest { disk_id: disk.into(), node_id: to.0, reason, ..Default::default() };
        let signed = globals.client(Usual::Ops)?.decide(request).await?;
        let json = json!({ "record": signed.record_seq, "decided": signed.transferred });
        globals.output().show(&json, |page| {
            page.thing(&json, &["record"]);
            page.print(match signed.transferred {
                true => msg!("disk-transferred", node = to),
                false => msg!("orphans-second-person-pending"),
            });
        })
    }
}
