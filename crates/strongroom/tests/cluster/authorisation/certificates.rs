//! Certificates that must not open the client port, and those that opened it until a moment ago.

use std::time::{Duration, Instant};

use strongroom_net::channel::is_connection_failure;
use strongroom_net::pki::{Authority, AuthorityKind, Validity, write_certificate};
use strongroom_proto::admin::{ListUnitsRequest, ListUnitsResponse};
use strongroom_proto::catalog::{LabelItemRequest, LabelItemResponse};
use strongroom_types::{NodeId, Reason, Role};
use tonic::Status;
use tonic::transport::Channel;

use crate::authorisation::calls::{NOTHING, call_paths_from_descriptors};
use crate::authorisation::counted::Counted;
use crate::authorisation::wire::{call_collecting_answers, call_unary, expect_refusal_reason};
use crate::authorisation::world::{Shown, World, system_wall_time};

/// Nodes are counted from 0. These are no voters. Each kind of refusal has a node of its own, so that its counts are its own as well.
const TLS_NODE: usize = 3;
const KEYS_NODE: usize = 4;

const DELETE: &str = "/strongroom.catalog.v1.CatalogService/DeleteItem";

const WRONG_AUTHORITY: &str = "the certificate is not of the authority of this port";
const NOT_GOOD_NOW: &str = "the certificate is not good at this time";

/// What everybody but a station may ask.
async fn list_units(channel: &Channel) -> Result<ListUnitsResponse, Status> {
    call_unary(channel, "/strongroom.admin.v1.AdminService/ListUnits", ListUnitsRequest {}).await
}

fn sample_label_request(world: &World) -> LabelItemRequest {
    LabelItemRequest {
        idempotency_key: world.unique_name("label"),
        item_id: NOTHING,
        name: "place".to_owned(),
        value: "gate".to_owned(),
    }
}

/// A certificate that nobody signed but its own key.
pub(crate) fn self_signed_certificate(world: &World) -> Shown {
    let made = rcgen::generate_simple_self_signed(["legal".to_owned()]).expect("made");
    let (certificate, key) =
        (world.cluster.scratch_path("self-signed.pem"), world.cluster.scratch_path("self-signed.key"));
    std::fs::write(&certificate, made.cert.pem()).expect("writes");
    std::fs::write(&key, made.signing_key.serialize_pem()).expect("writes");
    Shown { certificate, key }
}

/// An authority that looks exactly like the cluster's but has another key.
pub(crate) fn forged_authority(world: &World, kind: AuthorityKind) -> Authority {
    Authority::create(kind, world.clients.cluster(), world.now).expect("an authority")
}

pub(crate) async fn certificates_that_are_not_good_open_nothing(world: &World) -> Counted {
    let hours = |from: i64, to: i64| Validity {
        not_before: world.now.plus_ms(from * 3_600_000),
        not_after: world.now.plus_ms(to * 3_600_000),
    };
    let issue = |authority: &Authority, validity| {
        world.write_certificate(&authority.issue_client_certificate("legal", validity).expect("issued"))
    };
    let mut counted = Counted::empty_for_node(NodeId(TLS_NODE as u64 + 1));
    for (what, shown, fault) in [
        ("self-signed", self_signed_certificate(world), WRONG_AUTHORITY),
        (
            "of another authority of the same name",
            issue(&forged_authority(world, AuthorityKind::Client), world.one_day_validity()),
            WRONG_AUTHORITY,
        ),
        ("expired", issue(&world.clients, hours(-2, -1)), NOT_GOOD_NOW),
        ("not good yet", issue(&world.clients, hours(1, 2)), NOT_GOOD_NOW),
        ("a node's, for peers", world.peer_certificate_of_node(NodeId(1)), WRONG_AUTHORITY),
        ("a node's, for answering clients", world.certificate_files("nodes/n1/tls/server"), WRONG_AUTHORITY),
    ] {
        let status = list_units(&world.client_channel(&shown, TLS_NODE)).await.expect_err(what);
        assert!(is_connection_failure(&status), "{what}: {status:?}");
        counted.add_expected_fault(fault);
    }
    let status = list_units(&world.anonymous_channel(TLS_NODE)).await.expect_err("no certificate");
    assert!(is_connection_failure(&status), "{status:?}");
    counted.add_expected_fault("no certificate was shown");
    counted
}

