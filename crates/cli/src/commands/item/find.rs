//! `strongroom item find`, `count`, `due` and `uploads`: what the indexes of the catalogue answer.

use clap::Args;
use strongroom_client::{Client, Failure};
use strongroom_i18n::{cell, columns};
use strongroom_proto::request;
use strongroom_proto::search::{
    CountItemsRequest, DayCount, DueItem, Hit, ListDueRequest, ListUploadsRequest, SearchItemsRequest, UnfinishedUpload,
};
use strongroom_terminal::parse;
use strongroom_terminal::session::Globals;
use strongroom_terminal::shown;
use strongroom_types::{CaseId, DeviceId, UnitId, UnixMillis};

use crate::names::ItemNames;

#[derive(Debug, Args)]
pub(crate) struct Find {
    #[arg(value_name = "TEXT")]
    words: Vec<String>,
    #[arg(long)]
    unit: Option<UnitId>,
    #[arg(long, value_name = "TIME")]
    from: Option<UnixMillis>,
    #[arg(long, value_parser = parse::parse_period_end, value_name = "TIME")]
    to: Option<UnixMillis>,
    #[arg(long)]
    device: Option<DeviceId>,
    #[arg(long)]
    case: Option<CaseId>,
    #[arg(long, value_name = "TEXT")]
    officer: Option<String>,
    #[arg(long, value_name = "TEXT")]
    party: Option<String>,
    #[arg(long, value_name = "TEXT")]
    place: Option<String>,
    #[arg(long)]
    unlabelled: bool,
    #[arg(long)]
    quarantined: bool,
    #[arg(long)]
    mine: bool,
    #[arg(long, default_value_t = 100, value_name = "COUNT")]
    limit: usize,
}

#[derive(Debug, Args)]
pub(crate) struct Count {
    #[arg(long)]
    unit: Option<UnitId>,
    #[arg(long, value_name = "TIME")]
    last_day: Option<UnixMillis>,
    #[arg(long, default_value_t = 31)]
    days: u32,
}

#[derive(Debug, Args)]
pub(crate) struct Due {
    #[arg(long)]
    unit: Option<UnitId>,
    #[arg(long, default_value_t = 0, value_name = "DAYS")]
    within: u32,
    #[arg(long, value_name = "CODE")]
    rule: Option<String>,
    #[arg(long, default_value_t = 100, value_name = "COUNT")]
    limit: usize,
}

impl Find {
    pub(super) async fn search_and_print(self, globals: &Globals, client: &Client) -> Result<(), Failure> {
        let request = request!(SearchItemsRequest {
            text: self.words.join(" "),
            unit_id: self.unit,
            from_unix_ms: self.from,
            to_unix_ms: self.to,
            device_id: self.device,
            case_id: self.case,
            officer: self.officer,
            party: self.party,
            place: self.place,
            unlabelled: self.unlabelled,
            quarantined: self.quarantined,
            mine: self.mine
        });
        let columns = columns![it: Hit;
            item: it.item.as_ref().map(|item| &item.item_id), started: cell::time(it.started_unix_ms),
            unit: it.item.as_ref().map(|item| &item.unit_id),
            device: it.item.as_ref().map(|item| cell::device(&item.device_id)),
            officers, party, place, matter, case: it.case_ids,
        ];
        shown::fetch_and_print_rows(globals, client, request, self.limit, &columns).await
    }
}

impl Count {
    pub(super) async fn print_daily_counts(self, globals: &Globals, client: &Client) -> Result<(), Failure> {
        let request =
            request!(CountItemsRequest { unit_id: self.unit, last_day_unix_ms: self.last_day, days: self.days });
        let columns = columns![it: DayCount; date: cell::time(it.day_unix_ms), count: it.items];
        globals.output().print_rows(&client.ask(request).await?.days, &columns)
    }
}

impl Due {
    pub(super) async fn print_due_items(self, globals: &Globals, client: &Client) -> Result<(), Failure> {
        let request = request!(ListDueRequest { unit_id: self.unit, within_days: self.within, rule: self.rule });
        let columns = columns![it: DueItem;
            item: it.item.as_ref().map(|item| &item.item_id), unit: it.item.as_ref().map(|item| &item.unit_id),
            file: it.item.as_ref().map(|item| &item.file_name),
            kept_until: cell::kept_until(it.item.as_ref().and_then(|item| item.kept_until_unix_ms)),
            rule, deadline: cell::period_end(it.decide_by_unix_ms), rectify_by: cell::period_end(it.rectify_by_unix_ms),
        ];
        let due = shown::fetch_rows_warning_if_cut(globals, client, request, self.limit).await?;
        let names = ItemNames::fetch(globals, client, due.iter().flat_map(|it| &it.item).map(|it| &it.item_id)).await;
        let columns = names.append_name_column(columns, |it| it.item.as_ref().map_or(&[], |item| &item.item_id));
        globals.output().print_rows(&due, &columns)
    }
}

pub(super) async fn print_unfinished_uploads(globals: &Globals, client: &Client) -> Result<(), Failure> {
    let columns = columns![it: UnfinishedUpload;
        item: it.item_id, file: it.file_name, device: cell::device(&it.device_id), person: it.sent_by,
        size: cell::size(it.committed_bytes), until: cell::period_end(it.expires_unix_ms),
    ];
    shown::fetch_and_print_rows(globals, client, ListUploadsRequest::default(), usize::MAX, &columns).await
}
