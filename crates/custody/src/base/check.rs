//! Checks of what people give, and small steps that many rules take.

use std::collections::BTreeMap;

use strongroom_types::{
    Cite, Joint, Message, PrincipalId, Reason, Refusal, Rule, UnixMillis, limits, msg, rows::encode,
};

pub use strongroom_record::sha256;

pub use crate::base::scan::all_rows;

/// SHA-256 of the labels that an item was sealed with: of the CBOR of the map from name to value.
#[must_use]
pub fn labels_digest(labels: &std::collections::BTreeMap<String, String>) -> [u8; 32] {
    sha256(&encode(labels))
}

pub(crate) fn check_text_length(what: Message, text: &str) -> Result<(), Refusal> {
    if text.len() > limits::TEXT_BYTES_MAX {
        return Err(Refusal::invalid(msg!("text-field-too-long", field = what, max = limits::TEXT_BYTES_MAX)));
    }
    Ok(())
}

/// Refuses an empty or too long text that an act must give.
pub(crate) fn check_required_field<'a>(what: Message, text: &str, rule: impl Into<Cite<'a>>) -> Result<(), Refusal> {
    check_text_length(what.clone(), text)?;
    if text.trim().is_empty() {
        Err(missing_field_refusal(what.render_frozen_wording().trim_start_matches("the "), rule))
    } else {
        Ok(())
    }
}

pub(crate) fn join_names(people: &[PrincipalId]) -> String {
    // No name holds a slash.
    people.iter().map(PrincipalId::as_str).collect::<Vec<_>>().join(" / ")
}

pub(crate) fn check_reason(reason: &str) -> Result<(), Refusal> {
    check_text_length(msg!("the-reason"), reason)?;
    if reason.len() > limits::BASIS_BYTES_MAX {
        return Err(Refusal::invalid(msg!("reason-too-long", max = limits::BASIS_BYTES_MAX)));
    }
    if reason.trim().is_empty() {
        refuse!(FieldMissing, Rule::C4, msg!("reason-missing"), msg!("hint-give-reason"));
    }
    Ok(())
}

/// The fields besides the reason, one `name=text` a line. What would end a name or a line is escaped, so that no text
/// can pass for another field.
pub(crate) fn render_form_fields(fields: &BTreeMap<String, String>) -> Option<String> {
    let escaped = |text: &str| text.replace('\\', "\\\\").replace('\n', "\\n");
    let line = |(name, text): (&String, &String)| format!("{}={}", escaped(name).replace('=', "\\="), escaped(text));
    let lines: Vec<_> = fields.iter().filter(|(name, _)| *name != "reason").map(line).collect();
    (!lines.is_empty()).then(|| lines.join("\n"))
}

pub(crate) fn missing_field_refusal<'a>(name: &str, rule: impl Into<Cite<'a>>) -> Refusal {
    Refusal::new(
        Reason::FieldMissing,
        rule,
        msg!("form-field-empty", field = Message::quoted(name)),
        msg!("hint-fill-named-field", field = Message::term(name)),
    )
}

/// Like [`missing_field_refusal`], of all that are.
pub(crate) fn missing_fields_refusal<'a>(names: &[&str], rule: impl Into<Cite<'a>>) -> Refusal {
    match names {
        [name] => missing_field_refusal(name, rule),
        _ => Refusal::new(
            Reason::FieldMissing,
            rule,
            msg!("form-fields-empty", fields = Joint::Comma.join_terms(names)),
            msg!("hint-fill-each-field", fields = Joint::Comma.join_terms(names)),
        ),
    }
}

pub(crate) fn require_text<'a>(name: Message, text: &str, rule: impl Into<Cite<'a>>) -> Result<(), Refusal> {
    check_text_length(name.clone(), text)?;
    if text.trim().is_empty() {
        refuse!(FieldMissing, rule, msg!("input-empty", input = name), msg!("hint-fill-empty-value"));
    }
    Ok(())
}

/// Refuses an observed time in the future; a clock may be a little ahead.
pub(crate) fn refuse_future_time(at: UnixMillis, now: UnixMillis) -> Result<(), Refusal> {
    const AHEAD_MS_MAX: i64 = 10 * 60 * 1000;
    if at.ms_since(now) <= AHEAD_MS_MAX {
        return Ok(());
    }
    Err(Refusal::invalid(msg!("time-in-future", time = at, now)))
}
