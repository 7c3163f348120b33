//! Asks the coordinator where newly assigned partitions start: at the group's committed offset, or where
//! `auto.offset.reset` demands.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use protocol::Str;
use protocol::messages::offset_fetch::{
    OffsetFetchRequest, OffsetFetchRequestGroup, OffsetFetchRequestTopic, OffsetFetchRequestTopics,
    OffsetFetchResponse,
};
use tokio::sync::watch;
use types::{ErrorCode, TopicPartition, Uuid};

use super::config::GroupProtocol;
use super::member::{Identity, TopicIds, View};
use crate::consumer::{FetchPosition, OffsetQuery};
use crate::{Client, Error, IsolationLevel, OffsetSpec, Reset, Result};

/// The first version of `OffsetFetch` for several groups.
const MANY_SINCE: i16 = 8;
/// The first version of `OffsetFetch` with the member's identity.
const MEMBER_SINCE: i16 = 9;
/// The last version that names topics by name, not by id.
const NAMES_UNTIL: i16 = 9;
/// The first version that can leave out offsets of open transactions.
const STABLE_SINCE: i16 = 7;

/// The position at which to start.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum InitialPosition {
    Committed(FetchPosition),
    /// Nothing is committed for the topic with this id, so the partition's leader must be asked.
    Reset(Uuid, OffsetQuery),
}

/// The result for each partition.
pub(super) type InitialPositions = Vec<(TopicPartition, Result<InitialPosition>)>;

/// Looks up positions for a member.
#[derive(Debug, Clone)]
pub(super) struct InitialPositionLookup {
    pub(super) client: Client,
    pub(super) group_id: String,
    pub(super) protocol: GroupProtocol,
    pub(super) view: watch::Receiver<View>,
    pub(super) reset: Option<Reset>,
    pub(super) isolation_level: IsolationLevel,
}

impl InitialPositionLookup {
    /// Looks up the position of each partition once; the caller retries failures. `first_ids` are the topics at the
    /// member's start.
    pub(super) async fn starts(
        &self,
        partitions: Vec<TopicPartition>,
        first_ids: &TopicIds,
    ) -> InitialPositions {
        let (ids, mut starts) = self.topic_ids(&partitions).await;
        let known = partitions.into_iter();
        let known: Vec<_> = known.filter(|key| ids.contains_key(&key.topic)).collect();
        match self.committed(&known, &ids).await {
            Ok(mut committed) => {
                let mut new = Vec::new();
                for key in known {
                    match committed.remove(&key) {
                        Some(start) => starts.push((key, start)),
                        None => new.push(key),
                    }
                }
                starts.extend(self.by_reset(new, &ids, first_ids));
            }
            Err(error) => {
                if error.code() != Some(ErrorCode::CoordinatorLoadInProgress) {
                    self.client.forget_coordinator(&self.group_id);
                }
                let failed = known.into_iter();
                starts.extend(failed.map(|key| (key, Err(error.clone()))));
            }
        }
        for (key, start) in &starts {
            if matches!(start, Err(error) if error.code() == Some(ErrorCode::UnknownTopicId)) {
                self.client.forget_topic(&key.topic);
            }
        }
        starts
    }

    /// The ids of the partitions' topics: those that the group has assigned, or else the current ones. Also returns
    /// the partitions whose topic was not found.
    async fn topic_ids(&self, partitions: &[TopicPartition]) -> (TopicIds, InitialPositions) {
        let (mut ids, mut failed) = (TopicIds::new(), InitialPositions::new());
        let given = Arc::clone(&self.view.borrow().topic_ids);
        let topics: BTreeSet<&Arc<str>> = partitions.iter().map(|key| &key.topic).collect();
        for topic in topics {
            let id = match given.get(topic) {
                Some(id) => Ok(*id),
                None => self.client.topic(topic).await.map(|topic| topic.id),
            };
            match id {
                Ok(id) => drop(ids.insert(Arc::clone(topic), id)),
                Err(error) => {
                    let of_topic = partitions.iter().filter(|key| key.topic == *topic);
                    failed.extend(of_topic.map(|key| (key.clone(), Err(error.clone()))));
                }
            }
        }
        (ids, failed)
    }

    /// The group's committed offsets. Partitions without one are left out.
    async fn committed(
        &self,
        partitions: &[TopicPartition],
        ids: &TopicIds,
    ) -> Result<BTreeMap<TopicPartition, Result<InitialPosition>>> {
        if partitions.is_empty() {
            return Ok(BTreeMap::new());
        }
        let identity = self.view.borrow().identity.clone();
        let connection = self.client.coordinator(&self.group_id).await?;
        let cap = match ids.values().any(Uuid::is_zero) {
            true => NAMES_UNTIL,
            false => i16::MAX,
        };
        let (key, address) = (protocol::ApiKey::OffsetFetch, &connection.address);
        let version = connection.versions.choose_up_to(key, cap, address)?;
        let request = self.request(&identity, partitions, ids, version);
        let response = connection.request_version(&request, version).await?;
        read(&self.group_id, &response, ids, version)
    }

