//! Random histories of one committed offset, with transactions, a lagging high watermark and failovers that lose the
//! records above it (G1, G2 and T2 in `docs/promises.md`).

use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use protocol::records::Outcome::{self, Abort, Commit};

use super::transactions::{NONE, UNSTABLE, commit_of, fetch_of};
use super::*;

#[derive(Clone, Copy, Debug)]
enum Event {
    /// Commits an offset, in this producer's transaction if there is one.
    Commit(Option<i64>),
    Marker(i64, Outcome),
    /// With or without `require_stable`.
    Fetch(bool),
    /// The high watermark advances by this many records.
    Replicate(i64),
    /// The next coordinator lacks this many uncommitted records.
    FailOver(i64),
}

/// What `OffsetFetch` returns for a log. Each entry is an event with its number, which a commit uses as its offset.
fn fetched_from(log: &[(i64, Event)], require_stable: bool) -> (i64, i16) {
    let (mut outcomes, mut newest) = (BTreeMap::new(), None);
    for (number, event) in log.iter().rev() {
        let outcome = match *event {
            Event::Commit(None) => Some(Commit),
            Event::Commit(Some(producer)) => outcomes.get(&producer).copied(),
            Event::Marker(producer, outcome) => {
                outcomes.insert(producer, outcome);
                continue;
            }
            _ => unreachable!("not in a log"),
        };
        match outcome {
            None if require_stable => return UNSTABLE,
            Some(Commit) => newest = newest.or(Some((*number, 0))),
            None | Some(Abort) => {}
        }
    }
    newest.unwrap_or(NONE)
}

fn event() -> impl Strategy<Value = Event> {
    let outcome = prop::sample::select(&[Commit, Abort][..]);
    prop_oneof![
        3 => prop::option::weighted(0.7, 1..3_i64).prop_map(Event::Commit),
        3 => (1..3_i64, outcome).prop_map(|(producer, outcome)| Event::Marker(producer, outcome)),
        4 => any::<bool>().prop_map(Event::Fetch),
        4 => (1..5_i64).prop_map(Event::Replicate),
        1 => (0..3_i64).prop_map(Event::FailOver),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::with_cases(64) })]

    #[test]
    fn offset_commits_and_fetches_reflect_only_the_committed_log(
        events in prop::collection::vec(event(), 1..80),
    ) {
        let mut scene = Scene::serving();
        let (mut log, mut committed_end) = (Vec::new(), 0);
        // By client number: its event, and the end of the committed log when the request arrived.
        let mut requests = Vec::new();
        for (number, event) in (0..).zip(events) {
            let client = u64::try_from(number).expect("positive");
            requests.push((number, event, committed_end));
            let partition = &mut scene.owner.partition;
            match event {
                Event::Commit(producer) => drop(scene.ask(client, &commit_of(producer, number))),
                Event::Marker(producer, outcome) => scene.end(producer, outcome).expect("loaded"),
                Event::Fetch(require_stable) => drop(scene.ask(client, &fetch_of(require_stable))),
                Event::Replicate(count) => {
                    partition.high_watermark = partition.end().min(partition.high_watermark + count);
                    let high_watermark = usize::try_from(partition.high_watermark).expect("positive");
                    committed_end = committed_end.max(high_watermark);
                    scene.run(|_, _, _| ());
                }
                Event::FailOver(lost_count) => {
                    let kept_end = i64::try_from(committed_end).expect("short");
                    partition.truncate_to(kept_end.max(partition.end() - lost_count));
                    partition.high_watermark = 0.max(kept_end - 1);
                    scene.owner.elect_another_leader();
                    scene.load();
                }
            }
            let end = usize::try_from(scene.owner.partition.end()).expect("positive");
            log.resize(end, (number, event));
            for (client, response) in scene.owner.responses.drain(..) {
                let (number, event, arrived_at) = requests[usize::try_from(client).expect("few")];
                match (event, response) {
                    (_, None) => {}
                    (Event::Fetch(require_stable), Some(GroupResponse::OffsetFetch(response))) => {
                        let partition = &response.topics[0].partitions[0];
                        let fetched = (partition.committed_offset, partition.error_code);
                        let mut logs = (arrived_at..=committed_end).map(|end| &log[..end]);
                        let is_committed = logs.any(|log| fetched_from(log, require_stable) == fetched);
                        prop_assert!(is_committed, "G2, T2: request {number} fetches {fetched:?}");
                    }
                    _ => {
                        let is_committed = log[..committed_end].iter().any(|entry| entry.0 == number);
                        prop_assert!(is_committed, "G1: commit {number} is acknowledged too early");
                    }
                }
            }
        }
    }
}
