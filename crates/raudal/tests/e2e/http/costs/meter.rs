//! Measures what one request costs a server: the growth of its peak memory, and the longest wait of another client.

use std::collections::BTreeSet;
use std::process::Stdio;
use std::time::Duration;

use net::client::{ClientConnection, ClientConnectionOptions};
use protocol::Request;
use protocol::messages::api_versions::ApiVersionsRequest;
use serde_json::Value;
use tempfile::TempDir;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use crate::http::support::{Http, SERVICES};
use crate::support::{Server, in_shell, raudal, write};

const MIB: usize = 1 << 20;
/// The memory that a request may take for each of its bytes, besides 1 MiB.
pub(super) const GROWTH_FACTOR: usize = 16;
/// What the resident set may grow by besides that: pages of the unoptimized program that run for the first time,
/// stacks of new threads, and the allocator's partly used pages.
const ALLOWANCE_BYTES: usize = 8 * MIB;
/// Of the server's address space. A request that exceeds it ends the server instead of the machine.
const ADDRESS_SPACE_KIB: usize = 4 << 20;

const SETTINGS: &str = "\
listeners=PLAINTEXT://localhost:0
log.dirs=data
http.listeners=HTTP://127.0.0.1:0
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:ANONYMOUS
message.max.bytes=20000000
offsets.topic.num.partitions=1
transaction.state.log.num.partitions=1
group.initial.rebalance.delay.ms=0";

/// An HTTP port of the server.
pub(super) struct MeteredPort {
    pub(super) name: &'static str,
    pub(super) http: Http,
    /// A route that another client requests meanwhile.
    pub(super) probe: &'static str,
    /// The limit of its bodies.
    pub(super) bytes_max: usize,
}

/// A server, and the results of the requests so far.
pub(super) struct CostMeter {
    pub(super) server: Server,
    _dir: TempDir,
    /// The values of the parameters in routes.
    pub(super) parameters: Vec<(&'static str, String)>,
    /// [`GROWTH_FACTOR`], except for the requests for which the manual states a higher one.
    pub(super) growth_factor: usize,
    /// As in `proxy POST /topics/{topic}`.
    pub(super) measured_routes: BTreeSet<String>,
    pub(super) failures: Vec<String>,
}

impl CostMeter {
    pub(super) fn start() -> Self {
        let dir = TempDir::new().expect("a folder");
        let file = write(dir.path(), &format!("{SETTINGS}\n{SERVICES}"));
        let direct = raudal(dir.path(), &[file, "--log-format", "json"]);
        let script = format!("ulimit -v {ADDRESS_SPACE_KIB} && exec \"$0\" \"$@\"");
        let mut command = in_shell(&direct, &script);
        // Otherwise a request could use, unnoticed, the memory that the one before has freed.
        command.env("MIMALLOC_PURGE_DELAY", "0");
        command.stderr(Stdio::piped());
        Self {
            server: Server::spawn(command),
            _dir: dir,
            parameters: Vec::new(),
            growth_factor: GROWTH_FACTOR,
            measured_routes: BTreeSet::new(),
            failures: Vec::new(),
        }
    }

    /// Sends a body that is padded to the limit of its port.
    pub(super) async fn largest(
        &mut self,
        port: &MeteredPort,
        route: &str,
        status: u16,
        body: &Value,
    ) {
        let mut body = body.to_string();
        body.push_str(&" ".repeat(port.bytes_max - body.len()));
        self.http(port, route, "padded", status, body).await;
    }

    /// Sends a body to a route such as `POST /topics/{topic}`, and expects `status`.
    pub(super) async fn http(
        &mut self,
        port: &MeteredPort,
        route: &str,
        content: &str,
        status: u16,
        body: String,
    ) {
        let label = format!("{} {route}, {content}", port.name);
        let seen = self.http_status(port, route, &label, body).await;
        if seen.0 != status {
            self.failures
                .push(format!("{label}: status {}: {:.200}", seen.0, seen.1));
        }
    }

