//! The cluster's answers in the reader's language: its sentences and codes by the tables that the command line uses, and the
//! agency's own words, units and people.

use std::collections::BTreeMap;

use strongroom_client::Failure;
use strongroom_i18n::{Lang, cell, chinese, pages};
use strongroom_profile::words::{Of, VERDICT};
use strongroom_proto::admin::Word;
use strongroom_proto::identity::Person;
use strongroom_proto::message::Message as WireMessage;
use strongroom_proto::typed;
use strongroom_types::{DeviceId, Message, Role};

use crate::form::Choices;
use crate::page_request::PageRequest;
use crate::reply::Stop;
use crate::words::{self, t};
use crate::{session, time};

/// Labels that the console writes or that forms read, and that a profile need not name, with the ids of their words.
const OWN_LABELS: [(&str, &str); 14] = [
    (strongroom_profile::words::DISOWNED, "ui-label-not-mine"),
    (strongroom_profile::words::DISC, "ui-label-long-term-disc"),
    ("category", "ui-label-category"),
    ("brand_model", "ui-label-brand-model"),
    ("format", "ui-label-format"),
    ("matter", "ui-label-matter"),
    ("officers", "ui-label-officers"),
    ("party", "ui-label-party"),
    ("place", "ui-label-place"),
    ("recorder", "ui-label-recorder"),
    ("record_item", "ui-label-record-item"),
    ("review.complete", "ui-label-review-complete"),
    ("review.standard", "ui-label-review-standard"),
    ("review.remark", "ui-label-review-remark"),
];

/// Sentences in which every time is the end of a period.
const PERIOD_ENDS: [&str; 6] = [
    "correction-target-kept-until",
    "effect-kept-until",
    "item-in-open-request",
    "item-on-open-list",
    "retention-extension-not-later",
    "retention-until-date",
];

impl PageRequest {
    /// A message of the cluster, such as what a request still lacks. Commands to type are left out, and units have their names.
    pub(crate) fn render_message(&self, message: &Message) -> String {
        let name_units = |part| with_unit_names(part, &|id| self.unit_name(id));
        pages::render_for_browser(
            self.lang,
            &message.clone().map_nested_parts(&name_units).map_nested_parts(&with_period_ends_as_last_days),
        )
    }

    /// Like [`Self::render_message`], of a pair of fields in an answer.
    pub(crate) fn render_wire_message(&self, english: &str, message: Option<&WireMessage>) -> String {
        self.render_message(&typed::message_from_wire(english, message))
    }

    /// Like [`Self::render_wire_message`], of repeated fields.
    pub(crate) fn render_wire_messages(&self, english: &[String], messages: &[WireMessage]) -> Vec<String> {
        typed::messages_from_wire(english, messages).iter().map(|message| self.render_message(message)).collect()
    }

    /// A failure of work that the console does itself, with its remedy.
    pub(crate) fn stop_from_failure(&self, failure: &Failure) -> Stop {
        self.invalid_input_error(self.describe_failure(failure))
    }

    /// The words of a failure. A page does not show where the console's files lie.
    pub(crate) fn describe_failure(&self, failure: &Failure) -> String {
        let hidden = failure.clone().map_messages(&|part| match part {
            Message::Text(text) => Message::text(strip_folders_from_paths(&text)),
            Message::Quoted(text) => Message::quoted(strip_folders_from_paths(&text)),
            Message::Prose(text) => Message::english_prose(strip_folders_from_paths(&text)),
            other => other,
        });
        hidden.render(self.lang)
    }

    /// A code of a set in `zh.ftl`: `value("state", "pending")`, `value("act", "item.seal")`.
    pub(crate) fn translate_code(&self, set: &'static str, code: &str) -> String {
        match self.lang {
            Lang::En if code.bytes().all(|byte| byte.is_ascii_uppercase() || byte == b'_') => {
                code.to_lowercase().replace('_', " ")
            }
            Lang::En if set == "act" => words::capitalise(&code.replace('.', ": ").replace('-', " ")),
            Lang::En | Lang::Zh => cell::code(set, code).render(self.lang),
        }
    }

