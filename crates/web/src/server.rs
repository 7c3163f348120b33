//! Accepts connections, on a thread that sleeps while there are none.

use std::collections::HashMap;
use std::io;
use std::net::IpAddr;
use std::sync::{Arc, LazyLock, Weak};
use std::task::Poll;
use std::thread;
use std::time::Duration;

use axum::Router;
use axum::body::{Body, BodyDataStream, HttpBody as _};
use axum::extract::Request;
use axum::http::Uri;
use axum::http::header::EXPECT;
use futures_util::{StreamExt as _, stream};
use hyper::server::conn::http1;
use hyper::service::{Service as _, service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use net::tls::ReloadingTlsAcceptor;
use parking_lot::Mutex;
use rustix::net::sockopt;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::{Builder, Handle};
use tokio::sync::{Semaphore, oneshot};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use tracing::{debug, warn};

use crate::peer::HttpPeer;
use crate::{AppState, registry_site, rest, site};

/// Of a server's listeners together; further ones wait to be accepted. A browser opens six.
const CONNECTIONS_MAX: usize = 512;
/// Further ones from one address are closed at once, so that a client that leaks them keeps no probe out.
const CONNECTIONS_OF_ADDRESS_MAX: usize = 256;
/// For a handshake, and for the head of the next request. A connection without requests is closed after it.
const HEAD_WITHIN: Duration = Duration::from_secs(20);
/// The head of a request, cookies of other programs on the host included.
const HEAD_BYTES_MAX: usize = 64 << 10;
/// A connection is closed whose peer has taken nothing for so long: its answer holds memory.
const UNREAD_MAX_MS: u32 = 30_000;
/// How long the rest of a rejected request is read and discarded.
const DISCARD_WITHIN: Duration = Duration::from_secs(10);
/// After `accept` has failed, as it does while no file can be opened.
const ACCEPT_PAUSE: Duration = Duration::from_secs(1);

/// A bound socket and its TLS configuration.
#[derive(Debug)]
pub struct HttpListener {
    /// The socket, which must be in non-blocking mode.
    pub socket: std::net::TcpListener,
    /// The TLS acceptor; `None` for plain HTTP.
    pub tls: Option<Arc<ReloadingTlsAcceptor>>,
}

/// The service that an HTTP server provides.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HttpSite {
    /// The console and its API, health and metrics.
    Console,
    /// The schema registry.
    Registry,
    /// The REST proxy.
    RestProxy,
}

/// A handle to the server's thread. Dropping it closes all connections.
#[derive(Debug)]
pub struct HttpServer {
    _stop: oneshot::Sender<()>,
}

/// What all connections share.
struct Shared {
    /// Made for the first request: most nodes start faster without it, and many are never asked.
    router: LazyLock<Router, Box<dyn FnOnce() -> Router + Send>>,
    connection_permits: Arc<Semaphore>,
    /// Each connection holds the count of its address.
    counts: Mutex<HashMap<IpAddr, Weak<()>>>,
}

impl Shared {
    /// Counts a connection as long as the result lives; `None` if its address has too many.
    fn count(&self, address: IpAddr) -> Option<Arc<()>> {
        let mut counts = self.counts.lock();
        counts.retain(|_, count| count.strong_count() > 0);
        let count = counts
            .get(&address)
            .and_then(Weak::upgrade)
            .unwrap_or_default();
        counts.insert(address, Arc::downgrade(&count));
        (Arc::strong_count(&count) <= CONNECTIONS_OF_ADDRESS_MAX).then_some(count)
    }
}

impl HttpServer {
    /// Answers on these listeners from now on.
    ///
    /// # Errors
    /// The thread cannot be started.
    pub fn start(app: AppState, site: HttpSite, listeners: Vec<HttpListener>) -> io::Result<Self> {
        let (stop, stopped) = oneshot::channel::<()>();
        let shared = Arc::new(Shared {
            router: LazyLock::new(Box::new(move || match site {
                HttpSite::Console => site::router(app),
                HttpSite::Registry => registry_site::router(app),
                HttpSite::RestProxy => rest::router(app),
            })),
            connection_permits: Arc::new(Semaphore::new(CONNECTIONS_MAX)),
            counts: Mutex::default(),
        });
        let serving = async move {
            let mut tasks = JoinSet::new();
            for listener in listeners {
                tasks.spawn(accept(listener, Arc::clone(&shared)));
            }
            let _dropped = stopped.await;
        };
        let run = move || match Builder::new_current_thread()
            .enable_all()
            .thread_name("raudal-http")
            .build()
        {
            Ok(runtime) => {
                runtime.block_on(serving);
                runtime.shutdown_background();
            }
            Err(error) => warn!(%error, "cannot start the HTTP server"),
        };
        thread::Builder::new()
            .name("raudal-http".to_owned())
            .spawn(run)?;
        Ok(Self { _stop: stop })
    }
}

