//! `strongroom receipt`: a receipt that was lost is fetched again.

use std::path::PathBuf;

use clap::Subcommand;
use strongroom_client::Failure;
use strongroom_engine::receipt::CustodyRecordParser;
use strongroom_proto::ingest::FetchReceiptRequest;
use strongroom_terminal::session::{Globals, UsualRole};
use strongroom_terminal::shown;
use strongroom_types::ItemId;
use strongroom_verify::receipts;

#[derive(Debug, Subcommand)]
pub(crate) enum Receipt {
    Fetch {
        item: ItemId,
        #[arg(long, value_name = "FILE")]
        to: Option<PathBuf>,
    },
}

impl Receipt {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let Self::Fetch { item, to } = self;
        let policy = receipts::read_context_policy(&globals.load_context()?)?;
        let request = FetchReceiptRequest { item_id: item.into(), check_stored: false };
        let receipt = globals.connect_client(UsualRole::Station)?.ask(request).await?.receipt;
        receipts::build_receipt_verifier(CustodyRecordParser, policy)(&receipt).map_err(Failure::failed)?;
        let path = to.unwrap_or_else(|| PathBuf::from(format!("{item}.receipt")));
        shown::write_new_file_and_report(globals, ("item", item), "receipt", &path, &receipt, "strongroom verify")
    }
}
