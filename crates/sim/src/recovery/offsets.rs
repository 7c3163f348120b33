//! A group's committed offsets, kept by the real coordinator in the log of `__consumer_offsets`. The group commits the
//! current time as its offset, so a response shows when its offset was committed.

use coordinator::{
    Answer, Caller, Context, Loader, Now, OFFSETS_TOPIC, Record, Request, Settings, Shard, Token,
    read_entries,
};
use protocol::messages::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use protocol::messages::offset_fetch::{OffsetFetchRequestGroup, OffsetFetchRequestTopics};
use replication::PartitionKey;
use types::{Clock, NodeId, Offset, Uuid};

use super::cluster::{RecoveryCluster, TOPIC};
use super::ledger::read_batches;

const GROUP: &str = "g";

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
        let replica = self.replica_mut(id, key);
        let log = replica.log.lock();
        let (end, high_watermark) = (log.log_end_offset(), replica.high_watermark);
        let mut loader = Loader::new(None, 0);
        for batch in read_batches(&log, log.log_start_offset(), end) {
            let read = read_entries(&batch, 0, |entry| {
                loader.read(entry).expect("a coordinator's record");
            });
            read.expect("a whole batch");
        }
        drop(log);
        let mut shard = loader.finish();
        shard.find_orphaned_offsets(&self.image);
        self.process_mut(id).shard = Some(shard);
        self.step_shard((id, key), |shard, at| {
            shard.on_loaded(at, end, high_watermark);
            Vec::new()
        });
    }

    /// Runs one step of the shard, appends its records, and returns the responses that are ready.
    fn step_shard(
        &mut self,
        (id, key): (NodeId, PartitionKey),
        step: impl FnOnce(&mut Shard, &Context<'_>) -> Vec<Record>,
    ) -> Vec<(Token, Answer)> {
        let (image, settings) = (self.image.clone(), Settings::default());
        let at = Context {
            now: Now {
                monotonic: self.clock.monotonic(),
                wall_ms: self.clock.wall_ms(),
            },
            image: &image,
            settings: &settings,
        };
        let mut shard = self.process_mut(id).shard.take().expect("it is loaded");
        shard.on_high_watermark(&at, self.leading(id, key).high_watermark());
        let records = step(&mut shard, &at);
        let mut end = None;
        for record in &records {
            let (record_key, value) = record.encode().expect("a small record");
            end = Some(self.append((id, key), Some(&record_key), value.as_deref()));
        }
        if let Some(end) = end {
            shard.on_appended(&records, end);
        }
        let responses = shard.take_ready();
        self.process_mut(id).shard = Some(shard);
        responses
    }

    /// The response, unless it has to wait for the high watermark.
    fn ask_coordinator(&mut self, request: &Request) -> Option<Answer> {
        let caller = Caller {
            client_id: GROUP.into(),
            client_host: "/client".into(),
            version: 9,
            fresh_id: Uuid::ZERO,
            topic_filter: None,
        };
        let token = Token(self.tick().unsigned_abs());
        let responses = self.step_shard(self.coordinator()?, |shard, at| {
            shard.handle(at, &caller, token, request)
        });
        let response = responses.into_iter().find(|(found, _)| *found == token);
        response.map(|(_, response)| response)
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
        self.ask_coordinator(&Request::OffsetCommit(request));
        if let Some((_, key)) = self.coordinator() {
            self.catch_up(key);
        }
    }

    /// Runs the coordinator's timers, and checks the offsets of the partitions that were added again.
    pub(super) fn run_coordinator(&mut self) {
        let Some(coordinator) = self.coordinator() else {
            return;
        };
        self.step_shard(coordinator, Shard::on_time);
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
        let request = Request::OffsetFetch {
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
        let Answer::OffsetFetch(group) = self.ask_coordinator(&request)? else {
            return None;
        };
        Some(group.topics.first()?.partitions.first()?.committed_offset)
    }
}
