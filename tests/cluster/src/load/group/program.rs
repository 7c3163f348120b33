//! The member programs: those in `tests/interop/clients`, and the one with Raudal's own client.

use std::path::{Path, PathBuf};
use std::process::Stdio;

use anyhow::{Context as _, Result, ensure};
use testlab::cluster::{beside_us, java_libs};
use tokio::process::Command;

/// The protocol between members and coordinator.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Protocol {
    /// Classic protocol; members give up all partitions at each rebalance.
    Classic,
    /// Classic protocol; members give up only the partitions that move.
    Cooperative,
    /// The coordinator assigns (KIP-848).
    Consumer,
}

impl Protocol {
    /// The value of `group.protocol`.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Classic | Self::Cooperative => "classic",
            Self::Consumer => "consumer",
        }
    }

    pub(super) fn assignor(self) -> &'static str {
        match self {
            Self::Classic => "range",
            Self::Cooperative | Self::Consumer => "cooperative",
        }
    }
}

/// The client of a member program.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Program {
    /// Apache Kafka's client. Needs `KAFKA_LIBS` and a JDK.
    Java,
    /// Raudal's own client, in the program `member` of this package.
    Own,
    /// librdkafka with its Python package, as installed by the interop suite.
    Librdkafka,
}

impl Program {
    /// The command that starts a member, without the bootstrap addresses. `dir` is for files that it needs.
    ///
    /// # Errors
    /// A program or library that it needs is missing.
    pub(super) async fn command(self, dir: &Path) -> Result<Command> {
        let mut command = match self {
            Self::Java => java(dir).await?,
            Self::Own => Command::new(beside_us("member").context("needs the program `member`")?),
            Self::Librdkafka => {
                let python = librdkafka().context("needs librdkafka's interop client")?;
                let mut command = Command::new(python);
                command.arg(clients().join("librdkafka").join("client.py"));
                command.env("PYTHONDONTWRITEBYTECODE", "1");
                command
            }
        };
        command.arg("member");
        Ok(command)
    }
}

async fn java(dir: &Path) -> Result<Command> {
    let libs = java_libs().context("needs KAFKA_LIBS")?.join("*");
    let classes = dir.join("classes");
    if !classes.try_exists()? {
        let mut compiler = Command::new("javac");
        compiler.args(["-J-XX:TieredStopAtLevel=1", "-proc:none"]);
        compiler.arg("-cp").arg(&libs).arg("-d").arg(&classes);
        let sources = std::fs::read_dir(clients().join("java"))?.flatten();
        compiler.args(sources.map(|source| source.path()));
        let output = compiler
            .stdin(Stdio::null())
            .kill_on_drop(true)
            .output()
            .await?;
        let said = String::from_utf8_lossy(&output.stderr);
        ensure!(output.status.success(), "javac: {said}");
    }
    let mut command = Command::new("java");
    command.args(["-Xmx128M", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]);
    let log4j = clients().join("../harness/log4j.properties");
    command.arg(format!("-Dlog4j.configuration=file:{}", log4j.display()));
    let path = std::env::join_paths([libs, classes])?;
    command.arg("-cp").arg(path).arg("Client");
    Ok(command)
}

/// The Python with librdkafka, if the interop suite has installed it.
#[must_use]
pub fn librdkafka() -> Option<PathBuf> {
    let cache = std::env::var_os("INTEROP_CACHE").map(PathBuf::from);
    let cache = cache.unwrap_or_else(|| root().join(".work/interop"));
    let python = cache.join("librdkafka/bin/python");
    std::path::absolute(python)
        .ok()
        .filter(|path| path.is_file())
}

fn clients() -> PathBuf {
    root().join("tests/interop/clients")
}

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}
