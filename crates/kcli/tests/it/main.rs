//! The tests that run kcli against clusters of `kcli dev`.
//!
//! They need the server's binary: that of `RAUDAL_BIN`, or the one beside kcli's own. Without it they are listed as
//! ignored, with the reason.

mod broken;
mod cluster;
mod dev;
mod operate;
#[path = "../promises/mod.rs"]
mod promises;
#[path = "../scenario_table/mod.rs"]
mod scenario_table;

use std::path::Path;
use std::process::ExitCode;

use lab::cluster::ServerSoftware;
use libtest_mimic::{Arguments, Trial};
use testlab::cluster::find_server;

/// A test, given the server's binary.
type Scenario = fn(&Path);

fn main() -> ExitCode {
    let mut arguments = Arguments::from_args();
    arguments.test_threads = Some(1);
    let server = find_server(ServerSoftware::Raudal);
    let mut trials = Vec::new();
    for (module, scenarios) in [
        ("broken", broken::ALL),
        ("dev", dev::ALL),
        ("operate", operate::ALL),
    ] {
        for &(name, scenario) in scenarios {
            let given = server.clone();
            let trial = Trial::test(format!("{module}::{name}"), move || {
                scenario(given?.program());
                Ok(())
            });
            trials.push(match server {
                Ok(_) => trial,
                Err(reason) => trial.with_kind(reason).with_ignored_flag(true),
            });
        }
    }
    libtest_mimic::run(&arguments, trials).exit_code()
}
