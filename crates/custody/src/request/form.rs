//! Checks the items and the form fields of a new request against its profile.

use std::collections::BTreeMap;

use strongroom_profile::{
    acts::{ActRule, RecipientKind, RequestAct},
    fields::{RECIPIENT_KIND, required_handover_fields},
    words::{self, check_label_name},
};
use strongroom_types::{ItemId, Joint, Message, ProfileName, Refusal, Rule, limits, msg};

use crate::{
    base::{
        check::{check_text_length, missing_fields_refusal},
        step::Stop,
    },
    item::{read_sealed, refuse_quarantined},
    keeping::{restriction, transfer::check_rights_over_item},
    registers::{access::PrincipalRow, decision::Decision},
    rulebook::in_force::newest_profile,
};

pub(super) fn check_item_list(items: &[ItemId]) -> Result<(), Refusal> {
    if items.is_empty() || items.len() > limits::REQUEST_ITEMS_MAX {
        return Err(Refusal::invalid(msg!("request-item-count", max = limits::REQUEST_ITEMS_MAX)));
    }
    let mut sorted = items.to_vec();
    sorted.sort_unstable();
    if sorted.windows(2).any(|pair| pair[0] == pair[1]) {
        return Err(Refusal::invalid(msg!("request-duplicate-item")));
    }
    Ok(())
}

/// All items of a request fall under one profile, so that one chain decides.
pub(super) fn require_common_profile(
    decision: &Decision<'_>,
    requester: &PrincipalRow,
    items: &[ItemId],
) -> Result<(ProfileName, u64), Stop> {
    let mut found: Option<ProfileName> = None;
    for id in items {
        let item = read_sealed(&*decision.rows, *id)?;
        check_rights_over_item(&*decision.rows, requester, *id, &item)?;
        refuse_quarantined(*id, &item)?;
        restriction::refuse_removed_before_restore(&*decision.rows, *id)?;
        match &found {
            Some(profile) if *profile != item.retention.profile => {
                return Err(Refusal::invalid(msg!(
                    "request-mixed-profiles",
                    profile,
                    other_profile = item.retention.profile
                ))
                .into());
            }
            Some(_) => {}
            None => found = Some(item.retention.profile.clone()),
        }
    }
    let profile = found.ok_or_else(|| Refusal::invalid(msg!("request-without-items")))?;
    let (version, _) = newest_profile(&*decision.rows, &profile)?;
    Ok((profile, version))
}

/// Where the text names recipients, the form says which of them it is for.
pub(super) fn check_recipient(fields: &BTreeMap<String, String>, rule: &ActRule) -> Result<(), Refusal> {
    let given = fields.get(RECIPIENT_KIND).map(String::as_str);
    if rule.recipients.is_empty() || rule.recipients.iter().any(|kind| given == Some(kind.name())) {
        return Ok(());
    }
    refuse!(
        FieldMissing,
        &rule.source,
        msg!("request-recipient-not-covered", field = Message::quoted(RECIPIENT_KIND)),
        msg!(
            "hint-pass-purpose-field",
            field = Message::term(RECIPIENT_KIND),
            purposes = describe_recipient_kinds(&rule.recipients)
        )
    )
}

/// Refuses a form with empty fields, and names all of them at once.
pub(super) fn require_fields_filled(
    act: RequestAct,
    fields: &BTreeMap<String, String>,
    rule: &ActRule,
) -> Result<(), Refusal> {
    let is_empty = |name: &&str| fields.get(*name).is_none_or(|text| text.trim().is_empty());
    if !is_empty(&RECIPIENT_KIND) {
        check_recipient(fields, rule)?;
    }
    let mut empty: Vec<_> = rule.fields.iter().map(String::as_str).filter(is_empty).collect();
    let by_text = !empty.is_empty() || (!rule.recipients.is_empty() && is_empty(&RECIPIENT_KIND));
    for name in required_handover_fields(act, rule).iter().copied().filter(is_empty) {
        if !empty.contains(&name) {
            empty.push(name);
        }
    }
    // If only the kind of recipient is missing, the next check says what there is.
    if empty.is_empty() || (empty == [RECIPIENT_KIND] && !rule.recipients.is_empty()) {
        return Ok(());
    }
    let refusal =
        if by_text { missing_fields_refusal(&empty, &rule.source) } else { missing_fields_refusal(&empty, Rule::G8) };
    if !empty.contains(&RECIPIENT_KIND) {
        return Err(refusal);
    }
    let known = if rule.recipients.is_empty() { RecipientKind::ALL.to_vec() } else { rule.recipients.clone() };
    let kinds = msg!(
        "hint-allowed-recipient-kinds",
        field = Message::term(RECIPIENT_KIND),
        kinds = describe_recipient_kinds(&known)
    );
    Err(Refusal { remedy: Joint::Semicolon.join([&refusal.remedy, &kinds]), ..refusal })
}

/// Kinds of recipient, each by its code and its words: either may be typed.
fn describe_recipient_kinds(kinds: &[RecipientKind]) -> Message {
    let told = |kind: &RecipientKind| format!("{} {}", kind.name(), words::recipient_kind_chinese_names(*kind)[0]);
    Joint::Comma.join_terms(kinds.iter().map(told))
}

pub(super) fn require_known_recipient_kind(
    act: RequestAct,
    fields: &BTreeMap<String, String>,
    rule: &ActRule,
) -> Result<(), Refusal> {
    if required_handover_fields(act, rule).is_empty() {
        return Ok(());
    }
    let kind = fields.get(RECIPIENT_KIND).map(String::as_str);
    if RecipientKind::ALL.iter().any(|known| kind == Some(known.name())) {
        return Ok(());
    }
    let message = msg!("request-recipient-kind-unknown", field = Message::quoted(RECIPIENT_KIND));
    refuse!(
        FieldMissing,
        Rule::G8,
        message,
        msg!("hint-all-recipient-kinds", kinds = describe_recipient_kinds(&RecipientKind::ALL))
    )
}

pub(super) fn check_field_limits(fields: &BTreeMap<String, String>) -> Result<(), Refusal> {
    if fields.len() > limits::LABELS_MAX {
        return Err(Refusal::invalid(msg!("request-too-many-fields", max = limits::LABELS_MAX)));
    }
    for (name, text) in fields {
        check_label_name(name)?;
        check_text_length(Message::text(name), text)?;
    }
    Ok(())
}
