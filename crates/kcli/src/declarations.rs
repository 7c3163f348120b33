//! What each command does with `--dry-run`, a protected cluster, the output options and Ctrl-C.
//!
//! A command that [`declare`] does not list rejects `--dry-run`, and does not run on a protected cluster.

use clap::ArgMatches;

use crate::context::CommandContext;
use crate::failure::{CommandFailure, Result};
use crate::flags::GlobalArgs;
use crate::output::OutputFormat;

/// How a command treats the options and signals that reach all commands.
#[derive(Debug, Clone, Copy)]
pub(crate) struct CommandDeclaration {
    dry_run: DryRunSupport,
    /// Whether it runs on a protected cluster. A preview always does.
    runs_if_protected: bool,
    output: OutputSupport,
    pub(crate) interrupt: InterruptHandling,
    pub(crate) sources: SourceSelection,
}

/// What a command does with `--dry-run`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum DryRunSupport {
    /// It never changes anything, so it runs as usual.
    ReadOnly,
    /// It reads `is_dry_run` of the context, and shows what it would change.
    Preview,
    /// It does not run.
    Rejected {
        reason: &'static str,
        hint: &'static str,
    },
}

/// Which output options have an effect.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum OutputSupport {
    FormatAndColumns,
    Format,
    None,
}

/// What the first Ctrl-C or SIGTERM does.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum InterruptHandling {
    /// It ends the command.
    Immediate,
    /// The command watches `interrupt` of the context. It has a grace period to end, or unlimited time after
    /// [`CommandContext::defer_interrupts`].
    Graceful,
    /// The same with unlimited time from the start. The command can always be interrupted, and limits its own clean-up.
    Deferred,
    /// The command installs its own signal handlers.
    Own,
}

/// Which sources of settings are read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SourceSelection {
    All,
    /// For commands that must work while a profile is missing or invalid.
    WithoutProfile,
    /// For a command that only connects to its own cluster.
    WithoutClientConfigs,
}

/// The name by which [`declare`] asks whether any source of settings names a consumer group.
const GROUP_CONFIG: &str = "group.id";

const READ_ONLY: CommandDeclaration = CommandDeclaration {
    dry_run: DryRunSupport::ReadOnly,
    runs_if_protected: true,
    output: OutputSupport::FormatAndColumns,
    interrupt: InterruptHandling::Immediate,
    sources: SourceSelection::All,
};
const PREVIEW: CommandDeclaration = CommandDeclaration {
    dry_run: DryRunSupport::Preview,
    ..READ_ONLY
};
const CONSUMER: CommandDeclaration = CommandDeclaration {
    output: OutputSupport::Format,
    ..READ_ONLY.graceful()
};
const FIXED_TEXT: CommandDeclaration = CommandDeclaration {
    output: OutputSupport::None,
    ..READ_ONLY.without_profile()
};
const UNDECLARED: CommandDeclaration = READ_ONLY
    .rejecting_dry_run("it has no preview", "run it without --dry-run")
    .not_if_protected();

