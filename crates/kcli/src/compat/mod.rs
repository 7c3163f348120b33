//! Kafka's console tools under their own names: `kafka-topics`, `kafka-console-producer` and so on.
//!
//! Courses, Compose files and scripts call them. Links with these names lead to kcli, which acts by the name that it is
//! called by; `kcli compat run NAME` does the same without a link. Each tool has a file here: it takes Kafka's options,
//! calls what kcli's own commands call, and prints in Kafka's layout, since scripts parse it.
//!
//! ```text
//! called ─▶ TOOLS ─▶ a tool: options (as Kafka reads them) ─▶ cluster (waits for it) ─▶ admin client, or a command of kcli
//! ```

mod acls;
mod broker_api_versions;
mod client_settings;
mod cluster;
mod cluster_tool;
mod columns;
mod configs;
mod console_consumer;
mod console_producer;
mod console_share_consumer;
mod consumer_groups;
mod container_broker;
mod cub;
mod delete_records;
mod dump_log;
mod feature_levels;
mod features;
mod get_offsets;
mod install;
mod leader_election;
mod log_dirs;
mod message;
mod metadata_quorum;
mod node;
mod options;
mod partition_file;
mod producer_perf_test;
mod reassign_partitions;
mod run_class;
mod server;
mod share_groups;
mod storage;
mod topic_filter;
mod topics;
mod transactions;
mod zookeeper;

use std::ffi::{OsStr, OsString};
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process;

use clap::{Args, Subcommand};

use crate::context::CommandContext;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::flags::GlobalArgs;
use crate::nearest::did_you_mean;
use crate::output::{OutputFormat, OutputOptions};
use crate::session::start_log;

/// The version of Kafka whose tools are imitated.
const KAFKA_VERSION: &str = "4.4.0";
/// The suffix of the tools' names in Kafka's archives. Packages leave it out.
const SUFFIX: &str = ".sh";

/// A tool of Kafka's.
struct Tool {
    name: &'static str,
    run: fn(&[OsString]) -> Result,
}

/// All tools, in the order of their names.
const TOOLS: &[Tool] = &[
    Tool {
        name: "cub",
        run: cub::run,
    },
    Tool {
        name: "kafka-acls",
        run: acls::run,
    },
    Tool {
        name: "kafka-broker-api-versions",
        run: broker_api_versions::run,
    },
    Tool {
        name: "kafka-cluster",
        run: cluster_tool::run,
    },
    Tool {
        name: "kafka-configs",
        run: configs::run,
    },
    Tool {
        name: "kafka-console-consumer",
        run: console_consumer::run,
    },
    Tool {
        name: "kafka-console-producer",
        run: console_producer::run,
    },
    Tool {
        name: "kafka-console-share-consumer",
        run: console_share_consumer::run,
    },
    Tool {
        name: "kafka-consumer-groups",
        run: consumer_groups::run,
    },
    Tool {
        name: "kafka-delete-records",
        run: delete_records::run,
    },
    Tool {
        name: "kafka-dump-log",
        run: dump_log::run,
    },
    Tool {
        name: "kafka-features",
        run: features::run,
    },
    Tool {
        name: "kafka-get-offsets",
        run: get_offsets::run,
    },
    Tool {
        name: "kafka-leader-election",
        run: leader_election::run,
    },
    Tool {
        name: "kafka-log-dirs",
        run: log_dirs::run,
    },
    Tool {
        name: "kafka-metadata-quorum",
        run: metadata_quorum::run,
    },
    Tool {
        name: "kafka-producer-perf-test",
        run: producer_perf_test::run,
    },
    Tool {
        name: "kafka-reassign-partitions",
        run: reassign_partitions::run,
    },
    Tool {
        name: "kafka-run-class",
        run: run_class,
    },
    Tool {
        name: "kafka-server-start",
        run: server::start,
    },
    Tool {
        name: "kafka-server-stop",
        run: server::stop,
    },
    Tool {
        name: "kafka-share-groups",
        run: share_groups::run,
    },
    Tool {
        name: "kafka-storage",
        run: storage::run,
    },
    Tool {
        name: "kafka-topics",
        run: topics::run,
    },
    Tool {
        name: "kafka-transactions",
        run: transactions::run,
    },
    Tool {
        name: "zookeeper-server-start",
        run: server::start_zookeeper,
    },
    Tool {
        name: "zookeeper-server-stop",
        run: server::stop_zookeeper,
    },
];

