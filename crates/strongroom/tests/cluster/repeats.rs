//! What the cluster makes of a form or a file that comes a second time.

use serde_json::Value;

use crate::console::world::World;

#[test]
fn a_second_click_on_the_proposal_for_a_month_leads_to_the_first_proposal() {
    let world = World::up();
    let item = world.item("due.mp4");
    world.let_pass(200);
    let sealed = say(&world, &format!("item show {item}"))["sealed_at"].as_str().expect("a time").to_owned();
    let archivist = world.visitor("archivist");
    let form = archivist.get("/disposals/month");
    for _ in 0..2 {
        let values = [("unit", "U1"), ("month", &sealed[..7]), ("basis", "期满")];
        archivist.submit(&form, "/disposals/month", &values).ok().says("DSP-1");
    }
}

fn say(world: &World, line: &str) -> Value {
    world.cluster.json(&line.split(' ').collect::<Vec<_>>())
}