/// The declaration of the command at `path`. `has` tells whether the argument with an ID was given.
#[rustfmt::skip]
fn declare(path: &[&str], has: impl Fn(&str) -> bool) -> Option<CommandDeclaration> {
    let any = |ids: &[&str]| ids.iter().any(|id| has(id));
    Some(match path {
        [.., "acl", "list" | "explain"]
        | ["audit" | "events" | "export" | "history"]
        | ["balance", "plan" | "status"]
        | ["broker", "config" | "connections" | "describe" | "list" | "logdirs"]
        | ["cluster", "cost" | "doctor" | "features" | "health" | "id" | "info"]
        | [.., "config", "describe" | "get"]
        | ["debug", "api-versions" | "dump-log" | "error" | "listeners"]
        | ["dev" | "remote", "status"]
        | ["group", "describe" | "inflight" | "lag" | "list"]
        | ["migrate", "plan"]
        | ["mirror", "plan" | "status" | "verify"]
        | ["partition", "list" | "status"]
        | ["quorum", "replication" | "status" | "voters"]
        | ["quota", "explain" | "list"]
        | ["registry", "subject", "describe" | "list"]
        | [.., "schema", "check" | "diff" | "get"]
        | ["token" | "user", "list"]
        | ["topic", "describe" | "list" | "offsets"]
        | ["txn", "describe" | "list" | "producers"]
        | ["whatif", "add" | "any" | "grow" | "lose" | "remove" | "stop"]
        | ["drill", "verify"] => READ_ONLY,
        ["profile", "describe" | "list"] | ["version"] => READ_ONLY.without_profile(),

        ["broker", "maintenance"] if has("on_google_notice") => READ_ONLY.rejecting_dry_run(
            "--on-google-notice starts a maintenance whenever one is announced",
            "omit --on-google-notice to preview a maintenance",
        ),
        [.., "acl" | "quota" | "user", "create" | "delete"]
        | ["apply"]
        | ["balance", "heal"]
        | ["broker", "drain" | "maintenance" | "resume"]
        | ["cluster", "maintenance", "disable" | "enable"]
        | ["cluster", "replace", "disk" | "node" | "voter"]
        | ["cluster", "upgrade"]
        | ["compat", "install"]
        | [.., "config", "append" | "remove" | "set" | "unset"]
        // The faults of `dev` hit the local cluster, whichever cluster is protected.
        | ["dev", "kill" | "pause" | "restart" | "resume" | "start" | "stop" | "wipe"]
        | ["group", "delete" | "delete-offsets" | "reset" | "rewind"]
        | ["migrate", "reopen"]
        | ["mirror", "failover" | "resume" | "resync"]
        | ["partition", "cancel" | "elect-preferred" | "elect-unclean" | "transfer" | "unpin" | "unthrottle"]
        | ["quorum", "add-voter" | "remove-voter"]
        | ["registry", "config" | "mode"]
        | ["registry", "subject", "delete"]
        | ["remote", "flush" | "take-over"]
        | [.., "schema", "register"]
        | ["security", "certify" | "init"]
        | ["token", "create" | "delete" | "renew"]
        | ["topic", "add-partitions" | "create" | "delete" | "restore" | "trim"]
        | ["txn", "abort"] => PREVIEW,
        ["broker", "decommission"]
        | ["cluster", "grow", "disk" | "node" | "voter"]
        | ["cluster", "roll"]
        | ["group", "redrive"]
        | ["mirror", "promote" | "reverse"]
        | ["partition", "move" | "rebalance" | "set-replication-factor"]
        | ["produce" | "reassign"]
        | ["topic", "produce"] => PREVIEW.graceful(),
        ["migrate" | "mirror", "run"] => CommandDeclaration { interrupt: InterruptHandling::Deferred, ..PREVIEW },
        ["dev", "run"] => CommandDeclaration {
            interrupt: InterruptHandling::Own,
            sources: SourceSelection::WithoutClientConfigs,
            ..PREVIEW
        },
        ["profile", "create" | "delete" | "use"] => PREVIEW.without_profile(),
        ["drill", "corrupt" | "isolate" | "kill" | "power" | "rolling-restart"] => PREVIEW.graceful().not_if_protected(),

        ["consume"] | ["topic", "consume"] => {
            if has("share_group") {
                CONSUMER.rejecting_dry_run(
                    "a member of a share group acquires and acknowledges records",
                    "omit --share-group to read the records, or see `kcli group describe GROUP`",
                )
            } else if has("group") || (has(GROUP_CONFIG) && !any(&["offset", "tail", "partitions"])) {
                CONSUMER.rejecting_dry_run(
                    "a member of a consumer group causes a rebalance and commits offsets",
                    "omit --group and group.id to read the records, or see `kcli group lag GROUP`",
                )
            } else {
                CONSUMER
            }
        }
        ["perf", "produce"] => READ_ONLY.graceful().not_if_protected().rejecting_dry_run(
            "it writes random records to the topic",
            "run it on a separate test topic, or check the topic with `kcli topic describe TOPIC`",
        ),
        ["perf", "consume"] => READ_ONLY.graceful().not_if_protected().rejecting_dry_run(
            "it puts load on the brokers",
            "`kcli topic offsets TOPIC` shows how many records it would read",
        ),
        ["remote", "check"] => READ_ONLY.rejecting_dry_run(
            "the brokers write test objects to the bucket",
            "`kcli remote status` only reads",
        ),
        ["debug", "bundle"] => READ_ONLY.rejecting_dry_run(
            "it writes a file",
            "run it without --dry-run; it changes nothing in the cluster",
        ),
        ["compat", "run"] => CommandDeclaration { output: OutputSupport::None, ..READ_ONLY }.rejecting_dry_run(
            "the tool has only its own options",
            "if the tool has a preview, its option goes after the tool's name",
        ),
        ["generate", "grafana" | "man"] if has("dir") => FIXED_TEXT.rejecting_dry_run(
            "--dir writes files",
            "omit --dir to print to standard output",
        ),
        ["generate", "completions" | "grafana" | "man" | "prometheus-rules"] | ["cheat" | "help"] => FIXED_TEXT,
        _ => return None,
    })
}

