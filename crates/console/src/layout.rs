//! The frame around every page: the bar with the search, the menu of the person's roles, and the cluster's time.

use axum::response::Response;
use http::header;
use maud::{DOCTYPE, Markup, html};

use crate::reply::{self, Page};
use crate::visit::Visit;
use crate::words::t;
use crate::{assets, guard, parts, time, url};

/// The menu, in groups. An entry has its address, then the other paths that belong to it; its Chinese; its English.
const MENU: [&[(&[&str], &str, &str)]; 5] = [
    &[
        (&["/", "/help"], "待办", "Inbox"),
        (&["/items", "/view", "/viewing", "/labels"], "资料", "Items"),
        (&["/activities", "/activity", "/notices"], "执法活动", "Activities"),
        (&["/cases", "/case"], "案件", "Cases"),
        (&["/requests", "/copy", "/copying", "/lists"], "申请", "Requests"),
    ],
    &[(&["/devices", "/device", "/stations"], "设备", "Devices"), (&["/upload"], "上传", "Upload")],
    &[
        (&["/holds", "/hold"], "暂缓销毁", "Holds"),
        (&["/disposals", "/due", "/corrections", "/removals", "/quarantine", "/losses"], "保存与销毁", "Retention"),
        (&["/inspections"], "抽查与整改", "Inspections"),
        (&["/reports"], "登记簿与报表", "Reports"),
    ],
    &[
        (
            &["/units", "/unit", "/people", "/person", "/mandates", "/profiles", "/profile"],
            "人员单位制度",
            "Organisation",
        ),
        (&["/health"], "运行状况", "Health"),
        (&["/ledger"], "存证日志", "Ledger"),
    ],
    &[(&["/signed"], "我的签署", "My signatures"), (&["/keys"], "密钥", "Keys")],
];

pub(crate) fn response(v: &Visit, page: &Page, inbox_count: usize) -> Response {
    let is_done = !v.cookie(guard::DONE).is_empty();
    if is_done {
        v.set_cookie(guard::DONE, "");
    }
    let is_inside = !v.me.name.is_empty();
    let whole = html! {
        (DOCTYPE)
        html.large[is_large(v)] lang=(v.t("zh-CN", "en")) {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                title { (page.title) " · " (v.t("证据库房", "Strongroom")) }
                link rel="icon" href=(assets::address("icon.svg"));
                @for name in ["console.css", "console.js"].iter().chain(&page.assets) {
                    @if name.ends_with(".css") { link rel="stylesheet" href=(assets::address(name)); }
                    @else { script type="module" src=(assets::address(name)) {} }
                }
            }
            body.outside[!is_inside] {
                (bar(v))
                @if is_inside { (menu(v, inbox_count)) }
                main #main {
                    p.printed { (v.me.agency) }
                    .title {
                        @if !page.crumbs.is_empty() {
                            .crumbs { @for (address, words) in &page.crumbs { (parts::link(v, address, words)) " › " } }
                        }
                        h1 { (parts::typed(&page.title)) }
                        div { (page.beside) }
                        .buttons { (page.actions) }
                    }
                    @if is_done && !v.is_sent() && page.status.is_success() {
                        .note.green.no-print role="status" { (v.t("已办理，并已记入存证日志。", "Done, and recorded in the ledger.")) }
                    }
                    (page.body)
                    .printed.signatures {
                        span { (v.t("经办人签字：", "Prepared by:")) }
                        span { (v.t("负责人签字：", "Approved by:")) }
                        span { (v.t("单位盖章：", "Seal:")) }
                    }
                }
                (foot(v))
            }
        }
    };
    reply::response(page.status, &[(header::CONTENT_TYPE, "text/html; charset=utf-8")], parts::disarmed(&whole).into())
}

fn bar(v: &Visit) -> Markup {
    let prefer = |name, value| url::address("/prefer", &[(name, value), ("next", v.here())]);
    html! {
        header.top {
            a.skip href="#main" { (v.t("跳到正文", "Skip to the content")) }
            a.brand href="/" {
                img src=(assets::address("icon.svg")) alt="" width="24" height="24";
                @if !v.me.agency.is_empty() { (v.me.agency) " · " }
                (v.t("证据库房", "Strongroom"))
            }
            @if v.may_open("/items") {
                form.find role="search" action="/items" {
                    input #find type="search" name="q" aria-label=(v.t("查找资料", "Find items")) autocomplete="off"
                        placeholder=(v.t("查找：当事人、案号、设备号、执法人员、拼音首字母", "Find: party, case, device, officer"));
                }
            }
            .who {
                @if is_large(v) { a href=(prefer(guard::SIZE, "usual")) { (v.t("标准字", "Usual text")) } }
                @else { a href=(prefer(guard::SIZE, "large")) { (v.t("大字", "Large text")) } }
                a href=(prefer(guard::LANG, v.t("en", "zh"))) lang=(v.t("en", "zh-CN")) { (v.t("English", "中文")) }
                @if !v.me.name.is_empty() {
                    span { (parts::typed(&v.me.name)) " · " (v.join(v.me.roles.iter().map(|role| v.role(role.name())))) }
                    form method="post" action="/logout" { (v.key_field()) button { (v.t("退出", "Log out")) } }
                }
            }
        }
    }
}

fn menu(v: &Visit, inbox_count: usize) -> Markup {
    let here = format!("/{}", v.path().split('/').nth(1).unwrap_or_default());
    html! {
        nav.menu aria-label=(v.t("主菜单", "Main menu")) { @for group in MENU { div {
            @for (paths, zh, en) in group.iter().filter(|(paths, ..)| v.may_open(paths[0])) {
                a href=(paths[0]) aria-current=[paths.contains(&here.as_str()).then_some("true")] {
                    (v.t(zh, en))
                    @if paths[0] == "/" && inbox_count > 0 { " " b { (inbox_count) } }
                }
            }
        } } }
    }
}

fn foot(v: &Visit) -> Markup {
    html! {
        footer.foot {
            span { (v.t("北京时间 ", "Beijing time ")) (time::written(v.now().0, "%Y-%m-%d %H:%M")) }
            span.printed { (t!(v, "打印人：{}", "Printed by {}", v.me.name)) }
            @if v.me.is_trial { span.late { (v.t("试验集群，不得存放证据", "A trial cluster: it keeps no evidence")) } }
            a.no-print href="/check" { (v.t("快捷键与电脑检查", "Shortcuts and computer check")) }
            @if !v.me.node.is_empty() { span.no-print { (t!(v, "经由 {}", "through {}", v.me.node)) } }
        }
    }
}

fn is_large(v: &Visit) -> bool {
    v.cookie(guard::SIZE) == "large"
}
