//! A long-lived gRPC channel that does not stay connected to the wrong node.

use std::sync::Arc;
use std::task::{Context, Poll};

use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use tonic::body::Body;
use tonic::codegen::http::{Request, Response};
use tonic::transport::{Channel, Error};
use tower::{Service, ServiceExt as _};

use super::{PeerConnector, TransportConfig};

/// Consecutive rejections after which the connection is replaced. The right peer rejects calls too, for example
/// during an election, and a new connection costs a DNS lookup and a handshake.
const REJECTIONS_MAX: u32 = 10;

/// A channel that also reconnects when its peer keeps rejecting calls. Clones share the connection.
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
    rejections: u32,
}

impl PeerChannel {
    /// Connects at the first call, like [`PeerConnector::channel`].
    #[must_use]
    pub fn new(connector: &PeerConnector, config: &TransportConfig) -> Self {
        Self(Arc::new(Mutex::new(ChannelState {
            connector: connector.clone(),
            config: config.clone(),
            channel: connector.channel(config),
            rejections: 0,
        })))
    }
}

impl ChannelState {
    fn on_response(&mut self, response: &Response<Body>) {
        // gRPC sends the status in the headers if a call fails before its first message.
        let status = response.headers().get("grpc-status");
        let is_rejected = status.is_some_and(|code| code != "0");
        self.rejections = if is_rejected { self.rejections + 1 } else { 0 };
        if self.rejections == REJECTIONS_MAX {
            // Calls and streams in progress keep the former connection open until they end.
            self.channel = self.connector.channel(&self.config);
            self.rejections = 0;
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
        let state = Arc::clone(&self.0);
        let channel = state.lock().channel.clone();
        Box::pin(async move {
            let response = channel.oneshot(request).await?;
            state.lock().on_response(&response);
            Ok(response)
        })
    }
}
