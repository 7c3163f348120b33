//! What the tests of seeds and of groups have in common: runs, on both cores.

use sim::run::{RunOptions, RunOutcome, run};
use sim::scene::SimScene;

pub(crate) fn outcome(seed: u64, scene: SimScene) -> (RunOptions, RunOutcome) {
    let options = RunOptions {
        seed,
        scene,
        ..RunOptions::default()
    };
    let outcome = run(&options);
    (options, outcome)
}

/// One seed, run twice, gives the same bytes.
pub(crate) fn assert_repeats(seed: u64, scene: SimScene) {
    let options = RunOptions {
        seed,
        is_traced: true,
        scene,
        ..RunOptions::default()
    };
    let (one, other) = (run(&options).trace, run(&options).trace);
    assert!(one.len() > 100, "seed {seed} does something");
    assert!(one == other, "seed {seed} differs");
}

/// Runs on both cores.
pub(crate) fn on_two_threads<T: Send>(work: impl Fn(u64) -> T + Sync) -> (T, T) {
    std::thread::scope(|scope| {
        let other = scope.spawn(|| work(1));
        let one = work(0);
        (one, other.join().expect("the other half ran"))
    })
}