impl CommandDeclaration {
    const fn graceful(mut self) -> Self {
        self.interrupt = InterruptHandling::Graceful;
        self
    }

    const fn not_if_protected(mut self) -> Self {
        self.runs_if_protected = false;
        self
    }

    const fn without_profile(mut self) -> Self {
        self.sources = SourceSelection::WithoutProfile;
        self
    }

    const fn rejecting_dry_run(mut self, reason: &'static str, hint: &'static str) -> Self {
        self.dry_run = DryRunSupport::Rejected { reason, hint };
        self
    }
}

/// Whether the command at `path` has a preview, so that its help names `--dry-run`.
pub(crate) fn has_preview(path: &[&str]) -> bool {
    declare(path, |_id| false).is_some_and(|declared| declared.dry_run == DryRunSupport::Preview)
}

/// The command that a command line names, with its own arguments.
#[derive(Debug)]
pub(crate) struct CommandInvocation<'a> {
    /// Its name and those of the commands above it, without aliases.
    path: Vec<&'a str>,
    arguments: &'a ArgMatches,
}

impl<'a> CommandInvocation<'a> {
    pub(crate) fn new(mut arguments: &'a ArgMatches) -> Self {
        let mut path = Vec::new();
        while let Some((name, below)) = arguments.subcommand() {
            path.push(name);
            arguments = below;
        }
        Self { path, arguments }
    }

    /// Its declaration, as far as the command line decides it.
    pub(crate) fn declaration(&self) -> CommandDeclaration {
        self.declaration_with(false)
    }

    fn declaration_with(&self, has_group_config: bool) -> CommandDeclaration {
        let has = |id: &str| match id {
            GROUP_CONFIG => has_group_config,
            _ => self.arguments.contains_id(id),
        };
        declare(&self.path, has).unwrap_or(UNDECLARED)
    }

    /// Checks the global options before the command runs, and warns about output options without effect.
    ///
    /// # Errors
    /// The command rejects `--dry-run`, or the cluster is protected from it.
    pub(crate) fn check(&self, global: &GlobalArgs, context: &CommandContext) -> Result {
        let declared = self.declaration_with(!context.settings.group.group_id.is_empty());
        let name = format!("`kcli {}`", self.path.join(" "));
        match (declared.dry_run, context.is_dry_run) {
            (DryRunSupport::Rejected { reason, hint }, true) => {
                let message = format!("--dry-run cannot be used with {name}: {reason}");
                return Err(CommandFailure::usage(message).hint(hint));
            }
            (DryRunSupport::Preview, true) => {}
            _ if declared.runs_if_protected => {}
            _ => context.require_unprotected(&name)?,
        }
        // These are warnings, because scripts may pass the same options to every command.
        let warn = |text: &str| context.remark(&format!("warning: {text}"));
        if global.output.is_some() && declared.output == OutputSupport::None {
            warn(&format!("--output has no effect on {name}"));
        }
        let has_columns = matches!(
            context.output.format,
            OutputFormat::Table | OutputFormat::Wide | OutputFormat::Csv
        );
        if global.columns.is_some() && declared.output != OutputSupport::FormatAndColumns {
            warn(&format!("--columns has no effect on {name}"));
        } else if global.columns.is_some() && !has_columns {
            warn("--columns has an effect only with the formats table, wide and csv");
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory as _;

    use super::*;
    use crate::cli::{KcliArgs, leaf_commands};

    #[test]
    fn every_command_has_a_declaration_that_names_only_its_own_arguments() {
        for (path, command) in leaf_commands(&KcliArgs::command()) {
            let has = |id: &str| {
                let mut arguments = command.get_arguments();
                assert!(
                    id == GROUP_CONFIG || arguments.any(|argument| argument.get_id() == id),
                    "{path:?} has no argument {id}"
                );
                id == GROUP_CONFIG
            };
            assert!(declare(&path, has).is_some(), "{path:?} is not declared");
        }
    }

    #[test]
    fn a_command_without_a_declaration_rejects_dry_run_and_protected_clusters() {
        let invocation = CommandInvocation {
            path: vec!["topic", "shred"],
            arguments: &ArgMatches::default(),
        };
        let declared = invocation.declaration();
        assert!(matches!(declared.dry_run, DryRunSupport::Rejected { .. }));
        assert!(!declared.runs_if_protected);
    }
}
