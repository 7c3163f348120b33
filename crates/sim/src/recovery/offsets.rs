//! A group's committed offsets, kept by the real coordinator in the log of `__consumer_offsets`. The group commits the
//! current time as its offset, so a response shows when its offset was committed.

use std::time::Duration;

use coordinator::runtime::{
    AppendFailed, CoordinatorShard, CoordinatorTime, EncodedRecords, PartitionWriter, ShardContext,
    ShardRuntime, read_entries,
};
use coordinator::{
    GroupCaller, GroupCoordinatorConfig, GroupRequest, GroupResponse, GroupShard, OFFSETS_TOPIC,
    ShareStateOperation,
};
use protocol::messages::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use protocol::messages::offset_fetch::{OffsetFetchRequestGroup, OffsetFetchRequestTopics};
use replication::PartitionKey;
use types::{Clock, ErrorCode, LeaderEpoch, NodeId, Offset, ProducerIdAndEpoch, TimestampMs, Uuid};

use super::cluster::{RecoveryCluster, TOPIC};
use super::ledger::read_batches;

const GROUP: &str = "g";

/// The leader of `__consumer_offsets` in this scene. Its appends never fail, and it has no transactions.
struct RecoveryWriter<'c, 'p>(&'c mut RecoveryCluster<'p>, (NodeId, PartitionKey));

impl PartitionWriter<GroupShard> for RecoveryWriter<'_, '_> {
    fn check_writable(&mut self) -> Result<(), ErrorCode> {
        Ok(())
    }

    fn has_leader_lease(&mut self) -> bool {
        true
    }

    fn leader_epoch(&mut self) -> Option<LeaderEpoch> {
        None
    }

    fn append(
        &mut self,
        records: EncodedRecords<'_>,
        _now_ms: TimestampMs,
    ) -> Result<Offset, AppendFailed> {
        let mut end = Err(AppendFailed);
        for record in records {
            let (key, value) = record.expect("a small record");
            end = Ok(self.0.append(self.1, Some(&key), value.as_deref()));
        }
        end
    }

    fn append_in_transaction(
        &mut self,
        _: EncodedRecords<'_>,
        _: ProducerIdAndEpoch,
        _: TimestampMs,
    ) -> Result<Offset, ErrorCode> {
        Err(ErrorCode::InvalidTxnState)
    }

    fn load(&mut self, _delay: Duration) {
        unreachable!("nothing in this scene makes a shard reload");
    }

    fn perform(&mut self, _operation: ShareStateOperation) {
        unreachable!("this scene has no share groups");
    }
}