pub(crate) async fn keys_that_nobody_registered_get_nothing_and_cannot_flood_the_ledger(world: &World) -> Counted {
    let from = world.cluster_status().await.ledger_size;
    let stranger = world.client_channel(&world.issue_unregistered_certificate(), KEYS_NODE);
    let mut counted = Counted::empty_for_node(NodeId(KEYS_NODE as u64 + 1));
    for _ in 0..5 {
        assert_eq!(expect_refusal_reason("a look", list_units(&stranger).await), Reason::UnknownPrincipal);
        let path = "/strongroom.catalog.v1.CatalogService/LabelItem";
        let labelled = call_unary::<_, LabelItemResponse>(&stranger, path, sample_label_request(world)).await;
        assert_eq!(expect_refusal_reason("a change", labelled), Reason::UnknownPrincipal);
        let deleted = call_collecting_answers::<(), ()>(&stranger, DELETE, ()).await;
        assert_eq!(expect_refusal_reason("a call that there is none of", deleted), Reason::NoSuchAct);
        for _ in 0..3 {
            counted.add_expected_fault("a call by an unknown key");
        }
    }
    let alone = |record: &&crate::authorisation::world::Record| {
        ["UNKNOWN_PRINCIPAL", "NO_SUCH_ACT"].contains(&record.result.as_str())
    };
    assert_eq!(
        world.ledger_records_from(from).iter().filter(alone).count(),
        0,
        "they are counted, not recorded one by one"
    );

    let (_, shown) = world.register_person(&[Role::Legal], None);
    let good = std::fs::read_to_string(&shown.certificate).expect("reads");
    let validity = Validity { not_before: world.now.plus_ms(-3_600_000), not_after: system_wall_time().plus_ms(3000) };
    let ending = world.clients.renew_certificate(&good, validity).expect("renewed");
    write_certificate(&shown.certificate, &ending).expect("writes");
    assert_expiry_ends_open_connection(&world.client_channel(&shown, KEYS_NODE)).await;
    counted.add_expected_fault("the certificate has ended");
    counted
}

/// A connection may outlive its certificate, a request may not.
async fn assert_expiry_ends_open_connection(channel: &Channel) {
    list_units(channel).await.expect("still good");
    let deadline = Instant::now() + Duration::from_secs(10);
    let status = loop {
        match list_units(channel).await {
            Ok(_) => assert!(Instant::now() < deadline, "the certificate has ended and still opens"),
            Err(status) => break status,
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    };
    assert_eq!(crate::authorisation::wire::refusal_reason(&status), Some(Reason::Unauthenticated), "{status:?}");
}

pub(crate) async fn revocation_and_rotation_are_effective_at_once_everywhere(world: &World) {
    let (name, old) = world.register_person(&[Role::Legal], None);
    let everywhere: Vec<_> = (0..world.node_count()).map(|node| world.client_channel(&old, node)).collect();
    for channel in &everywhere {
        list_units(channel).await.expect("registered");
    }
    let from = world.cluster_status().await.ledger_size;
    let new = world.issue_unregistered_certificate();
    world.cluster.run_expecting_success(&[
        "principal",
        "rotate",
        &name,
        "--certificate",
        &new.certificate.display().to_string(),
    ]);
    for channel in &everywhere {
        assert_eq!(expect_refusal_reason("a replaced key", list_units(channel).await), Reason::UnknownPrincipal);
    }
    let label_path = "/strongroom.catalog.v1.CatalogService/LabelItem";
    let labelled = call_unary::<_, LabelItemResponse>(&everywhere[0], label_path, sample_label_request(world)).await;
    assert_eq!(expect_refusal_reason("a replaced key", labelled), Reason::UnknownPrincipal);

    let everywhere: Vec<_> = (0..world.node_count()).map(|node| world.client_channel(&new, node)).collect();
    for channel in &everywhere {
        list_units(channel).await.expect("the key that it was replaced by");
    }
    world.revoke_person(&name);
    for channel in &everywhere {
        assert_eq!(expect_refusal_reason("a revoked key", list_units(channel).await), Reason::PrincipalRevoked);
        let labelled = call_unary::<_, LabelItemResponse>(channel, label_path, sample_label_request(world)).await;
        assert_eq!(expect_refusal_reason("a revoked key", labelled), Reason::PrincipalRevoked);
    }
    let nodes = world.node_count();
    world
        .wait_for_ledger_records(from, |records| {
            let of = |act: &str, result: &str| {
                let fits = |record: &&crate::authorisation::world::Record| {
                    record.actor == name && record.act == act && record.result == result
                };
                records.iter().filter(fits).count()
            };
            let found = [
                of("unit.list", "UNKNOWN_PRINCIPAL"),
                of("item.label", "UNKNOWN_PRINCIPAL"),
                of("unit.list", "PRINCIPAL_REVOKED"),
                of("item.label", "PRINCIPAL_REVOKED"),
            ];
            if found == [nodes, 1, nodes, nodes] { Ok(()) } else { Err(format!("{found:?}")) }
        })
        .await;
}

pub(crate) async fn nothing_of_the_peers_is_on_the_client_port(world: &World) {
    let from = world.cluster_status().await.ledger_size;
    let ops = world.channel_as_role(Role::Ops, 0);
    let mut paths = call_paths_from_descriptors(true);
    paths.push(DELETE.to_owned());
    for path in &paths {
        assert_eq!(
            expect_refusal_reason(path, call_collecting_answers::<(), ()>(&ops, path, ()).await),
            Reason::NoSuchAct
        );
    }
    world
        .wait_for_ledger_records(from, |records| {
            let called = |path: &&String| {
                !records.iter().any(|record| {
                    record.actor == "ops" && record.result == "NO_SUCH_ACT" && record.facts.get("call") == Some(*path)
                })
            };
            let missing: Vec<_> = paths.iter().filter(called).collect();
            if missing.is_empty() { Ok(()) } else { Err(format!("{missing:?}")) }
        })
        .await;
}
