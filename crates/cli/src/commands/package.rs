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

/// What can be done with packages.
#[derive(Debug, Subcommand)]
pub(crate) enum Package {
    /// Builds the package for an approved request; if interrupted, run it again to resume without spending another use
    ///
    /// Example: strongroom package make REQ-1 --to out --disc dvd
    Make(Box<make::Make>),
    /// Compares a burnt disc with its image, byte by byte
    ///
    /// Example: strongroom package read-back out/REQ-1.iso /dev/sr0
    ReadBack {
        /// The image that was burnt
        #[arg(value_name = "FILE")]
        image: PathBuf,
        /// The drive that holds the disc
        #[arg(value_name = "DEVICE")]
        drive: PathBuf,
    },
    /// For the receiver: checks a package and signs for it, without the cluster
    ///
    /// Example: strongroom package sign /media/disc --signer 周某 --key zhou.key --to REQ-1.received
    Sign(receipt::Sign),
    /// Files the receipt that the receiver signed, with a key or on paper
    ///
    /// Example: strongroom package receive REQ-1.received --receiver-key zhou.pub
    Receive(Box<receipt::Receive>),
    /// Lists what was given to whom, and who signed for it
    List(List),
}

/// Which packages to list.
#[derive(Debug, Args)]
pub(crate) struct List {
    /// Only packages with this item
    #[arg(long)]
    item: Option<ItemId>,
    /// Only packages with an item of this case
    #[arg(long)]
    case: Option<CaseId>,
    /// Only packages whose receiver has this in its name
    #[arg(long, value_name = "TEXT")]
    receiver: Option<String>,
    /// Only packages that nobody has signed for
    #[arg(long)]
    unsigned: bool,
    /// Maximum number of rows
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
