//! Makes clients reconnect, so that they ask another broker for metadata. `lifecycle::isolation` decides when.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use net::server::{ClientLibrary, ConnectionContext, ServiceReply, next_connection_id};
use protocol::ApiKey;
use tokio::sync::Notify;
use tokio::time::sleep;

/// A client that connects to several brokers asks the one that is ready first.
const HANDSHAKE_DELAY: Duration = Duration::from_millis(300);

const CLOSE_REASON: &str = "this broker may have been replaced";

/// The rounds of reconnections.
#[derive(Debug, Default)]
pub(crate) struct ClientRedirection {
    /// The first connection ID of the current round, or 0 if there is none.
    first_id: AtomicU64,
    is_early: AtomicBool,
    round_began: Notify,
}

impl ClientRedirection {
    /// In early rounds, the broker also avoids naming leaders and coordinators. A client that it sends back here loses a round.
    pub(crate) fn set_early(&self, is_early: bool) {
        self.is_early.store(is_early, Relaxed);
    }

    pub(crate) fn begin_round(&self) {
        self.first_id.store(next_connection_id(), Relaxed);
        self.round_began.notify_waiters();
    }

    /// Returns the reply for a request that is still waiting when the next round begins.
    pub(crate) async fn interruption(&self) -> ServiceReply {
        self.round_began.notified().await;
        ServiceReply::Close(CLOSE_REASON)
    }

    pub(crate) fn end(&self) {
        self.first_id.store(0, Relaxed);
    }

    /// Calls `handle`, unless the request is from a producer or consumer that connected before this round. Admin
    /// requests are served, because an operator needs them most when the other nodes are down.
    pub(crate) fn dispatch(
        &self,
        connection: &ConnectionContext,
        api_key: ApiKey,
        handle: impl FnOnce() -> ServiceReply,
    ) -> ServiceReply {
        let first_id = self.first_id.load(Relaxed);
        if first_id == 0 {
            return handle();
        }
        let (is_early, is_old) = (self.is_early.load(Relaxed), connection.id < first_id);
        let closes = match api_key {
            ApiKey::FindCoordinator => is_early || is_old,
            // The client may have come from another broker of the same cut-off rack.
            ApiKey::Metadata => is_early && is_old,
            _ => needs_leader(api_key) && is_old,
        };
        if closes {
            return ServiceReply::Close(CLOSE_REASON);
        }
        match handle() {
            ServiceReply::Now(frame) if api_key == ApiKey::ApiVersions => {
                // librdkafka looks for its coordinator on any open connection, and waits for half a second after each failure.
                // Java's producer doubles its backoff with each attempt that it makes here. Both retry a refused connection.
                let is_refused = is_early
                    && matches!(
                        connection.library(),
                        ClientLibrary::Librdkafka(_) | ClientLibrary::Java(_)
                    );
                ServiceReply::Later(Box::pin(async move {
                    sleep(HANDSHAKE_DELAY).await;
                    (!is_refused).then_some(frame)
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
    fn a_round_closes_earlier_connections_of_producers_and_consumers() {
        let redirection = ClientRedirection::default();
        let closes = |id, api_key| {
            let address = ([127, 0, 0, 1], 1).into();
            let connection = ConnectionContext {
                id,
                peer: address,
                local: address,
                listener: "TEST".into(),
                opened: None,
                principal: None,
                has_delegation_token: false,
                entry: None,
            };
            let reply = redirection.dispatch(&connection, api_key, || ServiceReply::None);
            matches!(reply, ServiceReply::Close(_))
        };
        let earlier = next_connection_id();
        redirection.begin_round();
        assert!(closes(earlier, ApiKey::Produce));
        // librdkafka looks for its coordinator on a connection that may carry nothing else.
        assert!(closes(earlier, ApiKey::FindCoordinator));
        assert!(!closes(earlier, ApiKey::DescribeCluster));
        assert!(!closes(next_connection_id(), ApiKey::Produce));
        for is_early in [true, false] {
            redirection.set_early(is_early);
            assert_eq!(closes(earlier, ApiKey::Metadata), is_early);
            assert_eq!(
                closes(next_connection_id(), ApiKey::FindCoordinator),
                is_early
            );
            assert!(!closes(next_connection_id(), ApiKey::Metadata));
            redirection.begin_round();
        }
        redirection.end();
        assert!(!closes(earlier, ApiKey::Produce));
    }
}
