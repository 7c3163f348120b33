//! What kcli does to a real cluster: the same tests against Apache Kafka and against Raudal.
//!
//! Apache Kafka is started if `KAFKA_LIBS` names the folder of its jars, Raudal if `RAUDAL_BIN` names
//! its binary or the binary lies beside kcli's own. Otherwise their tests are listed as ignored, with
//! the reason. Clusters are one node or three on free ports of the loopback interface, with temporary
//! directories; they are stopped when the tests are over.

mod kcli;
#[path = "../scenario_table/mod.rs"]
mod scenario_table;
mod scenarios;
mod target;

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::process::ExitCode;
use std::sync::Arc;

use libtest_mimic::{Arguments, Failed, Trial};
use parking_lot::Mutex;

use target::{ServerSoftware, Target};

/// Of a series. Members of groups wait for most of their time, and every test has topics of its own.
const THREADS: usize = 4;

/// One line for each scenario that has failed in this process. `tests/slowest --failures` looks for these lines.
static FAILURES: Mutex<Vec<String>> = Mutex::new(Vec::new());

fn main() -> ExitCode {
    let arguments = Arguments::from_args();
    let targets = [ServerSoftware::ApacheKafka, ServerSoftware::Raudal]
        .map(|kind| Arc::new(Target::new(kind)));
    let series = targets.iter().flat_map(series);
    // nextest gives each test a process of its own. A cluster lives as long as its process, so there a series is one test.
    let trials = match std::env::var_os("NEXTEST") {
        Some(_) => series.map(Series::into_one).collect(),
        None => series.flat_map(|one| one.trials).collect(),
    };
    let conclusion = libtest_mimic::run(&arguments, trials);
    drop(targets);
    conclusion.exit_code()
}

/// Tests that share the clusters of one process.
struct Series {
    name: &'static str,
    target: Arc<Target>,
    trials: Vec<Trial>,
}

impl Series {
    /// One test that runs all scenarios of the series. Its error names those that failed, with their messages.
    fn into_one(self) -> Trial {
        let trials = self.trials;
        trial(&self.target, self.name, move || {
            let arguments = Arguments {
                test_threads: Some(THREADS),
                ..Arguments::default()
            };
            let conclusion = libtest_mimic::run(&arguments, trials);
            if conclusion.has_failed() {
                return Err(std::mem::take(&mut *FAILURES.lock()).join("\n").into());
            }
            Ok(())
        })
    }
}

/// One server's tests, by the clusters that they need.
fn series(target: &Arc<Target>) -> [Series; 3] {
    let on_one_broker = trials(target, scenarios::ALL, |target, scenario| {
        scenario(target.cluster()?);
        Ok(())
    });
    let on_a_broker_of_its_own = trials(target, scenarios::WITH_OWN_CLUSTER, |target, scenario| {
        scenario(target.own_cluster()?);
        Ok(())
    });
    let on_three_brokers = trials(target, scenarios::WITH_THREE_BROKERS, Target::with_three);
    [
        ("on_one_broker", on_one_broker),
        ("on_a_broker_of_its_own", on_a_broker_of_its_own),
        ("on_three_brokers", on_three_brokers),
    ]
    .map(|(name, trials)| Series {
        name,
        target: Arc::clone(target),
        trials,
    })
}

/// A test for each scenario, which `play` gives the cluster that it needs.
fn trials<S: Copy + Send + 'static>(
    target: &Arc<Target>,
    scenarios: &[(&'static str, S)],
    play: fn(&Target, S) -> Result<(), String>,
) -> Vec<Trial> {
    let one = |&(name, scenario): &(&'static str, S)| {
        let shared = Arc::clone(target);
        trial(target, name, move || {
            record_failure(name, || play(&shared, scenario))
        })
    };
    scenarios.iter().map(one).collect()
}

/// Runs a scenario, and adds its error or panic message to [`FAILURES`].
fn record_failure(name: &str, run: impl FnOnce() -> Result<(), String>) -> Result<(), Failed> {
    let result = catch_unwind(AssertUnwindSafe(run)).unwrap_or_else(|payload| {
        let formatted = payload.downcast_ref::<String>().map(String::as_str);
        let message = formatted.or_else(|| payload.downcast_ref::<&str>().copied());
        Err(message.unwrap_or("panicked without a message").to_owned())
    });
    if let Err(message) = &result {
        let words: Vec<_> = message.split_whitespace().collect();
        let line = format!("scenario {name} failed: {}", words.join(" "));
        FAILURES.lock().push(line);
    }
    Ok(result?)
}

fn trial(
    target: &Target,
    name: &str,
    run: impl FnOnce() -> Result<(), Failed> + Send + 'static,
) -> Trial {
    let trial = Trial::test(format!("{}::{name}", target.kind().name()), run);
    let needs_dynamic_quorum = target.kind() == ServerSoftware::ApacheKafka
        && name == "a_vote_is_not_taken_if_the_majority_goes_with_it";
    let obstacle = needs_dynamic_quorum.then_some("not applicable: Kafka's quorum is static here");
    match obstacle.or(target.missing()) {
        Some(reason) => trial.with_kind(reason).with_ignored_flag(true),
        None => trial,
    }
}
