//! An officer says at the console which matter of the case system a recording belongs to.

use serde_json::Value;

use crate::console::world::World;

#[test]
fn an_officer_answers_a_doubtful_match_and_the_recording_gets_its_case() {
    let world = World::up();
    let item = create_recording_in_two_matters(&world);
    let officer = world.logged_in_visitor("recorder");
    assert!(officer.get("/").links().iter().any(|link| link == "/activities/matches"));

    let list = officer.get("/activities/matches");
    list.assert_ok().assert_says("某药房").assert_says("某工地").assert_says("都不属于");
    let is_choice = |link: &String| link.starts_with("/activities/match?") && link.ends_with("activity=M-2");
    let question = officer.get(&list.links().into_iter().find(is_choice).expect("a button"));
    let answered = officer.submit(question.assert_says("案件关联须由两人更正才能撤销"), "name=\"activity\"", &[]);

    assert!(!answered.assert_ok().text().contains("某药房"));
    assert_eq!(run_cli_json(&world, &format!("item show {item}"))["activities"], serde_json::json!(["M-2"]));
    let history = world.acts_done_to_item(&item);
    assert!(["matter.answer recorder", "case.bind system"].iter().all(|act| history.iter().any(|done| done == act)));
}

fn run_cli_json(world: &World, line: &str) -> Value {
    world.cluster.run_for_json(&line.split_whitespace().collect::<Vec<_>>())
}

fn create_recording_in_two_matters(world: &World) -> String {
    run_cli_json(world, "--as custodian device issue D1 --to recorder");
    run_cli_json(world, "--as recorder device accept D1");
    world.advance_clock_days(1);
    let clock = run_cli_json(world, "cluster clock");
    let now = clock["wall"].as_str().expect("a time");
    let [film, sheet] = ["visit.mp4", "matters.csv"].map(|name| world.cluster.scratch_path(name).display().to_string());
    let row =
        |number: u32, party: &str| format!("M-{number},recorder,ZF1,{now},{now},巡查,湖滨南路,{party},C-{number}");
    let headings = "number,officers,cards,start,end,kind,place,party,case".to_owned();
    std::fs::write(&sheet, [headings, row(1, "某药房"), row(2, "某工地")].join("\n")).expect("writes");
    std::fs::write(&film, "a visit").expect("writes");
    world.cluster.run_expecting_success(&["matter", "import", &sheet, "--unit", "U1", "--complete", "--apply"]);
    let words = ["ingest", &film, "--device", "D1", "--unit", "U1", "--recorded-start", now, "--recorded-end", now];
    world.cluster.run_for_json(&words)[0]["item"].as_str().expect("an id").to_owned()
}
