//! Who may ask for what: every command against every role, and keys that nobody holds any more.

use strongroom_custody::{
    Command,
    base::step::Stop,
    ingest::label::LabelItem,
    organisation::register::{RevokePrincipal, RotatePrincipal},
    registers::access,
    request::{self, session},
};
use strongroom_profile::act::Act;
use strongroom_types::{Reason, Role};

use crate::{
    fixture::{Cluster, item_id, key_hash_of, parse_id, session_id},
    golden, samples,
};

fn act_recorded_for_command(command: &Command) -> Act {
    // What a role-less principal is refused is recorded under the act that was asked for.
    let mut cluster = Cluster::new();
    cluster.apply_as("nobody", command.clone()).expect_err("nobody");
    cluster.last_record().act
}

#[test]
fn a_role_gets_through_exactly_where_the_table_names_it() {
    let cluster = Cluster::new();
    for command in [samples::client_commands(), samples::state_secret_commands()].concat() {
        let act = act_recorded_for_command(&command);
        for role in Role::ALL {
            let outcome = cluster.clone().apply_as(role.name(), command.clone());
            // People bring in papers at a desk, and no footage.
            let stopped = outcome.as_ref().is_err_and(|refusal| {
                refusal.reason == Reason::RoleNotAllowed
                    && !refusal.message.render_english().contains("bring in recordings")
            });
            assert_eq!(!stopped, act.roles().contains(&role), "{role}, {}: {outcome:?}", act.name());
            if let Err(refusal) = outcome
                && stopped
            {
                assert!(refusal.message.render_english().contains(role.name()), "{refusal:?}");
                assert!(
                    act.roles().iter().all(|able| refusal.remedy.render_english().contains(able.name())),
                    "{refusal:?}"
                );
            }
        }
    }
}

#[test]
fn the_table_of_acts_and_roles_is_the_one_that_was_agreed() {
    let line = |act: &Act| {
        let roles: Vec<_> = act.roles().iter().map(|role| role.name()).collect();
        (act.name().to_owned(), roles.join(" "))
    };
    golden::assert_matches_file("roles", Act::ALL.iter().map(line).collect());
}

#[test]
fn reading_is_authorized_by_the_same_table() {
    let cluster = Cluster::new();
    for act in Act::ALL {
        for role in Role::ALL {
            let stopped = match access::authorize(&cluster.rows, &key_hash_of(role.name()), *act) {
                Ok(principal) => {
                    assert_eq!(principal.id.as_str(), role.name());
                    false
                }
                Err(Stop::Refused(refusal)) => {
                    assert_eq!(refusal.reason, Reason::RoleNotAllowed, "{refusal:?}");
                    true
                }
                Err(Stop::Rows(error)) => panic!("{error}"),
            };
            assert_eq!(!stopped, act.roles().contains(&role), "{role}, {}", act.name());
        }
    }
}

#[test]
fn what_the_cluster_does_itself_nobody_else_does() {
    for command in samples::node_commands() {
        for role in Role::ALL {
            Cluster::new().assert_refused(role.name(), command.clone(), Reason::RoleNotAllowed);
        }
        Cluster::new().assert_refused("nobody", command, Reason::RoleNotAllowed);
    }
}

#[test]
fn a_node_does_nothing_that_takes_a_person() {
    for command in samples::client_commands() {
        let refusal = Cluster::new().apply_as_node(command.clone()).expect_err("a node is no person");
        assert_eq!(refusal.reason, Reason::RoleNotAllowed, "{command:?}");
    }
}

#[test]
fn an_unknown_key_gets_nothing_and_is_recorded_by_its_hash() {
    for command in samples::client_commands() {
        let mut cluster = Cluster::new();
        let refusal = cluster.assert_refused("nobody", command, Reason::UnknownPrincipal);
        assert!(refusal.remedy.render_english().contains("principal register"), "{refusal:?}");
        let stamp = &cluster.last_record().stamp;
        assert_eq!((&stamp.principal, stamp.key), (&None, Some(key_hash_of("nobody"))));
    }
}

#[test]
fn a_revoked_principal_gets_nothing_and_is_recorded_by_name() {
    for command in samples::client_commands() {
        let mut cluster = Cluster::new();
        for name in ["station", "legal", "security"] {
            let revoke = RevokePrincipal { principal: parse_id(name), reason: "left".to_owned() };
            cluster.apply_ok("security-2", Command::RevokePrincipal(revoke));
            cluster.assert_refused(name, command.clone(), Reason::PrincipalRevoked);
            assert_eq!(cluster.last_record().stamp.principal, Some(parse_id(name)));
        }
    }
}

#[test]
fn a_replaced_key_is_refused_by_its_owners_name_and_the_new_one_works() {
    let mut cluster = Cluster::with_items();
    let rotate = RotatePrincipal { principal: parse_id("legal"), key: key_hash_of("legal again") };
    cluster.apply_ok("security", Command::RotatePrincipal(rotate));
    let label =
        || Command::LabelItem(LabelItem { item: item_id(1), name: "place".to_owned(), value: "gate".to_owned() });
    let refusal = cluster.assert_refused("legal", label(), Reason::UnknownPrincipal);
    assert!(refusal.message.render_english().contains("of legal was replaced"), "{refusal:?}");
    assert_eq!(cluster.last_record().stamp.principal, Some(parse_id("legal")), "the record knows whose key it was");
    cluster.apply_ok("legal again", label());
    assert_eq!(cluster.last_record().stamp.principal, Some(parse_id("legal")));
}

#[test]
fn a_refused_role_leaves_what_was_attempted_in_the_record() {
    let mut cluster = Cluster::with_items();
    let commands = samples::client_commands();
    for command in commands {
        if act_recorded_for_command(&command).roles().contains(&Role::Ops) {
            continue;
        }
        cluster.assert_refused("ops", command.clone(), Reason::RoleNotAllowed);
        let record = cluster.last_record();
        assert!(record.facts.len() > 1 || !record.items.is_empty(), "{command:?} left no trace: {record:?}");
    }
}

#[test]
fn what_does_not_exist_is_not_found_by_any_reader() {
    let cluster = Cluster::new();
    assert!(
        matches!(request::read(&cluster.rows, samples::NO_REQUEST), Err(Stop::Refused(r)) if r.reason == Reason::NotFound)
    );
    let read = session::authorize_read(&cluster.rows, &key_hash_of("archivist"), session_id(1), item_id(1));
    assert!(matches!(read, Err(Stop::Refused(r)) if r.reason == Reason::NotFound));
}
