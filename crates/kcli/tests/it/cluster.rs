//! A cluster for one test, wiped when the test is over, and kcli run against it.

use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use lab::ports::ReservedPort;
use serde_json::Value;
use tempfile::TempDir;

/// `kcli dev` puts each kind of listener at a multiple of this above the base port, up to the registries at 350.
const ROWS_APART: u16 = 50;
/// Where `kcli dev` puts the first node's listeners, above its base port.
pub(crate) const METRICS_PORT_OFFSET: u16 = 300;
pub(crate) const REST_PORT_OFFSET: u16 = 351;

/// A place for a cluster, and kcli that knows it.
pub(crate) struct Cluster {
    dir: TempDir,
    /// One row for each kind of listener, with two ports for each broker: a registry and a REST proxy share a row.
    ports: Vec<ReservedPort>,
    count: u16,
    /// The position of the broker with which the list of bootstrap servers begins.
    first_bootstrap_index: usize,
}

/// What a call of kcli came to.
#[derive(Debug)]
pub(crate) struct Outcome {
    pub(crate) status: i32,
    pub(crate) stdout: String,
    pub(crate) stderr: String,
}

impl Cluster {
    /// Nothing is started yet.
    pub(crate) fn new(count: u16) -> Self {
        Self {
            dir: tempfile::tempdir().expect("a folder"),
            ports: ReservedPort::reserve_rows(8, 2 * count, ROWS_APART),
            count,
            first_bootstrap_index: 0,
        }
    }

    /// Makes kcli try this broker first.
    pub(crate) fn with_first_bootstrap_server(mut self, node_id: usize) -> Self {
        self.first_bootstrap_index = node_id - 1;
        self
    }

    /// A running cluster.
    pub(crate) fn start(binary: &Path, count: u16) -> Self {
        let cluster = Self::new(count);
        cluster.kcli(&cluster.start_line(binary)).ok();
        cluster
    }

    /// The words that start it.
    pub(crate) fn start_line(&self, binary: &Path) -> String {
        format!(
            "dev start --brokers {} --base-port {} --raudal {} --timeout 120s",
            self.count,
            self.base_port(),
            binary.display()
        )
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    pub(crate) fn base_port(&self) -> u16 {
        self.ports[0].number()
    }

    /// Runs kcli with words that have no blanks in them.
    pub(crate) fn kcli(&self, line: &str) -> Outcome {
        self.kcli_with(line, &[])
    }

    /// The same with variables of the environment.
    pub(crate) fn kcli_with(&self, line: &str, variables: &[(&str, &str)]) -> Outcome {
        let output = self.command(line).envs(variables.iter().copied()).output();
        let output = output.expect("kcli runs");
        Outcome {
            status: output.status.code().unwrap_or(-1),
            stdout: String::from_utf8(output.stdout).expect("text"),
            stderr: String::from_utf8(output.stderr).expect("text"),
        }
    }

    /// The value of a topic's config.
    pub(crate) fn topic_config(&self, topic: &str, key: &str) -> String {
        let line = format!("config get topic/{topic} {key} --no-header");
        let row = self.kcli(&line).ok().stdout;
        row.split_whitespace().nth(1).unwrap_or_default().to_owned()
    }

    /// The body of the response to a GET request.
    pub(crate) fn http_get(&self, port_offset: u16, path: &str, accept: &str) -> String {
        let address = ("127.0.0.1", self.base_port() + port_offset);
        let mut stream = TcpStream::connect(address).expect("the node listens");
        let request = format!("GET {path} HTTP/1.0\r\nHost: localhost\r\nAccept: {accept}\r\n\r\n");
        stream.write_all(request.as_bytes()).expect("sent");
        let mut response = String::new();
        stream.read_to_string(&mut response).expect("a response");
        let (_head, body) = response.split_once("\r\n\r\n").expect("a body");
        body.to_owned()
    }

    /// A call of kcli that knows the cluster, without input.
    pub(crate) fn command(&self, line: &str) -> Command {
        let ports = (self.base_port()..).take(self.count.into());
        let mut bootstrap: Vec<_> = ports.map(|port| format!("127.0.0.1:{port}")).collect();
        bootstrap.rotate_left(self.first_bootstrap_index);
        let mut command = Command::new(env!("CARGO_BIN_EXE_kcli"));
        for (name, _) in std::env::vars_os() {
            if name.to_string_lossy().starts_with("KCLI_") {
                command.env_remove(name);
            }
        }
        command
            .current_dir(self.dir.path())
            .env("KCLI_DEV_DIR", self.path("dev"))
            .env("KCLI_BOOTSTRAP_SERVER", bootstrap.join(","))
            .args(line.split_whitespace())
            .stdin(Stdio::null());
        command
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        // The test may have wiped it already.
        self.kcli("dev wipe --yes");
    }
}

impl Outcome {
    /// Expects this exit code.
    #[track_caller]
    pub(crate) fn exits(self, status: i32) -> Self {
        assert_eq!(self.status, status, "{}\n{}", self.stdout, self.stderr);
        self
    }

    /// Expects success.
    #[track_caller]
    pub(crate) fn ok(self) -> Self {
        self.exits(0)
    }

    /// Its JSON.
    #[track_caller]
    pub(crate) fn json(&self) -> Value {
        serde_json::from_str(&self.stdout)
            .unwrap_or_else(|error| panic!("{error}: {}", self.stdout))
    }
}
