//! The agency chooses what its regulation leaves open. The result is a version like any other: signed, approved, and a day later in force.

use strongroom_profile::act::Act;
use strongroom_proto::admin::ShowProfileRequest;
use strongroom_types::Role;
use toml_edit::{Array, DocumentMut, InlineTable, Table, value};

use crate::form::{Field, Form};
use crate::parts::matter::address_of;
use crate::reply::Answer;
use crate::screens::people::roles;
use crate::visit::Visit;

const ACTS: [&str; 5] = ["view", "copy", "transfer", "provide", "publish"];

pub(super) async fn choose(v: &Visit) -> Answer {
    let text = v.ask(ShowProfileRequest { name: v.text("id") }).await?.toml;
    let mut toml: DocumentMut = text.parse().map_err(|error: toml_edit::TomlError| v.mistake(error.to_string()))?;
    let is_open = |item: Option<&toml_edit::Item>| item.is_none_or(|item| item.get("unspecified").is_some());
    let open: Vec<_> =
        ACTS.into_iter().filter(|act| is_open(toml.get("acts").and_then(|acts| acts.get(act)))).collect();
    let (title, has_floor) =
        (v.t("确定制度没有规定的事项", "Choose what the text leaves open"), !is_open(toml.get("floor")));
    let who = |name: &str, words: &str, offered: &[Role], usual: Role| {
        Field::several(name, words, roles(v, offered)).preset(usual.name())
    };
    Form::new(title, address_of("profile", v.get("id")))
        .field(Field::text("basis", v.t("依据（本机关的文件及文号）", "The agency's decision, with its number")))
        .fields(
            (!has_floor)
                .then(|| Field::number("months", v.t("最低保存期限（月）", "Kept at least, in months")).optional()),
        )
        .field(Field::several("acts", v.t("适用于", "For"), v.values("request act", &open)).optional())
        .field(who("requesters", v.t("谁可以申请", "Who may ask"), Act::RequestSubmit.roles(), Role::Legal))
        .field(who(
            "approvers",
            v.t("由谁批准（其中一人）", "Who approves (one of them)"),
            &[Role::UnitHead, Role::Legal, Role::Approver, Role::Head],
            Role::Head,
        ))
        .field(who("executors", v.t("由谁提供", "Who hands out"), &[Role::Custodian, Role::Archivist], Role::Custodian))
        .field(Field::number("valid-days", v.t("批准后有效天数", "Days for which an approval is good")).preset("30"))
        .field(Field::number("uses", v.t("可用次数", "Uses")).preset("1"))
        .button(v.t("下一步：核对影响", "See what it changes"))
        .filled(v)?;
    let chosen = v.all("acts");
    for act in open.iter().filter(|act| chosen.iter().any(|one| one == *act)) {
        let rule = settled(v, &mut toml["acts"][act], "C5");
        let [requesters, approvers, executors] =
            ["requesters", "approvers", "executors"].map(|name| Array::from_iter(v.all(name)));
        rule["approvers"] = match approvers.get(0).filter(|_| approvers.len() == 1) {
            Some(only) => value(only.clone()),
            None => value(InlineTable::from_iter([("any", approvers)])),
        };
        (rule["requesters"], rule["executors"]) = (value(requesters), value(executors));
        for name in ["valid-days", "uses"] {
            rule[name] = value(v.parse::<i64>(name)?);
        }
    }
    if let Some(months) = v.optional::<i64>("months")?.filter(|_| !has_floor) {
        settled(v, &mut toml["floor"], "C4")["months"] = value(months);
    }
    if toml.to_string() == text {
        return Err(v.mistake(v.t("没有选择任何事项", "Nothing was chosen")));
    }
    super::submit(v, title, toml.to_string()).await
}

/// The section, which keeps its article and names the agency's decision.
fn settled<'a>(v: &Visit, section: &'a mut toml_edit::Item, rule: &str) -> &'a mut toml_edit::Item {
    let cited = |name, or: &str| value(section.get(name).and_then(toml_edit::Item::as_str).unwrap_or(or));
    let (rule, article, note) =
        (cited("rule", rule), cited("article", &v.text("basis")), value(format!("本机关确定：{}", v.text("basis"))));
    *section =
        Table::from_iter([("interpreted", value(true)), ("note", note), ("rule", rule), ("article", article)]).into();
    section
}
