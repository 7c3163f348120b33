//! Compares the verdicts on certificate chains, and the stores that open, with those of Apache Kafka.
//!
//! The tests that ask Kafka need a JDK, OpenSSL and its jars in `KAFKA_LIBS`.

mod certificates;
mod chains;
mod stores;

use std::io::{BufRead as _, BufReader, Write as _};
use std::process::{Child, ChildStdout, Command, Stdio};

type Keys = Vec<(&'static str, String)>;

fn settings_of(keys: &Keys) -> super::TlsSettings {
    let pairs: Vec<(&str, &str)> = keys.iter().map(|(key, value)| (*key, &**value)).collect();
    super::testing::settings(&pairs)
}

/// A JVM that runs `KafkaPeer.java`.
struct KafkaPeer {
    process: Child,
    output: BufReader<ChildStdout>,
}

impl KafkaPeer {
    fn start() -> Self {
        let libs = std::env::var("KAFKA_LIBS").expect("needs KAFKA_LIBS");
        let source = concat!(
            env!("CARGO_MANIFEST_DIR"),
            "/src/tls/comparison/KafkaPeer.java"
        );
        let mut java = Command::new("java");
        java.args([
            "-XX:TieredStopAtLevel=1",
            "-cp",
            &format!("{libs}/*"),
            source,
        ]);
        let mut process = java
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .expect("a JVM");
        let output = BufReader::new(process.stdout.take().expect("piped"));
        Self { process, output }
    }

    fn send(&mut self, keys: &Keys) {
        let pairs: Vec<String> = keys
            .iter()
            .map(|(key, value)| format!("{key}={value}"))
            .collect();
        let input = self.process.stdin.as_mut().expect("piped");
        writeln!(input, "{}", pairs.join("\t")).expect("the JVM runs");
    }

    fn verdict(&mut self) -> Result<(), String> {
        loop {
            let mut line = String::new();
            assert!(
                self.output.read_line(&mut line).expect("read") > 0,
                "the JVM has ended"
            );
            match line.trim().split_once(' ') {
                Some(("rejected", reason)) => return Err(reason.to_owned()),
                None if line.trim() == "accepted" => return Ok(()),
                // Kafka's log.
                _ => {}
            }
        }
    }
}

impl Drop for KafkaPeer {
    fn drop(&mut self) {
        drop(self.process.kill());
        drop(self.process.wait());
    }
}
