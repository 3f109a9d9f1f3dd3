//! One person takes one step, rights end at the unit, and a profile narrows the table but never widens it.

use std::fs;

use bytes::Bytes;
use strongroom_proto::catalog::{ListItemsRequest, ListItemsResponse, ShowItemRequest, ShowItemResponse};
use strongroom_proto::ingest::{
    FetchReceiptRequest, FetchReceiptResponse, IngestOriginalRequest, IngestOriginalResponse, OpenUploadRequest,
    OpenUploadResponse,
};
use strongroom_proto::request::{Act, SubmitRequestResponse};
use strongroom_proto::status::to_refusal;
use strongroom_testkit::seeded_random_bytes;
use strongroom_types::{Reason, Role};

use crate::authorisation::calls::sample_video_description;
use crate::authorisation::grants::{
    SUBMIT, approve, begin_copy_out, begin_view, build_submit_request, reject, submit_and_approve_request,
    submit_request,
};
use crate::authorisation::wire::{call_unary, expect_refusal_reason};
use crate::authorisation::world::World;

const PROFILE: &str = include_str!("../../../../../profiles/dev.toml");

pub(crate) async fn one_person_takes_one_step(world: &World) {
    let item = world.ingest(&seeded_random_bytes(1000, 21));
    let (_, shown) =
        world.register_person(&[Role::Legal, Role::Approver, Role::Head, Role::Archivist, Role::UnitHead], None);
    let jack = world.client_channel(&shown, 5);
    for act in [Act::Copy, Act::View] {
        let own = submit_request(world, &jack, act, &item).await.expect("legal may ask");
        assert_eq!(
            expect_refusal_reason("own request approved", approve(world, &shown, 5, &own).await),
            Reason::SamePerson
        );
        assert_eq!(expect_refusal_reason("own request rejected", reject(world, &jack, &own).await), Reason::SamePerson);
        approve(world, &world.certificate_of_role(Role::Head), 0, &own).await.expect("another may");
        let request =
            submit_request(world, &world.channel_as_role(Role::Legal, 1), act, &item).await.expect("legal may ask");
        approve(world, &shown, 5, &request).await.expect("an approver");
        for (what, id) in [("own request", &own), ("own approval", &request)] {
            let begun = match act {
                Act::View => begin_view(world, &jack, id, &item).await,
                _ => begin_copy_out(world, &jack, id).await,
            };
            assert_eq!(expect_refusal_reason(what, begun), Reason::SamePerson, "{what}, {act:?}");
        }
    }
}

pub(crate) async fn rights_end_at_the_unit(world: &World) {
    let item = world.ingest(&seeded_random_bytes(1000, 22));
    let unit = world.unique_name("unit");
    world.cluster.run_expecting_success(&["unit", "add", &unit, "--name", "another", "--profile", "dev"]);
    let shown = |role| world.register_person(&[role], Some(&unit)).1;
    let of_unit = |role| world.client_channel(&shown(role), 4);
    let outside = Reason::OutsideUnit;

    let (archivist, legal, approver) = (of_unit(Role::Archivist), of_unit(Role::Legal), shown(Role::Approver));
    let request = submit_and_approve_request(world, Act::Copy, &item).await;
    assert_eq!(expect_refusal_reason("copy", begin_copy_out(world, &archivist, &request).await), outside);
    assert_eq!(expect_refusal_reason("standing view", begin_view(world, &legal, "", &item).await), outside);
    assert_eq!(expect_refusal_reason("submit", submit_request(world, &legal, Act::Copy, &item).await), outside);
    let pending =
        submit_request(world, &world.channel_as_role(Role::Legal, 0), Act::Copy, &item).await.expect("legal may ask");
    assert_eq!(expect_refusal_reason("approve", approve(world, &approver, 4, &pending).await), outside);
    let show = ShowItemRequest { item_id: item.clone() };
    let shown: Result<ShowItemResponse, _> =
        call_unary(&legal, "/strongroom.catalog.v1.CatalogService/ShowItem", show).await;
    assert_eq!(expect_refusal_reason("show", shown), outside);
    let path = "/strongroom.catalog.v1.CatalogService/ListItems";
    let listed: ListItemsResponse =
        call_unary(&legal, path, ListItemsRequest::default()).await.expect("their own unit's");
    assert_eq!(listed.items.len(), 0, "another unit's items are not listed");
    let all = ListItemsRequest { unit_id: "U1".to_owned(), ..Default::default() };
    assert_eq!(expect_refusal_reason("list", call_unary::<_, ListItemsResponse>(&legal, path, all).await), outside);

    a_station_serves_its_unit_and_registered_cameras(world, &unit, &item).await;
}

