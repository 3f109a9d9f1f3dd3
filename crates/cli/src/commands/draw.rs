//! `strongroom draw`: samples for spot checks, which nobody can steer and anybody can draw again.

use std::path::{Path, PathBuf};
use std::str::FromStr;

use bytes::Bytes;
use clap::{Args, Subcommand};
use serde_json::Value;
use strongroom_client::{Client, Failure};
use strongroom_engine::receipt::CustodyRecordParser;
use strongroom_i18n::cell::{self, Cell, Fields};
use strongroom_i18n::table::Page;
use strongroom_i18n::{columns, facts, fields, json, keys, text_file};
use strongroom_package::{DrawVerdict, TrustSource};
use strongroom_profile::words::Of;
use strongroom_proto::hold::Query;
use strongroom_proto::inspection::{
    Draw as WireDraw, DrawQuery, DrawVoter, FetchDrawProofRequest, ListDrawsRequest, PreviewDrawRequest,
    RecordDrawRequest, ShowDrawRequest,
};
use strongroom_proto::request;
use strongroom_terminal::session::{Globals, UsualRole};
use strongroom_terminal::{parse, shown};
use strongroom_types::{DrawId, Message, RecordSeq, UnixMillis, msg};
use strongroom_verify::receipts::{self, Conclusion, ProvedCertificate};

use crate::conditions::Conditions;
use crate::{cells, proofs};

/// How the name of a proof ends.
const PROOF: &str = "draw";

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
    #[arg(long, value_parser = parse::end, value_name = "TIME")]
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
            Self::Record(record) => record.run(globals, &globals.client(UsualRole::Inspector)?).await,
            Self::Show { draw } => show(globals, &globals.client(UsualRole::Inspector)?, draw).await,
            Self::List { limit } => {
                let columns = columns![it: WireDraw;
                    draw: it.draw_id, state: cell::code("state", it.state_word()), inspector,
                    covers: it.query.as_ref().map(query), ratio: cells::percent(it.ratio_percent), items: it.item_count,
                    sample: it.sample_count, repeats: it.repeats_draw_id,
                    missing: cell::list(it.missing_node_ids.iter().copied(), cell::node),
                ];
                let client = globals.client(UsualRole::Inspector)?;
                shown::pages(globals, &client, ListDrawsRequest::default(), limit, &columns).await
            }
            Self::Export { draw, to } => {
                let proof = fetch_proof(&globals.client(UsualRole::Inspector)?, draw).await?;
                let path = to.unwrap_or_else(|| PathBuf::from(format!("{draw}.{PROOF}")));
                shown::written(globals, ("draw", draw), "proof", &path, &proof, "strongroom draw verify")
            }
            Self::Verify { what, policy } => verify(globals, what, policy.as_deref()).await,
        }
    }
}

impl Record {
    async fn run(self, globals: &Globals, client: &Client) -> Result<(), Failure> {
        let Query { unit_id, device_id, activity_id, labels, .. } = self.conditions.wire()?;
        let (from_unix_ms, to_unix_ms) = (Some(self.from.0), Some(self.to.0));
        let query = DrawQuery { unit_id, device_id, activity_id, labels, from_unix_ms, to_unix_ms };
        let (query, ratio_percent) = (Some(query), self.ratio.unwrap_or_default());
        if self.dry_run {
            let it = client.ask(PreviewDrawRequest { query, ratio_percent }).await?;
            let fields = fields![it;
                items: it.item_count, sample: it.sample_count, ratio: cells::percent(it.ratio_percent), profile, rule,
                roles: cell::code("role", &it.role), repeats: it.repeats_draw_id,
            ];
            return globals.output().answer(&it, fields);
        }
        let request = request!(RecordDrawRequest { query, ratio_percent, reason: self.reason });
        let draw = client.ask(request).await?.draw.unwrap_or_default();
        globals.output().answer(&draw, draw_fields(&draw))
    }
}

fn draw_fields(it: &WireDraw) -> Fields {
    fields![it;
        draw: it.draw_id, state: cell::code("state", it.state_word()), inspector, office: cell::code("role", &it.role),
        covers: it.query.as_ref().map(query), ratio: cells::percent(it.ratio_percent), rule, items: it.item_count,
        sample: it.sample_count, repeats: it.repeats_draw_id, reason, recorded: cell::time(it.recorded_at_unix_ms),
        record: cell::record(it.record_seq),
        draw_missing: cell::list(it.missing_node_ids.iter().copied(), cell::node),
        waits_until: cell::time(it.until_unix_ms), seed,
    ]
}

