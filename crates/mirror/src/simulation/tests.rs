//! The seeds that CI runs.

use super::MirrorSimulation;

const RUNS: u64 = 100;

fn variable(name: &str, default: u64) -> u64 {
    std::env::var(name).map_or(default, |text| text.parse().expect("a number"))
}

#[test]
fn each_committed_record_is_copied_once_and_no_group_skips_one() {
    let (simulation, first) = (MirrorSimulation::default(), variable("SEED", 0));
    for seed in first..first + variable("RUNS", RUNS) {
        let report = simulation.run(seed);
        if let Some(violation) = report.violation {
            panic!("{}\nSEED={seed}: {violation}", report.trace.join("\n"));
        }
    }
}

#[test]
fn a_seed_repeats_its_run() {
    let simulation = MirrorSimulation::default();
    for seed in 0..variable("RUNS", RUNS) / 20 {
        assert_eq!(simulation.run(seed), simulation.run(seed), "SEED={seed}");
    }
}
