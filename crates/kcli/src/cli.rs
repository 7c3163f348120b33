//! The command tree, and which function runs each command.

use std::ffi::OsString;

use clap::{CommandFactory as _, Parser, Subcommand};

use crate::cmd;
use crate::compat;
use crate::context::CommandContext;
use crate::declarations::has_preview;
use crate::failure::Result;
use crate::flags::GlobalArgs;

/// A command-line client and admin tool for any Kafka cluster.
#[derive(Debug, Parser)]
#[command(
    name = "kcli",
    version,
    about,
    long_about = "A command-line client and admin tool for any Kafka cluster. `kcli cheat` lists common commands. \
                  `kcli help exit-codes`, `kcli help format` and `kcli help offsets` print reference pages.",
    after_help = "Defaults can be set in a .kcli.toml file in the current directory or a parent directory:\n  \
                  bootstrap-server = 'host:9092'\n  timeout = '10s'\n\n\
                  To switch between several clusters, see `kcli profile`.",
    disable_help_subcommand = true,
    subcommand_required = true,
    arg_required_else_help = true,
    propagate_version = false,
    max_term_width = 100
)]
pub(crate) struct KcliArgs {
    /// Flags of every command.
    #[command(flatten)]
    pub(crate) global: GlobalArgs,
    /// The command to run.
    #[command(subcommand)]
    pub(crate) command: Command,
}

/// The top-level commands: a noun with verbs below it, or `produce` and `consume`.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Create, list, describe, delete and trim topics, and add partitions
    #[command(subcommand)]
    Topic(cmd::topic::Command),
    /// Produce records to a topic, one per input line
    Produce(Box<cmd::produce::ProduceArgs>),
    /// Consume records from topics and print them
    ///
    /// Without a start offset, only new records are read. `--timeout` is how long to wait for
    /// another record before exiting.
    Consume(Box<cmd::consume::ConsumeArgs>),
    /// Manage consumer, share and streams groups: show lag and members, reset offsets
    #[command(subcommand, visible_alias = "consumer-groups")]
    Group(cmd::group::Command),
    /// List, describe and abort transactions, and find hanging transactions
    #[command(subcommand, visible_alias = "transactions")]
    Txn(cmd::txn::Command),
    /// Show and change the configs of topics, brokers and groups
    #[command(subcommand)]
    Config(cmd::config::Command),
    /// Manage the schema registry: subjects, schemas and compatibility
    #[command(subcommand)]
    Registry(cmd::registry::Command),
    /// Manage schemas (alias of `kcli registry schema`)
    #[command(subcommand)]
    Schema(cmd::registry::schema::Command),
    /// Create, list and delete SASL/SCRAM users
    #[command(subcommand)]
    User(cmd::user::Command),
    /// Create, list, delete and explain ACLs
    #[command(subcommand)]
    Acl(cmd::acl::Command),
    /// Create, list, delete and explain client quotas
    #[command(subcommand)]
    Quota(cmd::quota::Command),
    /// Print the cluster's topics, configs, ACLs and quotas as a YAML file for `kcli apply`
    Export(cmd::manifest::ManifestExportArgs),
    /// Create and change topics, configs, ACLs and quotas to match a YAML file
    Apply(cmd::manifest::ManifestApplyArgs),
    /// Create, list, renew and delete delegation tokens
    #[command(subcommand)]
    Token(cmd::token::Command),
    /// Describe, check, restart, upgrade and expand the cluster
    #[command(subcommand)]
    Cluster(cmd::cluster::Command),
    /// List, describe, drain and decommission brokers
    #[command(subcommand)]
    Broker(cmd::broker::Command),
    /// List, reassign and rebalance partitions, and elect leaders
    #[command(subcommand)]
    Partition(cmd::partition::Command),
    /// Reassign partitions to other brokers (alias of `kcli partition move`)
    #[command(after_help = "For examples, see `kcli partition move --help`.")]
    Reassign(cmd::partition::PartitionMoveArgs),
    /// Show the balancer's status and plan, and recreate the replicas of dead brokers
    #[command(subcommand)]
    Balance(cmd::balance::Command),
    /// Forecast the effects of a failure or of a change to the cluster
    #[command(subcommand)]
    Whatif(cmd::whatif::Command),
    /// Describe the KRaft metadata quorum, and add or remove voters
    #[command(subcommand)]
    Quorum(cmd::quorum::Command),
    /// Manage tiered storage: check the bucket, and show sizes and upload lag
    #[command(subcommand)]
    Remote(cmd::remote::Command),
    /// Mirror topics and group offsets to another cluster, and fail over consumer groups
    #[command(subcommand)]
    Mirror(cmd::mirror::Command),
    /// Migrate from Apache Kafka to this cluster
    #[command(subcommand)]
    Migrate(cmd::migrate::Command),
    /// List cluster events: elections, fencing, ISR changes and administrative changes
    Events(cmd::events::EventsArgs),
    /// Show the change history of a topic, broker, user or other resource: who changed what, and when
    History(cmd::events::HistoryArgs),
    /// Generate TLS certificates and a secured configuration
    #[command(subcommand)]
    Security(cmd::security::Command),
    /// Benchmark producer and consumer performance
    #[command(subcommand)]
    Perf(cmd::perf::Command),
    /// Run a local cluster for development and failure testing
    #[command(subcommand)]
    Dev(cmd::dev::Command),
    /// Inject failures under load, and verify that no acknowledged record is lost
    #[command(subcommand)]
    Drill(cmd::drill::Command),
    /// Verify that all replicas of a topic are identical, or that its objects in the bucket are intact
    Audit(cmd::audit::AuditArgs),
    /// Troubleshoot: look up error codes, test listeners, dump log segments, collect a support bundle
    #[command(subcommand)]
    Debug(cmd::debug::Command),
    /// Install and run replacements for Kafka's command-line tools, such as kafka-topics.sh
    #[command(subcommand)]
    Compat(compat::Command),
    /// Generate shell completions, man pages, dashboards and alert rules
    #[command(subcommand)]
    Generate(cmd::generate::Command),
    /// Save the connection settings of several clusters, and switch between them
    #[command(subcommand)]
    Profile(cmd::profile::Command),
    /// Print a one-page cheat sheet of common commands
    Cheat,
    /// Print the version of kcli
    Version,
    /// Show the help of a command, or a reference page: exit-codes, format, offsets
    Help(cmd::help::HelpArgs),
}

