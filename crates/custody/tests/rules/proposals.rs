//! The life of a profile: proposed, approved by another, withdrawn or in force a day later; and what that does to items.

use strongroom_custody::{
    Answer, Command, Fact, Record,
    keeping::{ExtendItem, TriggerItem},
    organisation::{
        preview::{self, ProfileEffectCounts},
        proposal::{ApproveProfile, PROPOSALS, PROPOSALS_DUE, ProposeProfile, WithdrawProfile, read_waiting_version},
        register::{AddUnit, RegisterPrincipal},
    },
    retention,
    rulebook::{
        in_force::{PROFILES, newest_profile},
        minimum_retention::PROFILE_VERSIONS,
    },
};
use strongroom_profile::{Profile, act::Act};
use strongroom_types::{ProfileName, Reason, RecordSeq, Role, UnixMillis, limits, media_facts::MediaFacts};

use crate::{
    cases,
    fixture::{Cluster, DAY, HOUR, START, item_id, key_hash_of, parse_id, small_original_seal, unit_id},
    samples::PROPOSED,
};

const DEV: &str = include_str!("../../../../profiles/dev.toml");
const NEIQIU: &str = include_str!("../../../../profiles/neiqiu-weijian.toml");
const UNSET: &str = include_str!("unset.toml");

pub(crate) fn propose(toml: &str) -> Command {
    Command::ProposeProfile(ProposeProfile { toml: toml.to_owned() })
}

pub(crate) fn approve(profile: &str, proposal: RecordSeq) -> Command {
    Command::ApproveProfile(ApproveProfile { profile: parse_id(profile), proposal })
}

fn withdraw(profile: &str, reason: &str) -> Command {
    Command::WithdrawProfile(WithdrawProfile { profile: parse_id(profile), reason: reason.to_owned() })
}

/// The development profile with another floor.
pub(crate) fn dev_profile_with_floor(floor: &str) -> String {
    let changed = DEV.replace("months = 6", floor);
    assert!(changed != DEV || floor == "months = 6");
    changed
}

/// The development profile without a floor.
fn dev_profile_without_floor() -> String {
    let (before, rest) = DEV.split_once("months = 6").expect("a floor");
    let (_, after) = rest.split_once("\n\n").expect("a section after it");
    format!("{before}unspecified = true\n\n{after}")
}

#[track_caller]
fn submit_proposal(cluster: &mut Cluster, toml: &str) -> RecordSeq {
    match cluster.apply_ok("security", propose(toml)) {
        Answer::Recorded(seq) => seq,
        other => panic!("{other:?}"),
    }
}

/// Proposes, approves and lets a day pass.
#[track_caller]
fn bring_profile_into_force(cluster: &mut Cluster, name: &str, toml: &str) {
    let seq = submit_proposal(cluster, toml);
    cluster.apply_ok("head", approve(name, seq));
    cluster.pass_time_and_tick(DAY);
}

fn version(cluster: &Cluster, name: &str) -> u64 {
    newest_profile(&cluster.rows, &parse_id::<ProfileName>(name)).expect("a version").0
}

fn kept_until(cluster: &Cluster, number: u8) -> Option<UnixMillis> {
    retention::effective_until(&cluster.reasons_to_keep(number))
}

fn preview(cluster: &Cluster, toml: &str) -> Vec<(String, ProfileEffectCounts)> {
    let profile = Profile::from_toml(toml).expect("good");
    preview::effects_per_unit(&cluster.rows, &profile)
        .expect("reads")
        .into_iter()
        .map(|(unit, effects)| (unit.to_string(), effects))
        .collect()
}