impl RecoveryCluster<'_> {
    /// The leader of `__consumer_offsets`, and that partition.
    pub(super) fn coordinator(&self) -> Option<(NodeId, PartitionKey)> {
        let key = (self.image.topic(OFFSETS_TOPIC)?.id(), 0);
        Some((self.leader_of(key)?, key))
    }

    /// Whether a coordinator has been elected since the restore, and the next one may not find what it has written.
    pub(super) fn has_uncommitted_offsets(&self) -> bool {
        let Some(topic) = self.image.topic(OFFSETS_TOPIC) else {
            return false;
        };
        let is_committed = self.coordinator().is_some_and(|(id, key)| {
            let replica = self.replica(id, key);
            replica.is_some_and(|found| found.high_watermark == found.log.lock().log_end_offset())
        });
        !is_committed && !self.partition((topic.id(), 0)).awaits_logs()
    }

    pub(super) fn load_coordinator(&mut self, id: NodeId, key: PartitionKey) {
        let mut shard = GroupShard::new(key.1, &self.image);
        let replica = self.replica_mut(id, key);
        let log = replica.log.lock();
        let end = log.log_end_offset();
        for batch in read_batches(&log, log.log_start_offset(), end) {
            let read = read_entries(&batch, 0, |entry| {
                shard.replay(entry).expect("a coordinator's record");
            });
            read.expect("a whole batch");
        }
        drop(log);
        shard.finish_replay(&self.image);
        self.process_mut(id).shard =
            Some(ShardRuntime::new(LeaderEpoch(0), Duration::ZERO, |_| false));
        self.step_shard((id, key), |runtime, writer, cx| {
            runtime.on_loaded(writer, cx, shard, end);
        });
    }

    /// Runs one event on the shard, and returns the responses that are ready.
    fn step_shard(
        &mut self,
        (id, key): (NodeId, PartitionKey),
        event: impl FnOnce(
            &mut ShardRuntime<GroupShard, i64>,
            &mut RecoveryWriter<'_, '_>,
            &ShardContext<'_, GroupCoordinatorConfig>,
        ),
    ) -> Vec<(i64, Option<GroupResponse>)> {
        let (image, settings) = (self.image.clone(), GroupCoordinatorConfig::default());
        let cx = ShardContext {
            now: CoordinatorTime {
                monotonic: self.clock.monotonic(),
                wall_ms: self.clock.wall_ms(),
            },
            image: &image,
            settings: &settings,
        };
        let mut runtime = self.process_mut(id).shard.take().expect("it is loaded");
        let high_watermark = self.leading(id, key).high_watermark();
        let mut writer = RecoveryWriter(self, (id, key));
        runtime.on_high_watermark(&mut writer, &cx, high_watermark);
        event(&mut runtime, &mut writer, &cx);
        runtime.on_high_watermark(&mut writer, &cx, high_watermark);
        let responses = runtime.take_responses().collect();
        self.process_mut(id).shard = Some(runtime);
        responses
    }

    /// The response, unless it has to wait for the high watermark.
    fn ask_coordinator(&mut self, request: &GroupRequest) -> Option<GroupResponse> {
        let caller = GroupCaller {
            client_id: GROUP.into(),
            client_host: "/client".into(),
            version: 9,
            fresh_id: Uuid::ZERO,
            topic_filter: None,
        };
        let client = self.tick();
        let mut handled = Ok(());
        let responses = self.step_shard(self.coordinator()?, |runtime, writer, cx| {
            handled = runtime.handle(writer, cx, (&caller, request), client);
        });
        if let Err(code) = handled {
            return Some(request.rejected(code));
        }
        responses.into_iter().find(|(found, _)| *found == client)?.1
    }

    pub(super) fn commit_offsets(&mut self) {
        let committed_offset = self.tick();
        let partitions = self.topic_keys().into_iter();
        let partitions = partitions.map(|key| OffsetCommitRequestPartition {
            partition_index: key.1,
            committed_offset,
            ..OffsetCommitRequestPartition::default()
        });
        let request = OffsetCommitRequest {
            group_id: GROUP.into(),
            generation_id_or_member_epoch: -1,
            topics: vec![OffsetCommitRequestTopic {
                name: TOPIC.into(),
                partitions: partitions.collect(),
                ..OffsetCommitRequestTopic::default()
            }],
            ..OffsetCommitRequest::default()
        };
        self.ask_coordinator(&GroupRequest::OffsetCommit(request));
        if let Some((_, key)) = self.coordinator() {
            self.catch_up(key);
        }
    }

    /// Runs the coordinator's timers, and checks the offsets of the partitions that were added again.
    pub(super) fn run_coordinator(&mut self) {
        let Some(coordinator) = self.coordinator() else {
            return;
        };
        self.step_shard(coordinator, |runtime, writer, cx| {
            runtime.on_timer(writer, cx);
        });
        for key in self.topic_keys() {
            let Some(stale_ms) = self.ledger(key).stale_commits_ms else {
                continue;
            };
            if (self.fetch_offset(key)).is_some_and(|offset| (0..stale_ms).contains(&offset)) {
                self.on_inherited_offset(key);
            }
        }
    }

    fn fetch_offset(&mut self, key: PartitionKey) -> Option<Offset> {
        let request = GroupRequest::OffsetFetch {
            group: OffsetFetchRequestGroup {
                group_id: GROUP.into(),
                topics: Some(vec![OffsetFetchRequestTopics {
                    name: TOPIC.into(),
                    partition_indexes: vec![key.1],
                    ..OffsetFetchRequestTopics::default()
                }]),
                ..OffsetFetchRequestGroup::default()
            },
            require_stable: false,
        };
        let GroupResponse::OffsetFetch(group) = self.ask_coordinator(&request)? else {
            return None;
        };
        Some(group.topics.first()?.partitions.first()?.committed_offset)
    }
}
