//! Makes clients reconnect, so that they ask another broker for metadata. `lifecycle::isolation` decides when.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use net::server::{ServiceReply, next_connection_id};
use protocol::ApiKey;
use tokio::time::sleep;

/// A client that connects to several brokers asks the one that is ready first.
const HANDSHAKE_DELAY: Duration = Duration::from_millis(300);

/// The first connection ID of the current round of reconnections, or 0 if there is none.
#[derive(Debug, Default)]
pub(crate) struct ClientRedirection(AtomicU64);

impl ClientRedirection {
    pub(crate) fn begin_round(&self) {
        self.0.store(next_connection_id(), Relaxed);
    }

    pub(crate) fn end(&self) {
        self.0.store(0, Relaxed);
    }

    /// Calls `handle`, unless the request is from a producer or consumer that connected before this round. Admin
    /// requests are served, because an operator needs them most when the other nodes are down.
    pub(crate) fn dispatch(
        &self,
        connection_id: u64,
        api_key: ApiKey,
        handle: impl FnOnce() -> ServiceReply,
    ) -> ServiceReply {
        let first_id = self.0.load(Relaxed);
        if first_id == 0 {
            return handle();
        }
        if needs_leader(api_key) && connection_id < first_id {
            return ServiceReply::Close("this broker may have been replaced");
        }
        match handle() {
            ServiceReply::Now(frame) if api_key == ApiKey::ApiVersions => {
                ServiceReply::Later(Box::pin(async move {
                    sleep(HANDSHAKE_DELAY).await;
                    Some(frame)
                }))
            }
            reply => reply,
        }
    }
}

const fn needs_leader(api_key: ApiKey) -> bool {
    matches!(
        api_key,
        ApiKey::Produce
            | ApiKey::Fetch
            | ApiKey::ShareFetch
            | ApiKey::FindCoordinator
            | ApiKey::JoinGroup
            | ApiKey::Heartbeat
            | ApiKey::ConsumerGroupHeartbeat
            | ApiKey::ShareGroupHeartbeat
            | ApiKey::StreamsGroupHeartbeat
            | ApiKey::OffsetCommit
            | ApiKey::OffsetFetch
            | ApiKey::InitProducerId
            | ApiKey::AddPartitionsToTxn
            | ApiKey::AddOffsetsToTxn
            | ApiKey::TxnOffsetCommit
            | ApiKey::EndTxn
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_round_closes_only_earlier_connections_of_producers_and_consumers() {
        let redirection = ClientRedirection::default();
        let closes = |id, api_key| {
            let reply = redirection.dispatch(id, api_key, || ServiceReply::None);
            matches!(reply, ServiceReply::Close(_))
        };
        let earlier = next_connection_id();
        redirection.begin_round();
        assert!(closes(earlier, ApiKey::Produce));
        // librdkafka looks for its coordinator on a connection that may carry nothing else.
        assert!(closes(earlier, ApiKey::FindCoordinator));
        assert!(!closes(earlier, ApiKey::DescribeCluster));
        assert!(!closes(next_connection_id(), ApiKey::Produce));
        redirection.end();
        assert!(!closes(earlier, ApiKey::Produce));
    }
}