    /// Returns the status and the body of the response.
    pub(super) async fn http_status(
        &mut self,
        port: &MeteredPort,
        route: &str,
        label: &str,
        body: String,
    ) -> (u16, String) {
        let without_query = route.split_once('?').map_or(route, |(start, _)| start);
        self.measured_routes
            .insert(format!("{} {without_query}", port.name));
        let (method, template) = route.split_once(' ').expect("a method and a path");
        let fill = |path: String, (name, value): &(&str, String)| path.replace(name, value);
        let path = self.parameters.iter().fold(template.to_owned(), fill);
        let size_bytes = body.len();
        let request = port.http.send_text(method, &path, Some(body));
        let response = self.measure(label, size_bytes, Some(port), request).await;
        (response.status, response.text())
    }

    /// Sends a Kafka request whose size is about that of its pattern.
    pub(super) async fn kafka<R: Request>(
        &mut self,
        label: &str,
        size_bytes: usize,
        request: &R,
        version: i16,
    ) -> R::Response {
        let connection = self.connect().await;
        let request = connection.request(request, version);
        self.measure(label, size_bytes, None, request)
            .await
            .expect(label)
    }

    async fn connect(&self) -> ClientConnection {
        let connecting = ClientConnection::connect(
            "localhost",
            self.server.port(),
            ClientConnectionOptions::default(),
        );
        connecting.await.expect("a connection")
    }

    #[expect(
        clippy::print_stdout,
        reason = "the figures are the report of this test"
    )]
    async fn measure<T>(
        &mut self,
        label: &str,
        size_bytes: usize,
        port: Option<&MeteredPort>,
        request: impl Future<Output = T>,
    ) -> T {
        let (connection, done) = (self.connect().await, CancellationToken::new());
        let probe = port.map(|port| (port.http.clone(), port.probe));
        let process = format!("/proc/{}", self.server.pid());
        // Resets the peak to the current resident set.
        std::fs::write(format!("{process}/clear_refs"), "5").expect("the server runs");
        let before = peak_bytes(&process);
        let other_client = tokio::spawn(longest_wait(connection, probe, done.clone()));
        let started = Instant::now();
        let response = Box::pin(request).await;
        let duration = started.elapsed();
        done.cancel();
        let stall = other_client.await.expect("another client is served");
        let growth = peak_bytes(&process).saturating_sub(before);
        let limit = self.growth_factor * size_bytes + MIB + ALLOWANCE_BYTES;
        let line = format!(
            "{:>6} KiB sent, peak +{:>6} KiB of {:>6}, {:>5} ms, longest stall {:>4} ms: {label}",
            size_bytes >> 10,
            growth >> 10,
            limit >> 10,
            duration.as_millis(),
            stall.as_millis()
        );
        println!("{line}");
        if growth > limit {
            self.failures.push(line);
        }
        response
    }
}

/// Sends cheap requests to the Kafka listener, and to the HTTP port if there is one, at least once and until `done`.
async fn longest_wait(
    connection: ClientConnection,
    probe: Option<(Http, &'static str)>,
    done: CancellationToken,
) -> Duration {
    let mut longest = Duration::ZERO;
    loop {
        let started = Instant::now();
        let request = ApiVersionsRequest::default();
        let versions = connection.request(&request, 0).await.expect("a response");
        assert_eq!(versions.error_code, 0);
        if let Some((http, path)) = &probe {
            assert_eq!(http.get(path).await.status, 200);
        }
        longest = longest.max(started.elapsed());
        let pause = done.run_until_cancelled(sleep(Duration::from_millis(10)));
        if pause.await.is_none() {
            return longest;
        }
    }
}

fn peak_bytes(process: &str) -> usize {
    let status = std::fs::read_to_string(format!("{process}/status")).expect("the server runs");
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:"));
    let kibibytes = line.and_then(|line| line.split_whitespace().next()?.parse::<usize>().ok());
    kibibytes.expect("the peak of the resident set") << 10
}
