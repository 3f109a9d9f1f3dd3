//! The registers of what was shown and what was handed over, oldest line first.

use std::collections::BTreeMap;

use bytes::Bytes;
use strongroom_proto::{
    package::{ListPackagesRequest, Package},
    report::{ListUsesRequest, Use},
    request::ShowRequestRequest,
};

use super::{FormSubject, Reader, items};
use crate::{
    Facts, FieldValues, FormError, Kind,
    facts::{distinct, first, or, time, values},
};

/// The office that a request names, and so its approvers. It goes before what whoever hands out has typed.
const APPROVED_ORG: &str = "approved_org";
/// Field names in profiles for the office that gets footage, and the person who views it.
pub(crate) const RECEIVING_ORG: [&str; 6] =
    [APPROVED_ORG, "receiving_org", "viewer_org", "viewer_dept", "applicant_unit", "recipient"];
const VIEWER: [&str; 2] = ["viewer", "applicant"];

pub(super) async fn facts(reader: &mut Reader<'_>, kind: Kind, about: &FormSubject) -> Result<Facts, FormError> {
    let mut facts = reader.begin(&about.subject, &about.number()).await?;
    facts.values = values! { department: reader.unit_name(&facts.unit), period: about.period_words() };
    // It has every view, whichever of the agency's registers it stands in.
    if let Some(own) = facts.agency.forms.get_mut("view_register") {
        own.title = Kind::ViewRegister.title().to_owned();
    }
    let (mut lines, (from_unix_ms, to_unix_ms)) = (Vec::new(), about.bounds());
    let acts: &[&str] = if kind == Kind::ViewRegister { &["view"] } else { &["transfer", "provide"] };
    for act in acts {
        let (unit_id, act) = (facts.unit.clone(), (*act).to_owned());
        lines.extend(
            reader.all(ListUsesRequest { unit_id, act, from_unix_ms, to_unix_ms, ..Default::default() }).await?,
        );
    }
    lines.sort_by_key(|line| line.record_seq);
    let mut names = BTreeMap::new();
    for line in lines {
        let mut row = registered(&line);
        if (kind == Kind::TransferRegister || first(&row, &RECEIVING_ORG).is_empty()) && !line.request_id.is_empty() {
            let shown = reader.ask_if_there(ShowRequestRequest { request_id: line.request_id.clone() }).await?;
            row.extend(shown.and_then(|shown| Some(approved_org(&shown.request?.fields))));
        }
        row.extend(of_line(reader, &line, &row));
        if kind == Kind::TransferRegister {
            row.remove("transferred_at");
            let mut packed = of_packages(reader, &line).await?;
            // A receiver who was registered stays. Whoever signed in their place stands under 回执.
            packed.retain(|name, text| !text.is_empty() && (name != "receiver" || !row.contains_key(name)));
            row.extend(packed);
        } else if first(&row, &["content_viewed"]).is_empty() {
            row.insert("content_viewed".to_owned(), contents(reader, &line, &mut names).await?);
        }
        facts.rows.push(row);
    }
    Ok(facts)
}

/// The entry for the office that these fields of a request name. Its text may be empty.
pub(crate) fn approved_org(asked: &FieldValues) -> (String, String) {
    (APPROVED_ORG.to_owned(), first(asked, &["receiving_org", "recipient"]).to_owned())
}

/// The fields of a line that have a text.
pub(crate) fn registered(line: &Use) -> FieldValues {
    let filled = line.fields.iter().filter(|field| !field.text.is_empty());
    filled.map(|field| (field.name.clone(), field.text.clone())).collect()
}

/// The packages that were made for a line's request, and who signed for each.
async fn of_packages(reader: &Reader<'_>, line: &Use) -> Result<FieldValues, FormError> {
    let mut packages: Vec<Package> = Vec::new();
    for item in &line.item_ids {
        if packages.iter().all(|package| !package.item_ids.contains(item)) {
            let listed = reader.all(ListPackagesRequest { item_id: item.clone(), ..Default::default() }).await?;
            packages.extend(listed.into_iter().filter(|package| package.request_id == line.request_id));
        }
    }
    packages.sort_by_key(|package| package.record_seq);
    packages.dedup_by_key(|package| package.record_seq);
    let (mut numbers, mut receipts) = (Vec::new(), Vec::new());
    for package in &packages {
        let part = format!("{}/{}", package.bag, package.bags);
        numbers.push(format!("{} {part}\n{}", package.request_id, hex::encode(&package.digest)));
        for receipt in &package.receipts {
            receipts.push(format!("{part}：{} 签收，{} 登记", receipt.signer, time(receipt.filed_at_unix_ms)));
        }
    }
    let signers =
        distinct(packages.iter().flat_map(|package| &package.receipts).map(|receipt| receipt.signer.as_str()));
    let times: Vec<_> = packages.iter().filter_map(handed_over).collect();
    Ok(values! {
        package_no: numbers.join("\n"),
        acknowledged: receipts.join("\n"),
        receiver: signers.join("、"),
        transferred_at: distinct(times.iter().map(String::as_str)).join("\n"),
    })
}

/// By the latest receipt that says when. Midnight stands for a day.
fn handed_over(package: &Package) -> Option<String> {
    let at = package.receipts.iter().rev().find_map(|receipt| receipt.handed_over_unix_ms)?;
    Some(time(at).trim_end_matches(" 00:00:00").to_owned())
}

/// What a line showed, where no register says so. `names` has the items of earlier lines.
async fn contents(reader: &Reader<'_>, line: &Use, names: &mut BTreeMap<Bytes, String>) -> Result<String, FormError> {
    // One more than a summary names, so that it ends in 等.
    let told = &line.item_ids[..line.item_ids.len().min(items::CONTENTS_MAX + 1)];
    for id in told {
        if !names.contains_key(id) {
            names.insert(id.clone(), items::named(reader, id).await?);
        }
    }
    Ok(items::summary(&told.iter().map(|id| names[id].as_str()).collect::<Vec<_>>(), line.item_ids.len()))
}

fn of_line(reader: &Reader<'_>, line: &Use, registered: &FieldValues) -> FieldValues {
    let approvers = line.approvers.iter().map(|one| one.rsplit_once(" (").map_or(one.as_str(), |(name, _)| name));
    let (org, person) = (reader.unit_name(first(registered, &RECEIVING_ORG)), first(registered, &VIEWER));
    values! {
        viewer_org: org,
        receiving_org: org,
        viewer: or(person, or(&line.requester, &line.by)),
        // An approver or an executor types no reason: the record has only the request's number.
        reason: match line.basis.as_str() {
            "approving" => format!("审批申请 {}", line.reason),
            "checking" => format!("交出前核对申请 {} 的遮挡件", line.reason),
            _ => line.reason.clone(),
        },
        viewed_at: time(line.at_unix_ms),
        provided_at: time(line.at_unix_ms),
        content_viewed: first(registered, &["content_viewed", "content_copied"]),
        approvers: distinct(approvers).join("、"),
        by: line.by,
        record: line.record_seq,
    }
}
