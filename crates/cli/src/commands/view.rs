//! `strongroom view`: one item, shown to a player on this machine: of an approved request, or where the regulation
//! gives a standing view 直接查阅.
//!
//! It serves for as long as the command runs: a player may be paused for hours and goes on, at another node where need be.

use std::sync::Arc;

use clap::Args;
use serde_json::json;
use strongroom_client::Failure;
use strongroom_film::player::Server;
use strongroom_proto::access::BeginViewRequest;
use strongroom_proto::request;
use strongroom_terminal::session::{Globals, UsualRole};
use strongroom_terminal::{parse, signals};
use strongroom_types::{IdempotencyKey, ItemId, RequestId, SessionId, msg, with_causes};

#[derive(Debug, Args)]
#[command(allow_missing_positional = true)]
pub(crate) struct View {
    request: Option<RequestId>,
    item: ItemId,
    #[arg(long, value_name = "TEXT", required_unless_present = "request", conflicts_with = "request")]
    reason: Option<String>,
    #[arg(long = "field", value_parser = parse::parse_name_and_value, value_name = "NAME=VALUE", requires = "request")]
    fields: Vec<(String, String)>,
}

impl View {
    /// Serves the item until Ctrl-C.
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let output = globals.output();
        let client =
            globals.connect_client(if self.request.is_some() { UsualRole::Archivist } else { UsualRole::UnitHead })?;
        if let Some(request) = self.request {
            crate::protected::warn_if_request_has_protected_items(globals, &client, request).await?;
        }
        let key: IdempotencyKey =
            hex::encode(rand::random::<[u8; 16]>()).parse().expect("hexadecimal digits are a name");

        let request = request!(BeginViewRequest {
            idempotency_key: key.to_string(),
            request_id: self.request,
            item_id: self.item,
            reason: self.reason,
            registered: parse::collect_unique_pairs(self.fields)?
        });
        let begun = client.ask(request).await?;
        let session = SessionId::try_from(begun.session_id.as_ref())
            .map_err(|error| Failure::from_operation_and_cause(msg!("view-session-unreadable"), with_causes!(error)))?;
        let granted = begun.item.ok_or_else(|| Failure::failed(msg!("view-no-item-granted")))?;
        let server = Server::bind(client.clone(), session, self.item, &granted, Arc::new(output)).await?;
        let address = server.url().to_owned();

        let json = json!({ "address": address, "session": session.to_string(), "record": begun.record_seq });
        output.print_json_or_text(&json, |page| page.write_line(&address))?;
        output.warn(msg!("hint-open-in-player"));
        tokio::select! {
            () = server.run() => {}
            // A paused player keeps its connection for as long as it likes: nobody waits for it.
            () = signals::wait_for_termination() => {}
        }
        let end_key = format!("{key}-end").parse().expect("a name and a suffix are a name");
        client.end_session(&end_key, session, true).await?;
        Ok(())
    }
}