#[test]
fn a_version_takes_effect_a_day_after_another_person_approved_it() {
    let mut cluster = Cluster::with_items();
    let toml = dev_profile_with_floor("months = 12");
    let seq = submit_proposal(&mut cluster, &toml);
    let record = cluster.last_record();
    assert_eq!((record.act, record.fact_as_text(Fact::Profile)), (Act::ProfilePropose, Some("dev@2")));
    assert_eq!(
        (record.fact_as_text(Fact::ProfileText), record.fact_as_number(Fact::Proposal)),
        (Some(toml.as_str()), Some(seq.0))
    );
    cluster.pass_time_and_tick(30 * DAY);
    assert_eq!(version(&cluster, "dev"), 1, "nothing takes effect without an approval");
    cluster.apply_ok("legal", approve("dev", seq));
    let due = cluster.wall.plus_ms(DAY);
    let record = cluster.last_record();
    assert_eq!((record.fact_as_text(Fact::Role), record.fact_as_time(Fact::EffectiveAt)), (Some("legal"), Some(due)));
    cluster.pass_time_and_tick(DAY - 1);
    assert_eq!(version(&cluster, "dev"), 1, "it can still be withdrawn");
    cluster.pass_time_and_tick(1);
    assert_eq!(version(&cluster, "dev"), 2);
    let record = cluster.last_record();
    assert_eq!((record.act, record.fact_as_text(Fact::Profile)), (Act::ProfileActivate, Some("dev@2")));
    assert_eq!((record.fact_as_number(Fact::FloorMonths), record.stamp.principal.as_ref()), (Some(12), None));
    let row = PROFILES.read(&cluster.rows, &(parse_id("dev"), 2)).expect("reads").expect("is there");
    assert_eq!((row.toml.as_str(), row.seq.0 + 1), (toml.as_str(), cluster.records.len() as u64));
    let versions = PROFILE_VERSIONS.read(&cluster.rows, &parse_id("dev")).expect("reads").expect("versions");
    let newest = versions.newest().expect("a version");
    assert_eq!((newest.since, newest.seq, newest.floor_months), (due, row.seq, Some(12)));
    assert!(PROPOSALS.read(&cluster.rows, &parse_id("dev")).expect("reads").is_none(), "it waits no longer");
    assert!(PROPOSALS_DUE.scan(&cluster.rows, &(), None, 9).expect("reads").is_empty());
    cluster.pass_time_and_tick(DAY);
    let is_activation =
        |record: &&Record| record.act == Act::ProfileActivate && record.fact_as_text(Fact::Profile) == Some("dev@2");
    let activated = cluster.records.iter().filter(is_activation).count();
    assert_eq!(activated, 1, "it takes effect once");
}

#[test]
fn wall_clocks_set_ahead_bring_nothing_forward() {
    use strongroom_custody::{
        base::clock::{self, ClockReading},
        tick::Tick,
    };
    use strongroom_types::NodeId;
    let mut cluster = Cluster::new();
    let seq = submit_proposal(&mut cluster, &dev_profile_with_floor("months = 12"));
    cluster.apply_ok("head", approve("dev", seq));
    cluster.wall = cluster.wall.plus_ms(365 * DAY);
    let (wall, tick) = (cluster.machine_wall(), clock::read(&cluster.rows).expect("reads").ticks);
    let reading = |node| ClockReading { node: NodeId(node), boot_id: [1; 16], boottime_ms: HOUR, wall, tick };
    let tick = Tick { readings: (1..=3).map(reading).collect(), voters: 3 };
    cluster.apply_as_node(Command::Tick(tick)).expect("ticks");
    assert_eq!(version(&cluster, "dev"), 1);
}

#[test]
fn what_was_withdrawn_never_takes_effect() {
    for (who, approved) in
        [("security-2", false), ("legal", false), ("security", true), ("head", true), ("legal", true)]
    {
        let mut cluster = Cluster::new();
        let seq = submit_proposal(&mut cluster, &dev_profile_with_floor("months = 12"));
        if approved {
            cluster.apply_ok("head", approve("dev", seq));
            cluster.pass_time_and_tick(DAY - 1);
        }
        cluster.apply_ok(who, withdraw("dev", "报批未完成"));
        let record = cluster.last_record();
        assert_eq!((record.act, record.fact_as_text(Fact::ReasonGiven)), (Act::ProfileWithdraw, Some("报批未完成")));
        cluster.pass_time_and_tick(30 * DAY);
        assert_eq!(version(&cluster, "dev"), 1, "{who}");
        assert!(PROPOSALS_DUE.scan(&cluster.rows, &(), None, 9).expect("reads").is_empty());
        cluster.assert_refused(who, withdraw("dev", "again"), Reason::NotFound);
        // Its place is free, and an approval of what was withdrawn is no approval of what follows.
        let next = submit_proposal(&mut cluster, &dev_profile_with_floor("months = 24"));
        cluster.assert_refused("head", approve("dev", seq), Reason::WrongState);
        cluster.apply_ok("head", approve("dev", next));
    }
}

