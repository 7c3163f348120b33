//! How much a fetch reads for what it delivers.

use proptest::prelude::*;

use super::*;
use crate::AcknowledgeType::{Accept, Release};
use crate::ReadSizeEstimate;

/// A host that follows the read cursor, and keeps nothing from one fetch to the next.
struct MeteredHost {
    f: Fixture,
    /// The size of each batch.
    sizes: Vec<usize>,
    estimate: ReadSizeEstimate,
    read_count: usize,
    read_bytes: usize,
    delivered_bytes: usize,
}

impl MeteredHost {
    fn new(f: Fixture, sizes: Vec<usize>) -> Self {
        Self {
            f,
            sizes,
            estimate: ReadSizeEstimate::default(),
            read_count: 0,
            read_bytes: 0,
            delivered_bytes: 0,
        }
    }

    /// Like the log, pays for the whole size, and for the first batch again if that is larger.
    fn read(&mut self, offset: Offset, size: usize) -> (Vec<LogBatch>, usize) {
        let first = self
            .f
            .log
            .partition_point(|batch| batch.last_offset < offset);
        let (mut end, mut bytes) = (first + 1, self.sizes[first]);
        while let Some(next) = self.sizes.get(end).filter(|next| bytes + **next <= size) {
            (end, bytes) = (end + 1, bytes + next);
        }
        self.read_count += 1;
        self.read_bytes +=
            size.min(self.sizes[first..].iter().sum()) + if bytes > size { bytes } else { 0 };
        (self.f.log[first..end].to_vec(), bytes)
    }

    fn attempt(
        &mut self,
        member: &str,
        request: AcquireRequest,
        plan: ShareFetchPlan,
    ) -> Vec<Delivery> {
        let (visible_end, wall_ms) = (
            self.f.visible_end,
            i64::try_from(self.f.now.as_millis()).unwrap(),
        );
        let mut cursor =
            self.f
                .partition
                .read_cursor(member, plan, request.max_records, visible_end, wall_ms);
        let mut parts = Vec::new();
        while let Some((offset, size)) = cursor.next_read(&self.estimate, usize::MAX) {
            let (batches, bytes) = self.read(offset, size);
            cursor.advance(&batches, bytes, &mut self.estimate);
            parts.push((ShareFetchPlan { offset, ..plan }, batches));
        }
        assert_eq!(parts[0].0, plan);
        let reads = parts.iter().map(|(plan, batches)| ShareLogRead {
            plan: *plan,
            batches,
            visible_end,
            exhausted: false,
            aborted: &[],
            keys: &self.f.keys,
        });
        let now = DeliveryTime {
            monotonic: self.f.now,
            wall_ms,
        };
        let acquired =
            self.f
                .partition
                .acquire(&member.into(), request, &reads.collect::<Vec<_>>(), now);
        let delivered = self.f.log.iter().zip(&self.sizes).filter(|(batch, _)| {
            acquired.iter().any(|range| {
                range.first_offset <= batch.last_offset && batch.first_offset <= range.last_offset
            })
        });
        self.estimate.delivered_bytes = delivered.map(|(_, size)| size).sum();
        self.delivered_bytes += self.estimate.delivered_bytes;
        acquired
            .iter()
            .map(|range| (range.first_offset, range.last_offset, range.delivery_count))
            .collect()
    }

    fn fetch(&mut self, member: &str, request: AcquireRequest) -> Vec<Delivery> {
        self.f.partition.enqueue(&member.into());
        let (mut acquired, mut previous) = (Vec::new(), None);
        while acquired.is_empty()
            && let Some(plan) = self.f.partition.plan_fetch(member, self.f.visible_end)
        {
            assert_ne!(
                previous.replace(plan),
                Some(plan),
                "a plan must lead to progress"
            );
            acquired = self.attempt(member, request, plan);
        }
        self.f.partition.dequeue(member);
        acquired
    }
}

/// Releases the records that `fails` selects, accepts the others, and commits.
fn settle(f: &mut Fixture, member: &str, held: &[Delivery], fails: impl Fn(Offset) -> bool) {
    for offset in held.iter().flat_map(|(first, last, _)| *first..=*last) {
        f.ack(
            member,
            offset..=offset,
            if fails(offset) { Release } else { Accept },
        );
    }
    if f.partition.take_write().is_some() {
        f.partition.write_committed();
    }
}

