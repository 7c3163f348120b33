//! Reads the offsets that groups have committed, and commits offsets for groups.

use std::collections::{BTreeMap, HashMap};

use protocol::Str;
use protocol::messages::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
    OffsetCommitResponse,
};
use protocol::messages::offset_fetch::{
    OffsetFetchRequest, OffsetFetchRequestGroup, OffsetFetchRequestTopic, OffsetFetchRequestTopics,
    OffsetFetchResponse,
};
use types::{ErrorCode, Offset, TopicPartition, Uuid};

use super::super::Admin;
use super::super::by_coordinator::ByKey;
use crate::by_topic::by_topic;
use crate::request::RequestTarget;
use crate::{Error, Result};

/// A result for each partition.
pub(super) type ByPartition<T> = BTreeMap<TopicPartition, Result<T>>;

/// The first version of `OffsetFetch` for several groups.
const MANY_SINCE: i16 = 8;
/// The last version that names topics by name, not by id.
const NAMES_UNTIL: i16 = 9;
/// Kafka's number for "no offset committed".
const NONE: Offset = -1;

/// An offset that a group has committed.
#[derive(Debug, Clone, PartialEq, Eq)]
#[doc(alias = "OffsetAndMetadata")]
pub struct CommittedOffset {
    /// Offset of the next record to read: one more than that of the last record that was read.
    pub offset: Offset,
    /// Epoch of the leader that appended the record before it, -1 if unknown.
    pub leader_epoch: i32,
    /// The text that the application committed with the offset.
    pub metadata: String,
}

/// An offset to commit for a group.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NewOffset {
    /// Offset of the next record to read.
    pub offset: Offset,
    /// Epoch of the leader that appended the record before it, -1 if unknown.
    pub leader_epoch: i32,
    /// A text to store with the offset.
    pub metadata: String,
}

impl From<Offset> for NewOffset {
    fn from(offset: Offset) -> Self {
        Self {
            offset,
            leader_epoch: -1,
            metadata: String::new(),
        }
    }
}

impl Admin {
    /// The offsets that groups have committed: for the partitions named, or for all (`None`). Partitions without an
    /// offset are left out. A group that does not exist has none.
    ///
    /// # Errors
    /// No coordinator answered within `default.api.timeout.ms`.
    pub async fn committed_offsets(
        &self,
        asked: &[(&str, Option<&[TopicPartition]>)],
    ) -> Result<ByKey<ByPartition<CommittedOffset>>> {
        let wanted: HashMap<&str, Option<&[TopicPartition]>> = asked.iter().copied().collect();
        let groups: Vec<&str> = wanted.keys().copied().collect();
        let make = |groups: &[&str], version| fetch_requests(groups, &wanted, version);
        self.by_coordinator(&groups, NAMES_UNTIL, make, fetched)
            .await
    }

    /// Commits offsets for a group without members, with a result for each partition: `UNKNOWN_MEMBER_ID` if the
    /// group has members. A group that does not exist is created. An acknowledged offset is as durable as an
    /// acknowledged record.
    ///
    /// # Errors
    /// The coordinator did not answer within `default.api.timeout.ms`.
    pub async fn alter_offsets(
        &self,
        group: &str,
        offsets: &[(TopicPartition, NewOffset)],
    ) -> Result<ByPartition<()>> {
        self.alter_offsets_by_id(group, offsets, &BTreeMap::new())
            .await
    }

    /// As [`Admin::alter_offsets`], but a topic that was recreated and so lacks the ID in `topic_ids` gets
    /// `UNKNOWN_TOPIC_ID`. The IDs apply only if all topics have one, and if the broker has version 10 of `OffsetCommit`.
    ///
    /// # Errors
    /// The coordinator did not answer within `default.api.timeout.ms`.
    pub async fn alter_offsets_by_id(
        &self,
        group: &str,
        offsets: &[(TopicPartition, NewOffset)],
        topic_ids: &BTreeMap<&str, Uuid>,
    ) -> Result<ByPartition<()>> {
        let mut request = commit_request(group, offsets);
        for topic in &mut request.topics {
            topic.topic_id = topic_ids.get(&*topic.name).copied().unwrap_or_default();
        }
        let has_ids = request.topics.iter().all(|topic| !topic.topic_id.is_zero());
        let version_max = NAMES_UNTIL + i16::from(has_ids && !topic_ids.is_empty());
        let results = |response: &OffsetCommitResponse| committed(&request, response);
        let check = |response: &OffsetCommitResponse| {
            let all = results(response).into_values();
            all.filter(|result| matches!(result, Err(error) if is_moving(error)))
                .collect()
        };
        let make = |_version| request.clone();
        let target = RequestTarget::Coordinator(group);
        let asked = self.client.request_up_to(version_max, target, make, check);
        let (_version, response) = asked.await?;
        Ok(results(&response))
    }
}

/// Whether the coordinator may answer differently soon. An unknown topic stays unknown.
fn is_moving(error: &Error) -> bool {
    let is_unknown = matches!(
        error.code(),
        Some(ErrorCode::UnknownTopicOrPartition | ErrorCode::UnknownTopicId)
    );
    error.is_retriable() && !is_unknown
}