#[test]
fn what_took_effect_cannot_be_withdrawn() {
    let mut cluster = Cluster::new();
    bring_profile_into_force(&mut cluster, "dev", &dev_profile_with_floor("months = 12"));
    cluster.assert_refused("head", withdraw("dev", "too late"), Reason::NotFound);
}

#[test]
fn what_cannot_be_proposed_approved_or_withdrawn_is_refused() {
    let broken = DEV.replace("months = 6", "months = 0").replace("uses = 10", "uses = 0");
    let refusal = Cluster::new().assert_refused("security", propose(&broken), Reason::InvalidArgument);
    assert_eq!(
        refusal.message.render_english().lines().count(),
        3,
        "every mistake is told: {}",
        refusal.message.render_english()
    );
    assert!(refusal.message.render_english().contains("line 6, column 10: floor.months"), "{refusal}");
    let long = "x".repeat(limits::TEXT_BYTES_MAX + 1);
    let mut cluster = Cluster::new();
    let seq = submit_proposal(&mut cluster, &dev_profile_with_floor("months = 12"));
    for (who, command, reason) in [
        ("security-2", propose(&dev_profile_with_floor("months = 24")), Reason::WrongState),
        ("security-u2", propose(PROPOSED), Reason::OutsideUnit),
        ("legal-u2", approve("dev", seq), Reason::OutsideUnit),
        ("legal-u2", withdraw("dev", "x"), Reason::OutsideUnit),
        ("head", approve("dev", RecordSeq(seq.0 + 1)), Reason::WrongState),
        ("head", approve("strict", seq), Reason::NotFound),
        ("head", withdraw("strict", "x"), Reason::NotFound),
        ("head", withdraw("dev", " "), Reason::FieldMissing),
        ("head", withdraw("dev", &long), Reason::InvalidArgument),
    ] {
        cluster.assert_refused(who, command, reason);
    }
    cluster.apply_ok("head", approve("dev", seq));
    let refusal = cluster.assert_refused("legal", approve("dev", seq), Reason::WrongState);
    assert!(refusal.message.render_english().contains("head approved it before"), "{refusal:?}");
}

#[test]
fn one_person_does_not_propose_and_approve() {
    let mut cluster = Cluster::new();
    cluster.add_person_with_legacy_roles("anna", &[Role::Security, Role::Head]);
    cluster.apply_ok("anna", propose(&dev_profile_with_floor("months = 12")));
    let seq = read_waiting_version(&cluster.rows, &parse_id("dev")).expect("waits").seq;
    cluster.assert_refused("anna", approve("dev", seq), Reason::SamePerson);
    cluster.apply_ok("legal", approve("dev", seq));
}

#[test]
fn a_higher_floor_lengthens_what_is_stored_and_touches_no_item() {
    let mut cluster = Cluster::with_own_items();
    let (before, rows) = (kept_until(&cluster, 1), cluster.item_row(1));
    bring_profile_into_force(
        &mut cluster,
        "dev",
        &dev_profile_with_floor("months = 24\narticle = \"第九条 保存两年\"\nnote = \"x\"")
            .replace("article = \"第二十一条 视音频记录保存期限不少于6个月。\"\n", ""),
    );
    assert_eq!(before, Some(START.plus_months_rounded_up(6)));
    assert_eq!(kept_until(&cluster, 1), Some(START.plus_months_rounded_up(24)));
    assert_eq!(cluster.item_row(1), rows, "no row of an item is rewritten");
    let reasons =
        retention::explain_reasons(&cluster.rows, &cluster.item_row(1), cluster.reasons_to_keep(1)).expect("reads");
    assert!(reasons[0].text_en.contains("dev@2") && reasons[0].text_zh.contains("第九条"), "{reasons:?}");
    let activation = PROFILES.read(&cluster.rows, &(parse_id("dev"), 2)).expect("reads").expect("is there").seq;
    assert_eq!((reasons[0].seq, reasons[0].until), (activation, kept_until(&cluster, 1)));
    assert_eq!(kept_until(&cluster, 3), Some(START.plus_months_rounded_up(12)), "another profile is another matter");
}

