//! Whoever asks is told at once where nobody would be left for a later step (C5).

use strongroom_custody::{
    Command,
    organisation::register::{OFFICER_NUMBERS, RegisterPeople, RegisterPrincipal, RevokePrincipal},
    request::{
        self, people,
        session::{BeginSession, SessionRight},
    },
};
use strongroom_profile::acts::RequestAct;
use strongroom_types::{Reason, RequestId, Role};

use crate::fixture::{
    Cluster, create_cluster_command, key_hash_of, parse_id, session_id, small_original_seal, submit_command,
};

const WHY: &[(&str, &str)] = &[("reason", "case 5")];

/// Under the development profile a copy is asked for by legal, approved by approver or head, and handed out by the archivist.
fn cluster_with_people(people: &[(&str, &[Role])]) -> Cluster {
    let mut create = create_cluster_command();
    let always = [Role::Security, Role::Station];
    create.principals.retain(|known| known.roles.iter().any(|role| always.contains(role)));
    create.principals.extend(people.iter().map(|(name, roles)| RegisterPrincipal {
        principal: parse_id(name),
        key: key_hash_of(name),
        roles: roles.to_vec(),
        unit: None,
    }));
    let mut cluster = Cluster::from(create);
    cluster.apply_ok("station", Command::SealOriginal(small_original_seal(1, "U1")));
    cluster
}

fn copy_request_command() -> Command {
    Command::SubmitRequest(submit_command(RequestAct::Copy, &[1], WHY))
}

fn role_conflict_warnings(cluster: &Cluster, request: RequestId) -> Vec<String> {
    let row = request::read(&cluster.rows, request).expect("reads");
    let rule = request::act_rule_of_request(&cluster.rows, &row).expect("a rule");
    crate::fixture::english(&people::role_conflict_warnings(&cluster.rows, &row, &rule, cluster.wall).expect("reads"))
}

#[test]
fn c5_a_request_that_nobody_could_finish_is_refused_when_it_is_made() {
    use Role::{Approver, Archivist, Head, Legal};
    for (people, reason, step, remedy) in [
        // Whoever asks is the only one who hands out, or approves.
        (&[("a", &[Legal, Archivist][..]), ("b", &[Head])][..], Reason::NotFound, "hand it out", "archivist"),
        (
            &[("a", &[Legal, Head]), ("b", &[Archivist])],
            Reason::NotFound,
            "approve as approver or head",
            "approver or head",
        ),
        // Whoever approves is the only one left who hands out.
        (&[("a", &[Legal]), ("b", &[Head, Approver, Archivist])], Reason::SamePerson, "hand it out", "archivist"),
    ] {
        let mut cluster = cluster_with_people(people);
        let refusal = cluster.assert_refused("a", copy_request_command(), reason);
        assert!(
            refusal.message.render_english().contains(step) && refusal.remedy.render_english().contains(remedy),
            "{refusal:?}"
        );
        let roles = vec![Archivist, Head];
        let register = RegisterPrincipal { principal: parse_id("c"), key: key_hash_of("c"), roles, unit: None };
        cluster.apply_ok("security", Command::RegisterPrincipal(register));
        cluster.submit_request("a", submit_command(RequestAct::Copy, &[1], WHY));
    }
}

#[test]
fn c5_who_holds_several_roles_is_told_which_step_to_leave_to_others() {
    use Role::{Archivist, Head, Legal};
    let mut cluster = cluster_with_people(&[("a", &[Legal]), ("b", &[Head, Archivist]), ("c", &[Head])]);
    let request = cluster.submit_request("a", submit_command(RequestAct::Copy, &[1], WHY));
    let told = role_conflict_warnings(&cluster, request);
    let [told] = told.as_slice() else { panic!("{told:?}") };
    assert!(
        told.contains("if b were to approve as head") && told.contains("hand it out") && told.contains("archivist"),
        "{told}"
    );
    cluster.approve("c", request);
    assert_eq!(role_conflict_warnings(&cluster, request), [""; 0]);
    let (under, registered) = (SessionRight::CopyOut(request), Default::default());
    cluster.apply_ok("b", Command::BeginSession(BeginSession { session: session_id(1), under, registered }));
}

/// Where each step has somebody of its own nobody is bothered, and who has left counts no more.
#[test]
fn c5_one_person_for_each_step_is_enough() {
    use Role::{Archivist, Head, Legal};
    let mut cluster = cluster_with_people(&[("a", &[Legal]), ("b", &[Head]), ("c", &[Archivist])]);
    let request = cluster.submit_request("a", submit_command(RequestAct::Copy, &[1], WHY));
    assert_eq!(role_conflict_warnings(&cluster, request), [""; 0]);
    let left = RevokePrincipal { principal: parse_id("c"), reason: "调离".to_owned() };
    cluster.apply_ok("security", Command::RevokePrincipal(left));
    cluster.assert_refused("a", copy_request_command(), Reason::NotFound);
}

#[test]
fn a_list_of_people_is_registered_whole_or_not_at_all() {
    let list = |names: &[&str]| {
        let person = |name| RegisterPrincipal {
            principal: parse_id(name),
            key: key_hash_of(name),
            roles: vec![Role::Recorder],
            unit: None,
        };
        let people = names.iter().map(|name| (person(name), format!("证{name}"))).collect();
        Command::RegisterPeople(RegisterPeople { people })
    };
    let mut cluster = Cluster::new();
    cluster.assert_refused("legal", list(&["a"]), Reason::RoleNotAllowed);
    cluster.assert_refused("security", list(&[]), Reason::InvalidArgument);
    cluster.assert_refused("security", list(&["a", "b", "a"]), Reason::AlreadyExists);
    cluster.apply_ok("security", list(&["a", "b"]));
    assert_eq!(OFFICER_NUMBERS.read(&cluster.rows, &parse_id("b")).expect("reads").as_deref(), Some("证b"));
}
