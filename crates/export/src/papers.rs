//! The forms in a package, and those beside it, which name its digest.

use std::collections::BTreeMap;
use std::path::Path;

use serde::{Deserialize, Serialize};
use strongroom_client::{Client, Failure};
use strongroom_forms::{Form, Kind, Printer, RequestDossier};
use strongroom_types::RequestId;

use crate::part::{FinishedBag, Part};

type Said = BTreeMap<String, String>;
/// Names and bytes.
type Files = Vec<(String, Vec<u8>)>;

/// The sources from which the forms are filled.
#[derive(Serialize, Deserialize)]
pub(crate) struct Papers {
    dossier: RequestDossier,
    said: Said,
}

impl Papers {
    /// Reads the records, and refuses if a field would stay empty.
    pub(crate) async fn fetch_and_check(client: &Client, request: RequestId, said: Said) -> Result<Self, Failure> {
        let dossier = Box::pin(RequestDossier::fetch(client, request)).await?;
        dossier.check_forms_fillable(&said)?;
        Ok(Self { dossier, said })
    }

    /// Fills what the forms of this release ask for and those of the first run did not.
    pub(crate) fn fill_new_fields(&mut self, said: &Said) {
        let more = self.dossier.values_for_newly_required_fields(&self.said, said);
        self.said.extend(more);
    }

    /// The fields for the register: those given now, or else those of the first run.
    pub(crate) fn register_fields(&self, said: &Said) -> Said {
        self.dossier.register_fields(&self.said.clone().into_iter().chain(said.clone()).collect())
    }

    /// The forms of one bag, final.
    pub(crate) fn final_forms(&self, part: &Part) -> Result<Vec<Form>, Failure> {
        let (dossier, said) = self.dossier_and_fields_for_part(part);
        dossier.form_kinds().into_iter().map(|kind| Ok(dossier.form_draft(kind, &said).finalise()?)).collect()
    }

    /// Those forms as PDF, CSV and JSON.
    pub(crate) async fn render_files_inside_bag(
        &self,
        templates: Option<&Path>,
        part: &Part,
    ) -> Result<Files, Failure> {
        let printer = Printer::find(templates)?;
        let mut files = Vec::new();
        for form in self.final_forms(part)? {
            files.extend(printer.render_files(&form).await?);
        }
        Ok(files)
    }

    /// The letter for what leaves the agency, and for a disc its label. With an empty field they are drafts, and say so.
    pub(crate) async fn render_papers_beside_bag(
        &self,
        templates: Option<&Path>,
        receiver: &str,
        part: &Part,
        made: &FinishedBag,
        disc: Option<u64>,
    ) -> Result<Files, Failure> {
        let (dossier, mut said) = self.dossier_and_fields_for_part(part);
        said.insert("digest".to_owned(), made.digest.to_string());
        said.insert("policy_fingerprint".to_owned(), made.policy.to_string());
        said.entry("receiving_org".to_owned()).or_insert_with(|| receiver.to_owned());
        let printer = Printer::find(templates)?;
        let mut files = Vec::new();
        for kind in
            dossier.leaves_agency().then_some(Kind::TransferLetter).into_iter().chain(disc.map(|_| Kind::DiscLabel))
        {
            let draft = dossier.form_draft(kind, &said);
            let form = draft.clone().finalise().unwrap_or(draft);
            files.push((format!("{}_{}.pdf", part.name, kind.title()), printer.render_pdf(&form).await?));
        }
        Ok(files)
    }

    fn dossier_and_fields_for_part(&self, part: &Part) -> (RequestDossier, Said) {
        let mut said = self.said.clone();
        said.insert("package_no".to_owned(), part.name.clone());
        said.insert("disc_no".to_owned(), format!("{}/{}", part.number, part.count));
        let copies: Vec<_> =
            part.items.iter().map(|item| (item.item, item.path.rsplit('/').next().unwrap_or_default())).collect();
        (
            self.dossier
                .for_some_items(&copies, part.items.iter().any(|item| crate::playable::copy_size_limit(item) > 0)),
            said,
        )
    }
}
