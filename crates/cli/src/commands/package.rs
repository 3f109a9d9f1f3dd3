//! `strongroom package`: what leaves the cluster, and the receipt that comes back (`docs/use/packages.md`).

mod make;
mod receipt;

use std::path::PathBuf;

use clap::{Args, Subcommand};
use serde_json::json;
use strongroom_client::Failure;
use strongroom_i18n::json;
use strongroom_proto::package as wire;
use strongroom_proto::package::ListPackagesRequest;
use strongroom_terminal::session::{Globals, Usual};
use strongroom_terminal::shown;
use strongroom_types::{CaseId, ItemId, msg};

#[derive(Debug, Subcommand)]
pub(crate) enum Package {
    Make(Box<make::Make>),
    ReadBack {
        #[arg(value_name = "FILE")]
        image: PathBuf,
        #[arg(value_name = "DEVICE")]
        drive: PathBuf,
    },
    Sign(receipt::Sign),
    Receive(Box<receipt::Receive>),
    List(List),
}

/// Which packages to list.
#[derive(Debug, Args)]
pub(crate) struct List {
    #[arg(long)]
    item: Option<ItemId>,
    #[arg(long)]
    case: Option<CaseId>,
    #[arg(long, value_name = "TEXT")]
    receiver: Option<String>,
    #[arg(long)]
    unsigned: bool,
    #[arg(long, default_value_t = 1000, value_name = "COUNT")]
    limit: usize,
}

impl Package {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        match self {
            Self::Make(make) => Box::pin(make.run(globals)).await,
            Self::ReadBack { image, drive } => {
                let output = globals.output();
                let size_bytes = strongroom_export::read_back(&output, &image, &drive)?;
                output.show(&json!({ "identical": true, "size_bytes": size_bytes }), |page| {
                    page.line(output.render(&msg!("disc-matches-image")));
                })
            }
            Self::Sign(sign) => sign.run(globals),
            Self::Receive(receive) => Box::pin(receive.run(globals)).await,
            Self::List(list) => list.run(globals).await,
        }
    }
}

impl List {
    async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let request = ListPackagesRequest {
            item_id: self.item.map(Into::into).unwrap_or_default(),
            case_id: shown::or_empty(self.case),
            receiver: self.receiver.unwrap_or_default(),
            unsigned: self.unsigned,
            ..Default::default()
        };
        let told = |package: &wire::Package| {
            let mut json = json::of(package);
            json["disc"] = format!("{}/{}", package.bag, package.bags).into();
            json["signed_for_by"] = package.receipts.iter().map(|receipt| receipt.signer.as_str()).collect();
            json
        };
        let columns = [
            "request",
            "disc",
            "receiver",
            "items=items.count",
            "when=made_at",
            "actor=made_by",
            "signed for by",
            "digest",
        ];
        shown::list_as(globals, &globals.client(Usual::Archivist)?, request, self.limit, &columns, told).await
    }
}
