//! Seeded runs of two mirrors that are killed at any point, against a broker that loses leaders, with requests that
//! arrive late. `resume`, `Lane`, `Packer` and `walk` are those of the product.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::time::Duration;

use futures_util::FutureExt as _;
use protocol::records::{Batch, next_sequence};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use types::Offset;

use super::lane::Lane;
use super::pack::Parcel;
use super::resume::{Family, Known, resume};
use crate::anchors::Anchor;
use crate::records::Records;
use crate::testing::{batch, placed, route};
use crate::translate::walk;

const SEEDS: u64 = 300;
const STEPS: usize = 300;

/// A part of the design that is left out. The runs have to notice.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Mistake {
    /// Each start writes as a new producer.
    NewProducer,
    /// A start believes the stored position.
    NoComparison,
    /// An acknowledgement is believed on a compacted topic.
    NoReadBack,
    /// A compacted topic is compared like another.
    LooseComparison,
    /// Several batches of a compacted topic are in flight.
    SeveralInFlight,
}

/// A partition of the target, with a broker's rules for sequences.
#[derive(Default)]
struct Target {
    batches: Vec<Batch>,
    committed_count: usize,
}

impl Target {
    fn end(batches: &[Batch]) -> Offset {
        batches.last().map_or(0, |it| it.header.next_offset())
    }

    fn committed(&self) -> &[Batch] {
        &self.batches[..self.committed_count]
    }

    fn append(&mut self, mut new: Batch) -> Option<Offset> {
        let header = new.header;
        let own = self.batches.iter().rev().map(|it| it.header);
        let own = own.filter(|it| header.has_producer() && it.producer_id == header.producer_id);
        let own: Vec<_> = own.take(5).collect();
        let sequences = (header.base_sequence, header.last_sequence());
        if let Some(old) = own
            .iter()
            .find(|it| (it.base_sequence, it.last_sequence()) == sequences)
        {
            return Some(old.base_offset);
        }
        if own
            .first()
            .is_some_and(|it| next_sequence(it.last_sequence()) != header.base_sequence)
        {
            return None;
        }
        let base_offset = Self::end(&self.batches);
        new.header.base_offset = base_offset;
        self.batches.push(new);
        Some(base_offset)
    }
}

/// A request of the lane with this number, and the offset that it has got.
struct Request {
    lane: usize,
    parcel: Parcel,
    base_offset: Option<Offset>,
}

struct World {
    random: StdRng,
    mistake: Option<Mistake>,
    is_compacted: bool,
    /// Values are `key=value`, and repeat.
    source: Vec<(Offset, String)>,
    source_end: Offset,
    target: Target,
    lanes: [Option<(usize, Lane)>; 2],

    stored: Anchor,
    /// The requests of each lane that there has been, in order.
    wires: Vec<VecDeque<Request>>,
    written: Vec<Request>,
}

fn key(value: &str) -> &str {
    value.split('=').next().unwrap()
}

fn within(batches: &[Batch], offsets: &Range<Offset>) -> std::vec::IntoIter<Batch> {
    let is_within = |it: &&Batch| {
        it.header.next_offset() > offsets.start && it.header.base_offset < offsets.end
    };
    let batches: Vec<Batch> = batches.iter().filter(is_within).cloned().collect();
    batches.into_iter()
}

impl World {
    fn new(seed: u64, mistake: Option<Mistake>) -> Self {
        Self {
            random: StdRng::seed_from_u64(seed),
            mistake,
            is_compacted: seed % 2 == 1,
            source: Vec::new(),
            source_end: 0,
            target: Target::default(),
            lanes: [None, None],

            stored: Anchor::ORIGIN,
            wires: Vec::new(),
            written: Vec::new(),
        }
    }

    fn source_batches(&self) -> Vec<Batch> {
        let records = self.source.iter();
        records
            .map(|(offset, value)| batch(*offset, &[value]))
            .collect()
    }

