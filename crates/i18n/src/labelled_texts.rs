//! A map of names to texts as a cell holds it, and its words in each language.

use std::collections::BTreeMap;

use strongroom_profile::words::Of;
use strongroom_types::Message;

use crate::{Lang, agency, terms};

/// Facts whose values are codes of the agency.
const CODES: [(&str, &[Of]); 11] = [
    ("activity_kind", &[Of::Activity]),
    ("after", &[Of::Activity]),
    ("before", &[Of::Activity]),
    ("cause", &[Of::Cause, Of::Exemption, Of::Delay]),
    ("delay", &[Of::Delay]),
    ("detail", &[Of::Head]),
    ("kind", &[Of::Activity]),
    ("label", &[Of::Label]),
    ("purpose", &[Of::Purpose]),
    ("recipient_kind", &[Of::Recipient]),
    ("trigger", &[Of::Trigger]),
];

/// Names with their texts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LabelledTexts {
    pub(crate) names: Names,
    /// Each text, and its message if it is one.
    pub(crate) values: BTreeMap<String, (String, Option<Message>)>,
    /// The profile and the unit that say whose words are used.
    pub(crate) agency: [String; 2],
}

/// Who gave the names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Names {
    /// The cluster. The value is the prefix of their own heads.
    Ours(&'static str),
    Agency(Of),
}

impl LabelledTexts {
    pub(crate) fn render(&self, lang: Lang) -> String {
        let pair = |(name, (text, message)): (&String, &(String, Option<Message>))| match lang {
            Lang::En => format!("{name}={text}"),
            Lang::Zh => {
                self.render_pair_in_chinese(name, &message.as_ref().map_or_else(|| text.clone(), |it| lang.render(it)))
            }
        };
        self.values.iter().map(pair).collect::<Vec<_>>().join(lang.pick_english_or_chinese(" ", "；"))
    }

    fn render_pair_in_chinese(&self, name: &str, text: &str) -> String {
        let word = |of: &[Of], code: &str| agency::word_for_code(of, code, &[&self.agency[0], &self.agency[1]]);
        let coded = CODES.iter().find(|(known, _)| *known == name);
        let text = coded.and_then(|(_, of)| word(of, text)).unwrap_or(text);
        let (ours, english) = match self.names {
            Names::Agency(of) => {
                let is_claim = name == "takeover" || name.starts_with("old_");
                let claim = || if is_claim { terms::translate_term(name) } else { None };
                return format!("{}={text}", word(&[of], name).or_else(claim).unwrap_or(name));
            }
            Names::Ours(prefix) => (Lang::Zh.field_label(prefix, name), name.replace('_', " ")),
        };
        // The agency names the heads of an inspection and the fields of forms. A head may be called like a fact, such
        // as `devices`: its verdict tells them apart.
        let is_judged = text.trim_start_matches("not ").split(':').next() == Some("met");
        let theirs = |of: &[Of]| if is_judged || ours == english { word(of, name) } else { None };
        match theirs(&[Of::Head]) {
            Some(head) => format!("{head}={}", Lang::Zh.translate_fact("found", text)),
            None => {
                format!(
                    "{}={}",
                    theirs(&[Of::Field, Of::Label]).unwrap_or(&ours),
                    Lang::Zh.translate_fact(&english, text)
                )
            }
        }
    }
}
