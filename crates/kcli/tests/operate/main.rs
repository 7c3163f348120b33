//! `kcli cluster health`, `roll`, `grow` and `replace` on clusters of processes, which the tests start and wipe.
//!
//! They need the server's binary: that of `RAUDAL_BIN`, or the one beside kcli's own. Without it they are listed as
//! ignored, with the reason.

#[path = "../dev/cluster.rs"]
mod cluster;
mod health;
mod kubernetes;
mod load;
mod pages;
mod person;
mod recovery;
mod repair;
mod roll;
mod running;

use std::path::Path;
use std::process::ExitCode;

use libtest_mimic::{Arguments, Trial};

/// A test, given the server's binary.
type Scenario = fn(&Path);

fn main() -> ExitCode {
    let mut arguments = Arguments::from_args();
    arguments.test_threads = Some(1);
    let binary = cluster::binary();
    let trials = roll::ALL
        .iter()
        .chain(repair::ALL)
        .chain(recovery::ALL)
        .chain(health::ALL)
        .chain(kubernetes::ALL)
        .chain(pages::ALL)
        .map(|(name, scenario)| {
            let given = binary.clone();
            let trial = Trial::test(*name, move || {
                scenario(&given.ok_or("no binary")?);
                Ok(())
            });
            match binary {
                Some(_) => trial,
                None => trial
                    .with_kind("needs cargo build -p raudal")
                    .with_ignored_flag(true),
            }
        });
    libtest_mimic::run(&arguments, trials.collect()).exit_code()
}
