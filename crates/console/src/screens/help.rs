//! 请人协助: one click under a refusal puts it into the inbox of somebody who can help, and they answer from there.

use maud::html;
use strongroom_client::ClientError;
use strongroom_profile::inbox::Kind;
use strongroom_proto::inbox::{AskHelpRequest, CloseHelpRequest, InboxEntry, ListInboxRequest};
use strongroom_types::Reason;

use crate::form::{Field, Form};
use crate::handler::routes;
use crate::may::{self, View};
use crate::page_request::PageRequest;
use crate::parts::{self, Tone, matter};
use crate::reply::{Answer, Page, Reply};
use crate::words::t;
use crate::{refused, url};

routes! {
    Page "/why" [HelpAsk] explain_refusal_or_redirect;
    Post "/help" [HelpAsk] (without_permission_check) ask_for_help;
    Form "/help/{record}" [HelpClose] (without_permission_check) answer_help_request;
}

/// The refusal that the action at an address would get. A helper who may take the action is led to it.
async fn explain_refusal_or_redirect(v: &PageRequest) -> Answer {
    let address = url::local_address_or_home(v.param("of"));
    if let View::Refused(refusal) = may::fetch_verdict_for_address(v, address).await? {
        if refusal.reason != Reason::OutsideUnit {
            // The refusal can then call its items by their names.
            v.fetch_items_named_in_text(&refusal.message.render_english()).await;
        }
        return Ok(match refused::error_reply(v, &ClientError::Refused(*refusal)).await {
            Reply::Page(page) => Page::new(v.translate("may-not-possible")).into_reply(page.body),
            raw @ Reply::Raw(_) => raw,
        });
    }
    // An action without a form has its button on the page above it.
    let path = address.split('?').next().unwrap_or_default();
    let above = path.rsplit_once('/').map_or("/", |(above, _)| url::local_address_or_home(above));
    Ok(Reply::redirect(if v.console.has_page(path) { address } else { above }))
}

async fn ask_for_help(v: &PageRequest) -> Answer {
    let to = v.param_line("to");
    let text = format!("{} {}", v.param_line("words"), v.param_line("matter")).trim().to_owned();
    v.call_cluster(AskHelpRequest {
        to: to.clone(),
        text: text.clone(),
        page: v.param_line("about"),
        ..Default::default()
    })
    .await?;
    let told = t!(v, "help-sent", to);
    Page::new(v.translate("help-you-asked-for-help")).into_answer(html! {
        (parts::callout(Tone::Green, told))
        .box { p { (parts::user_text_html(&text)) } .buttons { (parts::main_button(v, "/", v.translate("help-to-inbox"))) } }
    })
}

async fn answer_help_request(v: &PageRequest) -> Answer {
    let is_it = |entry: &InboxEntry| {
        matches!(Kind::from_name(&entry.kind), Some(Kind::Help | Kind::ReadAnswer))
            && entry.subject == v.param("record")
    };
    let Some(note) = v.call_cluster(ListInboxRequest {}).await?.entries.into_iter().find(is_it) else {
        return Err(v.invalid_input_error(v.translate("help-note-gone")));
    };
    // Looking up another unit's item would be a refusal in the reader's name.
    let items = if v.me.unit.is_empty() { v.fetch_items_named_in_text(&note.text).await } else { Vec::new() };
    // Anybody can write a note, so its link leads nowhere but to this console.
    let page = url::local_address_or_home(&note.detail);
    Form::new(t!(v, "help-note-from", from = note.from), "/")
        .with_introduction(matter::step_signer_html(v, &note.text, note.since_unix_ms(), note.record_seq()))
        .with_introduction(html! {
            @if !items.is_empty() { (parts::item_cards(v, &items)) }
            @if page != "/" { (parts::secondary_button(v, page, &t!(v, "help-open-page-sent", from = note.from))) }
        })
        .with_field(Field::text_area("answer", v.translate("ui-answer")).optional())
        .with_button_label(v.translate("help-close-note"))
        .show_until_filled(v)?;
    let note_record_seq = note.record_seq();
    let answer = v.param_line("answer");
    v.call_and_redirect(CloseHelpRequest { from: note.from, note_record_seq, answer, ..Default::default() }, "/").await
}
