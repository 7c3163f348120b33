//! The Raudal server: one process that is a broker, a controller, or both.
//!
//! This crate depends on all others and has no logic of its own: it reads the configuration, starts the parts in
//! order, and stops them in the reverse order. It is a library only so that the simulator can run the same startup.

mod add_scram;
mod adopt;
mod args;
mod backup;
mod cgroup;
mod check_config;
mod cluster_id;
mod controller_runtime;
mod data;
mod default_log_dir;
mod dev_faults;
mod embedded_mirror;
mod failure;
mod file_modes;
mod first_users;
mod format;
mod host_environment;
mod http;
mod initial_voters;
mod inter_node;
mod logging;
mod machine;
mod node;
mod otel;
mod output;
mod quorum;
mod settings;
mod signals;
mod socket;
mod supervisor;
mod termination_log;
mod voter_check;
mod voter_join;

use std::process::ExitCode;
use std::sync::Arc;

use clap::Parser;

use args::{Command, RaudalArgs};
pub use backup::simulated::{run_simulated_backup, run_simulated_restore};
pub use failure::FatalError;
pub use node::simulated::run_simulated_node;

/// Runs the command that the process was started with.
#[must_use]
pub fn main() -> ExitCode {
    let clock = types::SystemClock::new();
    let cli = RaudalArgs::parse();
    file_modes::restrict_umask();
    let kerberos_file =
        config::jvm_options::kerberos_config_file(&host_environment::HostEnvironment);
    let prepared = kerberos_file.map_or(Ok(()), |path| {
        net::kerberos::restart_with_config_file(&path)
    });
    let outcome = prepared
        .map_err(FatalError::Config)
        .and_then(|()| match &cli.command {
            None => run(&cli, clock),
            Some(Command::Format(args)) => match &args.restore {
                Some(file) => backup::restore::run(args, file),
                None => format::run(args),
            },
            Some(Command::Adopt(args)) => adopt::run(args),
            Some(Command::Backup(args)) => backup::run(args),
            Some(Command::CheckConfig(args)) => check_config::run(args),
        });
    let code = match outcome {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => {
            termination_log::write(&failure.to_string());
            logging::report(&failure.for_operator());
            ExitCode::from(&failure)
        }
    };
    logging::finish();
    code
}

/// Runs the node until it is asked to stop.
fn run(cli: &RaudalArgs, clock: types::SystemClock) -> Result<(), FatalError> {
    let mut config = settings::load(cli.run.file.as_deref(), &cli.run.overrides.overrides)?;
    settings::check_certificates(&config)?;
    let no_threads = |error| FatalError::Other(format!("cannot start threads: {error}"));
    let loggers =
        logging::start(cli.run.log_format, Arc::new(clock.clone())).map_err(no_threads)?;
    dev_faults::allow_isolation();
    machine::raise_open_files();
    machine::size_memory_budgets(&mut config);
    let runtime = machine::start_request_threads(&config).map_err(no_threads)?;
    runtime.block_on(node::run(config, clock, loggers))
}
