//! The moves that a change of machines would cause, and the risks of each class.

use strongroom_client::Failure;
use strongroom_i18n::cell::{self, Cell};
use strongroom_i18n::table::Page;
use strongroom_i18n::units::{length_text, short_size};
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
        further_work(planned).into_iter().for_each(|line| page.print(line));
        if planned.fullest_permille > 0 {
            page.print(fullness(planned));
        }
        if planned.stuck_volumes > 0 {
            page.print(without_place(planned.stuck_volumes));
        }
        bared_districts(planned).for_each(|line| page.print(line));
        left_behind(&planned.leaving_media).into_iter().for_each(|line| page.print(line));
        show_risks(page, &planned.risks);
        if planned.risks_afterwards != planned.risks {
            page.line("");
            page.print(msg!("label-risks-after-change"));
            show_risks(page, &planned.risks_afterwards);
        }
    })
}

/// What a plan rewrites beside its moves, and what it asks of the lines.
pub(super) fn further_work(planned: &PlanMachineResponse) -> Vec<Message> {
    let mut told = Vec::new();
    if planned.busiest_line_bytes > 0 {
        let (district, size) = (&planned.busiest_line, short_size(planned.busiest_line_bytes));
        told.push(msg!("plan-busiest-line", district, size));
    }
    if planned.reencoded_bytes > 0 {
        let (size, lasts) = (short_size(planned.reencoded_bytes), lasts_text(planned.reencoding_ms));
        told.push(msg!("plan-reencodes", size, lasts));
    }
    if planned.narrow_bytes > 0 {
        told.push(msg!("plan-leaves-narrow", size = short_size(planned.narrow_bytes)));
    }
    if !planned.unmeasured_lines.is_empty() {
        told.push(msg!("plan-lines-unmeasured", districts = Joint::Comma.of(&planned.unmeasured_lines)));
    }
    told.extend(planned.outgrown_classes.iter().map(|class| msg!("plan-class-outgrown", class)));
    told
}

/// Work that takes less than a second still takes time.
pub(super) fn lasts_text(ms: u64) -> String {
    length_text(i64::try_from(ms.max(1000)).unwrap_or(i64::MAX))
}

/// A warning for each district that loses its last catalogue node.
pub(super) fn bared_districts(planned: &PlanMachineResponse) -> impl Iterator<Item = Message> {
    let warning = |district| msg!("district-will-lack-catalogue", district);
    planned.districts_without_catalogue.iter().map(move |it| msg!("cluster-create-warning", warning = warning(it)))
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
