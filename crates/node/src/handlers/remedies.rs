//! The list of the status's concerns, each with its code, severity and remedy. The gauges, the alerts and the exit code of
//! `cluster status --check` follow from it. A released code keeps its name and its meaning.

use std::collections::BTreeMap;

use strongroom_proto::{cluster::Concern, typed};
use strongroom_types::states::Severity::{self, Grave, Notice, Warning};
use strongroom_types::{Message, msg};

struct Kind {
    code: &'static str,
    severity: Severity,
    /// The ids of the messages that are of this kind.
    ids: &'static [&'static str],
    remedy: fn() -> Message,
}

const KINDS: &[Kind] = &[
    kind("ITEMS_LOST", Grave, &["items-lost", "items-lost-at-least"], || msg!("hint-for-items-lost")),
    kind("RESTORE_AWAITS_DISKS", Grave, &["restore-awaits-disks"], || msg!("hint-for-restore-awaits-disks")),
    kind("RESTORE_AWAITS_DISKS", Grave, &["restore-awaits-readmission"], || {
        msg!("hint-for-restore-awaits-readmission")
    }),
    kind("DISPOSAL_FROZEN", Warning, &["disposal-frozen-after-restore"], || msg!("hint-for-disposal-frozen")),
    kind("SLOTS_ORPHANED", Warning, &["restored-slots-misplaced"], || msg!("hint-for-slots-orphaned")),
    kind("VOLUMES_UNREADABLE", Grave, &["class-volumes-unreadable"], || msg!("hint-for-volumes-unreadable")),
    kind("INGEST_STOPPED", Grave, &["class-ingest-too-few-nodes"], || msg!("hint-for-ingest-stopped")),
    kind("NO_REDUNDANCY", Grave, &["class-volumes-without-redundancy"], || msg!("hint-for-no-redundancy")),
    kind("QUORUM_AT_RISK", Grave, &["voter-quorum-at-risk"], || msg!("hint-for-quorum-at-risk")),
    kind("SINGLE_VOTER", Warning, &["health-single-voter"], || msg!("hint-for-single-voter")),
    kind("NODE_DOWN", Warning, &["health-node-unreachable"], || msg!("hint-for-node-down")),
    kind("NODE_LOST", Warning, &["health-node-lost"], || msg!("hint-for-node-lost")),
    kind("NODE_IN_MAINTENANCE", Notice, &["health-node-in-maintenance"], || msg!("hint-for-node-in-maintenance")),
    kind("NODE_CATCHING_UP", Warning, &["health-node-catching-up", "health-copying-catalogue"], || {
        msg!("hint-for-node-catching-up")
    }),
    kind("NODE_BEHIND", Warning, &["health-node-behind"], || msg!("hint-for-node-behind")),
    kind("NODE_RUNS_TWICE", Grave, &["health-node-runs-twice"], || msg!("hint-for-node-runs-twice")),
    kind("NODE_STILL_VOTES", Warning, &["leaving-node-still-voter"], || msg!("hint-for-node-still-votes")),
    kind(
        "NODE_KEEPS_KEYS",
        Warning,
        &["old-metadata-keeps-keys", "node-shedding-leftovers", "node-still-shedding"],
        || msg!("hint-for-node-keeps-keys"),
    ),
    kind("NODE_KEEPS_NAMES", Warning, &["health-node-keeps-names"], || msg!("hint-for-node-keeps-names")),
    kind("NO_STEWARD", Warning, &["health-no-steward"], || msg!("hint-for-no-steward")),
    kind("ROLLBACK_SUSPECTED", Grave, &["health-rollback-suspected"], || msg!("hint-for-rollback-suspected")),
    kind("KEY_DEVICE_AWAY", Warning, &["health-key-device-awaited", "health-key-device-away"], || {
        msg!("hint-for-key-device-away")
    }),
    kind("CERTIFICATE_ENDS", Warning, &["node-certificate-not-renewed"], || msg!("hint-for-certificate-ends")),
    kind("RELEASES_MIXED", Warning, &["node-releases-mixed"], || msg!("hint-for-releases-mixed")),
    kind("METADATA_SPACE_LOW", Grave, &["node-metadata-space-low"], || msg!("hint-for-metadata-space-low")),
    kind("DISK_NOT_WRITABLE", Warning, &["node-disks-not-writable"], || msg!("hint-for-disk-not-writable")),
    kind("DISK_HANGS", Grave, &["health-disk-hangs"], || msg!("hint-for-disk-hangs")),
    kind("DISK_MISSES_SEGMENTS", Warning, &["health-disk-misses-segments"], || msg!("hint-for-disk-misses-segments")),
    kind("DISK_LACKS_SHARDS", Warning, &["disk-lacks-shards-scrub-unfinished"], || msg!("hint-for-disk-lacks-shards")),
    kind("DISK_NOT_TRANSFERRED", Warning, &["disk-not-transferred"], || msg!("hint-for-disk-not-transferred")),
    kind("DISKS_FILLING", Warning, &["node-disks-nearly-full", "disks-full-soon"], || msg!("hint-for-disks-filling")),
    kind("ERASURE_STUCK", Warning, &["health-erasure-stuck"], || msg!("hint-for-erasure-stuck")),
    kind("ERASURE_AWAITS_REMOVED", Warning, &["health-erasure-awaits-removed"], || {
        msg!("hint-for-erasure-awaits-removed")
    }),
    kind("LOST_REPLICA_RETURNED", Warning, &["health-lost-replica-returned"], || {
        msg!("hint-for-lost-replica-returned")
    }),
    kind("SLOTS_MOVING", Notice, &["slot-moves-in-progress"], || msg!("hint-for-slots-moving")),
    kind("SLOTS_STUCK", Grave, &["slot-moves-without-target"], || msg!("hint-for-slots-stuck")),
    kind("BAD_SHARDS", Warning, &["bad-shards-await-repair"], || msg!("hint-for-bad-shards")),
    kind("RECEIPTS_PENDING", Grave, &["health-receipts-pending"], || msg!("hint-for-receipts-pending")),
    kind("LINE_CUT", Warning, &["health-line-cut"], || msg!("hint-for-line-cut")),
    kind("LINE_FULL", Notice, &["health-line-full"], || msg!("hint-for-line-full")),
    kind(
        "CLOCK_OUT",
        Warning,
        &["health-clock-out", "health-clock-stayed", "node-time-unknown", "clock-skew-blocks-disposal"],
        || msg!("hint-for-clock-out"),
    ),
    kind("CLOCKS_JUMPED", Grave, &["health-clocks-jumped"], || msg!("hint-for-clocks-jumped")),
    kind("CLOCKS_JUMPED", Warning, &["health-clocks-jumped-back"], || msg!("hint-for-clocks-jumped")),
    kind("QUOTA_NEARLY_USED", Warning, &["quota-more-holders", "quota-stored-used", "quota-daily-used"], || {
        msg!("hint-for-quota-nearly-used")
    }),
    kind(
        "BACKUP_DUE",
        Warning,
        &["cluster-lacks-complete-backup", "newest-backup-old", "backup-predates-voter-change"],
        || msg!("hint-for-backup-due"),
    ),
    kind("TIME_STAMP_MISSING", Warning, &["daily-timestamp-missing"], || msg!("hint-for-time-stamp-missing")),
    kind("ARCHIVE_UNREACHED", Warning, &["archive-trouble", "archive-without-voter"], || {
        msg!("hint-for-archive-unreached")
    }),
    kind(
        "ARCHIVE_BEHIND",
        Warning,
        &[
            "archive-decisions-wait",
            "archive-lags",
            "archive-metadata-old",
            "archive-still-listing",
            "archive-needs-old-shares",
        ],
        || msg!("hint-for-archive-behind"),
    ),
    kind(
        "ARCHIVE_DAMAGED",
        Grave,
        &["archive-damage-found", "archive-damage-met", "archive-packs-unread", "archive-drill-failed"],
        || msg!("hint-for-archive-damaged"),
    ),
    kind("ARCHIVE_OTHER_HISTORY", Grave, &["archive-cluster-replaced", "archive-history-left-behind"], || {
        msg!("hint-for-archive-other-history")
    }),
    kind("ARCHIVE_ERASURE_OVERDUE", Warning, &["archive-erasure-overdue"], || msg!("hint-for-archive-erasure-overdue")),
    kind(
        "ARCHIVE_ABANDONED",
        Warning,
        &["archive-abandoned", "archive-abandoned-keep", "archive-abandoned-in-use"],
        || msg!("hint-for-archive-abandoned"),
    ),
    kind("WITNESS_SILENT", Warning, &["witness-cosignature-missing", "witness-policy-outdated"], || {
        msg!("hint-for-witness-silent")
    }),
    kind("WITNESS_DISAGREES", Grave, &["witness-reports-ledger-rollback", "witness-reports-ledger-fork"], || {
        msg!("hint-for-witness-disagrees")
    }),
];

