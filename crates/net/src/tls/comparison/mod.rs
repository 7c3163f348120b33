//! Compares the verdicts on certificate chains, the principals, and the stores that open, with those of Apache Kafka.
//!
//! The tests that ask Kafka need a JDK, OpenSSL and its jars in `KAFKA_LIBS`.

mod certificates;
mod chains;
mod handshake;
mod key_choice;
mod openssl;
mod stores;

use std::io::{BufRead as _, BufReader, Write as _};
use std::path::Path;
use std::process::{Child, ChildStdout, Command, Stdio};

use percent_encoding::percent_decode_str;

type Keys = Vec<(&'static str, String)>;

fn settings_of(keys: &Keys) -> super::TlsSettings {
    let pairs: Vec<(&str, &str)> = keys.iter().map(|(key, value)| (*key, &**value)).collect();
    super::testing::settings(&pairs)
}

fn shell(dir: &Path, script: &str) {
    let output = Command::new("bash")
        .args(["-ec", script])
        .current_dir(dir)
        .output()
        .unwrap();
    assert!(
        output.status.success(),
        "{}",
        String::from_utf8_lossy(&output.stderr)
    );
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
        // Only the optimizing compiler has fast arithmetic for the signatures, so it stays enabled.
        java.args(["-XX:+UseSerialGC", "-cp", &format!("{libs}/*"), source]);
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

    fn java_version(&mut self) -> u32 {
        self.send(&vec![("version", String::new())]);
        self.verdict().unwrap().parse().unwrap()
    }

    /// The peer's name, or the reason for its rejection.
    fn verdict(&mut self) -> Result<String, String> {
        loop {
            let mut line = String::new();
            assert!(
                self.output.read_line(&mut line).expect("read") > 0,
                "the JVM has ended"
            );
            match line.split_once(' ') {
                Some(("rejected", reason)) => return Err(reason.trim().to_owned()),
                Some(("accepted", name)) => {
                    return Ok(percent_decode_str(name.trim())
                        .decode_utf8_lossy()
                        .into_owned());
                }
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
