//! Requests to the controller about tiered storage. Proposals that arrive during one request share the next one.

use std::time::Duration;

use metadata::{TieredState, v1};
use parking_lot::Mutex;
use rpc::remote_storage::PROPOSALS_MAX;
use rpc::{RemoteStorageChange, RemoteStorageRequest, TieredStateProposal};
use tokio::sync::{mpsc, oneshot};
use tokio::time::timeout;
use tracing::debug;
use types::{ErrorCode, LeaderEpoch, PartitionIndex, TopicId};

use super::RemoteDeps;

/// How long a request waits for the controller, and then for the image. Clients time out after 30 s by default.
const STEP_TIMEOUT: Duration = Duration::from_secs(10);
/// How long a proposal may take, including its time in the queue.
const PROPOSAL_TIMEOUT: Duration = Duration::from_secs(25);

type QueuedProposal = (TieredStateProposal, oneshot::Sender<ErrorCode>);

/// The proposals that wait for the next request. Any thread may add one.
#[derive(Debug)]
pub(super) struct TieredProposalQueue {
    sender: mpsc::Sender<QueuedProposal>,
    /// Taken by [`TieredProposalQueue::run`].
    receiver: Mutex<Option<mpsc::Receiver<QueuedProposal>>>,
}

impl TieredProposalQueue {
    pub(super) fn new() -> Self {
        let (sender, receiver) = mpsc::channel(PROPOSALS_MAX);
        Self {
            sender,
            receiver: Mutex::new(Some(receiver)),
        }
    }

    /// Sends the proposals, one request at a time, until it is dropped.
    pub(super) async fn run(&self, state: &RemoteDeps) {
        let Some(mut receiver) = self.receiver.lock().take() else {
            return;
        };
        let mut queued = Vec::new();
        while receiver.recv_many(&mut queued, PROPOSALS_MAX).await > 0 {
            let awaited = queued.drain(..).filter(|(_, reply)| !reply.is_closed());
            let (proposals, replies): (Vec<_>, Vec<_>) = awaited.unzip();
            if proposals.is_empty() {
                continue;
            }
            let change = RemoteStorageChange::TieredStates(proposals);
            let result = state
                .alter_remote_storage(change, v1::Cause::default())
                .await;
            let codes = result.unwrap_or_else(|error| {
                debug!(%error, "cannot commit tiered storage states");
                vec![error.code().unwrap_or(ErrorCode::RequestTimedOut); replies.len()]
            });
            for (reply, code) in replies.into_iter().zip(codes) {
                let _is_awaited = reply.send(code).is_ok();
            }
        }
    }
}

impl RemoteDeps {
    /// Commits the next pointer of a partition that this broker leads, and waits until the local image has the commit.
    ///
    /// # Errors
    /// The code of a [`rpc::TieredStateError`]; the local image then shows the reason. After `RequestTimedOut`, the state
    /// may still be committed.
    ///
    /// # Cancel safety
    /// A dropped proposal may still be committed.
    pub(crate) async fn propose_tiered_state(
        &self,
        (topic_id, partition): (TopicId, PartitionIndex),
        leader_epoch: LeaderEpoch,
        state: TieredState,
    ) -> Result<(), ErrorCode> {
        let remote = self.manager.as_ref().ok_or(ErrorCode::KafkaStorageError)?;
        let proposal = TieredStateProposal {
            topic_id,
            partition,
            leader_epoch,
            state,
        };
        let (reply, response) = oneshot::channel();
        let proposed = async {
            remote.proposals.sender.send((proposal, reply)).await.ok()?;
            response.await.ok()
        };
        match timeout(PROPOSAL_TIMEOUT, proposed).await {
            Ok(Some(ErrorCode::None)) => Ok(()),
            Ok(Some(code)) => Err(code),
            Ok(None) | Err(_) => Err(ErrorCode::RequestTimedOut),
        }
    }

    /// Commits a change, and waits until the local image has it. Returns the codes of its proposals, if it has any.
    ///
    /// # Cancel safety
    /// A dropped change may still be committed.
    pub(crate) async fn alter_remote_storage(
        &self,
        change: RemoteStorageChange,
        cause: v1::Cause,
    ) -> Result<Vec<ErrorCode>, rpc::Error> {
        let request = RemoteStorageRequest {
            broker: self.core.node_id(),
            broker_epoch: self.core.broker_epoch(),
            cause,
            change,
        };
        let response = self
            .core
            .controllers
            .alter_remote_storage(&request, STEP_TIMEOUT)
            .await?;
        let offset = response.metadata_offset;
        if !self
            .core
            .metadata_cache
            .wait_for(offset, STEP_TIMEOUT)
            .await
        {
            return Err(rpc::Error::NoController {
                waited: STEP_TIMEOUT,
                last: "the change was decided, but this broker has not applied it yet".to_owned(),
            });
        }
        Ok(response.error_codes)
    }
}
