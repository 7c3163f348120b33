//! The command line.

use std::path::PathBuf;

use clap::{Args, Parser, Subcommand, ValueEnum};

use crate::failure::EXIT_CODES;

/// A Kafka-compatible broker.
///
/// Without a file it is a single node on localhost:9092 that keeps its data under ./data. Keys may
/// also come from `KAFKA_*` environment variables, named as in Kafka's container image; overrides go
/// before both.
#[derive(Debug, Parser)]
#[command(name = "raudal", version, after_help = EXIT_CODES, args_conflicts_with_subcommands = true)]
pub(crate) struct Cli {
    #[command(subcommand)]
    pub(crate) command: Option<Command>,
    #[command(flatten)]
    pub(crate) run: Run,
}

/// Starts the node and stays in the foreground.
#[derive(Debug, Args)]
pub(crate) struct Run {
    /// The configuration, in Kafka's own words
    #[arg(value_name = "server.properties")]
    pub(crate) file: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) overrides: Overrides,
    /// How log lines look; the variable `RUST_LOG` chooses which
    #[arg(long, value_enum, default_value_t, env = "RAUDAL_LOG_FORMAT")]
    pub(crate) log_format: LogFormat,
}

/// Keys given on the command line.
#[derive(Debug, Args)]
pub(crate) struct Overrides {
    /// Set a key, whatever the file and the environment say; may be repeated
    #[arg(long = "override", value_name = "key=value")]
    pub(crate) overrides: Vec<String>,
}

/// How log lines look.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum LogFormat {
    /// For people
    #[default]
    Text,
    /// One JSON object per line
    Json,
}

#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Prepare the data directories of a node
    Format(Format),
    /// Take over the data directories of a stopped Apache Kafka
    Adopt(Adopt),
    /// Write the cluster's metadata into a file
    Backup(Backup),
    /// Say what is wrong with a configuration, without starting anything
    CheckConfig(CheckConfig),
}

/// Prepares the data directories of a node.
#[derive(Debug, Args)]
pub(crate) struct Format {
    /// The node's configuration
    #[arg(short, long, value_name = "server.properties")]
    pub(crate) config: PathBuf,
    #[command(flatten)]
    pub(crate) overrides: Overrides,
    /// The cluster the node will belong to, the same on every node; else the variable `CLUSTER_ID` says it,
    /// else it is chosen at random
    #[arg(short = 't', long, value_name = "id")]
    pub(crate) cluster_id: Option<String>,
    /// Let a user log in with SCRAM from the start, as
    /// 'SCRAM-SHA-512=[name=alice,password=her-password]'; also iterations=, salt= and saltedpassword=, as for Kafka.
    /// Others can read command lines: @FILE reads such lines from a file, - from standard input. May be repeated; give
    /// all controllers the same
    #[arg(short = 'S', long, value_name = "user")]
    pub(crate) add_scram: Vec<String>,
    /// Bring back a cluster whose controllers have lost their disks, from a file of `raudal backup`. Run it on all of
    /// them: the first one in controller.quorum.voters gets the metadata, and the others a vote
    #[arg(long, value_name = "FILE", conflicts_with_all = ["add_scram", "ignore_formatted", "initial_controllers"])]
    pub(crate) restore: Option<PathBuf>,
    /// Leave directories alone that are formatted already
    #[arg(short = 'g', long)]
    pub(crate) ignore_formatted: bool,
    #[command(flatten)]
    pub(crate) founding: Founding,
}

/// Who the first voters are, where the configuration has only
/// `controller.quorum.bootstrap.servers`.
#[derive(Debug, Args)]
#[group(multiple = false)]
pub(crate) struct Founding {
    /// This controller begins a cluster as its only voter; others may be added later
    #[arg(short = 's', long)]
    pub(crate) standalone: bool,
    /// This controller is one of the first voters, all of which are listed here
    #[arg(short = 'I', long, value_name = "id@host:port:directory-id,...")]
    pub(crate) initial_controllers: Option<String>,
    /// This node joins a cluster that exists
    #[arg(short = 'N', long)]
    pub(crate) no_initial_controllers: bool,
}

/// Takes over the data directories of a stopped Apache Kafka, in place.
///
/// Run it on every node of the cluster, each with the configuration that Kafka had there, and then start them. It reads
/// and verifies everything before it changes anything. If it is interrupted, run it again.
#[derive(Debug, Args)]
pub(crate) struct Adopt {
    /// The node's configuration
    #[arg(short, long, value_name = "server.properties")]
    pub(crate) config: PathBuf,
    #[command(flatten)]
    pub(crate) overrides: Overrides,
    /// Only say what would be adopted and what stands in the way, and change nothing
    #[arg(long)]
    pub(crate) check: bool,
    /// Kafka's process was killed on this machine, which has run ever since. Without it, logs that Kafka has not closed
    /// may have lost their ends, and do not lead
    #[arg(long)]
    pub(crate) killed: bool,
}

/// Writes the metadata of the running cluster into a file.
///
/// Records are not in it: brokers keep them. The file is whole or not there, and only its owner can read it, because
/// passwords are checked with what it has. `raudal format --restore` brings it back.
#[derive(Debug, Args)]
pub(crate) struct Backup {
    /// The configuration of the node beside which this runs
    #[arg(short, long, value_name = "server.properties")]
    pub(crate) config: PathBuf,
    #[command(flatten)]
    pub(crate) overrides: Overrides,
    /// Take what this controller has on its disk, for a cluster that has lost most of its controllers. The last changes
    /// may be missing: the backup is dated by the controller's last write. Of several backups, the one with the highest
    /// metadata offset is the newest
    #[arg(long)]
    pub(crate) from_disk: bool,
    /// The new file; in a folder, the backup gets a name with the time
    #[arg(value_name = "FILE")]
    pub(crate) file: PathBuf,
}

/// Says what is wrong with a configuration.
#[derive(Debug, Args)]
pub(crate) struct CheckConfig {
    /// The configuration to look at
    #[arg(value_name = "server.properties")]
    pub(crate) file: PathBuf,
    #[command(flatten)]
    pub(crate) overrides: Overrides,
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;

    #[test]
    fn the_command_line_is_valid() {
        Cli::command().debug_assert();
    }

    #[test]
    fn a_file_and_overrides_come_in_any_order() {
        let cli = Cli::parse_from([
            "raudal",
            "--override",
            "a=1",
            "x.properties",
            "--override",
            "b=2",
        ]);
        assert_eq!(cli.run.file, Some(PathBuf::from("x.properties")));
        assert_eq!(cli.run.overrides.overrides, ["a=1", "b=2"]);
        assert!(cli.command.is_none());
    }
}
