//! Runs real nodes and clients on a [simulated operating system](simos), under scripted or random faults.

#![expect(clippy::print_stdout, reason = "the program reports to a developer")]

mod bucket;
mod cluster;
mod consumer_fetches;
mod copies;
mod disk;
mod librdkafka;
mod load;
mod mirrored_clusters;
mod mutant;
mod node;
mod raw_requests;
mod restore;
mod scenarios;
mod search;
mod seeds;
mod share_group;
mod shrink;
mod tiered_topic;
mod topic;
mod trace;
mod violation;
mod workloads;

use anyhow::{Context as _, Result};
use clap::Parser;

/// Runs real nodes and clients in simulated time.
#[derive(Debug, Parser)]
struct SimulationArgs {
    /// Run this scripted scenario instead of random workloads and faults
    #[arg(long, value_name = "NAME")]
    scenario: Option<String>,
    /// List the scenarios
    #[arg(long)]
    list: bool,
    /// The seed of all schedules, delays and random numbers
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Print the logs of all nodes; `RUST_LOG` selects them
    #[arg(long)]
    trace: bool,
    /// Repeat a failing seed with fewer and fewer faults, and print those that its violation needs
    #[arg(long, conflicts_with_all = ["scenario", "runs", "trace"])]
    shrink: bool,
    /// Enable this deliberate bug; see `cargo xtask mutants`
    #[arg(long, value_name = "NAME")]
    mutant: Option<String>,
    /// Report a hang if a seed takes more real time than this
    #[arg(long, value_name = "SECONDS", default_value_t = 300)]
    time_limit: u64,
    #[command(flatten)]
    seeds: seeds::SeedRangeArgs,
    #[command(flatten)]
    search: search::SearchArgs,
}

fn main() -> Result<()> {
    bucket::restart_without_aws_variables()?;
    let args = SimulationArgs::parse();
    if let Some(name) = &args.mutant {
        mutant::enable(name)?;
    }
    if args.list {
        scenarios::all().for_each(|scenario| println!("{}", scenario.name));
        return Ok(());
    }
    let find = |name| {
        scenarios::all()
            .find(|scenario| scenario.name == name)
            .context("no such scenario; --list prints their names")
    };
    let scenario = args.scenario.as_deref().map(find).transpose()?;
    if let Some(runs) = args.seeds.runs {
        let end = args
            .seed
            .checked_add(runs)
            .context("the last seed is too large")?;
        return seeds::run(args.seed..end, &args.seeds);
    }
    if args.shrink {
        return shrink::run(args.seed);
    }
    if args.trace {
        trace::start()?;
    }
    violation::exit_on_panic();
    violation::exit_after(args.time_limit);
    simos::run(args.seed, || {
        node::block_on(match scenario {
            Some(scenario) => (scenario.run)(),
            None => Box::pin(search::run(&args.search)),
        })?;
        println!(
            "{}{} simulated seconds; fingerprint {:016x}",
            seeds::PASSED_AFTER,
            simos::now().as_secs(),
            simos::fingerprint()
        );
        Ok(())
    })
}
