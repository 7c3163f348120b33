//! `kafka-storage`: ids, and the formatting of data directories, which `raudal format` does.

use std::ffi::OsString;
use std::path::PathBuf;

use clap::{Parser, Subcommand};
use types::Uuid;

use super::options;
use crate::failure::{CommandFailure, Result};
use crate::output::{note, print_text};
use crate::server_binary;

/// Format the log directories of a node.
#[derive(Debug, Parser)]
#[command(name = "kafka-storage")]
struct Options {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Print a random UUID, for use as a cluster ID
    RandomUuid,
    /// Format the log directories of this node
    Format(Box<Format>),
    /// Not supported: use `raudal check-config`
    Info(Others),
    /// Not supported: use `kcli cluster features`
    VersionMapping(Others),
    /// Not supported: use `kcli cluster features`
    FeatureDependencies(Others),
}

#[derive(Debug, clap::Args)]
struct Format {
    /// The node's configuration file
    #[arg(short, long, value_name = "FILE")]
    config: PathBuf,
    /// The cluster ID, which must be the same on all nodes
    #[arg(short = 't', long, value_name = "ID")]
    cluster_id: String,
    /// Add an initial SCRAM user: 'SCRAM-SHA-512=[name=alice,password=her-password]'
    #[arg(short = 'S', long, value_name = "USER")]
    add_scram: Vec<String>,
    /// Skip directories that are already formatted
    #[arg(short = 'g', long)]
    ignore_formatted: bool,
    /// Accepted and ignored: a new cluster starts with the latest feature levels
    #[arg(short, long, value_name = "VERSION")]
    release_version: Option<String>,
    /// Accepted and ignored: a new cluster starts with the latest feature levels
    #[arg(short, long, value_name = "FEATURE=LEVEL")]
    feature: Vec<String>,
    /// Bootstrap a new quorum with this controller as its only voter
    #[arg(short, long)]
    standalone: bool,
    /// Format a node that joins an existing quorum
    #[arg(short = 'N', long)]
    no_initial_controllers: bool,
    /// The initial voters, as id@host:port:directory-id, separated by commas
    #[arg(short = 'I', long, value_name = "VOTERS")]
    initial_controllers: Option<String>,
}

#[derive(Debug, clap::Args)]
struct Others {
    #[arg(trailing_var_arg = true, allow_hyphen_values = true, hide = true)]
    words: Vec<OsString>,
}

/// Runs the tool.
pub(super) fn run(words: &[OsString]) -> Result {
    let options: Options = options::parse_plain(words)?;
    let (verb, instead) = match options.command {
        Command::RandomUuid => return print_text(&format!("{}\n", random())),
        Command::Format(format) => return server_binary::become_server(&format.into_words()),
        Command::Info(_) => (
            "info",
            "`raudal check-config FILE` validates a node's configuration",
        ),
        Command::VersionMapping(_) => (
            "version-mapping",
            "`kcli cluster features` shows the feature levels of a cluster",
        ),
        Command::FeatureDependencies(_) => (
            "feature-dependencies",
            "`kcli cluster features` shows the feature levels of a cluster",
        ),
    };
    Err(CommandFailure::usage(format!("kafka-storage {verb}: not supported")).hint(instead))
}

fn random() -> Uuid {
    let drawn = std::iter::repeat_with(|| Uuid::from_random(rand::random()));
    drawn.flatten().next().expect("it draws until one will do")
}

impl Format {
    /// What `raudal` is called with for it.
    fn into_words(self) -> Vec<OsString> {
        if self.release_version.is_some() || !self.feature.is_empty() {
            note(
                "note: --release-version and --feature are ignored: a new cluster starts with the \
                 latest feature levels",
            );
        }
        let mut words = vec!["format".into(), "--config".into(), self.config.into()];
        words.push(format!("--cluster-id={}", self.cluster_id).into());
        words.extend(
            self.add_scram
                .iter()
                .map(|user| format!("--add-scram={user}").into()),
        );
        let flags = [
            (self.ignore_formatted, "--ignore-formatted"),
            (self.standalone, "--standalone"),
            (self.no_initial_controllers, "--no-initial-controllers"),
        ];
        words.extend(
            flags
                .iter()
                .filter(|(is_set, _)| *is_set)
                .map(|(_, flag)| OsString::from(flag)),
        );
        words.extend(
            self.initial_controllers
                .map(|voters| format!("--initial-controllers={voters}").into()),
        );
        words
    }
}
