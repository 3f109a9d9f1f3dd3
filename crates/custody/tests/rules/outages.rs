//! Outages that wrong wall clocks recorded, or did not: two offices correct them, the sum must fit, and T never moves.

use strongroom_custody::{
    Command, Fact,
    base::clock::{self, ClockReading, ClockRow},
    disposal,
    keeping::{
        correction::{self, ApproveCorrection, Mistake, ProposeCorrection, WithdrawCorrection},
        outage::{self, CorrectedOutage, OUTAGE_CORRECTION, OUTAGES, OutageRow},
    },
    tick::Tick,
};
use strongroom_profile::act::Act;
use strongroom_types::{CorrectionId, NodeId, Reason, RecordSeq, limits};

use crate::fixture::{Cluster, DAY, HOUR, MINUTE, Signing, checked_signature};

const YEARS: i64 = 3652 * DAY;

/// A cluster whose machines have clocks of their own: one that runs since their boot, and one that can be wrong.
#[derive(Clone)]
struct Lab {
    cluster: Cluster,
    boot: u8,
    up_ms: i64,
    off_ms: i64,
}

impl Lab {
    fn new() -> Self {
        Self { cluster: Cluster::with_items(), boot: 1, up_ms: 0, off_ms: 0 }
    }

    /// Ten years were booked: the machines started again while their clocks were that far ahead. Now they are right.
    fn with_false_ten_year_outage() -> (Self, RecordSeq) {
        let mut lab = Self::new();
        lab.reboot(0, YEARS);
        let [outage] = lab.outages()[..] else { panic!("one outage") };
        assert_eq!((outage.length_ms, outage.right_ms, outage.corrected), (YEARS, YEARS, None));
        assert!(!lab.is_frozen(), "while the clocks are wrong, the outage explains them");
        lab.skew_clocks_and_tick(0);
        (lab, outage.seq)
    }

    /// Every voter starts again after it was off for a time, with wall clocks that are wrong by so much.
    fn reboot(&mut self, away_ms: i64, wrong_ms: i64) {
        self.boot += 1;
        self.up_ms = 0;
        self.set_wall(away_ms, wrong_ms);
        self.tick();
    }

    /// All wall clocks are wrong by so much from now on.
    fn skew_clocks_and_tick(&mut self, wrong_ms: i64) {
        self.set_wall(0, wrong_ms);
        self.tick();
    }

    fn set_wall(&mut self, passed_ms: i64, wrong_ms: i64) {
        self.cluster.wall = self.cluster.wall.plus_ms(passed_ms + wrong_ms - self.off_ms);
        self.off_ms = wrong_ms;
    }

    fn pass_one_minute(&mut self) {
        self.up_ms += MINUTE;
        self.cluster.wall = self.cluster.wall.plus_ms(MINUTE);
        self.tick();
    }

    fn pass(&mut self, ms: i64) {
        self.cluster.advance_without_tick(ms);
        self.tick();
    }

    fn tick(&mut self) {
        let (boot_id, boottime_ms, wall) = ([self.boot; 16], self.up_ms, self.cluster.machine_wall());
        let tick = self.clock().ticks;
        let reading = |node| ClockReading { node: NodeId(node), boot_id, boottime_ms, wall, tick };
        let readings = (1..=3).map(reading).collect();
        self.cluster.apply_as_node(Command::Tick(Tick { readings, voters: 3 })).expect("ticks");
        assert_eq!(self.clock().ticks, tick + 1, "it counted");
    }

    fn clock(&self) -> ClockRow {
        clock::read(&self.cluster.rows).expect("reads")
    }

    fn outages(&self) -> Vec<OutageRow> {
        OUTAGES.scan(&self.cluster.rows, &(), None, 9).expect("reads").into_iter().map(|(_, row)| row).collect()
    }

