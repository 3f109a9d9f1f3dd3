//! 请人协助: one click under a refusal puts it into the inbox of somebody who can help, and they answer from there.

use maud::{Markup, html};
use strongroom_profile::inbox::Kind;
use strongroom_proto::inbox::{AskHelpRequest, CloseHelpRequest, InboxEntry, ListInboxRequest};
use strongroom_types::limits;

use crate::form::{Field, Form};
use crate::parts::{self, Facts, Tone, matter};
use crate::reply::{Answer, Page};
use crate::route::{self, routes};
use crate::visit::Visit;
use crate::words::t;

routes! {
    Post "/help" [HelpAsk] ask;
    Form "/help/{record}" [HelpClose] answer;
}

/// Of a refusal, and of what the person adds: together they fit into a note.
const PART_CHARS_MAX: usize = limits::TEXT_BYTES_MAX / 9;

/// A button for each of these people, under the name of their role. `matter` says what was refused.
pub(crate) fn offer(v: &Visit, matter: &str, helpers: &[(String, Vec<String>)]) -> Markup {
    let buttons = |facts: Facts, (role, names): &(String, Vec<String>)| {
        facts.fact(
            role,
            html! { .buttons { @for name in names {
                button.btn name="to" value=(name) { (t!(v, "请 {name} 协助", "Ask {name}")) }
            } } },
        )
    };
    html! {
        h3 { (v.t("可以找谁", "Who can help")) }
        form.stack.helpers method="post" action="/help" {
            (v.key_field())
            input type="hidden" name="matter" value=(matter.chars().take(PART_CHARS_MAX).collect::<String>());
            input type="hidden" name="about" value=(page_of(v));
            p.small.dim { (v.t("按一下，上面的说明就会进入对方的待办，并记入存证日志。", "One click puts what is said above into their inbox, and into the ledger.")) }
            details {
                summary { (v.t("附上几句话", "Add a few words")) }
                textarea name="words" rows="2" maxlength=(PART_CHARS_MAX) aria-label=(v.t("留言", "Note")) {}
            }
            (helpers.iter().fold(Facts::new(), buttons))
        }
    }
}

async fn ask(v: &Visit) -> Answer {
    let (to, text) = (v.text("to"), format!("{} {}", v.text("words"), v.text("matter")).trim().to_owned());
    v.ask(AskHelpRequest { to: to.clone(), text: text.clone(), page: v.text("about"), ..Default::default() }).await?;
    let told = t!(
        v,
        "已列入 {to} 的待办。答复会出现在您的待办里。",
        "It is in the inbox of {to}. Their answer will be in yours."
    );
    Page::new(v.t("已请人协助", "You have asked for help")).show(html! {
        (parts::note(Tone::Green, told))
        .box { p { (parts::typed(&text)) } .buttons { (parts::main_button(v, "/", v.t("回到待办", "To the inbox"))) } }
    })
}

async fn answer(v: &Visit) -> Answer {
    let is_it = |entry: &InboxEntry| {
        matches!(Kind::from_name(&entry.kind), Some(Kind::Help | Kind::ReadAnswer)) && entry.subject == v.get("record")
    };
    let Some(note) = v.ask(ListInboxRequest {}).await?.entries.into_iter().find(is_it) else {
        return Err(v.mistake(v.t("这条留言已不在您的待办中", "This note is no longer in your inbox")));
    };
    // Looking up another unit's item would be a refusal in the reader's name.
    let items = if v.me.unit.is_empty() { v.items_in(&note.text).await } else { Vec::new() };
    // Anybody can write a note, so its link leads nowhere but to this console.
    let page = route::local(&note.detail);
    Form::new(t!(v, "{} 的留言", "A note from {}", note.from), "/")
        .about(matter::taken(v, &note.text, note.since_unix_ms(), note.record_seq()))
        .about(html! {
            @if !items.is_empty() { (parts::items(v, &items)) }
            @if page != "/" { (parts::button(v, page, &t!(v, "打开 {} 附上的页面", "Open the page that {} has sent", note.from))) }
        })
        .field(Field::area("answer", v.t("答复", "Answer")).optional())
        .button(v.t("办结", "Close the note"))
        .filled(v)?;
    let (note_record_seq, answer) = (note.record_seq(), v.text("answer"));
    v.ask(CloseHelpRequest { from: note.from, note_record_seq, answer, ..Default::default() }).await?;
    v.done("/")
}

/// The page that was refused, where it can be opened again.
fn page_of(v: &Visit) -> &str {
    let opens = route::find(&http::Method::GET, v.path()).is_some() && v.here().len() <= limits::TEXT_BYTES_MAX;
    if opens { v.here() } else { "" }
}
