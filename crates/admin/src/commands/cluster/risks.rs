//! What a change of machines would move, and what each class risks.

use serde_json::Value;
use strongroom_client::Failure;
use strongroom_i18n::json;
use strongroom_i18n::table::Page;
use strongroom_proto::cluster::{ClassRisk, PlanMachineResponse};
use strongroom_proto::typed;
use strongroom_terminal::output::Output;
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
        page.thing(&json, &["volumes that move=moving_volumes", "size=moving_bytes", "lasts=lasts_ms"]);
        if planned.fullest_permille > 0 {
            page.line(fullness(output, planned));
        }
        if planned.stuck_volumes > 0 {
            page.line(without_place(output, planned.stuck_volumes));
        }
        show_risks(page, &planned.risks);
        if planned.risks_afterwards != planned.risks {
            page.line("");
            page.line(output.render(&msg!("label-risks-after-change")));
            show_risks(page, &planned.risks_afterwards);
        }
    })
}

/// What the volumes of each class survive.
pub(crate) fn show_risks(page: &mut Page, risks: &[ClassRisk]) {
    let lang = page.lang();
    let told = |risk: &ClassRisk| {
        let mut told = json::of(risk);
        let volumes = by_spares(risk.unreadable_volumes, &risk.volumes_by_spares, |count, spares| {
            msg!("risk-volumes-with-spares", count, spares)
        });
        told["spares"] = lang.render(&Joint::Comma.of(volumes)).into();
        let mut items = by_spares(risk.unreadable_items, &risk.weakened_items_by_spares, |count, spares| {
            msg!("risk-items-with-spares", count, spares)
        });
        items.extend(risk.more_items.then(|| msg!("risk-more-not-counted")));
        told["items"] = lang.render(&Joint::Comma.of(items)).into();
        told
    };
    let risks: Value = risks.iter().map(told).collect();
    page.things(
        &risks,
        &["storage class=class_name", "new scheme", "volumes by spares=spares", "weakened items=items"],
    );
}

/// How full disks are now, and how full they are to be.
fn fullness(output: Output, planned: &PlanMachineResponse) -> String {
    let percent = |permille: u64| format!("{}.{} %", permille / 10, permille % 10);
    let [fullest, emptiest] = [planned.fullest_permille, planned.emptiest_permille].map(percent);
    let [fullest_then, emptiest_then] = [planned.fullest_then_permille, planned.emptiest_then_permille].map(percent);
    output.lang.render(&msg!(
        "disk-usage-before-and-after",
        fullest,
        emptiest,
        fullest_after = fullest_then,
        emptiest_after = emptiest_then
    ))
}

/// Slots that would have to go, and cannot.
pub(super) fn without_place(output: Output, volumes: u64) -> String {
    output.lang.render(&msg!("slots-without-move-target", volume_count = volumes))
}

fn by_spares(unreadable: u64, counts: &[u64], told: fn(u64, usize) -> Message) -> Vec<Message> {
    let unreadable = (unreadable > 0).then(|| msg!("risk-unreadable", count = unreadable));
    let counts = counts.iter().enumerate().filter(|(_, count)| **count > 0);
    unreadable.into_iter().chain(counts.map(|(spares, count)| told(*count, spares))).collect()
}
