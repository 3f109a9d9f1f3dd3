//! `strongroom draw`: samples for spot checks, which nobody can steer and anybody can draw again.

use std::path::{Path, PathBuf};
use std::str::FromStr;

use bytes::Bytes;
use clap::{Args, Subcommand};
use serde_json::{Value, json};
use strongroom_client::{Client, Failure};
use strongroom_engine::receipt::CustodyRecords;
use strongroom_i18n::json;
use strongroom_i18n::table::Page;
use strongroom_i18n::text_file;
use strongroom_package::{DrawVerdict, Trust};
use strongroom_proto::inspection::{
    DrawQuery, FetchDrawProofRequest, ListDrawsRequest, PreviewDrawRequest, RecordDrawRequest, ShowDrawRequest,
};
use strongroom_terminal::session::{Globals, Usual};
use strongroom_terminal::{parse, shown};
use strongroom_types::{DrawId, Message, NodeId, UnixMillis, msg};
use strongroom_verify::receipts;

use crate::conditions::{Conditions, WireConditions};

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

/// What is verified.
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
            Self::Record(record) => record.run(globals, &globals.client(Usual::Inspector)?).await,
            Self::Show { draw } => show(globals, &globals.client(Usual::Inspector)?, draw).await,
            Self::List { limit } => {
                let columns = [
                    "draw",
                    "state",
                    "inspector",
                    "covers=query",
                    "ratio=ratio_percent",
                    "items",
                    "sample=sample_size",
                    "repeats",
                    "missing",
                ];
                let client = globals.client(Usual::Inspector)?;
                shown::list(globals, &client, ListDrawsRequest::default(), limit, &columns).await
            }
            Self::Export { draw, to } => {
                let proof = fetch_proof(&globals.client(Usual::Inspector)?, draw).await?;
                let path = to.unwrap_or_else(|| PathBuf::from(format!("{draw}.{PROOF}")));
                shown::written(globals, ("draw", draw), "proof", &path, &proof, "strongroom draw verify")
            }
            Self::Verify { what, policy } => verify(globals, what, policy.as_deref()).await,
        }
    }
}

impl Record {
    async fn run(self, globals: &Globals, client: &Client) -> Result<(), Failure> {
        let WireConditions { unit_id, device_id, activity_id, labels } = self.conditions.wire();
        let query = DrawQuery {
            unit_id,
            device_id,
            activity_id,
            labels,
            from_unix_ms: Some(self.from.0),
            to_unix_ms: Some(self.to.0),
        };
        let (query, ratio_percent) = (Some(query), self.ratio.unwrap_or_default());
        if self.dry_run {
            let preview = json::of(&client.ask(PreviewDrawRequest { query, ratio_percent }).await?);
            let facts =
                ["items", "sample=sample_size", "ratio=ratio_percent", "profile", "rule", "roles=role", "repeats"];
            return globals.output().thing(&preview, &facts);
        }
        let request = RecordDrawRequest { query, ratio_percent, reason: self.reason, ..Default::default() };
        globals.output().thing(&json::of(&client.ask(request).await?.draw.unwrap_or_default()), &DRAW)
    }
}

const DRAW: [&str; 16] = [
    "draw",
    "state",
    "inspector",
    "office=role",
    "covers=query",
    "ratio=ratio_percent",
    "rule",
    "items",
    "sample=sample_size",
    "repeats",
    "reason",
    "recorded=recorded_at",
    "record",
    "draw.missing",
    "waits until=until",
    "seed",
];

async fn show(globals: &Globals, client: &Client, draw: DrawId) -> Result<(), Failure> {
    let draw = json::of(&client.ask(ShowDrawRequest { draw_id: draw.to_string() }).await?);
    globals.output().show(&draw, |page| {
        page.thing(&draw, &DRAW);
        page.things(&draw["voters"], &["voter=node", "committed=commitment_record", "revealed=share_record"]);
        let row = |(item, rank): (&Value, u32)| json!({ "rank": rank, "item": item });
        let sample = draw["sample"].as_array().into_iter().flatten().zip(1..).map(row).collect();
        page.things(&sample, &["rank", "item"]);
    })
}