/// Axon, Genetec: an edited policy deleted what was stored under the one before.
#[test]
fn a_lower_floor_is_for_later_items_and_says_so() {
    let mut cluster = Cluster::with_items();
    let refusal =
        cluster.assert_refused("security", propose(&dev_profile_with_floor("months = 3")), Reason::PolicyLoosenRefused);
    assert!(refusal.rule == "G3" && refusal.remedy.render_english().contains("future-items-only"), "{refusal:?}");
    bring_profile_into_force(&mut cluster, "dev", &dev_profile_with_floor("months = 3\nfuture-items-only = true"));
    assert_eq!(kept_until(&cluster, 1), Some(START.plus_months_rounded_up(6)), "what is stored keeps its floor");
    cluster.apply_ok("station", Command::SealOriginal(small_original_seal(7, "U1")));
    let sealed = cluster.item_row(7);
    assert_eq!((sealed.retention.version, kept_until(&cluster, 7)), (2, Some(cluster.wall.plus_months_rounded_up(3))));
    // What was once promised counts, not what was promised last.
    cluster.assert_refused("security", propose(&dev_profile_with_floor("months = 4")), Reason::PolicyLoosenRefused);
    bring_profile_into_force(&mut cluster, "dev", &dev_profile_with_floor("months = 12"));
    for number in [1, 7] {
        let start = cluster.item_row(number).retention.start;
        assert_eq!(kept_until(&cluster, number), Some(start.plus_months_rounded_up(12)));
    }
}

#[test]
fn without_a_floor_everything_is_kept_until_a_version_names_one() {
    let mut cluster = Cluster::with_items();
    bring_profile_into_force(&mut cluster, "dev", &dev_profile_without_floor());
    assert_eq!(kept_until(&cluster, 1), None);
    let reasons =
        retention::explain_reasons(&cluster.rows, &cluster.item_row(1), cluster.reasons_to_keep(1)).expect("reads");
    assert_eq!((reasons[0].rule.as_str(), reasons[0].until), ("G2", None));
    cluster.assert_refused("security", propose(&dev_profile_with_floor("months = 3")), Reason::PolicyLoosenRefused);
    bring_profile_into_force(&mut cluster, "dev", &dev_profile_with_floor("months = 6"));
    assert_eq!(kept_until(&cluster, 1), Some(START.plus_months_rounded_up(6)));
    // R-004-RET: the floor that an agency sets at last holds for what was sealed before.
    assert_eq!(kept_until(&cluster, 5), None);
    let named = UNSET.replace("unspecified = true", "months = 36\nrule = \"省级规定第七条\"");
    bring_profile_into_force(&mut cluster, "unset", &named);
    assert_eq!(kept_until(&cluster, 5), Some(START.plus_months_rounded_up(36)));
}

#[test]
fn what_stored_items_may_rest_on_cannot_be_dropped() {
    let mut cluster = Cluster::new();
    bring_profile_into_force(&mut cluster, "neiqiu-weijian", NEIQIU);
    let trigger = NEIQIU.replace("code = \"major_complex\"", "code = \"complex\"");
    let class = NEIQIU.replace("code = \"trade_secret\"", "code = \"business\"");
    for (toml, rule, what) in [(trigger, "G7", "major_complex"), (class, "G11", "trade_secret")] {
        let refusal = cluster.assert_refused("security", propose(&toml), Reason::PolicyLoosenRefused);
        assert!(refusal.rule == rule && refusal.message.render_english().contains(what), "{refusal:?}");
    }
    let evidence = NEIQIU.replace("[evidence]\nunspecified = true", "[evidence]\ninterpreted = true");
    assert_ne!(evidence, NEIQIU);
    bring_profile_into_force(&mut cluster, "neiqiu-weijian", &evidence);
    assert_eq!(cluster.assert_refused("security", propose(NEIQIU), Reason::PolicyLoosenRefused).rule, "G6");
}

