//! Reads a chain of approvers from a profile's file.

use strongroom_types::{Message, msg};
use toml::de::DeValue;

use crate::{
    act::Act,
    chain::{Chain, NOBODY},
    reader::{Section, SpannedValue},
};

/// Most steps that a chain is nested: `all` of (`any` of (`all` of roles)).
const DEPTH_MAX: usize = 3;

/// Reads `approvers = "head"`, `["legal", "approver"]` (all of them), `{ any = [...] }`, `{ all = [...] }` or `"none"`.
pub(crate) fn read_approval_chain(section: &Section<'_>, key: &'static str) -> Chain {
    let Some(value) = section.read_raw_value(key) else {
        section.note_mistake(key, msg!("profile-approvers-missing"));
        return Chain::All(Vec::new());
    };
    if value.get_ref().as_str() == Some(NOBODY) {
        return Chain::All(Vec::new());
    }
    let chain = read_chain_node(section, key, value, 0);
    let roles = chain.roles();
    if roles.is_empty() {
        section.note_mistake(key, msg!("profile-chain-empty"));
    }
    if let Some(role) = roles.iter().enumerate().find(|(at, role)| roles[..*at].contains(role)).map(|(_, role)| role) {
        section.note_mistake(key, msg!("profile-approver-duplicate", role = Message::term(role)));
    }
    if let Some(role) = roles.iter().find(|role| !Act::RequestApprove.roles().contains(role)) {
        section.note_mistake(
            key,
            msg!(
                "profile-role-cannot-approve",
                role = Message::term(role),
                act = Message::term(Act::RequestApprove.name())
            ),
        );
    }
    chain
}

fn read_chain_node(section: &Section<'_>, key: &str, value: &SpannedValue<'_>, depth: usize) -> Chain {
    let parts = |list: &[SpannedValue<'_>]| -> Vec<Chain> {
        list.iter().map(|value| read_chain_node(section, key, value, depth + 1)).collect()
    };
    match value.get_ref() {
        DeValue::String(_) => section.parse_role_value(key, value).map_or_else(|| Chain::All(Vec::new()), Chain::Role),
        DeValue::Array(list) if depth <= DEPTH_MAX => unwrap_single_part(Chain::All(parts(list))),
        DeValue::Table(table) if depth <= DEPTH_MAX && table.len() == 1 => {
            let (name, list) = table.iter().next().expect("it has one");
            match (name.get_ref().as_ref(), list.get_ref()) {
                ("all", DeValue::Array(list)) => unwrap_single_part(Chain::All(parts(list))),
                ("any", DeValue::Array(list)) => unwrap_single_part(Chain::Any(parts(list))),
                _ => note_invalid_and_return_empty_chain(section, key),
            }
        }
        _ => note_invalid_and_return_empty_chain(section, key),
    }
}

/// A list of one is that one.
fn unwrap_single_part(chain: Chain) -> Chain {
    match chain {
        Chain::All(mut parts) | Chain::Any(mut parts) if parts.len() == 1 => parts.remove(0),
        other => other,
    }
}

fn note_invalid_and_return_empty_chain(section: &Section<'_>, key: &str) -> Chain {
    section.note_mistake(key, msg!("profile-chain-invalid"));
    Chain::All(Vec::new())
}
