//! Makes clients reconnect, so that they ask another broker for metadata. `lifecycle::isolation` decides when.

use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwapOption;
use net::server::{ConnectionContext, ServiceReply};
use protocol::ApiKey;
use tokio::time::{Instant, sleep};

/// A client that connects to several brokers asks the one that is ready first.
const HANDSHAKE_DELAY: Duration = Duration::from_millis(300);

/// When the current round of reconnections began, if there is one.
#[derive(Debug, Default)]
pub(crate) struct ClientRedirection(ArcSwapOption<Instant>);

impl ClientRedirection {
    pub(crate) fn begin_round(&self) {
        self.0.store(Some(Arc::new(Instant::now())));
    }

    pub(crate) fn end(&self) {
        if self.0.load().is_some() {
            self.0.store(None);
        }
    }

    /// Calls `handle`, unless the request is from a producer or consumer that connected before this round. Admin
    /// requests are served, because an operator needs them most when the other nodes are down.
    pub(crate) fn dispatch(
        &self,
        connection: &ConnectionContext,
        api_key: ApiKey,
        handle: impl FnOnce() -> ServiceReply,
    ) -> ServiceReply {
        let Some(began) = self.0.load().as_deref().copied() else {
            return handle();
        };
        if needs_leader(api_key) && connection.opened.is_none_or(|opened| opened < began) {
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
