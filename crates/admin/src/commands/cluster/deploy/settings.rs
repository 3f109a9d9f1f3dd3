//! `[settings]` of an inventory: keys of `node.toml` that all nodes share. Other keys, and comments, stay as they are.

use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;

use serde::{Deserialize, Serialize};
use strongroom_client::Failure;
use strongroom_node::{RawConfig, config::RawRaft};
use strongroom_types::{Message, argument, msg};
use toml_edit::{DocumentMut, Item, TableLike};

/// With the checksum of the file as it was read and the length of the new one, which is its input and may be cut off.
pub(super) const WRITE: &str = r#"cd / && sudo -n -u strongroom sh -ec 'file=/var/lib/strongroom/node.toml
echo "$0  $file" | sha256sum --check >&2; cp -p $file $file.new; cat > $file.new; [ "$(wc -c < $file.new)" = "$1" ]
sync $file.new; mv $file.new $file; sync ${file%/*}' "$1" "$2"
"#;
/// Prints the checksum on a line, and the file.
pub(super) const READ: &str =
    "file=/var/lib/strongroom/node.toml; sudo -n sha256sum $file | cut -c -64; sudo -n cat $file";

#[derive(Default, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub(super) struct Settings {
    memory_budget: Option<String>,
    upload_window: Option<String>,
    raft: Option<RawRaft>,
    /// Whether other machines reach the metrics port. It is no address, because that differs from node to node.
    #[serde(skip_serializing)]
    metrics_open: Option<bool>,
}

impl Settings {
    /// A node's configuration with these settings, and what differs. It refuses one that the node would not start with.
    pub(super) fn merge_into_config(&self, config: &str) -> Result<(String, Vec<Message>), Failure> {
        let wrong = |error| Failure::failed(msg!("deploy-settings-unusable", error));
        let mut wanted: DocumentMut = toml::to_string(self).expect("texts and numbers").parse().expect("it is TOML");
        let mut config = config.parse::<DocumentMut>().map_err(|error| wrong(Message::english_prose(error)))?;
        if let Some(is_open) = self.metrics_open {
            let address = metrics_address(&config, is_open).ok_or_else(|| wrong(msg!("deploy-listen-unreadable")))?;
            wanted["listen"] = toml_edit::table();
            wanted["listen"]["metrics"] = toml_edit::value(address.to_string());
        }
        let mut changes = Vec::new();
        merge_tables(config.as_table_mut(), wanted.as_table(), &mut changes);
        let text = config.to_string();
        if !changes.is_empty() {
            let raw: RawConfig = toml::from_str(&text).map_err(|error| wrong(Message::english_prose(error)))?;
            raw.into_validated_config(Path::new("node.toml")).map_err(|error| wrong(argument!(error)))?;
        }
        Ok((text, changes))
    }
}

/// An open metrics port listens where the client port does, and a closed one on loopback. It keeps its number.
fn metrics_address(config: &DocumentMut, is_open: bool) -> Option<SocketAddr> {
    let listen = |key: &str| config.get("listen")?.get(key)?.as_str()?.parse::<SocketAddr>().ok();
    let client = listen("client")?.ip();
    let port = match listen("metrics") {
        Some(metrics) => metrics.port(),
        None => listen("peer")?.port().checked_add(1)?,
    };
    let ip = if is_open || client.is_loopback() { client } else { Ipv4Addr::LOCALHOST.into() };
    Some(SocketAddr::new(ip, port))
}

fn merge_tables(config: &mut dyn TableLike, wanted: &dyn TableLike, changes: &mut Vec<Message>) {
    let plain = |item: &Item| item.as_str().map(str::to_owned).or_else(|| Some(item.as_integer()?.to_string()));
    for (key, value) in wanted.iter() {
        let found = config.entry(key).or_insert_with(|| if value.is_table() { toml_edit::table() } else { Item::None });
        if let (Some(wanted), Some(found)) = (value.as_table_like(), found.as_table_like_mut()) {
            merge_tables(found, wanted, changes);
        } else if plain(found) != plain(value) {
            let before = plain(found).map_or_else(|| msg!("deploy-setting-default"), Message::text);
            changes.push(msg!("deploy-setting-differs", key, before, after = plain(value).unwrap_or_default()));
            *found = value.clone();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const CONFIG: &str = r#"
node-id = 2
data-dir = "data"
genesis = "genesis.cbor"

[listen]
client = "[::]:7443"
peer = "[::]:7444"
metrics = "127.0.0.1:7445"

[tls]
client-ca = "client-ca.pem"
server-certificate = "server.pem"
server-key = "server.key"
peer-ca = "peer-ca.pem"
peer-certificate = "peer.pem"
peer-key = "peer.key"

[keys]
cosigner = "cosigner.seed"
clock = "clock.seed"
guard = "guard.cbor"
"#;

    /// The new configuration, and the number of changes.
    fn merge(settings: &str, config: &str) -> (String, usize) {
        let settings: Settings = toml::from_str(settings).expect("settings");
        let (config, changes) = settings.merge_into_config(config).expect("a node would start");
        (config, changes.len())
    }

    #[test]
    fn the_metrics_port_is_opened_where_clients_call_and_closed_again() {
        let open = CONFIG.replace("127.0.0.1:7445", "[::]:7445");
        assert_eq!(merge("metrics-open = true", CONFIG), (open.clone(), 1));
        assert_eq!(merge("metrics-open = true", &open), (open.clone(), 0));
        assert_eq!(merge("", &open), (open.clone(), 0));
        assert_eq!(merge("metrics-open = false", &open), (CONFIG.to_owned(), 1));
        let without = CONFIG.replace("metrics = \"127.0.0.1:7445\"\n", "");
        assert_eq!(merge("metrics-open = true", &without), (open, 1));
    }
}
