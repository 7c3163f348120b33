//! Compares the shard with a model that has one entry for each offset, under late duplicates, failovers and pruning.

use std::collections::BTreeMap;

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::{Index, select};
use proptest::test_runner::RngSeed;

use super::*;

const GROUPS: [&str; 3] = ["a", "b", "c"];

#[derive(Clone, Debug)]
enum Event {
    /// Raises the start offset by this much, and writes ranges relative to it.
    Write(Offset, Vec<Range>),
    /// Repeats an earlier request, which must change nothing.
    Duplicate(Index),
    /// Elects a leader whose log ends at this offset.
    Truncate(Offset),
    Delete,
    Wait,
    FailOver,
}

#[derive(Debug, Default)]
struct Model {
    leader_epoch: i32,
    start_offset: Offset,
    /// Delivery state and count. All finished offsets have the same entry.
    offsets: BTreeMap<Offset, (i8, i16)>,
    /// `None` while the state is not initialized.
    requests: Option<Vec<ShareStateRequest>>,
}

const FINISHED: (i8, i16) = (ARCHIVED, 0);

const fn entry(delivery_state: i8, delivery_count: i16) -> (i8, i16) {
    match delivery_state {
        ACKNOWLEDGED | ARCHIVED => FINISHED,
        _ => (delivery_state, delivery_count),
    }
}

impl Model {
    /// Applies the event, and returns the request that does the same.
    fn apply(&mut self, event: &Event) -> Option<ShareStateRequest> {
        Some(match *event {
            Event::Write(step, ref ranges) => {
                let base = self.start_offset;
                self.start_offset += step;
                let shifted = ranges.iter().map(|r| (r.0 + base, r.1 + base, r.2, r.3));
                let ranges: Vec<_> = shifted.collect();
                for &(first, last, state, count) in &ranges {
                    for offset in first..=last {
                        let known = self.offsets.entry(offset).or_default();
                        *known = entry(state, count).max(*known);
                    }
                }
                self.offsets = self.offsets.split_off(&self.start_offset);
                write(self.leader_epoch, self.start_offset, &ranges)
            }
            Event::Duplicate(index) => index.get(self.requests.as_ref()?).clone(),
            Event::Truncate(end_offset) => {
                self.leader_epoch += 1;
                self.start_offset = self.start_offset.min(end_offset);
                self.offsets.retain(|offset, _| *offset < end_offset);
                truncate(self.leader_epoch - 1, self.leader_epoch, end_offset)
            }
            Event::Delete => {
                *self = Self::default();
                Delete
            }
            Event::Wait | Event::FailOver => return None,
        })
    }

    fn check(&self, response: ShareStateResponse) {
        if self.requests.is_none() {
            return assert_eq!(response, Err(ErrorCode::InvalidRequest));
        }
        let state = response.expect("initialized");
        assert_eq!(
            (state.state_epoch, state.leader_epoch, state.start_offset),
            (STATE_EPOCH, self.leader_epoch, self.start_offset)
        );
        let mut offsets: Vec<(Offset, (i8, i16))> = Vec::new();
        for batch in &state.state_batches {
            let entry = entry(batch.delivery_state, batch.delivery_count);
            let joinable = (batch.first_offset - 1, entry);
            assert_ne!(offsets.last(), Some(&joinable));
            offsets.extend((batch.first_offset..=batch.last_offset).map(|offset| (offset, entry)));
        }
        assert_eq!(offsets, Vec::from_iter(self.offsets.clone()));
        let finished = self.offsets.values().filter(|entry| **entry == FINISHED);
        assert_eq!(
            usize::try_from(state.delivery_complete_count),
            Ok(finished.count())
        );
    }
}

fn event() -> impl Strategy<Value = Event> {
    let states = select(vec![
        AVAILABLE,
        AVAILABLE,
        ARCHIVING,
        ACKNOWLEDGED,
        ARCHIVED,
    ]);
    let range = (0..30_i64, 0..8_i64, states, 0..4_i16);
    let range = range.prop_map(|(first, more, state, count)| (first, first + more, state, count));
    prop_oneof![
        12 => (0..4_i64, vec(range, 0..4)).prop_map(|(step, ranges)| Event::Write(step, ranges)),
        4 => any::<Index>().prop_map(Event::Duplicate),
        1 => (0..50_i64).prop_map(Event::Truncate),
        1 => Just(Event::Delete),
        3 => Just(Event::Wait),
        2 => Just(Event::FailOver),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(932), ..ProptestConfig::with_cases(256) })]

    #[test]
    fn the_shard_agrees_with_the_model(events in vec((0..GROUPS.len(), event()), 0..120)) {
        let mut scene = Scene::new();
        let mut models = GROUPS.map(|_| Model::default());
        for (index, event) in events {
            let (group, model) = (GROUPS[index], &mut models[index]);
            match event {
                Event::Wait => scene.wait(),
                Event::FailOver => scene.fail_over(),
                _ if model.requests.is_none() => {
                    for request in model.requests.insert(vec![initialize(STATE_EPOCH, 0), read(0)]) {
                        scene.call(group, request).expect("accepted");
                    }
                }
                _ => {}
            }
            if let Some(request) = model.apply(&event) {
                let error = scene.call(group, &request).err();
                let is_fenced_duplicate = matches!(event, Event::Duplicate(_)) && error == Some(ErrorCode::FencedLeaderEpoch);
                prop_assert!(error.is_none() || is_fenced_duplicate, "{error:?}");
                if let Some(requests) = &mut model.requests {
                    requests.push(request);
                }
            }
            for (group, model) in GROUPS.iter().zip(&models) {
                model.check(scene.call(group, &read(UNSET)));
            }
        }
    }
}
