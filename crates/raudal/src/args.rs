//! The command line.

use std::path::PathBuf;

use clap::{Args, Parser, Subcommand, ValueEnum};

use crate::failure::EXIT_CODES;

/// A Kafka-compatible broker.
///
/// Without a configuration file, Raudal runs as a single node on localhost:9092 and stores its data in ./data.
/// Configuration keys can also be set with `KAFKA_*` environment variables, named as in Kafka's container image.
/// Overrides on the command line take precedence over both.
#[derive(Debug, Parser)]
#[command(name = "raudal", version, after_help = EXIT_CODES, args_conflicts_with_subcommands = true)]
pub(crate) struct RaudalArgs {
    #[command(subcommand)]
    pub(crate) command: Option<Command>,
    #[command(flatten)]
    pub(crate) run: ServerRunArgs,
}

/// Starts the node and stays in the foreground.
#[derive(Debug, Args)]
pub(crate) struct ServerRunArgs {
    /// The configuration file, with Kafka's configuration keys
    #[arg(value_name = "server.properties")]
    pub(crate) file: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) overrides: ConfigOverrideArgs,
    /// The log format. The environment variable `RUST_LOG` sets the log level and filters
    #[arg(long, value_enum, default_value_t, env = "RAUDAL_LOG_FORMAT")]
    pub(crate) log_format: LogFormat,
}

/// Keys given on the command line.
#[derive(Debug, Args)]
pub(crate) struct ConfigOverrideArgs {
    /// Set a configuration key, overriding the file and the environment; may be repeated
    #[arg(long = "override", value_name = "key=value")]
    pub(crate) overrides: Vec<String>,
}

/// How log lines look.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum LogFormat {
    /// Human-readable text
    #[default]
    Text,
    /// One JSON object per line
    Json,
}

#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Format the data directories of a node
    Format(FormatArgs),
    /// Adopt the data directories of a stopped Apache Kafka node, in place
    Adopt(AdoptArgs),
    /// Back up the cluster metadata to a file
    Backup(BackupArgs),
    /// Validate a configuration file without starting the node
    CheckConfig(CheckConfigArgs),
}

/// Formats the data directories of a node.
#[derive(Debug, Args)]
pub(crate) struct FormatArgs {
    /// The node's configuration file
    #[arg(short, long, value_name = "server.properties")]
    pub(crate) config: PathBuf,
    #[command(flatten)]
    pub(crate) overrides: ConfigOverrideArgs,
    /// The cluster ID, which must be the same on every node. The default is the environment variable `CLUSTER_ID`,
    /// or else a random ID
    #[arg(short = 't', long, value_name = "id")]
    pub(crate) cluster_id: Option<String>,
    /// Add an initial SASL/SCRAM user, as 'SCRAM-SHA-512=[name=alice,password=her-password]'. As in Kafka,
    /// iterations=, salt= and saltedpassword= are also accepted. Because other users can see command lines, @FILE
    /// reads such lines from a file, and - reads them from standard input. May be repeated; give every controller
    /// the same users
    #[arg(short = 'S', long, value_name = "user")]
    pub(crate) add_scram: Vec<String>,
    /// Restore the cluster from its bucket (the value of raudal.remote.url), or its metadata from a `raudal backup`
    /// file. Run it on every controller: the first one in controller.quorum.voters receives the metadata, and the
    /// others are formatted as voters
    #[arg(long, value_name = "FILE|URL", conflicts_with_all = ["add_scram", "ignore_formatted", "initial_controllers"])]
    pub(crate) restore: Option<PathBuf>,
    /// The generation to restore, if rehearsals or earlier restores have left several in the bucket. Without this
    /// option, the command lists them
    #[arg(long, value_name = "number", requires = "restore")]
    pub(crate) generation: Option<i64>,
    /// The node IDs of all brokers of the restored cluster, if they differ from those in the backup. The replicas of
    /// other brokers are reassigned to them. Requires tiered storage
    #[arg(long, value_name = "id,...", value_delimiter = ',', requires = "restore", value_parser = clap::value_parser!(i32).range(0..))]
    pub(crate) brokers: Vec<i32>,
    /// Restore a partition empty if none of its manifests in the bucket is readable. Its segments are then deleted
    /// after `kcli remote take-over`. Also lets brokers skip lost segments, which can bring back old values of keys
    #[arg(long, requires = "restore")]
    pub(crate) accept_data_loss: bool,
    /// Skip directories that are already formatted
    #[arg(short = 'g', long)]
    pub(crate) ignore_formatted: bool,
    #[command(flatten)]
    pub(crate) founding: InitialVoterArgs,
}