    /// These codes to choose from, in the words of their set.
    pub(crate) fn code_choices(&self, set: &'static str, codes: &[&str]) -> Choices {
        codes.iter().map(|code| ((*code).to_owned(), self.translate_code(set, code))).collect()
    }

    /// The agency's word for a role.
    pub(crate) fn role_display_name(&self, name: &str) -> String {
        self.translate_code("role", name)
    }

    /// The agency's word for one of its codes; in English the code itself, with spaces.
    pub(crate) fn agency_word_for_code(&self, of: Of, code: &str) -> String {
        if let Some((name, case)) = code.split_once('#')
            && of == Of::Label
            && code.starts_with(VERDICT)
        {
            return t!(self, "ui-case-opened-in-record", label = self.agency_word_for_code(of, name), case);
        }
        let every = self.known.agencies.iter().flat_map(|agency| &agency.words);
        let word = self.own_agency_words().chain(every).find(|word| word.of == of.name() && word.code == code);
        let ours = OWN_LABELS.iter().find(|(name, _)| of == Of::Label && *name == code);
        let word = if self.lang == Lang::Zh { word.map(|word| word.words.as_str()) } else { None };
        word.or_else(|| ours.map(|(_, id)| self.translate(id)))
            .map_or_else(|| code.replace('_', " "), chinese::reword_catch_all_cause)
    }

    /// Every code of this kind that the person's agency has, to choose from.
    pub(crate) fn agency_code_choices(&self, of: Of) -> Choices {
        let mut choices = Choices::new();
        for word in self.own_agency_words().filter(|word| word.of == of.name()) {
            if choices.iter().all(|(code, _)| *code != word.code) {
                choices.push((word.code.clone(), self.agency_word_for_code(of, &word.code)));
            }
        }
        choices
    }

    /// A reason to keep an item, with the agency's words in place of a trigger's code.
    pub(crate) fn replace_trigger_codes(&self, text: String) -> String {
        let in_words =
            |text: String, (code, words)| text.replace(&format!("情形 {code}，"), &format!("情形“{words}”，"));
        self.agency_code_choices(Of::Trigger).into_iter().fold(text, in_words)
    }

    /// The name and the value of a record's fact.
    pub(crate) fn translate_fact(
        &self,
        name: &str,
        value: &str,
        messages: &BTreeMap<String, WireMessage>,
    ) -> (String, String) {
        let value = match name {
            _ if let Some(message) = typed::fact_message_from_wire(name, value, messages) => {
                pages::render_unabridged(self.lang, &message)
            }
            "label" => self.agency_word_for_code(Of::Label, value),
            "device" => self.device_name(value),
            "trigger" => self.agency_word_for_code(Of::Trigger, value),
            "purpose" => self.agency_word_for_code(Of::Purpose, value),
            "activity_kind" => self.agency_word_for_code(Of::Activity, value),
            _ => pages::shorten_instants(&self.lang.translate_fact(&name.replace('_', " "), value)),
        };
        (self.lang.field_label("facts", name), value)
    }

    /// A device's number, or words for what came from no device.
    pub(crate) fn device_name(&self, id: &str) -> String {
        if id == DeviceId::DESK { self.translate("ui-device-desk") } else { id }.to_owned()
    }

    /// The full name of a unit.
    pub(crate) fn unit_name(&self, id: &str) -> String {
        self.known.units.iter().find(|unit| unit.unit_id == id).map_or(id, |unit| &unit.full_name).to_owned()
    }

    /// The units that have not ended, to choose from.
    pub(crate) fn unit_choices(&self) -> Choices {
        let standing = self.known.units.iter().filter(|unit| unit.ended_unix_ms.is_none());
        standing.map(|unit| (unit.unit_id.clone(), unit.full_name.clone())).collect()
    }

