//! What keeps a recording from a wrong case: cards before names, a day to undo an attachment, and a second look after a merger.

use strongroom_custody::{
    base::record::Fact,
    organisation::{cards::SetCard, register::RegisterPeople},
};

use super::*;
use crate::units;

const BEGIN: UnixMillis = START.plus_ms(3 * HOUR);

fn register_with_card_command(name: &str, card: &str) -> Command {
    let person = RegisterPrincipal {
        principal: parse_id(name),
        key: key_hash_of(name),
        roles: vec![Role::Recorder],
        unit: None,
    };
    RegisterPeople { people: vec![(person, card.to_owned())] }.into()
}

/// The first of these people has made recording 9.
fn cluster_with_recording_by(people: &[(&str, &str)]) -> Cluster {
    let mut cluster = cluster_with_extra_staff();
    people.iter().for_each(|(name, card)| drop(cluster.apply_ok("security", register_with_card_command(name, card))));
    pass_camera(&mut cluster, "D1", (Way::Issue, "custodian"), people[0].0);
    cluster.pass_time_and_tick(6 * HOUR);
    cluster.apply_ok("station", dock_device_command(0, 1));
    cluster.apply_ok("station", seal_recording_command(9, "D1", BEGIN));
    cluster
}

fn visit(number: &str, (name, card): (&str, &str), start: UnixMillis) -> Matter {
    Matter {
        officers: vec![Officer { name: name.to_owned(), certificate: card.to_owned() }],
        ..matter(number, name, start)
    }
}

#[test]
fn the_card_decides_who_is_meant_and_a_shared_name_is_a_doubt() {
    let (bound, asked, untouched) = ((1, None), (0, Some(Doubt::Namesake)), (0, None));
    let (first, second) = (("王伟", "ZF101"), ("王伟2", "ZF102"));
    for (people, said, wanted) in [
        ([first, second], ("王伟", "ZF101"), bound),
        ([first, second], ("王伟", "ZF102"), untouched),
        ([second, first], ("王 伟", "ｚｆ102"), bound),
        ([second, first], ("王伟2", ""), bound),
        ([("wangwei", "ZF101"), ("李强", "")], first, bound),
        ([first, ("王伟明", "ZF103")], ("王伟", ""), bound),
        ([first, second], ("王伟", ""), asked),
        ([second, first], ("王伟", ""), asked),
        ([("王 伟", "ZF101"), second], ("王伟", ""), asked),
        ([("王伟", ""), ("王伟（二中队）", "")], ("王伟", "ZF102"), asked),
        ([("王伟2", ""), first], ("王伟", "ZF102"), asked),
        ([first, ("王伟2", "")], ("王伟", "ZF102"), untouched),
    ] {
        let mut cluster = cluster_with_recording_by(&people);
        cluster.apply_ok("system", post(&[visit("M-1", said, BEGIN)], true));
        assert_eq!((cases_of(&cluster, 9).len(), doubt(&cluster, 9)), wanted, "{people:?} {said:?}");
        if wanted == asked {
            cluster.apply_ok(people[0].0, answer_doubts_command(9, Some("M-1")));
            assert_eq!(cases_of(&cluster, 9), ["M-1"]);
        }
    }
}

#[test]
fn a_card_belongs_to_one_person() {
    let mut cluster = cluster_with_recording_by(&[("王伟", "ZF101"), ("李强", "")]);
    for said in [("李强", "ZF101"), ("王伟", "ZF109")] {
        cluster.assert_refused("system", post(&[visit("M-1", said, BEGIN)], true), Reason::InvalidArgument);
    }
    cluster.assert_refused("security", register_with_card_command("赵敏", "zf101"), Reason::AlreadyExists);
    cluster.apply_ok("security", RevokePrincipal { principal: parse_id("王伟"), reason: "调离".to_owned() }.into());
    cluster.apply_ok("security", register_with_card_command("赵敏", "ZF101"));
}

fn set_card_command(name: &str, card: &str) -> Command {
    SetCard { principal: parse_id(name), card: card.to_owned(), reason: "换证".to_owned() }.into()
}

#[test]
fn a_card_that_is_added_later_tells_namesakes_apart() {
    let mut cluster = cluster_with_recording_by(&[("王伟", ""), ("王伟2", ""), ("李强", "ZF103")]);
    cluster.assert_refused("security", set_card_command("王伟", "ｚｆ103"), Reason::AlreadyExists);
    cluster.assert_refused("security", set_card_command("王伟", "办理中"), Reason::InvalidArgument);
    cluster.assert_refused("security", set_card_command("station", "ZF101"), Reason::InvalidArgument);
    cluster.assert_refused("王伟", set_card_command("王伟", "ZF101"), Reason::RoleNotAllowed);
    cluster.apply_ok("security", set_card_command("王伟", "ZF101"));
    cluster.apply_ok("system", post(&[visit("M-1", ("王伟", "ZF101"), BEGIN)], true));
    assert_eq!((cases_of(&cluster, 9).len(), doubt(&cluster, 9)), (1, None));
}

