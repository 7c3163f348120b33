//! Serves the requests of other brokers about transactions, share groups, compaction, repairs and schemas.

use std::future::ready;
use std::sync::Arc;

use protocol::messages::add_partitions_to_txn::AddPartitionsToTxnRequest;
use protocol::messages::delete_share_group_state::DeleteShareGroupStateRequest;
use protocol::messages::initialize_share_group_state::InitializeShareGroupStateRequest;
use protocol::messages::read_share_group_state::ReadShareGroupStateRequest;
use protocol::messages::read_share_group_state_summary::ReadShareGroupStateSummaryRequest;
use protocol::messages::write_share_group_state::WriteShareGroupStateRequest;
use protocol::{ApiKey, Message, frame};
use rpc::proto::requests::v1::{
    CleanOffsetRequest, LeaderTransferRequest, RepairFetchRequest, StrayLogsRequest,
};
use rpc::requests::{
    CallOrigin, IncarnationToken, InterBrokerHandler, InterBrokerRequest, InterBrokerResponse,
    PrivateRequest,
};

use crate::coordinators::group::end_offsets::serve_list_offsets;
use crate::coordinators::share_state::service::ShareStateApi;
use crate::coordinators::transaction::{
    InterBrokerMarkersRequest, add_batched, find_by_id, write_requested,
};
use crate::replica::{clean_offsets, repair_fetch, strays};
use crate::schema_registry;
use crate::shares::dead_letters::serve_produce;
use crate::state::BrokerState;

/// Handles requests from callers that have presented this broker's token. Client ACLs and quotas do not apply.
#[derive(Debug)]
pub(crate) struct BrokerRpcHandler(pub(crate) Arc<BrokerState>);

impl InterBrokerHandler for BrokerRpcHandler {
    /// The token alone is not enough: a copy of the cluster has it too, and could write transaction markers.
    fn admits(&self, origin: CallOrigin, token: IncarnationToken) -> bool {
        let image = self.0.core.metadata_cache.newest();
        let (own, caller) = (
            image.broker(self.0.core.node_id()),
            image.broker(origin.node),
        );
        own.is_some_and(|broker| token == IncarnationToken::of(broker.incarnation))
            && caller.is_some_and(|broker| broker.epoch == origin.broker_epoch)
    }

    fn handle(&self, request: InterBrokerRequest) -> InterBrokerResponse {
        let state = &self.0;
        match ApiKey::from_wire(request.api_key) {
            Some(ApiKey::AddPartitionsToTxn) => serve(request, |it: AddPartitionsToTxnRequest| {
                add_batched(&state.coordinators, it, &find_by_id)
            }),
            Some(ApiKey::WriteTxnMarkers) => serve(request, |it: InterBrokerMarkersRequest| {
                write_requested(&state.coordinators, it.body, &it.leader_epochs)
            }),
            Some(ApiKey::InitializeShareGroupState) => {
                serve_share_state::<InitializeShareGroupStateRequest>(state, request)
            }
            Some(ApiKey::ReadShareGroupState) => {
                serve_share_state::<ReadShareGroupStateRequest>(state, request)
            }
            Some(ApiKey::WriteShareGroupState) => {
                serve_share_state::<WriteShareGroupStateRequest>(state, request)
            }
            Some(ApiKey::DeleteShareGroupState) => {
                serve_share_state::<DeleteShareGroupStateRequest>(state, request)
            }
            Some(ApiKey::ReadShareGroupStateSummary) => {
                serve_share_state::<ReadShareGroupStateSummaryRequest>(state, request)
            }
            Some(ApiKey::ListOffsets) => serve(request, |list| {
                ready(serve_list_offsets(&state.coordinators, &list))
            }),
            Some(ApiKey::Produce) => {
                serve(request, |produce| serve_produce(&state.shares, produce))
            }
            _ => match request.api_key {
                RepairFetchRequest::API_KEY => {
                    serve_private(request, |fetch: RepairFetchRequest| {
                        repair_fetch::serve(Arc::clone(&state.replication), fetch)
                    })
                }
                StrayLogsRequest::API_KEY => serve_private(request, |query: StrayLogsRequest| {
                    ready(strays::serve(&state.replication, &query))
                }),
                CleanOffsetRequest::API_KEY => {
                    serve_private(request, |query: CleanOffsetRequest| {
                        ready(clean_offsets::serve(&state.replication, &query))
                    })
                }
                LeaderTransferRequest::API_KEY => serve_private(request, |transfer| {
                    state.core.leader_transfers.serve(transfer)
                }),
                schema_registry::API_KEY => {
                    Box::pin(schema_registry::for_broker(Arc::clone(state), request.body))
                }
                _ => Box::pin(ready(None)),
            },
        }
    }
}

fn serve_private<R: PrivateRequest, F>(
    request: InterBrokerRequest,
    start: impl FnOnce(R) -> F,
) -> InterBrokerResponse
where
    F: Future<Output = Option<R::Response>> + Send + 'static,
{
    let started = R::from_wire(request).map(start);
    Box::pin(async move { Some(R::response_to_wire(&started?.await?)) })
}

fn serve_share_state<R: ShareStateApi + 'static>(
    state: &BrokerState,
    request: InterBrokerRequest,
) -> InterBrokerResponse {
    serve(request, |decoded: R| {
        decoded.serve(&state.coordinators, Ok(()))
    })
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
