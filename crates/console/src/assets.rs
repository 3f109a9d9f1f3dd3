//! Style sheets, scripts and pictures. They are part of the binary; their addresses change with them, so browsers keep them.

use std::sync::LazyLock;

use axum::response::Response;
use http::{StatusCode, header};

use crate::{guard, reply};

macro_rules! assets {
    ($($folder:literal { $($name:literal)* })*) => {
        const ASSETS: &[(&str, &[u8])] = &[$($(($name, include_bytes!(concat!($folder, $name))),)*)*];
    };
}

assets! {
    "../assets/" {
        "check.js" "console.css" "console.js" "icon.svg" "keys.js" "lists.css" "sign.js" "health.js" "media.css"
        "review.css" "stage.js" "lookout.js" "played.js"
        "play.js" "film.js" "editor.js" "desk.js" "faces.js" "mask.js" "transcript.js" "import.js" "progress.js" "sha256.js"
        "upload.js" "too-old.js" "report.css" "films.css" "previews.js" "ticks.js" "idle.js"
    }
    "../../../docs/pictures/" {
        "ask.png" "case.png" "confirm.png" "desk.png" "disposal.png" "download.png" "hold.png" "inbox.png"
        "inspection.png" "item.png" "player.png" "removal.png" "report.png" "sign.png" "verify.png" "wall.png"
        "device.png" "ledger.png" "units.png" "transcript.png"
    }
}

/// One folder for all, so that a script can name another.
static FOLDER: LazyLock<String> =
    LazyLock::new(|| format!("/assets/{}/", &guard::short_hex_digest(ASSETS.iter().map(|(_, bytes)| *bytes))[..12]));

pub(crate) fn asset_address(name: &str) -> String {
    format!("{}{name}", *FOLDER)
}

/// The asset at this path, if there is one.
pub(crate) fn asset_response(path: &str) -> Option<Response> {
    let name = path.strip_prefix(FOLDER.as_str())?;
    let (_, bytes) = ASSETS.iter().find(|(known, _)| *known == name)?;
    let content_type = match name.rsplit('.').next() {
        Some("css") => "text/css; charset=utf-8",
        Some("png") => "image/png",
        Some("svg") => "image/svg+xml",
        _ => "text/javascript; charset=utf-8",
    };
    let headers = [(header::CONTENT_TYPE, content_type), (header::CACHE_CONTROL, "max-age=31536000, immutable")];
    Some(reply::response(StatusCode::OK, &headers, (*bytes).into()))
}