    fn correction_state(&self, number: u64) -> &'static str {
        let row = correction::read(&self.cluster.rows, CorrectionId(number)).expect("a correction");
        correction::state_at(&row, self.clock().t).name()
    }

    /// The cluster, for somebody whose PC was not set back with the machines.
    fn cluster_with_valid_signature(&self) -> Cluster {
        let mut cluster = self.cluster.clone();
        cluster.signing = Signing::Again(checked_signature(RecordSeq(9_000), self.clock().t));
        cluster
    }

    fn is_frozen(&self) -> bool {
        disposal::require_trusted_now(&self.cluster.rows).is_err()
    }
}

fn outages_mistake(lines: &[(Option<RecordSeq>, i64)]) -> Mistake {
    Mistake::Outages(
        lines.iter().map(|(outage, right_ms)| CorrectedOutage { outage: *outage, right_ms: *right_ms }).collect(),
    )
}

fn propose(mistake: Mistake) -> Command {
    Command::ProposeCorrection(ProposeCorrection { mistake, reason: "the clocks were wrong".to_owned() })
}

fn approve(number: u64) -> Command {
    Command::ApproveCorrection(ApproveCorrection { correction: CorrectionId(number) })
}

fn withdraw(number: u64) -> Command {
    let reason = "not yet known".to_owned();
    Command::WithdrawCorrection(WithdrawCorrection { correction: CorrectionId(number), reason })
}

#[test]
fn c2_an_outage_that_a_wrong_clock_recorded_is_corrected_and_t_stays() {
    let (mut lab, seq) = Lab::with_false_ten_year_outage();
    assert!(lab.is_frozen(), "ten years of outage, and the wall clocks say that there were none");
    lab.cluster.apply_ok("legal", propose(outages_mistake(&[(Some(seq), 0)])));
    let record = lab.cluster.last_record();
    assert_eq!((record.act, record.rule.as_str()), (Act::CorrectionPropose, "C2"));
    assert_eq!(record.fact_as_text(Fact::Mistake), Some("outages"));
    assert_eq!(
        record.fact_as_message(Fact::Before).expect("a message").render_english(),
        format!("record {seq}: {YEARS} ms")
    );
    assert_eq!(record.fact_as_message(Fact::After).expect("a message").render_english(), format!("record {seq}: 0 ms"));
    lab.cluster.apply_ok("head", approve(1));
    assert_eq!(lab.correction_state(1), "approved");
    let before = lab.clock().t;
    lab.pass(limits::CORRECTION_MS - 1);
    assert!(lab.is_frozen(), "it can still be withdrawn");
    lab.pass(1);
    assert_eq!(lab.correction_state(1), "in-force");
    let clock = lab.clock();
    assert_eq!(disposal::require_trusted_now(&lab.cluster.rows).expect("thawed"), clock.t.min(clock.wall));
    assert_eq!(clock.t.ms_since(before), limits::CORRECTION_MS, "compliance time is where it would be without");
    let [outage] = lab.outages()[..] else { panic!("one outage") };
    let kept = (outage.length_ms, outage.right_ms, outage.corrected);
    assert_eq!(kept, (YEARS, 0, Some(CorrectionId(1))), "both values stay");
    let record = lab.cluster.last_record();
    assert_eq!((record.act, record.stamp.principal.as_ref()), (Act::ClockCorrect, None), "a tick puts it in force");
    assert_eq!(record.fact_as_number(Fact::Correction), Some(1));
    // Items are kept as long as before.
    assert_eq!(lab.cluster.refusal_to_dispose(1).map(|refusal| refusal.reason), Some(Reason::RetentionActive));
}

