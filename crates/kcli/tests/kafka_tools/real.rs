//! Kafka's own tools, all in one virtual machine.

use std::io::{BufRead as _, BufReader, Write as _};
use std::path::Path;
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};

use libtest_mimic::Failed;

use crate::transcript::{Answer, Call};

/// The classes behind the names.
const CLASSES: &[(&str, &str)] = &[
    ("kafka-acls", "org.apache.kafka.tools.AclCommand"),
    (
        "kafka-broker-api-versions",
        "org.apache.kafka.tools.BrokerApiVersionsCommand",
    ),
    ("kafka-cluster", "org.apache.kafka.tools.ClusterTool"),
    ("kafka-configs", "org.apache.kafka.tools.ConfigCommand"),
    (
        "kafka-console-consumer",
        "org.apache.kafka.tools.consumer.ConsoleConsumer",
    ),
    (
        "kafka-console-producer",
        "org.apache.kafka.tools.ConsoleProducer",
    ),
    (
        "kafka-consumer-groups",
        "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand",
    ),
    (
        "kafka-delete-records",
        "org.apache.kafka.tools.DeleteRecordsCommand",
    ),
    ("kafka-dump-log", "org.apache.kafka.tools.DumpLogSegments"),
    ("kafka-features", "org.apache.kafka.tools.FeatureCommand"),
    ("kafka-get-offsets", "org.apache.kafka.tools.GetOffsetShell"),
    (
        "kafka-leader-election",
        "org.apache.kafka.tools.LeaderElectionCommand",
    ),
    (
        "kafka-metadata-quorum",
        "org.apache.kafka.tools.MetadataQuorumCommand",
    ),
    ("kafka-log-dirs", "org.apache.kafka.tools.LogDirsCommand"),
    (
        "kafka-producer-perf-test",
        "org.apache.kafka.tools.ProducerPerformance",
    ),
    (
        "kafka-reassign-partitions",
        "org.apache.kafka.tools.reassign.ReassignPartitionsCommand",
    ),
    ("kafka-storage", "kafka.tools.StorageTool"),
    ("kafka-topics", "org.apache.kafka.tools.TopicCommand"),
    (
        "kafka-transactions",
        "org.apache.kafka.tools.TransactionsCommand",
    ),
];

/// The running virtual machine, which ends when this is dropped.
#[derive(Debug)]
pub(crate) struct RealTools {
    child: Child,
    calls: ChildStdin,
    answers: BufReader<ChildStdout>,
}

impl RealTools {
    /// Starts it in the folder of `RealTools.java`.
    pub(crate) fn start(folder: &Path) -> Result<Self, Failed> {
        let libs =
            testlab::cluster::java_libs().ok_or("needs KAFKA_LIBS=$(tests/tools kafka-libs)")?;
        let mut command = Command::new("java");
        command
            .arg("-cp")
            .arg(libs.join("*"))
            .arg("RealTools.java")
            .current_dir(folder);
        let mut child = command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()?;
        let calls = child.stdin.take().ok_or("it has a standard input")?;
        let answers = BufReader::new(child.stdout.take().ok_or("it has a standard output")?);
        Ok(Self {
            child,
            calls,
            answers,
        })
    }

    /// Runs a tool.
    pub(crate) fn run(&mut self, call: &Call, brokers: &str) -> Result<Answer, Failed> {
        let class = CLASSES.iter().find(|(name, _)| *name == call.tool());
        let (_, class) = class.ok_or_else(|| format!("{}: no such tool", call.line))?;
        let words = [call.input.clone(), (*class).to_owned()]
            .into_iter()
            .chain(call.words(brokers));
        let words: Vec<_> = words.map(|word| escaped(&word)).collect();
        writeln!(self.calls, "{}", words.join("\t"))?;
        let [code, output, _error] = [self.line()?, self.line()?, self.line()?];
        let answer = Answer {
            code: code.parse()?,
            output: unescaped(&output),
        };
        Ok(call.shown(&answer))
    }

    fn line(&mut self) -> Result<String, Failed> {
        let mut line = String::new();
        match self.answers.read_line(&mut line)? {
            0 => Err("the virtual machine has ended".into()),
            _ => Ok(line.trim_end_matches('\n').to_owned()),
        }
    }
}

impl Drop for RealTools {
    fn drop(&mut self) {
        // It may have ended.
        drop(self.child.kill());
        drop(self.child.wait());
    }
}

fn escaped(text: &str) -> String {
    text.replace('\\', "\\\\")
        .replace('\t', "\\t")
        .replace('\n', "\\n")
}

fn unescaped(text: &str) -> String {
    let mut letters = text.chars();
    let mut plain = String::new();
    while let Some(letter) = letters.next() {
        plain.push(match (letter, letter == '\\') {
            (_, true) => match letters.next() {
                Some('n') => '\n',
                Some('t') => '\t',
                Some('r') => '\r',
                other => other.unwrap_or('\\'),
            },
            (letter, false) => letter,
        });
    }
    plain
}