    fn step(&mut self) {
        let mirror = usize::from(self.random.random_ratio(1, 4));
        match self.random.random_range(0..20) {
            0..=3 => {
                let (key, value) = (
                    self.random.random_range(0..4),
                    self.random.random_range(0..2),
                );
                self.source
                    .push((self.source_end, format!("{key}={value}")));
                // A marker, or an aborted record.
                self.source_end += 1 + i64::from(self.random.random_ratio(1, 4));
            }
            4 if self.is_compacted => {
                let all = self.source.clone();
                let is_replaced = |old: &(Offset, String)| {
                    all.iter()
                        .any(|new| new.0 > old.0 && key(&new.1) == key(&old.1))
                };
                self.source.retain(|record| !is_replaced(record));
            }
            4 if !self.target.committed().is_empty() => {
                self.target.append(batch(0, &["other"]));
            }
            5 => self.lanes[mirror] = None,
            6 if self.random.random_ratio(1, 3) => self.lose_leader(),
            7 => {
                self.stored = self.lanes[mirror]
                    .as_ref()
                    .map_or(self.stored, |it| it.1.position());
            }
            8..=12 => self.work(mirror),
            13..=16 if !self.wires.is_empty() => {
                let age = self.random.random_range(0..self.wires.len().min(3));
                self.arrive(self.wires.len() - 1 - age);
            }
            _ => self.commit(),
        }
    }

    fn work(&mut self, mirror: usize) {
        if self.lanes[mirror].is_none() {
            return self.start(mirror);
        }
        let (batches, count) = (self.source_batches(), self.random.random_range(1..4));
        let (number, lane) = self.lanes[mirror].as_mut().unwrap();
        let from = lane.fetch_offset().unwrap();
        let fetched: Vec<Batch> = within(&batches, &(from..Offset::MAX)).take(count).collect();
        let end = if fetched.len() < count {
            self.source_end
        } else {
            Target::end(&fetched)
        };
        lane.on_fetched(&fetched, end).unwrap();
        while let Some(parcel) = lane.send(Duration::ZERO) {
            let (lane, base_offset) = (*number, None);
            self.wires[lane].push_back(Request {
                lane,
                parcel,
                base_offset,
            });
        }
    }

    fn start(&mut self, mirror: usize) {
        let (anchor, committed) = (self.stored, self.target.committed());
        let known = Known {
            anchor,
            copied_end: anchor.upstream,
            target_end: Target::end(committed),
            is_compacted: self.is_compacted && self.mistake != Some(Mistake::LooseComparison),
        };
        let upstream = anchor.upstream..Offset::MAX;
        let originals = Records::new(within(&self.source_batches(), &upstream), upstream);
        let copies = within(committed, &(anchor.downstream - 1..Offset::MAX));
        let family = Family::of("A");
        let mut resumed = resume(family, known, originals, copies)
            .now_or_never()
            .unwrap()
            .unwrap();
        match self.mistake {
            Some(Mistake::NewProducer) => {
                resumed.writer =
                    family.beginning_at(1_000_000 + Offset::try_from(self.wires.len()).unwrap());
            }
            Some(Mistake::NoComparison) => resumed.anchor = anchor,
            _ => {}
        }
        let is_compacted = self.is_compacted && self.mistake != Some(Mistake::SeveralInFlight);
        let lane = Lane::new(resumed, -1, &route(is_compacted, 1 << 20));
        self.lanes[mirror] = Some((self.wires.len(), lane));
        self.wires.push(VecDeque::new());
    }

    fn fail(&mut self, number: usize) {
        for lane in &mut self.lanes {
            lane.take_if(|lane| lane.0 == number);
        }
    }

    fn arrive(&mut self, wire: usize) {
        let Some(mut request) = self.wires[wire].pop_front() else {
            return;
        };
        let sent = Batch::parse(&request.parcel.records().to_bytes()).unwrap();
        request.base_offset = self.target.append(sent);
        match request.base_offset {
            Some(_) => self.written.push(request),
            None => self.fail(request.lane),
        }
    }

    fn lose_leader(&mut self) {
        let kept = self
            .random
            .random_range(self.target.committed_count..=self.target.batches.len());
        self.target.batches.truncate(kept);
        for request in std::mem::take(&mut self.written) {
            self.fail(request.lane);
        }
    }

