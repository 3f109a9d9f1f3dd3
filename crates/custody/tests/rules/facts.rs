//! Times, lengths and types: what counts as recorded, whose footage it is, and what is said of an item after its seal.

use strongroom_custody::{
    Answer, Command, Fact,
    audit::figures,
    field::{
        activity,
        device::row::{AnswerOffer, DockDevice, Docking, OfferDevice, StationDockingReport, Way},
        gaps::RecordedSpan,
        known,
        report::PreservationStatus,
    },
    ingest::statement::CorrectItem,
    item::{Description, query::HoldQuery},
    organisation::register::AddDevice,
    search::filing::CARDS,
};
use strongroom_profile::{act::Act, equipment::DeviceType};
use strongroom_types::{
    MediaType, Reason, UnixMillis,
    media_facts::{Blanks, Finding, MediaFacts, Pause, Position, Source},
};

use crate::{
    activities::{cluster_with_activity, report},
    devices::{cluster_with_extra_staff, dock_device_command},
    fixture::{Cluster, DAY, HOUR, START, item_id, parse_id, small_original_seal},
    samples::docking,
};

fn seal(cluster: &mut Cluster, number: u8, change: impl FnOnce(&mut Description)) -> Answer {
    let mut seal = small_original_seal(number, "U1");
    change(&mut seal.open.description);
    cluster.apply_ok("station", Command::SealOriginal(seal))
}

fn set_start_and_clear_activity(at: UnixMillis) -> impl FnOnce(&mut Description) {
    move |about| (about.activity, about.recorded_start, about.recorded_end) = (None, at, at.plus_ms(HOUR / 6))
}

fn correct_item_command(start: Option<UnixMillis>, end: Option<UnixMillis>, media_type: Option<MediaType>) -> Command {
    Command::CorrectItem(CorrectItem {
        item: item_id(1),
        start,
        end,
        media_type,
        blanks: None,
        reason: "FAT times".to_owned(),
    })
}

fn counted_figure_names(cluster: &Cluster, number: u8) -> Vec<&'static str> {
    let counted =
        figures::unassigned_item_figures(&cluster.rows, item_id(number), &cluster.item_row(number), cluster.wall)
            .expect("reads");
    counted.iter().map(|one| one.figure.name()).collect()
}

#[test]
fn only_film_and_sound_close_a_gap() {
    let mut cluster = cluster_with_activity();
    for (number, name, media_type) in
        [(1, "day.log", None), (2, "a.jpg", Some(MediaType::Photo)), (3, "a.mp4", Some(MediaType::Document))]
    {
        seal(&mut cluster, number, |about| (about.file_name, about.media_type) = (name.to_owned(), media_type));
        assert_eq!(report(&cluster).preservation, PreservationStatus::Gaps(1), "{name}");
    }
    seal(&mut cluster, 4, |about| {
        about.facts = Some(Box::new(MediaFacts { is_companion: true, ..MediaFacts::UNKNOWN }))
    });
    assert_eq!(report(&cluster).preservation, PreservationStatus::Gaps(1), "a preview");
    seal(&mut cluster, 5, |about| (about.file_name, about.media_type) = ("7".to_owned(), Some(MediaType::Audio)));
    assert_eq!(report(&cluster).preservation, PreservationStatus::Complete);
}