fn fetch_requests(
    groups: &[&str],
    wanted: &HashMap<&str, Option<&[TopicPartition]>>,
    version: i16,
) -> Vec<OffsetFetchRequest> {
    let topics = |group: &str| wanted.get(group).copied().flatten().map(by_topic);
    if version < MANY_SINCE {
        let one = |group: &&str| OffsetFetchRequest {
            group_id: Str::from(*group),
            topics: topics(group).map(|topics| {
                let named = topics.into_iter().map(|(name, partition_indexes)| {
                    let name = Str::from(name);
                    OffsetFetchRequestTopic {
                        name,
                        partition_indexes,
                    }
                });
                named.collect()
            }),
            ..OffsetFetchRequest::default()
        };
        return groups.iter().map(one).collect();
    }
    let groups = groups.iter().map(|group| OffsetFetchRequestGroup {
        group_id: Str::from(*group),
        topics: topics(group).map(|topics| {
            let named = topics.into_iter();
            let named = named.map(|(name, partition_indexes)| OffsetFetchRequestTopics {
                name: Str::from(name),
                partition_indexes,
                ..OffsetFetchRequestTopics::default()
            });
            named.collect()
        }),
        ..OffsetFetchRequestGroup::default()
    });
    vec![OffsetFetchRequest {
        groups: groups.collect(),
        ..OffsetFetchRequest::default()
    }]
}

fn fetched(
    request: &OffsetFetchRequest,
    response: OffsetFetchResponse,
    version: i16,
) -> Vec<(String, Result<ByPartition<CommittedOffset>>)> {
    let group_result = |group: &str, code, offsets| {
        let what = || format!("fetch offsets of group {group}");
        let checked = Error::check(code, None, what);
        (group.to_owned(), checked.map(|()| offsets))
    };
    if version < MANY_SINCE {
        let group = &*request.group_id;
        let topics = response.topics.iter().flat_map(|topic| {
            let partitions = topic.partitions.iter();
            partitions.filter_map(|p| {
                let found = (p.committed_offset, p.committed_leader_epoch);
                let metadata = p.metadata.as_ref();
                one_offset(
                    group,
                    &topic.name,
                    p.partition_index,
                    p.error_code,
                    found,
                    metadata,
                )
            })
        });
        return vec![group_result(group, response.error_code, topics.collect())];
    }
    let groups = response.groups.iter().map(|group| {
        let topics = group.topics.iter().flat_map(|topic| {
            let partitions = topic.partitions.iter();
            partitions.filter_map(|p| {
                let found = (p.committed_offset, p.committed_leader_epoch);
                let (name, metadata) = (&group.group_id, p.metadata.as_ref());
                one_offset(
                    name,
                    &topic.name,
                    p.partition_index,
                    p.error_code,
                    found,
                    metadata,
                )
            })
        });
        group_result(&group.group_id, group.error_code, topics.collect())
    });
    groups.collect()
}

fn one_offset(
    group: &str,
    topic: &str,
    partition: i32,
    error_code: i16,
    (offset, leader_epoch): (Offset, i32),
    metadata: Option<&Str>,
) -> Option<(TopicPartition, Result<CommittedOffset>)> {
    let key = TopicPartition::new(topic, partition);
    let what = || format!("fetch the offset of group {group} in {key}");
    match Error::check(error_code, None, what) {
        Err(error) => Some((key, Err(error))),
        Ok(()) if offset <= NONE => None,
        Ok(()) => {
            let metadata = metadata.map(ToString::to_string).unwrap_or_default();
            let found = CommittedOffset {
                offset,
                leader_epoch,
                metadata,
            };
            Some((key, Ok(found)))
        }
    }
}

fn commit_request(group: &str, offsets: &[(TopicPartition, NewOffset)]) -> OffsetCommitRequest {
    let mut topics: BTreeMap<&str, Vec<OffsetCommitRequestPartition>> = BTreeMap::new();
    for (key, new) in offsets {
        let partition = OffsetCommitRequestPartition {
            partition_index: key.partition,
            committed_offset: new.offset,
            committed_leader_epoch: new.leader_epoch,
            committed_metadata: Some(Str::from(new.metadata.as_str())),
        };
        topics.entry(&key.topic).or_default().push(partition);
    }
    let topics = topics
        .into_iter()
        .map(|(name, partitions)| OffsetCommitRequestTopic {
            name: Str::from(name),
            partitions,
            ..OffsetCommitRequestTopic::default()
        });
    OffsetCommitRequest {
        group_id: Str::from(group),
        generation_id_or_member_epoch: -1,
        topics: topics.collect(),
        ..OffsetCommitRequest::default()
    }
}

fn committed(request: &OffsetCommitRequest, response: &OffsetCommitResponse) -> ByPartition<()> {
    let group = &request.group_id;
    let with_id = request.topics.iter().filter(|it| !it.topic_id.is_zero());
    let names: HashMap<Uuid, &Str> = with_id.map(|it| (it.topic_id, &it.name)).collect();
    let all = response.topics.iter().flat_map(|topic| {
        let name = names.get(&topic.topic_id).copied().unwrap_or(&topic.name);
        topic.partitions.iter().map(move |partition| {
            let key = TopicPartition::new(&**name, partition.partition_index);
            let what = || format!("commit an offset of group {group} in {key}");
            let checked = Error::check(partition.error_code, None, what);
            (key, checked)
        })
    });
    all.collect()
}