async fn a_station_serves_its_unit_and_registered_cameras(world: &World, unit: &str, item: &Bytes) {
    let station = world.client_channel(&world.register_person(&[Role::Station], Some(unit)).1, 2);
    let mut unregistered = sample_video_description("U1");
    unregistered.device_id = world.unique_name("camera");
    let open = OpenUploadRequest {
        idempotency_key: world.unique_name("open"),
        original: Some(unregistered.clone()),
        ..Default::default()
    };
    let opened: Result<OpenUploadResponse, _> =
        call_unary(&station, "/strongroom.ingest.v1.IngestService/OpenUpload", open).await;
    assert_eq!(expect_refusal_reason("open", opened), Reason::OutsideUnit);
    let small = IngestOriginalRequest {
        idempotency_key: world.unique_name("ingest"),
        original: Some(unregistered),
        data: Bytes::from_static(b"footage"),
        ..Default::default()
    };
    let path = "/strongroom.ingest.v1.IngestService/IngestOriginal";
    assert_eq!(
        expect_refusal_reason("ingest", call_unary::<_, IngestOriginalResponse>(&station, path, small.clone()).await),
        Reason::OutsideUnit
    );
    let small = IngestOriginalRequest { idempotency_key: world.unique_name("ingest"), ..small };
    let sealed: IngestOriginalResponse =
        call_unary(&world.channel_as_role(Role::Station, 2), path, small).await.expect("its own unit");
    let fetch = FetchReceiptRequest { check_stored: true, item_id: sealed.item_id };
    let path = "/strongroom.ingest.v1.IngestService/FetchReceipt";
    assert_eq!(
        expect_refusal_reason("receipt", call_unary::<_, FetchReceiptResponse>(&station, path, fetch).await),
        Reason::OutsideUnit
    );
    let fetch = FetchReceiptRequest { check_stored: true, item_id: item.clone() };
    assert!(!call_unary::<_, FetchReceiptResponse>(&station, path, fetch).await.expect("a registered camera").lost);
}

pub(crate) async fn a_profile_narrows_and_never_widens(world: &World) {
    let item = world.ingest(&seeded_random_bytes(1000, 23));
    // The table lets both ask; the profile's chain for copies names one of them.
    for (role, may) in [(Role::UnitHead, true), (Role::Custodian, false), (Role::Recorder, false)] {
        let message = build_submit_request(world.unique_name("submit"), Act::Copy, &item);
        match call_unary::<_, SubmitRequestResponse>(&world.channel_as_role(role, 3), SUBMIT, message).await {
            Ok(_) => assert!(may, "{role} may not ask for a copy"),
            Err(status) => {
                assert!(!may, "{role}: {status:?}");
                let refusal = to_refusal(&status);
                assert_eq!((refusal.reason, refusal.rule.as_str()), (Reason::RoleNotAllowed, "R-003-6c"));
            }
        }
    }
    for (from, to) in [
        ("executors = [\"archivist\"]", "executors = [\"archivist\", \"ops\"]"),
        ("executors = [\"archivist\"]", "executors = [\"station\"]"),
        ("requesters = [\"legal\", \"unit-head\"]", "requesters = [\"legal\", \"auditor\"]"),
        ("any = [\"approver\", \"head\"]", "any = [\"approver\", \"security\"]"),
        ("roles = [\"recorder\", \"unit-head\", \"legal\"]", "roles = [\"recorder\", \"ops\"]"),
    ] {
        let widened = PROFILE.replacen(from, to, 1);
        assert_ne!(widened, PROFILE, "{from} is in the built-in profile");
        let (profile, dir) = (world.cluster.scratch_path("widened.toml"), world.cluster.scratch_path("widened"));
        fs::write(&profile, widened).expect("writes");
        let (profile, dir) = (profile.display().to_string(), dir.display().to_string());
        let said = world
            .cluster
            .run_expecting_failure(1, &["dev", "up", "--dir", &dir, "--nodes", "2", "--profile", &profile]);
        assert!(said.contains("profile"), "{to}: {said}");
        assert!(!fs::exists(&dir).expect("reads"), "{to} made a cluster");
    }
}
