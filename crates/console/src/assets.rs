//! Style sheets, scripts and the icon. They are part of the binary; their addresses change with them, so browsers keep them.

use std::sync::LazyLock;

use axum::response::Response;
use http::{StatusCode, header};

use crate::{guard, reply};

macro_rules! assets {
    ($($name:literal)*) => {
        const ASSETS: &[(&str, &str)] = &[$(($name, include_str!(concat!("../assets/", $name)))),*];
    };
}

assets! {
    "check.js"
    "console.css"
    "console.js"
    "icon.svg"
    "keys.js"
    "lists.css"
    "sign.js"
    "health.js"
    "media.css"
    "play.js"
    "film.js"
    "editor.js"
    "desk.js"
    "mask.js"
    "transcript.js"
    "import.js"
    "progress.js"
    "sha256.js"
    "upload.js"
    "too-old.js"
}

/// One folder for all, so that a script can name another.
static FOLDER: LazyLock<String> =
    LazyLock::new(|| format!("/assets/{}/", &guard::digest(ASSETS.iter().map(|(_, text)| *text))[..12]));

pub(crate) fn address(name: &str) -> String {
    format!("{}{name}", *FOLDER)
}

/// The asset at this path, if there is one.
pub(crate) fn response(path: &str) -> Option<Response> {
    let name = path.strip_prefix(FOLDER.as_str())?;
    let (_, text) = ASSETS.iter().find(|(known, _)| *known == name)?;
    let content_type = match name.rsplit('.').next() {
        Some("css") => "text/css; charset=utf-8",
        Some("svg") => "image/svg+xml",
        _ => "text/javascript; charset=utf-8",
    };
    let headers = [(header::CONTENT_TYPE, content_type), (header::CACHE_CONTROL, "max-age=31536000, immutable")];
    Some(reply::response(StatusCode::OK, &headers, (*text).into()))
}
