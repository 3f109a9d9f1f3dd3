//! `strongroom draw`: samples for spot checks, which nobody can steer and anybody can draw again.

use std::path::{Path, PathBuf};
use std::str::FromStr;

use bytes::Bytes;
use clap::{Args, Subcommand};
use strongroom_client::{Client, Failure};
use strongroom_engine::receipt::CustodyRecordParser;
use strongroom_i18n::cell::{self, Fields};
use strongroom_i18n::{columns, facts, fields, json, text_file};
use strongroom_profile::words::Of;
use strongroom_proto::hold::Query;
use strongroom_proto::inspection::{
    Draw as WireDraw, DrawQuery, DrawVoter, FetchDrawProofRequest, ListDrawsRequest, PreviewDrawRequest,
    RecordDrawRequest, ShowDrawRequest,
};
use strongroom_proto::request;
use strongroom_terminal::session::{Globals, UsualRole};
use strongroom_terminal::{parse, shown};
use strongroom_types::{DrawId, UnixMillis};
use strongroom_verify::paths::DRAW;
use strongroom_verify::receipts::{self, Conclusion};

use crate::conditions::Conditions;
use crate::names::ItemNames;
use crate::{cells, drawn, proofs};

#[derive(Debug, Subcommand)]
pub(crate) enum Draw {
    Record(Box<Record>),
    Show {
        draw: DrawId,
    },
    List {
        #[arg(long, default_value_t = 100, value_name = "COUNT")]
        limit: usize,
    },
    Export {
        draw: DrawId,
        #[arg(long, value_name = "FILE")]
        to: Option<PathBuf>,
    },
    Verify {
        #[arg(value_name = "FILE|DRAW")]
        what: Verified,
        #[arg(long, value_name = "FILE")]
        policy: Option<PathBuf>,
    },
}

/// The argument of `draw verify`.
#[derive(Clone, Debug)]
pub(crate) enum Verified {
    /// A draw, whose proof is fetched.
    Draw(DrawId),
    /// A proof.
    File(PathBuf),
}

impl FromStr for Verified {
    type Err = std::convert::Infallible;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        Ok(text.parse().map_or_else(|_| Self::File(text.into()), Self::Draw))
    }
}

/// A draw to record.
#[derive(Debug, Args)]
pub(crate) struct Record {
    #[arg(long, value_name = "TIME")]
    from: UnixMillis,
    #[arg(long, value_parser = parse::parse_period_end, value_name = "TIME")]
    to: UnixMillis,
    #[arg(long, value_name = "PERCENT", value_parser = clap::value_parser!(u32).range(1..=100))]
    ratio: Option<u32>,
    #[arg(long, default_value = "", value_name = "TEXT")]
    reason: String,
    #[arg(long)]
    dry_run: bool,
    #[command(flatten, next_help_heading = "Filters (all must match; without a unit, the whole agency)")]
    conditions: Conditions,
}

impl Draw {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        match self {
            Self::Record(record) => record.run(globals, &globals.connect_client(UsualRole::Inspector)?).await,
            Self::Show { draw } => show(globals, &globals.connect_client(UsualRole::Inspector)?, draw).await,
            Self::List { limit } => {
                let columns = columns![it: WireDraw;
                    draw: it.draw_id, state: cell::code("state", it.state_word()), inspector,
                    covers: it.query.as_ref().map(query_fields), ratio: cells::percent(it.ratio_percent), items: it.item_count,
                    sample: it.sample_count, repeats: it.repeats_draw_id,
                    missing: cell::list(it.missing_node_ids.iter().copied(), cell::node_from_wire),
                ];
                let client = globals.connect_client(UsualRole::Inspector)?;
                shown::fetch_and_print_rows(globals, &client, ListDrawsRequest::default(), limit, &columns).await
            }
            Self::Export { draw, to } => {
                let proof = fetch_proof(&globals.connect_client(UsualRole::Inspector)?, draw).await?;
                let path = to.unwrap_or_else(|| PathBuf::from(format!("{draw}.{DRAW}")));
                shown::write_new_file_and_report(
                    globals,
                    ("draw", draw),
                    "proof",
                    &path,
                    &proof,
                    "strongroom draw verify",
                )
            }
            Self::Verify { what, policy } => verify(globals, what, policy.as_deref()).await,
        }
    }
}

impl Record {
    async fn run(self, globals: &Globals, client: &Client) -> Result<(), Failure> {
        let Query { unit_id, device_id, activity_id, labels, .. } = self.conditions.into_query()?;
        let from_unix_ms = Some(self.from.0);
        let to_unix_ms = Some(self.to.0);
        let query = DrawQuery { unit_id, device_id, activity_id, labels, from_unix_ms, to_unix_ms };
        let query = Some(query);
        let ratio_percent = self.ratio.unwrap_or_default();
        if self.dry_run {
            let it = client.ask(PreviewDrawRequest { query, ratio_percent }).await?;
            let fields = fields![it;
                items: it.item_count, sample: it.sample_count, ratio: cells::percent(it.ratio_percent), profile, rule,
                roles: cell::code("role", &it.role), repeats: it.repeats_draw_id,
            ];
            return globals.output().print_answer(&it, fields);
        }
        let request = request!(RecordDrawRequest { query, ratio_percent, reason: self.reason });
        let draw = client.ask(request).await?.draw.unwrap_or_default();
        globals.output().print_answer(&draw, draw_fields(&draw))
    }
}