#[test]
fn a_preview_counts_exactly_what_the_version_then_does() {
    for (toml, expected) in [
        (
            dev_profile_with_floor("months = 12"),
            ProfileEffectCounts { lengthened: 2, ..ProfileEffectCounts::default() },
        ),
        (
            dev_profile_with_floor("months = 3\nfuture-items-only = true"),
            ProfileEffectCounts { left: 2, ..ProfileEffectCounts::default() },
        ),
        (dev_profile_with_floor("months = 6"), ProfileEffectCounts { left: 2, ..ProfileEffectCounts::default() }),
        (dev_profile_without_floor(), ProfileEffectCounts { unending: 2, ..ProfileEffectCounts::default() }),
    ] {
        let mut cluster = Cluster::with_items();
        cluster.apply_ok("station", Command::SealOriginal(small_original_seal(8, "U4")));
        let rows = cluster.rows.clone();
        let counted = preview(&cluster, &toml);
        assert_eq!(cluster.rows, rows, "a preview writes nothing");
        let one = |count: u64| count.min(1);
        let halved = ProfileEffectCounts {
            lengthened: one(expected.lengthened),
            left: one(expected.left),
            unending: one(expected.unending),
            ending: 0,
        };
        assert_eq!(counted, [("U1".to_owned(), expected), ("U4".to_owned(), halved)]);
        let before = [1, 2, 8].map(|number| kept_until(&cluster, number));
        bring_profile_into_force(&mut cluster, "dev", &toml);
        let after = [1, 2, 8].map(|number| kept_until(&cluster, number));
        let longer = before.iter().zip(after).filter(|(before, after)| after.is_some_and(|end| Some(end) > **before));
        assert_eq!(longer.count() as u64, counted.iter().map(|(_, effects)| effects.lengthened).sum::<u64>());
    }
    let named = UNSET.replace("unspecified = true", "months = 36\nrule = \"省级规定\"");
    let counted = preview(&Cluster::with_items(), &named);
    assert_eq!(counted, [("U3".to_owned(), ProfileEffectCounts { ending: 1, ..ProfileEffectCounts::default() })]);
    assert_eq!(preview(&Cluster::with_items(), PROPOSED), [], "a new agency has no items");
}

#[test]
fn a_preview_leaves_out_what_is_kept_longer_anyway() {
    let (mut cluster, numbers) = (Cluster::new(), 1..=9);
    for number in numbers.clone() {
        let mut seal = small_original_seal(number, "U1");
        let about = &mut seal.open.description;
        (about.file_name, about.activity) =
            (format!("{number}.mp4"), [2, 3].contains(&number).then(|| parse_id("A-7")));
        if number == 9 {
            let facts = MediaFacts { is_companion: true, companion_of: Some(item_id(1)), ..MediaFacts::UNKNOWN };
            (about.file_name, about.facts) = ("1.gps".to_owned(), Some(Box::new(facts)));
        }
        cluster.apply_ok("station", seal.into());
    }
    for (number, whole_activity) in [(1, false), (2, true)] {
        let (code, basis) = ("t2".to_owned(), "投诉".to_owned());
        cluster.apply_ok("legal", TriggerItem { item: item_id(number), code, basis, whole_activity }.into());
    }
    for (number, days) in [(4, 900), (5, 250)] {
        let until = START.plus_ms(days * DAY);
        cluster.apply_ok("legal", ExtendItem { item: item_id(number), until, reason: "复议".to_owned() }.into());
    }
    cluster.apply_ok("legal", cases::open_case_command("C-1", "U1"));
    cluster.apply_ok("legal", cases::bind_case_command("C-1", &[6]));
    let counts = |lengthened, unending| {
        vec![(
            "U1".to_owned(),
            ProfileEffectCounts { lengthened, unending, left: 9 - lengthened - unending, ending: 0 },
        )]
    };
    assert_eq!(preview(&cluster, &dev_profile_without_floor()), counts(0, 4));
    assert_eq!(preview(&cluster, &dev_profile_with_floor("months = 12")), counts(3, 0));

    let before: Vec<_> = numbers.clone().map(|number| kept_until(&cluster, number)).collect();
    bring_profile_into_force(&mut cluster, "dev", &dev_profile_with_floor("months = 12"));
    let changed = numbers.zip(before).filter(|(number, before)| kept_until(&cluster, *number) != *before);
    assert_eq!(changed.map(|(number, _)| number).collect::<Vec<_>>(), [5, 7, 8]);
}