#[test]
fn a_plain_fetch_makes_one_read() {
    for size in [1_000, 20_000] {
        let mut host = MeteredHost::new(Fixture::new(batches(200, 10), |_| ()), vec![size; 200]);
        host.fetch("a", soft(500));
        host.read_count = 0;
        assert_eq!(host.fetch("a", soft(500)), [(500, 999, 1)]);
        assert_eq!(host.read_count, 1);
    }
}

#[test]
fn the_search_for_other_keys_keeps_pace_with_the_deliveries() {
    let mut f = Fixture::new(batches(3_000, 1), |config| config.order_by_key = true);
    f.keys = (0..3_000).zip((0..2).cycle()).collect();
    let mut host = MeteredHost::new(f, vec![20_000; 3_000]);
    let mut held = Vec::new();
    for round in 0..20 {
        settle(&mut host.f, "a", &held, |_| false);
        held = host.fetch("a", soft(500));
        assert_eq!(held, [(2 * round, 2 * round + 1, 1)]);
    }
    assert!(host.read_bytes <= 3 * host.delivered_bytes);
}

#[test]
fn deliveries_grow_while_the_search_finds_other_keys() {
    for run_length in [1, 3] {
        let mut f = Fixture::new(batches(3_000, 1), |config| config.order_by_key = true);
        f.keys = (0..3_000)
            .zip((0..).map(|index| index / run_length))
            .collect();
        let mut host = MeteredHost::new(f, vec![20_000; 3_000]);
        let mut held = Vec::new();
        for _ in 0..25 {
            settle(&mut host.f, "a", &held, |_| false);
            held = host.fetch("a", soft(50));
        }
        assert!(host.f.partition.acquired() >= 25);
    }
}

proptest! {
    #![proptest_config(Config { cases: 128, ..seeded() })]

    #[test]
    fn fetches_read_at_most_three_times_what_they_deliver(
        sizes in prop::collection::vec(20_000..60_000_usize, 80),
        keys in prop::collection::vec(any::<u64>(), 240),
        (batch_size, key_count) in (1..4_i64, prop::sample::select(&[1, 2, 10, 1_000_u64][..])),
        (member_count, max_locks) in (1..20_usize, 10..200_i64),
        (max_records, failing) in (prop::sample::select(&[1, 7, 500_i64][..]), 0..4_i64),
        [is_ordered, backs_off, is_delayed, is_exact] in any::<[bool; 4]>(),
    ) {
        let fixture = || {
            let mut f = Fixture::new(batches(80, batch_size), |config| {
                (config.order_by_key, config.max_locks) = (is_ordered, max_locks);
                config.backoff = u32::from(backs_off) * SECOND;
                config.delay = u32::from(is_delayed) * SECOND;
            });
            f.keys = (0..).zip(keys.iter().map(|key| key % key_count)).collect();
            f.log.iter_mut().for_each(|batch| batch.max_timestamp = batch.first_offset * 300);
            f
        };
        // The twin reads the whole log for each fetch.
        let (mut host, mut twin) = (MeteredHost::new(fixture(), sizes), fixture());
        let request = if is_exact { exact(max_records) } else { soft(max_records) };
        let fails = |offset| failing > 0 && offset % (failing * failing) == 0;
        let mut held = vec![Vec::new(); member_count];
        while host.f.partition.start_offset() < host.f.visible_end {
            prop_assert!(host.f.now < 10_000 * SECOND, "the queue must drain");
            for (member, held) in held.iter_mut().enumerate() {
                let member = member.to_string();
                settle(&mut host.f, &member, held, fails);
                let acquired = host.fetch(&member, request);
                if !is_ordered {
                    settle(&mut twin, &member, held, fails);
                    prop_assert_eq!(&acquired, &twin.fetch(&member, request));
                }
                *held = acquired;
            }
            host.f.pass(SECOND);
            twin.pass(SECOND);
        }
        prop_assert!(host.read_bytes <= 3 * host.delivered_bytes, "{} for {}", host.read_bytes, host.delivered_bytes);
    }
}