/// The clocks stood ten years back when the machines came up again after three days: the outage was not recorded.
#[test]
fn c2_an_outage_that_clocks_set_back_hid_is_added() {
    let mut lab = Lab::new();
    lab.reboot(3 * DAY, -YEARS);
    assert_eq!(lab.outages(), []);
    lab.cluster_with_valid_signature().assert_refused(
        "legal",
        propose(outages_mistake(&[(None, -YEARS)])),
        Reason::ClockUntrusted,
    );
    lab.skew_clocks_and_tick(0);
    assert!(lab.is_frozen(), "three days that nobody measured");
    let refusal = lab.cluster.assert_refused("legal", propose(outages_mistake(&[(None, DAY)])), Reason::ClockUntrusted);
    assert!(
        refusal.message.render_english().contains("1440 minutes")
            && refusal.remedy.render_english().contains("cluster clock"),
        "{refusal:?}"
    );
    lab.cluster.apply_ok("head", propose(outages_mistake(&[(None, 3 * DAY)])));
    lab.cluster.apply_ok("legal", approve(1));
    lab.pass(limits::CORRECTION_MS);
    assert!(!lab.is_frozen());
    assert_eq!(lab.clock().corrected_ms, 3 * DAY);
}

#[test]
fn c2_a_correction_is_refused_where_the_sum_would_not_fit_the_wall_clocks() {
    let (mut lab, seq) = Lab::with_false_ten_year_outage();
    for (right_ms, fits) in [(0, true), (DAY, true), (DAY + 1, false), (YEARS - DAY, false), (YEARS + DAY, false)] {
        let asked = lab.clone().cluster.apply_as("legal", propose(outages_mistake(&[(Some(seq), right_ms)])));
        assert_eq!(asked.is_ok(), fits, "{right_ms}: {asked:?}");
        assert!(fits || asked.is_err_and(|refusal| refusal.reason == Reason::ClockUntrusted && refusal.rule == "C2"));
    }
    // Clocks that are behind are set right first: nothing thaws while compliance time waits for them.
    lab.skew_clocks_and_tick(-2 * DAY);
    let refusal = lab.cluster_with_valid_signature().assert_refused(
        "legal",
        propose(outages_mistake(&[(Some(seq), 0)])),
        Reason::ClockUntrusted,
    );
    assert!(refusal.message.render_english().contains("waits") && refusal.rule == "C2", "{refusal:?}");
}

#[test]
fn c2_neither_one_office_nor_those_who_run_the_machines_correct_the_clock() {
    let (mut lab, seq) = Lab::with_false_ten_year_outage();
    let wanted = || propose(outages_mistake(&[(Some(seq), 0)]));
    for name in ["ops", "security", "auditor", "custodian"] {
        lab.cluster.assert_refused(name, wanted(), Reason::RoleNotAllowed);
    }
    lab.cluster.assert_refused("legal-u2", wanted(), Reason::OutsideUnit);
    lab.cluster.apply_ok("legal", wanted());
    lab.cluster.assert_refused("legal-2", approve(1), Reason::ApprovalMissing);
    lab.cluster.assert_refused("legal", approve(1), Reason::SamePerson);
    lab.cluster.assert_refused("ops", approve(1), Reason::RoleNotAllowed);
    lab.cluster.assert_refused("legal-u2", withdraw(1), Reason::OutsideUnit);
    let refusal = lab.cluster.assert_refused("head", wanted(), Reason::AlreadyExists);
    assert!(refusal.remedy.render_english().contains("COR-1"), "{refusal:?}");
    lab.cluster.apply_ok("head", withdraw(1));
    assert_eq!(OUTAGE_CORRECTION.read(&lab.cluster.rows, &()).expect("reads"), None);
    lab.cluster.assert_refused("head", approve(1), Reason::WrongState);
    lab.pass(2 * limits::CORRECTION_MS);
    assert!(lab.is_frozen(), "what was withdrawn corrects nothing");
    lab.cluster.apply_ok("head", wanted());
}

