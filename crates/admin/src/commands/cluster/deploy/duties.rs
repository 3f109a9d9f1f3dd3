//! What an upgrade asks of whom: the changelog's lists "You must", reduced to what applies to one cluster.
//!
//! A release adds its duties here under its rules version.

use strongroom_i18n::cell::{self, Cell};
use strongroom_i18n::keys;
use strongroom_i18n::table::Page;
use strongroom_machine::rules::CURRENT;
use strongroom_types::Role::{Approver, Archivist, Auditor, Custodian, Head, Inspector, Legal, Ops, Secrecy, Security};
use strongroom_types::{Joint, Message, Role, msg};

use super::check::Findings;

/// The step that an upgrade takes.
#[derive(Clone, Copy, Debug)]
pub(super) struct Step {
    /// The rules version in force, or else that of the earliest installed release.
    pub(super) from: u32,
    /// The package's.
    pub(super) to: u32,
    /// Whether this run holds the rules.
    pub(super) holds: bool,
}

#[derive(Debug)]
pub(super) struct Duties {
    step: Step,
    all: Vec<Duty>,
}

#[derive(Debug)]
struct Duty {
    readers: Vec<Reader>,
    is_certain: bool,
    text: Message,
}

#[derive(Clone, Copy, Debug)]
enum Reader {
    Office(Role),
    /// Whoever verifies packages and certificates outside the agency.
    Courts,
    /// Whoever maintains a script or a program that uses the cluster.
    Programmers,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Applies {
    Yes,
    No,
    Unknown,
}

impl Duties {
    pub(super) fn for_rules_upgrade(step: Step, found: &Findings) -> Self {
        let mut duties = Self { step, all: Vec::new() };
        let brings = |version| (step.from + 1..=step.to).contains(&version);
        if step.from < step.to {
            duties.add_for_any_new_rules(found);
        }
        if !found.earlier_stations.is_empty() {
            let stations = Joint::Comma.join(&found.earlier_stations);
            duties.add_for_roles(&[Ops], Applies::Yes, msg!("duty-upgrade-stations", stations));
        }
        if brings(5) {
            duties.add_for_rules_5(found);
        }
        if brings(6) {
            duties.add_for_rules_6_operators(found);
            duties.add_for_rules_6_offices(found);
        }
        if brings(7) {
            duties.add_for_rules_7(found);
        }
        duties
    }

    pub(super) fn show(&self, page: &mut Page) {
        if self.all.is_empty() {
            return;
        }
        page.write_message(msg!("duties-rules-step", from = self.step.from, to = self.step.to));
        for (is_certain, heading) in [(true, msg!("duties-that-apply")), (false, msg!("duties-unknown"))] {
            let duties: Vec<_> = self.all.iter().filter(|duty| duty.is_certain == is_certain).collect();
            if !duties.is_empty() {
                page.write_line("");
                page.write_message(heading);
            }
            for duty in duties {
                let readers = Joint::Comma.join(duty.readers.iter().map(|reader| reader.label()));
                page.write_message(msg!("duty-of-readers", readers, duty = duty.text.clone()));
            }
        }
    }

    pub(super) fn json_cell(&self) -> Cell {
        cell::list(&self.all, |duty| {
            let readers: Vec<_> = duty.readers.iter().map(|reader| reader.name()).collect();
            let applies = if duty.is_certain { "yes" } else { "unknown" };
            Cell::Named(keys![duty: duty.text.id(), readers, applies, text: duty.text])
        })
    }

    fn add_for_any_new_rules(&mut self, found: &Findings) {
        let version = self.step.to;
        if self.step.holds || found.is_held == Some(true) {
            self.add_for_roles(&[Ops], Applies::Yes, msg!("duty-commit", version));
        } else {
            let is_unheld = Applies::from_finding(found.is_held.map(|is_held| !is_held));
            self.add_for_roles(&[Ops], is_unheld, msg!("duty-hold", version));
        }
        if version > CURRENT {
            self.add_for_roles(&[Ops], Applies::Yes, msg!("duty-check-with-new-program"));
        }
        if !found.unreachable_nodes.is_empty() {
            let nodes = Joint::Comma.join(&found.unreachable_nodes);
            self.add_for_roles(&[Ops], Applies::Yes, msg!("duty-unreachable-nodes", nodes));
        }
        if !found.unlisted_consoles.is_empty() {
            let consoles = Joint::Comma.join(&found.unlisted_consoles);
            self.add_for_roles(&[Ops], Applies::Yes, msg!("duty-upgrade-consoles", consoles));
        }
        if found.has_stations.is_none() || found.has_consoles.is_none() {
            self.add_for_roles(&[Ops], Applies::Unknown, msg!("duty-upgrade-any-holders"));
        }
        self.add_for_roles(&[Ops], Applies::from_finding(found.has_archives), msg!("duty-restore-archives"));
        self.add_for_roles(&[Ops], Applies::from_finding(found.has_backups), msg!("duty-restore-backups"));
        self.add_for_roles(&[Ops], Applies::Unknown, msg!("duty-upgrade-clients"));
    }

