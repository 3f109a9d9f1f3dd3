//! Asks a node to delete an item, which no node offers, so that people can see the refusal.

use std::time::Duration;

use strongroom_proto::catalog::{ShowItemRequest, ShowItemResponse};
use strongroom_proto::status;
use strongroom_types::{ItemId, Message, Reason, Refusal, msg, with_causes};

use crate::call::Endpoint;
use crate::{Client, ClientSettings, Context, Failure};

/// A call that no node offers. It is made all the same, so that its refusal can be seen.
const DELETE_ITEM: &str = "/strongroom.catalog.v1.CatalogService/DeleteItem";

/// The refusal that asking to delete an item is answered with. Fails only if the call could not be made.
pub async fn request_delete_for_refusal(
    context: &Context,
    identity: Option<&str>,
    item: ItemId,
) -> Result<Failure, Failure> {
    let client = Client::connect_with(context, identity, ClientSettings::for_command())?;
    let mut last = Failure::failed(msg!("delete-no-node-asked"));
    for node in client.per_node_clients(Duration::ZERO) {
        let Endpoint { address: endpoint, channel } = node.current_endpoint()?;
        let mut grpc = tonic::client::Grpc::new(channel);
        if let Err(error) = grpc.ready().await {
            last =
                Failure::from_operation_and_cause(msg!("delete-endpoint-unreachable", endpoint), with_causes!(error));
            continue;
        }
        let request = ShowItemRequest { item_id: item.into() };
        let codec = tonic_prost::ProstCodec::<ShowItemRequest, ShowItemResponse>::default();
        let path = http::uri::PathAndQuery::from_static(DELETE_ITEM);
        match grpc.unary(tonic::Request::new(request), path, codec).await {
            Ok(_) => return Ok(Failure::failed(msg!("delete-call-answered"))),
            Err(status) if strongroom_net::channel::is_connection_failure(&status) => {
                last = Failure::failed(msg!(
                    "delete-call-failed",
                    endpoint,
                    error = Message::english_prose(status.message())
                ));
            }
            Err(status) => {
                let refusal = status::to_refusal(&status);
                // The node cannot know that this call is no mistake, and also advises to install its release.
                let is_expected = refusal.reason == Reason::NoSuchAct;
                let remedy = if is_expected { msg!("hint-use-disposal-process") } else { refusal.remedy };
                return Ok(Refusal { remedy, ..refusal }.into());
            }
        }
    }
    Err(last)
}
