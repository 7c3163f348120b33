//! A long-lived gRPC channel that does not stay connected to the wrong node.

use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use tokio::time::Instant;
use tonic::Status;
use tonic::body::Body;
use tonic::codegen::http::{Request, Response};
use tonic::transport::{Channel, Error};
use tower::{Service, ServiceExt as _};
use types::ErrorCode;

use super::{PeerConnector, TransportConfig};
use crate::status::error_code;

/// The least time between two reconnects, because rejections can continue for minutes and each new connection costs a
/// DNS lookup and a handshake.
const RECONNECT_INTERVAL: Duration = Duration::from_secs(1);

/// A channel that also reconnects when its peer is another voter or in another cluster. Clones share the connection.
///
/// DNS can return a peer's former address after another node has received it, as happens to pods. That node rejects
/// every call but keeps the connection open, and only a new connection resolves the name again.
#[derive(Debug, Clone)]
pub struct PeerChannel(Arc<Mutex<ChannelState>>);

#[derive(Debug)]
struct ChannelState {
    connector: PeerConnector,
    config: TransportConfig,
    channel: Channel,
    created: Instant,
}

impl PeerChannel {
    /// Connects at the first call, like [`PeerConnector::channel`].
    #[must_use]
    pub fn new(connector: &PeerConnector, config: &TransportConfig) -> Self {
        Self(Arc::new(Mutex::new(ChannelState {
            connector: connector.clone(),
            config: config.clone(),
            channel: connector.channel(config),
            created: Instant::now(),
        })))
    }

    /// Makes the next call open a new connection, unless the current one is recent. Calls in progress continue.
    pub(crate) fn reconnect(&self) {
        let mut state = self.0.lock();
        if state.created.elapsed() >= RECONNECT_INTERVAL {
            state.channel = state.connector.channel(&state.config);
            state.created = Instant::now();
        }
    }
}

impl Service<Request<Body>> for PeerChannel {
    type Response = Response<Body>;
    type Error = Error;
    type Future = BoxFuture<'static, Result<Self::Response, Error>>;

    /// Always ready, because each call waits for the channel that is current at that time.
    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Error>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: Request<Body>) -> Self::Future {
        let this = self.clone();
        let channel = self.0.lock().channel.clone();
        Box::pin(async move {
            let response = channel.oneshot(request).await?;
            // A server checks identities before it sends a message, so gRPC puts that status in the headers.
            let status = Status::from_header_map(response.headers());
            if matches!(
                status.as_ref().and_then(error_code),
                Some(ErrorCode::InvalidVoterKey | ErrorCode::InconsistentClusterId)
            ) {
                this.reconnect();
            }
            Ok(response)
        })
    }
}
