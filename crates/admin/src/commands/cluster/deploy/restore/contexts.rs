//! Points the contexts of the inventory's people at the restored cluster, whose nodes and client CA may be new.

use std::path::Path;

use strongroom_bootstrap::home::read_text;
use strongroom_bootstrap::restore::RestoreFile;
use strongroom_client::{Context, Failure};
use strongroom_terminal::session::Globals;
use strongroom_types::{Joint, Message, msg};
use toml_edit::DocumentMut;

use super::super::host::{Host, map_in_parallel};
use super::super::inventory::Inventory;
use super::machine::Machine;
use super::{Run, path_text};

/// Both begin with the path of a context file, or nothing for the account's own.
const CONTEXT: &str = r#"file=${1:-${XDG_CONFIG_HOME:-$HOME/.config}/strongroom/context.toml}; cd "$(dirname "$file")"; file=${file##*/}
"#;
const READ: &str = r#"cat "$file""#;
/// With the file to replace, relative to the context, or nothing for the context itself.
const REPLACE: &str = r#"to=${2:-$file}; cat > "$to.new"; mv "$to.new" "$to""#;

/// What a client needs to reach the restored cluster.
struct Access {
    cluster: String,
    endpoints: Vec<String>,
    /// None if the client CA stays.
    client_ca: Option<String>,
}

/// Changes the operator's context and those that `ssh` reaches, and returns what others have to do themselves.
pub(super) fn update_contexts(
    run: &Run,
    globals: &Globals,
    inventory: &Inventory,
    (machines, file): (&[Machine<'_>], &RestoreFile),
) -> Result<Vec<Message>, Failure> {
    let plan = &file.order.plan;
    let public = run.to.join("public");
    let cluster = file.cluster.to_string();
    let access = if plan.machines.is_empty() {
        let voters = machines.iter().filter(|machine| machine.node.is_some_and(|node| plan.voters.contains(&node)));
        Access { cluster, endpoints: voters.filter_map(host_and_port).collect(), client_ca: None }
    } else {
        let context = Context::load(&public.join("context.toml"))?;
        Access { cluster, endpoints: context.endpoints, client_ca: Some(read_text(&context.authority)?) }
    };
    let own = globals.context.as_deref().map(std::path::absolute).transpose();
    let own = own.map_err(Failure::file_error_mapper("find", Path::new(".")))?;
    access.update_context_file(&Host::Here, &own.as_deref().map(path_text).unwrap_or_default())?;

    let others: Vec<_> = inventory.people.iter().filter(|person| !person.local).collect();
    let given = map_in_parallel(&others, |person| {
        person.host().is_some_and(|host| access.update_context_file(&host, "").is_ok())
    });
    let left = others.iter().zip(given).filter(|(_, is_given)| !is_given).map(|(person, _)| &person.name.0);
    let left: Vec<_> = left.chain(inventory.consoles.iter().map(|console| &console.name.0)).collect();
    let names = Joint::Comma.join(left.iter().map(ToString::to_string));
    let endpoints = access.endpoints.join(" ");
    Ok(match access.client_ca {
        _ if left.is_empty() => Vec::new(),
        Some(_) => vec![msg!("restore-next-hand-out-public", names, path = public)],
        None => vec![msg!("restore-next-check-endpoints", names, endpoints)],
    })
}

fn host_and_port(machine: &Machine<'_>) -> Option<String> {
    let host = machine.name();
    let port = machine.port?;
    Some(if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") })
}

impl Access {
    /// Changes one context. One of another cluster is an error, and one that is right already stays untouched.
    fn update_context_file(&self, host: &Host, path: &str) -> Result<(), Failure> {
        let wrong = |said| Failure::failed(msg!("deploy-machine-failed", machine = host.name(), said));
        let before = host.run_script(&[CONTEXT, READ].concat(), &[path], None)?;
        let mut context: DocumentMut = before.parse().map_err(|error| wrong(Message::english_prose(error)))?;
        let value = |name: &str| context.get(name).and_then(toml_edit::Item::as_str).unwrap_or_default().to_owned();
        if value("cluster") != self.cluster {
            return Err(wrong(msg!("node-cluster-differs-from-context")));
        }
        let replace = |file: &str, with: &str| {
            host.run_script_with_text_input(&[CONTEXT, REPLACE].concat(), &[path, file], with).map(drop)
        };
        let known = context.get("endpoints").and_then(toml_edit::Item::as_array).into_iter().flatten();
        let known: Vec<_> = known.filter_map(|endpoint| Some(endpoint.as_str()?.to_owned())).collect();
        if let Some(client_ca) = &self.client_ca {
            replace(&value("ca"), client_ca)?;
        }
        if self.endpoints.iter().all(|endpoint| known.contains(endpoint)) {
            return Ok(());
        }
        // The old machines of a fire are gone, and a call would wait for each.
        let staying = known.iter().filter(|old| self.client_ca.is_none() && !self.endpoints.contains(old));
        context["endpoints"] = toml_edit::value(self.endpoints.iter().chain(staying).collect::<toml_edit::Array>());
        replace("", &context.to_string())
    }
}
