//! The agency chooses what its regulation leaves open. The result is a version like any other: signed, approved, and a day later in force.

use strongroom_profile::act::Act;
use strongroom_proto::admin::ShowProfileRequest;
use strongroom_types::{Role, Rule};
use toml_edit::{Array, DocumentMut, InlineTable, Table, value};

use crate::form::{Field, Form};
use crate::page_request::PageRequest;
use crate::parts::matter::address_by_kind_and_id;
use crate::reply::Answer;
use crate::screens::people::role_choices;

const ACTS: [&str; 5] = ["view", "copy", "transfer", "provide", "publish"];

pub(super) async fn ask_and_propose_unspecified_rules(v: &PageRequest) -> Answer {
    let text = v.call_cluster(ShowProfileRequest { name: v.param_line("id") }).await?.toml;
    let mut toml: DocumentMut =
        text.parse().map_err(|error: toml_edit::TomlError| v.invalid_input_error(error.to_string()))?;
    let title = v.translate("profile-settle-title");
    let open = unspecified_acts(&toml);
    let has_floor = !is_unspecified(toml.get("floor"));
    let who = |name: &str, words: &str, offered: &[Role], usual: Role| {
        Field::multi_select(name, words, role_choices(v, offered)).with_initial_value(usual.name())
    };
    Form::new(title, address_by_kind_and_id("profile", v.param("id")))
        .with_field(Field::text("basis", v.translate("profile-agency-decision-with-number")))
        .with_fields((!has_floor).then(|| Field::number("months", v.translate("profile-minimum-months")).optional()))
        .with_field(
            Field::multi_select("acts", v.translate("profile-for"), v.code_choices("request act", &open)).optional(),
        )
        .with_field(who("requesters", v.translate("profile-who-may-ask"), Act::RequestSubmit.roles(), Role::Legal))
        .with_field(who(
            "approvers",
            v.translate("profile-who-approves-one-them"),
            &[Role::UnitHead, Role::Legal, Role::Approver, Role::Head],
            Role::Head,
        ))
        .with_field(who(
            "executors",
            v.translate("profile-who-hands-out"),
            &[Role::Custodian, Role::Archivist],
            Role::Custodian,
        ))
        .with_field(Field::number("valid-days", v.translate("profile-approval-days")).with_initial_value("30"))
        .with_field(Field::number("uses", v.translate("profile-uses")).with_initial_value("1"))
        .with_button_label(v.translate("profile-see-what-it-changes"))
        .show_until_filled(v)?;
    let chosen = v.param_values("acts");
    for act in open.iter().filter(|act| chosen.iter().any(|one| one == *act)) {
        let rule = reset_section_as_decided(v, &mut toml["acts"][act], Rule::C5);
        let [requesters, approvers, executors] =
            ["requesters", "approvers", "executors"].map(|name| Array::from_iter(v.param_values(name)));
        rule["approvers"] = match approvers.get(0) {
            Some(only) if approvers.len() == 1 => value(only.clone()),
            _ => value(InlineTable::from_iter([("any", approvers)])),
        };
        (rule["requesters"], rule["executors"]) = (value(requesters), value(executors));
        for name in ["valid-days", "uses"] {
            rule[name] = value(v.parse_param::<i64>(name)?);
        }
    }
    if let Some(months) = v.parse_optional_param::<i64>("months")?
        && !has_floor
    {
        reset_section_as_decided(v, &mut toml["floor"], Rule::C4)["months"] = value(months);
    }
    if toml.to_string() == text {
        return Err(v.invalid_input_error(v.translate("profile-nothing-was-chosen")));
    }
    super::preview_then_propose(v, title, toml.to_string()).await
}

/// Whether a profile leaves open anything that the form can settle.
pub(super) fn has_unspecified_sections(text: &str) -> bool {
    text.parse().is_ok_and(|toml: DocumentMut| is_unspecified(toml.get("floor")) || !unspecified_acts(&toml).is_empty())
}

fn unspecified_acts(toml: &DocumentMut) -> Vec<&'static str> {
    ACTS.into_iter().filter(|act| is_unspecified(toml.get("acts").and_then(|acts| acts.get(act)))).collect()
}

fn is_unspecified(section: Option<&toml_edit::Item>) -> bool {
    section.is_none_or(|section| section.get("unspecified").is_some())
}

/// The section, which keeps its article and names the agency's decision.
fn reset_section_as_decided<'a>(
    v: &PageRequest,
    section: &'a mut toml_edit::Item,
    rule: Rule,
) -> &'a mut toml_edit::Item {
    let cited = |name, or: &str| value(section.get(name).and_then(toml_edit::Item::as_str).unwrap_or(or));
    let rule = cited("rule", rule.id());
    let article = cited("article", &v.param_line("basis"));
    let note = value(format!("本机关确定：{}", v.param_line("basis")));
    *section =
        Table::from_iter([("interpreted", value(true)), ("note", note), ("rule", rule), ("article", article)]).into();
    section
}
