//! Compares a share partition with a plain array that has one entry for each offset.

use proptest::prelude::*;
use types::ProducerId;

use super::*;
use crate::AcknowledgeType::{Accept, Gap, Reject, Release, Renew};
use crate::InFlightState;

const MEMBERS: [&str; 3] = ["a", "b", "c"];

#[derive(Clone, Debug)]
enum Step {
    Fetch {
        member: usize,
        request: AcquireRequest,
        batches: usize,
    },
    /// The offsets count from the member's `skip`th record, so that most acknowledgements are valid.
    Acknowledge {
        member: usize,
        skip: usize,
        kinds: Vec<AcknowledgeType>,
    },
    Close(usize),
    Pass(u32),
    MoveLogStart(i64),
    /// Takes a write, or commits the one under way.
    Write,
    DeadLetters,
    FailOver,
}

#[derive(Clone, Debug, PartialEq)]
struct Cell {
    /// `None` if the record is finished.
    state: Option<InFlightState>,
    count: i16,
}

struct Model {
    f: Fixture,
    config: DeliveryConfig,
    /// The offsets from 0 to the end of the window.
    cells: Vec<Cell>,
    log_start: Offset,
    /// What the share coordinator has, for all offsets of the log.
    store: Vec<(RecordState, i16)>,
    store_start: Offset,
    under_way: Option<StateWrite>,
}

fn index(offset: Offset) -> usize {
    usize::try_from(offset).unwrap()
}

fn offset(index: usize) -> Offset {
    Offset::try_from(index).unwrap()
}

fn is_held_by(cell: &Cell, holder: &str) -> bool {
    matches!(&cell.state, Some(InFlightState::Acquired { member, .. }) if **member == *holder)
}

impl Model {
    fn start(&self) -> Offset {
        offset(
            self.cells
                .iter()
                .take_while(|cell| cell.state.is_none())
                .count(),
        )
    }

    fn count(&self, wanted: impl Fn(&Cell) -> bool) -> i64 {
        offset(self.cells.iter().filter(|cell| wanted(cell)).count())
    }

    fn room(&self) -> i64 {
        self.config.max_locks - self.count(|cell| cell.state.is_some())
    }

    fn cell(&mut self, at: Offset) -> &mut Cell {
        let new = Cell {
            state: Some(InFlightState::Available),
            count: 0,
        };
        self.cells.resize(self.cells.len().max(index(at) + 1), new);
        &mut self.cells[index(at)]
    }

    fn is_available(&self, at: Offset) -> bool {
        self.cells
            .get(index(at))
            .is_none_or(|cell| cell.state == Some(InFlightState::Available))
    }

    fn is_blocked(&self, at: Offset) -> bool {
        let key = self
            .f
            .keys
            .iter()
            .find(|(offset, _)| *offset == at)
            .map(|(_, key)| *key);
        let mut earlier = self
            .f
            .keys
            .iter()
            .filter(|(offset, other)| *offset < at && Some(*other) == key);
        self.config.order_by_key
            && earlier.any(|(offset, _)| !self.store[index(*offset)].0.is_finished())
    }

    fn discard(&mut self, at: Offset) {
        self.cell(at).state = self.config.dead_letters.then_some(InFlightState::Archiving);
    }

    fn give_back(&mut self, at: Offset, backs_off: bool) {
        let count = self.cell(at).count;
        if count >= self.config.delivery_limit {
            self.discard(at);
        } else if backs_off && !self.config.backoff.is_zero() {
            let wait = (self.config.backoff * 2_u32.pow(u32::try_from(count - 1).unwrap()))
                .min(self.config.max_backoff);
            self.cell(at).state = Some(InFlightState::BackingOff {
                until: self.f.now + wait,
            });
        } else {
            self.cell(at).state = Some(InFlightState::Available);
        }
    }

