//! 灭失资料: items that cannot be read any more, their write-off, and the end of the freeze after a restore.

use maud::{Markup, html};
use strongroom_profile::act::Act;
use strongroom_proto::catalog::Item;
use strongroom_proto::loss::{
    ListLossesRequest, Loss, OfficeSignature, ResumeDisposalRequest, ShowFreezeRequest, WriteOffLossesRequest,
};

use crate::form::{Field, Form};
use crate::handler::routes;
use crate::page_request::PageRequest;
use crate::parts::matter::{self, named, table, taken, two_lines};
use crate::parts::{self, Facts, Tone, cells};
use crate::reply::{Answer, Page};
use crate::sign::Signing;
use crate::words::t;
use crate::{pick, time};

routes! {
    Page "/losses" [LossList] list;
    Form "/losses/write-off" [LossWriteOff] write_off;
    Form "/losses/resume-disposal" [DisposalResume] resume;
}

/// Items that one signature covers: few enough to be read on the page that is signed.
const SIGNED_MAX: usize = 100;

async fn list(v: &PageRequest) -> Answer {
    let (losses, next) = v.page(ListLossesRequest { written_off_too: true, ..Default::default() }).await?;
    lost_items(v, &losses).await;
    let freeze = v.ask(ShowFreezeRequest {}).await?;
    let mut page = Page::new(v.t("ui-losses"));
    if losses.iter().any(|loss| is_my_turn(v, loss)) {
        page = page.action(parts::sign_button(v, "/losses/write-off", v.t("loss-write-off")));
    }
    page.show(html! {
        (matter::tabs(v, super::disposal::TABS))
        @if freeze.frozen {
            (parts::note(Tone::Amber, html! {
                (frozen(v, freeze.state_at_unix_ms)) " "
                (parts::sign_button(v, "/losses/resume-disposal", v.t("loss-resume-disposal")))
            }))
        }
        .box { p.dim { (explanation(v)) } (rows(v, &losses).next(v, &next).show(v.t("loss-no-loss-found"))) }
    })
}

async fn write_off(v: &PageRequest) -> Answer {
    let (mut losses, mut request) = (Vec::new(), ListLossesRequest { page_size: 1000, ..Default::default() });
    while losses.len() < SIGNED_MAX {
        let page = v.ask(request.clone()).await?;
        losses.extend(page.losses.into_iter().filter(|loss| is_my_turn(v, loss)));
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
    let Some(first) = losses.first() else { return v.done("/losses") };
    let title = v.t("loss-write-off-lost-items");
    let about = |losses: &[Loss]| html! { p { (explanation(v)) } (rows(v, losses).show("")) };
    let choices = pick::of_items(v, &lost_items(v, &losses).await);
    // A held item is written off only where somebody ticks it, and the cluster refuses one that an archive has.
    let free = losses
        .iter()
        .filter(|loss| loss.hold_ids.is_empty() && loss.archived_in.is_empty() && loss.damaged_in.is_empty())
        .map(|loss| hex::encode(&loss.item_id));
    Form::new(title, "/losses")
        .about(about(&losses))
        .about(html! { @if is_cut { (parts::note(Tone::Plain, v.t("loss-list-cut"))) } })
        .field(free.fold(Field::several("item", v.t("ui-items"), choices), Field::preset))
        .field(Field::reason(v).preset(&first.reason))
        .button(v.t("ui-go-on-to-sign"))
        .filled(v)?;
    let item_ids = v.item_ids()?;
    losses.retain(|loss| item_ids.contains(&loss.item_id));
    if losses.len() != item_ids.len() {
        return Err(v.mistake(v.t("loss-list-changed")));
    }
    let request = WriteOffLossesRequest { item_ids, reason: v.text("reason"), ..Default::default() };
    Signing::new(title, "/losses").about(about(&losses)).submit(v, request).await
}

async fn resume(v: &PageRequest) -> Answer {
    let freeze = v.ask(ShowFreezeRequest {}).await?;
    if !freeze.frozen {
        return v.done("/losses");
    }
    let title = v.t("loss-resume-disposal");
    let about = || {
        let facts = Facts::new()
            .fact(v.t("loss-restore"), parts::record(v, freeze.restore_record_seq))
            .fact(v.t("loss-signed"), signatures(v, &freeze.signatures));
        html! { p { (frozen(v, freeze.state_at_unix_ms)) } (facts) }
    };
    Form::new(title, "/losses").about(about()).field(Field::reason(v)).button(v.t("ui-go-on-to-sign")).filled(v)?;
    let (restore_record_seq, reason) = (freeze.restore_record_seq, v.text("reason"));
    let request = ResumeDisposalRequest { restore_record_seq, reason, ..Default::default() };
    Signing::new(title, "/losses").about(about()).effect_of(&request).submit(v, request).await
}

fn rows(v: &PageRequest, losses: &[Loss]) -> parts::Table {
    let row = |loss: &Loss| {
        cells![
            two_lines(parts::item_with_id(v, &loss.item_id), v.unit(&loss.unit_id)),
            two_lines(
                parts::loss_tag(v, loss),
                format!("{} / {}", parts::size(loss.lost_bytes), parts::size(loss.size_bytes))
            ),
            html! {
                @for case in &loss.case_ids { div { (named(v, "case", case)) } }
                (parts::matter::holds(v, &loss.hold_ids))
            },
            two_lines(time::at(v, loss.found_at_unix_ms), parts::record(v, loss.record_seq)),
            html! { (signatures(v, &loss.signatures)) (parts::typed(&loss.reason)) },
        ]
    };
    table(v, "loss-heads").rows(losses.iter().map(row))
}

/// Their entries, which the cards of [`rows`] need.
async fn lost_items(v: &PageRequest, losses: &[Loss]) -> Vec<Item> {
    v.items(&Vec::from_iter(losses.iter().map(|loss| loss.item_id.clone()))).await
}

fn signatures(v: &PageRequest, signed: &[OfficeSignature]) -> Markup {
    html! { @for one in signed { div { (taken(v, &one.principal_id, one.taken_at_unix_ms, one.record_seq)) } } }
}

fn is_my_turn(v: &PageRequest, loss: &Loss) -> bool {
    !loss.written_off && is_open_to_me(v, &loss.signatures)
}

/// Whether the visitor has not signed, and holds an office that has not.
fn is_open_to_me(v: &PageRequest, signed: &[OfficeSignature]) -> bool {
    let offices = Act::LossWriteOff.roles().iter().filter(|role| v.me.roles.contains(role));
    signed.iter().all(|one| one.principal_id != v.me.name)
        && offices.into_iter().any(|role| signed.iter().all(|one| one.role != role.name()))
}

fn explanation(v: &PageRequest) -> &'static str {
    v.t("loss-help")
}

fn frozen(v: &PageRequest, state_at_ms: i64) -> String {
    t!(v, "loss-restored-note", state_at = time::full(state_at_ms))
}