#[test]
fn c2_a_correction_names_outages_that_there_are_each_once_and_possible_lengths() {
    let (mut lab, seq) = Lab::with_false_ten_year_outage();
    let many: Vec<_> = (0..=limits::OUTAGES_CORRECTED_MAX as u64).map(|seq| (Some(RecordSeq(seq)), 0)).collect();
    for (lines, reason) in [
        (&[][..], Reason::InvalidArgument),
        (&[(Some(seq), 0), (Some(seq), 1)], Reason::InvalidArgument),
        (&[(None, 1), (None, 2)], Reason::InvalidArgument),
        (&[(Some(seq), -1)], Reason::InvalidArgument),
        (&[(Some(seq), i64::MAX)], Reason::InvalidArgument),
        (&[(None, i64::MIN)], Reason::InvalidArgument),
        (&[(Some(seq), YEARS)], Reason::InvalidArgument),
        (&[(None, 0)], Reason::InvalidArgument),
        (&many, Reason::InvalidArgument),
        (&[(Some(RecordSeq(0)), 0)], Reason::NotFound),
    ] {
        lab.cluster.assert_refused("legal", propose(outages_mistake(lines)), reason);
    }
}

#[test]
fn c2_a_correction_that_fits_no_more_waits_and_is_withdrawn_or_comes_into_force_when_it_fits() {
    let (mut lab, seq) = Lab::with_false_ten_year_outage();
    lab.cluster.apply_ok("legal", propose(outages_mistake(&[(Some(seq), 0)])));
    lab.skew_clocks_and_tick(3 * DAY);
    lab.cluster.assert_refused("head", approve(1), Reason::ClockUntrusted);
    lab.skew_clocks_and_tick(0);
    lab.cluster.apply_ok("head", approve(1));
    lab.skew_clocks_and_tick(3 * DAY);
    lab.pass(limits::CORRECTION_MS);
    assert_eq!(lab.correction_state(1), "approved", "the wall clocks are three days ahead");
    let mut withdrawn = lab.clone();
    withdrawn.cluster.apply_ok("legal", withdraw(1));
    withdrawn.skew_clocks_and_tick(0);
    assert!(withdrawn.is_frozen());
    lab.skew_clocks_and_tick(0);
    assert_eq!(lab.correction_state(1), "in-force");
    assert!(!lab.is_frozen());
    lab.pass_one_minute();
    assert!(!lab.is_frozen(), "and it stays so");
}

#[test]
fn c2_several_outages_are_corrected_together_again_and_the_next_is_booked_by_the_corrected_sum() {
    let (mut lab, first) = Lab::with_false_ten_year_outage();
    lab.reboot(0, YEARS + 5 * DAY);
    lab.skew_clocks_and_tick(0);
    let second = lab.outages()[0].seq;
    assert_ne!(first, second);
    lab.cluster.assert_refused("legal", propose(outages_mistake(&[(Some(first), 0)])), Reason::ClockUntrusted);
    lab.cluster.apply_ok("legal", propose(outages_mistake(&[(Some(first), 0), (Some(second), HOUR), (None, HOUR)])));
    lab.cluster.apply_ok("head", approve(1));
    lab.pass(limits::CORRECTION_MS);
    assert_eq!(lab.clock().explained_drift_ms(), 2 * HOUR);
    // What was corrected can be wrong as well.
    let plan = outage::compute_effect_of_corrections(
        &lab.cluster.rows,
        &[CorrectedOutage { outage: Some(second), right_ms: 0 }],
    )
    .expect("a plan");
    assert_eq!((plan.before_ms, plan.after_ms), (2 * HOUR, HOUR));
    lab.cluster.apply_ok("head", propose(outages_mistake(&[(Some(second), 0), (None, -HOUR)])));
    lab.cluster.apply_ok("legal", approve(2));
    lab.pass(limits::CORRECTION_MS);
    assert_eq!(lab.clock().explained_drift_ms(), 0);
    let [newest, oldest] = lab.outages()[..] else { panic!("two outages") };
    assert_eq!((newest.corrected, oldest.corrected), (Some(CorrectionId(2)), Some(CorrectionId(1))));
    // An honest outage is booked whole, although ten years too much stand in the recorded sum.
    lab.reboot(2 * DAY, 0);
    assert_eq!(lab.outages()[0].length_ms, 2 * DAY);
    assert!(!lab.is_frozen());
}
