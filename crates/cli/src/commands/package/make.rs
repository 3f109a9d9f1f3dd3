//! `package make`: its options, and what it shows.

use std::path::PathBuf;

use clap::{Args, ValueEnum};
use serde_json::json;
use strongroom_client::Failure;
use strongroom_engine::receipt::CustodyRecordParser;
use strongroom_export::{AgencySigner, BagFile, FinishedBag, PackageOrder, SignatureSource, parse_disc_size};
use strongroom_i18n::{cell, fields, keys};
use strongroom_terminal::parse;
use strongroom_terminal::session::{Globals, UsualRole};
use strongroom_types::{RequestId, msg};
use strongroom_verify::receipts;

/// Which package to make, and on what.
#[derive(Debug, Args)]
pub(crate) struct Make {
    request: RequestId,
    #[arg(long, value_name = "DIR")]
    to: PathBuf,
    #[arg(long = "field", value_parser = parse::parse_name_and_value, value_name = "NAME=VALUE")]
    fields: Vec<(String, String)>,
    #[arg(long, value_parser = parse_disc_size, value_name = "SIZE")]
    disc: Option<u64>,
    #[arg(long = "archive", value_delimiter = ',', value_name = "FORMAT")]
    archives: Vec<ArchiveName>,
    #[arg(long)]
    no_forms: bool,
    #[arg(long)]
    no_playable: bool,
    #[arg(long, value_name = "DIR", conflicts_with = "no_forms")]
    templates: Option<PathBuf>,
    #[arg(long, env = "STRONGROOM_SIGN_WITH", value_name = "FILE", requires = "agency_certificate")]
    sign_with: Option<PathBuf>,
    #[arg(long, env = "STRONGROOM_AGENCY_CERTIFICATE", value_name = "FILE", requires = "sign_with")]
    agency_certificate: Option<PathBuf>,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum ArchiveName {
    Zip,
    ZipGbk,
    Tar,
}

impl Make {
    pub(super) async fn run(&self, globals: &Globals) -> Result<(), Failure> {
        if self.no_forms {
            globals.output().warn(msg!("package-without-forms-warning"));
        }

        let signing = self.agency_certificate.as_ref().zip(self.sign_with.clone());
        let signing =
            signing.map(|(certificate, program)| AgencySigner::new(certificate, SignatureSource::Program(program)));
        let package = self.to_package_order(signing.transpose()?);
        // Before anything is asked of the context.
        package.refuse_finished_package()?;
        let client = globals.connect_client(UsualRole::Archivist)?;
        crate::protected::warn_if_request_has_protected_items(globals, &client, self.request).await?;
        let policy = receipts::read_context_policy(&globals.load_context()?)?;
        let said = parse::collect_unique_pairs(self.fields.clone())?;
        let made = package.make_bags(&client, &globals.output(), &CustodyRecordParser, policy.as_deref(), said).await?;
        let keys =
            |it: &FinishedBag| keys![it; folder, digest, policy: cell::text(it.policy), record, beside].to_json();
        let packages: Vec<_> = made.iter().map(keys).collect();
        globals.output().print_json_or_text(&json!({ "request": self.request.to_string(), "packages": packages }), |page| {
            for it in &made {
                page.write_fields(fields![it;
                    folder, package_digest: it.digest, policy: cell::text(it.policy), record, files_beside_it: it.beside,
                ]);
            }
        })
    }

    fn to_package_order(&self, signing: Option<AgencySigner>) -> PackageOrder {
        let archive = |name: &ArchiveName| match name {
            ArchiveName::Zip => BagFile::Zip,
            ArchiveName::ZipGbk => BagFile::ZipGbk,
            ArchiveName::Tar => BagFile::Tar,
        };
        PackageOrder {
            request: self.request,
            to: self.to.clone(),
            disc: self.disc,
            archives: self.archives.iter().map(archive).collect(),
            no_forms: self.no_forms,
            no_playable: self.no_playable,
            templates: self.templates.clone(),
            signing,
        }
    }
}
