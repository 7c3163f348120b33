//! A runtime on an in-memory partition, for the tests of all coordinators.

use std::time::Duration;

use metadata::MetadataImage;
use protocol::records::Outcome;
use types::{
    ErrorCode, LeaderEpoch, Offset, PartitionIndex, ProducerId, ProducerIdAndEpoch, TimestampMs,
};

use super::{
    AppendFailed, CoordinatorShard, CoordinatorTime, EncodedKeyValue, EncodedRecords,
    PartitionWriter, ReplayEntry, ShardContext, ShardRuntime,
};

pub(crate) const RELOAD_BACKOFF: Duration = Duration::from_secs(5);

/// The context of an event at these readings of the monotonic clock and the wall clock.
pub(crate) const fn context<'a, C>(
    monotonic: Duration,
    wall_ms: TimestampMs,
    image: &'a MetadataImage,
    settings: &'a C,
) -> ShardContext<'a, C> {
    let now = CoordinatorTime { monotonic, wall_ms };
    ShardContext {
        now,
        image,
        settings,
    }
}

pub(crate) fn millis(time: Duration) -> TimestampMs {
    time.as_millis().try_into().expect("a short time")
}

/// What a test does with a runtime in one step.
pub(crate) trait TestEvent<S: CoordinatorShard, T>:
    FnOnce(&mut ShardRuntime<S, u64>, &mut TestPartition<S>, &ShardContext<'_, S::Settings>) -> T
{
}

impl<S: CoordinatorShard, T, F> TestEvent<S, T> for F where
    F: FnOnce(
        &mut ShardRuntime<S, u64>,
        &mut TestPartition<S>,
        &ShardContext<'_, S::Settings>,
    ) -> T
{
}

/// Receives the actions of a shard.
pub(crate) type TestActionHandler<S> = Box<dyn FnMut(<S as CoordinatorShard>::Action<'_>)>;

/// A partition in which every record and every marker takes one offset.
pub(crate) struct TestPartition<S: CoordinatorShard> {
    pub(crate) log: Vec<EncodedKeyValue>,
    /// The indexes in `log` of the records that were written in a transaction.
    transactional: Vec<(usize, ProducerId)>,
    /// Each marker with the length of `log` before it.
    pub(crate) markers: Vec<(usize, ProducerId, Outcome)>,
    pub(crate) high_watermark: Offset,
    pub(crate) batch_count: usize,
    pub(crate) writable: Result<(), ErrorCode>,
    pub(crate) appends_fail: bool,
    pub(crate) has_lease: bool,
    pub(crate) is_clock_trusted: bool,
    pub(crate) epoch: i32,
    /// The delay of each load that was requested.
    pub(crate) loads: Vec<Duration>,
    pub(crate) perform: TestActionHandler<S>,
}

impl<S: CoordinatorShard> TestPartition<S> {
    pub(crate) fn end(&self) -> Offset {
        Offset::try_from(self.log.len() + self.markers.len()).expect("a short log")
    }

    /// Removes the records and markers from `end` on.
    pub(crate) fn truncate_to(&mut self, end: Offset) {
        while self.end() > end {
            let length = self.log.len();
            if self.markers.pop_if(|marker| marker.0 == length).is_none() {
                self.log.pop();
            }
        }
        (self.transactional).retain(|(index, _)| *index < self.log.len());
    }
}

impl<S: CoordinatorShard> PartitionWriter<S> for TestPartition<S> {
    fn check_writable(&mut self) -> Result<(), ErrorCode> {
        self.writable
    }

    fn has_leader_lease(&mut self) -> bool {
        self.has_lease
    }

    fn is_clock_trusted(&mut self) -> bool {
        self.is_clock_trusted
    }

    fn leader_epoch(&mut self) -> Option<LeaderEpoch> {
        Some(LeaderEpoch(self.epoch))
    }

    fn append(
        &mut self,
        records: EncodedRecords<'_>,
        _now_ms: TimestampMs,
    ) -> Result<Offset, AppendFailed> {
        assert_eq!(self.writable, Ok(()), "the shard did not check");
        if self.appends_fail {
            return Err(AppendFailed);
        }
        (self.log).extend(records.map(|record| record.expect("short names")));
        self.batch_count += 1;
        Ok(self.end())
    }

    fn append_in_transaction(
        &mut self,
        records: EncodedRecords<'_>,
        producer: ProducerIdAndEpoch,
        now_ms: TimestampMs,
    ) -> Result<Offset, ErrorCode> {
        let start = self.log.len();
        let appended = self.append(records, now_ms);
        let indexes = start..self.log.len();
        (self.transactional).extend(indexes.map(|index| (index, producer.id)));
        appended.map_err(|AppendFailed| ErrorCode::InvalidProducerEpoch)
    }

    fn load(&mut self, delay: Duration) {
        self.loads.push(delay);
    }

    fn perform(&mut self, action: S::Action<'_>) {
        (self.perform)(action);
    }
}

/// The owner of a runtime. Clients are numbers.
pub(crate) struct TestRuntime<S: CoordinatorShard> {
    pub(crate) runtime: ShardRuntime<S, u64>,
    pub(crate) partition: TestPartition<S>,
    /// Completed requests in their order. `None` stands for `NOT_COORDINATOR`.
    pub(crate) responses: Vec<(u64, Option<S::Response>)>,
}

impl<S: CoordinatorShard> TestRuntime<S> {
    /// A runtime that waits for its first load.
    pub(crate) fn new() -> Self {
        Self {
            runtime: ShardRuntime::new(LeaderEpoch(0), RELOAD_BACKOFF, |_| false),
            partition: TestPartition {
                log: Vec::new(),
                transactional: Vec::new(),
                markers: Vec::new(),
                high_watermark: 0,
                batch_count: 0,
                writable: Ok(()),
                appends_fail: false,
                has_lease: true,
                is_clock_trusted: true,
                epoch: 0,
                loads: Vec::new(),
                perform: Box::new(|_| ()),
            },
            responses: Vec::new(),
        }
    }

    /// Runs an event, and what the owner must do after every event.
    pub(crate) fn run<T>(
        &mut self,
        cx: &ShardContext<'_, S::Settings>,
        event: impl TestEvent<S, T>,
    ) -> T {
        let result = event(&mut self.runtime, &mut self.partition, cx);
        let high_watermark = self.partition.high_watermark;
        (self.runtime).on_high_watermark(&mut self.partition, cx, high_watermark);
        self.responses.extend(self.runtime.take_responses());
        result
    }

    /// A new shard that has replayed the whole log.
    pub(crate) fn replayed(&self, index: PartitionIndex, image: &MetadataImage) -> S {
        let (mut shard, partition) = (S::new(index, image), &self.partition);
        for position in 0..=partition.log.len() {
            let markers = partition
                .markers
                .iter()
                .filter(|marker| marker.0 == position);
            let markers = markers.map(|(_, id, outcome)| ReplayEntry::Marker(*id, *outcome));
            let record = partition.log.get(position).map(|(key, value)| {
                match partition
                    .transactional
                    .iter()
                    .find(|found| found.0 == position)
                {
                    Some((_, id)) => ReplayEntry::Pending(*id, key, value.as_ref()),
                    None => ReplayEntry::Record(key, value.as_ref()),
                }
            });
            for entry in markers.chain(record) {
                shard.replay(entry).expect("a record that a shard wrote");
            }
        }
        shard
    }

    /// Completes a load with that shard.
    pub(crate) fn install(&mut self, cx: &ShardContext<'_, S::Settings>, shard: S) {
        let end = self.partition.end();
        self.run(cx, |runtime, partition, cx| {
            runtime.on_loaded(partition, cx, shard, end);
        });
    }

    /// Moves the high watermark to the end of the log.
    pub(crate) fn commit_all(&mut self, cx: &ShardContext<'_, S::Settings>) {
        self.partition.high_watermark = self.partition.end();
        self.run(cx, |_, _, _| ());
    }

    /// Fails the waiting clients and starts over in the next leader epoch, with the same log.
    pub(crate) fn elect_another_leader(&mut self) {
        self.runtime.unload();
        self.responses.extend(self.runtime.take_responses());
        self.partition.epoch += 1;
        let epoch = LeaderEpoch(self.partition.epoch);
        self.runtime = ShardRuntime::new(epoch, RELOAD_BACKOFF, |_| false);
    }
}
