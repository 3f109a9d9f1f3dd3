//! `strongroom cluster quota`: what senders and units use, and how much they may.

use clap::Subcommand;
use strongroom_client::{Client, Failure};
use strongroom_i18n::{cell, columns};
use strongroom_proto::cluster::{ListQuotasRequest, QuotaUse, SetQuotaRequest, set_quota_request::Holder};
use strongroom_proto::request;
use strongroom_terminal::session::Globals;
use strongroom_types::{msg, quantity::ByteSize};

use crate::show;

#[derive(Debug, Subcommand)]
pub(crate) enum Quota {
    Set {
        #[arg(long, value_name = "NAME", required_unless_present = "unit", conflicts_with = "unit")]
        principal: Option<String>,
        #[arg(long, value_name = "UNIT")]
        unit: Option<String>,
        #[arg(long, value_name = "SIZE")]
        stored: Option<ByteSize>,
        #[arg(long, value_name = "SIZE")]
        daily: Option<ByteSize>,
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
}

pub(super) async fn run(globals: &Globals, client: &Client, step: Option<Quota>) -> Result<(), Failure> {
    let output = globals.output();
    let Some(Quota::Set { principal, unit, stored, daily, reason }) = step else {
        let listed = client.ask(ListQuotasRequest {}).await?;
        if listed.counting {
            output.warn(msg!("quota-still-counting"));
        }
        return output.print_rows(
            &listed.quotas,
            &columns![it: QuotaUse;
                kind: cell::code("quota_kind", &it.kind), name, stored: cell::size(it.stored_bytes),
                may_store: cell::size(it.stored_max_bytes), sent_today: cell::size(it.today_bytes),
                may_send_a_day: cell::size(it.daily_max_bytes),
            ],
        );
    };
    let holder = principal.map(Holder::PrincipalId).or_else(|| unit.map(Holder::UnitId));
    let [stored_max_bytes, daily_max_bytes] = [stored, daily].map(|size| size.map(|size| size.0));
    let request = request!(SetQuotaRequest { holder, stored_max_bytes, daily_max_bytes, reason });
    show::print_record_seq(globals, client.ask(request).await?.record_seq)
}