async fn fetch_proof(client: &Client, draw: DrawId) -> Result<Bytes, Failure> {
    Ok(client.ask(FetchDrawProofRequest { draw_id: draw.to_string() }).await?.proof)
}

async fn verify(globals: &Globals, what: Verified, policy: Option<&Path>) -> Result<(), Failure> {
    let policy = match (policy, &globals.context) {
        (Some(path), _) => Some(receipts::read_policy(path)?),
        (None, Some(_)) => receipts::policy_of(&globals.context()?)?,
        (None, None) => None,
    };
    let (name, bytes) = match what {
        Verified::Draw(draw) => (draw.to_string(), fetch_proof(&globals.client(Usual::Inspector)?, draw).await?),
        Verified::File(path) => (
            path.display().to_string(),
            text_file::read_up_to(&path, strongroom_types::limits::LIST_FILE_BYTES_MAX)
                .map(String::into_bytes)
                .map_err(Failure::file("read", &path))?
                .into(),
        ),
    };
    let (verdict, trust) =
        receipts::verify_proof::<strongroom_package::draw::Draw>(&CustodyRecords, &name, &bytes, policy.as_deref())?;
    let output = globals.output();
    output.show(&verdict_json(&name, &verdict, trust), |page| {
        let told = output.render(&msg!("draw-sample-reproduced"));
        page.line(output.lang.pair(format!("✓ {name}"), told));
        verdict_page(page, &verdict);
        page.line(receipts::trust_text(output.lang, trust));
        page.line(output.render(&msg!("draw-proof-scope")));
    })
}

fn verdict_json(name: &str, verdict: &DrawVerdict, trust: Trust) -> Value {
    let recorded = &verdict.recorded;
    let step = |(step, at, seq): &(Message, UnixMillis, strongroom_types::RecordSeq)| json!({ "step": step.english(), "at": at.to_string(), "record": seq.0 });
    json!({
        "path": name,
        "verified": true,
        "kind": "draw",
        "trust": receipts::trust_name(trust),
        "policy": verdict.checkpoint.policy().to_string(),
        "draw": verdict.draw.to_string(),
        "cluster": recorded.cluster.to_string(),
        "inspector": recorded.inspector.as_str(),
        "rule": recorded.rule,
        "query": recorded.query,
        "ratio_percent": recorded.ratio_percent,
        "items": recorded.items,
        "repeats": recorded.repeats.map(|draw| draw.to_string()),
        "voters": recorded.voters.iter().map(ToString::to_string).collect::<Vec<_>>(),
        "shares": verdict.shares.iter().map(ToString::to_string).collect::<Vec<_>>(),
        "seed": verdict.seed.to_string(),
        "sample": verdict.sample.iter().map(ToString::to_string).collect::<Vec<_>>(),
        "steps": verdict.steps.iter().map(step).collect::<Vec<_>>(),
        "checkpoint_size": verdict.checkpoint.head().size,
    })
}

fn verdict_page(page: &mut Page, verdict: &DrawVerdict) {
    let recorded = &verdict.recorded;
    let names = |nodes: &[NodeId]| nodes.iter().map(ToString::to_string).collect::<Vec<_>>().join(" ");
    page.facts(&[
        ("draw", verdict.draw.to_string()),
        ("inspector", recorded.inspector.to_string()),
        ("covers", recorded.query.clone()),
        ("ratio", format!("{} %", recorded.ratio_percent)),
        ("rule", recorded.rule.clone()),
        ("items", recorded.items.to_string()),
        ("sample", verdict.sample.len().to_string()),
        ("repeats", recorded.repeats.map(|draw| draw.to_string()).unwrap_or_default()),
        ("voter", names(&recorded.voters)),
        ("revealed", names(&verdict.shares)),
        ("seed", verdict.seed.to_string()),
        ("checkpoint", verdict.checkpoint.head().size.to_string()),
        ("cluster", recorded.cluster.to_string()),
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
