//! Media facts to the wire and back.

use strongroom_types::media_facts::{Blanks, Finding, MediaFacts, Pause, Position, Source};
use strongroom_types::{Message, Refusal, msg};

use crate::convert::{self, FromWire};
use crate::sent::IntoWire;
use crate::{catalog, ingest};

impl From<&MediaFacts> for ingest::MediaFacts {
    fn from(facts: &MediaFacts) -> Self {
        Self {
            start_source: facts.start_source.name().to_owned(),
            length_source: facts.length_source.name().to_owned(),
            type_source: facts.type_source.name().to_owned(),
            container: facts.container.clone(),
            codecs: facts.codecs.clone(),
            width: facts.picture.map(|(width, _)| width),
            height: facts.picture.map(|(_, height)| height),
            position: facts.position.map(|position| position.to_string()).unwrap_or_default(),
            path: facts.path.clone(),
            findings: facts.findings.iter().map(|finding| finding.name().to_owned()).collect(),
            companion: facts.is_companion,
            companion_of_item_id: facts.companion_of.map(Into::into).unwrap_or_default(),
            pauses: pauses_to_wire(&facts.pauses),
            dark: facts.dark.as_deref().map(|found| ingest::Stretches { found: pauses_to_wire(found) }),
            silent: facts.silent.as_deref().map(|found| ingest::Stretches { found: pauses_to_wire(found) }),
        }
    }
}

impl TryFrom<ingest::MediaFacts> for MediaFacts {
    type Error = Refusal;

    fn try_from(sent: ingest::MediaFacts) -> Result<Self, Refusal> {
        let source = |field, name: &str| match name {
            "" => Ok(Source::Unknown),
            name => convert::parse_choice_by_name(field, name, Source::from_name, &Source::ALL.map(Source::name)),
        };
        let finding = |name: &String| {
            convert::parse_choice_by_name("facts.findings", name, Finding::from_name, &Finding::ALL.map(Finding::name))
        };
        let position = |text: &String| {
            Position::parse(text)
                .ok_or_else(|| Refusal::invalid(msg!("media-position-invalid", text = Message::quoted(text))))
        };
        Ok(Self {
            start_source: source("facts.start_source", &sent.start_source)?,
            length_source: source("facts.length_source", &sent.length_source)?,
            type_source: source("facts.type_source", &sent.type_source)?,
            picture: sent.width.zip(sent.height),
            position: Some(&sent.position).filter(|text| !text.is_empty()).map(position).transpose()?,
            findings: sent.findings.iter().map(finding).collect::<Result<_, _>>()?,
            is_companion: sent.companion,
            companion_of: convert::parse_optional_fixed_bytes(
                "facts.companion_of_item_id",
                &sent.companion_of_item_id,
            )?,
            pauses: pauses_from_wire(&sent.pauses),
            dark: sent.dark.map(|stretches| pauses_from_wire(&stretches.found)),
            silent: sent.silent.map(|stretches| pauses_from_wire(&stretches.found)),
            container: sent.container,
            codecs: sent.codecs,
            path: sent.path,
        })
    }
}

impl IntoWire<Option<catalog::Blanks>> for Option<Blanks> {
    fn into_wire(self) -> Option<catalog::Blanks> {
        let checked = |found: Vec<Pause>| ingest::Stretches { found: pauses_to_wire(&found) };
        self.map(|blanks| catalog::Blanks { dark: blanks.dark.map(checked), silent: blanks.silent.map(checked) })
    }
}

impl FromWire<Option<catalog::Blanks>> for Option<Blanks> {
    fn from_wire(_: &str, sent: Option<catalog::Blanks>) -> Result<Self, Refusal> {
        let checked = |stretches: ingest::Stretches| pauses_from_wire(&stretches.found);
        Ok(sent.map(|blanks| Blanks { dark: blanks.dark.map(checked), silent: blanks.silent.map(checked) }))
    }
}

fn pauses_to_wire(pauses: &[Pause]) -> Vec<ingest::Pause> {
    pauses.iter().map(|&Pause { from_ms, to_ms }| ingest::Pause { from_ms, to_ms }).collect()
}

fn pauses_from_wire(pauses: &[ingest::Pause]) -> Vec<Pause> {
    pauses.iter().map(|&ingest::Pause { from_ms, to_ms }| Pause { from_ms, to_ms }).collect()
}
