//! `strongroom item find`, `count`, `due` and `uploads`: what the indexes of the catalogue answer.

use clap::Args;
use strongroom_client::{Client, Failure};
use strongroom_i18n::json;
use strongroom_proto::search::{CountItemsRequest, ListDueRequest, ListUploadsRequest, SearchItemsRequest};
use strongroom_terminal::parse;
use strongroom_terminal::session::Globals;
use strongroom_terminal::shown::{self, or_empty};
use strongroom_types::{CaseId, DeviceId, UnitId, UnixMillis};

#[derive(Debug, Args)]
pub(crate) struct Find {
    #[arg(value_name = "TEXT")]
    words: Vec<String>,
    #[arg(long)]
    unit: Option<UnitId>,
    #[arg(long, value_name = "TIME")]
    from: Option<UnixMillis>,
    #[arg(long, value_parser = parse::end, value_name = "TIME")]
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
    pub(super) async fn show(self, globals: &Globals, client: &Client) -> Result<(), Failure> {
        let request = SearchItemsRequest {
            text: self.words.join(" "),
            unit_id: or_empty(self.unit),
            from_unix_ms: self.from.map(|from| from.0),
            to_unix_ms: self.to.map(|to| to.0),
            device_id: or_empty(self.device),
            case_id: or_empty(self.case),
            officer: or_empty(self.officer),
            party: or_empty(self.party),
            place: or_empty(self.place),
            unlabelled: self.unlabelled,
            quarantined: self.quarantined,
            mine: self.mine,
            ..Default::default()
        };
        let columns = ["item", "started", "unit", "device", "officers", "party", "place", "matter", "case=cases"];
        shown::list(globals, client, request, self.limit, &columns).await
    }
}

impl Count {
    pub(super) async fn show(self, globals: &Globals, client: &Client) -> Result<(), Failure> {
        let (unit_id, last_day_unix_ms) = (or_empty(self.unit), self.last_day.map(|day| day.0));
        let counted = client.ask(CountItemsRequest { unit_id, last_day_unix_ms, days: self.days }).await?;
        globals.output().things(&counted.days.iter().map(json::of).collect::<Vec<_>>(), &["date=day", "count=items"])
    }
}

impl Due {
    pub(super) async fn show(self, globals: &Globals, client: &Client) -> Result<(), Failure> {
        let (unit_id, rule) = (or_empty(self.unit), or_empty(self.rule));
        let request = ListDueRequest { unit_id, within_days: self.within, rule, ..Default::default() };
        let columns =
            ["item", "unit", "file=file_name", "kept until=retention.kept_until", "rule", "deadline=decide_by"];
        shown::list(globals, client, request, self.limit, &columns).await
    }
}

pub(super) async fn uploads(globals: &Globals, client: &Client) -> Result<(), Failure> {
    let columns = ["item", "file=file_name", "device", "person=sent_by", "size=committed_bytes", "until=expires"];
    shown::list(globals, client, ListUploadsRequest::default(), usize::MAX, &columns).await
}
