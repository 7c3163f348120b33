//! Runs each scenario and a few seeds of the random search, and proves that a seed repeats exactly.

#[path = "../src/shrink/omission.rs"]
mod omission;

use std::process::{Command, ExitCode};

use libtest_mimic::{Arguments, Failed, Trial};

fn main() -> ExitCode {
    let names = simulate("--list").expect("the scenarios are listed");
    let scenario = |name: &str| {
        let arguments = format!("--scenario {name}");
        Trial::test(name, move || simulate(&arguments).map(drop))
    };
    let mut trials: Vec<_> = names.lines().map(scenario).collect();
    trials.extend([
        Trial::test(
            "random_faults_break_no_guarantee",
            random_faults_break_no_guarantee,
        ),
        Trial::test(
            "mirror_preserves_offsets_under_random_faults",
            mirror_preserves_offsets_under_random_faults,
        ),
        Trial::test(
            "damaged_files_lose_no_record_unreported",
            damaged_files_lose_no_record_unreported,
        ),
        Trial::test("a_seed_repeats_exactly", a_seed_repeats_exactly),
        Trial::test(
            "a_run_depends_on_its_seed_but_not_on_tracing",
            a_run_depends_on_its_seed_but_not_on_tracing,
        ),
        Trial::test(
            "a_search_stops_at_a_failure_and_prints_its_command",
            a_search_stops_at_a_failure_and_prints_its_command,
        ),
        Trial::test(
            "omitted_faults_leave_the_others_unchanged",
            omitted_faults_leave_the_others_unchanged,
        ),
        Trial::test(
            "shrinking_keeps_only_the_faults_that_a_failure_needs",
            shrinking_keeps_only_the_faults_that_a_failure_needs,
        ),
    ]);
    libtest_mimic::run(&Arguments::from_args(), trials).exit_code()
}

fn random_faults_break_no_guarantee() -> Result<(), Failed> {
    assert!(simulate("--runs 3 --jobs 1 --overlap 6")?.contains("3 seeds passed"));
    Ok(())
}

fn mirror_preserves_offsets_under_random_faults() -> Result<(), Failed> {
    assert!(simulate("--mirror --runs 3 --jobs 1")?.contains("3 seeds passed"));
    Ok(())
}

fn damaged_files_lose_no_record_unreported() -> Result<(), Failed> {
    assert!(simulate("--damage --runs 10 --jobs 1")?.contains("10 seeds passed"));
    Ok(())
}

/// The last line of a run has the fingerprint of its thread switches and network bytes.
fn a_seed_repeats_exactly() -> Result<(), Failed> {
    let run =
        || simulate("--workloads all --faults kill,stop,power-loss,reset --overlap 4 --trace");
    let (first, second) = (run()?, run()?);
    assert_eq!(
        first
            .lines()
            .zip(second.lines())
            .find(|(one, other)| one != other),
        None
    );
    Ok(())
}

fn a_run_depends_on_its_seed_but_not_on_tracing() -> Result<(), Failed> {
    let run = |options| {
        simulate(&format!(
            "--scenario records_survive_each_kind_of_restart {options}"
        ))
    };
    let trace = run("--seed 7 --trace")?;
    assert_eq!(trace.lines().last(), run("--seed 7")?.lines().last());
    assert_ne!(trace.lines().last(), run("--seed 8")?.lines().last());
    Ok(())
}

fn a_search_stops_at_a_failure_and_prints_its_command() -> Result<(), Failed> {
    let failure = simulate("--seed 5 --runs=3 --jobs 1 --time-limit 0")
        .err()
        .ok_or("the search has passed")?;
    let text = failure.message().unwrap_or_default();
    for expected in [
        "violated no-hang",
        "simcluster --time-limit 0 --seed 5 --trace",
        "failed: [5]",
    ] {
        assert!(text.contains(expected), "{text}");
    }
    Ok(())
}

fn omitted_faults_leave_the_others_unchanged() -> Result<(), Failed> {
    // The name of each fault, with its kind and node.
    let faults = |options| -> Result<Vec<String>, Failed> {
        let output = simulate(&format!(
            "--workloads unreplicated --faults pause,delay --overlap 6{options}"
        ))?;
        let fault = |line: &str| {
            let (name, rest) = line.strip_prefix("fault ")?.split_once(" at ")?;
            Some(format!(
                "{name}{}",
                rest.split_once(':')?.1.split_once(" for ")?.0
            ))
        };
        Ok(output.lines().filter_map(fault).collect())
    };
    let (mut expected, remaining) = (faults("")?, faults(" --without 2.1")?);
    assert_eq!(
        expected
            .extract_if(.., |fault| fault.starts_with("2.1 "))
            .count(),
        1
    );
    assert!(!remaining.is_empty());
    assert_eq!(remaining, expected);
    assert!(faults(" --without 9.9").is_err());
    Ok(())
}

fn shrinking_keeps_only_the_faults_that_a_failure_needs() -> Result<(), Failed> {
    let without =
        |omitted: &[u8]| -> Vec<u8> { (0..7).filter(|fault| !omitted.contains(fault)).collect() };
    for bits in 0..1_u8 << 7 {
        let needed: Vec<u8> = (0..7).filter(|fault| bits & (1 << fault) != 0).collect();
        let omitted = omission::find(without(&[]), |omitted| -> Result<_, Failed> {
            let fails = !needed.iter().any(|fault| omitted.contains(fault));
            Ok(fails.then(|| without(omitted)))
        })?;
        assert_eq!(without(&omitted), needed);
    }
    Ok(())
}

fn simulate(arguments: &str) -> Result<String, Failed> {
    let output = Command::new(env!("CARGO_BIN_EXE_simcluster"))
        .args(arguments.split(' '))
        .output()?;
    let text = String::from_utf8([output.stdout, output.stderr].concat())?;
    if output.status.success() {
        Ok(text)
    } else {
        Err(format!("simcluster {arguments}\n{text}").into())
    }
}
