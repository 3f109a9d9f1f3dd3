//! The XML of a bucket's answers. Elements that are not named here are ignored.

use serde::Deserialize;

/// The XML elements that are read from any response.
#[derive(Default, Deserialize)]
#[serde(rename_all = "PascalCase", default)]
pub(super) struct Elements {
    pub(super) code: String,
    pub(super) message: String,
    pub(super) object_lock_enabled: String,
    pub(super) upload_id: String,
    pub(super) is_truncated: bool,
    pub(super) next_key_marker: String,
    pub(super) next_version_id_marker: String,
    pub(super) version: Vec<Listed>,
    pub(super) contents: Vec<Listed>,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(super) struct Listed {
    pub(super) key: String,
    #[serde(default)]
    pub(super) version_id: String,
    pub(super) size: u64,
}