    fn fetch(&mut self, member: &str, request: AcquireRequest) {
        let holds = |member| self.count(|cell| is_held_by(cell, member));
        let others = offset(
            MEMBERS
                .iter()
                .filter(|other| **other != member && holds(other) > 0)
                .count(),
        );
        let share = if others == 0 {
            i64::MAX
        } else {
            (self.config.max_locks / (others + 1)).max(1) - holds(member)
        };
        let first = (0..).find(|at| self.is_available(*at)).unwrap();
        let expected = share > 0
            && first < self.f.visible_end
            && (index(first) < self.cells.len() || self.room() > 0);
        self.f.partition.enqueue(&member.into());
        let plan = self.f.partition.plan_fetch(member, self.f.visible_end);
        // Under order by key, a read may start earlier to learn keys.
        if !self.config.order_by_key || expected {
            assert_eq!(plan.is_some(), expected);
        }
        if let Some(plan) = plan {
            assert!(plan.offset == first || (self.config.order_by_key && plan.offset < first));
            let ranges = self.f.acquire(member, request, plan);
            let actual: Vec<_> = ranges
                .iter()
                .flat_map(|(first, last, count)| (*first..=*last).map(|at| (at, *count)))
                .collect();
            let request = AcquireRequest {
                max_records: request.max_records.min(share),
                ..request
            };
            assert_eq!(actual, self.acquire(member, request, plan, actual.len()));
        }
        self.f.partition.dequeue(member);
    }

    /// The examples check how far deliveries near the limit are cut. Here they may stop after `actual` records.
    fn acquire(
        &mut self,
        member: &str,
        request: AcquireRequest,
        plan: ShareFetchPlan,
        actual: usize,
    ) -> Vec<(Offset, i16)> {
        let mut taken: Vec<(Offset, i16)> = Vec::new();
        let mut next = plan.offset;
        let threshold = ((self.config.delivery_limit + 1) / 2).max(2);
        for batch in self.f.read(plan) {
            let (mut count, mut room) = (offset(taken.len()), self.room());
            for at in next..=batch.last_offset {
                if request.mode == AcquireMode::RecordLimit || at == batch.first_offset {
                    (count, room) = (offset(taken.len()), self.room());
                }
                if !self.is_available(at) {
                    continue;
                }
                if at < batch.first_offset || batch.kind != LogBatchKind::Plain {
                    self.cell(at).state = None;
                    continue;
                }
                if count >= request.max_records || (index(at) >= self.cells.len() && room <= 0) {
                    return taken;
                }
                if self.is_blocked(at) {
                    self.cell(at).state = Some(InFlightState::Blocked);
                    continue;
                }
                let count = self.cells.get(index(at)).map_or(0, |cell| cell.count) + 1;
                let is_throttled =
                    count > threshold || taken.iter().any(|(_, count)| *count > threshold);
                if is_throttled && !taken.is_empty() && taken.len() == actual {
                    return taken;
                }
                let (since, until) = (self.f.now, self.f.now + self.config.lock_duration);
                *self.cell(at) = Cell {
                    state: Some(InFlightState::Acquired {
                        member: member.into(),
                        since,
                        until,
                    }),
                    count,
                };
                taken.push((at, count));
            }
            next = batch.last_offset + 1;
        }
        taken
    }

    fn acknowledge(&mut self, member: &str, skip: usize, kinds: &[AcknowledgeType]) {
        let held = (0..self.cells.len()).filter(|at| is_held_by(&self.cells[*at], member));
        let first = held.take(skip + 1).last().map_or(0, offset);
        let offsets = first..=first + offset(kinds.len()) - 1;
        let floor = self.start().max(self.log_start);
        let holds = |at| {
            self.cells
                .get(index(at))
                .is_some_and(|cell| is_held_by(cell, member))
        };
        let is_valid = offsets.clone().all(|at| at < floor || holds(at));
        assert_eq!(
            self.f.try_ack(member, offsets.clone(), kinds).is_ok(),
            is_valid
        );
        for (at, kind) in offsets
            .zip(kinds)
            .filter(|(at, _)| is_valid && *at >= floor)
        {
            match kind {
                Accept | Gap => self.cell(at).state = None,
                Release => self.give_back(at, true),
                Reject => self.discard(at),
                Renew => {
                    if let Some(InFlightState::Acquired { until, .. }) =
                        &mut self.cells[index(at)].state
                    {
                        *until = self.f.now + self.config.lock_duration;
                    }
                }
            }
        }
    }

    fn write(&mut self) {
        let Some(write) = self.under_way.take() else {
            self.under_way = self.f.partition.take_write();
            return;
        };
        assert_eq!(self.f.partition.take_write(), None);
        assert!(write.start_offset >= self.store_start);
        self.store_start = write.start_offset;
        self.store[..index(write.start_offset)].fill((RecordState::Archived, 0));
        for batch in write.batches {
            self.store[index(batch.first_offset)..=index(batch.last_offset)]
                .fill((batch.state, batch.delivery_count));
        }
        self.f.partition.write_committed();
        for at in 0..offset(self.cells.len()) {
            if self.cell(at).state == Some(InFlightState::Blocked) && !self.is_blocked(at) {
                self.cell(at).state = Some(InFlightState::Available);
            }
        }
    }

