//! Requests a group's committed offsets and its assignment from the coordinator.

use std::collections::BTreeMap;
use std::time::Duration;

use client::{Address, Admin};
use testlab::clients::admin;
use testlab::history::{HistoryEventKind, HistoryPartition, HistoryRecorder, OperationPhase};
use testlab::load::LoadSpec;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;
use types::TopicPartition;

/// A response enters the history this much later. A member's commits enter it when its output is read, and on a busy
/// machine a response could otherwise precede the commits that led to it, which would then seem to go backwards.
const MEMBER_OUTPUT_DELAY: Duration = Duration::from_millis(50);
/// Short, because no broker answers while a coordinator is being replaced.
const TIMEOUT: Duration = Duration::from_secs(3);

/// Records the responses of a group's coordinator in the history.
#[derive(Debug)]
pub struct GroupSampler {
    group: String,
    load: LoadSpec,
    bootstrap: Vec<Address>,
    recorder: HistoryRecorder,
    id: u32,
    admin: Option<Admin>,
}

impl GroupSampler {
    /// A sampler for the partitions of `load`. It connects with its first request.
    #[must_use]
    pub fn new(
        group: &str,
        load: &LoadSpec,
        bootstrap: &[Address],
        recorder: &HistoryRecorder,
    ) -> Self {
        Self {
            group: group.to_owned(),
            load: load.clone(),
            bootstrap: bootstrap.to_vec(),
            recorder: recorder.clone(),
            id: recorder.new_client(),
            admin: None,
        }
    }

    /// Requests the offsets and the assignment at this interval, until `stop`.
    pub async fn run(mut self, interval: Duration, stop: CancellationToken) {
        let mut turn = tokio::time::interval(interval);
        loop {
            tokio::select! {
                () = stop.cancelled() => return,
                _turn = turn.tick() => {}
            }
            self.ask().await;
            self.request_assignment().await;
        }
    }

    /// Requests the committed offsets of all partitions.
    pub(super) async fn ask(&mut self) {
        let all: Vec<i32> = (0..self.load.partition_count).collect();
        self.fetch(&all).await;
    }

    /// Requests the committed offset of one partition; `None` without an answer or an offset.
    pub async fn ask_for(&mut self, index: i32) -> Option<i64> {
        self.fetch(&[index]).await.remove(&index)
    }

    async fn fetch(&mut self, partitions: &[i32]) -> BTreeMap<i32, i64> {
        for index in partitions {
            self.record(OperationPhase::Invoke, *index, None);
        }
        let keys: Vec<TopicPartition> =
            partitions.iter().map(|i| self.load.partition(*i)).collect();
        let found = self.committed(&keys).await;
        sleep(MEMBER_OUTPUT_DELAY).await;
        let mut all = BTreeMap::new();
        for (index, key) in partitions.iter().zip(&keys) {
            match &found {
                // The checks only use offsets. An error means that the answer is unknown.
                Some(found) if !matches!(found.get(key), Some(Err(_))) => {
                    let offset = found.get(key).and_then(|one| one.as_ref().ok());
                    let offset = offset.map(|one| one.offset);
                    self.record(OperationPhase::Ok, *index, offset);
                    all.extend(offset.map(|offset| (*index, offset)));
                }
                _ => self.record(OperationPhase::Info, *index, None),
            }
        }
        all
    }

    async fn committed(
        &mut self,
        keys: &[TopicPartition],
    ) -> Option<BTreeMap<TopicPartition, client::Result<client::admin::CommittedOffset>>> {
        let group = self.group.clone();
        let asked = [(group.as_str(), Some(keys))];
        let admin = self.admin().await?;
        match timeout(TIMEOUT, admin.committed_offsets(&asked)).await {
            Ok(Ok(mut answer)) => answer.remove(&group)?.ok(),
            _ => {
                self.admin = None;
                None
            }
        }
    }

    async fn request_assignment(&mut self) {
        let (name, topic) = (self.group.clone(), self.load.topic.clone());
        let Some(admin) = self.admin().await else {
            return;
        };
        let answer = timeout(TIMEOUT, admin.describe_groups(&[name.as_str()])).await;
        let Some(Ok(group)) = answer.ok().and_then(|answer| answer.ok()?.remove(&name)) else {
            return;
        };
        let mine = |tp: &&TopicPartition| *tp.topic == *topic;
        let members = group.members.into_iter().map(|member| {
            let tps = member.assignment.iter().filter(mine);
            (
                member.member_id,
                tps.map(|tp| self.load.tp(tp.partition)).collect(),
            )
        });
        let what = HistoryEventKind::Owners {
            group: name.as_str().into(),
            members: members.collect(),
        };
        self.recorder.record(self.id, what);
    }

    async fn admin(&mut self) -> Option<&Admin> {
        if self.admin.is_none() {
            self.admin = timeout(TIMEOUT, admin(self.bootstrap.clone()))
                .await
                .ok()?
                .ok();
        }
        self.admin.as_ref()
    }

    fn record(&self, phase: OperationPhase, index: i32, offset: Option<i64>) {
        let what = HistoryEventKind::Committed {
            phase,
            group: HistoryPartition::from(self.group.as_str()),
            tp: self.load.tp(index),
            offset,
        };
        self.recorder.record(self.id, what);
    }
}
