//! Quotas and free space. The rules are in `custody::item::quota`.

use strongroom_custody::item::{
    index::IndexCoverage,
    quota::{self, COUNTED, DEFAULTS, Quota, QuotaHolder, QuotaUsage},
};
use strongroom_proto::{
    cluster::*,
    report::{ListStoredRequest, ListStoredResponse, Stored},
};

use super::prelude::*;
use crate::node::Node;

/// The most holders near their quota that a status names.
const NAMED_MAX: usize = 5;
/// Disks that will be full sooner than new ones can be bought are a concern.
const FULL_DAYS_MIN: u64 = 90;

pub(super) fn parse_quota_command(asked: SetQuotaRequest) -> Result<SetQuota, Refusal> {
    let holder = match asked.holder.ok_or_else(|| Refusal::invalid(msg!("quota-holder-missing")))? {
        set_quota_request::Holder::PrincipalId(name) => {
            QuotaHolder::Principal((name != "*").then(|| convert::parse_text("principal_id", &name)).transpose()?)
        }
        set_quota_request::Holder::UnitId(name) => {
            QuotaHolder::Unit((name != "*").then(|| convert::parse_text("unit_id", &name)).transpose()?)
        }
    };
    let quota = Quota { stored_bytes: asked.stored_max_bytes, daily_bytes: asked.daily_max_bytes };
    Ok(SetQuota { holder, quota, reason: asked.reason })
}

pub(super) fn list(look: &ReadContext<'_>, _: ListQuotasRequest) -> Result<ListQuotasResponse, Stop> {
    let told = |holder: &QuotaHolder, quota: Quota| {
        let (kind, name) = holder.kind_and_name();
        let stored_max_bytes = quota.stored_bytes;
        let daily_max_bytes = quota.daily_bytes;
        QuotaUse {
            kind: kind.to_owned(),
            name: name.to_owned(),
            stored_max_bytes,
            daily_max_bytes,
            ..QuotaUse::default()
        }
    };
    let defaults = DEFAULTS.read(look.rows, &())?.unwrap_or_default();
    let usual = [QuotaHolder::Principal(None), QuotaHolder::Unit(None)]
        .map(|holder| told(&holder, defaults.effective_quota(&holder, Quota::default())));
    let used =
        quota::all_usages(look.rows, look.now()?)?.into_iter().map(|QuotaUsage { account, today_bytes, quota }| {
            QuotaUse { stored_bytes: account.stored_bytes, today_bytes, ..told(&account.holder, quota) }
        });
    let counting = COUNTED.read(look.rows, &())? != Some(IndexCoverage::All);
    Ok(ListQuotasResponse { quotas: usual.into_iter().chain(used).collect(), counting })
}

pub(super) fn list_stored_bytes_by_unit(
    look: &ReadContext<'_>,
    _: ListStoredRequest,
) -> Result<ListStoredResponse, Stop> {
    let of_unit = |QuotaUsage { account, quota, .. }| match account.holder {
        QuotaHolder::Unit(Some(unit)) if look.principal.covers_unit(&unit) => Some(Stored {
            unit_id: unit.to_string(),
            stored_bytes: account.stored_bytes,
            stored_max_bytes: quota.stored_bytes,
        }),
        QuotaHolder::Unit(_) | QuotaHolder::Principal(_) => None,
    };
    let free_bytes = DEFAULTS.read(look.rows, &())?.and_then(|row| row.free_bytes);
    Ok(ListStoredResponse {
        units: quota::all_usages(look.rows, look.now()?)?.into_iter().filter_map(of_unit).collect(),
        free_bytes,
    })
}

pub(super) fn status_concerns(node: &Node, rows: &dyn Rows) -> Result<Vec<Message>, RowError> {
    let mut concerns: Vec<_> = quota::all_usages(rows, node.time_for_deadlines(rows)?)?
        .iter()
        .filter_map(QuotaUsage::near_limit_warning)
        .collect();
    if let count @ 1.. = concerns.len().saturating_sub(NAMED_MAX) {
        concerns.splice(NAMED_MAX.., [msg!("quota-more-holders", count)]);
    }
    let soon = node.samples.days_until_full().filter(|days| *days < FULL_DAYS_MIN);
    concerns.extend(soon.map(|days| msg!("disks-full-soon", days)));
    Ok(concerns)
}