    /// Commits all changes, and compares the stored state.
    fn flush(&mut self) {
        for _ in 0..4 {
            self.write();
        }
        assert_eq!(self.store_start, self.start());
        for (cell, (state, count)) in self.cells.iter().zip(&self.store) {
            match cell.state {
                None => assert!(state.is_finished()),
                Some(InFlightState::Archiving) => {
                    assert_eq!((*state, *count), (RecordState::Archiving, cell.count));
                }
                Some(InFlightState::Acquired { .. }) => {
                    assert_eq!((*state, *count), (RecordState::Available, cell.count - 1));
                }
                Some(_) => assert_eq!((*state, *count), (RecordState::Available, cell.count)),
            }
        }
    }

    fn fail_over(&mut self) {
        let known = self
            .store
            .iter()
            .rposition(|entry| *entry != (RecordState::Available, 0))
            .map_or(0, |at| at + 1);
        let batches = (self.store_start..offset(known)).filter_map(|at| {
            let (state, count) = self.store[index(at)];
            ((state, count) != (RecordState::Available, 0)).then(|| stored(at..=at, state, count))
        });
        self.f.restore(self.store_start, batches.collect());
        let cell = |&(state, count)| {
            let state = match state {
                RecordState::Available => Some(InFlightState::Available),
                RecordState::Archiving => Some(InFlightState::Archiving),
                RecordState::Acknowledged | RecordState::Archived => None,
            };
            Cell { state, count }
        };
        self.cells = self.store[..known].iter().map(cell).collect();
        self.under_way = None;
        self.move_log_start(self.log_start);
    }

    fn move_log_start(&mut self, log_start: Offset) {
        self.log_start = log_start.min(self.f.visible_end);
        self.f.partition.advance_log_start(self.log_start);
        for at in 0..self.log_start {
            self.cell(at)
                .state
                .take_if(|state| *state != InFlightState::Archiving);
        }
        // The keys of removed records are unknown to the share partition, so the model must not wait for them.
        if self.config.order_by_key {
            self.flush();
            self.write_dead_letters();
            self.flush();
        }
    }

    fn write_dead_letters(&mut self) {
        for range in self.f.partition.take_dead_letters() {
            for at in range.first_offset..=range.last_offset {
                assert_eq!(self.store[index(at)].0, RecordState::Archiving);
                assert_eq!(self.cell(at).state.take(), Some(InFlightState::Archiving));
            }
        }
        self.f.partition.dead_letters_written();
    }

    fn apply(&mut self, step: Step) {
        match step {
            Step::Fetch {
                member,
                request,
                batches,
            } => {
                self.f.batches_per_read = batches;
                self.fetch(MEMBERS[member], request);
            }
            Step::Acknowledge {
                member,
                skip,
                kinds,
            } => self.acknowledge(MEMBERS[member], skip, &kinds),
            Step::Close(member) => {
                self.f.partition.release_member(MEMBERS[member]);
                for at in 0..offset(self.cells.len()) {
                    if is_held_by(self.cell(at), MEMBERS[member]) {
                        self.give_back(at, false);
                    }
                }
            }
            Step::Pass(seconds) => {
                self.f.pass(seconds * SECOND);
                for at in 0..offset(self.cells.len()) {
                    match self.cells[index(at)].state {
                        Some(InFlightState::Acquired { until, .. }) if until <= self.f.now => {
                            self.give_back(at, true);
                        }
                        Some(InFlightState::BackingOff { until }) if until <= self.f.now => {
                            self.give_back(at, false);
                        }
                        _ => {}
                    }
                }
            }
            Step::MoveLogStart(by) => self.move_log_start(self.log_start + by),
            Step::Write => self.write(),
            Step::DeadLetters => self.write_dead_letters(),
            Step::FailOver => self.fail_over(),
        }
    }

