//! 缩略图: `previews.js` fetches all pictures of a page in one answer, so none has an address that a browser could keep.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use axum::body::Body;
use base64::{Engine as _, engine::general_purpose::STANDARD};
use bytes::Bytes;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use http::{HeaderName, StatusCode, header};
use strongroom_proto::access::BeginPreviewRequest;
use strongroom_proto::convert;
use strongroom_types::{ItemId, Refusal, limits, msg};

use crate::handler::routes;
use crate::page_request::PageRequest;
use crate::previews::{MAKERS_MAX, Pass, Sight};
use crate::reply::{self, Answer, Reply, Stop};
use crate::{guard, may};

routes! {
    Put "/previews" [SessionRead] stream_pictures;
    Put "/previews/allowed" [SessionRead] serve_allowed_item_ids;
}

/// A line for each allowed item as soon as its picture is made: its id, a space, and its JPEG in Base64.
async fn stream_pictures(v: &PageRequest) -> Answer {
    let mut passes = Vec::new();
    // A session goes by one right.
    for items in allowed_items_by_request(v).await?.into_values() {
        passes.extend(record_previews_and_issue_passes(v, &items).await?);
    }
    passes.sort_by_cached_key(|pass| !v.console.previews.has_picture(pass.item));
    let console = Arc::clone(&v.console);
    let client = v.client.clone();
    let lines = stream::iter(passes).map(move |pass| {
        let console = Arc::clone(&console);
        let client = client.clone();
        // In a task, a picture gives its turn back even if the browser takes nothing more.
        tokio::spawn(async move {
            let jpeg = console.previews.cached_or_new_jpeg(&client, pass).await;
            format!("{} {}\n", pass.item, STANDARD.encode(jpeg))
        })
    });
    // The second header keeps nginx from putting the answer into a temporary file.
    let headers = [(header::CONTENT_TYPE, "text/plain"), (HeaderName::from_static("x-accel-buffering"), "no")];
    Ok(Reply::raw(
        StatusCode::OK,
        &headers,
        Body::from_stream(lines.buffer_unordered(MAKERS_MAX).map_err(io::Error::other)),
    ))
}

async fn serve_allowed_item_ids(v: &PageRequest) -> Answer {
    let lines: Vec<_> = allowed_items_by_request(v).await?.values().flatten().map(ItemId::to_string).collect();
    Ok(reply::plain_text(StatusCode::OK, lines.join("\n")).into())
}

/// Those of the named items whose pictures the cluster would now let the person see, by the request that the person is to
/// decide on. Those that need no request are under none.
async fn allowed_items_by_request(v: &PageRequest) -> Result<BTreeMap<Option<String>, Vec<ItemId>>, Stop> {
    let ids = v.parse_item_ids()?;
    if !(1..=limits::PREVIEW_ITEMS_MAX).contains(&ids.len()) {
        return Err(Refusal::invalid(msg!("preview-item-count", max = limits::PREVIEW_ITEMS_MAX)).into());
    }
    let mut allowed = BTreeMap::<_, Vec<_>>::new();
    for (id, sight) in ids.iter().zip(may::fetch_card_visibility(v, &ids).await?) {
        let request = match sight {
            Sight::Free => None,
            Sight::Under { request, has_picture: true } => Some(request),
            Sight::Under { has_picture: false, .. } | Sight::Closed => continue,
        };
        allowed.entry(request).or_default().push(convert::parse_fixed_bytes("item", id)?);
    }
    Ok(allowed)
}

/// Has the cluster record, all at once, those items that this login has not been shown lately.
async fn record_previews_and_issue_passes(v: &PageRequest, items: &[ItemId]) -> Result<Vec<Pass>, Stop> {
    let previews = &v.console.previews;
    let login = v.cookie(guard::SESSION);
    let item_ids: Vec<_> = items
        .iter()
        .filter(|item| previews.find_pass(login, **item).is_none())
        .map(|item| Bytes::from(*item))
        .collect();
    if !item_ids.is_empty() {
        // The key of the page's form would bring back an old session, with no new record.
        let begun = v.call_cluster(BeginPreviewRequest { idempotency_key: guard::random_token(), item_ids }).await?;
        let session = convert::parse_fixed_bytes("session_id", &begun.session_id)?;
        for granted in begun.items {
            let item = convert::parse_fixed_bytes("item_id", &granted.item_id)?;
            previews.add_pass(login, Pass { session, item, size_bytes: granted.size_bytes });
        }
    }
    Ok(items.iter().filter_map(|item| previews.find_pass(login, *item)).collect())
}
