//! 总览: for the head, each unit's month on one page. Every bar leads to the list behind it.

use maud::{Markup, html};
use strongroom_i18n::units::short_size;
use strongroom_profile::figures::Figure;
use strongroom_proto::activity::ListNoticesRequest;
use strongroom_proto::report::ListStoredRequest;
use strongroom_proto::request::ListRequestsRequest;

use super::figures::{Column, sums};
use super::{Month, tabs, walk};
use crate::parts;
use crate::reply::{Answer, Page};
use crate::url::address;
use crate::visit::Visit;
use crate::words::t;

/// One unit in one chart.
struct Bar {
    unit: String,
    value: u64,
    /// The value that fills the bar; none for the largest value of its chart.
    whole: Option<u64>,
    words: String,
    list: String,
}

pub(super) async fn show(v: &Visit) -> Answer {
    let (month, stored) = (Month::asked(v)?, v.ask(ListStoredRequest {}).await?);
    let mut charts: [Vec<Bar>; 6] = Default::default();
    for ((unit, _), sums) in sums(v, &month).await? {
        let count =
            |figures: &[Figure]| figures.iter().filter_map(|figure| sums.get(&Column::Count(*figure))).sum::<u64>();
        let counted = |figure: Figure| {
            address("/reports/counted", &[("figure", figure.name()), ("month", &month.name), ("unit", &unit)])
        };
        let share = |part: u64, whole: u64, list| {
            let words = (100 * part).checked_div(whole).map_or_else(|| "—".to_owned(), |percent| format!("{percent}%"));
            Bar {
                unit: v.unit(&unit),
                value: part,
                whole: Some(whole),
                words: format!("{words}（{part}/{whole}）"),
                list,
            }
        };
        let number = |value: u64, list| Bar { unit: v.unit(&unit), value, whole: None, words: value.to_string(), list };
        let (mut requests, mut notices) = (0, 0);
        let asked = ListRequestsRequest { pending_only: true, unit_id: unit.clone(), ..Default::default() };
        walk(v, asked, &mut |_| (requests += 1, true).1).await?;
        let asked = ListNoticesRequest { unseen_only: true, unit_id: unit.clone(), ..Default::default() };
        walk(v, asked, &mut |_| (notices += 1, true).1).await?;
        let room = stored.units.iter().find(|one| one.unit_id == unit).cloned().unwrap_or_default();
        let quota = room.stored_max_bytes.map(|max| format!(" / {}", short_size(max))).unwrap_or_default();
        let of_unit = |path| address(path, &[("unit", &unit)]);
        let to_record = count(&[Figure::Recorded, Figure::NotRecorded, Figure::NotEnded]);
        let bars = [
            share(count(&[Figure::Recorded]), to_record, counted(Figure::NotRecorded)),
            share(count(&[Figure::Late]), count(&[Figure::OnTime, Figure::Late]), counted(Figure::Late)),
            number(count(&[Figure::Gaps]), counted(Figure::Gaps)),
            number(requests, address("/requests", &[("which", "pending"), ("unit", &unit)])),
            number(notices, of_unit("/notices")),
            Bar {
                whole: room
                    .stored_max_bytes
                    .or_else(|| stored.free_bytes.map(|free| free.saturating_add(room.stored_bytes))),
                words: short_size(room.stored_bytes) + &quota,
                ..number(room.stored_bytes, of_unit("/items"))
            },
        ];
        charts.iter_mut().zip(bars).for_each(|(chart, bar)| chart.push(bar));
    }
    let titles = [
        v.t("report-recorded-this-month"),
        v.t("report-brought-in-late-month"),
        v.t("report-gaps-without-explanation-month"),
        v.t("report-requests-that-wait-now"),
        v.t("report-notices-that-wait-now"),
        v.t("report-stored-now"),
    ];
    let free = stored.free_bytes.map(short_size);
    let page = Page::new(format!("{} {}", v.t("report-overview"), month.name)).asset("lists.css");
    page.action(parts::print_button(v)).show(html! {
        (tabs(v))
        form.box.conditions.no-print action=(v.path()) { .line { (month.field(v)) button.btn.go { (v.t("ui-show")) } } }
        .halves { @for (index, (title, bars)) in titles.iter().zip(&charts).enumerate() { (chart(title, bars, (1..=4).contains(&index))) } }
        @if let Some(free) = free { p.small.dim { (t!(v, "report-free-space", free)) } }
    })
}

/// The browser draws a bar in amber where less is better.
fn chart(title: &str, bars: &[Bar], is_less_better: bool) -> Markup {
    let largest = bars.iter().map(|bar| bar.value).max().unwrap_or(0);
    let best = is_less_better.then_some(0);
    html! { section.box {
        h2 { (title) }
        @for bar in bars { a.bar href=(bar.list) {
            span { (bar.unit) }
            meter aria-hidden="true" max=(bar.whole.unwrap_or(largest).max(1)) value=(bar.value) high=[best] optimum=[best] {}
            span { (bar.words) }
        } }
    } }
}