/// `kcli compat`.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Create symbolic links named after Kafka's command-line tools, such as kafka-topics.sh
    Install(install::CompatInstallArgs),
    /// Run the replacement for a Kafka command-line tool without installing a link
    Run(CompatRunArgs),
}

/// Run the replacement for a Kafka command-line tool without installing a link.
#[derive(Debug, Args)]
#[command(
    after_help = "Example:\n  kcli compat run kafka-topics --bootstrap-server localhost:9092 --list"
)]
pub(crate) struct CompatRunArgs {
    /// The name of the tool, followed by its options
    #[arg(
        required = true,
        trailing_var_arg = true,
        allow_hyphen_values = true,
        value_name = "TOOL"
    )]
    words: Vec<OsString>,
}

/// Runs a verb.
pub(crate) fn run(command: &Command, global: &GlobalArgs, context: &CommandContext) -> Result {
    match command {
        Command::Install(install) => {
            install::run(install, TOOLS.iter().map(|tool| tool.name), context)
        }
        Command::Run(run) => run.become_tool(global),
    }
}

impl CompatRunArgs {
    /// Runs kcli again, under the tool's name: a tool sees to its cluster, signals and exit codes by itself.
    fn become_tool(&self, global: &GlobalArgs) -> Result {
        let mut ignored = global.connection_arguments();
        ignored.extend(global.timeout.map(|_| OsString::from("--timeout")));
        if let Some(option) = ignored.first() {
            let message = format!("{} does not apply to `kcli compat run`", option.display());
            return Err(CommandFailure::usage(message)
                .hint("the tool has its own options, which go after its name"));
        }
        let (name, words) = self
            .words
            .split_first()
            .ok_or_else(|| CommandFailure::usage("no tool specified"))?;
        let tool = find(name).ok_or_else(|| unknown(name))?;
        let own = std::env::current_exe()?;
        Err(process::Command::new(own)
            .arg0(tool.name)
            .args(words)
            .exec()
            .into())
    }
}

/// Runs the tool by whose name kcli was called, if it was.
pub(crate) fn called_by_name(arguments: &[OsString]) -> Option<ExitReason> {
    let (name, words) = arguments.split_first()?;
    Some(call(find(name)?, words))
}

/// `kafka-run-class`.
fn run_class(words: &[OsString]) -> Result {
    let (name, words) = run_class::tool(words)?;
    let name = OsStr::new(name);
    (find(name).ok_or_else(|| unknown(name))?.run)(words)
}

fn find(name: &OsStr) -> Option<&'static Tool> {
    let name = Path::new(name).file_name()?.to_str()?;
    let name = name.strip_suffix(SUFFIX).unwrap_or(name);
    TOOLS.iter().find(|tool| tool.name == name)
}

fn unknown(name: &OsStr) -> CommandFailure {
    let name = name.to_string_lossy();
    let known = || TOOLS.iter().map(|tool| tool.name);
    CommandFailure::usage(format!(
        "{name}: kcli has no replacement for this Kafka tool"
    ))
    .hint_if(did_you_mean(&name, known()))
    .hint(format!(
        "available: {}",
        known().collect::<Vec<_>>().join(", ")
    ))
}

/// Runs a tool. Kafka's have one exit code for all failures.
fn call(tool: &Tool, words: &[OsString]) -> ExitReason {
    start_log(0);
    match exit_of((tool.run)(words)) {
        exit @ (ExitReason::Ok | ExitReason::Interrupted) => exit,
        _ => ExitReason::Failed,
    }
}

/// Tells a failure on standard error.
fn exit_of(outcome: Result) -> ExitReason {
    let Err(failure) = outcome else {
        return ExitReason::Ok;
    };
    let output = OutputOptions {
        format: OutputFormat::Table,
        columns: None,
        has_header: true,
        is_colored: false,
        width: None,
    };
    output.print_failure(&failure);
    failure.exit
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(name: &str) -> Option<&'static str> {
        find(OsStr::new(name)).map(|tool| tool.name)
    }

    #[test]
    fn a_tool_is_known_by_the_name_of_its_link() {
        for name in [
            "kafka-topics",
            "kafka-topics.sh",
            "/opt/kafka/bin/kafka-topics.sh",
            "./kafka-topics",
        ] {
            assert_eq!(found(name), Some("kafka-topics"), "{name}");
        }
        for name in ["kcli", "kafka", "topics", "/usr/bin/kcli-0.1", ""] {
            assert_eq!(found(name), None, "{name}");
        }
    }

    #[test]
    fn the_tools_are_in_order() {
        assert!(TOOLS.is_sorted_by_key(|tool| tool.name));
    }
}
