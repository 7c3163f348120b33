//! Decides whose replication streams this broker accepts. The port is often the clients' own.
//!
//! ```text
//!  Hello ─► this cluster, this process? ─► token ─► the leader's process, as the metadata know it ─► accepted
//! ```

use metadata::MetadataImage;
use replication::LeaderStatus;
use rpc::replication::{IncarnationToken, StreamHello};
use types::{BrokerEpoch, NodeId};

use crate::replica::ReplicationState;

/// Streams at once. Each leader has up to three; more are leftovers of broken connections.
const STREAMS_MAX: usize = 1024;

/// Why a stream is rejected. The reason is logged, and never sent to the caller.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum StreamAdmissionError {
    #[error("the caller expects another cluster, {0}")]
    OtherCluster(String),
    #[error("the caller expects broker {0}")]
    OtherBroker(NodeId),
    #[error("the caller expects another process of this broker, with broker epoch {0}")]
    OtherProcess(BrokerEpoch),
    #[error("the caller's token is missing or wrong, so it is not a broker of this cluster")]
    Token,
    #[error("another process is registered under its id")]
    Replaced,
    #[error("there are too many streams")]
    TooMany,
}

impl StreamAdmissionError {
    /// Whether it does not pass by itself: an address leads to the wrong broker, or the caller is no broker.
    pub(super) const fn needs_attention(&self) -> bool {
        matches!(
            self,
            Self::OtherCluster(_) | Self::OtherBroker(_) | Self::Token
        )
    }
}

/// Whether a caller may open a stream beside `stream_count` others.
pub(super) fn check(
    state: &ReplicationState,
    hello: &StreamHello,
    stream_count: usize,
) -> Result<(), StreamAdmissionError> {
    if hello.cluster_id != state.core.cluster_id() {
        return Err(StreamAdmissionError::OtherCluster(hello.cluster_id.clone()));
    }
    if hello.follower != state.core.node_id() {
        return Err(StreamAdmissionError::OtherBroker(hello.follower));
    }
    if hello.follower_broker_epoch != state.core.broker_epoch() {
        return Err(StreamAdmissionError::OtherProcess(
            hello.follower_broker_epoch,
        ));
    }
    let image = state.core.image();
    let Some(own) = image.broker(state.core.node_id()) else {
        // The cluster has forgotten this broker.
        return Err(StreamAdmissionError::OtherProcess(
            hello.follower_broker_epoch,
        ));
    };
    if hello.token != Some(IncarnationToken::of(own.incarnation)) {
        return Err(StreamAdmissionError::Token);
    }
    if standing(&image, hello.leader, hello.leader_broker_epoch) == LeaderStatus::Replaced {
        return Err(StreamAdmissionError::Replaced);
    }
    if stream_count >= STREAMS_MAX {
        return Err(StreamAdmissionError::TooMany);
    }
    Ok(())
}

/// What this broker's metadata say of a process that leads.
pub(super) fn standing(image: &MetadataImage, leader: NodeId, epoch: BrokerEpoch) -> LeaderStatus {
    let registered = image.broker(leader).map(|broker| broker.epoch);
    LeaderStatus::of(epoch, registered, image.offset())
}
