//! 灭失资料: items that cannot be read any more, their write-off, and the end of the freeze after a restore.

use maud::{Html, html};
use strongroom_profile::act::Act;
use strongroom_proto::catalog::Item;
use strongroom_proto::loss::{
    ListLossesRequest, Loss, OfficeSignature, ResumeDisposalRequest, ShowFreezeRequest, WriteOffLossesRequest,
};

use crate::form::{Field, Form};
use crate::handler::routes;
use crate::page_request::PageRequest;
use crate::parts::matter::{self, link_by_id, step_signer_html, table_with_translated_heads, two_line_cell_html};
use crate::parts::{self, Facts, Tone, cells};
use crate::reply::{Answer, Page};
use crate::sign::Signing;
use crate::words::t;
use crate::{pick, time};

routes! {
    Page "/losses" [LossList] list;
    Form "/losses/write-off" [LossWriteOff] write_off;
    Form "/losses/resume-disposal" [DisposalResume] resume_disposal;
}

/// Items that one signature covers: few enough to be read on the page that is signed.
const SIGNED_MAX: usize = 100;

async fn list(v: &PageRequest) -> Answer {
    let (losses, next) = v.fetch_list_page(ListLossesRequest { written_off_too: true, ..Default::default() }).await?;
    fetch_items_for_loss_cards(v, &losses).await;
    let freeze = v.call_cluster(ShowFreezeRequest {}).await?;
    let mut page = Page::new(v.translate("ui-losses"));
    if losses.iter().any(|loss| awaits_my_write_off_signature(v, loss)) {
        page = page.with_actions(parts::sign_button(v, "/losses/write-off", v.translate("loss-write-off")));
    }
    page.into_answer(html! {
        (matter::tab_links_html(v, super::disposal::TABS))
        @if freeze.frozen {
            (parts::callout(Tone::Amber, html! {
                (describe_freeze(v, freeze.state_at_unix_ms)) " "
                (parts::sign_button(v, "/losses/resume-disposal", v.translate("loss-resume-disposal")))
            }))
        }
        .box {
            @if !losses.is_empty() { p.dim { (help_text(v)) } }
            (loss_table(v, &losses).with_page_links(v, &next).into_html(v.translate("loss-no-loss-found")))
        }
    })
}

async fn write_off(v: &PageRequest) -> Answer {
    let mut losses = Vec::new();
    let mut request = ListLossesRequest { page_size: 1000, ..Default::default() };
    while losses.len() < SIGNED_MAX {
        let page = v.call_cluster(request.clone()).await?;
        losses.extend(page.losses.into_iter().filter(|loss| awaits_my_write_off_signature(v, loss)));
        request.page_token = page.next_page_token;
        if request.page_token.is_empty() {
            break;
        }
    }
    // One record holds first signatures or second ones, and the second ones end a matter.
    let most = losses.iter().map(|loss| loss.signatures.len()).max();
    let waiting = losses.len();
    losses.retain(|loss| Some(loss.signatures.len()) == most);
    losses.truncate(SIGNED_MAX);
    let is_cut = losses.len() < waiting || !request.page_token.is_empty();
    let Some(first) = losses.first() else { return v.redirect_with_done_notice("/losses") };
    let title = v.translate("loss-write-off-lost-items");
    let about = |losses: &[Loss]| html! { p { (help_text(v)) } (loss_table(v, losses).into_html("")) };
    let choices = pick::item_choices(v, &fetch_items_for_loss_cards(v, &losses).await);
    // A held item is written off only where somebody ticks it, and the cluster refuses one that an archive has.
    let free = losses
        .iter()
        .filter(|loss| loss.hold_ids.is_empty() && loss.archived_in.is_empty() && loss.damaged_in.is_empty())
        .map(|loss| hex::encode(&loss.item_id));
    Form::new(title, "/losses")
        .with_introduction(about(&losses))
        .with_introduction(html! { @if is_cut { (parts::callout(Tone::Plain, v.translate("loss-list-cut"))) } })
        .with_field(free.fold(Field::multi_select("item", v.translate("ui-items"), choices), Field::with_initial_value))
        .with_field(Field::reason_text_area(v).with_initial_value(&first.reason))
        .with_button_label(v.translate("ui-go-on-to-sign"))
        .show_until_filled(v)?;
    let item_ids = v.parse_item_ids()?;
    losses.retain(|loss| item_ids.contains(&loss.item_id));
    if losses.len() != item_ids.len() {
        return Err(v.invalid_input_error(v.translate("loss-list-changed")));
    }
    let request = WriteOffLossesRequest { item_ids, reason: v.param_line("reason"), ..Default::default() };
    Signing::new(title, "/losses").with_context(about(&losses)).submit_and_redirect(v, request).await
}