#[test]
fn a_dark_or_silent_stretch_is_a_finding_of_the_item_and_its_activity_and_no_gap() {
    let mut cluster = cluster_with_activity();
    let checked = |dark: &[(u32, u32)], silent: Option<Vec<Pause>>| {
        let dark = Some(dark.iter().map(|&(from_ms, to_ms)| Pause { from_ms, to_ms }).collect());
        Some(Box::new(MediaFacts { dark, silent, ..MediaFacts::UNKNOWN }))
    };
    let blanks =
        |findings: &[String]| findings.iter().filter(|it| it.ends_with("_STRETCH")).cloned().collect::<Vec<_>>();
    seal(&mut cluster, 1, |about| about.facts = checked(&[(5000, 55_000)], None));
    let form = cluster.last_record().fact_as_text(Fact::Form).expect("facts").to_owned();
    assert!(form.contains("dark_ms=5000-55000") && !form.contains("silent_ms"), "{form}");
    assert_eq!(blanks(&cluster.item_row(1).findings), ["DARK_STRETCH"]);
    assert_eq!(report(&cluster).preservation, PreservationStatus::Complete);
    assert_eq!(blanks(&report(&cluster).findings), ["DARK_STRETCH"]);

    seal(&mut cluster, 2, |about| about.facts = checked(&[], Some(vec![Pause { from_ms: 0, to_ms: 60_000 }])));
    assert!(cluster.last_record().fact_as_text(Fact::Form).expect("facts").contains("dark_ms=none"));
    assert_eq!(blanks(&cluster.item_row(2).findings), ["SILENT_STRETCH"]);
    assert_eq!(blanks(&report(&cluster).findings), ["DARK_STRETCH", "SILENT_STRETCH"]);

    for dark in [&[(20_000, 30_000), (0, 10_000)][..], &[(0, 0); 65]] {
        let mut wrong = small_original_seal(3, "U1");
        (wrong.open.item, wrong.open.description.facts) = (item_id(3), checked(dark, None));
        cluster.assert_refused("station", Command::SealOriginal(wrong), Reason::InvalidArgument);
    }
}

#[test]
fn a_later_check_supersedes_the_stretches_of_a_seal() {
    let mut cluster = cluster_with_activity();
    let (none, some) = (Some(Vec::new()), Some(vec![Pause { from_ms: 2000, to_ms: 28_000 }]));
    seal(&mut cluster, 1, |about| {
        about.facts = Some(Box::new(MediaFacts { dark: none.clone(), silent: some.clone(), ..MediaFacts::UNKNOWN }));
    });
    let checked = |dark: &Option<Vec<Pause>>| {
        let (blanks, reason) = (Some(Blanks { dark: dark.clone(), silent: None }), "checked again".to_owned());
        Command::CorrectItem(CorrectItem { item: item_id(1), start: None, end: None, media_type: None, blanks, reason })
    };
    cluster.assert_refused("recorder", checked(&some), Reason::RoleNotAllowed);
    cluster.assert_refused("legal", checked(&Some(vec![Pause { from_ms: 9, to_ms: 5 }])), Reason::InvalidArgument);
    cluster.apply_ok("legal", checked(&some));
    let form = cluster.last_record().fact_as_text(Fact::Form).expect("facts").to_owned();
    assert!(form.contains("dark_ms=2000-28000") && !form.contains("silent_ms"), "{form}");
    let findings = cluster.item_row(1).findings;
    assert!(findings.contains(&"DARK_STRETCH".to_owned()) && !findings.contains(&"SILENT_STRETCH".to_owned()));
    cluster.assert_refused("legal", checked(&some), Reason::InvalidArgument);
    cluster.apply_ok("legal", checked(&None));
    assert!(report(&cluster).findings.iter().all(|finding| !finding.ends_with("_STRETCH")));
}

