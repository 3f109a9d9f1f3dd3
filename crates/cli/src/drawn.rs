//! The verified proof of a draw, as `draw verify` and `verify` show it.

use strongroom_i18n::cell::{self, Cell, Fields};
use strongroom_i18n::table::Page;
use strongroom_i18n::{fields, keys};
use strongroom_package::DrawVerdict;
use strongroom_types::{Message, RecordSeq, UnixMillis, msg};
use strongroom_verify::receipts::{self, ProvedCertificate};

use crate::proofs;

pub(crate) fn verdict_json_fields(
    name: &str,
    ProvedCertificate { verdict, trust, .. }: &ProvedCertificate<DrawVerdict>,
) -> Fields {
    let recorded = &verdict.recorded;
    let step = |(step, at, record): &(Message, UnixMillis, RecordSeq)| Cell::Named(keys![step, at, record]);
    let drawn = keys![recorded;
        draw: verdict.draw, cluster, inspector, rule, query, ratio_percent, items, repeats, voters,
        shares: verdict.shares, seed: cell::text(verdict.seed), sample: verdict.sample,
        steps: cell::list(&verdict.steps, step),
    ];
    proofs::verified_json_fields(name, "draw", *trust, &verdict.checkpoint).followed_by(drawn)
}

pub(crate) fn print_verdict(page: &mut Page, name: &str, proved: &ProvedCertificate<DrawVerdict>) {
    let ProvedCertificate { verdict, trust, unexplained } = proved;
    proofs::print_verdict_heading(page, name, msg!("draw-sample-reproduced"), unexplained);
    let recorded = &verdict.recorded;
    page.write_fields(fields![recorded;
        draw: verdict.draw, inspector, covers: cell::code("covers", &recorded.query),
        ratio: format!("{} %", recorded.ratio_percent), rule, items, sample: verdict.sample.len(), repeats,
        voter: recorded.voters, revealed: verdict.shares, seed: cell::text(verdict.seed),
        checkpoint: verdict.checkpoint.head().size, cluster,
    ]);
    for (step, at, seq) in &verdict.steps {
        page.write_message(msg!("draw-step-line", step, time = at, record = seq.0));
    }
    page.write_line(receipts::describe_trust(page.lang(), *trust));
    page.write_message(msg!("draw-proof-scope"));
}
