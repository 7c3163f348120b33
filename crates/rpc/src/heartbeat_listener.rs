//! Detects running brokers at the port of a controller that has not started yet.

use std::convert::Infallible;
use std::future::ready;
use std::time::Duration;

use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use tonic::Status;
use tonic::body::Body;
use tonic::codegen::http::Request;
use tower::service_fn;

use crate::transport::{IncomingConnections, TransportConfig, builder};

const SESSION_PATH: &str = "/raudal.control.v1.Control/Session";
/// How long the callers have to close their connections afterwards.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(1);

/// Whether a registered broker tries to send a heartbeat within `window`. Every call is refused as unavailable.
pub async fn receives_heartbeat(incoming: IncomingConnections, window: Duration) -> bool {
    let heartbeat = CancellationToken::new();
    let received = heartbeat.clone();
    let service = service_fn(move |request: Request<Body>| {
        if request.uri().path() == SESSION_PATH {
            received.cancel();
        }
        let refusal = Status::unavailable("this controller is starting");
        ready(Ok::<_, Infallible>(refusal.into_http::<Body>()))
    });
    let end = async {
        let _elapsed = timeout(window, heartbeat.cancelled()).await;
    };
    let server = builder(&TransportConfig::default());
    let serving = server.serve_with_incoming_shutdown(service, incoming, end);
    // The controller reports a listener that fails when it starts.
    let _ended = timeout(window + CLOSE_TIMEOUT, serving).await;
    heartbeat.is_cancelled()
}