/// Runs a command.
pub(crate) async fn run(command: Command, global: &GlobalArgs, context: &CommandContext) -> Result {
    match command {
        Command::Topic(command) => cmd::topic::run(command, context).await,
        Command::Produce(command) => cmd::produce::run(*command, context).await,
        Command::Consume(command) => cmd::consume::run(*command, context).await,
        Command::Group(command) => cmd::group::run(command, context).await,
        Command::Txn(command) => cmd::txn::run(command, context).await,
        Command::Config(command) => cmd::config::run(command, context).await,
        Command::Registry(command) => cmd::registry::run(command, context).await,
        Command::Schema(command) => {
            cmd::registry::run(cmd::registry::Command::Schema(command), context).await
        }
        Command::User(command) => cmd::user::run(command, context).await,
        Command::Acl(command) => cmd::acl::run(command, context).await,
        Command::Quota(command) => cmd::quota::run(command, context).await,
        Command::Export(export) => cmd::manifest::export(export, context).await,
        Command::Apply(apply) => cmd::manifest::apply(apply, context).await,
        Command::Token(command) => cmd::token::run(command, context).await,
        Command::Cluster(command) => cmd::cluster::run(command, context).await,
        Command::Broker(command) => cmd::broker::run(command, context).await,
        Command::Partition(command) => cmd::partition::run(command, context).await,
        Command::Reassign(command) => {
            cmd::partition::run(cmd::partition::Command::Move(command), context).await
        }
        Command::Balance(command) => cmd::balance::run(command, context).await,
        Command::Whatif(command) => cmd::whatif::run(command, context).await,
        Command::Quorum(command) => cmd::quorum::run(command, context).await,
        Command::Remote(command) => cmd::remote::run(command, context).await,
        Command::Mirror(command) => cmd::mirror::run(command, context).await,
        Command::Migrate(command) => cmd::migrate::run(command, context).await,
        Command::Events(events) => cmd::events::run(events, context).await,
        Command::History(history) => cmd::events::history(history, context).await,
        Command::Security(command) => cmd::security::run(command, context).await,
        Command::Perf(command) => cmd::perf::run(command, context).await,
        Command::Dev(command) => cmd::dev::run(command, context).await,
        Command::Drill(command) => cmd::drill::run(command, context).await,
        Command::Audit(audit) => cmd::audit::run(audit, context).await,
        Command::Debug(command) => cmd::debug::run(command, context).await,
        Command::Compat(command) => compat::run(&command, global, context),
        Command::Generate(command) => cmd::generate::run(&command, for_manual()),
        Command::Profile(command) => cmd::profile::run(command, global, context),
        Command::Cheat => cmd::cheat::run(),
        Command::Version => cmd::version::run(context),
        Command::Help(command) => cmd::help::run(&command, for_help()),
    }
}

