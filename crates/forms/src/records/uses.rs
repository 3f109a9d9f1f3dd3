//! The registers of what was shown and what was handed over, oldest line first.

use std::collections::BTreeMap;

use bytes::Bytes;
use strongroom_i18n::{Lang, hand_over, reasons};
use strongroom_proto::{
    package::{ListPackagesRequest, Package},
    report::{ListUsesRequest, Use},
    request::ShowRequestRequest,
};

use super::{FormSubject, Reader, items, items::Mention};
use crate::{
    Facts, FieldValues, FormError, Kind,
    facts::{distinct_nonempty, first_filled, set_printed_text, text_or, time, values},
};

/// The office that a request names, and so its approvers. It goes before what whoever hands out has typed.
pub(crate) const APPROVED_ORG: &str = "approved_org";
/// Field names in profiles for the office that gets footage, and the person who views it.
pub(crate) const RECEIVING_ORG: [&str; 6] =
    [APPROVED_ORG, "receiving_org", "viewer_org", "viewer_dept", "applicant_unit", "recipient"];
const VIEWER: [&str; 2] = ["viewer", "applicant"];

pub(crate) async fn fetch_form_facts(
    reader: &mut Reader<'_>,
    kind: Kind,
    about: &FormSubject,
) -> Result<Facts, FormError> {
    let mut facts = reader.new_facts_for_unit(&about.subject, &about.form_number()).await?;
    facts.values = values! { department: reader.unit_name(&facts.unit), period: about.describe_period() };
    // It has every view, whichever of the agency's registers it stands in.
    if let Some(own) = facts.agency.forms.get_mut("view_register") {
        own.title = Kind::ViewRegister.title().to_owned();
    }
    let mut lines = Vec::new();
    let (from_unix_ms, to_unix_ms) = about.period_bounds_ms();
    let acts: &[&str] = if kind == Kind::ViewRegister { &["view"] } else { &["transfer", "provide"] };
    for act in acts {
        let unit_id = facts.unit.clone();
        let act = (*act).to_owned();
        lines.extend(
            reader.list_all(ListUsesRequest { unit_id, act, from_unix_ms, to_unix_ms, ..Default::default() }).await?,
        );
    }
    lines.sort_by_key(|line| line.record_seq);
    let mut names = BTreeMap::new();
    for line in lines {
        let mut row = filled_fields(&line);
        if (kind == Kind::TransferRegister || first_filled(&row, &RECEIVING_ORG).is_empty())
            && !line.request_id.is_empty()
        {
            let shown = reader.call_if_visible(ShowRequestRequest { request_id: line.request_id.clone() }).await?;
            row.extend(shown.and_then(|shown| Some(approved_org_entry(&shown.request?.fields))));
        }
        row.extend(line_values(reader, &line, &row));
        if kind == Kind::TransferRegister {
            row.remove("transferred_at");
            let mut packed = package_values(reader, &line).await?;
            // A receiver who was registered stays. Whoever signed in their place stands under 回执.
            packed.retain(|name, text| !text.is_empty() && (name != "receiver" || !row.contains_key(name)));
            row.extend(packed);
        } else if first_filled(&row, &["content_viewed"]).is_empty() {
            let Mention { text, printed } = summarise_shown_items(reader, &line, &mut names).await?;
            row.insert("content_viewed".to_owned(), text);
            set_printed_text(&mut row, "content_viewed", printed);
        }
        facts.rows.push(row);
    }
    Ok(facts)
}

/// The entry for the office that these fields of a request name. Its text may be empty.
pub(crate) fn approved_org_entry(asked: &FieldValues) -> (String, String) {
    (APPROVED_ORG.to_owned(), first_filled(asked, &["receiving_org", "recipient"]).to_owned())
}

/// The fields of a line that have a text.
pub(crate) fn filled_fields(line: &Use) -> FieldValues {
    let filled = line.fields.iter().filter(|field| !field.text.is_empty());
    filled.map(|field| (field.name.clone(), field.text.clone())).collect()
}

/// The packages that were made for a line's request, and who signed for each.
async fn package_values(reader: &Reader<'_>, line: &Use) -> Result<FieldValues, FormError> {
    let mut packages: Vec<Package> = Vec::new();
    for item in &line.item_ids {
        if packages.iter().all(|package| !package.item_ids.contains(item)) {
            let listed = reader.list_all(ListPackagesRequest { item_id: item.clone(), ..Default::default() }).await?;
            packages.extend(listed.into_iter().filter(|package| package.request_id == line.request_id));
        }
    }
    packages.sort_by_key(|package| package.record_seq);
    packages.dedup_by_key(|package| package.record_seq);
    let mut numbers = Vec::new();
    let mut receipts = Vec::new();
    for package in &packages {
        let part = format!("{}/{}", package.bag, package.bags);
        numbers.push(format!("{} {part}\n{}", package.request_id, hex::encode(&package.digest)));
        for receipt in hand_over::distinct_receipts(&package.receipts) {
            receipts.push(format!("{part}：{} 签收，{} 登记", receipt.signer, time(receipt.filed_at_unix_ms)));
        }
    }
    let signers =
        distinct_nonempty(packages.iter().flat_map(|package| &package.receipts).map(|receipt| receipt.signer.as_str()));
    let times: Vec<_> = packages.iter().filter_map(hand_over_time_text).collect();
    Ok(values! {
        package_no: numbers.join("\n"),
        acknowledged: receipts.join("\n"),
        receiver: signers.join("、"),
        transferred_at: distinct_nonempty(times.iter().map(String::as_str)).join("\n"),
    })
}

/// By the latest receipt that says when. Midnight stands for a day.
fn hand_over_time_text(package: &Package) -> Option<String> {
    let at = package.receipts.iter().rev().find_map(|receipt| receipt.handed_over_unix_ms)?;
    Some(time(at).trim_end_matches(" 00:00:00").to_owned())
}

/// What a line showed, where no register says so. `names` has the items of earlier lines.
async fn summarise_shown_items(
    reader: &Reader<'_>,
    line: &Use,
    names: &mut BTreeMap<Bytes, Mention>,
) -> Result<Mention, FormError> {
    // One more than a summary names, so that it ends in 等.
    let told = &line.item_ids[..line.item_ids.len().min(items::CONTENTS_MAX + 1)];
    for id in told {
        if !names.contains_key(id) {
            names.insert(id.clone(), items::fetch_item_mention(reader, id).await?);
        }
    }
    let texts: Vec<_> = told.iter().map(|id| names[id].text.as_str()).collect();
    let printed: Vec<_> = told.iter().map(|id| names[id].printed.as_str()).collect();
    let count = line.item_ids.len();
    Ok(Mention { text: items::summarise_contents(&texts, count), printed: items::summarise_contents(&printed, count) })
}

fn line_values(reader: &Reader<'_>, line: &Use, registered: &FieldValues) -> FieldValues {
    let approvers = line.approvers.iter().map(|one| one.rsplit_once(" (").map_or(one.as_str(), |(name, _)| name));
    let org = reader.unit_name(first_filled(registered, &RECEIVING_ORG));
    let person = first_filled(registered, &VIEWER);
    values! {
        viewer_org: org,
        receiving_org: org,
        viewer: text_or(person, text_or(&line.requester, &line.by)),
        reason: Lang::Zh.render(&reasons::describe_use_reason(line)),
        viewed_at: time(line.at_unix_ms),
        provided_at: time(line.at_unix_ms),
        content_viewed: first_filled(registered, &["content_viewed", "content_copied"]),
        approvers: distinct_nonempty(approvers).join("、"),
        by: line.by,
        record: line.record_seq,
    }
}
