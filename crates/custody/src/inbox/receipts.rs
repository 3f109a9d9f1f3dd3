//! Packages without a receipt that says when they were handed over. They are a task only where a register asks for that
//! time (R-000-25b), since nothing but the receipt gives it.

use std::collections::{BTreeMap, BTreeSet};

use strongroom_profile::{act::Act, inbox::Kind};
use strongroom_types::{RequestId, time::DAY_MS};

use crate::{
    base::step::Stop,
    inbox::{desk::Desk, entry::Entry},
    registers::access,
    request::{
        self,
        package::{PACKAGE_PLANS, PACKAGES, PackageRow},
    },
};

/// No index lists unsigned packages, so older ones are left to the list of packages.
const SHOWN_MS: i64 = 90 * DAY_MS;

/// One entry for each request. A disc can be made again, so the receipt of any of its packages counts for it.
/// The register has one time for the whole request, so one receipt with a time is enough.
pub(super) fn add_missing_receipt_entries(desk: &mut Desk<'_>) -> Result<(), Stop> {
    let mut signed = BTreeSet::new();
    let mut unsigned = Vec::new();
    let disc = |row: &PackageRow| (row.request, row.bag.number, row.bag.count);
    desk.walk_raw_rows(PACKAGES.id, Vec::new(), &mut |desk, _, value| {
        let row = PACKAGES.decode(value)?;
        let is_recent = desk.now.ms_since(row.at) < SHOWN_MS;
        let is_signed_for = !row.receipts.is_empty()
            && PACKAGE_PLANS.read(desk.rows, &row.request)?.is_some_and(|plan| plan.handed_over.is_some());
        if is_signed_for {
            signed.insert(disc(&row));
        } else if is_recent {
            unsigned.push(row);
        }
        Ok(is_recent)
    })?;
    let mut newest = BTreeMap::<RequestId, PackageRow>::new();
    for row in unsigned.into_iter().filter(|row| !signed.contains(&disc(row))) {
        newest.entry(row.request).or_insert(row);
    }
    for package in newest.into_values() {
        if desk.may_continue_else_mark_cut() {
            add_receipt_entry(desk, package)?;
        }
    }
    Ok(())
}

/// It is the maker's task, and that of whoever could have made it once the maker has left.
fn add_receipt_entry(desk: &mut Desk<'_>, package: PackageRow) -> Result<(), Stop> {
    let has_left = access::read_principal(desk.rows, &package.by)?.is_some_and(|maker| maker.revoked_at.is_some());
    if package.by != desk.who.id && !has_left {
        return Ok(());
    }
    let row = request::read(desk.rows, package.request)?;
    let rule = request::act_rule_of_request(desk.rows, &row)?;
    let could_make = rule.executors.iter().any(|role| desk.has_role(*role))
        && request::units_of_items(desk.rows, &row)?.iter().all(|unit| desk.who.covers_unit(unit));
    if rule.registered.iter().any(|field| field == "transferred_at") && (could_make || !has_left) {
        let entry = Entry::new(Kind::FileReceipt, &row.id).with_initiator(&package.by, package.at, package.seq);
        let entry = Entry { text: package.receiver, items: row.items.len() as u64, rule: rule.source.rule, ..entry };
        desk.add_entry(entry, Act::PackageReceive);
    }
    Ok(())
}
