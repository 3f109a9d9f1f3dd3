//! A running cluster answers as every release did. `src/tests.rs` has the gates that need no cluster.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::process::Command;

use strongroom_client::{Client, ClientError, Context};
use strongroom_proto::admin::{AddDeviceRequest, Device};
use strongroom_proto::device::{
    AnswerOfferRequest, IssueDeviceRequest, ListDeviceStatesRequest, ListUncollectedRequest,
};
use strongroom_testkit::{Cluster, Shape};
use strongroom_types::Reason;

use crate::BINARY;

const RELEASES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/releases");

fn start_three_nodes() -> Cluster {
    Cluster::start_new(BINARY, Shape::three_nodes())
}

#[test]
fn every_released_exit_code_json_key_and_metric_is_still_given() {
    let tour = Command::new("python3").arg(Path::new(RELEASES).join("tour.py")).arg(BINARY).output().expect("runs");
    assert!(tour.status.success(), "{}", String::from_utf8_lossy(&tour.stderr));
    let given = String::from_utf8(tour.stdout).expect("text");

    let folders = fs::read_dir(RELEASES).expect("reads").map(|entry| entry.expect("reads").path());
    let folders: Vec<_> = folders.filter(|folder| folder.join("calls.txt").exists()).collect();
    assert!(!folders.is_empty(), "there are releases");
    for folder in folders {
        let [tour, metrics] =
            ["tour.txt", "metrics.txt"].map(|name| fs::read_to_string(folder.join(name)).expect(name));
        let metrics: String = metrics.lines().map(|name| format!("/metrics: {name} any\n")).collect();
        let released = tour + &metrics;
        let lost = missing_released_lines(&released, &given).join("\n");
        assert!(lost.is_empty(), "what {} released must keep working, and this does not:\n{lost}", folder.display());
    }
}

#[test]
fn a_lost_key_another_kind_of_value_and_another_exit_code_are_noticed() {
    let released = "show: .a any\nshow: .b any\nshow: .c number\nshow: .d string\nshow: exit 3";
    let given = "show: .a string\nshow: .c string\nshow: .d string\nshow: .e string\nshow: exit 1";
    assert_eq!(missing_released_lines(released, given), ["show: .b any", "show: .c number", "show: exit 3"]);
}

/// A released line that ends in `any` is kept by one that ends in anything.
fn missing_released_lines<'a>(released: &'a str, given: &str) -> Vec<&'a str> {
    let any = given.lines().filter_map(|line| Some(format!("{} any", line.rsplit_once(' ')?.0)));
    let given: BTreeSet<_> = given.lines().map(str::to_owned).chain(any).collect();
    released.lines().filter(|line| !given.contains(*line)).collect()
}

#[test]
fn devices_that_are_not_collected_come_in_one_answer_however_many_pages_they_fill() {
    let cluster = start_three_nodes();
    cluster.run_expecting_success(&["unit", "add", "U2", "--name", "二队", "--profile", "dev"]);
    // D1 stays in the store.
    let out: Vec<_> = (100..=200).map(|number| format!("D{number}")).collect();
    let context = Context::load(&cluster.file_path("context.toml")).expect("a context");
    tokio::runtime::Runtime::new().expect("a runtime").block_on(async {
        let client = |name| Client::connect(&context, Some(name)).expect("a client");
        let (custodian, ops) = (client("custodian"), client("ops"));
        let recorder = client("recorder");
        for device_id in &out {
            let [unit_id, device_type, to] = ["U1", "bwc", "recorder"].map(str::to_owned);
            let device = Some(Device { device_id: device_id.clone(), unit_id, device_type, ..Default::default() });
            custodian.ask(AddDeviceRequest { device, ..Default::default() }).await.expect("is added");
            let issue = IssueDeviceRequest { device_id: device_id.clone(), to, ..Default::default() };
            custodian.ask(issue).await.expect("is issued");
            let accept = AnswerOfferRequest { device_id: device_id.clone(), ..Default::default() };
            recorder.ask(accept).await.expect("is accepted");
        }
        let page = custodian.ask(ListDeviceStatesRequest { uncollected: true, ..Default::default() }).await;
        assert!(!page.expect("answers").next_page_token.is_empty(), "they fill more than a page");

        let of = |unit: &str| ListUncollectedRequest { unit_id: unit.to_owned() };
        for (unit, expected) in [("", &out[..]), ("U1", &out[..]), ("U2", &[])] {
            let devices = custodian.ask(of(unit)).await.expect("answers").devices;
            assert_eq!(devices.iter().map(|device| device.device_id.clone()).collect::<Vec<_>>(), expected, "{unit}");
        }
        let refused = ops.ask(of("")).await.expect_err("ops see no devices");
        assert!(matches!(&refused, ClientError::Refused(why) if why.reason == Reason::RoleNotAllowed), "{refused}");
    });
}
