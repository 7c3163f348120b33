//! The settings and the loop of a server.

use std::future::Future;

use tonic::service::Routes;
use tonic::transport::Server;

use super::{IncomingConnections, TransportConfig};

/// A server builder with these timeouts and windows.
pub fn builder(config: &TransportConfig) -> Server {
    Server::builder()
        .http2_keepalive_interval(Some(config.keepalive_interval))
        .http2_keepalive_timeout(Some(config.keepalive_timeout))
        .initial_stream_window_size(config.stream_window_bytes)
        .initial_connection_window_size(config.connection_window_bytes)
        .max_frame_size(config.frame_bytes_max)
        .max_concurrent_streams(config.concurrent_streams_max)
}

/// Serves the routes on every incoming connection. When `stop` resolves, it accepts nothing more and waits for the
/// requests in progress. Services with endless streams have to end these themselves on the same signal.
///
/// # Errors
/// A failure to accept that does not concern a single connection only.
pub async fn serve(
    routes: Routes,
    incoming: IncomingConnections,
    config: &TransportConfig,
    stop: impl Future<Output = ()>,
) -> Result<(), tonic::transport::Error> {
    builder(config)
        .add_routes(routes)
        .serve_with_incoming_shutdown(incoming, stop)
        .await
}
