//! What the cluster says of itself, by kcli's own commands. Each runs as a process of its own: one that hangs or fails
//! costs its own answer and no other.

use std::ffi::OsString;
use std::time::Duration;

use futures_util::StreamExt as _;
use futures_util::stream;

use super::item::{BundleItem, tool};
use super::secrets;
use crate::context::CommandContext;
use crate::failure::{CommandFailure, Result};

/// Each command, with the file that its answer goes into.
const QUESTIONS: &[(&str, &str)] = &[
    ("info.json", "cluster info"),
    ("health.json", "cluster health"),
    ("doctor.json", "cluster doctor --all"),
    ("features.json", "cluster features"),
    ("quorum.json", "quorum status"),
    ("voters.json", "quorum voters"),
    ("brokers.json", "broker list"),
    ("log-directories.json", "broker logdirs --replicas"),
    ("partitions.json", "partition list"),
    ("reassignments.json", "partition status"),
    ("topics.json", "topic list --internal --detail"),
    ("groups.json", "group list"),
    ("lag.json", "group lag --all"),
    ("listeners.json", "debug listeners"),
];

/// The same for each broker.
const QUESTIONS_TO_BROKERS: &[(&str, &str)] = &[
    ("config.json", "broker config ID --all"),
    ("api-versions.json", "debug api-versions --broker ID"),
];

/// How long an answer may take.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(15);
/// Commands that run at once.
const AT_ONCE: usize = 8;

/// Asks all of it.
pub(super) async fn ask(context: &CommandContext) -> Result<Vec<BundleItem>> {
    let brokers: Vec<i32> = match context.client().await {
        Ok(client) => client.cluster().brokers.keys().copied().collect(),
        // Each of the questions would wait for it in vain.
        Err(failure) => return Ok(vec![BundleItem::new("cluster", Err(failure.message))]),
    };
    let program = std::env::current_exe().map_err(|error| {
        CommandFailure::failed(format!("cannot locate the kcli executable: {error}"))
    })?;
    let ask = |name: String, words: String| {
        let (program, mut arguments) = (program.clone(), context.connection_arguments.clone());
        arguments.extend(["-o", "json", "--timeout", "10s", "--quiet"].map(OsString::from));
        arguments.extend(words.split(' ').map(OsString::from));
        async move {
            let answer = tool(program.as_ref(), arguments, COMMAND_TIMEOUT).await;
            BundleItem::new(name, answer.map(|text| secrets::hide(&text)))
        }
    };
    let questions = QUESTIONS.iter();
    let questions = questions.map(|(name, words)| (format!("cluster/{name}"), (*words).to_owned()));
    let of_brokers = brokers.into_iter().flat_map(|id| {
        QUESTIONS_TO_BROKERS.iter().map(move |(name, words)| {
            let words = words.replace("ID", &id.to_string());
            (format!("cluster/broker-{id}/{name}"), words)
        })
    });
    let asked = stream::iter(questions.chain(of_brokers)).map(|(name, words)| ask(name, words));
    Ok(asked.buffered(AT_ONCE).collect().await)
}
