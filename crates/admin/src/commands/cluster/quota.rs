//! `strongroom cluster quota`: what senders and units use, and how much they may.

use clap::Subcommand;
use serde_json::json;
use strongroom_client::{Client, Failure};
use strongroom_i18n::json;
use strongroom_proto::cluster::{ListQuotasRequest, SetQuotaRequest, set_quota_request::Holder};
use strongroom_terminal::session::Globals;
use strongroom_types::{msg, quantity::ByteSize};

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
        let columns = [
            "quota.kind",
            "name",
            "stored=stored_bytes",
            "may store=stored_max_bytes",
            "sent today=today_bytes",
            "may send a day=daily_max_bytes",
        ];
        return output.things(&listed.quotas.iter().map(json::of).collect::<Vec<_>>(), &columns);
    };
    let holder = principal.map(Holder::PrincipalId).or_else(|| unit.map(Holder::UnitId));
    let [stored_max_bytes, daily_max_bytes] = [stored, daily].map(|size| size.map(|size| size.0));
    let request = SetQuotaRequest { holder, stored_max_bytes, daily_max_bytes, reason, ..Default::default() };
    output.thing(&json!({ "record": client.ask(request).await?.record_seq }), &["record"])
}
