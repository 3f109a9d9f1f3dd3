//! A call without pages answers with the whole list.

use strongroom_client::{Client, ClientError, Context};
use strongroom_proto::admin::{AddDeviceRequest, Device};
use strongroom_proto::device::{
    AnswerOfferRequest, IssueDeviceRequest, ListDeviceStatesRequest, ListUncollectedRequest,
};
use strongroom_testkit::{Cluster, Shape};
use strongroom_types::Reason;

use crate::BINARY;

fn start_three_nodes() -> Cluster {
    Cluster::start_new(BINARY, Shape::three_nodes())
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
