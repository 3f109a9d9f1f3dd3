//! The office's guide. It needs neither a login nor the cluster, because it also says what to do when those fail.

use maud::html;

use crate::handler::routes;
use crate::page_request::PageRequest;
use crate::reply::{Answer, Page};
use crate::{guide, refused};

routes! {
    Public "/guide" [] show_task_page;
    Public "/guide/{task}" [] show_task_page;
}

async fn show_task_page(v: &PageRequest) -> Answer {
    let name = Some(v.param("task")).filter(|name| !name.is_empty()).unwrap_or(guide::FIRST);
    let Some((title, text)) = guide::render_page(name) else { return refused::no_such_page(v) };
    let ways = html! {
        @if name != guide::FIRST { a.btn href=(guide::page_address(guide::FIRST)) { (v.translate("guide-all-tasks")) } }
        a.btn href="/" { (v.translate("check-home")) }
    };
    Page::new(title).with_actions(ways).into_answer(html! { article.box.guide lang="zh-CN" { (text) } })
}
