//! A mistake that keeps a recording can be corrected whatever has become of its members, and auditors can follow that.

use strongroom_custody::{
    Command,
    base::rules::{Rules, VERSION},
    command::{ExtendItem, RevokePrincipal, TriggerItem, WithdrawCorrection},
    keeping::{RestrictionKind::SuspectedSecret, correction::Mistake},
};
use strongroom_types::{CorrectionId, Reason};

use super::{before_and_now, file, may_go, of_version_6, remove, restrictions::restrict, send, sent, upgrade_from_6};
use crate::{
    activities,
    corrections::{approve, propose, recorded},
    derived,
    fixture::{Cluster, DAY, START, id, item},
};

fn of_visit(number: u8, activity: &str) -> Command {
    file(number, number, 1000, |about| about.activity = Some(id(activity)))
}

/// Keeps the item's whole activity without end.
fn wrong_trigger(cluster: &mut Cluster, number: u8) -> Mistake {
    let (code, basis) = ("t1".to_owned(), "投诉".to_owned());
    let trigger = TriggerItem { item: item(number), code, basis, whole_activity: true };
    Mistake::Trigger(item(number), recorded(cluster.done("legal", trigger.into())))
}

fn remove_secret(cluster: &mut Cluster, number: u8) {
    restrict(cluster, number, SuspectedSecret, "疑似涉密");
    remove(cluster, &[number]);
}

fn withdraw() -> Command {
    WithdrawCorrection { correction: CorrectionId(1), reason: "投诉属实".to_owned() }.into()
}

#[test]
fn the_trigger_of_an_activity_is_corrected_through_its_removed_film() {
    let mut cluster = sent([of_visit(1, "A-1"), of_visit(2, "A-1")]);
    let mistake = wrong_trigger(&mut cluster, 1);
    remove_secret(&mut cluster, 1);
    cluster.done("legal", propose(mistake));
    cluster.done("head", approve(1));
    cluster.pass(200 * DAY);
    assert!(may_go(&cluster, 2));
}

#[test]
fn a_correction_is_withdrawn_after_its_film_was_removed() {
    for is_removed_before_upgrade in [false, true] {
        let mut cluster = if is_removed_before_upgrade { of_version_6() } else { Cluster::new() };
        send(&mut cluster, [of_visit(1, "A-1"), of_visit(2, "A-1")]);
        let mistake = wrong_trigger(&mut cluster, 1);
        cluster.done("legal", propose(mistake));
        cluster.done("head", approve(1));
        remove_secret(&mut cluster, 1);
        // The revocation comes before the upgrade's first tick.
        let mut revoked = cluster.clone();
        VERSION.write(&mut revoked.rows, &(), &Rules::NEWEST.0);
        if is_removed_before_upgrade {
            upgrade_from_6(&mut cluster);
        }
        revoked.done("security", RevokePrincipal { principal: id("head"), reason: "密钥被盗".to_owned() }.into());
        cluster.done("legal", withdraw());
        for mut cluster in [cluster, revoked] {
            cluster.pass(200 * DAY);
            assert!(!may_go(&cluster, 2));
        }
    }
}

#[test]
fn a_trigger_on_two_spellings_of_an_activity_ends_by_one_correction() {
    let mut cluster = sent([of_visit(1, "巡[2026]8号")]);
    cluster.done("recorder", activities::open("巡〔2026〕8号", "U1"));
    send(&mut cluster, [of_visit(2, "巡〔2026〕8号")]);
    let mistake = wrong_trigger(&mut cluster, 1);
    cluster.pass(200 * DAY);
    assert_eq!([1, 2].map(|it| may_go(&cluster, it)), [false, false]);
    cluster.done("legal", propose(mistake));
    cluster.done("head", approve(1));
    cluster.pass(8 * DAY);
    assert_eq!([1, 2].map(|it| may_go(&cluster, it)), [true, true]);
}

#[test]
fn a_clip_is_extended_while_the_longer_extension_of_its_film_is_corrected() {
    let extend =
        |number, days| ExtendItem { item: item(number), until: START.plus_ms(days * DAY), reason: "复议".into() };
    let refusals = before_and_now(&derived::with_derived(), |cluster| {
        let wrong = recorded(cluster.done("legal", extend(3, 9000).into()));
        cluster.refused("legal", extend(7, 900).into(), Reason::RetentionShortenRefused);
        cluster.done("legal", propose(Mistake::Extension(item(3), wrong)));
        cluster.by("legal", extend(7, 900).into()).err().map(|refusal| refusal.reason)
    });
    assert_eq!(refusals, [Some(Reason::RetentionShortenRefused), None]);
}
