//! What the cluster makes of a form or a file that comes a second time.

use serde_json::Value;
use strongroom_testkit::wait_for;

use crate::console::world::World;

#[test]
fn a_second_click_on_the_proposal_for_a_month_leads_to_the_first_proposal() {
    let world = World::up();
    let item = world.ingest_small_file("due.mp4");
    world.advance_clock_days(200);
    let sealed = run_for_json(&world, &format!("item show {item}"))["sealed_at"].as_str().expect("a time").to_owned();
    let archivist = world.logged_in_visitor("archivist");
    let form = archivist.get("/disposals/month");
    for _ in 0..2 {
        let values = [("unit", "U1"), ("month", &sealed[..7]), ("basis", "期满")];
        archivist.submit(&form, "/disposals/month", &values).assert_ok().assert_says("DSP-1");
    }
}

#[test]
fn the_secrecy_office_is_told_when_ingest_meets_a_removed_secret_that_it_had_sent() {
    let world = World::up();
    let (item, at) =
        (world.ingest_small_file("secret.mp4"), |name: &str| world.cluster.scratch_path(name).display().to_string());
    let (keys, carrier, signature) = (at("keys"), at("carrier"), at("signature"));
    let removal =
        format!("--organ o --receiver r --receiver-key {keys}/r.pub --carrier JM-1 --executor archivist --basis b");
    for line in [
        format!("--as legal item restrict {item} --kind suspected-secret --reason r"),
        format!("secret key r --to {keys}"),
        format!("--as legal secret propose --item {item} {removal}"),
        "--as secrecy secret approve RMV-1".to_owned(),
        "--as head secret approve RMV-1".to_owned(),
        format!("--as archivist secret hand-over RMV-1 --to {carrier}"),
        format!("secret sign {carrier} --key {keys}/r.key --to {signature}"),
        format!("--as archivist secret file-signature RMV-1 --signature {signature}"),
        "--as archivist secret execute RMV-1 --supervisor inspector --supervisor unit-head".to_owned(),
    ] {
        world.cluster.run_expecting_success(&line.split(' ').collect::<Vec<_>>());
    }
    let inbox = || run_for_json(&world, "--as secrecy inbox").to_string();
    assert!(!inbox().contains("trace-secret"), "{}", inbox());
    assert_eq!(world.cluster.ingest(&world.cluster.scratch_path("secret.mp4"))["item"], item);
    wait_for("the sighting", || inbox().contains("trace-secret"));
    assert!(inbox().contains("which camera D1 filmed"), "{}", inbox());
}

fn run_for_json(world: &World, line: &str) -> Value {
    world.cluster.run_for_json(&line.split(' ').collect::<Vec<_>>())
}
