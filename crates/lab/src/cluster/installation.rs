//! The software that nodes run, and the commands that format and start them.

use std::path::{Path, PathBuf};
use std::process::Command;

/// The server software that a node runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ServerSoftware {
    /// Apache Kafka, from the jars in the folder `KAFKA_LIBS`.
    ApacheKafka,
    /// Raudal, from the binary `RAUDAL_BIN` or the one beside this program.
    Raudal,
}

impl ServerSoftware {
    /// The name in the names of tests.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::ApacheKafka => "apache_kafka",
            Self::Raudal => "raudal",
        }
    }
}

/// An installed version of the software.
#[derive(Debug, Clone)]
pub struct ServerInstallation {
    /// The software.
    pub kind: ServerSoftware,
    program: PathBuf,
}

/// The variable for `raudal.request.threads`, with which tests run their servers on any number of threads.
pub const REQUEST_THREADS: &str = "KAFKA_RAUDAL_REQUEST_THREADS";

/// The variable that marks each process which writes to a node's folder, with the path of the node's configuration. It
/// identifies even a process that is in no state file, because the program that started it was killed.
pub const NODE_MARKER: &str = "LAB_NODE_CONFIG";

/// Small enough that three nodes fit into memory beside a compiler. `KAFKA_JAVA_OPTIONS` replaces them.
const JAVA_OPTIONS: [&str; 4] = [
    "-Xmx400M",
    "-XX:TieredStopAtLevel=1",
    "-XX:+UseSerialGC",
    // With this, /proc/net/tcp lists all connections.
    "-Djava.net.preferIPv4Stack=true",
];

impl ServerInstallation {
    /// Raudal from this binary.
    #[must_use]
    pub fn raudal(program: PathBuf) -> Self {
        Self::new(ServerSoftware::Raudal, program)
    }

    /// The software from this binary, or from this folder of jars.
    #[must_use]
    pub fn new(kind: ServerSoftware, program: PathBuf) -> Self {
        Self { kind, program }
    }

    /// The server's binary, or the folder with Apache Kafka's jars.
    #[must_use]
    pub fn program(&self) -> &Path {
        &self.program
    }

    /// The command that formats a node's directories, unless they are formatted.
    #[must_use]
    pub fn format(&self, config: &Path, cluster_id: &str) -> Command {
        let mut command = self.command("kafka.tools.StorageTool");
        command.args(["format", "-g", "-t", cluster_id, "-c"]);
        command.arg(config).env(NODE_MARKER, config);
        command
    }

    /// The command that validates a node's configuration with these keys overridden. Only Raudal has it.
    #[must_use]
    pub fn check_config(&self, config: &Path, overrides: &[(String, String)]) -> Command {
        let mut command = self.command("kafka.Kafka");
        command.arg("check-config").arg(config);
        for (key, value) in overrides {
            command.arg(format!("--override={key}={value}"));
        }
        command
    }

    /// The command that starts a node.
    #[must_use]
    pub fn start(&self, config: &Path) -> Command {
        let mut command = self.command("kafka.Kafka");
        command.arg(config).env(NODE_MARKER, config);
        command
    }

    /// The command that runs Raudal or this class of Apache Kafka's, without environment variables that would
    /// configure all nodes alike. Those that begin with [`REQUEST_THREADS`] are passed on, because they are meant for all of them.
    fn command(&self, class: &str) -> Command {
        let mut command = match self.kind {
            ServerSoftware::ApacheKafka => self.java(class),
            ServerSoftware::Raudal => Command::new(&self.program),
        };
        for (name, _) in std::env::vars_os() {
            if name.to_string_lossy().starts_with("KAFKA_")
                && !name.to_string_lossy().starts_with(REQUEST_THREADS)
            {
                command.env_remove(name);
            }
        }
        command
    }

    fn java(&self, class: &str) -> Command {
        let mut command = Command::new("java");
        match std::env::var("KAFKA_JAVA_OPTIONS") {
            Ok(others) => command.args(others.split_whitespace()),
            Err(_) => command.args(JAVA_OPTIONS),
        };
        command.arg("-cp").arg(self.program.join("*")).arg(class);
        command
    }
}
