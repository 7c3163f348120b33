//! Apache Kafka's own producer, idempotent and with acks=all, run by Kafka's tool `VerifiableProducer`. The tool
//! prints a line of JSON for each acknowledged record.

use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context as _, Result, bail};
use client::Address;
use serde::Deserialize;
use testlab::history::{HistoryEventKind, HistoryRecorder, HistoryValue, OperationPhase};
use testlab::load::{LoadSpec, of_java};
use tokio::io::{AsyncBufReadExt as _, BufReader};
use tokio::process::{Child, Command};
use tokio::time::timeout;

/// The tool turns retries off. This sets the producer's usual defaults again.
const CONFIG: &str = "retries=2147483647\nenable.idempotence=true\nlinger.ms=2\n";
const RECORDS_A_SECOND: u32 = 500;
const DONE_WITHIN: Duration = Duration::from_secs(90);

/// A producer in its own process, which writes a number of records and ends.
#[derive(Debug)]
pub struct JavaProducer {
    child: Child,
    spec: LoadSpec,
    recorder: HistoryRecorder,
    id: u32,
    count: u32,
}

/// A line of the tool's output. Lines about other events have other names.
#[derive(Deserialize)]
struct Line {
    name: String,
    #[serde(default)]
    value: String,
    #[serde(default)]
    partition: i32,
    #[serde(default)]
    offset: i64,
}

impl JavaProducer {
    /// Starts the tool. `libs` is the folder with Apache Kafka's jars, `dir` is for its configuration.
    ///
    /// # Errors
    /// The process cannot be started.
    pub fn start(
        libs: &Path,
        dir: &Path,
        spec: LoadSpec,
        bootstrap: &[Address],
        recorder: &HistoryRecorder,
        count: u32,
    ) -> Result<Self> {
        let config = dir.join("producer.properties");
        std::fs::write(&config, CONFIG)?;
        let id = recorder.new_client();
        let bootstrap: Vec<String> = bootstrap.iter().map(ToString::to_string).collect();
        let mut command = Command::new("java");
        command.args([
            "-Xmx128M",
            "-XX:TieredStopAtLevel=1",
            "-XX:+UseSerialGC",
            "-cp",
        ]);
        command.arg(libs.join("*"));
        command.args(["org.apache.kafka.tools.VerifiableProducer", "--acks", "-1"]);
        command.args([
            "--topic",
            &spec.topic,
            "--bootstrap-server",
            &bootstrap.join(","),
        ]);
        command.args(["--max-messages", &count.to_string()]);
        command.args(["--throughput", &RECORDS_A_SECOND.to_string()]);
        command.args(["--value-prefix", &id.to_string(), "--command-config"]);
        command.arg(config);
        let child = command
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .kill_on_drop(true)
            .spawn()?;
        Ok(Self {
            child,
            spec,
            recorder: recorder.clone(),
            id,
            count,
        })
    }

    /// Reads the output until all records are written.
    ///
    /// # Errors
    /// The process does not end in time, or fails.
    pub async fn finish(mut self) -> Result<()> {
        let ran = timeout(DONE_WITHIN, self.listen()).await;
        match ran {
            Ok(Ok(acked)) if acked == self.count => Ok(()),
            Ok(Ok(acked)) => bail!(
                "the Java producer had {acked} of {} acknowledged",
                self.count
            ),
            Ok(Err(error)) => Err(error),
            Err(_elapsed) => bail!("the Java producer still runs after {DONE_WITHIN:?}"),
        }
    }

    async fn listen(&mut self) -> Result<u32> {
        // The tool does not tell when it sends a record, but certainly not before it has reported its start.
        let mut began_ns = self.recorder.now_ns();
        let stdout = self.child.stdout.take().context("it is piped")?;
        let mut lines = BufReader::new(stdout).lines();
        let mut acked = 0;
        while let Some(line) = lines.next_line().await? {
            let Ok(line) = serde_json::from_str::<Line>(&line) else {
                continue;
            };
            if line.name == "startup_complete" {
                began_ns = self.recorder.now_ns();
            }
            if line.name == "producer_send_success"
                && let Some(value) = of_java(&line.value)
            {
                acked += 1;
                self.acknowledged(began_ns, line.partition, line.offset, value);
            }
        }
        self.child.wait().await?;
        Ok(acked)
    }

    fn acknowledged(&self, began_ns: u64, partition: i32, offset: i64, value: HistoryValue) {
        let send = |phase, offset| HistoryEventKind::Send {
            phase,
            tp: self.spec.tp(partition),
            value,
            offset,
        };
        let invoked = send(OperationPhase::Invoke, None);
        self.recorder.record_at(began_ns, self.id, invoked);
        self.recorder
            .record(self.id, send(OperationPhase::Ok, Some(offset)));
    }
}