#[test]
fn a_new_agency_takes_no_code_and_stands_beside_the_others() {
    let mut cluster = Cluster::with_items();
    let add = || {
        Command::AddUnit(AddUnit {
            unit: parse_id("N1"),
            full_name: "内丘一中队".to_owned(),
            profile: parse_id("neiqiu-weijian"),
        })
    };
    cluster.assert_refused("security", add(), Reason::NotFound);
    let seq = submit_proposal(&mut cluster, NEIQIU);
    cluster.apply_ok("legal", approve("neiqiu-weijian", seq));
    cluster.assert_refused("security", add(), Reason::NotFound);
    cluster.pass_time_and_tick(DAY);
    cluster.apply_ok("security", add());
    let register = RegisterPrincipal {
        principal: parse_id("station-n"),
        key: key_hash_of("station-n"),
        roles: vec![Role::Station],
        unit: Some(unit_id("N1")),
    };
    cluster.apply_ok("security", Command::RegisterPrincipal(register));
    cluster.apply_ok("station-n", Command::SealOriginal(small_original_seal(9, "N1")));
    assert_eq!(cluster.item_row(9).retention.profile, parse_id::<ProfileName>("neiqiu-weijian"));
    assert_eq!((kept_until(&cluster, 9), kept_until(&cluster, 1)), (None, Some(START.plus_months_rounded_up(6))));
    assert_eq!(item_id(9), item_id(9));
}

#[test]
fn one_tick_puts_so_many_in_force_and_the_next_goes_on() {
    let mut cluster = Cluster::new();
    for number in 0..20 {
        let name = format!("agency-{number:02}");
        let seq = submit_proposal(&mut cluster, &PROPOSED.replace("\"new\"", &format!("\"{name}\"")));
        cluster.apply_ok("head", approve(&name, seq));
    }
    let active = |cluster: &Cluster| {
        (0..20)
            .filter(|number| newest_profile(&cluster.rows, &parse_id(&format!("agency-{number:02}"))).is_ok())
            .count()
    };
    cluster.pass_time_and_tick(DAY);
    assert_eq!(active(&cluster), 16);
    cluster.pass_time_and_tick(1);
    assert_eq!(active(&cluster), 20);
}

#[test]
fn a_profile_has_so_many_versions_at_most() {
    let mut cluster = Cluster::new();
    for number in 1..limits::PROFILE_VERSIONS_MAX {
        bring_profile_into_force(&mut cluster, "dev", &dev_profile_with_floor(&format!("months = {}", 6 + number)));
    }
    cluster.assert_refused("security", propose(&dev_profile_with_floor("months = 600")), Reason::InvalidArgument);
    assert_eq!(version(&cluster, "dev"), limits::PROFILE_VERSIONS_MAX as u64);
}

/// A version of `dev` with a minimum of 12 months waits, and its approver is revoked. The second also renames the agency.
#[test]
fn the_upgrade_leaves_a_waiting_profile_that_only_keeps_for_longer() {
    for (name, version_then) in [("rules-6/waiting-longer-profile", 2), ("rules-6/waiting-renamed-profile", 1)] {
        let mut cluster = Cluster::upgraded(name);
        cluster.pass_time_and_tick(DAY);
        assert_eq!(version(&cluster, "dev"), version_then);
    }
}