fn draw_fields(it: &WireDraw) -> Fields {
    fields![it;
        draw: it.draw_id, state: cell::code("state", it.state_word()), inspector, office: cell::code("role", &it.role),
        covers: it.query.as_ref().map(query_fields), ratio: cells::percent(it.ratio_percent), rule, items: it.item_count,
        sample: it.sample_count, repeats: it.repeats_draw_id, reason, recorded: cell::time(it.recorded_at_unix_ms),
        record: cell::record_from_wire(it.record_seq),
        draw_missing: cell::list(it.missing_node_ids.iter().copied(), cell::node_from_wire),
        waits_until: cell::time(it.until_unix_ms), seed,
    ]
}

fn query_fields(it: &DrawQuery) -> Fields {
    fields![
        activity: it.activity_id, device: it.device_id, from: cell::time(it.from_unix_ms),
        labels: facts::labels_or_fields_cell(Of::Label, &it.labels), to: cell::time(it.to_unix_ms), unit: it.unit_id,
    ]
}

async fn show(globals: &Globals, client: &Client, draw: DrawId) -> Result<(), Failure> {
    let shown = client.ask(request!(ShowDrawRequest { draw_id: draw })).await?;
    let json = json::message_to_json(&shown);
    let draw = shown.draw.unwrap_or_default();
    let voters = columns![it: DrawVoter;
        voter: cell::node_from_wire(it.node_id), committed: cell::record_from_wire(it.commitment_record_seq),
        revealed: cell::record_from_wire(it.share_record_seq),
    ];
    let names = ItemNames::fetch(globals, client, &shown.sample_item_ids).await;
    let sample: Vec<_> = (1..).zip(shown.sample_item_ids).collect();
    globals.output().print_json_or_text(&json, |page| {
        page.write_fields(draw_fields(&draw));
        page.write_table_if_any(&draw.voters, &voters);
        page.write_table_if_any(
            &sample,
            &columns![it: (u32, Bytes); rank: it.0, item: it.1, item_name: names.cell_for_item(&it.1)],
        );
    })
}

async fn fetch_proof(client: &Client, draw: DrawId) -> Result<Bytes, Failure> {
    Ok(client.ask(FetchDrawProofRequest { draw_id: draw.to_string() }).await?.proof)
}

async fn verify(globals: &Globals, what: Verified, policy: Option<&Path>) -> Result<(), Failure> {
    let policy = proofs::load_policy(globals, policy)?;
    let (name, bytes) = match what {
        Verified::Draw(draw) => {
            (draw.to_string(), fetch_proof(&globals.connect_client(UsualRole::Inspector)?, draw).await?)
        }
        Verified::File(path) => (
            path.display().to_string(),
            text_file::read_up_to(&path, strongroom_types::limits::LIST_FILE_BYTES_MAX)
                .map(String::into_bytes)
                .map_err(Failure::file_error_mapper("read", &path))?
                .into(),
        ),
    };
    let output = globals.output();
    let conclusion = receipts::verify_certificate_or_draw_proof::<strongroom_package::draw::Draw>(
        &CustodyRecordParser,
        &name,
        &bytes,
        policy.as_deref(),
    );
    let proved = match proofs::print_json_if_invalid(output, &name, conclusion)? {
        Conclusion::Reached(proved) => proved,
        Conclusion::Open(open) => {
            let json =
                proofs::verified_json_fields(&name, "unconcluded", open.trust, &open.verdict.checkpoint).to_json();
            let json = proofs::add_verdict_to_json(json, &open.unexplained);
            output.print_json_or_text(&json, |page| proofs::print_inconclusive_verdict(page, &name, &open))?;
            return proofs::require_fully_explained(&open.unexplained);
        }
    };
    let json = proofs::add_verdict_to_json(drawn::verdict_json_fields(&name, &proved).to_json(), &proved.unexplained);
    output.print_json_or_text(&json, |page| drawn::print_verdict(page, &name, &proved))?;
    proofs::require_fully_explained(&proved.unexplained)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_draw_and_a_file_are_told_apart() {
        let read = |text: &str| text.parse::<Verified>().expect("never fails");
        assert!(matches!(read("DRAW-12"), Verified::Draw(DrawId(12))));
        assert!(matches!(read("DRAW-12.draw"), Verified::File(path) if path == Path::new("DRAW-12.draw")));
        assert!(matches!(read("./DRAW-12"), Verified::File(_)));
    }
}
