//! 导入: a register from a spreadsheet. The file travels in the form, and each step plans anew, so the console keeps nothing.

use base64::{Engine as _, prelude::BASE64_STANDARD};
use maud::html;
use strongroom_import::{Entry, Plan, Register, Row, State};

use crate::form::{Field, Form};
use crate::handler::routes;
use crate::parts::matter::{self, table};
use crate::parts::{self, Tone, cells};
use crate::reply::{Answer, Page};
use crate::sign::Signing;
use crate::visit::Visit;
use crate::words::t;
use crate::{assets, pick};

routes! {
    Form "/devices/import" [DeviceAdd] import;
    Form "/cases/import" [CaseOpen] import;
    Form "/people/import" [PrincipalRegister] import;
}

/// One press enters so many.
const STEP_ROWS: usize = 500;

async fn import(v: &Visit) -> Answer {
    let (back, title) = (v.path().trim_end_matches("/import"), v.t("从表格导入", "Import a spreadsheet"));
    let register = match back {
        "/devices" => Register::Devices,
        "/cases" => Register::Cases,
        _ => Register::People,
    };
    Form::new(title, back)
        .about(t!(
            v,
            "表头：{}。前两列必须有，其他列不读取。",
            "Headings: {}. The first two are needed, and other columns are not read.",
            register.headings()
        ))
        .about(html! { .field {
            script type="module" src=(assets::address("import.js")) {}
            label for="chosen" { (v.t("XLSX 或 CSV 文件", "XLSX or CSV file")) }
            input #chosen type="file" data-large=(v.t("文件不能超过 600 kB", "A file has at most 600 kB"));
        } })
        .field(Field::hidden("file", ""))
        .field(Field::area("cells", v.t("或者粘贴从表格复制的内容", "Or paste the cells")).optional())
        .field(pick::unit(v).optional().hint(v.t("用于未写单位的行。", "For rows that name none.")))
        .button(v.t("下一步：核对", "See the plan"))
        .filled(v)?;
    // An empty first cell must keep its tab.
    let pasted = v.input.iter().find(|(name, _)| name == "cells").map_or("", |(_, cells)| cells);
    let file = match (v.has("file"), v.has("cells")) {
        (true, false) => BASE64_STANDARD.decode(v.get("file")).unwrap_or_default(),
        (false, true) => pasted.into(),
        _ => {
            return Err(
                v.mistake(v.t("请选择文件或者粘贴内容，二者取其一", "Choose a file or paste cells, one of the two"))
            );
        }
    };
    let planned = Box::pin(strongroom_import::plan(&v.client, register, &file, v.get("unit"))).await;
    let Plan { mut rows, note } = planned.map_err(|failure| v.failed(&failure))?;
    let is_new = |row: &Row| matches!(row.state, State::New(_));
    let is_asked = |row: &Row| matter::is_confirmed(v) && ["yes", &row.place].contains(&v.get(matter::CONFIRMED));
    let asked: Vec<_> = rows.iter_mut().filter(|row| is_new(row) && is_asked(row)).take(STEP_ROWS).collect();
    for row in asked {
        if let State::New(Entry::Person(request)) = &row.state {
            Signing::new(v.t("登记人员", "Register somebody"), v.path()).decide(v, request.clone()).await?;
            row.state = State::Entered;
            break;
        }
        Box::pin(row.enter(&v.client)).await?;
    }
    let new_count = rows.iter().filter(|row| is_new(row)).count();
    rows.sort_by_key(|row| (row.state.problem().is_none(), !is_new(row)));
    let lines = rows.iter().map(|row| {
        let state = match &row.state {
            State::New(Entry::Person(_)) => {
                html! { button.btn.sign name=(matter::CONFIRMED) value=(row.place) { (v.t("签署登记", "Sign")) } }
            }
            State::New(_) => parts::tag(Tone::Blue, v.t("将登记", "to be entered")),
            State::Entered => parts::tag(Tone::Green, v.t("已登记", "entered")),
            State::Present => parts::tag(Tone::Plain, v.t("已有", "there already")),
            State::Bad(problem) => html! { span.late { (v.say(problem)) } },
        };
        cells![row.place, parts::typed(&row.name), parts::typed(&row.details), state]
    });
    Page::new(title).beside(html! { (t!(v, "还有 {new_count} 行待登记", "Rows still to enter: {new_count}")) }).show(html! {
        form.box.stack method="post" action=(v.here()) {
            (v.key_field())
            @for (name, value) in [("file", v.get("file")), ("cells", pasted), ("unit", v.get("unit"))] { input type="hidden" name=(name) value=(value); }
            @if let Some(note) = &note { (parts::note(Tone::Amber, v.say(note))) }
            .buttons {
                @if new_count > 0 && register != Register::People {
                    button.btn.go name=(matter::CONFIRMED) value="yes" { (t!(v, "登记 {} 行", "Enter {} rows", new_count.min(STEP_ROWS))) }
                }
                a.btn href=(back) { (v.t("返回", "Back")) }
            }
            (table(v, "行|名称|内容|结果", "Row|Name|Details|Result").rows(lines).show(v.t("表头下面没有内容。", "Nothing stands below the headings.")))
        }
    })
}
