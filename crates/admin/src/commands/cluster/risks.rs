//! The moves that a change of machines would cause, and the risks of each class.

use strongroom_client::Failure;
use strongroom_i18n::cell::{self, Cell};
use strongroom_i18n::table::Page;
use strongroom_i18n::{columns, fields, json};
use strongroom_proto::cluster::{ClassRisk, PlanMachineResponse, RemovedMedium};
use strongroom_proto::typed;
use strongroom_terminal::session::Globals;
use strongroom_terminal::shown;
use strongroom_types::{Joint, Message, msg};

pub(crate) fn show_plan(globals: &Globals, planned: &PlanMachineResponse) -> Result<(), Failure> {
    let mut json = json::of(planned);
    json["possible"] = planned.reason.is_empty().into();
    let output = globals.output();
    output.show(&json, |page| {
        if !planned.reason.is_empty() {
            let message = typed::read(&planned.message, planned.message_typed.as_ref());
            let remedy = typed::read(&planned.remedy, planned.remedy_typed.as_ref());
            page.line(shown::refused(output.lang, [&planned.reason, &planned.rule], message, remedy));
            return;
        }
        page.fields(fields![
            volumes_that_move: planned.moving_volumes, size: cell::size(planned.moving_bytes),
            lasts: lasts(planned.lasts_ms),
        ]);
        if planned.fullest_permille > 0 {
            page.print(fullness(planned));
        }
        if planned.stuck_volumes > 0 {
            page.print(without_place(planned.stuck_volumes));
        }
        left_behind(&planned.leaving_media).into_iter().for_each(|line| page.print(line));
        show_risks(page, &planned.risks);
        if planned.risks_afterwards != planned.risks {
            page.line("");
            page.print(msg!("label-risks-after-change"));
            show_risks(page, &planned.risks_afterwards);
        }
    })
}

/// What is still on the media that a change takes out of the cluster, and what must become of them.
pub(super) fn left_behind(media: &[RemovedMedium]) -> Vec<Message> {
    let told = |one: &RemovedMedium| {
        let (medium, node) = (super::status::medium(one), &one.node);
        match (one.disk_id.is_empty(), one.holds_data) {
            (true, _) => msg!("removed-replica-holds-keys", node),
            (false, Some(false)) => msg!("removed-disk-has-erased", medium, node),
            (false, Some(true) | None) => msg!("removed-disk-holds-shards", medium, node),
        }
    };
    media.iter().map(told).chain((!media.is_empty()).then(|| msg!("hint-sign-removed-media"))).collect()
}

/// Shows how many more losses the volumes of each class survive.
pub(crate) fn show_risks(page: &mut Page, risks: &[ClassRisk]) {
    let volumes = |risk: &ClassRisk| {
        Joint::Comma.of(by_spares(risk.unreadable_volumes, &risk.volumes_by_spares, |count, spares| {
            msg!("risk-volumes-with-spares", count, spares)
        }))
    };
    let items = |risk: &ClassRisk| {
        let items = by_spares(risk.unreadable_items, &risk.weakened_items_by_spares, |count, spares| {
            msg!("risk-items-with-spares", count, spares)
        });
        Joint::Comma.of(items.into_iter().chain(risk.more_items.then(|| msg!("risk-more-not-counted"))))
    };
    page.sublist(
        risks,
        &columns![it: ClassRisk;
            storage_class: it.class_name, new_scheme, volumes_by_spares: volumes(it), weakened_items: items(it),
        ],
    );
}

/// An estimate of the time that moves take.
fn lasts(ms: u64) -> Cell {
    Cell::Span(i64::try_from(ms).unwrap_or_default())
}

/// Unknown while something is left and nothing moves.
pub(super) fn time_left(repair: &strongroom_proto::cluster::ShowRepairResponse) -> Cell {
    let is_known = repair.left_bytes == 0 || repair.rate_bytes > 0;
    strongroom_i18n::traffic::time(i64::try_from(repair.left_ms).ok().filter(|_| is_known))
}

/// How full disks are now, and how full they are to be.
fn fullness(planned: &PlanMachineResponse) -> Message {
    let percent = |permille: u64| format!("{}.{} %", permille / 10, permille % 10);
    let [fullest, emptiest] = [planned.fullest_permille, planned.emptiest_permille].map(percent);
    let [fullest_after, emptiest_after] = [planned.fullest_then_permille, planned.emptiest_then_permille].map(percent);
    msg!("disk-usage-before-and-after", fullest, emptiest, fullest_after, emptiest_after)
}

/// Slots that would have to go, and cannot.
pub(super) fn without_place(volume_count: u64) -> Message {
    msg!("slots-without-move-target", volume_count)
}

fn by_spares(unreadable: u64, counts: &[u64], told: fn(u64, usize) -> Message) -> Vec<Message> {
    let unreadable = (unreadable > 0).then(|| msg!("risk-unreadable", count = unreadable));
    let counts = counts.iter().enumerate().filter(|(_, count)| **count > 0);
    unreadable.into_iter().chain(counts.map(|(spares, count)| told(*count, spares))).collect()
}
