//! Runs the scenarios, each against Raudal and Apache Kafka.
//!
//! Raudal is started from the binary `RAUDAL_BIN` or the one beside this program, Apache Kafka from the jars in the
//! folder `KAFKA_LIBS`. Scenarios whose software is missing are listed as ignored, with the reason; so are long ones,
//! unless `CHAOS_ALL` is set. `cargo test` runs one scenario at a time, `make test` several.

use std::process::ExitCode;

use anyhow::Result;
use cluster_tests::scenario::{Scenario, all};
use lab::cluster::{ServerInstallation, ServerSoftware};
use libtest_mimic::{Arguments, Failed, Trial};
use testlab::cluster::{find_released_server, find_server};

fn main() -> ExitCode {
    let mut arguments = Arguments::from_args();
    arguments.test_threads.get_or_insert(1);
    let mut trials = Vec::new();
    for kind in [ServerSoftware::Raudal, ServerSoftware::ApacheKafka] {
        let target = find_server(kind);
        for scenario in all() {
            trials.push(trial(kind, target.clone(), scenario));
        }
    }
    libtest_mimic::run(&arguments, trials).exit_code()
}

fn trial(
    kind: ServerSoftware,
    target: Result<ServerInstallation, &'static str>,
    scenario: Scenario,
) -> Trial {
    let reason = reason_to_leave_out(kind, &target, &scenario);
    let run = move || match target {
        Ok(target) => play(&target, scenario).map_err(|error| Failed::from(format!("{error:#}"))),
        Err(missing) => Err(Failed::from(missing)),
    };
    let trial = Trial::test(format!("{}::{}", kind.name(), scenario.name), run);
    match reason {
        Some(reason) => trial.with_kind(reason).with_ignored_flag(true),
        None => trial,
    }
}

fn reason_to_leave_out(
    kind: ServerSoftware,
    target: &Result<ServerInstallation, &'static str>,
    scenario: &Scenario,
) -> Option<&'static str> {
    let is_quick = match kind {
        ServerSoftware::Raudal => scenario.is_quick,
        ServerSoftware::ApacheKafka => scenario.is_control,
    };
    if let Err(missing) = target {
        return Some(missing);
    }
    if scenario.is_beyond_kafka && kind == ServerSoftware::ApacheKafka {
        return Some("not applicable: asks for more than Apache Kafka promises");
    }
    if scenario.needs_root && !testlab::cluster::can_mount() {
        return Some("needs root to mount a small disk");
    }
    if scenario.needs_java && testlab::cluster::java_libs().is_none() {
        return Some("needs KAFKA_LIBS");
    }
    if scenario.needs_librdkafka && cluster_tests::load::group::librdkafka().is_none() {
        return Some("needs what tests/interop/run installs");
    }
    if scenario.needs_s3 && std::env::var("BUCKET_SERVER").as_deref() != Ok("s3") {
        return Some("needs SeaweedFS in a network namespace: make tiered");
    }
    if scenario.needs_former {
        match (kind, find_released_server()) {
            (ServerSoftware::ApacheKafka, _) => {
                return Some("not applicable: is about versions of Raudal");
            }
            (ServerSoftware::Raudal, Err(missing)) => return Some(missing),
            (ServerSoftware::Raudal, Ok(_)) => {}
        }
    }
    let wants_all = std::env::var_os("CHAOS_ALL").is_some();
    (!is_quick && !wants_all).then_some("takes long: CHAOS_ALL=1")
}

#[expect(clippy::print_stdout, reason = "the output of the program")]
fn play(target: &ServerInstallation, scenario: Scenario) -> Result<()> {
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(2)
        .enable_all()
        .build()?;
    let verdict = runtime.block_on(scenario.play(target))?;
    println!("    {}: {verdict}", scenario.name);
    Ok(())
}
