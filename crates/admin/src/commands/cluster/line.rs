//! `strongroom cluster line` and `cluster work`: the districts' lines, their limits, and the background work.

use clap::Subcommand;
use strongroom_client::{Client, Failure};
use strongroom_custody::organisation::lines::Hours;
use strongroom_i18n::cell::{self, Columns};
use strongroom_i18n::{columns, traffic, units};
use strongroom_proto::cluster::{LimitLineRequest, LineStatus, ListWorkRequest, ShowStatusRequest, Work};
use strongroom_proto::request;
use strongroom_terminal::session::Globals;
use strongroom_types::DistrictName;

use crate::show;

#[derive(Debug, Subcommand)]
pub(crate) enum Line {
    Limit {
        district: DistrictName,
        #[arg(value_parser = units::bit_rate)]
        rate: u64,
        #[arg(long, value_name = "FROM-TO")]
        hours: Option<Hours>,
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    Unlimit {
        district: DistrictName,
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
}

pub(super) async fn run(globals: &Globals, client: &Client, step: Option<Line>) -> Result<(), Failure> {
    let request = match step {
        None => return globals.output().rows(&client.ask(ShowStatusRequest {}).await?.lines, &columns()),
        Some(Line::Limit { district, rate, hours, reason }) => {
            let hours = hours.map(|hours| hours.to_string());
            request!(LimitLineRequest { district: district.as_str(), bits_per_second: rate, hours, reason })
        }
        Some(Line::Unlimit { district, reason }) => request!(LimitLineRequest { district: district.as_str(), reason }),
    };
    show::recorded(globals, client.ask(request).await?.record_seq)
}

pub(super) fn columns() -> Columns<'static, LineStatus> {
    columns![it: LineStatus;
        district_line: it.district, state: cell::code("line_state", &it.state),
        rate_out: traffic::rate(it, it.out_bits_per_second), rate_in: traffic::rate(it, it.in_bits_per_second),
        round_trip: traffic::time(it.round_trip_ms), background_limit: traffic::limit(it),
    ]
}

pub(super) async fn work(globals: &Globals, client: &Client) -> Result<(), Failure> {
    globals.output().rows(
        &client.ask(ListWorkRequest {}).await?.work,
        &columns![it: Work;
            background_work: traffic::work_name(it), state: cell::code("work_state", &it.state),
            left_to_do: traffic::work_left(it), rate: traffic::work_rate(it), time_left: traffic::time(it.left_ms),
        ],
    )
}