    fn add_for_rules_5(&mut self, found: &Findings) {
        self.add_for_roles(&[Ops], Applies::from_finding(found.has_archives), msg!("duty-prepare-archives"));
        self.add_for_roles(
            &[Archivist],
            Applies::unknown_unless_ruled_out(found.has_consoles),
            msg!("duty-fetch-console-packages"),
        );
        self.add_for_roles(&[Secrecy], Applies::unknown_unless_ruled_out(found.has_items), msg!("duty-trace-secrets"));
        self.add_for_roles(&[Ops], Applies::Unknown, msg!("duty-read-earlier-changes"));
    }

    fn add_for_rules_6_operators(&mut self, found: &Findings) {
        self.add_for_roles(&[Ops], Applies::from_finding(found.has_stations), msg!("duty-station-ffmpeg"));
        self.add_for_roles(&[Ops], Applies::from_finding(found.has_key_devices), msg!("duty-pin-file"));
        self.add_for_roles(&[Security], Applies::from_finding(found.has_provider), msg!("duty-test-sign-on"));
        self.add_for_roles(
            &[Custodian, Security],
            Applies::from_finding(found.has_stations),
            msg!("duty-cameras-by-register"),
        );
        self.add(vec![Reader::Programmers], Applies::Unknown, msg!("duty-programs-rules-6"));
        self.add(vec![Reader::Programmers], Applies::Unknown, msg!("duty-case-systems"));
        let outsiders = vec![Reader::Courts, Reader::Office(Auditor)];
        self.add(outsiders, Applies::Unknown, msg!("duty-verifiers-unknown-records"));
    }

    fn add_for_rules_6_offices(&mut self, found: &Findings) {
        let stored = Applies::from_finding(found.has_items);
        let perhaps = Applies::unknown_unless_ruled_out(found.has_items);
        self.add_for_roles(&[Custodian], stored, msg!("duty-find-misfiled"));
        self.add_for_roles(&[Legal, Head, Inspector], stored, msg!("duty-report-figures"));
        self.add_for_roles(&[Secrecy, Legal, Custodian], Applies::Yes, msg!("duty-lift-restrictions"));
        self.add_for_roles(&[Approver, Archivist], Applies::Yes, msg!("duty-open-masked-copies"));
        self.add_for_roles(&[Archivist], Applies::Yes, msg!("duty-package-papers"));
        self.add_for_roles(&[Legal, Head], perhaps, msg!("duty-resume-after-restore"));
        self.add_for_roles(&[Custodian], perhaps, msg!("duty-review-imports"));
    }

    fn add_for_rules_7(&mut self, found: &Findings) {
        let stored = Applies::from_finding(found.has_items);
        let perhaps = Applies::unknown_unless_ruled_out(found.has_items);
        self.add_for_roles(&[Archivist, Legal], stored, msg!("duty-disposals-wait"));
        self.add_for_roles(&[Legal, Secrecy, Custodian], Applies::Yes, msg!("duty-lower-classes"));
        self.add_for_roles(&[Legal, Secrecy, Custodian], perhaps, msg!("duty-decide-restrictions"));
        self.add_for_roles(&[Legal, Archivist], perhaps, msg!("duty-decide-again"));
        self.add_for_roles(&[Ops, Legal, Archivist], perhaps, msg!("duty-account-for-media"));
        self.add(vec![Reader::Programmers], Applies::Unknown, msg!("duty-programs-rules-7"));
        self.add(vec![Reader::Courts], Applies::Unknown, msg!("duty-verifiers-decline"));
        // From earlier rules, the cluster goes to version 7 at once.
        if self.step.from == 6 {
            self.add(vec![Reader::Courts], Applies::Unknown, msg!("duty-verifiers-miscount"));
        }
    }

    fn add_for_roles(&mut self, roles: &[Role], applies: Applies, text: Message) {
        self.add(roles.iter().copied().map(Reader::Office).collect(), applies, text);
    }

