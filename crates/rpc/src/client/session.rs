//! The heartbeats of a registered broker.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Status, Streaming};
use types::{BrokerEpoch, DirectoryId, NodeId};

use super::attempts::ControllerAttempts;
use super::convert;
use super::model::{HeartbeatResult, HeartbeatState};
use super::pool::{CommitProof, ControllerCallKind, ControllerPeer, ControllerPool};
use crate::Error;
use crate::proto::control::v1 as wire;
use crate::wire_uuid::uuid_to_wire;

/// The stream of a registration to the active controller. It is opened again when the connection breaks or another
/// controller becomes active.
///
/// Dropping the session ends the stream. The controller takes that as a sign that the broker may be dead.
#[derive(Debug)]
pub struct BrokerSession {
    pool: Arc<ControllerPool>,
    broker_id: NodeId,
    broker_epoch: BrokerEpoch,
    sequence: u64,
    open: Option<OpenStream>,
    on_end: Option<OnEnd>,
}

/// Called when a stream ends.
struct OnEnd(Box<dyn Fn() + Send + Sync>);

impl fmt::Debug for OnEnd {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("OnEnd")
    }
}

#[derive(Debug)]
struct OpenStream {
    peer_index: usize,
    heartbeats: mpsc::Sender<wire::Heartbeat>,
    replies: Streaming<wire::HeartbeatReply>,
}

impl BrokerSession {
    pub(super) const fn new(
        pool: Arc<ControllerPool>,
        broker_id: NodeId,
        broker_epoch: BrokerEpoch,
    ) -> Self {
        Self {
            pool,
            broker_id,
            broker_epoch,
            sequence: 0,
            open: None,
            on_end: None,
        }
    }

    /// Sets a function that is called at once when a stream ends, between two heartbeats or while one waits for its
    /// answer.
    #[must_use]
    pub fn on_end(mut self, act: impl Fn() + Send + Sync + 'static) -> Self {
        self.on_end = Some(OnEnd(Box::new(act)));
        self
    }

    fn close(&mut self) {
        let was_open = self.open.take().is_some();
        if let Some(OnEnd(act)) = self.on_end.as_ref().filter(|_| was_open) {
            act();
        }
    }

    /// Sends a heartbeat and waits for its answer. Finds the active controller if necessary.
    ///
    /// # Errors
    /// `StaleBrokerEpoch` or `BrokerIdNotRegistered`: the registration has been replaced, register again.
    /// [`Error::NoController`] after `timeout`: keep trying.
    ///
    /// # Cancel safety
    /// The controller may have received the heartbeat. The next call begins again.
    pub async fn heartbeat(
        &mut self,
        state: &HeartbeatState,
        timeout: Duration,
    ) -> Result<HeartbeatResult, Error> {
        let pool = Arc::clone(&self.pool);
        let try_timeout = pool.config().heartbeat_try_timeout;
        let mut attempts = ControllerAttempts::within(&pool, timeout).with_try_timeout(try_timeout);
        loop {
            let beat = attempts
                .bound(self.try_heartbeat(attempts.peer(), state))
                .await;
            match beat {
                Ok(answer) => return Ok(answer),
                Err(status) => {
                    self.close();
                    attempts.on_failure(&status).await?;
                }
            }
        }
    }

    /// Resolves when the stream breaks, or at once if there is none. The caller should then send a heartbeat, which
    /// opens a new stream.
    ///
    /// # Cancel safety
    /// Cancel-safe.
    pub async fn broken(&mut self) {
        while let Some(open) = &mut self.open {
            // Late answers to heartbeats that have timed out are ignored.
            if let Ok(Some(_stale)) = open.replies.message().await {
                continue;
            }
            self.close();
        }
    }

    async fn try_heartbeat(
        &mut self,
        peer: &ControllerPeer,
        state: &HeartbeatState,
    ) -> Result<HeartbeatResult, Status> {
        self.sequence += 1;
        let sequence = self.sequence;
        let heartbeat = self.to_wire(state);
        let open = match &mut self.open {
            Some(open) => open,
            none => none.insert(OpenStream::on(peer, &self.pool).await?),
        };
        let gone = || Status::unavailable("the session stream has ended");
        if open.heartbeats.send(heartbeat).await.is_err() {
            // The status at the end of the stream has the reason.
            return Err(open.replies.message().await.err().unwrap_or_else(gone));
        }
        loop {
            let reply = open.replies.message().await?.ok_or_else(gone)?;
            if reply.sequence == sequence {
                if let Some(offset) = reply.proven_offset {
                    let peer_index = open.peer_index;
                    self.pool.on_proof(CommitProof { offset, peer_index });
                }
                return Ok(convert::heartbeat_from_wire(reply));
            }
        }
    }

    fn to_wire(&self, state: &HeartbeatState) -> wire::Heartbeat {
        let ids = |ids: &[DirectoryId]| ids.iter().map(|id| uuid_to_wire(id.0)).collect();
        wire::Heartbeat {
            broker_id: self.broker_id.0,
            broker_epoch: self.broker_epoch.0,
            metadata_offset: state.metadata_offset,
            want_fence: state.want_fence,
            want_shutdown: state.want_shutdown,
            offline_log_dirs: ids(&state.offline_log_dirs),
            cordoned_log_dirs: ids(&state.cordoned_log_dirs),
            sequence: self.sequence,
            health: state.health.as_ref().map(Into::into),
            image_hash: state.image_hash.map(|image| wire::ImageHash {
                offset: image.offset,
                hash: image.hash,
            }),
        }
    }
}

impl OpenStream {
    async fn on(peer: &ControllerPeer, pool: &ControllerPool) -> Result<Self, Status> {
        let (heartbeats, receiver) = mpsc::channel(1);
        let mut stub = peer.stub(ControllerCallKind::Session, pool).await?;
        let replies = stub.session(ReceiverStream::new(receiver)).await?;
        Ok(Self {
            peer_index: peer.index(),
            heartbeats,
            replies: replies.into_inner(),
        })
    }
}
