//! A film that was uploaded for the wrong camera, and a move that is entered late.

use crate::console::world::World;

#[test]
fn two_offices_correct_a_camera_from_the_inbox_and_its_custodian_moves_it() {
    let world = World::up();
    let say = |words: &str| world.cluster.run_for_json(&words.split(' ').collect::<Vec<_>>());
    say("--as security unit add U7 --name 七中队 --profile dev");
    say("device add A1001 --unit U1 --type bwc");
    let item = world.ingest_small_file("A1001_0001.mp4");
    let shown = || say(&format!("item show {item}"));
    assert!(shown()["findings"].to_string().contains("DEVICE_DISPUTED"));

    let page = format!("/items/{item}");
    world.logged_in_visitor("custodian").open_tab(&page).assert_lacks("更正记录仪");
    let form = world.visitor_with_passkey("legal").open_tab(&page).click_link("更正记录仪");
    form.submit_only_form("device=A1001|reason=上传时选错").assert_contains("由记录仪 A1001 录制").sign();
    assert_eq!(shown()["device"], "D1");
    let (head, task) = (world.visitor_with_passkey("head"), format!("{page}/camera?device=A1001"));
    assert!(head.open_tab("/").assert_contains("签署更正资料的记录仪").page.links().contains(&task));
    head.open_tab(&task).submit_only_form("reason=已核实").sign();
    assert_eq!(
        (&shown()["device"], shown()["findings"].to_string().contains("DEVICE_DISPUTED")),
        (&"A1001".into(), false)
    );

    let form = world.logged_in_visitor("custodian").open_tab("/device/A1001").click_link("调拨给其他单位");
    form.submit_expecting_refusal("unit=U7|since=2020-01-01T08:00|reason=调拨", "不能早于其登记")
        .submit_only_form("unit=U7|since=|reason=调拨");
    world.logged_in_visitor("custodian").open_tab("/device/A1001").assert_contains("七中队");
}
