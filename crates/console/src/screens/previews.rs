//! 缩略图: `previews.js` fetches all pictures of a page in one answer, so none has an address that a browser could keep.

use std::io;
use std::sync::Arc;

use axum::body::Body;
use base64::{Engine as _, engine::general_purpose::STANDARD};
use bytes::Bytes;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use http::{HeaderName, StatusCode, header};
use maud::{Markup, html};
use strongroom_proto::access::BeginPreviewRequest;
use strongroom_proto::catalog::Item;
use strongroom_proto::convert;
use strongroom_types::{ItemId, Refusal, limits, msg};

use super::player::{self, Scope};
use crate::handler::routes;
use crate::page_request::PageRequest;
use crate::previews::{MAKERS_MAX, Pass};
use crate::reply::{self, Answer, Reply, Stop};
use crate::words::t;
use crate::{guard, may, parts};

routes! {
    Put "/previews" [SessionRead] pictures;
    Put "/previews/allowed" [SessionRead] still_allowed;
}

/// The button that plays an item, with its picture.
pub(super) fn button(v: &PageRequest, item: &Item, playlist: Option<&Scope>) -> Markup {
    let address = match playlist {
        Some(scope) => player::watch_address(scope, &item.item_id),
        None => player::watch_address(&Scope::Item(item.item_id.clone()), &[]),
    };
    html! {
        button.shot.no-print form="watch" formaction=(address) {
            // A label on the button itself would hide its visible words from people who work by voice.
            span role="img" aria-label=(t!(v, "ui-view-name", name = parts::item_name(v, item))) {}
            (parts::card::picture(v, item))
        }
    }
}

/// A line for each allowed item as soon as its picture is made: its id, a space, and its JPEG in Base64.
async fn pictures(v: &PageRequest) -> Answer {
    let mut passes = passes(v, &allowed(v).await?).await?;
    passes.sort_by_cached_key(|pass| !v.console.previews.has(pass.item));
    let (console, client) = (Arc::clone(&v.console), v.client.clone());
    let lines = stream::iter(passes).map(move |pass| {
        let (console, client) = (Arc::clone(&console), client.clone());
        // In a task, a picture gives its turn back even if the browser takes nothing more.
        tokio::spawn(async move {
            let jpeg = console.previews.picture(&client, pass).await;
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

async fn still_allowed(v: &PageRequest) -> Answer {
    let lines: Vec<_> = allowed(v).await?.iter().map(ItemId::to_string).collect();
    Ok(reply::plain(StatusCode::OK, lines.join("\n")).into())
}

/// Those of the named items that the cluster would now let the person view without a request.
async fn allowed(v: &PageRequest) -> Result<Vec<ItemId>, Stop> {
    let ids = v.item_ids()?;
    if !(1..=limits::PREVIEW_ITEMS_MAX).contains(&ids.len()) {
        return Err(Refusal::invalid(msg!("preview-item-count", max = limits::PREVIEW_ITEMS_MAX)).into());
    }
    let views = may::views(v, &ids, "").await?;
    let free = ids.iter().zip(views).filter(|(_, view)| view.is_free());
    Ok(free.map(|(id, _)| convert::fixed("item", id)).collect::<Result<_, _>>()?)
}

/// Has the cluster record, all at once, those items that this login has not been shown lately.
async fn passes(v: &PageRequest, items: &[ItemId]) -> Result<Vec<Pass>, Stop> {
    let (previews, login) = (&v.console.previews, v.cookie(guard::SESSION));
    let item_ids: Vec<_> =
        items.iter().filter(|item| previews.pass(login, **item).is_none()).map(|item| Bytes::from(*item)).collect();
    if !item_ids.is_empty() {
        // The key of the page's form would bring back an old session, with no new record.
        let begun = v.ask(BeginPreviewRequest { idempotency_key: guard::random(), item_ids }).await?;
        let session = convert::fixed("session_id", &begun.session_id)?;
        for granted in begun.items {
            let item = convert::fixed("item_id", &granted.item_id)?;
            previews.add_pass(login, Pass { session, item, size_bytes: granted.size_bytes });
        }
    }
    Ok(items.iter().filter_map(|item| previews.pass(login, *item)).collect())
}
