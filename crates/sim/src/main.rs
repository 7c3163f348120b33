//! `sim`: runs seeds, and shows what a failing one did.
//!
//! ```text
//! sim                         2,000 seeds from 1, until one fails
//! sim --seed 7 --trace        one seed, with everything that happened
//! sim --seed 1000 --runs 500  these seeds
//! sim --mutant glue::LogByName --runs 5000   until the mistake is found
//! sim --mutants --runs 4000   every mistake, each with so many seeds at most
//! sim --mutants --groups      those that runs with groups look for
//! ```
//!
//! Mistakes in the product are only there if it runs as `cargo xtask mutants --`.

use std::collections::BTreeMap;
use std::io::Write;
use std::process::ExitCode;

use sim::mutant::Mutant;
use sim::run::{RunOptions, RunOutcome, run, shrink};
use sim::scene::SimScene;

const DEFAULT_RUNS: u64 = 2_000;

/// What was asked for.
#[derive(Debug, Default)]
struct Arguments {
    options: RunOptions,
    seed: Option<u64>,
    runs: Option<u64>,
    all_mutants: bool,
}

fn main() -> ExitCode {
    std::panic::set_hook(Box::new(|_| {}));
    match parse(std::env::args().skip(1)) {
        Ok(arguments) if arguments.all_mutants => hunt_all(&arguments),
        Ok(arguments) => run_seeds(&arguments),
        Err(problem) => {
            print(&format!("{problem}; see crates/sim/README.md"));
            ExitCode::from(2)
        }
    }
}

fn parse(mut words: impl Iterator<Item = String>) -> Result<Arguments, String> {
    let mut arguments = Arguments::default();
    while let Some(word) = words.next() {
        let mut value = || words.next().ok_or_else(|| format!("{word} needs a value"));
        match word.as_str() {
            "--trace" => arguments.options.is_traced = true,
            "--groups" => arguments.options.scene = SimScene::Groups,
            "--transactions" => arguments.options.scene = SimScene::Transactions,
            "--voters" => arguments.options.scene = SimScene::Voters,
            "--recovery" => arguments.options.scene = SimScene::Recovery,
            "--shares" => arguments.options.scene = SimScene::Shares,
            "--tiering" => arguments.options.scene = SimScene::Tiering,
            "--balance" => arguments.options.scene = SimScene::Balance,
            "--whatif" => arguments.options.scene = SimScene::WhatIf,
            "--links" => arguments.options.scene = SimScene::Links,
            "--mutants" => arguments.all_mutants = true,
            "--seed" => arguments.seed = Some(number(&value()?)?),
            "--runs" => arguments.runs = Some(number(&value()?)?),
            "--mutant" => {
                let name = value()?;
                let mutant = Mutant::named(&name).ok_or_else(|| {
                    format!("no mutant is called {name} here; `cargo xtask mutants --` has those of the product")
                })?;
                arguments.options.mutant = Some(mutant);
            }
            "--without" => {
                for index in value()?.split(',') {
                    let index = index
                        .parse()
                        .map_err(|_invalid| format!("{index} is no number"))?;
                    arguments.options.without.push(index);
                }
            }
            _ => return Err(format!("{word} is not known")),
        }
    }
    Ok(arguments)
}

fn number(text: &str) -> Result<u64, String> {
    text.parse()
        .map_err(|_invalid| format!("{text} is no number"))
}

fn run_seeds(arguments: &Arguments) -> ExitCode {
    let first = arguments.seed.unwrap_or(1);
    let default = if arguments.seed.is_some() {
        1
    } else {
        DEFAULT_RUNS
    };
    let runs = arguments.runs.unwrap_or(default);
    let (mut steps, mut acked, mut committed) = (0, 0, 0);
    let mut counts: BTreeMap<&str, u64> = BTreeMap::new();
    for seed in first..first.saturating_add(runs) {
        let options = RunOptions {
            seed,
            ..arguments.options.clone()
        };
        let outcome = run(&options);
        if options.is_traced {
            show(&options, &outcome);
        }
        steps += outcome.step_count;
        acked += outcome.acked_count;
        committed += outcome.committed_count;
        for (what, count) in &outcome.counts {
            *counts.entry(what).or_default() += count;
        }
        if let Some(violation) = &outcome.violation {
            print(&format!(
                "seed {seed} after {} seeds: {violation}",
                seed - first + 1
            ));
            if !options.is_traced {
                print(&format!("  again:    {options}"));
                print(&format!("  smallest: {}", shrink(&options)));
            }
            return ExitCode::FAILURE;
        }
    }
    for (what, count) in counts {
        print(&format!("{count:>8} {what}"));
    }
    print(&format!(
        "{runs} seeds, {steps} steps, {acked} records and {committed} commits acknowledged, 0 violations"
    ));
    ExitCode::SUCCESS
}

fn show(options: &RunOptions, outcome: &RunOutcome) {
    let (world, faults) = options.describe();
    print(&format!("seed {}: {world}", options.seed));
    for (index, fault) in faults.iter().enumerate() {
        let mark = if options.without.contains(&index) {
            "without"
        } else {
            ""
        };
        print(&format!("  fault {index:>2} {fault} {mark}"));
    }
    for line in &outcome.trace {
        print(line);
    }
    print(&format!(
        "ended at {:?} after {} steps",
        outcome.ended_at, outcome.step_count
    ));
}

fn hunt_all(arguments: &Arguments) -> ExitCode {
    let first = arguments.seed.unwrap_or(1);
    let runs = arguments.runs.unwrap_or(DEFAULT_RUNS);
    let mut survivors = 0;
    let scene = arguments.options.scene;
    let is_wanted = |mutant: &Mutant| scene == SimScene::default() || mutant.scene() == scene;
    for mutant in Mutant::all().into_iter().filter(is_wanted) {
        let options = |seed| RunOptions {
            seed,
            mutant: Some(mutant),
            scene: mutant.scene(),
            ..RunOptions::default()
        };
        let killer = (first..first.saturating_add(runs))
            .find_map(|seed| Some((seed, run(&options(seed)).violation?)));
        match killer {
            Some((seed, violation)) => {
                let text: String = violation.to_string().chars().take(150).collect();
                print(&format!("{mutant}: killed by seed {seed}: {text}"));
            }
            None => {
                survivors += 1;
                print(&format!("{mutant}: SURVIVED {runs} seeds"));
            }
        }
    }
    ExitCode::from(u8::from(survivors > 0))
}

/// A line for the terminal. A closed one is no reason to stop.
fn print(text: &str) {
    drop(writeln!(std::io::stdout(), "{text}"));
}