/// Who the first voters are, where the configuration has only
/// `controller.quorum.bootstrap.servers`.
#[derive(Debug, Args)]
#[group(multiple = false)]
pub(crate) struct InitialVoterArgs {
    /// Start a new cluster with this controller as its only voter; more voters can be added later
    #[arg(short = 's', long)]
    pub(crate) standalone: bool,
    /// The complete list of initial voters, which includes this controller
    #[arg(short = 'I', long, value_name = "id@host:port:directory-id,...")]
    pub(crate) initial_controllers: Option<String>,
    /// Format this node to join an existing cluster
    #[arg(short = 'N', long)]
    pub(crate) no_initial_controllers: bool,
}

/// Adopts the data directories of a stopped Apache Kafka node, in place.
///
/// Run it on every node of the cluster with that node's Kafka configuration, and then start the nodes. It reads and
/// verifies all data before it changes anything. If it is interrupted, run it again.
#[derive(Debug, Args)]
pub(crate) struct AdoptArgs {
    /// The node's configuration file
    #[arg(short, long, value_name = "server.properties")]
    pub(crate) config: PathBuf,
    #[command(flatten)]
    pub(crate) overrides: ConfigOverrideArgs,
    /// Report what would be adopted and what blocks the adoption, without changing anything
    #[arg(long)]
    pub(crate) check: bool,
    /// Declare that Kafka's process was killed and that this machine has kept running since. Without this option,
    /// logs that Kafka did not close cleanly may have lost their last records, so their replicas are not elected
    /// leader
    #[arg(long)]
    pub(crate) killed: bool,
}

/// Backs up the metadata of the running cluster to a file.
///
/// The backup contains no records; those stay on the brokers. The file is written atomically, and only its owner
/// can read it, because it contains credentials. Restore it with `raudal format --restore`.
#[derive(Debug, Args)]
pub(crate) struct BackupArgs {
    /// The configuration file of the node on this machine
    #[arg(short, long, value_name = "server.properties")]
    pub(crate) config: PathBuf,
    #[command(flatten)]
    pub(crate) overrides: ConfigOverrideArgs,
    /// Read the metadata from this controller's disk, for a cluster that has lost a majority of its controllers.
    /// The latest changes may be missing, and the backup is dated by the controller's last write. Of several
    /// backups, the one with the highest metadata offset is the newest
    #[arg(long)]
    pub(crate) from_disk: bool,
    /// The backup file to create, or a directory in which to create a file with a timestamped name
    #[arg(value_name = "FILE")]
    pub(crate) file: PathBuf,
}

/// Validates a configuration file.
#[derive(Debug, Args)]
pub(crate) struct CheckConfigArgs {
    /// Also fail for unknown keys, which a node would ignore with a warning
    #[arg(long)]
    pub(crate) strict: bool,
    /// The configuration file to validate
    #[arg(value_name = "server.properties")]
    pub(crate) file: PathBuf,
    #[command(flatten)]
    pub(crate) overrides: ConfigOverrideArgs,
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;

    #[test]
    fn the_command_line_is_valid() {
        RaudalArgs::command().debug_assert();
    }

    #[test]
    fn a_file_and_overrides_come_in_any_order() {
        let cli = RaudalArgs::parse_from([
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