    fn request(
        &self,
        identity: &Identity,
        partitions: &[TopicPartition],
        ids: &TopicIds,
        version: i16,
    ) -> OffsetFetchRequest {
        let mut by_topic: BTreeMap<&str, Vec<i32>> = BTreeMap::new();
        for key in partitions {
            by_topic.entry(&key.topic).or_default().push(key.partition);
        }
        let by_topic = by_topic.into_iter();
        let group_id = Str::from(self.group_id.as_str());
        let require_stable = version >= STABLE_SINCE;
        if version < MANY_SINCE {
            let topics = by_topic.map(|(name, partition_indexes)| OffsetFetchRequestTopic {
                name: Str::from(name),
                partition_indexes,
            });
            return OffsetFetchRequest {
                group_id,
                topics: Some(topics.collect()),
                require_stable,
                ..OffsetFetchRequest::default()
            };
        }
        let is_named = version >= MEMBER_SINCE && self.protocol == GroupProtocol::Consumer;
        let topics = by_topic.map(|(name, partition_indexes)| OffsetFetchRequestTopics {
            name: Str::from(name),
            topic_id: ids.get(name).copied().unwrap_or(Uuid::ZERO),
            partition_indexes,
        });
        let group = OffsetFetchRequestGroup {
            group_id,
            member_id: is_named.then(|| Str::from(identity.member_id.as_str())),
            member_epoch: if is_named { identity.generation } else { -1 },
            topics: Some(topics.collect()),
        };
        OffsetFetchRequest {
            groups: vec![group],
            require_stable,
            ..OffsetFetchRequest::default()
        }
    }

    /// The positions according to `auto.offset.reset`, for partitions without a committed offset.
    fn by_reset(
        &self,
        new: Vec<TopicPartition>,
        ids: &TopicIds,
        first_ids: &TopicIds,
    ) -> InitialPositions {
        let Some(reset) = self.reset else {
            let error = Error::NothingCommitted {
                group: self.group_id.clone(),
                partitions: new.clone(),
            };
            let failed = new.into_iter();
            return failed.map(|key| (key, Err(error.clone()))).collect();
        };
        // `latest` means records written after the member's start. In a topic that was created again since, that is
        // all of them.
        let is_younger = |key: &TopicPartition| {
            let first = first_ids.get(&key.topic);
            first.is_some_and(|first| ids.get(&key.topic) != Some(first))
        };
        let starts = new.into_iter().map(|key| {
            let spec = match reset {
                Reset::Latest if !is_younger(&key) => OffsetSpec::Latest,
                Reset::Latest | Reset::Earliest => OffsetSpec::Earliest,
            };
            let topic_id = ids.get(&key.topic).copied().unwrap_or(Uuid::ZERO);
            let start = InitialPosition::Reset(topic_id, (spec, self.isolation_level));
            (key, Ok(start))
        });
        starts.collect()
    }
}

fn read(
    group: &str,
    response: &OffsetFetchResponse,
    ids: &TopicIds,
    version: i16,
) -> Result<BTreeMap<TopicPartition, Result<InitialPosition>>> {
    let what = || format!("committed offsets of group {group}");
    let mut starts = BTreeMap::new();
    let mut take = |name: &str, index, code, offset, leader_epoch| {
        let start = Error::check(code, None, what).map(|()| {
            InitialPosition::Committed(FetchPosition {
                offset,
                leader_epoch,
                topic_id: match version > NAMES_UNTIL {
                    true => ids.get(name).copied().unwrap_or(Uuid::ZERO),
                    // Older versions do not tell which topic had that name at the time of the commit.
                    false => Uuid::ZERO,
                },
            })
        });
        if start.is_err() || offset >= 0 {
            starts.insert(TopicPartition::new(name, index), start);
        }
    };
    if version < MANY_SINCE {
        Error::check(response.error_code, None, what)?;
        for topic in &response.topics {
            for p in &topic.partitions {
                let (offset, epoch) = (p.committed_offset, p.committed_leader_epoch);
                take(&topic.name, p.partition_index, p.error_code, offset, epoch);
            }
        }
        return Ok(starts);
    }
    let groups = response.groups.iter();
    for found in groups.filter(|found| &*found.group_id == group) {
        Error::check(found.error_code, None, what)?;
        for topic in &found.topics {
            let by_id = ids.iter().find(|(_, id)| **id == topic.topic_id);
            let name = match (version > NAMES_UNTIL, by_id) {
                (false, _) => &*topic.name,
                (true, Some((name, _))) => &**name,
                (true, None) => continue,
            };
            for p in &topic.partitions {
                let (offset, epoch) = (p.committed_offset, p.committed_leader_epoch);
                take(name, p.partition_index, p.error_code, offset, epoch);
            }
        }
    }
    Ok(starts)
}

/// Whether a retry may succeed: the topic may appear, or the next heartbeat may bring the member's new epoch or show
/// that it was removed.
pub(super) fn may_help(error: &Error) -> bool {
    let is_passing = matches!(
        error.code(),
        Some(
            ErrorCode::StaleMemberEpoch
                | ErrorCode::UnknownMemberId
                | ErrorCode::IllegalGeneration
                | ErrorCode::RebalanceInProgress
                | ErrorCode::UnstableOffsetCommit
        )
    );
    let is_late = matches!(
        error,
        Error::TimedOut { .. } | Error::NoSuchPartition { .. }
    );
    is_passing || is_late || error.is_retriable()
}