/// A concern that the list lacks. Nobody has judged it, so it must not pass for harmless.
const OTHER: Kind = kind("OTHER", Grave, &[], || msg!("hint-for-other"));

pub(super) fn to_concern_with_remedy(concern: &Message) -> Concern {
    let kind = kind_of(concern);
    let remedy = (kind.remedy)();
    Concern {
        code: kind.code.to_owned(),
        severity: kind.severity.name().to_owned(),
        message: concern.render_english(),
        message_typed: typed::message_to_wire(concern),
        remedy: remedy.render_english(),
        remedy_typed: typed::message_to_wire(&remedy),
    }
}

/// Every code with its severity, and whether one of `concerns` has it.
pub(crate) fn codes_with_presence(concerns: &[Message]) -> BTreeMap<(&'static str, Severity), bool> {
    let absent = KINDS.iter().chain([&OTHER]).map(|kind| ((kind.code, kind.severity), false));
    let mut codes: BTreeMap<_, _> = absent.collect();
    codes.extend(concerns.iter().map(kind_of).map(|kind| ((kind.code, kind.severity), true)));
    codes
}

fn kind_of(concern: &Message) -> &'static Kind {
    let id = concern.id().unwrap_or_default();
    KINDS.iter().find(|kind| kind.ids.contains(&id)).unwrap_or(&OTHER)
}

const fn kind(code: &'static str, severity: Severity, ids: &'static [&'static str], remedy: fn() -> Message) -> Kind {
    Kind { code, severity, ids, remedy }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn a_concern_that_the_list_lacks_is_grave() {
        let codes = codes_with_presence(&[msg!("health-single-voter"), msg!("cluster-healthy")]);
        let present: Vec<_> = codes.into_iter().filter(|(_, is_present)| *is_present).map(|(code, _)| code).collect();
        assert_eq!(present, [("OTHER", Grave), ("SINGLE_VOTER", Warning)]);
    }

    #[test]
    fn the_manual_lists_every_code_under_its_severity() {
        let page = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/operate/monitoring.md");
        let page = std::fs::read_to_string(page).expect("the manual");
        let mut listed = BTreeSet::new();
        for severity in Severity::ALL {
            let head = format!("| `{}` |", severity.name());
            let row = page.lines().find(|line| line.starts_with(&head)).expect("a row");
            let codes = row.trim_end_matches('|').rsplit('|').next().expect("a cell");
            listed.extend(codes.split('`').skip(1).step_by(2).map(|code| (code, severity)));
        }
        assert_eq!(listed, codes_with_presence(&[]).into_keys().collect());
    }
}
