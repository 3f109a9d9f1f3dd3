//! `[settings]` of an inventory: keys of `node.toml` that all nodes share. Other keys, and comments, stay as they are.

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
}

impl Settings {
    /// A node's configuration with these settings, and what differs. It refuses one that the node would not start with.
    pub(super) fn merge_into_config(&self, config: &str) -> Result<(String, Vec<Message>), Failure> {
        let wrong = |error| Failure::failed(msg!("deploy-settings-unusable", error));
        let wanted: DocumentMut = toml::to_string(self).expect("texts and numbers").parse().expect("it is TOML");
        let mut config = config.parse::<DocumentMut>().map_err(|error| wrong(Message::english_prose(error)))?;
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
