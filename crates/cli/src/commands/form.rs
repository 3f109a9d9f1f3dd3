//! `strongroom form`: the papers that the regulations name, filled from records.

use std::fs;
use std::io::Write as _;
use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use serde_json::json;
use strongroom_client::Failure;
use strongroom_forms::{FieldValues, FormSubject, Kind, Printer, SubjectKind, TEMPLATES};
use strongroom_i18n::{columns, fields};
use strongroom_proto::case::BindCaseRequest;
use strongroom_proto::convert;
use strongroom_proto::request;
use strongroom_terminal::output::Output;
use strongroom_terminal::parse;
use strongroom_terminal::session::{Globals, UsualRole};
use strongroom_types::{CaseId, UnitId, UnixMillis, msg};

use crate::scans;
use crate::station::StationFolder;

#[derive(Debug, Subcommand)]
pub(crate) enum Form {
    List,
    Fill(Fill),
    Attach(Attach),
    Templates {
        #[arg(long, value_name = "DIR")]
        to: PathBuf,
    },
}

#[derive(Debug, Args)]
struct Which {
    kind: String,
    subject: String,
    #[arg(long, value_parser = parse::parse_month_range)]
    month: Option<(UnixMillis, UnixMillis)>,
    #[arg(long)]
    unit: Option<UnitId>,
}

#[derive(Debug, Args)]
pub(crate) struct Fill {
    #[command(flatten)]
    which: Which,
    #[arg(long = "field", value_parser = parse::parse_name_and_value, value_name = "NAME=VALUE")]
    fields: Vec<(String, String)>,
    #[arg(long)]
    draft: bool,
    #[arg(long, value_name = "DIR", default_value = ".")]
    to: PathBuf,
    #[arg(long)]
    no_pdf: bool,
    #[arg(long, value_name = "DIR", env = "STRONGROOM_TEMPLATES")]
    templates: Option<PathBuf>,
}

#[derive(Debug, Args)]
pub(crate) struct Attach {
    #[command(flatten)]
    which: Which,
    #[arg(value_name = "FILE")]
    scan: PathBuf,
    #[arg(long)]
    case: Option<CaseId>,
    #[command(flatten)]
    state: StationFolder,
}

impl Form {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        match self {
            Self::List => print_form_kinds(globals.output()),
            Self::Fill(fill) => Box::pin(fill.run(globals)).await,
            Self::Attach(attach) => Box::pin(attach.run(globals)).await,
            Self::Templates { to } => {
                write_new_files(globals.output(), &to, &TEMPLATES.map(|(name, text)| (name.to_owned(), text.into())))
            }
        }
    }
}

impl Which {
    fn parse_kind_and_subject(self) -> Result<(Kind, FormSubject), Failure> {
        let kind: Kind = self.kind.parse()?;
        if self.month.is_some() && ![SubjectKind::Unit, SubjectKind::Device].contains(&kind.subject_kind()) {
            return Err(Failure::usage(msg!("form-month-not-applicable")));
        }
        Ok((
            kind,
            FormSubject { subject: self.subject, period: self.month, unit: self.unit.map(|unit| unit.to_string()) },
        ))
    }
}

impl Fill {
    async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let (kind, about) = self.which.parse_kind_and_subject()?;
        let said = parse::collect_unique_pairs(self.fields)?;
        let printer = (!self.no_pdf).then(|| Printer::find(self.templates.as_deref())).transpose()?;
        let facts =
            strongroom_forms::fetch_form_facts(&globals.connect_client(UsualRole::Legal)?, kind, &about).await?;
        facts.check_typed_fields(kind, &said)?;
        let draft = facts.form_draft(kind, &said);
        let form = if self.draft { draft } else { draft.finalise()? };
        let files = match printer {
            Some(printer) => printer.render_files(&form).await?,
            None => vec![(form.file_name("csv"), form.to_csv()), (form.file_name("json"), form.to_json())],
        };
        write_new_files(globals.output(), &self.to, &files)
    }
}

impl Attach {
    async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let (kind, about) = self.which.parse_kind_and_subject()?;
        let client = globals.connect_client(UsualRole::Legal)?;
        let facts = strongroom_forms::fetch_form_facts(&client, kind, &about).await?;
        let content = format!("{} {} 签字件", facts.form_draft(kind, &FieldValues::new()).title(), about.subject);
        let unit = convert::parse_text("unit", &facts.unit)?;
        let labels = [("content".to_owned(), content.clone())].into();
        let item =
            scans::ingest_paper(globals, &client, self.state.upload_state_folder()?, &self.scan, unit, labels).await?;
        // Told first: the item is there, even if the case refuses it.
        globals.output().print_fields(fields![item, content])?;
        if let Some(case) = self.case {
            client.ask(request!(BindCaseRequest { case_id: &case, item_ids: vec![item] })).await?;
        }
        Ok(())
    }
}

fn print_form_kinds(output: Output) -> Result<(), Failure> {
    let source = |kind: Kind| match kind.subject_kind() {
        SubjectKind::Request => msg!("label-form-source-request"),
        SubjectKind::Case => msg!("label-form-source-case"),
        SubjectKind::Unit => msg!("label-form-source-unit"),
        SubjectKind::Device => msg!("label-form-source-device"),
        SubjectKind::Activity => msg!("label-form-source-activity"),
        SubjectKind::Inspection => msg!("label-form-source-inspection"),
        SubjectKind::Disposal => msg!("label-form-source-batch"),
        SubjectKind::Transcript => msg!("label-form-source-transcript"),
        SubjectKind::Hold => msg!("label-form-source-hold"),
    };
    let json =
        |kind: &Kind| json!({ "kind": kind, "title": kind.title(), "about": kind.subject_kind(), "rule": kind.rule() });
    let columns = columns![it: Kind; code: it.name(), name: it.title(), about: source(*it), rule: it.rule()];
    output.print_rows_with_json(&Kind::ALL.iter().map(json).collect(), Kind::ALL, &columns)
}

/// Replaces no file: the one that is there may have been signed, or changed by the agency.
fn write_new_files(output: Output, folder: &Path, files: &[(String, Vec<u8>)]) -> Result<(), Failure> {
    let files: Vec<_> = files.iter().map(|(name, bytes)| (folder.join(name), bytes)).collect();
    if let Some((path, _)) =
        files.iter().find(|(path, bytes)| path.exists() && !fs::read(path).is_ok_and(|old| old == **bytes))
    {
        let failure = Failure::failed(msg!("form-file-conflict", path = path.display()));
        return Err(failure.or_hint(msg!("hint-move-conflicting-form")));
    }
    fs::create_dir_all(folder).map_err(Failure::file_error_mapper("create", folder))?;
    for (path, bytes) in files.iter().filter(|(path, _)| !path.exists()) {
        let written = tempfile::NamedTempFile::new_in(folder).and_then(|mut file| {
            file.write_all(bytes)?;
            strongroom_files::file::persist_without_overwrite(file, path)
        });
        written.map_err(Failure::file_error_mapper("write", path))?;
    }
    let columns = columns![it: (PathBuf, &Vec<u8>); file: it.0];
    output.print_rows_with_json(
        &files.iter().map(|file| columns.fields_of_row(file).to_json()).collect(),
        &files,
        &columns,
    )
}
