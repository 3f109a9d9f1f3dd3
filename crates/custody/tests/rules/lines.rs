//! Operators limit background work on a line, and choose the span of volumes.

use strongroom_custody::{
    Command, Fact,
    organisation::lines::{self, BandwidthLimit, Hours, LimitLine, SetSpan},
};
use strongroom_types::{Message, Reason, Refusal};

use crate::fixture::Cluster;

fn limit_during_hours(hours: &str, bits_per_second: u64) -> BandwidthLimit {
    BandwidthLimit { bits_per_second, hours: Some(hours.parse().expect("hours")) }
}

pub(crate) fn limit_line_command(district: &str, bits_per_second: Option<u64>) -> Command {
    Command::LimitLine(LimitLine {
        district: district.parse().expect("a name"),
        limit: bits_per_second.map(|bits| limit_during_hours("8-18", bits)),
        reason: "office hours".to_owned(),
        known: ["d1", "d2"].map(|name| name.parse().expect("a name")).into(),
    })
}

pub(crate) fn set_span_command(impossible: Option<Refusal>) -> Command {
    Command::SetSpan(Box::new(SetSpan { districts: Some(3), reason: "thin lines".to_owned(), impossible }))
}

#[test]
fn a_limit_replaces_the_one_before_and_can_be_removed() {
    let mut cluster = Cluster::new();
    cluster.apply_ok("ops", limit_line_command("d1", Some(20_000_000)));
    cluster.apply_ok("ops", limit_line_command("d1", Some(64_000)));
    assert_eq!(cluster.last_record().fact_as_text(Fact::HoursOfDay), Some("08:00-18:00"));
    let stored = lines::read_bandwidth_limits(&cluster.rows).expect("reads");
    assert_eq!(
        minicbor::to_vec(&stored).expect("encodes"),
        b"\x81\x82\x62d1\x82\x19\xfa\x00\x82\x19\x01\xe0\x19\x04\x38"
    );
    cluster.apply_ok("ops", limit_line_command("d1", None));
    assert!(lines::read_bandwidth_limits(&cluster.rows).expect("reads").is_empty());
}

#[test]
fn what_cannot_be_limited_or_spanned_is_refused() {
    let mut cluster = Cluster::new();
    for (command, reason) in [
        (limit_line_command("d1", Some(63_999)), Reason::InvalidArgument),
        (limit_line_command("d1", None), Reason::WrongState),
        (set_span_command(Some(Refusal::invalid(Message::text("too few")))), Reason::InvalidArgument),
    ] {
        assert_eq!(cluster.apply_as("ops", command).expect_err("refused").reason, reason);
    }
    let unknown = cluster.apply_as("ops", limit_line_command("d3", Some(64_000))).expect_err("refused");
    assert!(unknown.reason == Reason::NotFound && unknown.remedy.render_english().contains("d1, d2"), "{unknown:?}");
}

#[test]
fn hours_are_those_of_beijing_and_may_pass_midnight() {
    for (hours, expected) in [
        ("08:30-22:00", [false, false, true, false]),
        ("２２－８：３０", [true, true, false, true]),
        ("22-0", [false, false, false, true]),
        ("0-24", [true; 4]),
    ] {
        let times = ["00:00", "08:29", "08:30", "22:00"].map(|time| format!("2026-03-01T{time}:00.000+08:00"));
        assert_eq!(
            times.map(|time| limit_during_hours(hours, 0).applies_at(time.parse().expect("a time"))),
            expected,
            "{hours}"
        );
    }
    for bad in ["", "8", "8-8", "8-25", "24-3", "8:60-10", "8-18-20", "8:-9"] {
        assert!(bad.parse::<Hours>().is_err(), "{bad:?} was taken");
    }
}
