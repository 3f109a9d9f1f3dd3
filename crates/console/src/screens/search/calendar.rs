//! Items by year, month and day (R-004-14).

use maud::html;
use strongroom_proto::search::{CountItemsRequest, DayCount};
use strongroom_types::UnixMillis;

use crate::parts::{self, cells, filter, matter::table};
use crate::reply::{Answer, Page};
use crate::time;
use crate::url::address;
use crate::visit::Visit;
use crate::words::t;

pub(super) async fn year(v: &Visit) -> Answer {
    let year = if v.has("year") { v.text("year") } else { time::written(v.now().0, "%Y") };
    let last = format!("{year}-12-31T12:00:00").parse::<UnixMillis>();
    let last = last.map_err(|_| v.mistake(v.t("请填写年份，如 2026", "Give a year, such as 2026")))?;
    let mut days =
        v.ask(CountItemsRequest { unit_id: v.text("unit"), last_day_unix_ms: Some(last.0), days: 366 }).await?.days;
    days.retain(|day| day.items > 0 && time::date(day.day_unix_ms).starts_with(&year));
    let link = |days: &[DayCount], format: &str| {
        let [from, to] = [&days[0], &days[days.len() - 1]].map(|day| time::date(day.day_unix_ms));
        let count = parts::count(days.iter().map(|day| day.items).sum());
        let address = address("/items", &[("unit", v.get("unit")), ("from", &from), ("to", &to)]);
        html! { a.btn href=(address) { (time::written(days[0].day_unix_ms, format)) " · " (t!(v, "{count} 件", "{count} items")) } }
    };
    let month = |day: &DayCount| time::written(day.day_unix_ms, "%m");
    let rows = days.chunk_by(|one, next| month(one) == month(next)).map(|days| {
        let each = html! { .buttons { @for day in days.chunks(1) { (link(day, v.t("%-d 日", "%b %-d"))) } } };
        cells![link(days, v.t("%-m 月", "%B")), each]
    });
    let table = table(v, "月|日", "Month|Days").rows(rows).show(v.t("这一年没有资料。", "This year has no items."));
    Page::new(t!(v, "{year} 年的资料", "Items of {year}"))
        .crumb("/items", v.t("资料", "Items"))
        .asset("lists.css")
        .show(html! {
            form.box.conditions action="/calendar" { .line {
                (filter::unit(v))
                (filter::input("number", "year", v.t("年份", "Year"), &year))
                button.btn.go { (v.t("查看", "Show")) }
            } }
            .box { (table) }
        })
}
