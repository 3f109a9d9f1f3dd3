//! Quotas: what counts, when they warn and refuse, and that they refuse nobody else.

use strongroom_custody::{
    Command,
    ingest::upload::OpenUpload,
    item::quota::{self, NoteRoom, Quota, QuotaHolder, QuotaUsage, SetQuota},
};
use strongroom_types::{Reason, limits};

use crate::{
    disposals::{
        approve_disposal_command, cluster_with_expired_items, execute_disposal_command, propose_disposal_command,
    },
    fixture::{Cluster, DAY, open_upload_command, parse_id, progress_command, small_original_seal},
};

fn set(holder: QuotaHolder, stored_bytes: Option<u64>, daily_bytes: Option<u64>) -> Command {
    Command::SetQuota(SetQuota { holder, quota: Quota { stored_bytes, daily_bytes }, reason: "a plan".to_owned() })
}

pub(crate) fn set_station_quota_command(stored_bytes: Option<u64>, daily_bytes: Option<u64>) -> Command {
    set(QuotaHolder::Principal(Some(parse_id("station"))), stored_bytes, daily_bytes)
}

fn station_usage(cluster: &Cluster) -> QuotaUsage {
    let all = quota::all_usages(&cluster.rows, cluster.wall).expect("reads");
    all.into_iter()
        .find(|one| one.account.holder == QuotaHolder::Principal(Some(parse_id("station"))))
        .expect("has an account")
}

/// Of 1000 bytes.
fn seal_clip_command(number: u8, unit: &str) -> Command {
    Command::SealOriginal(small_original_seal(number, unit))
}

#[test]
fn a_daily_quota_warns_then_refuses_until_the_next_day() {
    let mut cluster = Cluster::new();
    cluster.apply_ok("ops", set_station_quota_command(None, Some(2400)));
    cluster.apply_ok("station", seal_clip_command(1, "U1"));
    assert_eq!(station_usage(&cluster).near_limit_warning(), None);
    cluster.apply_ok("station", seal_clip_command(2, "U1"));
    assert!(
        station_usage(&cluster).near_limit_warning().is_some_and(|concern| concern.render_english().contains("83"))
    );
    cluster.apply_ok("station", seal_clip_command(3, "U1"));
    cluster.assert_refused("station", seal_clip_command(4, "U1"), Reason::QuotaExceeded);
    cluster.pass_time_and_tick(DAY);
    cluster.apply_ok("station", seal_clip_command(4, "U1"));
}

#[test]
fn an_upload_that_never_ends_is_stopped_and_goes_on_when_the_quota_is_raised() {
    let mut cluster = Cluster::new();
    cluster.apply_ok("ops", set_station_quota_command(Some(2 * limits::CHUNK_BYTES as u64), None));
    cluster.apply_ok("station", Command::OpenUpload(open_upload_command(1, "U1")));
    cluster.apply_as_node(Command::CommitProgress(progress_command(1, 0, 0, 2))).expect("is within the quota");
    cluster.assert_node_refused(Command::CommitProgress(progress_command(1, 0, 2, 2)), Reason::QuotaExceeded);
    cluster.apply_ok("ops", set_station_quota_command(None, None));
    cluster.apply_as_node(Command::CommitProgress(progress_command(1, 0, 2, 2))).expect("has no quota");
}

#[test]
fn an_announced_length_must_fit_what_is_left() {
    let of =
        |number, size| Command::OpenUpload(OpenUpload { size_bytes: Some(size), ..open_upload_command(number, "U1") });
    let mut cluster = Cluster::new();
    cluster.apply_ok("ops", set_station_quota_command(Some(9000), Some(3000)));
    cluster.pass_time_and_tick(1000);
    cluster.apply_ok("station", seal_clip_command(1, "U1"));
    cluster.assert_refused("station", of(2, 2001), Reason::QuotaExceeded);
    cluster.apply_ok("station", of(2, 2000));
    cluster.pass_time_and_tick(DAY);
    cluster.assert_refused("station", of(3, 8001), Reason::QuotaExceeded);
    cluster.apply_ok("station", of(3, 8000));
}

#[test]
fn a_full_unit_keeps_no_other_unit_out() {
    let mut cluster = Cluster::new();
    cluster.apply_ok("ops", set(QuotaHolder::Unit(None), Some(1000), None));
    cluster.pass_time_and_tick(1000);
    cluster.apply_ok("station", seal_clip_command(1, "U1"));
    cluster.assert_refused("station", seal_clip_command(2, "U1"), Reason::QuotaExceeded);
    cluster.apply_ok("station", seal_clip_command(2, "U2"));
}

#[test]
fn a_disposal_gives_the_room_back() {
    let mut cluster = cluster_with_expired_items();
    let before = station_usage(&cluster).account.stored_bytes;
    cluster.apply_ok("archivist", propose_disposal_command(&[1]));
    cluster.pass_time_and_tick(7 * DAY);
    cluster.apply_ok("legal", approve_disposal_command());
    cluster.apply_ok("head", approve_disposal_command());
    cluster.apply_ok("custodian", execute_disposal_command());
    assert_eq!((before, station_usage(&cluster).account.stored_bytes), (5000, 4000));
}

#[test]
fn without_a_quota_a_sender_gets_a_twentieth_of_the_free_room_a_day() {
    let mut cluster = Cluster::with_items();
    for (free_bytes, daily_bytes) in [(20 << 40, 1 << 40), (1 << 40, 100 << 30), (384 << 20, 192 << 20), (0, 64 << 20)]
    {
        cluster.apply_as_node(Command::NoteRoom(NoteRoom { free_bytes })).expect("is noted");
        assert_eq!(station_usage(&cluster).quota, Quota { stored_bytes: None, daily_bytes: Some(daily_bytes) });
    }
}

#[test]
fn a_quota_of_nobody_is_refused() {
    let mut cluster = Cluster::new();
    cluster.assert_refused(
        "ops",
        set(QuotaHolder::Principal(Some(parse_id("nobody"))), Some(1), None),
        Reason::NotFound,
    );
    assert!(cluster.apply_as("ops", set(QuotaHolder::Unit(Some(parse_id("U99"))), Some(1), None)).is_err());
}