#[test]
fn a_replaced_card_names_its_holder_only_beside_the_name() {
    for (said, is_bound) in
        [(("王伟", "ZF205"), true), (("王伟", "ZF101"), true), (("wangwei", "ZF205"), true), (("李强", "ZF101"), false)]
    {
        let mut cluster = cluster_with_recording_by(&[("王伟", "ZF101"), ("李强", "")]);
        cluster.apply_ok("security", set_card_command("王伟", "ZF205"));
        let record = cluster.last_record();
        let facts = [Fact::Before, Fact::After].map(|fact| record.fact_as_text(fact));
        assert_eq!(facts, [Some("ZF101"), Some("ZF205")]);
        cluster.assert_refused("system", post(&[visit("M-1", ("wangwei", "ZF101"), BEGIN)], true), Reason::NotFound);
        cluster.apply_ok("system", post(&[visit("M-1", said, BEGIN)], true));
        assert_eq!(cases_of(&cluster, 9).len(), usize::from(is_bound), "{said:?}");
    }
}

#[test]
fn two_cards_in_use_for_one_name_show_a_namesake_who_is_not_registered() {
    for (days_before, is_corrected, wanted) in
        [(1, false, (0, Some(Doubt::Namesake))), (1, true, (1, None)), (91, false, (1, None))]
    {
        let (mut cluster, earlier) = (cluster_with_recording_by(&[("王伟", "")]), BEGIN.plus_ms(-days_before * DAY));
        cluster.apply_ok("system", post(&[visit("M-1", ("王伟", "ZF102"), BEGIN)], false));
        cluster.apply_ok("system", post(&[visit("M-2", ("王伟", "ZF101"), earlier)], false));
        if is_corrected {
            cluster.apply_ok("system", post(&[visit("M-2", ("王伟", "ZF102"), earlier)], false));
        }
        cluster.pass_time_and_tick(DAY);
        assert_eq!((cases_of(&cluster, 9).len(), doubt(&cluster, 9)), wanted, "{days_before} {is_corrected}");
    }
}

#[test]
fn whoever_attaches_a_recording_to_a_matter_has_a_day_to_take_it_out() {
    for is_undone in [false, true] {
        let (mut cluster, start) = cluster_with_docked_camera();
        cluster.apply_ok("station", seal_recording_command(9, "D1", start));
        cluster.apply_ok("system", post(&[matter("M-1", "recorder", START)], true));
        cluster.apply_ok("recorder", attach("M-1", None));
        cluster.pass_time_and_tick(23 * HOUR);
        cluster.apply_ok("system", post(&[matter("M-2", "recorder", start)], true));
        let is_kept =
            |cluster: &Cluster| cluster.reasons_to_keep(9).iter().any(|it| format!("{it:?}").contains("Binding("));
        assert!(cases_of(&cluster, 9).is_empty() && is_kept(&cluster));
        if is_undone {
            cluster.apply_ok("recorder", attach("M-1", Some("选错了")));
        }
        cluster.pass_time_and_tick(2 * HOUR);
        assert_eq!(cases_of(&cluster, 9), [if is_undone { "M-2" } else { "M-1" }]);
        assert!(!is_kept(&cluster));
    }
}

#[test]
fn a_merger_binds_a_recording_that_named_the_other_units_matter() {
    let (mut cluster, start) = cluster_with_docked_camera();
    let Command::SealOriginal(mut seal) = seal_recording_command(9, "D1", start) else { panic!("it seals") };
    seal.open.description.activity = Some(parse_id("M-1"));
    cluster.apply_ok("station", seal.into());
    cluster.apply_ok("system", post(&[Matter { unit: parse_id("U4"), ..matter("M-1", "recorder", start) }], true));
    assert!(cases_of(&cluster, 9).is_empty());
    units::bring_change_into_effect(&mut cluster, units::abolish("U4", "U1"));
    assert_eq!(cases_of(&cluster, 9), ["M-1"]);
}

#[test]
fn a_withdrawn_label_gives_way_to_that_of_the_other_matter() {
    let (mut cluster, first) = cluster_with_tagged_recording();
    let second = matter("M-2", "recorder", START);
    let from = |said: &Matter, source| Matter { labels: fields(&[("source", source)]), ..said.clone() };
    cluster.apply_ok("system", post(&[from(&first, "举报"), from(&second, "巡查")], true));
    cluster.apply_ok("recorder", attach("M-2", None));
    assert_eq!(newest_label_value(&cluster, "source"), "巡查");
    cluster.apply_ok("system", post(&[second], true));
    assert_eq!(newest_label_value(&cluster, "source"), "举报");
}

#[test]
fn the_notice_of_a_wrong_binding_names_its_item_and_its_case() {
    let (mut cluster, said) = cluster_with_tagged_recording();
    cluster.apply_ok("station", seal_recording_command(10, "D1", said.start));
    cluster.apply_ok("system", post(&[Matter { case: Some(parse_id("C-2")), ..said }], true));
    let notices = NOTICES.scan(&cluster.rows, &unit_id("U1"), None, 100).expect("reads");
    let named: BTreeSet<_> = notices.into_iter().filter_map(|(_, notice)| notice.item.zip(notice.case)).collect();
    assert_eq!(named, [9, 10].map(|number| (item_id(number), parse_id("M-1"))).into());
}
