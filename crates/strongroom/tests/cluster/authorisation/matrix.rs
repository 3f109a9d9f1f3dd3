//! Every role against every call, over gRPC and over JSON: the table of `Act` is what the cluster does, no more and no less.

use std::collections::BTreeMap;
use std::fs;

use futures::future::join_all;
use strongroom_proto::status::to_refusal;
use strongroom_types::{ErrorKind, Reason, Refusal, Role};
use tonic::{Code, Status};

use crate::authorisation::calls::{Call, all_calls, call_paths_from_descriptors};
use crate::authorisation::world::{Record, World};

#[expect(clippy::print_stdout, reason = "how much was tried is what a reader of the log asks first")]
pub(crate) async fn every_role_may_what_the_table_says_and_nothing_else(world: &World) {
    let certificate = fs::read(world.certificate_of_role(Role::Legal).certificate).expect("reads");
    let calls = all_calls(certificate.into());
    let mut paths: Vec<_> = calls.iter().map(|call| call.path.to_owned()).collect();
    paths.sort();
    assert_eq!(paths, call_paths_from_descriptors(false), "every call of the client port has one row");
    assert_station_call_allowlist(&calls);

    let from = world.cluster_status().await.ledger_size;
    let by_role =
        Role::ALL.into_iter().enumerate().map(|(number, role)| try_all_calls_as_role(world, role, number, &calls));
    let cells: Vec<_> = join_all(by_role).await.into_iter().flatten().collect();
    let wrong: Vec<_> = cells.iter().filter_map(|cell| cell.fault.as_deref()).collect();
    assert!(wrong.is_empty(), "{} cells are wrong:\n{}", wrong.len(), wrong.join("\n"));

    let mut refused = BTreeMap::new();
    for cell in cells.iter().filter(|cell| !cell.allowed) {
        *refused.entry((cell.role.name().to_owned(), cell.act.to_owned())).or_insert(0) += 1;
    }
    world
        .wait_for_ledger_records(from, |records| compare_refusal_counts(&count_role_refusals(records), &refused))
        .await;
    let refused: usize = refused.values().sum();
    println!("{} cells: {} allowed, {refused} refused and recorded", cells.len(), cells.len() - refused);
}

/// A refusal by either protocol.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Refused {
    pub(crate) is_denied: bool,
    pub(crate) reason: Reason,
    pub(crate) rule: String,
    pub(crate) message: String,
    pub(crate) has_remedy: bool,
}

impl From<Status> for Refused {
    fn from(status: Status) -> Self {
        let Refusal { reason, rule, message, remedy, .. } = to_refusal(&status);
        let is_denied = status.code() == Code::PermissionDenied;
        Self { is_denied, reason, rule, message: message.render_english(), has_remedy: !remedy.is_empty() }
    }
}

struct Cell {
    role: Role,
    act: &'static str,
    allowed: bool,
    fault: Option<String>,
}

/// Everything in turn by one role, each role at another node.
async fn try_all_calls_as_role(world: &World, role: Role, number: usize, calls: &[Call]) -> Vec<Cell> {
    let (channel, json) = (
        world.channel_as_role(role, number % world.node_count()),
        world.json_client_as_role(role, number % world.node_count()),
    );
    let mut cells = Vec::new();
    for call in calls {
        let allowed = call.act.roles().contains(&role);
        let by_grpc = call.send_with_key(&channel, &world.unique_name("matrix")).await.map_err(Refused::from);
        let by_json = json.call(call.path, &(call.encoded)(world.unique_name("matrix"))).await;
        for (protocol, answer) in [("gRPC", &by_grpc), ("JSON", &by_json)] {
            let right = if allowed {
                is_past_authorisation(answer)
            } else {
                is_refused_to_the_role(answer) && *answer == by_grpc
            };
            let may = if allowed { "may" } else { "may not" };
            let fault =
                (!right).then(|| format!("{role} {may} call {}, and {protocol} answered {answer:?}", call.path));
            cells.push(Cell { role, act: call.act.name(), allowed, fault });
        }
    }
    cells
}

fn is_refused_to_the_role(answer: &Result<(), Refused>) -> bool {
    let Err(refusal) = answer else { return false };
    refusal.is_denied && refusal.reason == Reason::RoleNotAllowed && refusal.rule == "C5" && refusal.has_remedy
}

/// Done, or refused for a reason that has nothing to do with who asks.
fn is_past_authorisation(answer: &Result<(), Refused>) -> bool {
    let Err(refusal) = answer else { return true };
    match refusal.reason.kind() {
        ErrorKind::FixYourRequest => true,
        ErrorKind::RefusedByPolicy => {
            matches!(refusal.reason, Reason::ApprovalMissing | Reason::WrongState | Reason::AssentMissing)
        }
        ErrorKind::TryAgain => refusal.reason == Reason::ReceiptPending,
        ErrorKind::WeAreBroken => false,
    }
}

/// What a station does besides: it looks at the devices that are docked to it.
const DOCK: &str = "/strongroom.device.v1.DeviceService/DockDevice";
/// It learns its unit's cameras and says what it did. It reads no item, and nothing of other stations.
const OWN: [&str; 4] = ["ListRoster", "ClearDevice", "FinishDocking", "ReportStation"];
/// It registers its copies, and learns what has become of their bytes.
const OWN_COPIES: [&str; 3] = ["ReportCopies", "ListOwnCopies", "LookUpBytes"];
/// A station says that a device was sealed instead of being docked.
const SEAL_DEVICE: &str = "/strongroom.secret.v1.SecretService/SealDevice";

fn assert_station_call_allowlist(calls: &[Call]) {
    let may = calls.iter().filter(|call| call.act.roles().contains(&Role::Station)).map(|call| call.path);
    let is_own = |path: &str| {
        path.strip_prefix("/strongroom.station.v1.StationService/").is_some_and(|call| OWN.contains(&call))
    };
    let is_of_copies = |path: &str| {
        path.strip_prefix("/strongroom.holder.v1.HolderService/").is_some_and(|call| OWN_COPIES.contains(&call))
    };
    let ingest = |path: &&str| {
        path.starts_with("/strongroom.ingest.v1.")
            || [DOCK, SEAL_DEVICE].contains(path)
            || is_own(path)
            || is_of_copies(path)
    };
    assert_eq!(may.collect::<Vec<_>>(), calls.iter().map(|call| call.path).filter(ingest).collect::<Vec<_>>());
}

/// How often each act was refused to each principal for its roles.
fn count_role_refusals(records: &[Record]) -> BTreeMap<(String, String), usize> {
    let mut counts = BTreeMap::new();
    for record in records.iter().filter(|record| record.result == "ROLE_NOT_ALLOWED") {
        *counts.entry((record.actor.clone(), record.act.clone())).or_insert(0) += 1;
    }
    counts
}

fn compare_refusal_counts(
    found: &BTreeMap<(String, String), usize>,
    expected: &BTreeMap<(String, String), usize>,
) -> Result<(), String> {
    let differ = |(key, count): &(&(String, String), &usize)| found.get(*key) != Some(*count);
    let missing: Vec<_> = expected.iter().filter(differ).collect();
    let strange: Vec<_> = found.iter().filter(|(key, _)| !expected.contains_key(*key)).collect();
    if missing.is_empty() && strange.is_empty() {
        return Ok(());
    }
    Err(format!("missing {missing:?}, not expected {strange:?}"))
}
