//! Why a node could not be made, started or signalled.

use std::io;
use std::path::PathBuf;
use std::time::Duration;

/// Shorthand for results about nodes.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// What went wrong.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// A file or folder cannot be read or written.
    #[error("{}: {why}", path.display())]
    File {
        /// The file or folder.
        path: PathBuf,
        /// The reason.
        why: String,
    },
    /// The server's program cannot be run.
    #[error("cannot run {}: {why}", program.display())]
    Run {
        /// The program.
        program: PathBuf,
        /// The system's error.
        why: io::Error,
    },
    /// The node's directories could not be formatted.
    #[error("cannot prepare node {node}: {said}")]
    Format {
        /// The node.
        node: i32,
        /// What the server's program printed.
        said: String,
    },
    /// There is no node with this id.
    #[error("there is no node {node}; the nodes are {}", listed(known))]
    NoNode {
        /// The id.
        node: i32,
        /// The ids that there are.
        known: Vec<i32>,
    },
    /// The node has ended by itself.
    #[error("node {node} has exited")]
    Ended {
        /// The node.
        node: i32,
        /// The last lines of its log.
        last: Vec<String>,
        /// Its log.
        log: PathBuf,
    },
    /// The node's process has ended or was never started.
    #[error("node {node} is already down")]
    Down {
        /// The node.
        node: i32,
    },
    /// The system refuses to send a signal.
    #[error("cannot send a signal to process {pid}: {why}")]
    Signal {
        /// The process.
        pid: i32,
        /// The system's error.
        why: io::Error,
    },
    /// A signal had no effect.
    #[error("node {node}: process {pid} did not react to the signal")]
    Disobeyed {
        /// The node.
        node: i32,
        /// Its process.
        pid: i32,
    },
    /// The node was asked to stop and still runs.
    #[error("node {node} has not stopped within {} s", timeout.as_secs())]
    StillUp {
        /// The node.
        node: i32,
        /// How long it had.
        timeout: Duration,
    },
    /// Another program uses a port of a node that was to start again.
    #[error("node {node} cannot restart: port {port} is in use")]
    PortTaken {
        /// The node.
        node: i32,
        /// The port.
        port: u16,
    },
    /// Other programs use ports that nodes need.
    #[error("{}", in_use(ports))]
    PortsInUse {
        /// The ports.
        ports: Vec<u16>,
    },
    /// Another program starts the same cluster at this moment.
    #[error("another `kcli dev start` is running in {}", dir.display())]
    Locked {
        /// The cluster's folder.
        dir: PathBuf,
    },
}

impl Error {
    pub(super) fn file(path: impl Into<PathBuf>, why: impl ToString) -> Self {
        Self::File {
            path: path.into(),
            why: why.to_string(),
        }
    }
}

fn listed<T: ToString>(all: &[T]) -> String {
    let all: Vec<String> = all.iter().map(T::to_string).collect();
    all.join(", ")
}

fn in_use(ports: &[u16]) -> String {
    match ports {
        [port] => format!("port {port} is in use"),
        ports => format!("ports {} are in use", listed(ports)),
    }
}