async fn accept(listener: HttpListener, shared: Arc<Shared>) {
    let socket = match TcpListener::from_std(listener.socket) {
        Ok(socket) => socket,
        Err(error) => return warn!(%error, "cannot start the HTTP server"),
    };
    while let Ok(place) = Arc::clone(&shared.connection_permits).acquire_owned().await {
        let (socket, from) = match socket.accept().await {
            Ok(accepted) => accepted,
            Err(error) => {
                warn!(%error, "cannot accept an HTTP connection");
                sleep(ACCEPT_PAUSE).await;
                continue;
            }
        };
        let peer = HttpPeer {
            address: from.ip().to_canonical(),
            is_encrypted: listener.tls.is_some(),
            certified_user: None,
            accepted_credentials: Arc::default(),
        };
        let Some(count) = shared.count(peer.address) else {
            continue;
        };
        let (tls, router) = (listener.tls.clone(), shared.router.clone());
        // It ends with the runtime at the latest.
        tokio::spawn(async move {
            if let Err(error) = connection(socket, tls, peer, router).await {
                debug!(%from, %error, "an HTTP connection was closed");
            }
            drop((place, count));
        });
    }
}

async fn connection(
    socket: TcpStream,
    tls: Option<Arc<ReloadingTlsAcceptor>>,
    peer: HttpPeer,
    router: Router,
) -> io::Result<()> {
    socket.set_nodelay(true)?;
    sockopt::set_tcp_user_timeout(&socket, UNREAD_MAX_MS)?;
    match tls {
        None => answer(socket, peer, router).await,
        Some(tls) => {
            let stream = timeout(HEAD_WITHIN, tls.accept_any(socket)).await??;
            let certified_user = tls
                .principal_of(&stream)
                .map(|principal| principal.name().into());
            answer(
                stream,
                HttpPeer {
                    certified_user,
                    ..peer
                },
                router,
            )
            .await
        }
    }
}

async fn answer(
    io: impl AsyncRead + AsyncWrite + Unpin,
    peer: HttpPeer,
    router: Router,
) -> io::Result<()> {
    let router = TowerToHyperService::new(router);
    let service = service_fn(move |mut request: hyper::Request<_>| {
        request.extensions_mut().insert(peer.clone());
        if let Some(uri) = without_trailing_slash(request.uri()) {
            *request.uri_mut() = uri;
        }
        router.call(discarding_unread_body(request.map(Body::new)))
    });
    let mut http = http1::Builder::new();
    http.timer(TokioTimer::new())
        .header_read_timeout(HEAD_WITHIN)
        .max_buf_size(HEAD_BYTES_MAX);
    let served = http.serve_connection(TokioIo::new(io), service).await;
    served.map_err(io::Error::other)
}

/// Confluent's servers ignore a trailing slash, and scripts rely on that. `None` if there is none to remove.
fn without_trailing_slash(uri: &Uri) -> Option<Uri> {
    let path = uri.path().strip_suffix('/');
    let path = path.filter(|path| !path.is_empty())?;
    let query = uri.query().map(|query| format!("?{query}"));
    format!("{path}{}", query.unwrap_or_default()).parse().ok()
}

/// Routes reject a request before they read its body. If the connection were closed then, a client that is still
/// sending would see a reset instead of the response.
fn discarding_unread_body(request: Request) -> Request {
    // A client that waits for `100 Continue` does not send the body of a rejected request.
    if request.body().is_end_stream() || request.headers().contains_key(EXPECT) {
        return request;
    }
    request.map(|body| {
        let mut unread = UnreadBody(Some(body.into_data_stream()));
        Body::from_stream(stream::poll_fn(move |context| {
            let Some(chunks) = &mut unread.0 else {
                return Poll::Ready(None);
            };
            let polled = chunks.poll_next_unpin(context);
            if matches!(polled, Poll::Ready(None)) {
                unread.0 = None;
            }
            polled
        }))
    })
}

/// The rest of a request body, which is read and discarded when this is dropped.
struct UnreadBody(Option<BodyDataStream>);

impl Drop for UnreadBody {
    fn drop(&mut self) {
        if let (Some(mut chunks), Ok(runtime)) = (self.0.take(), Handle::try_current()) {
            let discard = async move { while let Some(Ok(_chunk)) = chunks.next().await {} };
            runtime.spawn(timeout(DISCARD_WITHIN, discard));
        }
    }
}
