//! Serves the requests of other brokers about transactions and schemas.

use std::sync::Arc;

use protocol::messages::add_partitions_to_txn::AddPartitionsToTxnRequest;
use protocol::messages::write_txn_markers::WriteTxnMarkersRequest;
use protocol::{ApiKey, Message, frame};
use rpc::requests::{
    IncarnationToken, InterBrokerHandler, InterBrokerRequest, InterBrokerResponse,
};

use crate::coordinators::transaction::{add_batched, find_by_id, write_requested};
use crate::schema_registry;
use crate::state::BrokerState;

/// Handles requests from callers that have presented this broker's token. Client ACLs and quotas do not apply.
#[derive(Debug)]
pub(crate) struct BrokerRpcHandler(pub(crate) Arc<BrokerState>);

impl InterBrokerHandler for BrokerRpcHandler {
    fn admits(&self, token: IncarnationToken) -> bool {
        let image = self.0.image();
        let own = image.broker(self.0.node_id());
        own.is_some_and(|broker| token == IncarnationToken::of(broker.incarnation))
    }

    fn handle(&self, request: InterBrokerRequest) -> InterBrokerResponse {
        let state = &self.0;
        match ApiKey::from_wire(request.api_key) {
            Some(ApiKey::AddPartitionsToTxn) => serve(request, |it: AddPartitionsToTxnRequest| {
                add_batched(state, it, &find_by_id)
            }),
            Some(ApiKey::WriteTxnMarkers) => serve(request, |it: WriteTxnMarkersRequest| {
                write_requested(state, it)
            }),
            None if request.api_key == schema_registry::API_KEY => {
                Box::pin(schema_registry::for_broker(Arc::clone(state), request.body))
            }
            _ => Box::pin(std::future::ready(None)),
        }
    }
}

fn serve<R: Message, F>(
    request: InterBrokerRequest,
    start: impl FnOnce(R) -> F,
) -> InterBrokerResponse
where
    F: Future<Output: Message> + Send + 'static,
{
    let version = request.version;
    let started = frame::decode_body(request.body, version).ok().map(start);
    Box::pin(async move { frame::encode_body(&started?.await, version).ok() })
}
