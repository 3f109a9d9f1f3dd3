//! 登记簿与报表: a month's report and the registers. Each is one sheet, for the screen, for paper and for a file.

mod columns;
mod counted;
mod figures;
mod issued;
mod overview;
mod registers;
mod tables;
mod trail;

use bytes::Bytes;
use maud::{Html, html};
use strongroom_profile::figures::Month as Calendar;
use strongroom_proto::report::Counted;
use strongroom_proto::rpc::Paged;

use crate::handler::routes;
use crate::page_request::PageRequest;
use crate::parts::{self, filter, sheet::Sheet};
use crate::reply::{Answer, Page, Reply, Stop};
use crate::time;
use crate::url::with_query;

routes! {
    Page "/reports" [RegisterShow] redirect_to_default_report;
    Page "/reports/overview" [FiguresShow] overview::show;
    Page "/reports/month" [FiguresShow] figures::show_monthly_report;
    Page "/reports/counted" [FiguresShow] counted::show_entries_behind_figure;
    Page "/reports/issued" [FiguresShow] issued::show;
    Form "/reports/issue" [ReportIssue] (with_object_param "month", with_number_param "corrects") issued::issue_report;
    Page "/reports/uses" [RegisterShow] registers::list_footage_uses;
    Page "/reports/interruptions" [ActivityShow] registers::list_interruptions;
    Page "/reports/exemptions" [ActivityShow] registers::list_exemptions;
    Page "/reports/devices" [DeviceList] registers::list_devices;
    Page "/reports/trail" [TrailShow] trail::show_audit_trail;
}

const CALL_ROWS: u32 = 1000;

/// The month that the query names, or else the present one.
struct Month {
    name: String,
    from: i64,
    to: i64,
    calendar: Calendar,
}

impl Month {
    fn from_request(v: &PageRequest) -> Result<Self, Stop> {
        let name = if v.has_param("month") { v.param_line("month") } else { time::format_time(v.now().0, "%Y-%m") };
        Calendar::parse(&name)
            .map(Self::from_calendar_month)
            .map_err(|_| v.invalid_input_error(v.translate("ui-month-unreadable")))
    }

    fn from_calendar_month(calendar: Calendar) -> Self {
        Self { name: calendar.name(), from: calendar.start().0, to: calendar.end().0, calendar }
    }

    fn previous(&self) -> Result<Self, Stop> {
        Ok(Self::from_calendar_month(self.calendar.previous()?))
    }

    /// Its figures as they stand now, summed.
    async fn fetch_figures(&self, v: &PageRequest, unit: &str) -> Result<Vec<Counted>, Stop> {
        let request = strongroom_i18n::figures::monthly_sums_request(self.calendar, unit);
        Ok(Box::pin(v.client.list(request, usize::MAX)).await?.rows)
    }

    /// The address of a page about this month and the unit that is asked for.
    fn address(&self, v: &PageRequest, path: &str) -> String {
        with_query(path, &[("month", &self.name), ("unit", v.param("unit")), ("by", v.param("by"))])
    }

    fn report_title(&self, v: &PageRequest, what: &str) -> String {
        format!("{what} {} {}", self.name, v.unit_name(if v.has_param("unit") { v.param("unit") } else { &v.me.unit }))
            .trim()
            .to_owned()
    }

    fn month_input_html(&self, v: &PageRequest) -> Html {
        filter::labelled_input("month", "month", v.translate("report-month"), &self.name)
    }
}

async fn redirect_to_default_report(v: &PageRequest) -> Answer {
    if v.me.roles.contains(&strongroom_types::Role::Head) {
        return Ok(Reply::redirect("/reports/overview"));
    }
    Ok(Reply::redirect(if v.may_open("/reports/month") { "/reports/month" } else { "/reports/uses" }))
}

/// The sheet as a page with its conditions, or as the file that is asked for.
fn show_or_download_sheet(v: &PageRequest, sheet: &Sheet, more: &Html) -> Answer {
    if v.has_param("format") {
        return sheet.download_reply(v);
    }
    new_report_page(v, &sheet.title).with_actions(Sheet::download_buttons(v)).into_answer(html! {
        (tabs_and_filters_html(v, more))
        .box.sheet { (sheet.to_table(v).into_html(v.translate("report-empty"))) }
    })
}

fn new_report_page(v: &PageRequest, title: &str) -> Page {
    Page::new(title).with_asset("lists.css").with_asset("report.css").with_actions(parts::print_button(v))
}

/// The tabs, and the choice of a unit with more conditions.
fn tabs_and_filters_html(v: &PageRequest, more: &Html) -> Html {
    html! {
        (tabs_html(v))
        form.box.conditions.no-print action=(v.path()) { .line { (filter::unit_select_html(v)) (more) button.btn.go { (v.translate("ui-show")) } } }
    }
}

fn tabs_html(v: &PageRequest) -> Html {
    let tabs = [
        ("/reports/overview", v.translate("report-overview")),
        ("/reports/month", v.translate("report-monthly-report")),
        ("/reports/issued", v.translate("report-issued-reports")),
        ("/reports/uses", v.translate("report-viewings-and-copies")),
        ("/reports/interruptions", v.translate("report-interruptions")),
        ("/reports/exemptions", v.translate("report-exemptions")),
        ("/reports/devices", v.translate("report-devices")),
    ];
    let kept = ["month", "unit"].map(|name| (name, v.param(name)));
    html! {
        nav.tabs aria-label=(v.translate("report-registers-and-reports")) {
            @for (path, words) in tabs.into_iter().filter(|(path, _)| v.may_open(path)) {
                a href=(with_query(path, &kept)) aria-current=[(v.path() == path).then_some("page")] { (words) }
            }
        }
    }
}

/// Shows `take` the rows of a list, without keeping them, for as long as it answers that it wants more.
async fn for_each_row_while<Q: Paged>(
    v: &PageRequest,
    mut request: Q,
    take: &mut (dyn FnMut(Q::Row) -> bool + Send),
) -> Result<(), Stop> {
    request.turn_to(CALL_ROWS, Bytes::new());
    loop {
        let (rows, next) = Q::rows(v.call_cluster(request.clone()).await?);
        if !rows.into_iter().all(&mut *take) || next.is_empty() {
            return Ok(());
        }
        request.turn_to(CALL_ROWS, next);
    }
}

/// The unit that is asked for, or else all that the person's rights reach.
fn requested_units(v: &PageRequest) -> Vec<String> {
    if v.has_param("unit") {
        vec![v.param_line("unit")]
    } else {
        filter::units_in_reach(v).iter().map(|unit| unit.unit_id.clone()).collect()
    }
}
