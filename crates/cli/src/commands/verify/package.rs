//! What a verified package proves, as text and as JSON.

use serde_json::{Value, json};
use strongroom_i18n::table::Page;
use strongroom_i18n::visible_line;
use strongroom_package::check::Report;
use strongroom_terminal::output::Output;
use strongroom_types::msg;
use strongroom_verify::receipts;

use crate::proofs::{cosigned_json, stamp_json};

pub(super) fn show(page: &mut Page, output: Output, report: &Report) {
    let facts = &report.facts;
    for (path, seal) in &report.items {
        let (path, time) = (visible_line(path), output.lang.value("sealed at", &seal.sealed_at.to_string()));
        let sealed = match seal.derived {
            Some(_) => msg!("verify-derived-item-sealed", path, time),
            None => msg!("verify-original-sealed", path, time),
        };
        page.line(format!("  {}", output.render(&sealed)));
        // The maker chose the path, with the device and the time in it. These are the seal's.
        let start = output.lang.value("sealed at", &seal.recorded_start.to_string());
        let as_sealed = msg!("verify-item-as-sealed", name = seal.file_name, device = seal.device, start);
        page.line(visible_line(&format!("    {}", output.render(&as_sealed))));
    }
    let voters = report.checkpoint.cosigned_by().iter().filter(|by| by.is_voter);
    let voters: Vec<_> = voters.filter_map(|by| by.name.as_str().rsplit('/').next()).collect();
    page.facts(&[
        ("request", facts.request.to_string()),
        ("receiver", visible_line(&facts.receiver)),
        ("digest", facts.digest.to_string()),
        ("when", facts.at.to_string()),
        ("checkpoint", report.checkpoint.head().size.to_string()),
        ("cosigned by", voters.join(", ")),
        ("cluster", facts.cluster.to_string()),
        ("trial", if facts.trial { "yes".to_owned() } else { String::new() }),
    ]);
    if facts.bags > 1 {
        page.print(msg!("package-part-of-set", part = facts.bag, total = facts.bags));
    }
    if report.witnesses.is_empty() {
        page.print(msg!("package-not-cosigned"));
    }
    for (by, key) in &report.witnesses {
        page.print(msg!("package-witness-cosigned", witness = by.name, time = by.time));
        let label = output.render(&msg!("hint-confirm-witness-key"));
        page.line(format!("  {label} {key}"));
    }
    if report.unchecked_stamp_count > 0 {
        page.print(msg!("timestamps-unchecked", count = report.unchecked_stamp_count));
    }
    for stamp in &report.stamps {
        page.print(msg!("timestamp-issued-by", time = stamp.time, signer = visible_line(&stamp.signer)));
        if !stamp.is_trusted {
            page.print(msg!("timestamp-signer-unverified"));
        }
    }
}

pub(super) fn json(path: &str, report: &Report) -> Value {
    let facts = &report.facts;
    let items = report.items.iter().map(|(path, seal)| {
        json!({
            "item": seal.item.to_string(),
            "path": path,
            "sha256": seal.sha256.to_string(),
            "sealed_at": seal.sealed_at.to_string(),
            "file_name": seal.file_name,
            "device": seal.device.to_string(),
            "recorded_start": seal.recorded_start.to_string(),
            "derived": seal.derived.is_some(),
        })
    });
    json!({
        "path": path,
        "verified": true,
        "kind": "package",
        "trust": receipts::trust_name(report.trust),
        "policy": report.items_checkpoint.policy().to_string(),
        "digest": facts.digest.to_string(),
        "request": facts.request.to_string(),
        "receiver": facts.receiver,
        "bag": facts.bag,
        "bags": facts.bags,
        "cluster": facts.cluster.to_string(),
        "trial": facts.trial,
        "checkpoint_size": report.checkpoint.head().size,
        "cosigned_by": cosigned_json(&report.checkpoint),
        "witnesses": report.witnesses.iter().map(|(by, _)| by.name.as_str()).collect::<Value>(),
        "witness_keys": report.witnesses.iter().map(|(_, key)| key.as_str()).collect::<Value>(),
        "items": items.collect::<Value>(),
        "stamps_unchecked": report.unchecked_stamp_count,
        "stamps": report.stamps.iter().map(stamp_json).collect::<Value>(),
    })
}
