//! Whole pages of the console, over HTTP and by the door of a trial, as people of the whole agency get them.

use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::time::Instant;

use anyhow::{Context as _, Result, ensure};
use strongroom_client::Client;
use strongroom_proto::{
    activity::{Activity, AttachItemRequest, ListActivitiesRequest, Officer, OpenActivityRequest, SetMomentRequest},
    search::SearchItemsRequest,
};
use strongroom_testkit::{Cluster, Random};

use super::{TIMEOUT, agency, percentile_ms};
use crate::Scale;

/// What one unit does in a month. Each activity has two recordings.
const ACTIVITIES: usize = 300;

/// Key, who asks, the address, and what the page must have. Words in capitals stand for those of a drawn item.
const PAGES: [(&str, &str, &str, &str); 14] = [
    ("page_inbox_p99_ms", "legal", "/", "inbox"),
    ("page_inbox_of_unit_head_p99_ms", "unit-head", "/", "/activity/"),
    ("page_inbox_of_auditor_p99_ms", "auditor", "/", "inbox"),
    ("page_search_all_p99_ms", "legal", "/items", "camera-"),
    ("page_search_initials_p99_ms", "legal", "/items?q=INITIALS", "<mark>"),
    ("page_search_unit_and_day_p99_ms", "legal", "/items?unit=UNIT&from=DAY&to=DAY", "camera-"),
    ("page_item_p99_ms", "legal", "/items/ITEM", "SHA-256"),
    ("page_case_p99_ms", "legal", "/case/CASE", ".mp4"),
    ("page_activities_p99_ms", "legal", "/activities", "/activity/"),
    ("page_devices_p99_ms", "custodian", "/devices?unit=UNIT", "camera-"),
    ("page_report_of_unit_p99_ms", "legal", "/reports/month?month=2024-01&unit=unit-0", "figure=recorded"),
    ("page_report_without_activities_p99_ms", "legal", "/reports/month?month=2023-12", "unit-99"),
    ("page_ledger_p99_ms", "auditor", "/ledger", "<tbody>"),
    ("page_health_p99_ms", "ops", "/health", "<tbody>"),
];

pub(super) async fn measure(
    cluster: &Cluster,
    legal: &Client,
    scale: Scale,
    count: u64,
    note: &mut dyn FnMut(&'static str, f64),
) -> Result<()> {
    ensure_activities(legal).await?;
    let places = cluster.run_for_json(&["dev", "up", "--dir", &cluster.dir()]);
    let port = places["consoles"][0].as_str().and_then(|origin| origin.rsplit(':').next()).context("no console")?;
    let mut random = Random::new(count);
    for (key, who, pattern, wanted) in PAGES {
        let mut took = Vec::new();
        for _ in 0..scale.pick(100, 2) {
            let address = fill_url_pattern(legal, pattern, random.next_below(count)).await?;
            let start = Instant::now();
            let page = fetch(port, who, &address)?;
            took.push(start.elapsed());
            ensure!(page.starts_with("HTTP/1.1 200") && page.contains(wanted), "{address} lacks {wanted}: {page}");
        }
        note(key, percentile_ms(&took, 99));
    }
    Ok(())
}

/// Gives the first unit its activities of January 2024, unless an earlier run did.
async fn ensure_activities(legal: &Client) -> Result<()> {
    if !legal.ask(ListActivitiesRequest::default()).await?.reports.is_empty() {
        return Ok(());
    }
    let unit_id = agency::unit_id_of_device(0);
    let to_unix_ms = Some(agency::JANUARY_END.0);
    let hits = legal.list(SearchItemsRequest { unit_id, to_unix_ms, ..Default::default() }, 2 * ACTIVITIES).await?.rows;
    let items: Vec<_> = hits.into_iter().rev().filter_map(|hit| hit.item).collect();
    for (number, [first, second]) in (0..).zip(items.as_chunks().0) {
        let id = || format!("activity-{number}");
        let officer = |number| Officer { name: agency::officer_name(number).0, certificate: format!("ZF{number}") };
        let activity = Activity {
            activity_id: id(),
            unit_id: agency::unit_id_of_device(0),
            kind: "patrol".to_owned(),
            officers: vec![officer(0), officer(1)],
            place: agency::place_name(number).0,
            party: agency::party_name(number).0,
            started_unix_ms: first.recorded_start_unix_ms,
            ..Default::default()
        };
        legal.ask(OpenActivityRequest { activity: Some(activity), ..Default::default() }).await?;
        for item_id in [first.item_id.clone(), second.item_id.clone()] {
            legal.ask(AttachItemRequest { activity_id: id(), item_id, ..Default::default() }).await?;
        }
        let moment = "activity_ended".to_owned();
        let at_unix_ms = second.recorded_end_unix_ms;
        legal.ask(SetMomentRequest { activity_id: id(), moment, at_unix_ms, ..Default::default() }).await?;
    }
    Ok(())
}

async fn fill_url_pattern(legal: &Client, pattern: &str, item: u64) -> Result<String> {
    let unit_id = agency::unit_id_of_device(agency::device_number_of_item(item));
    let start = agency::item_start_time(item);
    if pattern.contains("ITEM") {
        let request = SearchItemsRequest {
            unit_id,
            from_unix_ms: Some(start.0),
            to_unix_ms: Some(start.0 + 1),
            ..Default::default()
        };
        let found =
            legal.list(request, 1).await?.rows.pop().and_then(|hit| hit.item).context("an item is not found")?;
        return Ok(pattern.replace("ITEM", &hex::encode(found.item_id)));
    }
    let initials: String = agency::party_name(item).1.iter().map(|syllable| &syllable[..1]).collect();
    let address = pattern
        .replace("INITIALS", &initials)
        .replace("UNIT", &unit_id)
        .replace("CASE", &agency::case_id_of_item(item));
    Ok(address.replace("DAY", &start.to_string()[.."2024-01-01".len()]))
}

/// The whole answer, over a connection of its own.
fn fetch(port: &str, who: &str, address: &str) -> Result<String> {
    let mut stream = TcpStream::connect(format!("127.0.0.1:{port}"))?;
    let mut page = String::new();
    let cookie = format!("session-{port}=trial.{}.bench", hex::encode(who));
    let head =
        format!("GET {address} HTTP/1.1\r\nHost: localhost:{port}\r\nCookie: {cookie}\r\nConnection: close\r\n\r\n");
    stream.set_read_timeout(Some(TIMEOUT))?;
    stream.write_all(head.as_bytes())?;
    stream.read_to_string(&mut page)?;
    Ok(page)
}
