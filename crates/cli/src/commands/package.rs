//! `strongroom package`: what leaves the cluster, and the receipt that comes back (`docs/use/packages.md`).

mod make;
mod receipt;

use std::path::PathBuf;

use clap::{Args, Subcommand};
use serde_json::json;
use strongroom_client::Failure;
use strongroom_export::{AgencySigner, SignatureSource};
use strongroom_i18n::{cell, columns};
use strongroom_proto::package as wire;
use strongroom_proto::package::ListPackagesRequest;
use strongroom_proto::request;
use strongroom_terminal::session::{Globals, UsualRole};
use strongroom_terminal::shown;
use strongroom_types::{CaseId, ItemId, msg};

use crate::cells;

#[derive(Debug, Subcommand)]
pub(crate) enum Package {
    Make(Box<make::Make>),
    ReadBack {
        #[arg(value_name = "FILE")]
        image: PathBuf,
        #[arg(value_name = "DEVICE")]
        drive: PathBuf,
    },
    AddSignature {
        #[arg(value_name = "DIR")]
        package: PathBuf,
        #[arg(long, value_name = "FILE")]
        signature: PathBuf,
        #[arg(long, value_name = "FILE")]
        agency_certificate: PathBuf,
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
                let size_bytes = strongroom_export::compare_disc_with_image(&output, &image, &drive)?;
                output.print_json_or_text(&json!({ "identical": true, "size_bytes": size_bytes }), |page| {
                    page.write_message(msg!("disc-matches-image"));
                })
            }
            Self::AddSignature { package, signature, agency_certificate } => {
                let signed = AgencySigner::new(&agency_certificate, SignatureSource::File(signature))?
                    .sign_package(&package)
                    .await?;
                globals.output().print_json_or_text(&json!({ "signer": signed.signer }), |page| {
                    page.write_message(msg!(
                        "package-sm2-signer",
                        signer = strongroom_i18n::escape_to_one_line(&signed.signer)
                    ));
                    page.write_message(msg!("signature-not-in-carriers"));
                })
            }
            Self::Sign(sign) => sign.verify_package_and_sign_receipt(globals),
            Self::Receive(receive) => Box::pin(receive.run(globals)).await,
            Self::List(list) => list.run(globals).await,
        }
    }
}

impl List {
    async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let request = request!(ListPackagesRequest {
            item_id: self.item,
            case_id: self.case,
            receiver: self.receiver,
            unsigned: self.unsigned
        });
        let packages = shown::fetch_rows_warning_if_cut(
            globals,
            &globals.connect_client(UsualRole::Archivist)?,
            request,
            self.limit,
        )
        .await?;
        let disc = |it: &wire::Package| format!("{}/{}", it.bag, it.bags);
        let signers = |it: &wire::Package| {
            let receipts = strongroom_i18n::hand_over::distinct_receipts(&it.receipts);
            cell::list(&receipts, |receipt| cell::text(&receipt.signer))
        };
        let columns = columns![it: wire::Package;
            request: it.request_id, disc: disc(it), receiver, items: it.item_ids.len(),
            when: cell::time(it.made_at_unix_ms), actor: it.made_by, signed_for_by: signers(it), digest,
        ];
        shown::print_rows_with_custom_json(globals, &packages, &columns, |package| {
            let mut json = cells::json_with_extra_key(package, "disc", disc(package));
            json["signed_for_by"] = signers(package).to_json();
            json
        })
    }
}
