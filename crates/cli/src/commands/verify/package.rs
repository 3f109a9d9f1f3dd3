//! The facts of a verified package, as text and as JSON.

use strongroom_i18n::cell::{self, Cell, Fields};
use strongroom_i18n::table::Page;
use strongroom_i18n::{escape_to_one_line, fields, keys};
use strongroom_package::check::Report;
use strongroom_terminal::output::Output;
use strongroom_types::msg;
use strongroom_verify::receipts;

use crate::proofs;

pub(super) fn print_report(page: &mut Page, output: Output, report: &Report) {
    let facts = &report.facts;
    for (path, seal) in &report.items {
        let path = escape_to_one_line(path);
        let time = Cell::Time(seal.sealed_at).render(output.lang);
        let sealed = match seal.derived {
            Some(_) => msg!("verify-derived-item-sealed", path, time),
            None => msg!("verify-original-sealed", path, time),
        };
        page.write_line(format!("  {}", output.lang.render(&sealed)));
        // The maker chose the path, with the device and the time in it. These are the seal's.
        let start = Cell::Time(seal.recorded_start).render(output.lang);
        let device = cell::device(&seal.device).render(output.lang);
        let as_sealed = msg!("verify-item-as-sealed", name = seal.file_name, device, start);
        page.write_line(escape_to_one_line(&format!("    {}", output.lang.render(&as_sealed))));
        for limit in proofs::takeover_caveats(seal) {
            page.write_line(format!("    {}", output.lang.render(&limit)));
        }
    }
    let voters = report.checkpoint.cosigned_by().iter().filter(|by| by.is_voter);
    let voters: Vec<_> = voters.filter_map(|by| by.name.as_str().rsplit('/').next()).collect();
    page.write_fields(fields![facts;
        request, receiver: escape_to_one_line(&facts.receiver), package_digest: facts.digest, when: facts.at,
        checkpoint: report.checkpoint.head().size, cosigned_by: voters.join(", "), cluster, trial,
    ]);
    if facts.bags > 1 {
        page.write_message(msg!("package-part-of-set", part = facts.bag, total = facts.bags));
    }
    if report.witnesses.is_empty() {
        page.write_message(msg!("package-not-cosigned"));
    }
    for (by, key) in &report.witnesses {
        page.write_message(msg!("package-witness-cosigned", witness = by.name, time = by.time));
        let label = output.lang.render(&msg!("hint-confirm-witness-key"));
        page.write_line(format!("  {label} {key}"));
    }
    for signed in &report.signatures {
        let signer = escape_to_one_line(&signed.signer);
        page.write_message(match signed.is_trusted {
            true => msg!("package-sm2-signer", signer),
            false => msg!("package-signer-unverified", signer),
        });
    }
    if report.unchecked_stamp_count > 0 {
        page.write_message(msg!("timestamps-unchecked", count = report.unchecked_stamp_count));
    }
    for stamp in &report.stamps {
        page.write_message(msg!("timestamp-issued-by", time = stamp.time, signer = escape_to_one_line(&stamp.signer)));
        if !stamp.is_trusted {
            page.write_message(msg!("timestamp-signer-unverified"));
        }
    }
}

pub(super) fn json_fields(path: &str, report: &Report) -> Fields {
    let facts = &report.facts;
    let items = cell::list(&report.items, |(path, seal)| {
        Cell::Named(keys![seal;
            item, path: path, sha256, sealed_at, file_name, device, recorded_start, derived: seal.derived.is_some(),
            findings: cell::list(seal.findings.split_whitespace(), cell::text),
        ])
    });
    keys![facts;
        path: path, verified: true, kind: "package", trust: receipts::trust_level_name(report.trust),
        policy: cell::text(report.items_checkpoint.policy_fingerprint()), digest, request, receiver, bag, bags, cluster, trial,
        checkpoint_size: report.checkpoint.head().size, cosigned_by: proofs::cosigners_cell(&report.checkpoint),
        witnesses: cell::list(&report.witnesses, |(by, _)| cell::text(by.name.as_str())),
        witness_keys: cell::list(&report.witnesses, |(_, key)| cell::text(key.as_str())),
        signatures: cell::list(&report.signatures, |it| Cell::Named(keys![it; signer, trusted: it.is_trusted])),
        items: items, stamps_unchecked: report.unchecked_stamp_count, stamps: cell::list(&report.stamps, proofs::stamp_cell),
    ]
}