    /// Answers what is written, last first.
    fn commit(&mut self) {
        self.target.committed_count = self.target.batches.len();
        while let Some(Request {
            lane: number,
            parcel,
            base_offset,
        }) = self.written.pop()
        {
            let at = base_offset.unwrap();
            let stored = within(&self.target.batches, &(at..at + 1)).next().unwrap();
            let reads_back = self.is_compacted && self.mistake != Some(Mistake::NoReadBack);
            let is_proven = !reads_back || parcel.is_stored_as(&stored).unwrap();
            let answer = (parcel.header.base_sequence, at);
            let mut lanes = self.lanes.iter_mut().flatten();
            let Some((_, lane)) = lanes.find(|lane| lane.0 == number) else {
                continue;
            };
            if !is_proven || lane.on_written(answer, Duration::ZERO, |_run| {}).is_err() {
                self.fail(number);
            }
        }
    }

    /// One mirror copies the rest. Requests that are still on their way arrive meanwhile.
    fn settle(&mut self) {
        for _round in 0..1000 {
            self.work(0);
            let is_late = self.wires.iter().any(|wire| !wire.is_empty());
            (0..self.wires.len()).for_each(|wire| self.arrive(wire));
            self.commit();
            let position = self.lanes[0].as_ref().map(|it| it.1.position().upstream);
            if !is_late && position == Some(self.source_end) {
                return;
            }
        }
        panic!("the mirror does not catch up");
    }

    fn check(&mut self) -> Result<(), String> {
        let mut copies = placed(&self.target.batches);
        copies.retain(|(_, value)| value != "other");
        let values =
            |all: &[(Offset, String)]| all.iter().map(|it| it.1.clone()).collect::<Vec<_>>();
        let newest = |all: &[(Offset, String)]| {
            let all = values(all).into_iter();
            all.map(|it| (key(&it).to_owned(), it))
                .collect::<BTreeMap<_, _>>()
        };
        let is_right = match self.is_compacted {
            true => newest(&copies) == newest(&self.source),
            false => values(&copies) == values(&self.source),
        };
        if !is_right {
            return Err(format!("source {:?}\ntarget {copies:?}", self.source));
        }
        if !self.is_compacted && !copies.is_empty() {
            self.check_translation(&copies);
        }
        Ok(())
    }

    /// A reader goes on with the copy of the record that it would have read next.
    fn check_translation(&mut self, copies: &[(Offset, String)]) {
        let next = self.random.random_range(0..copies.len());
        let known = self.random.random_range(0..=next);
        let anchor = Anchor::new(self.source[known].0, copies[known].0);
        let (upstream, downstream) = (
            anchor.upstream..self.source[next].0,
            anchor.downstream..Offset::MAX,
        );
        let source = Records::new(within(&self.source_batches(), &upstream), upstream);
        let target = Records::new(within(&self.target.batches, &downstream), downstream);
        let found = walk(Some(anchor), source, (anchor.downstream, target));
        let found = found.now_or_never().unwrap().unwrap();
        assert_eq!(copies.partition_point(|copy| copy.0 < found), next);
    }
}

fn run(seed: u64, mistake: Option<Mistake>) -> Result<(), String> {
    let mut world = World::new(seed, mistake);
    for _ in 0..world.random.random_range(10..STEPS) {
        world.step();
    }
    world.settle();
    world.check()
}

#[test]
fn each_record_is_copied_once_and_each_key_ends_with_its_newest_value() {
    let seeds = std::env::var("SEEDS").map_or(SEEDS, |text| text.parse().unwrap());
    for seed in 0..seeds {
        if let Err(difference) = run(seed, None) {
            panic!("seed {seed}: {difference}");
        }
    }
}

#[test]
fn the_runs_notice_each_mistake() {
    use Mistake::{LooseComparison, NewProducer, NoComparison, NoReadBack, SeveralInFlight};
    for mistake in [
        NewProducer,
        NoComparison,
        NoReadBack,
        LooseComparison,
        SeveralInFlight,
    ] {
        let is_noticed = (0..20 * SEEDS).any(|seed| run(seed, Some(mistake)).is_err());
        assert!(is_noticed, "{mistake:?}");
    }
}
