//! Chooses, by the subject of a form, which records are read for it.

use std::pin::Pin;

use strongroom_client::Client;
use strongroom_proto::convert;
use strongroom_types::{Refusal, RequestId, msg};

use crate::records::{FormSubject, Reader, activity, device, inspection, items, keeping, transcript, uses};
use crate::{Facts, FormError, Kind, RequestDossier, SubjectKind};

type Reading<'a, T> = Pin<Box<dyn Future<Output = Result<T, FormError>> + Send + 'a>>;

/// Reads the records of a form.
pub fn fetch_form_facts<'a>(client: &'a Client, kind: Kind, about: &'a FormSubject) -> Reading<'a, Facts> {
    Box::pin(async move {
        let reader = &mut Reader::new(client).await?;
        let subject = about.subject.as_str();
        let is_request = kind.subject_kind() == SubjectKind::Case
            && subject.starts_with("REQ-")
            && subject.parse::<RequestId>().is_ok();
        match if is_request { SubjectKind::Request } else { kind.subject_kind() } {
            SubjectKind::Request => {
                let request = convert::parse_text("request", subject)?;
                let dossier = RequestDossier::fetch_with_reader(reader, request).await?;
                // The approval of a copy must not be printed as one to publish.
                if kind == Kind::PublishApproval && !dossier.form_kinds().contains(&kind) {
                    return Err(Refusal::invalid(msg!("request-not-for-publication", request = subject)).into());
                }
                if matches!(kind, Kind::DiscLabel | Kind::DiscRecord) {
                    return Ok(dossier.facts_of_discs(kind, &reader.fetch_packages(request).await?));
                }
                Ok(dossier.facts_for_form(kind))
            }
            SubjectKind::Case => items::fetch_case_facts(reader, subject).await,
            SubjectKind::Unit if kind == Kind::ArchiveEntry => items::fetch_unit_facts(reader, about).await,
            SubjectKind::Unit => uses::fetch_form_facts(reader, kind, about).await,
            SubjectKind::Device => device::fetch_form_facts(reader, kind, about).await,
            SubjectKind::Activity => activity::fetch_form_facts(reader, kind, subject).await,
            SubjectKind::Inspection => inspection::fetch_form_facts(reader, subject).await,
            SubjectKind::Disposal => keeping::fetch_disposal_facts(reader, subject).await,
            SubjectKind::Transcript => transcript::fetch_facts_of_copied_file(reader, about).await,
            SubjectKind::Hold => keeping::fetch_hold_facts(reader, about).await,
        }
    })
}