/// The commands that have no commands below them, each with the words that name it.
pub(crate) fn leaf_commands(parent: &clap::Command) -> Vec<(Vec<&str>, &clap::Command)> {
    let mut leaves = Vec::new();
    for command in parent.get_subcommands() {
        let mut below = leaf_commands(command);
        if below.is_empty() {
            below.push((Vec::new(), command));
        }
        for (path, _) in &mut below {
            path.insert(0, command.get_name());
        }
        leaves.extend(below);
    }
    leaves
}

/// The command tree for man pages and completions. Only commands with a preview list `--dry-run`.
fn for_manual() -> clap::Command {
    let mut root = KcliArgs::command();
    root.build();
    root.mut_subcommands(|command| without_unused_dry_run(command, &[]))
}

fn without_unused_dry_run(command: clap::Command, parent: &[&str]) -> clap::Command {
    let name = command.get_name().to_owned();
    let path = [parent, &[name.as_str()]].concat();
    let command = command.mut_subcommands(|below| without_unused_dry_run(below, &path));
    let is_listed = has_preview(&path) || command.get_subcommands().any(lists_dry_run);
    command.mut_args(|arg| {
        let is_hidden = !is_listed && is_dry_run(&arg);
        if is_hidden { arg.hide(true) } else { arg }
    })
}

fn is_dry_run(arg: &clap::Arg) -> bool {
    arg.get_long() == Some("dry-run")
}

fn lists_dry_run(command: &clap::Command) -> bool {
    let mut arguments = command.get_arguments();
    arguments.any(|arg| is_dry_run(arg) && !arg.is_hide_set())
}

/// The command tree for help output. Global options are listed by `kcli --help` only.
pub(crate) fn for_help() -> clap::Command {
    for_manual().mut_subcommands(without_globals)
}

fn without_globals(command: clap::Command) -> clap::Command {
    let dry_run = if lists_dry_run(&command) {
        " --dry-run,"
    } else {
        ""
    };
    let globals = format!(
        "Global options (-b HOST:PORT, -o json, -y,{dry_run} --timeout 10s, …): see kcli --help"
    );
    let after = match command.get_after_help() {
        Some(text) => format!("{text}\n\n{globals}"),
        None => globals,
    };
    let hidden = |arg: clap::Arg| {
        let is_global = arg.is_global_set();
        if is_global { arg.hide(true) } else { arg }
    };
    let command = command.mut_args(hidden).after_help(after);
    command.mut_subcommands(without_globals)
}