    /// People who have one of these roles, to choose from; everybody where no role is named.
    pub(crate) async fn people_choices(&self, roles: &[Role]) -> Choices {
        let fits = |person: &Person| roles.is_empty() || session::has_any_role(person, roles);
        let choice = |person: Person| {
            let name = person.principal_id;
            let roles = self.join_words(person.roles.iter().map(|role| self.role_display_name(role)));
            (name.clone(), t!(self, "ui-name-roles", name, roles))
        };
        self.fetch_people_or_none().await.into_iter().filter(fits).map(choice).collect()
    }

    /// Several words in a row.
    pub(crate) fn join_words(&self, words: impl IntoIterator<Item = String>) -> String {
        words.into_iter().collect::<Vec<_>>().join(self.translate("ui-list-separator"))
    }

    fn own_agency_words(&self) -> impl Iterator<Item = &Word> {
        let unit = &self.me.unit;
        let own = self.known.agencies.iter().filter(move |agency| unit.is_empty() || agency.unit_ids.contains(unit));
        own.flat_map(|agency| &agency.words)
    }
}

fn with_unit_names(mut part: Message, unit_name: &impl Fn(&str) -> String) -> Message {
    if let Message::Phrase(phrase) = &mut part {
        for (name, value) in &mut phrase.arguments {
            if let Message::Text(id) = value
                && (name == "unit" || name.ends_with("_unit"))
            {
                *id = unit_name(id).into();
            }
        }
    }
    part
}

/// A page gives the last day of a period, so a sentence on it must not give the midnight of the next.
fn with_period_ends_as_last_days(mut part: Message) -> Message {
    if let Message::Phrase(phrase) = &mut part
        && PERIOD_ENDS.contains(&&*phrase.id)
    {
        for (_, value) in &mut phrase.arguments {
            if let Message::Time(end) = *value
                && time::format_time(end.0, "%H:%M:%S") == "00:00:00"
            {
                *value = Message::text(time::format_date(end.0 - 1));
            }
        }
    }
    part
}

/// A text with only the last name of each absolute path.
fn strip_folders_from_paths(text: &str) -> String {
    let pieces = text.split_inclusive([' ', '\n', '"', '\'', ':', '：', '“']);
    pieces
        .map(|piece| piece.strip_prefix('/').and_then(|path| path.rsplit_once('/')).map_or(piece, |(_, name)| name))
        .collect()
}

#[cfg(test)]
mod tests {
    use strongroom_types::{UnixMillis, msg};

    use super::*;

    #[test]
    fn a_period_that_ends_at_midnight_is_told_by_its_last_day() {
        let told = |end: &str| {
            let time: UnixMillis = end.parse().expect("a time");
            pages::render_for_browser(Lang::Zh, &with_period_ends_as_last_days(msg!("retention-until-date", time)))
        };
        assert_eq!(told("2027-07-07T00:00:00+08:00"), "至2027-07-06");
        assert_eq!(told("2027-07-07T09:00:00+08:00"), "至2027年7月7日9时");
    }

    #[test]
    fn a_unit_in_a_sentence_has_its_name_and_a_device_keeps_its_number() {
        let message = msg!("device-in-other-unit", device = "U1", unit = "U1");
        let named = with_unit_names(message, &|_| "一大队".to_owned());
        assert_eq!(pages::render_for_browser(Lang::Zh, &named), "设备 U1 属单位 一大队");
    }

    #[test]
    fn every_label_that_fills_a_form_has_words() {
        for label in ["category", "matter", "record_item", "place", "recorder", "officers", "brand_model", "format"] {
            assert!(OWN_LABELS.iter().any(|(name, _)| *name == label), "{label}");
        }
    }

    #[test]
    fn a_failure_names_no_folder() {
        let told = "未能完成：/var/scratch-1/a.jpg: 1/2 / 3 at path \"/tmp/x/b\"";
        assert_eq!(strip_folders_from_paths(told), "未能完成：a.jpg: 1/2 / 3 at path \"b\"");
    }
}
