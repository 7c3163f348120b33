//! `make chaos`: runs with random faults, drawn from seeds.
//!
//! | variable | default | |
//! |---|---|---|
//! | `DURATION` | 120 | seconds; no run starts after them |
//! | `RUNS` | none | the largest number of runs |
//! | `RUN_SECONDS` | 30 | duration of the faults in one run |
//! | `SEED` | the time | seed of the first run; each later run has the next one |
//! | `LOAD` | `transactions` for odd seeds, else `records` | what the clients do |
//! | `KAFKA_RAUDAL_REQUEST_THREADS` | the server's default | the number of request threads of each server |
//!
//! Exit codes: 0 no finding, 1 findings, 2 an invalid setting, 11 an acknowledged record is lost.

use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Context as _, Result, bail};
use cluster_tests::chaos::{Sum, Work, play};
use lab::cluster::{REQUEST_THREADS, ServerInstallation, ServerSoftware};
use testlab::cluster::find_server;
use tokio::time::Instant;
use types::{Clock as _, SystemClock};

const LOST: u8 = 11;

struct Settings {
    duration: Duration,
    runs: u64,
    length: Duration,
    seed: u64,
    work: Option<Work>,
    target: ServerInstallation,
}

fn main() -> ExitCode {
    let settings = match settings() {
        Ok(settings) => settings,
        Err(error) => {
            say(&format!("{error:#}"));
            return ExitCode::from(2);
        }
    };
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(2)
        .enable_all()
        .build();
    match runtime {
        Ok(runtime) => runtime.block_on(run(&settings)),
        Err(error) => {
            say(&error.to_string());
            ExitCode::FAILURE
        }
    }
}

async fn run(settings: &Settings) -> ExitCode {
    let until = Instant::now() + settings.duration;
    let mut sum = Sum::default();
    for seed in settings.seed..settings.seed.saturating_add(settings.runs) {
        // Ctrl-C ends the current run and its processes.
        let outcome = tokio::select! {
            outcome = play(&settings.target, seed, settings.work, settings.length) => outcome,
            _ = tokio::signal::ctrl_c() => break,
        };
        say(&outcome.to_string());
        sum.add(&outcome);
        if Instant::now() >= until {
            break;
        }
    }
    let threads = text(REQUEST_THREADS).map(|count| format!(", {REQUEST_THREADS}={count}"));
    let (software, threads) = (settings.target.kind.name(), threads.unwrap_or_default());
    say(&format!("\n{software} chaos{threads}\n{sum}"));
    match (sum.is_lossy(), sum.is_clean()) {
        (true, _) => ExitCode::from(LOST),
        (_, false) => ExitCode::FAILURE,
        (_, true) => ExitCode::SUCCESS,
    }
}

fn settings() -> Result<Settings> {
    let target = match text("TARGET").as_deref() {
        None | Some("raudal") => ServerSoftware::Raudal,
        Some("kafka") => ServerSoftware::ApacheKafka,
        Some(other) => bail!("TARGET={other}: raudal or kafka"),
    };
    let work = match text("LOAD").as_deref() {
        None => None,
        Some("records") => Some(Work::Records),
        Some("transactions") => Some(Work::Transactions),
        Some(other) => bail!("LOAD={other}: records or transactions"),
    };
    let clock_seed = u64::try_from(SystemClock::new().wall_ms()).unwrap_or(1);
    Ok(Settings {
        duration: Duration::from_secs(number("DURATION")?.unwrap_or(120)),
        runs: number("RUNS")?.unwrap_or(u64::MAX),
        length: Duration::from_secs(number("RUN_SECONDS")?.unwrap_or(30)),
        seed: number("SEED")?.unwrap_or(clock_seed),
        work,
        target: find_server(target).map_err(anyhow::Error::msg)?,
    })
}

/// A variable that is set and not empty.
fn text(name: &str) -> Option<String> {
    std::env::var(name).ok().filter(|text| !text.is_empty())
}

fn number(name: &str) -> Result<Option<u64>> {
    let parse = |text: String| {
        let parsed = text.parse();
        parsed.with_context(|| format!("{name}={text}: a number is needed"))
    };
    text(name).map(parse).transpose()
}

#[expect(clippy::print_stdout, reason = "a program's result")]
fn say(text: &str) {
    println!("{text}");
}
