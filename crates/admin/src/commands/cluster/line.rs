//! `strongroom cluster line` and `cluster work`: the districts' lines, their limits, and the background work.

use clap::Subcommand;
use strongroom_client::{Client, Failure};
use strongroom_custody::organisation::lines::Hours;
use strongroom_i18n::cell::{self, Columns};
use strongroom_i18n::{columns, traffic, units};
use strongroom_proto::cluster::{LimitLineRequest, LineStatus, ListWorkRequest, ShowStatusRequest, Work};
use strongroom_proto::request;
use strongroom_terminal::output::Format;
use strongroom_terminal::session::Globals;
use strongroom_types::DistrictName;

use crate::show;

#[derive(Debug, Subcommand)]
pub(crate) enum Line {
    Limit {
        district: DistrictName,
        #[arg(value_parser = units::parse_bit_rate)]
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

pub(super) async fn show_or_limit_district_links(
    globals: &Globals,
    client: &Client,
    step: Option<Line>,
) -> Result<(), Failure> {
    let request = match step {
        None => {
            let numbers = columns![it: LineStatus;
                out_bits_per_second, in_bits_per_second, round_trip_ms, limit_bits_per_second,
            ];
            let lines = client.ask(ShowStatusRequest {}).await?.lines;
            return globals.output().print_rows(&lines, &add_numbers_if_csv(globals, district_link_columns(), numbers));
        }
        Some(Line::Limit { district, rate, hours, reason }) => {
            let hours = hours.map(|hours| hours.to_string());
            request!(LimitLineRequest { district: district.as_str(), bits_per_second: rate, hours, reason })
        }
        Some(Line::Unlimit { district, reason }) => request!(LimitLineRequest { district: district.as_str(), reason }),
    };
    show::print_record_seq(globals, client.ask(request).await?.record_seq)
}

pub(super) fn district_link_columns() -> Columns<'static, LineStatus> {
    columns![it: LineStatus;
        district_line: it.district, state: cell::code("line_state", &it.state),
        rate_out: traffic::line_rate_cell(it.out_bits_per_second), rate_in: traffic::line_rate_cell(it.in_bits_per_second),
        round_trip: traffic::duration_cell(it.round_trip_ms), background_limit: traffic::line_limit_cell(it),
    ]
}

pub(super) async fn print_background_work(globals: &Globals, client: &Client) -> Result<(), Failure> {
    let columns = columns![it: Work;
        background_work: traffic::work_name_cell(it), state: cell::code("work_state", &it.state),
        left_to_do: traffic::work_left_cell(it), rate: traffic::work_rate_cell(it), time_left: traffic::duration_cell(it.left_ms),
    ];
    let numbers = columns![it: Work; left_bytes, bytes_per_second, left_shards, shards_per_hour, left_ms];
    globals
        .output()
        .print_rows(&client.ask(ListWorkRequest {}).await?.work, &add_numbers_if_csv(globals, columns, numbers))
}

/// A spreadsheet cannot reckon with cells that hold units, so CSV has the plain numbers after them.
fn add_numbers_if_csv<Row: 'static>(
    globals: &Globals,
    columns: Columns<'static, Row>,
    numbers: Columns<'static, Row>,
) -> Columns<'static, Row> {
    if globals.output().format == Format::Csv { columns.followed_by(numbers) } else { columns }
}
