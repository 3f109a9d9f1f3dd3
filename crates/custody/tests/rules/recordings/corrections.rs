//! A mistake that keeps a recording can be corrected whatever has become of its members, and auditors can follow that.

use strongroom_custody::{
    Command,
    command::{ExtendItem, RevokePrincipal, TriggerItem, WithdrawCorrection},
    keeping::{RestrictionKind::SuspectedSecret, correction::Mistake},
};
use strongroom_types::{CorrectionId, Reason};

use super::{
    apply_all_as_station, cluster_with_files, may_be_disposed_of, remove, restrictions::restrict_as_legal,
    seal_file_command,
};
use crate::{
    activities,
    corrections::{approve_correction_command, propose_correction_command, seq_from_recorded_answer},
    derived,
    fixture::{Cluster, DAY, START, item_id, parse_id},
};

fn seal_in_visit_command(number: u8, activity: &str) -> Command {
    seal_file_command(number, number, 1000, |about| about.activity = Some(parse_id(activity)))
}

/// Keeps the item's whole activity without end.
fn set_mistaken_trigger(cluster: &mut Cluster, number: u8) -> Mistake {
    let (code, basis) = ("t1".to_owned(), "投诉".to_owned());
    let trigger = TriggerItem { item: item_id(number), code, basis, whole_activity: true };
    Mistake::Trigger(item_id(number), seq_from_recorded_answer(cluster.apply_ok("legal", trigger.into())))
}

fn remove_secret(cluster: &mut Cluster, number: u8) {
    restrict_as_legal(cluster, number, SuspectedSecret, "疑似涉密");
    remove(cluster, &[number]);
}

fn withdraw() -> Command {
    WithdrawCorrection { correction: CorrectionId(1), reason: "投诉属实".to_owned() }.into()
}

#[test]
fn the_trigger_of_an_activity_is_corrected_through_its_removed_film() {
    let mut cluster = cluster_with_files([seal_in_visit_command(1, "A-1"), seal_in_visit_command(2, "A-1")]);
    let mistake = set_mistaken_trigger(&mut cluster, 1);
    remove_secret(&mut cluster, 1);
    cluster.apply_ok("legal", propose_correction_command(mistake));
    cluster.apply_ok("head", approve_correction_command(1));
    cluster.pass_time_and_tick(200 * DAY);
    assert!(may_be_disposed_of(&cluster, 2));
}

#[test]
fn a_correction_is_withdrawn_after_its_film_was_removed() {
    let mut cluster = cluster_with_files([seal_in_visit_command(1, "A-1"), seal_in_visit_command(2, "A-1")]);
    let mistake = set_mistaken_trigger(&mut cluster, 1);
    cluster.apply_ok("legal", propose_correction_command(mistake));
    cluster.apply_ok("head", approve_correction_command(1));
    remove_secret(&mut cluster, 1);
    // Earlier rules took the same steps. There the revocation comes before the upgrade's first tick.
    let name = "rules-6/correction-of-removed-film";
    for (mut revoked, mut withdrawn) in [(cluster.clone(), cluster), (Cluster::stored(name), Cluster::upgraded(name))] {
        revoked.apply_ok(
            "security",
            RevokePrincipal { principal: parse_id("head"), reason: "密钥被盗".to_owned() }.into(),
        );
        withdrawn.apply_ok("legal", withdraw());
        for mut cluster in [withdrawn, revoked] {
            cluster.pass_time_and_tick(200 * DAY);
            assert!(!may_be_disposed_of(&cluster, 2));
        }
    }
}

#[test]
fn a_trigger_on_two_spellings_of_an_activity_ends_by_one_correction() {
    let mut cluster = cluster_with_files([seal_in_visit_command(1, "巡[2026]8号")]);
    cluster.apply_ok("recorder", activities::open_activity_command("巡〔2026〕8号", "U1"));
    apply_all_as_station(&mut cluster, [seal_in_visit_command(2, "巡〔2026〕8号")]);
    let mistake = set_mistaken_trigger(&mut cluster, 1);
    cluster.pass_time_and_tick(200 * DAY);
    assert_eq!([1, 2].map(|it| may_be_disposed_of(&cluster, it)), [false, false]);
    cluster.apply_ok("legal", propose_correction_command(mistake));
    cluster.apply_ok("head", approve_correction_command(1));
    cluster.pass_time_and_tick(8 * DAY);
    assert_eq!([1, 2].map(|it| may_be_disposed_of(&cluster, it)), [true, true]);
}

#[test]
fn a_clip_is_extended_while_the_longer_extension_of_its_film_is_corrected() {
    let extend =
        |number, days| ExtendItem { item: item_id(number), until: START.plus_ms(days * DAY), reason: "复议".into() };
    let mut cluster = derived::cluster_with_derived_items();
    let wrong = seq_from_recorded_answer(cluster.apply_ok("legal", extend(3, 9000).into()));
    cluster.assert_refused("legal", extend(7, 900).into(), Reason::RetentionShortenRefused);
    cluster.apply_ok("legal", propose_correction_command(Mistake::Extension(item_id(3), wrong)));
    cluster.apply_ok("legal", extend(7, 900).into());
}
