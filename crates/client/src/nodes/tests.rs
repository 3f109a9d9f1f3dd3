use super::*;

const NOW: UnixMillis = UnixMillis(0);
const LATER: UnixMillis = UnixMillis(SILENT_MS);

fn context(endpoints: &[&str], more: &str) -> Context {
    let text = format!("cluster = '{}'\nendpoints = {endpoints:?}\nca = 'ca.pem'\n{more}", "01".repeat(16));
    Context::parse(&text, Path::new("context.toml")).expect("a context")
}

fn new_nodes(endpoints: &[&str], more: &str) -> Nodes {
    Nodes::new(&context(endpoints, more), None, NOW)
}

/// Has the current node answer that the cluster has these nodes, each as its address and its district.
fn answer(nodes: &mut Nodes, cluster: &[(&str, &str)], now: UnixMillis) -> Option<String> {
    let serving: Vec<_> = cluster.iter().map(|(address, _)| *address).collect();
    let answering: Vec<_> = cluster.iter().map(|(address, at)| format!("{address} {}", hex::encode(at))).collect();
    let current = nodes.current().to_owned();
    let warning = nodes.note_answer(&current, Some((&serving.join(","), &answering.join(","))), now);
    warning.map(|warning| warning.render_english())
}

fn upload_addresses(nodes: &mut Nodes, now: UnixMillis) -> Vec<String> {
    (0..12).filter_map(|_| nodes.pick_upload_address(now)).collect::<BTreeSet<_>>().into_iter().collect()
}

const TOWN: [(&str, &str); 4] = [("a:1", "d1"), ("b:1", "d2"), ("c:1", "d2"), ("d:1", "d3")];

#[test]
fn uploads_take_turns_in_the_own_district_though_the_context_names_none_of_its_nodes() {
    let mut nodes = new_nodes(&["a:1"], "district = 'd2'");
    assert!(nodes.needs_answer_before_upload() && upload_addresses(&mut nodes, NOW).is_empty());
    assert_eq!(answer(&mut nodes, &TOWN, NOW), None);
    assert!(!nodes.needs_answer_before_upload() && ["b:1", "c:1"].contains(&nodes.current()));
    assert_eq!(upload_addresses(&mut nodes, NOW), ["b:1", "c:1"]);
}

#[test]
fn a_client_that_had_to_leave_its_district_says_so_once_and_goes_back() {
    let mut nodes = new_nodes(&["a:1"], "district = 'd2'");
    answer(&mut nodes, &TOWN, NOW);
    nodes.note_silence("b:1", NOW);
    nodes.note_silence("c:1", NOW);
    nodes.turn_to("a:1");
    let warning = answer(&mut nodes, &TOWN, NOW).expect("warns");
    assert!(warning.contains("d2") && warning.contains("d1"), "{warning}");
    assert_eq!(answer(&mut nodes, &TOWN, NOW), None);
    assert_eq!(upload_addresses(&mut nodes, NOW), ["a:1"]);
    answer(&mut nodes, &TOWN, LATER);
    assert!(["b:1", "c:1"].contains(&nodes.current()));
}

#[test]
fn a_district_without_nodes_is_warned_of_and_used_as_soon_as_it_has_one() {
    let mut nodes = new_nodes(&["a:1"], "district = 'd4'");
    let warning = answer(&mut nodes, &TOWN, NOW).expect("warns");
    assert!(["d4", "d1", "d2", "context.toml"].iter().all(|word| warning.contains(word)), "{warning}");
    assert_eq!(answer(&mut nodes, &TOWN[..2], NOW), None);
    assert_eq!(answer(&mut nodes, &[TOWN[0], ("e:1", "d4")], NOW), None);
    assert_eq!(nodes.current(), "e:1");

    let many: Vec<_> = (1..=limits::NODES_TOLD_MAX).map(|port| format!("a:{port}")).collect();
    let full: Vec<_> = many.iter().map(|address| (address.as_str(), "d1")).collect();
    for (more, cluster) in [("", &TOWN[..]), ("district = 'd4'", &[][..]), ("district = 'd4'", &full[..])] {
        assert_eq!(answer(&mut new_nodes(&["a:1"], more), cluster, NOW), None, "{more} {cluster:?}");
    }
}

#[test]
fn without_a_district_all_nodes_share_uploads_until_one_is_hidden() {
    let mut nodes = new_nodes(&["a:1", "b:1"], "");
    answer(&mut nodes, &TOWN, NOW);
    assert_eq!(nodes.current(), "a:1");
    assert_eq!(upload_addresses(&mut nodes, NOW), ["a:1", "b:1", "c:1", "d:1"]);
    nodes.note_silence("c:1", NOW);
    assert_eq!(upload_addresses(&mut nodes, NOW), ["a:1", "b:1"]);
}

#[test]
fn a_client_behind_a_proxy_stays_with_it() {
    let mut nodes = new_nodes(&["proxy:1"], "");
    answer(&mut nodes, &TOWN, NOW);
    assert_eq!(nodes.current(), "proxy:1");
    assert!(upload_addresses(&mut nodes, NOW).is_empty());
}

#[test]
fn a_proxy_that_failed_once_is_asked_first_again() {
    let mut nodes = new_nodes(&["proxy:1"], "");
    answer(&mut nodes, &TOWN, NOW);
    nodes.note_silence("proxy:1", NOW);
    assert_eq!(nodes.ranked_addresses(LATER)[0], "proxy:1");
}

