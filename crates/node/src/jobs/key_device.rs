//! Has a voter's device open its key-encryption keys, and keeps asking it, so that status tells of a device that is away
//! before a restart needs it.

use std::{sync::Arc, time::Duration};

use strongroom_types::states::KeyPlace;
use tokio::time::{sleep, timeout};

use crate::{Config, key_files, node::Node};

/// In files that need no device.
const IN_FILE: &str = KeyPlace::File.name();
const UNDER_DEVICE: &str = KeyPlace::Device.name();
pub(crate) const DEVICE_AWAY: &str = KeyPlace::DeviceAway.name();

const INTERVAL: Duration = Duration::from_secs(30);
const RETRY_AFTER: Duration = Duration::from_secs(3);
/// A device that takes longer is away. Its call cannot be cancelled, so it is waited for all the same.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);

pub(super) async fn keep_unwrapping_keys_with_device(node: Arc<Node>, config: Config) {
    let Some(paths) = config.keys.voter.clone() else { return std::future::pending().await };
    loop {
        let voter = Arc::clone(&node);
        let config = config.clone();
        let first = paths.kek.clone();
        let open = move || key_files::add_wrapped_keys_to_ring(&config, &first, &voter.catalog.secrets()?.ring);
        let mut opening = tokio::task::spawn_blocking(open);
        let opened = loop {
            match timeout(ANSWER_TIMEOUT, &mut opening).await {
                Ok(ended) => break ended.unwrap_or_else(|error| Err(error.into())),
                Err(silence) => note_device_away_and_step_down(&node, &silence.into()).await,
            }
        };
        match opened {
            Ok(is_wrapped) => {
                if node.key_place.send_replace(if is_wrapped { UNDER_DEVICE } else { IN_FILE }) == DEVICE_AWAY {
                    tracing::info!("the key device answers again");
                }
                sleep(node.timing.scale_duration(INTERVAL)).await;
            }
            Err(error) => {
                note_device_away_and_step_down(&node, &error).await;
                sleep(RETRY_AFTER).await;
            }
        }
    }
}

/// A leader signs checkpoints and backups with keys that follow from the key in force. So one that lacks it lets another lead.
async fn note_device_away_and_step_down(node: &Node, error: &anyhow::Error) {
    if node.key_place.send_replace(DEVICE_AWAY) != DEVICE_AWAY {
        tracing::error!(error = format!("{error:#}"), "the key device is away");
    }
    let has_key = |id| node.beats.fresh_answer(id, node.boottime_ms()).is_some_and(|answer| !answer.lacks_key);
    let could_follow =
        node.directory.other_nodes_not_removed(node.id).iter().any(|other| other.voter && has_key(other.id));
    if node.is_leader() && !node.catalog.has_key_in_force() && could_follow {
        let followed = node.metastore.step_down_and_pause_elections().await;
        tracing::info!(followed, "another voter is to lead: this one lacks the key in force");
    }
}
