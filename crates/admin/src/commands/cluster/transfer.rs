//! `strongroom cluster transfer-disk`: two people give a disk of a lost node to another node.

use clap::Args;
use strongroom_client::failure::Failure;
use strongroom_i18n::cell::Cell;
use strongroom_i18n::{fields, keys};
use strongroom_proto::loss::TransferDiskRequest;
use strongroom_proto::request;
use strongroom_terminal::session::{Globals, UsualRole};
use strongroom_types::{DiskId, NodeId, msg};

use crate::show;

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
        let request = request!(TransferDiskRequest { disk_id: disk, node_id: to, reason });
        let signed = globals.connect_client(UsualRole::Ops)?.sign_and_ask(request).await?;
        let record = Cell::Record(signed.record_seq);
        let decided = signed.transferred;
        let note = if decided { msg!("disk-transferred", node = to) } else { msg!("orphans-second-person-pending") };
        show::print_with_notes(globals.output(), &keys![record, decided].to_json(), fields![record], [note])
    }
}
