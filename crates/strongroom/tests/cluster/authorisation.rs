//! Who may do what, against a real cluster: every role, every call, every certificate that may turn up, and the ledger
//! afterwards. Refusals are the product here, so each is looked at for its reason and for its record.

mod calls;
mod certificates;
mod counted;
mod footage;
mod grants;
mod handshake;
mod identity;
mod json;
mod kept;
mod matrix;
mod peers;
mod people;
mod replays;
#[path = "../../../types/tests/sample/mod.rs"]
mod sample;
mod wire;
mod world;

use strongroom_testkit::Shape;

use world::World;

/// Three voters and a node that does not vote, since each replica applies thousands of refusals.
#[tokio::test(flavor = "multi_thread")]
async fn every_role_may_the_calls_of_its_acts_and_every_other_is_refused_and_recorded() {
    let world = World::start(Shape { nodes: 4, districts: 4, scheme: "2+2", ..Shape::default() });
    matrix::every_role_may_what_the_table_says_and_nothing_else(&world).await;
}

/// G9: what was attempted is on the ledger, whoever attempted it. The last step stops the three nodes that do not vote.
#[tokio::test(flavor = "multi_thread")]
async fn nobody_gets_more_than_the_rules_give_and_every_refusal_is_on_the_ledger() {
    let world = World::start(Shape::default());
    let from = world.cluster_status().await.ledger_size;

    people::a_profile_narrows_and_never_widens(&world).await;
    people::one_person_takes_one_step(&world).await;
    people::rights_end_at_the_unit(&world).await;

    let originals = footage::Originals::ingest(&world);
    footage::nobody_begins_without_approval(&world, &originals).await;
    footage::a_session_is_of_one_person_and_of_its_items(&world, &originals).await;
    footage::a_grant_is_for_one_act_and_for_its_uses(&world, &originals).await;
    footage::whoever_leaves_takes_their_access_along(&world, &originals).await;

    replays::a_key_answers_one_request_and_no_other(&world).await;
    replays::nobody_replays_after_they_were_revoked(&world).await;

    certificates::revocation_and_rotation_are_effective_at_once_everywhere(&world).await;
    certificates::nothing_of_the_peers_is_on_the_client_port(&world).await;
    peers::a_node_is_no_other_node(&world).await;
    let counted = [
        certificates::certificates_that_are_not_good_open_nothing(&world).await,
        certificates::keys_that_nobody_registered_get_nothing_and_cannot_flood_the_ledger(&world).await,
        peers::a_peer_certificate_that_no_node_has_gets_nothing(&world).await,
    ];
    counted::stop_nodes_and_check_stranger_counts(&world, from, &counted).await;
}
