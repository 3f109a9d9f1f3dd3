//! `strongroom stamp`: an authority signs when a package existed. It is sent the package's digest and nothing else.

use std::path::PathBuf;

use clap::Args;
use strongroom_client::Failure;
use strongroom_i18n::text_file;
use strongroom_terminal::session::Globals;
use strongroom_types::msg;

use crate::proofs;

#[derive(Debug, Args)]
pub(crate) struct StampPackage {
    #[arg(value_name = "DIR")]
    package: PathBuf,
    #[arg(long, value_name = "URL")]
    authority: String,
    #[arg(long, value_name = "FILE")]
    authority_certificate: PathBuf,
}

impl StampPackage {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let pem = text_file::read_pem_or_der(&self.authority_certificate)
            .map_err(Failure::file_error_mapper("read", &self.authority_certificate))?;
        let stamp = strongroom_export::add_time_stamp(&self.package, &self.authority, &pem).await?;
        globals.output().print_json_or_text(&proofs::stamp_cell(&stamp).to_json(), |page| {
            page.write_message(msg!("timestamp-issued-by", time = stamp.time, signer = stamp.signer))
        })
    }
}
