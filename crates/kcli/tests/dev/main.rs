//! `kcli dev`, `drill`, `audit`, `mirror` and `migrate` on clusters of processes, which the tests start and wipe.
//!
//! They need the server's binary: that of `RAUDAL_BIN`, or the one beside kcli's own. Without it they
//! are listed as ignored, with the reason.

mod balance;
mod cluster;
mod events;
mod fields;
mod group_types;
mod load;
mod migrate;
mod mirror;
mod mirror_status;
mod options;
#[path = "../promises/mod.rs"]
mod promises;
mod remote;
mod scenarios;
mod share_consume;
mod topic_restore;
mod transactions;
mod whatif;

use std::process::ExitCode;

use libtest_mimic::{Arguments, Trial};

fn main() -> ExitCode {
    let mut arguments = Arguments::from_args();
    arguments.test_threads = Some(1);
    let binary = cluster::binary();
    let trials = scenarios::ALL.iter().map(|(name, scenario)| {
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
