//! The moves that a change of machines would cause, and the risks of each class.

use strongroom_client::Failure;
use strongroom_i18n::cell::{self, Cell};
use strongroom_i18n::table::Page;
use strongroom_i18n::units::{format_duration, format_short_size};
use strongroom_i18n::{columns, fields, json};
use strongroom_proto::cluster::{ClassRisk, PlanMachineResponse, RemovedMedium};
use strongroom_proto::typed;
use strongroom_terminal::session::Globals;
use strongroom_terminal::shown;
use strongroom_types::{DiskId, Joint, Message, msg};

pub(crate) fn show_machine_change_plan(globals: &Globals, planned: &PlanMachineResponse) -> Result<(), Failure> {
    let mut json = json::message_to_json(planned);
    json["possible"] = planned.reason.is_empty().into();
    let output = globals.output();
    output.print_json_or_text(&json, |page| {
        if !planned.reason.is_empty() {
            let message = typed::message_from_wire(&planned.message, planned.message_typed.as_ref());
            let remedy = typed::message_from_wire(&planned.remedy, planned.remedy_typed.as_ref());
            page.write_line(shown::render_refusal_line(output.lang, [&planned.reason, &planned.rule], message, remedy));
            return;
        }
        page.write_fields(fields![
            volumes_that_move: planned.moving_volumes, size: cell::size(planned.moving_bytes),
            lasts: duration_cell(planned.lasts_ms),
        ]);
        describe_rewrites_and_traffic(planned).into_iter().for_each(|line| page.write_message(line));
        if planned.fullest_permille > 0 {
            page.write_message(describe_disk_usage(planned));
        }
        if planned.stuck_volumes > 0 {
            page.write_message(describe_slots_without_target(planned.stuck_volumes));
        }
        catalogue_loss_warnings(planned).for_each(|line| page.write_message(line));
        describe_removed_media(&planned.leaving_media).into_iter().for_each(|line| page.write_message(line));
        show_losses_survived_by_class(page, &planned.risks);
        if planned.risks_afterwards != planned.risks {
            page.write_line("");
            page.write_message(msg!("label-risks-after-change"));
            show_losses_survived_by_class(page, &planned.risks_afterwards);
        }
    })
}

/// What a plan rewrites beside its moves, and what it asks of the lines.
pub(super) fn describe_rewrites_and_traffic(planned: &PlanMachineResponse) -> Vec<Message> {
    let mut told = Vec::new();
    if planned.busiest_line_bytes > 0 {
        let district = &planned.busiest_line;
        let size = format_short_size(planned.busiest_line_bytes);
        told.push(msg!("plan-busiest-line", district, size));
    }
    if planned.reencoded_bytes > 0 {
        let size = format_short_size(planned.reencoded_bytes);
        let lasts = duration_text(planned.reencoding_ms);
        told.push(msg!("plan-reencodes", size, lasts));
    }
    if planned.narrow_bytes > 0 {
        told.push(msg!("plan-leaves-narrow", size = format_short_size(planned.narrow_bytes)));
    }
    if !planned.unmeasured_lines.is_empty() {
        told.push(msg!("plan-lines-unmeasured", districts = Joint::Comma.join(&planned.unmeasured_lines)));
    }
    told.extend(planned.outgrown_classes.iter().map(|class| msg!("plan-class-outgrown", class)));
    told
}

/// Work that takes less than a second still takes time.
pub(super) fn duration_text(ms: u64) -> String {
    format_duration(i64::try_from(ms.max(1000)).unwrap_or(i64::MAX))
}

/// A warning for each district that loses its last catalogue node.
pub(super) fn catalogue_loss_warnings(planned: &PlanMachineResponse) -> impl Iterator<Item = Message> {
    let warning = |district| msg!("district-will-lack-catalogue", district);
    planned.districts_without_catalogue.iter().map(move |it| msg!("cluster-create-warning", warning = warning(it)))
}

/// What is still on the media that a change takes out of the cluster, and what must become of them.
pub(super) fn describe_removed_media(media: &[RemovedMedium]) -> Vec<Message> {
    let told = |one: &RemovedMedium| {
        let medium = disk_or_replica_name(one);
        let node = &one.node;
        match (one.disk_id.is_empty(), one.holds_data) {
            (true, _) => msg!("removed-replica-holds-keys", node),
            (false, Some(false)) => msg!("removed-disk-has-erased", medium, node),
            (false, Some(true) | None) => msg!("removed-disk-holds-shards", medium, node),
        }
    };
    media.iter().map(told).chain((!media.is_empty()).then(|| msg!("hint-sign-removed-media"))).collect()
}

/// Shows how many more losses the volumes of each class survive.
pub(crate) fn show_losses_survived_by_class(page: &mut Page, risks: &[ClassRisk]) {
    let volumes = |risk: &ClassRisk| {
        Joint::Comma.join(describe_counts_by_spares(
            risk.unreadable_volumes,
            &risk.volumes_by_spares,
            |count, spares| msg!("risk-volumes-with-spares", count, spares),
        ))
    };
    let items = |risk: &ClassRisk| {
        let items =
            describe_counts_by_spares(risk.unreadable_items, &risk.weakened_items_by_spares, |count, spares| {
                msg!("risk-items-with-spares", count, spares)
            });
        Joint::Comma.join(items.into_iter().chain(risk.more_items.then(|| msg!("risk-more-not-counted"))))
    };
    page.write_table_if_any(
        risks,
        &columns![it: ClassRisk;
            storage_class: it.class_name, new_scheme, volumes_by_spares: volumes(it), weakened_items: items(it),
        ],
    );
}

/// An estimate of the time that moves take.
fn duration_cell(ms: u64) -> Cell {
    Cell::Span(i64::try_from(ms).unwrap_or_default())
}

/// Unknown while something is left and nothing moves.
pub(super) fn time_left_cell(repair: &strongroom_proto::cluster::ShowRepairResponse) -> Cell {
    let is_known = repair.left_bytes == 0 || repair.rate_bytes > 0;
    let left_ms = if is_known { i64::try_from(repair.left_ms).ok() } else { None };
    strongroom_i18n::traffic::duration_cell(left_ms)
}

/// How full disks are now, and how full they are to be.
fn describe_disk_usage(planned: &PlanMachineResponse) -> Message {
    let percent = |permille: u64| format!("{}.{} %", permille / 10, permille % 10);
    let [fullest, emptiest] = [planned.fullest_permille, planned.emptiest_permille].map(percent);
    let [fullest_after, emptiest_after] = [planned.fullest_then_permille, planned.emptiest_then_permille].map(percent);
    msg!("disk-usage-before-and-after", fullest, emptiest, fullest_after, emptiest_after)
}

/// Slots that would have to go, and cannot.
pub(super) fn describe_slots_without_target(volume_count: u64) -> Message {
    msg!("slots-without-move-target", volume_count)
}

fn describe_counts_by_spares(unreadable: u64, counts: &[u64], told: fn(u64, usize) -> Message) -> Vec<Message> {
    let unreadable = (unreadable > 0).then(|| msg!("risk-unreadable", count = unreadable));
    let counts = counts.iter().enumerate().filter(|(_, count)| **count > 0);
    unreadable.into_iter().chain(counts.map(|(spares, count)| told(*count, spares))).collect()
}

pub(super) fn disk_or_replica_name(medium: &RemovedMedium) -> Message {
    match DiskId::try_from(&medium.disk_id[..]) {
        Ok(disk) => msg!("the-disk-to-erase", disk),
        Err(_) => msg!("the-replica-of-node", node = medium.node),
    }
}
