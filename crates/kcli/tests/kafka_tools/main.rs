//! The tools under Kafka's names print what Kafka's own do, and end with the same exit code.
//!
//! `transcript.txt` has command lines with what Kafka's tools made of them, against a broker of Raudal. Here kcli gets
//! the same lines. To record the file anew, after new lines or for another version of Kafka:
//!
//! ```text
//! KCLI_TOOLS=write KAFKA_LIBS=$(tests/tools kafka-libs) cargo test -p kcli --test kafka_tools
//! ```

mod real;
mod transcript;

use std::io::Write as _;
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode, Stdio};
use std::time::Duration;

use lab::cluster::{ServerInstallation, ServerSoftware};
use libtest_mimic::{Arguments, Failed, Trial};
use testlab::cluster::{ClusterLayout, LabCluster, find_server};

use real::RealTools;
use transcript::{Answer, Call, Transcript};

/// How long the broker may take to serve.
const READY_WITHIN: Duration = Duration::from_secs(90);

fn main() -> ExitCode {
    let arguments = Arguments::from_args();
    let target = find_server(ServerSoftware::Raudal);
    let missing = target.as_ref().err().copied();
    let trial = Trial::test("tools_print_what_kafkas_print", move || play(&target?));
    let trial = match missing {
        Some(reason) => trial.with_kind(reason).with_ignored_flag(true),
        None => trial,
    };
    libtest_mimic::run(&arguments, vec![trial]).exit_code()
}

/// The folder of this file, where the calls find the files that they name.
fn folder() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/kafka_tools")
}

/// Plays all calls against a new broker: by Kafka's tools to record what they say, otherwise by kcli to compare.
fn play(target: &ServerInstallation) -> Result<(), Failed> {
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(1)
        .enable_all()
        .build()?;
    let cluster = runtime.block_on(LabCluster::start(target, layout()));
    let mut cluster = cluster.map_err(|error| format!("{error:#}"))?;
    let ready = runtime.block_on(cluster.wait_for(&[], READY_WITHIN));
    ready.map_err(|error| format!("{error:#}"))?;
    let brokers = cluster.address(1).to_string();
    let mut transcript = Transcript::read(&folder().join("transcript.txt"))?;
    if std::env::var_os("KCLI_TOOLS").is_some_and(|value| value == "write") {
        let mut tools = RealTools::start(&folder())?;
        for step in &mut transcript.steps {
            step.answer = tools.run(&step.call, &brokers)?;
        }
        return Ok(transcript.write()?);
    }
    let mut differences = String::new();
    for step in &transcript.steps {
        let ours = step.call.shown(&kcli(&step.call, &brokers)?);
        if ours != step.answer {
            differences += &format!(
                "{}\nKafka's:\n{}\nkcli's:\n{ours}\n\n",
                step.call.line, step.answer
            );
        }
    }
    match differences.is_empty() {
        true => Ok(()),
        false => Err(differences.into()),
    }
}

/// One broker that makes topics when they are used, and keeps rules.
fn layout() -> ClusterLayout {
    let properties = [
        ("auto.create.topics.enable", "true"),
        ("group.initial.rebalance.delay.ms", "100"),
        ("offsets.topic.num.partitions", "1"),
        ("offsets.topic.replication.factor", "1"),
        ("transaction.state.log.num.partitions", "1"),
        ("transaction.state.log.replication.factor", "1"),
        ("transaction.state.log.min.isr", "1"),
        (
            "authorizer.class.name",
            "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        ),
        ("super.users", "User:ANONYMOUS"),
    ];
    ClusterLayout {
        broker_count: 1,
        properties: properties
            .map(|(key, value)| (key.to_owned(), value.to_owned()))
            .into(),
        ..ClusterLayout::default()
    }
}

/// Runs kcli under the tool's name.
fn kcli(call: &Call, brokers: &str) -> Result<Answer, Failed> {
    let mut command = Command::new(env!("CARGO_BIN_EXE_kcli"));
    for (name, _) in
        std::env::vars_os().filter(|(name, _)| name.to_string_lossy().starts_with("KCLI_"))
    {
        command.env_remove(name);
    }
    command
        .arg0(call.tool())
        .args(call.words(brokers))
        .current_dir(folder());
    command
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped());
    let mut child = command.spawn()?;
    // It may end before it has read everything.
    drop(
        child
            .stdin
            .take()
            .map(|mut stdin| stdin.write_all(call.input.as_bytes())),
    );
    let output = child.wait_with_output()?;
    Ok(Answer {
        code: output.status.code().unwrap_or(-1),
        output: String::from_utf8(output.stdout)?,
    })
}
