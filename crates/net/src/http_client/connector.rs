//! Opens the connections of hyper's pool: directly, to a proxy, or through a proxy's tunnel.

use std::error::Error as StdError;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use http::Uri;
use hyper_util::client::legacy::connect::HttpConnector as TcpConnector;
use hyper_util::client::legacy::connect::proxy::Tunnel;
use hyper_util::rt::TokioIo;
use tokio::io::BufReader;
use tokio::time::timeout;
use tower::Service;

use super::HttpClientOptions;
use super::download::{BodyLength, DownloadStream, READ_BYTES};
use super::socket::{HttpSocket, limit_unsent_bytes};

pub(super) type BoxError = Box<dyn StdError + Send + Sync>;

#[derive(Clone, Debug)]
pub(super) struct HttpSocketConnector(pub(super) Arc<HttpClientOptions>);

impl Service<Uri> for HttpSocketConnector {
    type Response = TokioIo<HttpSocket>;
    type Error = BoxError;
    type Future = Pin<Box<dyn Future<Output = Result<Self::Response, BoxError>> + Send>>;

    fn poll_ready(&mut self, _context: &mut Context<'_>) -> Poll<Result<(), BoxError>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, uri: Uri) -> Self::Future {
        let options = Arc::clone(&self.0);
        Box::pin(async move { connect(&options, &uri).await.map(TokioIo::new) })
    }
}

/// Each step has a timeout, because the pool can finish a connection in the background, where no request's deadline applies.
async fn connect(options: &HttpClientOptions, uri: &Uri) -> Result<HttpSocket, BoxError> {
    let mut connector = TcpConnector::new();
    connector.enforce_http(false);
    connector.set_nodelay(true);
    connector.set_connect_timeout(Some(options.connect_timeout));
    let is_plain = uri.scheme_str() == Some("http");
    let variable = options.proxies.variable_for(uri);
    let proxy = variable.map(|variable| {
        variable
            .server
            .as_ref()
            .ok_or("the proxy setting is invalid")
    });
    let proxy = proxy.transpose()?;
    let tcp = match proxy {
        None => connector.call(uri.clone()).await?,
        Some(proxy) if is_plain => connector.call(proxy.uri.clone()).await?,
        Some(proxy) => {
            let mut tunnel = Tunnel::new(proxy.uri.clone(), connector);
            if let Some(authorization) = &proxy.authorization {
                tunnel = tunnel.with_auth(authorization.clone());
            }
            // The proxy also has to connect.
            let opened = timeout(
                options.connect_timeout.saturating_mul(2),
                tunnel.call(uri.clone()),
            )
            .await;
            opened.map_err(|_elapsed| "the CONNECT request timed out")??
        }
    };
    let tcp = tcp.into_inner();
    limit_unsent_bytes(&tcp);
    let body_length = BodyLength::default();
    let tcp = DownloadStream::new(tcp, body_length.clone());
    if is_plain {
        return Ok(HttpSocket::new(tcp, body_length, proxy.is_some()));
    }
    let tls = (options.tls.as_ref())
        .ok_or("this system has no CA certificates: install them, or set SSL_CERT_FILE")?;
    let host = uri.host().unwrap_or_default().trim_matches(['[', ']']);
    // rustls reads at most one record of 16 KiB at a time, and often only 4 KiB.
    let tcp = BufReader::with_capacity(READ_BYTES, tcp);
    let handshake = timeout(options.connect_timeout, tls.connect(host, tcp)).await;
    let stream = handshake.map_err(|_elapsed| "the TLS handshake timed out")??;
    Ok(HttpSocket::new(stream, body_length, false))
}
