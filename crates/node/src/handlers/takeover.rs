//! Takeovers of old stores. The table of declarations serves their commands; `custody::ingest::takeover` has the rules.

use strongroom_custody::{
    base::{check::all_rows, clock},
    ingest::{
        takeover::{TAKEOVERS, TakeoverRow},
        upload::{UPLOADS, UPLOADS_BY_PROGRESS},
    },
    registers::two_person,
};
use strongroom_proto::takeover::*;

use super::prelude::*;

/// An upload commits every few seconds, and the compliance clock moves in ticks.
const UPLOADING_MS: i64 = 30_000;

service! { takeover_service_server::TakeoverService, caller, asked;
    list_takeovers(ListTakeoversRequest) => caller.read_authorized(Act::TakeoverList, asked, list).await?;
}

fn list(look: &ReadContext<'_>, _: ListTakeoversRequest) -> Result<ListTakeoversResponse, Stop> {
    let mut rows = all_rows(&TAKEOVERS, look.rows)?;
    rows.sort_by_key(|row| row.opened.seq);
    for row in rows.iter_mut().filter(|row| row.backdated.len() == 1) {
        row.backdated = Vec::from_iter(two_person::valid_first_signature(look.rows, row.backdated.pop(), look.now()?)?);
    }
    Ok(ListTakeoversResponse {
        takeovers: rows.into_iter().map(takeover_to_wire).collect(),
        others_uploading: has_active_non_takeover_uploads(look.rows)?,
    })
}

fn has_active_non_takeover_uploads(rows: &dyn Rows) -> Result<bool, Stop> {
    let since = clock::read(rows)?.t.plus_ms(-UPLOADING_MS).to_bytes();
    for (key, ()) in UPLOADS_BY_PROGRESS.scan(rows, &(), Some(&since), limits::PAGE_ROWS_MAX)? {
        let upload = UPLOADS.read(rows, &ItemId::new(key_suffix(&UPLOADS_BY_PROGRESS, &key)?))?;
        if upload.is_some_and(|upload| !upload.description.is_from_old_store()) {
            return Ok(true);
        }
    }
    Ok(false)
}

fn takeover_to_wire(row: TakeoverRow) -> Takeover {
    Takeover {
        name: row.opening.name,
        system: row.opening.system,
        principal_id: row.opening.custodian.to_string(),
        opened_by: row.opened.by.to_string(),
        opened_at_unix_ms: row.opened.at.0,
        backdated_by: to_strings(row.backdated.iter().map(|step| &step.by)),
        items: row.items,
        report_sha256: row.report.map(|(digest, _)| digest.into()).unwrap_or_default(),
        report_record_seq: row.report.map_or(0, |(_, seq)| seq.0),
    }
}
