//! Groups and transactions: the sound code survives, within what CI can spend; `sim --groups --runs …` spends more.

mod common;

use common::{assert_repeats, on_two_threads, outcome};
use sim::scene::SimScene;

/// Seeds of the sound code.
const SEEDS: u64 = 100;
/// And with transactions, which take longer.
const TRANSACTIONS_SEEDS: u64 = 40;

#[test]
fn one_seed_twice_gives_identical_bytes() {
    assert_repeats(3, SimScene::Groups);
    assert_repeats(3, SimScene::Transactions);
}

#[test]
fn sound_coordinators_break_no_promise() {
    assert_sound(SimScene::Groups, SEEDS);
}

#[test]
fn sound_transactions_break_no_promise() {
    assert_sound(SimScene::Transactions, TRANSACTIONS_SEEDS);
}

fn assert_sound(scene: SimScene, seeds: u64) {
    let (one, other) = on_two_threads(|half| {
        let mut committed = 0;
        for seed in (1..=seeds).filter(|seed| seed % 2 == half) {
            let (options, outcome) = outcome(seed, scene);
            assert_eq!(outcome.violation, None, "{options}");
            committed += outcome.committed_count;
        }
        committed
    });
    let committed = one + other;
    assert!(committed > seeds * 50, "the runs do something: {committed}");
}
