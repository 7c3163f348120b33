//! From the command line to the exit code.

use std::ffi::OsString;
use std::process::ExitCode;

use clap::{CommandFactory as _, FromArgMatches as _};
use clap_complete::CompleteEnv;

use crate::cli::{self, Command, KcliArgs, for_help, with_brokers_as_bootstrap};
use crate::cmd::dev;
use crate::context::{CommandContext, output_before_context};
use crate::declarations::{CommandInvocation, InterruptHandling, SourceSelection};
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::flags::GlobalArgs;
use crate::local_system::LocalSystem;
use crate::output::{note, note_hints, write_stdout};
use crate::session::{start_log, until_interrupted, with_context};
use crate::{compat, removed_options, suggestions};

/// Runs the program.
pub(crate) fn main() -> ExitCode {
    if let Some(path) = config::jvm_options::kerberos_config_file(&LocalSystem)
        && let Err(error) = net::kerberos::restart_with_config_file(&path)
    {
        note(&format!("error: {error}"));
        return ExitCode::FAILURE;
    }
    let arguments: Vec<OsString> = std::env::args_os().collect();
    if let Some(exit) =
        dev::run_as_reaper(&arguments).or_else(|| compat::called_by_name(&arguments))
    {
        return ExitCode::from(exit.code());
    }
    // Shell completion calls kcli with an environment variable set. It is answered here, and the process ends.
    CompleteEnv::with_factory(KcliArgs::command).complete();
    let arguments = with_brokers_as_bootstrap(arguments);
    let parsed = KcliArgs::command()
        .try_get_matches_from(&arguments)
        .and_then(|matches| Ok((KcliArgs::from_arg_matches(&matches)?, matches)));
    let exit = match parsed {
        Ok((cli, matches)) => run(cli, &CommandInvocation::new(&matches)),
        Err(error) => usage(&with_short_help(error, &arguments), &arguments),
    };
    ExitCode::from(exit.code())
}

/// The help of a command, without the global options.
fn with_short_help(error: clap::Error, arguments: &[OsString]) -> clap::Error {
    use clap::error::ErrorKind::{DisplayHelp, DisplayHelpOnMissingArgumentOrSubcommand};
    match error.kind() {
        DisplayHelp | DisplayHelpOnMissingArgumentOrSubcommand => {
            let parsed = for_help().try_get_matches_from(arguments);
            parsed.err().unwrap_or(error)
        }
        _ => error,
    }
}

/// Help and version go to standard output. Anything else is a usage error, also printed as JSON if the arguments ask
/// for JSON.
fn usage(error: &clap::Error, arguments: &[OsString]) -> ExitReason {
    let text = error.render().to_string();
    let message = text.lines().next().unwrap_or_default();
    let failure = CommandFailure {
        hints: suggestions::for_usage_error(error, arguments),
        ..CommandFailure::usage(message.trim_start_matches("error: "))
    };
    if failure.hints.is_empty() {
        // If standard error is closed, there is no place left to report to.
        drop(error.print());
    } else {
        note(message);
        note_hints(&failure);
    }
    if !error.use_stderr() {
        return ExitReason::Ok;
    }
    if wants_json(arguments) {
        let json = serde_json::json!({ "error": failure.to_json() });
        drop(write_stdout(format!("{json:#}\n").as_bytes()));
    }
    ExitReason::Usage
}

fn wants_json(arguments: &[OsString]) -> bool {
    let words: Vec<_> = arguments
        .iter()
        .map(|word| word.to_string_lossy())
        .collect();
    let attached = [
        "-ojson",
        "-ojsonl",
        "--output=json",
        "--output=jsonl",
        "-o=json",
    ];
    words
        .windows(2)
        .any(|pair| matches!(&*pair[0], "-o" | "--output") && matches!(&*pair[1], "json" | "jsonl"))
        || words.iter().any(|word| attached.contains(&&**word))
}

fn run(mut cli: KcliArgs, invocation: &CommandInvocation<'_>) -> ExitReason {
    let declared = invocation.declaration();
    cli.global.skips_profile = declared.sources == SourceSelection::WithoutProfile;
    cli.global.skips_client_configs = declared.sources == SourceSelection::WithoutClientConfigs;
    start_log(cli.global.verbose);
    let early_output = output_before_context(&cli.global);
    let outcome = early_hints(&cli).and_then(|()| {
        with_context(&cli.global, async |context| {
            invocation.check(&cli.global, context)?;
            carry_out(cli.command, declared.interrupt, &cli.global, context).await
        })
    });
    match outcome {
        Ok(()) => ExitReason::Ok,
        Err(failure) => {
            early_output.print_failure(&failure);
            failure.exit
        }
    }
}

/// Refuses options that Kafka's tools have removed, with a hint at their replacement.
fn early_hints(cli: &KcliArgs) -> Result {
    let global = &cli.global;
    if let Some(servers) = &global.broker_list {
        return Err(removed_options::broker_list(servers));
    }
    if global.zookeeper.is_some() {
        return Err(removed_options::zookeeper());
    }
    Ok(())
}

/// Runs a command.
async fn carry_out(
    command: Command,
    interrupt: InterruptHandling,
    global: &GlobalArgs,
    context: &CommandContext,
) -> Result {
    if let (Command::Dev(dev::Command::Start(_)), Some(name)) = (&command, &context.profile) {
        context.remark(&format!(
            "note: other commands connect to the cluster of profile {name}, not to the dev \
             cluster; see `kcli profile use --help`"
        ));
    }
    let run = async || Box::pin(cli::run(command, global, context)).await;
    match interrupt {
        InterruptHandling::Own => return run().await,
        InterruptHandling::Deferred if !context.is_dry_run => context.defer_interrupts()?,
        _ => {}
    }
    until_interrupted(run, interrupt != InterruptHandling::Immediate, context).await
}