    fn compare(&self) {
        let partition = &self.f.partition;
        let actual = partition.in_flight().flat_map(|range| {
            let cell = Cell {
                state: Some(range.state),
                count: range.delivery_count,
            };
            (range.first_offset..=range.last_offset).map(move |at| (at, cell.clone()))
        });
        let expected = (0..)
            .zip(self.cells.iter().cloned())
            .filter(|(_, cell)| cell.state.is_some());
        assert_eq!(actual.collect::<Vec<_>>(), expected.collect::<Vec<_>>());
        assert_eq!(
            (partition.start_offset(), partition.end_offset()),
            (self.start(), offset(self.cells.len()))
        );
        assert_eq!(
            partition.delivery_complete_count(),
            self.count(|cell| cell.state.is_none()) - self.start()
        );
        assert_eq!(
            partition.archiving(),
            self.count(|cell| cell.state == Some(InFlightState::Archiving))
        );
        assert_eq!(
            partition.acquired(),
            self.count(|cell| MEMBERS.iter().any(|member| is_held_by(cell, member)))
        );
        let deadlines = self.cells.iter().filter_map(|cell| match cell.state {
            Some(InFlightState::Acquired { until, .. } | InFlightState::BackingOff { until }) => {
                Some(until)
            }
            _ => None,
        });
        assert_eq!(partition.next_deadline(), deadlines.min());
        assert!(offset(partition.ranges.iter().count()) <= 2 * partition.unfinished());
    }
}

fn step() -> impl Strategy<Value = Step> {
    let member = 0..MEMBERS.len();
    let fetch = (
        member.clone(),
        any::<bool>(),
        1..12_i64,
        1..8_i64,
        1..6_usize,
    )
        .prop_map(|(member, is_exact, max, batch_size, batches)| {
            let request = if is_exact {
                exact(max)
            } else {
                AcquireRequest {
                    batch_size,
                    ..soft(max)
                }
            };
            Step::Fetch {
                member,
                request,
                batches,
            }
        });
    let kind = prop::sample::select(
        &[
            Accept, Accept, Accept, Release, Release, Release, Reject, Gap, Renew,
        ][..],
    );
    let acknowledge = (
        member.clone(),
        0..4_usize,
        prop::collection::vec(kind, 1..5),
    )
        .prop_map(|(member, skip, kinds)| Step::Acknowledge {
            member,
            skip,
            kinds,
        });
    prop_oneof![
        20 => fetch,
        24 => acknowledge,
        10 => Just(Step::Write),
        5 => (1..20_u32).prop_map(Step::Pass),
        3 => Just(Step::DeadLetters),
        2 => member.prop_map(Step::Close),
        1 => (1..8_i64).prop_map(Step::MoveLogStart),
        1 => Just(Step::FailOver),
    ]
}

fn config() -> impl Strategy<Value = DeliveryConfig> {
    (2..7_i16, 3..30_i64, any::<[bool; 3]>()).prop_map(
        |(delivery_limit, max_locks, [letters, backoff, ordered])| DeliveryConfig {
            delivery_limit,
            max_locks,
            dead_letters: letters,
            backoff: u32::from(backoff) * SECOND,
            max_backoff: 6 * SECOND,
            order_by_key: ordered,
            ..DeliveryConfig::default()
        },
    )
}

/// Batches of random sizes, some of them control batches, and some after a hole.
fn log() -> impl Strategy<Value = Vec<LogBatch>> {
    prop::collection::vec((0..8_u8, 1..6_i64), 5..30).prop_map(|shapes| {
        let mut end = 0;
        let batch = |(shape, size)| {
            let first = if shape == 0 { end + 2 } else { end };
            end = first + size;
            let kind = if shape == 1 {
                LogBatchKind::Control(ProducerId(1))
            } else {
                LogBatchKind::Plain
            };
            of_kind(first..=end - 1, kind)
        };
        shapes.into_iter().map(batch).collect()
    })
}

proptest! {
    #![proptest_config(seeded())]

    #[test]
    fn a_share_partition_behaves_like_an_array(
        config in config(),
        log in log(),
        steps in prop::collection::vec(step(), 1..200),
    ) {
        let mut f = Fixture::new(log, |target| *target = config);
        let records = f.log.iter().filter(|batch| batch.kind == LogBatchKind::Plain);
        let records = records.flat_map(|batch| batch.first_offset..=batch.last_offset);
        f.keys = records.filter(|at| at % 4 != 0).map(|at| (at, (at * at % 11).unsigned_abs())).collect();
        let store = vec![(RecordState::Available, 0); index(f.visible_end)];
        let mut model = Model { f, config, cells: Vec::new(), log_start: 0, store, store_start: 0, under_way: None };
        for step in steps {
            model.apply(step);
            model.compare();
        }
        model.flush();
    }
}
