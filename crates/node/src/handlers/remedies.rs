//! Gives each concern of the status its code and its remedy. A released code keeps its name and its meaning.

use strongroom_proto::{cluster::Concern, typed};
use strongroom_types::{Message, msg};

pub(super) fn to_concern_with_remedy(concern: &Message) -> Concern {
    let (code, remedy) = concern_code_and_remedy_for_id(concern.id().unwrap_or_default())
        .unwrap_or_else(|| ("OTHER", msg!("hint-for-other")));
    Concern {
        code: code.to_owned(),
        message: concern.render_english(),
        message_typed: typed::message_to_wire(concern),
        remedy: remedy.render_english(),
        remedy_typed: typed::message_to_wire(&remedy),
    }
}

fn concern_code_and_remedy_for_id(id: &str) -> Option<(&'static str, Message)> {
    Some(match id {
        "items-lost" | "items-lost-at-least" => ("ITEMS_LOST", msg!("hint-for-items-lost")),
        "restore-awaits-disks" => ("RESTORE_AWAITS_DISKS", msg!("hint-for-restore-awaits-disks")),
        "restore-awaits-readmission" => ("RESTORE_AWAITS_DISKS", msg!("hint-for-restore-awaits-readmission")),
        "disposal-frozen-after-restore" => ("DISPOSAL_FROZEN", msg!("hint-for-disposal-frozen")),
        "restored-slots-misplaced" => ("SLOTS_ORPHANED", msg!("hint-for-slots-orphaned")),
        "class-volumes-unreadable" => ("VOLUMES_UNREADABLE", msg!("hint-for-volumes-unreadable")),
        "class-ingest-too-few-nodes" => ("INGEST_STOPPED", msg!("hint-for-ingest-stopped")),
        "class-volumes-without-redundancy" => ("NO_REDUNDANCY", msg!("hint-for-no-redundancy")),
        "voter-quorum-at-risk" => ("QUORUM_AT_RISK", msg!("hint-for-quorum-at-risk")),
        "health-single-voter" => ("SINGLE_VOTER", msg!("hint-for-single-voter")),
        "health-node-unreachable" => ("NODE_DOWN", msg!("hint-for-node-down")),
        "health-node-lost" => ("NODE_LOST", msg!("hint-for-node-lost")),
        "health-node-in-maintenance" => ("NODE_IN_MAINTENANCE", msg!("hint-for-node-in-maintenance")),
        "health-node-catching-up" | "health-copying-catalogue" => {
            ("NODE_CATCHING_UP", msg!("hint-for-node-catching-up"))
        }
        "health-node-behind" => ("NODE_BEHIND", msg!("hint-for-node-behind")),
        "health-node-runs-twice" => ("NODE_RUNS_TWICE", msg!("hint-for-node-runs-twice")),
        "leaving-node-still-voter" => ("NODE_STILL_VOTES", msg!("hint-for-node-still-votes")),
        "old-metadata-keeps-keys" | "node-shedding-leftovers" | "node-still-shedding" => {
            ("NODE_KEEPS_KEYS", msg!("hint-for-node-keeps-keys"))
        }
        "health-node-keeps-names" => ("NODE_KEEPS_NAMES", msg!("hint-for-node-keeps-names")),
        "health-no-steward" => ("NO_STEWARD", msg!("hint-for-no-steward")),
        "health-rollback-suspected" => ("ROLLBACK_SUSPECTED", msg!("hint-for-rollback-suspected")),
        "health-key-device-awaited" | "health-key-device-away" => ("KEY_DEVICE_AWAY", msg!("hint-for-key-device-away")),
        "node-certificate-not-renewed" => ("CERTIFICATE_ENDS", msg!("hint-for-certificate-ends")),
        "node-releases-mixed" => ("RELEASES_MIXED", msg!("hint-for-releases-mixed")),
        "node-metadata-space-low" => ("METADATA_SPACE_LOW", msg!("hint-for-metadata-space-low")),
        "node-disks-not-writable" => ("DISK_NOT_WRITABLE", msg!("hint-for-disk-not-writable")),
        "health-disk-hangs" => ("DISK_HANGS", msg!("hint-for-disk-hangs")),
        "health-disk-misses-segments" => ("DISK_MISSES_SEGMENTS", msg!("hint-for-disk-misses-segments")),
        "disk-lacks-shards-scrub-unfinished" => ("DISK_LACKS_SHARDS", msg!("hint-for-disk-lacks-shards")),
        "disk-not-transferred" => ("DISK_NOT_TRANSFERRED", msg!("hint-for-disk-not-transferred")),
        "node-disks-nearly-full" | "disks-full-soon" => ("DISKS_FILLING", msg!("hint-for-disks-filling")),
        "health-erasure-stuck" => ("ERASURE_STUCK", msg!("hint-for-erasure-stuck")),
        "health-erasure-awaits-removed" => ("ERASURE_AWAITS_REMOVED", msg!("hint-for-erasure-awaits-removed")),
        "health-lost-replica-returned" => ("LOST_REPLICA_RETURNED", msg!("hint-for-lost-replica-returned")),
        "slot-moves-in-progress" => ("SLOTS_MOVING", msg!("hint-for-slots-moving")),
        "slot-moves-without-target" => ("SLOTS_STUCK", msg!("hint-for-slots-stuck")),
        "bad-shards-await-repair" => ("BAD_SHARDS", msg!("hint-for-bad-shards")),
        "health-receipts-pending" => ("RECEIPTS_PENDING", msg!("hint-for-receipts-pending")),
        "health-line-cut" => ("LINE_CUT", msg!("hint-for-line-cut")),
        "health-line-full" => ("LINE_FULL", msg!("hint-for-line-full")),
        "health-clock-out" | "health-clock-stayed" | "node-time-unknown" | "clock-skew-blocks-disposal" => {
            ("CLOCK_OUT", msg!("hint-for-clock-out"))
        }
        "health-clocks-jumped" | "health-clocks-jumped-back" => ("CLOCKS_JUMPED", msg!("hint-for-clocks-jumped")),
        "quota-more-holders" | "quota-stored-used" | "quota-daily-used" => {
            ("QUOTA_NEARLY_USED", msg!("hint-for-quota-nearly-used"))
        }
        "cluster-lacks-complete-backup" | "newest-backup-old" | "backup-predates-voter-change" => {
            ("BACKUP_DUE", msg!("hint-for-backup-due"))
        }
        "daily-timestamp-missing" => ("TIME_STAMP_MISSING", msg!("hint-for-time-stamp-missing")),
        "archive-trouble" | "archive-without-voter" => ("ARCHIVE_UNREACHED", msg!("hint-for-archive-unreached")),
        "archive-decisions-wait"
        | "archive-lags"
        | "archive-metadata-old"
        | "archive-still-listing"
        | "archive-needs-old-shares" => ("ARCHIVE_BEHIND", msg!("hint-for-archive-behind")),
        "archive-damage-found" | "archive-damage-met" | "archive-packs-unread" | "archive-drill-failed" => {
            ("ARCHIVE_DAMAGED", msg!("hint-for-archive-damaged"))
        }
        "archive-cluster-replaced" | "archive-history-left-behind" => {
            ("ARCHIVE_OTHER_HISTORY", msg!("hint-for-archive-other-history"))
        }
        "archive-erasure-overdue" => ("ARCHIVE_ERASURE_OVERDUE", msg!("hint-for-archive-erasure-overdue")),
        "archive-abandoned" | "archive-abandoned-keep" | "archive-abandoned-in-use" => {
            ("ARCHIVE_ABANDONED", msg!("hint-for-archive-abandoned"))
        }
        "witness-cosignature-missing" | "witness-policy-outdated" => {
            ("WITNESS_SILENT", msg!("hint-for-witness-silent"))
        }
        "witness-reports-ledger-rollback" | "witness-reports-ledger-fork" => {
            ("WITNESS_DISAGREES", msg!("hint-for-witness-disagrees"))
        }
        _ => return None,
    })
}
