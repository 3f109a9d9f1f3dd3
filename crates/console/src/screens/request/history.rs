//! 经过: the steps of a request, and what came of each copy.

use maud::{Html, html};
use strongroom_profile::act::Act;
use strongroom_proto::request::{Request, Step};

use crate::page_request::PageRequest;
use crate::parts::{self, Table, Tone, cells};
use crate::time;
use crate::viewings::Purpose;

/// The latest comes first.
pub(super) fn history_html(v: &PageRequest, request: &Request) -> Html {
    let mut rows = Vec::new();
    for step in request.steps.iter().chain(&request.checks) {
        let what = html! {
            (v.translate_code("act", &step.act))
            @if step.copy_open { " " (parts::tag_html(Tone::Amber, v.translate("request-copy-not-ended"))) }
        };
        rows.push((
            step.at_unix_ms,
            cells![
                time::short_time_html(v, step.at_unix_ms),
                step.by,
                what,
                parts::ledger_record_link(v, step.record_seq)
            ],
        ));
        if let Some(ended) = step.copy_ended_unix_ms {
            let what =
                v.translate(if step.copy_broken_off { "request-copy-broken-off" } else { "request-copy-complete" });
            rows.push((ended, cells![time::short_time_html(v, ended), step.by, what, parts::ledger_record_link(v, 0)]));
        }
    }
    rows.sort_by_key(|(at, _)| *at);
    let table =
        Table::new(&[v.translate("ui-when"), v.translate("ui-who"), v.translate("ui-what"), v.translate("ui-record")])
            .right_align_columns(&[3]);
    table.with_rows(rows.into_iter().rev().map(|(_, cells)| cells)).into_html("")
}

/// Leads back to a download that the person has begun at this console, and not ended.
pub(super) fn resume_download_note(v: &PageRequest, request: &Request) -> Html {
    let open = v.console.viewings.for_person(&v.me.name);
    let copy = open.iter().find(|one| one.purpose == Purpose::Copy && one.request == request.request_id);
    html! { @if let Some(copy) = copy { (parts::callout(Tone::Amber, html! {
        (v.translate("request-download-unfinished")) " "
        (parts::secondary_button(v, &format!("/copying/{}", copy.session), v.translate("copy-go-on-downloading")))
    })) } }
}

/// Whether copies were begun, and each of them was broken off.
pub(super) fn is_every_copy_broken_off(request: &Request) -> bool {
    let mut copies = request.steps.iter().filter(|step| is_copy_begin_step(step)).peekable();
    copies.peek().is_some() && copies.all(|step| step.copy_broken_off)
}

fn is_copy_begin_step(step: &Step) -> bool {
    step.act == Act::CopyOutBegin.name()
}
