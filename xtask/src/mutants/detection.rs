//! Runs each mutant and its control, and prints the results by crate.

#![expect(clippy::print_stdout, reason = "the results are for a developer")]

use std::collections::BTreeMap;
use std::path::Path;
use std::process::Command;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;

use anyhow::{Context, Result, bail, ensure};

use super::table::{DetectingRun, Mutant, SIMULATOR, TEST};

/// The search that replaces a recorded seed ends here. It almost never misses what one seed in 30 detects.
const LAST_SEED: u64 = 300;

/// A failed run has the line that reports its violation, or all its output if there is none.
type RunResult = std::result::Result<(), String>;

/// Fails unless every run detects its mutant. `programs` is the directory of the simulator and the tests.
pub(super) fn check_all(programs: &Path, mutants: &[Mutant]) -> Result<()> {
    let next = AtomicUsize::new(0);
    let work = || -> Vec<&str> {
        std::iter::from_fn(|| mutants.get(next.fetch_add(1, Ordering::Relaxed)))
            .filter(|mutant| !check(programs, mutant))
            .map(|mutant| mutant.name.as_str())
            .collect()
    };
    let thread_count = thread::available_parallelism()?.get();
    let mut failed = Vec::new();
    thread::scope(|scope| {
        let workers: Vec<_> = (0..thread_count).map(|_| scope.spawn(work)).collect();
        for worker in workers {
            failed.extend(worker.join().expect("a worker does not panic"));
        }
    });
    print_table(mutants, &failed);
    ensure!(failed.is_empty(), "not detected: {}", failed.join(", "));
    Ok(())
}

fn check(programs: &Path, mutant: &Mutant) -> bool {
    let name = &mutant.name;
    let mut is_detected = true;
    for run in &mutant.runs {
        let program = programs.join(&run.program);
        let execute = if run.invariant == TEST {
            run_test
        } else {
            simulate
        };
        match detect(name, run, |arguments| execute(&program, arguments)) {
            Ok(Some(seed)) if run.seed != Some(seed) => {
                println!("{name} ! {run}: MISSED; record --seed {seed} instead");
            }
            Ok(_) => println!("{name} ! {run}"),
            Err(error) => {
                println!("{name} ! {run}: FAILED: {error:#}");
                is_detected = false;
            }
        }
    }
    is_detected
}

/// Returns a seed that violates the invariant with the mutant and passes without it. Any change to the code can change
/// what a seed does, so a recorded seed is only the first that is tried.
fn detect(
    name: &str,
    run: &DetectingRun,
    simulate: impl Fn(&str) -> Result<RunResult>,
) -> Result<Option<u64>> {
    let last_seed = run.seed.map_or(0, |_| LAST_SEED);
    let expected = format!("violated {}:", run.invariant);
    let mut other_failure = None;
    for seed in std::iter::once(run.seed).chain((1..=last_seed).map(Some)) {
        let arguments = run.arguments_with(seed);
        match simulate(&format!("{arguments} --mutant {name}"))? {
            Ok(()) => {}
            Err(failure) if failure.starts_with(&expected) => match simulate(&arguments)? {
                Ok(()) => return Ok(seed),
                Err(failure) => bail!("{arguments} also fails without the mutant: {failure}"),
            },
            Err(failure) => other_failure = other_failure.or(Some(failure)),
        }
    }
    match other_failure {
        Some(failure) => bail!("the run fails in another way: {failure}"),
        None => bail!("the run passes with the mutant"),
    }
}

fn simulate(program: &Path, arguments: &str) -> Result<RunResult> {
    let output = Command::new(program)
        .args(arguments.split_whitespace())
        .output();
    let output = output.with_context(|| format!("running {}", program.display()))?;
    if output.status.success() {
        return Ok(Ok(()));
    }
    let bytes = [output.stdout, output.stderr].concat();
    let text = String::from_utf8_lossy(&bytes);
    let violation = text.lines().find(|line| line.starts_with("violated "));
    Ok(Err(violation.unwrap_or(&text).to_owned()))
}

/// Reports a failed test as a violation of [`TEST`]. `arguments` is the test's name, and the option for a mutant.
fn run_test(program: &Path, arguments: &str) -> Result<RunResult> {
    let (test, mutant) = arguments
        .split_once(" --mutant ")
        .unwrap_or((arguments, ""));
    let output = Command::new(program)
        .args(["--exact", test])
        .env("MUTANT", mutant)
        .env("PROPTEST_RNG_SEED", "1")
        .env("PROPTEST_MAX_SHRINK_ITERS", "0")
        .env("PROPTEST_DISABLE_FAILURE_PERSISTENCE", "1")
        .output();
    let output = output.with_context(|| format!("running {}", program.display()))?;
    let text = String::from_utf8_lossy(&output.stdout);
    ensure!(text.contains("running 1 test\n"), "there is no such test");
    Ok(if output.status.success() {
        Ok(())
    } else {
        Err(format!("violated {TEST}: {text}"))
    })
}

fn print_table(mutants: &[Mutant], failed: &[&str]) {
    let mut crates: BTreeMap<&str, Vec<&Mutant>> = BTreeMap::new();
    for mutant in mutants {
        crates.entry(mutant.crate_name()).or_default().push(mutant);
    }
    println!("\ncrate        mutants  by simcluster  by test  without a run  failed");
    for (name, mutants) in crates
        .into_iter()
        .chain([("total", mutants.iter().collect())])
    {
        let passed = || {
            mutants
                .iter()
                .filter(|mutant| !failed.contains(&&*mutant.name))
        };
        let detected_by = |is_simulated| {
            passed()
                .filter(|mutant| {
                    mutant
                        .runs
                        .iter()
                        .any(|run| (run.program == SIMULATOR) == is_simulated)
                })
                .count()
        };
        println!(
            "{name:<12} {:>7} {:>14} {:>8} {:>14} {:>7}",
            mutants.len(),
            detected_by(true),
            detected_by(false),
            passed().filter(|mutant| mutant.runs.is_empty()).count(),
            mutants.len() - passed().count(),
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `failures` has the arguments that fail, each with the invariant that they violate.
    fn detected(run: &str, failures: &[(&str, &str)]) -> Result<Option<u64>> {
        detect("M", &DetectingRun::parse(run)?, |arguments| {
            let failure = failures.iter().find(|(failing, _)| *failing == arguments);
            Ok(failure.map_or(Ok(()), |(_, name)| Err(format!("violated {name}: text"))))
        })
    }

    #[test]
    fn only_the_named_invariant_detects_a_mutant() {
        for (invariant, counts) in [("R1", true), ("R12", false), ("no-panic", false)] {
            let result = detected(
                "R1: simcluster --scenario s",
                &[("--scenario s --mutant M", invariant)],
            );
            assert_eq!(result.is_ok(), counts, "{invariant}");
        }
    }

    #[test]
    fn a_run_that_fails_without_the_mutant_detects_nothing() {
        let failures = [("--seed 7 --mutant M", "R1"), ("--seed 7", "R2")];
        detected("R1: simcluster --seed 7", &failures).expect_err("the control fails");
    }

    #[test]
    fn a_seed_that_misses_falls_back_to_a_bounded_search() {
        let run = "R1: simcluster --seed 7 --mirror";
        let seed = detected(run, &[("--mirror --seed 9 --mutant M", "R1")]);
        assert_eq!(seed.expect("another seed detects it"), Some(9));
        detected(run, &[]).expect_err("the search ends");
    }
}
