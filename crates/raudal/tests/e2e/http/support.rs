//! An HTTP client for tests, and nodes that have a listener for it.

use std::net::SocketAddr;

use bytes::Bytes;
use http_body_util::{BodyExt as _, Full};
use hyper::body::Incoming;
use hyper::{HeaderMap, Request, Response};
use hyper_util::rt::TokioIo;
use net::tls::ReloadingTlsConnector;
use serde_json::Value;
use tempfile::TempDir;
use testkit::{eventually_async, ok_if};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::time::timeout;

use crate::support::{Server, TIMEOUT, write};

/// The lines that switch the schema registry and the REST proxy on.
pub(crate) const SERVICES: &str =
    "schema.registry.listeners=HTTP://127.0.0.1:0\nrest.proxy.listeners=HTTP://127.0.0.1:0";

/// A lone node with these further lines in its file, and a client of its first HTTP listener.
pub(crate) fn lone(lines: &str) -> (TempDir, Server, Http) {
    let dir = TempDir::new().expect("a folder");
    let file = format!(
        "listeners=PLAINTEXT://localhost:0\nlog.dirs=data\nhttp.listeners=HTTP://127.0.0.1:0\n{lines}"
    );
    let server = Server::start(dir.path(), &[write(dir.path(), &file)]);
    let http = Http::of(&server);
    (dir, server, http)
}

/// Sends each request on a connection of its own.
#[derive(Clone)]
pub(crate) struct Http {
    pub(crate) address: SocketAddr,
    headers: Vec<(&'static str, String)>,
    tls: Option<ReloadingTlsConnector>,
}

/// A whole answer.
#[derive(Debug)]
pub(crate) struct Answer {
    pub(crate) status: u16,
    pub(crate) headers: HeaderMap,
    pub(crate) body: Bytes,
}

impl Answer {
    pub(crate) fn text(&self) -> String {
        String::from_utf8_lossy(&self.body).into_owned()
    }

    pub(crate) fn json(&self) -> Value {
        serde_json::from_slice(&self.body).unwrap_or_else(|_| panic!("no JSON: {self:?}"))
    }

    pub(crate) fn header(&self, name: &str) -> &str {
        self.headers
            .get(name)
            .map_or("", |it| it.to_str().expect("text"))
    }
}

impl Http {
    pub(crate) fn at(address: SocketAddr) -> Self {
        Self {
            address,
            headers: Vec::new(),
            tls: None,
        }
    }

    /// Of the first listener that the server has named when it started.
    pub(crate) fn of(server: &Server) -> Self {
        Self::named(server, "http")
    }

    /// The same for the listeners that its log names in this field.
    pub(crate) fn named(server: &Server, field: &str) -> Self {
        let first = server.started[field]
            .as_str()
            .and_then(|it| it.split(',').next());
        let (_scheme, address) = first
            .and_then(|it| it.split_once("://"))
            .expect("a listener");
        Self::at(address.parse().expect("an address"))
    }

    /// A client that sends this header, too.
    pub(crate) fn with(&self, name: &'static str, value: &str) -> Self {
        let mut other = self.clone();
        other.headers.push((name, value.to_owned()));
        other
    }

    pub(crate) fn encrypted(self, tls: ReloadingTlsConnector) -> Self {
        let tls = Some(tls);
        Self { tls, ..self }
    }

    pub(crate) async fn get(&self, path: &str) -> Answer {
        self.send("GET", path, None).await
    }

    /// Asks again and again, until the answer is as wanted.
    pub(crate) async fn until(&self, path: &str, is_wanted: impl Fn(&Answer) -> bool) -> Answer {
        eventually_async(TIMEOUT, async || {
            let answer = self.get(path).await;
            ok_if(is_wanted(&answer), answer).map_err(|answer| (path.to_owned(), answer))
        })
        .await
    }

    pub(crate) async fn send(&self, method: &str, path: &str, body: Option<Value>) -> Answer {
        self.send_text(method, path, body.map(|json| json.to_string()))
            .await
    }

    /// For a body that a `Value` would change.
    pub(crate) async fn send_text(&self, method: &str, path: &str, body: Option<String>) -> Answer {
        let (head, body) = self.open_text(method, path, body).await.into_parts();
        let body = timeout(TIMEOUT, body.collect()).await.expect("an end");
        Answer {
            status: head.status.as_u16(),
            headers: head.headers,
            body: body.expect("a body").to_bytes(),
        }
    }

    /// Returns with the head of the answer, for streams.
    pub(crate) async fn open(
        &self,
        method: &str,
        path: &str,
        body: Option<Value>,
    ) -> Response<Incoming> {
        self.open_text(method, path, body.map(|json| json.to_string()))
            .await
    }

    async fn open_text(
        &self,
        method: &str,
        path: &str,
        body: Option<String>,
    ) -> Response<Incoming> {
        let mut request = Request::builder().method(method).uri(path);
        if body.is_some() {
            request = request.header("content-type", "application/json");
        }
        let body = Full::from(body.unwrap_or_default());
        let mut request = request
            .header("host", self.address.to_string())
            .body(body)
            .expect("a request");
        for (name, value) in &self.headers {
            request
                .headers_mut()
                .insert(*name, value.parse().expect("a header"));
        }
        let socket = TcpStream::connect(self.address).await.expect("connected");
        match &self.tls {
            None => exchange(socket, request).await,
            Some(tls) => {
                exchange(
                    tls.connect("localhost", socket).await.expect("TLS"),
                    request,
                )
                .await
            }
        }
    }
}

async fn exchange(
    io: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
    request: Request<Full<Bytes>>,
) -> Response<Incoming> {
    let shaken = hyper::client::conn::http1::handshake(TokioIo::new(io)).await;
    let (mut sender, connection) = shaken.expect("HTTP");
    tokio::spawn(connection);
    let answer = timeout(TIMEOUT, sender.send_request(request)).await;
    answer.expect("in time").expect("an answer")
}