/// Renames rpk's `--brokers` to `--bootstrap-server`, except after `dev`, where `--brokers` is a count.
pub(crate) fn with_brokers_as_bootstrap(arguments: Vec<OsString>) -> Vec<OsString> {
    if arguments.iter().any(|word| word == "dev") {
        return arguments;
    }
    let renamed = arguments.into_iter().map(|word| match word.to_str() {
        Some("--brokers") => "--bootstrap-server".into(),
        Some(text) => match text.strip_prefix("--brokers=") {
            Some(servers) => format!("--bootstrap-server={servers}").into(),
            None => word,
        },
        None => word,
    });
    renamed.collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::exit::ExitReason;
    use crate::output::OutputFormat;
    use crate::promises::{self, Promises};

    #[test]
    fn the_tree_is_sound() {
        KcliArgs::command().debug_assert();
    }

    #[test]
    fn help_lists_what_every_command_takes_once() {
        let mut root = for_help();
        assert!(root.render_long_help().to_string().contains("--dry-run"));
        let create = root.find_subcommand_mut("topic").expect("topic");
        let create = create.find_subcommand_mut("create").expect("create");
        let help = create.render_long_help().to_string();
        assert!(
            help.contains("Examples:") && help.contains("kcli --help"),
            "{help}"
        );
        assert!(!help.contains("--command-config"), "{help}");
    }

    #[test]
    fn help_names_dry_run_only_if_the_command_has_a_preview() {
        for (path, command) in leaf_commands(&for_help()) {
            let help = command.clone().render_long_help().to_string();
            // An example may pipe into another command.
            let mut own = help.lines().filter_map(|line| line.split("| kcli").next());
            let is_named = own.any(|line| line.contains("--dry-run"));
            assert_eq!(is_named, has_preview(&path), "{path:?}");
        }
    }

    #[test]
    fn brokers_are_addresses_except_in_dev_where_they_are_counted() {
        let words = |line: &str| line.split(' ').map(OsString::from).collect::<Vec<_>>();
        for (line, expected) in [
            (
                "kcli topic list --brokers a:1",
                "kcli topic list --bootstrap-server a:1",
            ),
            (
                "kcli topic list --brokers=a:1",
                "kcli topic list --bootstrap-server=a:1",
            ),
            ("kcli dev start --brokers 3", "kcli dev start --brokers 3"),
        ] {
            assert_eq!(with_brokers_as_bootstrap(words(line)), words(expected));
        }
    }

    #[test]
    fn global_flags_may_stand_behind_the_command() {
        let cli =
            KcliArgs::try_parse_from(["kcli", "topic", "list", "-b", "a:1", "-o", "json", "-y"]);
        let cli = cli.expect("parses");
        assert_eq!(cli.global.bootstrap_server.as_deref(), Some("a:1"));
        assert_eq!(cli.global.output, Some(OutputFormat::Json));
        assert!(cli.global.yes);
    }

    #[test]
    fn the_usual_names_are_visible_aliases() {
        let parse = |line: &str| {
            KcliArgs::try_parse_from(line.split(' '))
                .expect(line)
                .command
        };
        assert!(matches!(
            parse("kcli consumer-groups list"),
            Command::Group(_)
        ));
        assert!(matches!(parse("kcli transactions list"), Command::Txn(_)));
        assert!(matches!(parse("kcli schema get s"), Command::Schema(_)));
        assert!(matches!(
            parse("kcli reassign cities/0 1,2 --no-wait"),
            Command::Reassign(_)
        ));
        for line in [
            "kcli partition reassign cities/0 1,2",
            "kcli group seek billing --to start",
            "kcli security acl list",
            "kcli cluster config describe broker/default",
            "kcli cluster maintenance enable 2",
            "kcli cluster maintenance disable 2",
        ] {
            parse(line);
        }
        let root = KcliArgs::command();
        let visible: Vec<&str> = root
            .get_subcommands()
            .filter(|command| !command.is_hide_set())
            .flat_map(|command| command.get_visible_aliases().chain([command.get_name()]))
            .collect();
        for name in ["consumer-groups", "transactions", "schema", "reassign"] {
            assert!(visible.contains(&name), "{name}: {visible:?}");
        }
    }

    #[test]
    fn long_help_is_shown() {
        let mut root = for_help();
        for (path, text) in [
            ("consume", "Without a start offset"),
            ("migrate run", "Without --cut-over"),
            ("mirror failover", "Stop the groups' consumers first"),
        ] {
            let command = path.split(' ').fold(&mut root, |parent, name| {
                parent.find_subcommand_mut(name).expect(name)
            });
            let help = command.render_long_help().to_string();
            assert!(help.contains(text), "{help}");
        }
    }

    #[test]
    fn commands_options_and_exit_codes_stay() {
        let mut promises = Promises::new();
        promise(&KcliArgs::command(), "kcli", &mut promises);
        let codes = ExitReason::PAGE.lines().filter_map(|line| {
            let number = line.split_whitespace().next()?.parse::<u8>().ok()?;
            Some(number.to_string())
        });
        promises.insert("exit codes".to_owned(), codes.collect());
        promises::check("commands.txt", &promises);
    }

    /// Everything that can be typed after a command, and below it.
    fn promise(command: &clap::Command, path: &str, promises: &mut Promises) {
        let aliases = command
            .get_all_aliases()
            .map(|name| format!("alias {name}"));
        let arguments = command.get_arguments().flat_map(spellings);
        let items = aliases.chain(arguments).collect();
        promises.insert(path.to_owned(), items);
        for child in command.get_subcommands() {
            promise(child, &format!("{path} {}", child.get_name()), promises);
        }
    }

    fn spellings(argument: &clap::Arg) -> Vec<String> {
        let shorts = argument.get_short_and_visible_aliases().unwrap_or_default();
        let shorts = shorts
            .into_iter()
            .chain(argument.get_all_short_aliases().unwrap_or_default());
        let longs = argument.get_long().into_iter();
        let longs = longs.chain(argument.get_all_aliases().unwrap_or_default());
        let mut names: Vec<String> = shorts.map(|c| format!("-{c}")).collect();
        names.extend(longs.map(|name| format!("--{name}")));
        if names.is_empty() {
            names.push(format!("<{}>", argument.get_id()));
        }
        let values = argument.get_possible_values();
        let is_switch = !argument.get_action().takes_values();
        let values = values.iter().filter(|_| !is_switch);
        let values = values.map(|value| format!("{}={}", argument.get_id(), value.get_name()));
        names.extend(values.collect::<Vec<_>>());
        names
    }
}
