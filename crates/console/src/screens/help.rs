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
    Page "/why" [HelpAsk] why;
    Post "/help" [HelpAsk] ask;
    Form "/help/{record}" [HelpClose] answer;
}

/// The refusal that the action at an address would get. A helper who may take the action is led to it.
async fn why(v: &PageRequest) -> Answer {
    let address = url::local(v.get("of"));
    if let View::Refused(refusal) = may::verdict(v, address).await? {
        if refusal.reason != Reason::OutsideUnit {
            // The refusal can then call its items by their names.
            v.items_in(&refusal.message.english()).await;
        }
        return Ok(match refused::reply(v, &ClientError::Refused(*refusal)).await {
            Reply::Page(page) => Page::new(v.t("may-not-possible")).reply(page.body),
            raw @ Reply::Raw(_) => raw,
        });
    }
    // An action without a form has its button on the page above it.
    let path = address.split('?').next().unwrap_or_default();
    let above = path.rsplit_once('/').map_or("/", |(above, _)| url::local(above));
    Ok(Reply::redirect(if v.console.has_page(path) { address } else { above }))
}

async fn ask(v: &PageRequest) -> Answer {
    let (to, text) = (v.text("to"), format!("{} {}", v.text("words"), v.text("matter")).trim().to_owned());
    v.ask(AskHelpRequest { to: to.clone(), text: text.clone(), page: v.text("about"), ..Default::default() }).await?;
    let told = t!(v, "help-sent", to);
    Page::new(v.t("help-you-asked-for-help")).show(html! {
        (parts::note(Tone::Green, told))
        .box { p { (parts::typed(&text)) } .buttons { (parts::main_button(v, "/", v.t("help-to-inbox"))) } }
    })
}

async fn answer(v: &PageRequest) -> Answer {
    let is_it = |entry: &InboxEntry| {
        matches!(Kind::from_name(&entry.kind), Some(Kind::Help | Kind::ReadAnswer)) && entry.subject == v.get("record")
    };
    let Some(note) = v.ask(ListInboxRequest {}).await?.entries.into_iter().find(is_it) else {
        return Err(v.mistake(v.t("help-note-gone")));
    };
    // Looking up another unit's item would be a refusal in the reader's name.
    let items = if v.me.unit.is_empty() { v.items_in(&note.text).await } else { Vec::new() };
    // Anybody can write a note, so its link leads nowhere but to this console.
    let page = url::local(&note.detail);
    Form::new(t!(v, "help-note-from", from = note.from), "/")
        .about(matter::taken(v, &note.text, note.since_unix_ms(), note.record_seq()))
        .about(html! {
            @if !items.is_empty() { (parts::items(v, &items)) }
            @if page != "/" { (parts::button(v, page, &t!(v, "help-open-page-sent", from = note.from))) }
        })
        .field(Field::area("answer", v.t("ui-answer")).optional())
        .button(v.t("help-close-note"))
        .filled(v)?;
    let (note_record_seq, answer) = (note.record_seq(), v.text("answer"));
    v.submit(CloseHelpRequest { from: note.from, note_record_seq, answer, ..Default::default() }, "/").await
}