    fn add(&mut self, readers: Vec<Reader>, applies: Applies, text: Message) {
        if applies != Applies::No {
            self.all.push(Duty { readers, is_certain: applies == Applies::Yes, text });
        }
    }
}

impl Reader {
    fn name(self) -> &'static str {
        match self {
            Self::Office(role) => role.name(),
            Self::Courts => "courts",
            Self::Programmers => "programmers",
        }
    }

    fn label(self) -> Message {
        match self {
            Self::Office(role) => Message::term(role),
            Self::Courts => msg!("label-courts"),
            Self::Programmers => msg!("label-programmers"),
        }
    }
}

impl Applies {
    const fn from_finding(finding: Option<bool>) -> Self {
        match finding {
            Some(true) => Self::Yes,
            Some(false) => Self::No,
            None => Self::Unknown,
        }
    }

    /// For a duty that the finding can rule out, but not prove.
    const fn unknown_unless_ruled_out(finding: Option<bool>) -> Self {
        match finding {
            Some(false) => Self::No,
            Some(true) | None => Self::Unknown,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A cluster that has items, and nothing else.
    fn findings_with_only_items() -> Findings {
        Findings {
            is_held: Some(false),
            has_items: Some(true),
            has_key_devices: Some(false),
            has_archives: Some(false),
            has_backups: Some(false),
            has_stations: Some(false),
            has_consoles: Some(false),
            has_provider: Some(false),
            ..Findings::default()
        }
    }

    fn duty_applicability(from: u32, found: &Findings, id: &str) -> Applies {
        let duties = Duties::for_rules_upgrade(Step { from, to: 7, holds: false }, found);
        match duties.all.iter().find(|duty| duty.text.id() == Some(id)) {
            Some(duty) if duty.is_certain => Applies::Yes,
            Some(_) => Applies::Unknown,
            None => Applies::No,
        }
    }

    #[test]
    fn a_duty_goes_by_the_rules_in_force_and_by_what_the_cluster_has() {
        use Applies::{No, Unknown, Yes};
        for (id, from, found, expected) in [
            ("duty-restore-archives", 6, findings_with_only_items(), No),
            ("duty-restore-archives", 6, Findings { has_archives: Some(true), ..findings_with_only_items() }, Yes),
            ("duty-restore-archives", 6, Findings::default(), Unknown),
            ("duty-find-misfiled", 5, findings_with_only_items(), Yes),
            ("duty-find-misfiled", 6, findings_with_only_items(), No),
            ("duty-test-sign-on", 5, findings_with_only_items(), No),
            ("duty-test-sign-on", 5, Findings { has_provider: Some(true), ..findings_with_only_items() }, Yes),
            ("duty-disposals-wait", 6, findings_with_only_items(), Yes),
            ("duty-decide-restrictions", 6, findings_with_only_items(), Unknown),
            ("duty-decide-restrictions", 6, Findings { has_items: Some(false), ..findings_with_only_items() }, No),
            ("duty-verifiers-miscount", 5, findings_with_only_items(), No),
            ("duty-verifiers-miscount", 6, findings_with_only_items(), Unknown),
            ("duty-hold", 6, findings_with_only_items(), Yes),
            ("duty-hold", 6, Findings { is_held: Some(true), ..findings_with_only_items() }, No),
            ("duty-commit", 6, Findings { is_held: Some(true), ..findings_with_only_items() }, Yes),
            ("duty-read-earlier-changes", 4, findings_with_only_items(), Unknown),
            ("duty-read-earlier-changes", 5, findings_with_only_items(), No),
        ] {
            assert_eq!(duty_applicability(from, &found, id), expected, "{id} from {from}: {found:?}");
        }
    }

    #[test]
    fn a_package_without_newer_rules_asks_nothing() {
        for from in [7, 8] {
            assert!(
                Duties::for_rules_upgrade(Step { from, to: 7, holds: true }, &findings_with_only_items())
                    .all
                    .is_empty(),
                "{from}"
            );
        }
    }

    #[test]
    fn the_newest_rules_have_duties_of_their_own() {
        let count = |from, to| {
            Duties::for_rules_upgrade(Step { from, to, holds: false }, &findings_with_only_items()).all.len()
        };
        let of_unknown_rules = count(CURRENT, CURRENT + 1);
        assert!(count(CURRENT - 1, CURRENT) >= of_unknown_rules, "add the changelog's duties for version {CURRENT}");
    }
}