#[test]
fn a_time_that_a_film_of_unknown_length_or_time_may_cover_is_not_called_a_gap() {
    type Films<'a> = &'a [(i64, i64)];
    // Start and end in minutes of an activity of an hour, and what its gaps are.
    let undated = -START.0 / 60_000 + 120;
    let table: [(Films<'_>, &[&str]); 6] = [
        (&[(0, 0)], &["unknown"]),
        (&[(20, 20)], &["gap", "unknown"]),
        (&[(0, 0), (20, 30)], &["unknown", "gap"]),
        (&[(0, 20), (undated, undated + 40)], &["unknown"]),
        (&[(0, 20), (undated, undated + 5)], &["gap"]),
        (&[(0, 0), (0, 60)], &[]),
    ];
    for (films, meant) in table {
        let mut cluster = cluster_with_activity();
        let began = small_original_seal(1, "U1").open.description.recorded_start;
        for (number, (start, end)) in (1..).zip(films) {
            let [start, end] = [start, end].map(|minutes| began.plus_ms(minutes * 60_000));
            seal(&mut cluster, number, |about| (about.recorded_start, about.recorded_end) = (start, end));
        }
        let found = report(&cluster);
        let gaps: Vec<_> = found.gaps.iter().map(|gap| if gap.is_unknown { "unknown" } else { "gap" }).collect();
        assert_eq!(gaps, meant, "{films:?}");
        let row = activity::read(&cluster.rows, &cluster.item_row(1).description.activity.expect("it has one"))
            .expect("reads");
        let counted = figures::activity_figures(&cluster.rows, &row, cluster.wall).expect("reads");
        for (word, finding, figure) in
            [("gap", "GAP_OPEN", "gaps"), ("unknown", "COVERAGE_UNKNOWN", "coverage-unknown")]
        {
            let told =
                (found.findings.contains(&finding.to_owned()), counted.iter().any(|it| it.figure.name() == figure));
            assert_eq!(told, (meant.contains(&word), meant.contains(&word)), "{films:?} {word}");
        }
    }
}

#[test]
fn one_short_film_of_unknown_time_does_not_excuse_every_gap() {
    let (mut cluster, undated) = (cluster_with_activity(), -START.0 / 60_000 + 120);
    let began = small_original_seal(1, "U1").open.description.recorded_start;
    for (number, film) in (1..).zip([[0, 20], [29, 51], [undated, undated + 10]]) {
        let [start, end] = film.map(|minutes| began.plus_ms(minutes * 60_000));
        seal(&mut cluster, number, |about| (about.recorded_start, about.recorded_end) = (start, end));
    }
    let found = report(&cluster);
    assert_eq!(found.gaps.iter().map(|gap| gap.is_unknown).collect::<Vec<_>>(), [true, true]);
    assert!(["GAP_OPEN", "COVERAGE_UNKNOWN"].iter().all(|finding| found.findings.iter().any(|it| it == finding)));
}

#[test]
fn a_name_with_another_cameras_number_is_a_finding_whoever_sends_it() {
    let mut cluster = Cluster::new();
    let own = small_original_seal(1, "U1").open.description.device;
    let other = AddDevice {
        device: parse_id("A1001"),
        unit: parse_id("U1"),
        device_type: DeviceType::Bwc,
        brand_model: "x".to_owned(),
        asset: None,
    };
    cluster.apply_ok("custodian", other.into());
    let names = ["A1001_0001.MP4", "DCAM_A1001_7.MP4", &format!("{own}_0001.MP4"), "A1002_0001.MP4", "A1001.MP4"];
    for ((number, name), is_disputed) in (1..).zip(names).zip([true, true, false, false, false]) {
        seal(&mut cluster, number, |about| name.clone_into(&mut about.file_name));
        assert_eq!(cluster.item_row(number).findings.contains(&"DEVICE_DISPUTED".to_owned()), is_disputed, "{name}");
    }
}

#[test]
fn a_pause_inside_a_film_is_a_gap_until_another_recording_covers_it() {
    let mut cluster = cluster_with_activity();
    let paused = |times: &[(u32, u32)]| {
        let pauses = times.iter().map(|&(from_ms, to_ms)| Pause { from_ms, to_ms }).collect();
        Some(Box::new(MediaFacts { pauses, ..MediaFacts::UNKNOWN }))
    };
    seal(&mut cluster, 1, |about| about.facts = paused(&[(5000, 25_000), (30_000, 35_000)]));
    assert!(
        cluster.last_record().fact_as_text(Fact::Form).expect("facts").contains("pauses_ms=5000-25000 30000-35000")
    );
    let start = cluster.item_row(1).description.recorded_start;
    let gaps: Vec<_> =
        report(&cluster).gaps.iter().map(|gap| [gap.from, gap.to].map(|at| at.ms_since(start))).collect();
    assert_eq!(gaps, [[5000, 25_000]]);
    seal(&mut cluster, 2, |about| about.facts = paused(&[(26_000, 50_000)]));
    assert_eq!(report(&cluster).preservation, PreservationStatus::Complete);

    // A corrected length takes the pauses along, and the activity says so.
    assert!(!report(&cluster).findings.contains(&"PAUSES_NOT_CHECKED".to_owned()));
    cluster.apply_ok("legal", correct_item_command(None, Some(start.plus_ms(20_000)), None));
    assert_eq!(cluster.item_row(1).description.pauses(), []);
    assert!(report(&cluster).findings.contains(&"PAUSES_NOT_CHECKED".to_owned()));

    let whole = RecordedSpan { item: item_id(1), start, end: start.plus_ms(60_000) };
    let parts = whole.without_pauses(&[Pause { from_ms: 20_000, to_ms: 70_000 }]);
    assert_eq!(parts, [RecordedSpan { end: start.plus_ms(20_000), ..whole }], "nothing resumes at its end");

    for wrong in [&[(9, 5)][..], &[(1, 5), (4, 9)], &[(1, 1); 257]] {
        let mut sent = small_original_seal(3, "U1");
        sent.open.description.facts = paused(wrong);
        cluster.assert_refused("station", Command::SealOriginal(sent), Reason::InvalidArgument);
    }
}

#[test]
fn the_seal_has_sources_and_findings_but_no_position_and_a_companion_stays_with_its_film() {
    let mut cluster = Cluster::new();
    let facts = MediaFacts {
        start_source: Source::Name,
        position: Position::new(31_808_100, 121_657_000),
        findings: [Finding::Unfinished].into(),
        ..MediaFacts::UNKNOWN
    };
    seal(&mut cluster, 1, |about| (about.recorded_end, about.facts) = (about.recorded_start, Some(Box::new(facts))));
    assert_eq!(
        cluster.last_record().fact_as_text(Fact::Form),
        Some("length_source=unknown\nstart_source=name\ntype_source=unknown")
    );
    assert_eq!(cluster.item_row(1).findings, ["UNFINISHED"]);
    assert_eq!(
        known::known_labels(&cluster.rows, item_id(1), &cluster.item_row(1)).expect("reads")["rec_end"],
        known::UNKNOWN
    );

    cluster.apply_ok("legal", crate::holds::hold_on_items("H", &[1]));
    for (number, film, is_tied) in [(2, 1, true), (3, 9, false), (4, 2, false)] {
        let facts = MediaFacts { is_companion: true, companion_of: Some(item_id(film)), ..MediaFacts::UNKNOWN };
        seal(&mut cluster, number, |about| {
            (about.file_name, about.facts) = ("LOG.GPS".to_owned(), Some(Box::new(facts)))
        });
        assert_eq!(cluster.reasons_to_keep(number).iter().any(|kept| kept.by.hold_id().is_some()), is_tied, "{number}");
        assert_eq!(counted_figure_names(&cluster, number), [""; 0]);
    }
    let mut long = small_original_seal(5, "U1");
    long.open.description.facts = Some(Box::new(MediaFacts { container: "x".repeat(33), ..MediaFacts::UNKNOWN }));
    cluster.assert_refused("station", Command::SealOriginal(long), Reason::InvalidArgument);
}

#[test]
fn officer_and_offset_are_those_of_the_recording_however_late_it_is_sealed() {
    let mut cluster = cluster_with_extra_staff();
    let give = |cluster: &mut Cluster, way, from: &str, to: &str| {
        let (accessories, content) = (String::new(), String::new());
        let un_ingested = (way == Way::HandOver).then_some(1);
        cluster.apply_ok(
            from,
            Command::OfferDevice(OfferDevice {
                device: parse_id("D1"),
                way,
                to: Some(parse_id(to)),
                accessories,
                content,
                un_ingested,
            }),
        );
        cluster.apply_ok(to, Command::AnswerOffer(AnswerOffer { device: parse_id("D1"), declined: None }));
    };
    let begun = cluster.wall;
    give(&mut cluster, Way::Issue, "custodian", "recorder");
    cluster.pass_time_and_tick(DAY);
    cluster.apply_ok("station", dock_device_command(5000, 1));
    give(&mut cluster, Way::HandOver, "recorder", "recorder-2");
    cluster.pass_time_and_tick(DAY);
    cluster.apply_ok(
        "station",
        Command::DockDevice(DockDevice {
            device: parse_id("D1"),
            docking: Docking { offset_ms: None, ..docking(0, 1) },
        }),
    );
    cluster.pass_time_and_tick(DAY);
    cluster.apply_ok("station", dock_device_command(-7000, 1));
    cluster.pass_time_and_tick(DAY);
    for (number, day, user, offset_ms) in [
        (11, -1, None, Some(5000)),
        (12, 0, Some("recorder"), Some(5000)),
        (13, 1, Some("recorder-2"), None),
        (14, 2, Some("recorder-2"), Some(-7000)),
        (15, 3, Some("recorder-2"), None),
    ] {
        seal(&mut cluster, number, set_start_and_clear_activity(begun.plus_ms(day * DAY + HOUR)));
        let times = activity::item_times(&cluster.rows, item_id(number)).expect("reads");
        assert_eq!(
            (times.user, times.clock.map(|clock| clock.offset_ms)),
            (user.map(parse_id), offset_ms),
            "day {day}"
        );
    }
}

#[test]
fn the_offset_goes_by_the_stations_time_and_is_unknown_where_two_dockings_fit() {
    for (offsets_ms, expected) in [([1000, 2000], Some(1000)), ([0, -DAY], None)] {
        let mut cluster = Cluster::new();
        for (days_ago, offset_ms) in [(3, offsets_ms[0]), (2, offsets_ms[1]), (1, 9)] {
            let at_station = Some(StationDockingReport {
                at: Some(START.plus_ms(-days_ago * DAY)),
                ..StationDockingReport::default()
            });
            cluster.apply_ok(
                "station",
                Command::DockDevice(DockDevice {
                    device: parse_id("D1"),
                    docking: Docking { at_station, ..docking(offset_ms, 0) },
                }),
            );
        }
        let offset_ms = |cluster: &Cluster| {
            activity::item_times(&cluster.rows, item_id(1)).expect("reads").clock.map(|clock| clock.offset_ms)
        };
        seal(&mut cluster, 1, set_start_and_clear_activity(START.plus_ms(-3 * DAY - HOUR)));
        assert_eq!(offset_ms(&cluster), expected);
        cluster.apply_ok("legal", correct_item_command(Some(START.plus_ms(-DAY - HOUR)), None, None));
        assert_eq!((offset_ms(&cluster), CARDS.scan(&cluster.rows, &(), None, 9).expect("reads").len()), (Some(9), 1));
    }
}

#[test]
fn the_same_bytes_of_a_device_are_one_item_and_another_name_is_appended() {
    let mut cluster = Cluster::new();
    let first = seal(&mut cluster, 1, |_| {});
    let again = |cluster: &mut Cluster, upload: u8, change: &dyn Fn(&mut Description)| {
        let mut seal = small_original_seal(1, "U1");
        seal.open.item = item_id(upload);
        change(&mut seal.open.description);
        cluster.apply_ok("station", Command::SealOriginal(seal))
    };
    for upload in [2, 3] {
        let renamed =
            |about: &mut Description| (about.file_name, about.activity) = ("MOV0001_IMP.mp4".to_owned(), None);
        assert_eq!(again(&mut cluster, upload, &renamed), first);
        assert_eq!(
            cluster.item_row(1).statements.iter().map(|said| &said.file_name).collect::<Vec<_>>(),
            ["MOV0001_IMP.mp4"]
        );
    }
    assert_eq!(cluster.last_record().act, Act::ItemRepeat);
    // A hold on the other activity has to reach what was sent with it.
    assert_ne!(again(&mut cluster, 4, &|about| about.activity = Some(parse_id("A-8"))), first);
    assert_ne!(again(&mut cluster, 5, &|about| about.device = parse_id("D2")), first);
}

#[test]
fn a_correction_moves_the_item_and_holds_cover_both_times() {
    let (mut cluster, wrong) = (Cluster::new(), START.plus_ms(-4 * DAY));
    seal(&mut cluster, 1, set_start_and_clear_activity(wrong));
    let (sealed, right) = (cluster.item_row(1), START.plus_ms(-HOUR));
    assert!(counted_figure_names(&cluster, 1).starts_with(&["unassigned", "late"]));

    cluster.assert_refused("recorder", correct_item_command(Some(right), None, None), Reason::RoleNotAllowed);
    for refused in [
        correct_item_command(Some(wrong), None, None),
        correct_item_command(None, Some(wrong.plus_ms(-1)), None),
        correct_item_command(Some(UnixMillis(0)), None, None),
        correct_item_command(Some(START.plus_ms(DAY)), None, None),
        correct_item_command(None, None, Some(MediaType::Document)),
    ] {
        cluster.assert_refused("legal", refused, Reason::InvalidArgument);
    }
    cluster.apply_ok("legal", correct_item_command(Some(right), None, None));
    cluster.apply_ok("custodian", correct_item_command(None, None, Some(MediaType::Audio)));

    let row = cluster.item_row(1);
    assert_eq!((row.description.recorded_start, row.description.length_ms()), (right, Some(HOUR / 6)));
    assert_eq!(Description { facts: None, ..row.description_as_sealed() }, sealed.description);
    assert_eq!((&row.retention, &row.findings[..]), (&sealed.retention, &["FACTS_CORRECTED".to_owned()][..]));
    assert!(counted_figure_names(&cluster, 1).starts_with(&["unassigned", "on-time"]));
    let hold = HoldQuery { to: Some(wrong.plus_ms(1)), ..HoldQuery::default() };
    assert!(hold.covers_item(&cluster.rows, &row).expect("reads"));
    let cards = CARDS.scan(&cluster.rows, &(), None, 9).expect("reads");
    let starts: Vec<_> = cards
        .iter()
        .filter_map(|(key, _)| Some(strongroom_custody::search::card::IndexPosition::from_key_end(key)?.timestamp()))
        .collect();
    assert_eq!(starts, [right]);
}

#[test]
fn a_recording_is_in_the_figures_exactly_while_no_activity_has_it() {
    let mut cluster = Cluster::new();
    seal(&mut cluster, 1, |_| {});
    seal(&mut cluster, 2, set_start_and_clear_activity(UnixMillis(0)));
    assert_eq!(counted_figure_names(&cluster, 1), ["unassigned", "on-time"], "nobody has opened its activity");
    assert_eq!(counted_figure_names(&cluster, 2), ["unassigned", "undated"]);
    seal(&mut cluster, 3, |about| {
        about.facts = Some(Box::new(MediaFacts { start_source: Source::FileSystem, ..MediaFacts::UNKNOWN }))
    });
    assert_eq!(counted_figure_names(&cluster, 3), ["unassigned", "undated"], "it may be the time of a copy");
    cluster.apply_ok("recorder", crate::activities::open_activity_command("A-7", "U1"));
    assert_eq!(counted_figure_names(&cluster, 1), [""; 0]);
}