#[test]
fn a_firewall_before_the_own_district_costs_one_wait() {
    let mut nodes = new_nodes(&["a:1"], "district = 'd2'");
    answer(&mut nodes, &TOWN, NOW);
    nodes.note_silence("b:1", NOW);
    assert_eq!(nodes.next_address("b:1", &mut BTreeSet::new(), NOW), "a:1");
}

#[test]
fn a_context_with_only_endpoints_leads_nowhere_else() {
    let mut nodes = new_nodes(&["a:1"], "district = 'd2'\nonly-endpoints = true");
    assert!(!nodes.needs_answer_before_upload());
    assert!(answer(&mut nodes, &TOWN, NOW).is_some(), "it is served outside its district");
    nodes.note_refusal("e:1");
    assert_eq!(nodes.ranked_addresses(NOW), ["a:1"]);
    assert_eq!(upload_addresses(&mut nodes, NOW), ["a:1"]);
}

#[test]
fn a_node_that_is_no_longer_named_is_left_and_forgotten_once_it_is_silent() {
    let mut nodes = new_nodes(&["a:1"], "");
    answer(&mut nodes, &TOWN, NOW);
    answer(&mut nodes, &TOWN[2..], NOW);
    assert_eq!(nodes.current(), "c:1");
    assert_eq!(nodes.ranked_addresses(NOW), ["c:1", "d:1", "a:1", "b:1"]);
    assert_eq!(nodes.present_addresses(NOW), ["c:1", "d:1", "a:1"]);
    nodes.note_silence("a:1", NOW);
    nodes.note_silence("b:1", NOW);
    answer(&mut nodes, &TOWN[2..], NOW);
    assert_eq!(nodes.ranked_addresses(LATER), ["c:1", "d:1", "a:1"]);
}

#[test]
fn a_node_that_names_few_others_or_wrong_ones_cuts_nobody_off() {
    let mut nodes = new_nodes(&["a:1"], "");
    answer(&mut nodes, &TOWN, NOW);
    nodes.note_refusal("x:1,no address,:1,a b:1");
    assert_eq!(nodes.ranked_addresses(NOW), ["a:1", "b:1", "c:1", "d:1", "x:1"]);
    for round in 0..10 {
        let flood: Vec<_> = (1..1000).map(|port| format!("x{round}:{port}")).collect();
        nodes.note_answer("a:1", Some((&flood.join(","), "")), NOW);
    }
    let left = nodes.ranked_addresses(NOW);
    assert!(left.len() <= 1 + 2 * limits::NODES_TOLD_MAX && left.contains(&"a:1".to_owned()), "{left:?}");
}

#[test]
fn a_call_tries_every_node_before_it_tries_one_again() {
    let mut nodes = new_nodes(&["a:1", "b:1", "c:1"], "");
    nodes.note_silence("b:1", NOW);
    let mut tried = BTreeSet::new();
    let mut asked = vec![nodes.current().to_owned()];
    for last in 0..5 {
        asked.push(nodes.next_address(&asked[last], &mut tried, NOW));
    }
    assert_eq!(asked, ["a:1", "c:1", "b:1", "c:1", "a:1", "b:1"]);
    let in_new_call = |failed| nodes.next_address(failed, &mut BTreeSet::new(), LATER);
    assert_eq!(["a:1", "b:1", "c:1"].map(in_new_call), ["b:1", "c:1", "a:1"]);
    assert_eq!(nodes.ranked_addresses(LATER), ["a:1", "b:1", "c:1"]);
}

#[test]
fn the_next_command_begins_where_this_one_ended() {
    let folder = tempfile::tempdir().expect("a folder");
    let start = |endpoints: &[&str], more| Nodes::new(&context(endpoints, more), Some(folder.path()), LATER);
    let mut first = start(&["gone:1", "a:1"], "");
    answer(&mut first, &[("gone:1", "d1"), TOWN[0]], NOW);
    first.note_silence("gone:1", NOW);
    first.turn_to("a:1");
    answer(&mut first, &TOWN, NOW);
    assert_eq!(start(&["gone:1", "a:1"], "").ranked_addresses(LATER), ["a:1", "b:1", "c:1", "d:1", "gone:1"]);
    assert_eq!(start(&["gone:1", "a:1"], "district = 'd3'").current(), "d:1");
    assert_eq!(start(&["restored:1"], "").ranked_addresses(LATER), ["restored:1"]);

    let file = Memory::file_for_context(folder.path(), &context(&["gone:1", "a:1"], ""));
    for damaged in ["{", r#"{"named":[],"others":["no address"],"silent":{}}"#] {
        std::fs::write(&file, damaged).expect("writes");
        assert_eq!(start(&["gone:1", "a:1"], "").ranked_addresses(LATER), ["gone:1", "a:1"]);
    }
}

#[test]
fn a_client_that_can_write_nothing_still_learns() {
    let no_folder = tempfile::NamedTempFile::new().expect("a file");
    let mut nodes = Nodes::new(&context(&["a:1"], "district = 'd3'"), Some(no_folder.path()), NOW);
    answer(&mut nodes, &TOWN, NOW);
    assert_eq!(nodes.current(), "d:1");
}
