//! 文书: the forms of a request, a case or a disposal, as PDF.

use maud::{Markup, html};
use strongroom_forms::{About, FormError, Kind, Printer, Source, Values};
use tokio::sync::Semaphore;

use crate::form::{Field, Form};
use crate::handler::routes;
use crate::parts::{self, Table, cells};
use crate::reply::{Answer, Page, Reply, Stop};
use crate::url::{address, segment};
use crate::visit::Visit;
use crate::words::t;

routes! {
    Page "/forms" [RegisterShow] list;
    Form "/forms/fill" [RegisterShow] fill;
}

/// Each print is a process. Further ones wait.
static PRINTS: Semaphore = Semaphore::const_new(2);

/// Leads from a page under `/requests`, `/cases` or `/disposals` to its forms.
pub(super) fn button(v: &Visit, of: &str, about: &str) -> Markup {
    parts::button(v, &address("/forms", &[("of", of), ("about", about)]), v.t("文书", "Forms"))
}

async fn list(v: &Visit) -> Answer {
    let (of, about) = (v.get("of"), v.get("about"));
    let sources: &[Source] = match of {
        "requests" => &[Source::Request, Source::Case],
        "cases" => &[Source::Case],
        "disposals" => &[Source::Disposal],
        _ => {
            return Err(v.mistake(
                v.t("请从申请、案件或销毁批次的页面进入。", "Come here from a request, a case or a disposal."),
            ));
        }
    };
    // These name the digest of a package, and are written with it.
    let kinds = Kind::ALL.iter().filter(|kind| ![Kind::TransferLetter, Kind::DiscLabel].contains(kind));
    let rows = kinds.filter(|kind| sources.contains(&kind.source())).map(|kind| {
        let to = address("/forms/fill", &[("kind", kind.name()), ("of", of), ("about", about)]);
        cells![parts::link(v, &to, kind.title()), kind.name()]
    });
    let table = Table::new(&[v.t("文书", "Form"), v.t("代码", "Name")]).rows(rows);
    let page = Page::new(t!(v, "{about} 的文书", "Forms of {about}")).crumb(format!("/{of}/{}", segment(about)), about);
    page.show(html! { .box { (table.show("")) } })
}

async fn fill(v: &Visit) -> Answer {
    let stop = |error: FormError| -> Stop {
        if let FormError::Client(error) = error { error.into() } else { v.mistake(error.to_string()) }
    };
    let (kind, about) = (v.parse::<Kind>("kind")?, About { subject: v.text("about"), ..About::default() });
    let facts = strongroom_forms::read(&v.client, kind, &about).await.map_err(stop)?;
    let blank = facts.form(kind, &Values::new());
    let (open, input) = (blank.to_type(), |name: &str| format!("field-{name}"));
    let needed = v.t("定稿必填，草稿可不填。", "A final form needs it, a draft does not.");
    let fields: Vec<_> =
        open.iter().map(|(name, words)| Field::text(&input(name), words).optional().hint(needed)).collect();
    Form::new(blank.title(), address("/forms", &[("of", v.get("of")), ("about", &about.subject)]))
        .about(v.t(
            "按系统记录填写。记录中没有的栏目列在下面：全部填写后方可定稿，所填内容只用于本次打印。",
            "It is filled from the records. Fields that they lack are below: a final form needs all, and they are used for this print only.",
        ))
        .fields(fields)
        .field(Field::check("draft", v.t("打印草稿，允许栏目为空", "Print a draft, with empty fields")).optional())
        .button(v.t("下载 PDF", "Download the PDF"))
        .filled(v)?;
    let said: Values = open.iter().map(|(name, _)| ((*name).to_owned(), v.text(&input(name)))).collect();
    let draft = facts.form(kind, &said);
    let empty = draft.to_type().iter().map(|(_, words)| *words).collect::<Vec<_>>().join("、");
    let form = match v.has("draft") {
        true => draft,
        false if empty.is_empty() => draft.finalise().map_err(stop)?,
        false => return Err(v.mistake(t!(v, "请填写：{empty}", "Please fill in: {empty}"))),
    };
    let (printer, _turn) = (Printer::find(None).map_err(stop)?, PRINTS.acquire().await);
    let pdf = printer.pdf(&form).await.map_err(stop)?;
    Ok(Reply::download(&form.file_name("pdf"), "application/pdf", pdf))
}
