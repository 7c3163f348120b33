//! Runs many seeds, each in a child process.

use std::ops::Range;
use std::process::{Command, ExitStatus};
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use parking_lot::Mutex;
use rustix::thread::{CpuSet, sched_getaffinity, sched_setaffinity};

/// The last line of a successful run begins with this text and its simulated seconds.
pub(crate) const PASSED_AFTER: &str = "passed after ";
const SEEDS_PER_PROGRESS_LINE: u64 = 20;

#[derive(Debug, clap::Args)]
pub(crate) struct SeedRangeArgs {
    /// Run this many consecutive seeds, until one fails
    #[arg(long, conflicts_with = "trace", value_parser = clap::value_parser!(u64).range(1..))]
    pub(crate) runs: Option<u64>,
    /// Run at most this many seeds at once [default: one for each processor]
    #[arg(long, requires = "runs")]
    jobs: Option<std::num::NonZeroUsize>,
    /// Continue after a seed has failed
    #[arg(long, requires = "runs")]
    keep_going: bool,
}

#[derive(Debug, Default)]
struct SeedTotals {
    passed_count: u64,
    failed: Vec<u64>,
    simulated: Duration,
}

pub(crate) fn run(seeds: Range<u64>, args: &SeedRangeArgs) -> Result<()> {
    let allowed = sched_getaffinity(None)?;
    let processors: Vec<_> = (0..CpuSet::MAX_CPU)
        .filter(|&index| allowed.is_set(index))
        .collect();
    let job_count = args
        .jobs
        .unwrap_or(std::thread::available_parallelism()?)
        .get()
        .min(processors.len());
    let (seeds, totals) = (Mutex::new(seeds), Mutex::new(SeedTotals::default()));
    let next_seed = || {
        seeds
            .lock()
            .next()
            .filter(|_| args.keep_going || totals.lock().failed.is_empty())
    };
    let job = |index: usize| -> Result<()> {
        // A simulation stays on the processor on which it starts, so no two jobs may share one.
        let mut own = CpuSet::new();
        processors
            .iter()
            .skip(index)
            .step_by(job_count)
            .for_each(|&processor| own.set(processor));
        sched_setaffinity(None, &own)?;
        while let Some(seed) = next_seed() {
            let simulated = run_child(seed)?;
            totals.lock().add(seed, simulated);
        }
        Ok(())
    };
    std::thread::scope(|scope| {
        let jobs: Vec<_> = (0..job_count)
            .map(|index| scope.spawn(move || job(index)))
            .collect();
        jobs.into_iter()
            .try_for_each(|job| job.join().expect("a job does not panic"))
    })?;
    let totals = totals.into_inner();
    totals.print("in total");
    ensure!(
        totals.failed.is_empty(),
        "these seeds failed: {:?}",
        totals.failed
    );
    Ok(())
}

impl SeedTotals {
    fn add(&mut self, seed: u64, simulated: Option<Duration>) {
        let Some(simulated) = simulated else {
            return self.failed.push(seed);
        };
        self.passed_count += 1;
        self.simulated += simulated;
        if self.passed_count.is_multiple_of(SEEDS_PER_PROGRESS_LINE) {
            self.print("so far");
        }
    }

    fn print(&self, label: &str) {
        let hours = self.simulated.as_secs_f64() / 3600.0;
        println!(
            "{label}: {} seeds passed in {hours:.2} simulated hours, and {} failed",
            self.passed_count,
            self.failed.len()
        );
    }
}

/// Returns the simulated time of a run that passes, and prints the output of one that fails.
fn run_child(seed: u64) -> Result<Option<Duration>> {
    let command = command_for(seed);
    let (status, text) = output_of(&command)?;
    if !status.success() {
        println!(
            "seed {seed} failed ({status})\n{text}repeat it with: {} --trace\n",
            command.join(" ")
        );
        return Ok(None);
    }
    let seconds = text.lines().find_map(|line| {
        line.strip_prefix(PASSED_AFTER)?
            .split(' ')
            .next()?
            .parse()
            .ok()
    });
    Ok(Some(Duration::from_secs(seconds.with_context(|| {
        format!("seed {seed} ended without a result: {text}")
    })?)))
}

/// Runs a command line of this program.
pub(crate) fn output_of(command: &[String]) -> Result<(ExitStatus, String)> {
    // This path names the running program even after a build has replaced its file.
    let output = Command::new("/proc/self/exe")
        .args(command.iter().skip(1))
        .output()
        .context("cannot start a simulation")?;
    let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    Ok((output.status, text))
}

/// The command line of this process, changed so that it simulates this one seed.
pub(crate) fn command_for(seed: u64) -> Vec<String> {
    let (mut words, mut command) = (std::env::args(), Vec::new());
    while let Some(word) = words.next() {
        match word.split('=').next() {
            Some("--seed" | "--runs" | "--jobs") if !word.contains('=') => drop(words.next()),
            Some("--seed" | "--runs" | "--jobs" | "--keep-going" | "--shrink") => {}
            _ => command.push(word),
        }
    }
    command.extend(["--seed".to_owned(), seed.to_string()]);
    command
}