fn query(it: &DrawQuery) -> Fields {
    fields![
        activity: it.activity_id, device: it.device_id, from: cell::time(it.from_unix_ms),
        labels: facts::given(Of::Label, &it.labels), to: cell::time(it.to_unix_ms), unit: it.unit_id,
    ]
}

async fn show(globals: &Globals, client: &Client, draw: DrawId) -> Result<(), Failure> {
    let shown = client.ask(request!(ShowDrawRequest { draw_id: draw })).await?;
    let (json, draw) = (json::of(&shown), shown.draw.unwrap_or_default());
    let voters = columns![it: DrawVoter;
        voter: cell::node(it.node_id), committed: cell::record(it.commitment_record_seq),
        revealed: cell::record(it.share_record_seq),
    ];
    let sample: Vec<_> = (1..).zip(shown.sample_item_ids).collect();
    globals.output().show(&json, |page| {
        page.fields(draw_fields(&draw));
        page.sublist(&draw.voters, &voters);
        page.sublist(&sample, &columns![it: (u32, Bytes); rank: it.0, item: it.1]);
    })
}

async fn fetch_proof(client: &Client, draw: DrawId) -> Result<Bytes, Failure> {
    Ok(client.ask(FetchDrawProofRequest { draw_id: draw.to_string() }).await?.proof)
}

async fn verify(globals: &Globals, what: Verified, policy: Option<&Path>) -> Result<(), Failure> {
    let policy = proofs::policy(globals, policy)?;
    let (name, bytes) = match what {
        Verified::Draw(draw) => (draw.to_string(), fetch_proof(&globals.client(UsualRole::Inspector)?, draw).await?),
        Verified::File(path) => (
            path.display().to_string(),
            text_file::read_up_to(&path, strongroom_types::limits::LIST_FILE_BYTES_MAX)
                .map(String::into_bytes)
                .map_err(Failure::file("read", &path))?
                .into(),
        ),
    };
    let conclusion = receipts::verify_proof::<strongroom_package::draw::Draw>(
        &CustodyRecordParser,
        &name,
        &bytes,
        policy.as_deref(),
    )?;
    let output = globals.output();
    let ProvedCertificate { verdict, trust, unexplained } = match conclusion {
        Conclusion::Reached(certified) => *certified,
        Conclusion::Open(open) => {
            let json = proofs::verified(&name, "unconcluded", open.trust, &open.verdict.checkpoint).json();
            let json = proofs::answered(json, &open.unexplained);
            output.show(&json, |page| proofs::show_unconcluded(page, &name, &open))?;
            return proofs::refuse_unexplained(&open.unexplained);
        }
    };
    output.show(&proofs::answered(verdict_json(&name, &verdict, trust), &unexplained), |page| {
        proofs::heading(page, &name, msg!("draw-sample-reproduced"), &unexplained);
        verdict_page(page, &verdict);
        page.line(receipts::trust_text(output.lang, trust));
        page.print(msg!("draw-proof-scope"));
    })?;
    proofs::refuse_unexplained(&unexplained)
}

fn verdict_json(name: &str, verdict: &DrawVerdict, trust: TrustSource) -> Value {
    let recorded = &verdict.recorded;
    let step = |(step, at, record): &(Message, UnixMillis, RecordSeq)| Cell::Named(keys![step, at, record]);
    let drawn = keys![recorded;
        draw: verdict.draw, cluster, inspector, rule, query, ratio_percent, items, repeats, voters,
        shares: verdict.shares, seed: cell::text(verdict.seed), sample: verdict.sample,
        steps: cell::list(&verdict.steps, step),
    ];
    proofs::verified(name, "draw", trust, &verdict.checkpoint).and(drawn).json()
}

fn verdict_page(page: &mut Page, verdict: &DrawVerdict) {
    let recorded = &verdict.recorded;
    page.fields(fields![recorded;
        draw: verdict.draw, inspector, covers: cell::code("covers", &recorded.query),
        ratio: format!("{} %", recorded.ratio_percent), rule, items, sample: verdict.sample.len(), repeats,
        voter: recorded.voters, revealed: verdict.shares, seed: cell::text(verdict.seed),
        checkpoint: verdict.checkpoint.head().size, cluster,
    ]);
    for (step, at, seq) in &verdict.steps {
        page.print(msg!("draw-step-line", step, time = at, record = seq.0));
    }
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