async fn resume_disposal(v: &PageRequest) -> Answer {
    let freeze = v.call_cluster(ShowFreezeRequest {}).await?;
    if !freeze.frozen {
        return v.redirect_with_done_notice("/losses");
    }
    let title = v.translate("loss-resume-disposal");
    let about = || {
        let facts = Facts::new()
            .with_fact(v.translate("loss-restore"), parts::ledger_record_link(v, freeze.restore_record_seq))
            .with_fact(v.translate("loss-signed"), signatures_html(v, &freeze.signatures));
        html! { p { (describe_freeze(v, freeze.state_at_unix_ms)) } (facts) }
    };
    Form::new(title, "/losses")
        .with_introduction(about())
        .with_field(Field::reason_text_area(v))
        .with_button_label(v.translate("ui-go-on-to-sign"))
        .show_until_filled(v)?;
    let restore_record_seq = freeze.restore_record_seq;
    let reason = v.param_line("reason");
    let request = ResumeDisposalRequest { restore_record_seq, reason, ..Default::default() };
    Signing::new(title, "/losses")
        .with_context(about())
        .with_effect_preview(&request)
        .submit_and_redirect(v, request)
        .await
}

fn loss_table(v: &PageRequest, losses: &[Loss]) -> parts::Table {
    let row = |loss: &Loss| {
        cells![
            two_line_cell_html(parts::item_card_by_id(v, &loss.item_id), v.unit_name(&loss.unit_id)),
            two_line_cell_html(
                parts::lost_or_damaged_tag(v, loss),
                format!("{} / {}", parts::format_size(loss.lost_bytes), parts::format_size(loss.size_bytes))
            ),
            html! {
                @for case in &loss.case_ids { div { (link_by_id(v, "case", case)) } }
                (parts::matter::hold_links(v, &loss.hold_ids))
            },
            two_line_cell_html(
                time::short_time_html(v, loss.found_at_unix_ms),
                parts::ledger_record_link(v, loss.record_seq)
            ),
            html! { (signatures_html(v, &loss.signatures)) (parts::user_text_html(&loss.reason)) },
        ]
    };
    table_with_translated_heads(v, "loss-heads").with_rows(losses.iter().map(row))
}

/// Their entries, which the cards of [`loss_table`] need.
async fn fetch_items_for_loss_cards(v: &PageRequest, losses: &[Loss]) -> Vec<Item> {
    v.fetch_items_for_cards(&Vec::from_iter(losses.iter().map(|loss| loss.item_id.clone()))).await
}

fn signatures_html(v: &PageRequest, signed: &[OfficeSignature]) -> Html {
    html! { @for one in signed { div { (step_signer_html(v, &one.principal_id, one.taken_at_unix_ms, one.record_seq)) } } }
}

fn awaits_my_write_off_signature(v: &PageRequest, loss: &Loss) -> bool {
    !loss.written_off && may_add_my_signature(v, &loss.signatures)
}

/// Whether the visitor has not signed, and holds an office that has not.
fn may_add_my_signature(v: &PageRequest, signed: &[OfficeSignature]) -> bool {
    let offices = Act::LossWriteOff.roles().iter().filter(|role| v.me.roles.contains(role));
    signed.iter().all(|one| one.principal_id != v.me.name)
        && offices.into_iter().any(|role| signed.iter().all(|one| one.role != role.name()))
}

fn help_text(v: &PageRequest) -> &'static str {
    v.translate("loss-help")
}

fn describe_freeze(v: &PageRequest, state_at_ms: i64) -> String {
    t!(v, "loss-restored-note", state_at = time::format_date_time(state_at_ms))
}
