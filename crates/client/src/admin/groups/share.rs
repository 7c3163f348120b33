//! Share groups: describes them, and reads, resets and deletes their start offsets.

use std::collections::BTreeMap;

use protocol::Str;
use protocol::messages::alter_share_group_offsets::{
    AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsRequestPartition,
    AlterShareGroupOffsetsRequestTopic, AlterShareGroupOffsetsResponse,
};
use protocol::messages::delete_share_group_offsets::{
    DeleteShareGroupOffsetsRequest, DeleteShareGroupOffsetsRequestTopic,
    DeleteShareGroupOffsetsResponse,
};
use protocol::messages::describe_share_group_offsets::{
    DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsRequestGroup,
    DescribeShareGroupOffsetsResponse, DescribeShareGroupOffsetsResponseGroup,
};
use protocol::messages::share_group_describe::{
    DescribedGroup, Member, ShareGroupDescribeRequest, ShareGroupDescribeResponse,
};
use types::{Offset, TopicPartition};

use super::super::by_coordinator::ByKey;
use super::super::{Admin, text};
use super::offsets::ByPartition;
use super::{GroupDescription, GroupMember, GroupType};
use crate::request::RequestTarget;
use crate::{Error, Result};

/// The progress of a share group in one partition.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
#[non_exhaustive]
#[doc(alias = "SharePartitionOffsetInfo")]
pub struct ShareOffset {
    /// The share-partition start offset: all records below it are finished. `None` until the group first fetches from
    /// the partition.
    pub start_offset: Option<Offset>,
    /// The leader epoch of the partition, if the broker reports it.
    pub leader_epoch: Option<i32>,
    /// The number of records from the start offset on that are not finished. Brokers before Kafka 4.2 do not report it.
    pub lag: Option<i64>,
}

impl Admin {
    /// Describes share groups, with a result for each group: `GROUP_ID_NOT_FOUND` if the group does not exist or is of
    /// another type, and [`Error::Unsupported`] if its coordinator lacks the API.
    ///
    /// # Errors
    /// No coordinator answered within `default.api.timeout.ms`.
    pub async fn describe_share_groups(&self, groups: &[&str]) -> Result<ByKey<GroupDescription>> {
        let make = |groups: &[&str], _version| {
            vec![ShareGroupDescribeRequest {
                group_ids: groups.iter().map(|group| Str::from(*group)).collect(),
                ..ShareGroupDescribeRequest::default()
            }]
        };
        let read = |_: &_, response: ShareGroupDescribeResponse, _| {
            let results = response.groups.iter().map(|group| {
                let what = || format!("describe share group {}", group.group_id);
                let checked = Error::check(group.error_code, group.error_message.as_deref(), what);
                let coordinator = self.known_coordinator(&group.group_id);
                let described = checked.map(|()| description(group, coordinator));
                (group.group_id.to_string(), described)
            });
            results.collect()
        };
        self.by_coordinator(groups, i16::MAX, make, read).await
    }

    /// The start offsets and the lag of share groups in all partitions for which they have state.
    ///
    /// # Errors
    /// No coordinator answered within `default.api.timeout.ms`.
    pub async fn share_offsets(&self, groups: &[&str]) -> Result<ByKey<ByPartition<ShareOffset>>> {
        let make = |groups: &[&str], _version| {
            let groups = groups
                .iter()
                .map(|group| DescribeShareGroupOffsetsRequestGroup {
                    group_id: Str::from(*group),
                    topics: None,
                });
            vec![DescribeShareGroupOffsetsRequest {
                groups: groups.collect(),
            }]
        };
        let read = |_: &_, response: DescribeShareGroupOffsetsResponse, _| {
            let groups = response.groups.iter();
            let results = groups.map(|group| (group.group_id.to_string(), offsets(group)));
            results.collect()
        };
        self.by_coordinator(groups, i16::MAX, make, read).await
    }

    /// Sets start offsets of a share group without members, with a result for each partition. The delivery state of
    /// these partitions is discarded, so all records from the new start offset on are delivered. A group that does not
    /// exist is created.
    ///
    /// # Errors
    /// The group has members (`NON_EMPTY_GROUP`) or is of another type, or its coordinator did not answer within
    /// `default.api.timeout.ms`.
    pub async fn alter_share_offsets(
        &self,
        group: &str,
        offsets: &[(TopicPartition, Offset)],
    ) -> Result<ByPartition<()>> {
        let request = alter_request(group, offsets);
        let check = |response: &AlterShareGroupOffsetsResponse| {
            let what = || format!("reset offsets of share group {group}");
            Error::check(response.error_code, response.error_message.as_deref(), what)
        };
        let target = RequestTarget::Coordinator(group);
        let asked = self.client.request(target, |_| request.clone(), check);
        let (_version, response) = asked.await?;
        check(&response)?;
        let results = response.responses.iter().flat_map(|topic| {
            topic.partitions.iter().map(|partition| {
                let key = TopicPartition::new(&*topic.topic_name, partition.partition_index);
                let what = || format!("reset the offset of share group {group} in {key}");
                let message = partition.error_message.as_deref();
                let checked = Error::check(partition.error_code, message, what);
                (key, checked)
            })
        });
        Ok(results.collect())
    }

    /// Deletes the start offsets and the delivery state of a share group without members in all partitions of these
    /// topics, with a result for each topic.
    ///
    /// # Errors
    /// The group does not exist or has members (`NON_EMPTY_GROUP`), or its coordinator did not answer within
    /// `default.api.timeout.ms`.
    pub async fn delete_share_offsets(&self, group: &str, topics: &[&str]) -> Result<ByKey<()>> {
        let topics = topics
            .iter()
            .map(|topic| DeleteShareGroupOffsetsRequestTopic {
                topic_name: Str::from(*topic),
            });
        let request = DeleteShareGroupOffsetsRequest {
            group_id: Str::from(group),
            topics: topics.collect(),
        };
        let check = |response: &DeleteShareGroupOffsetsResponse| {
            let what = || format!("delete offsets of share group {group}");
            Error::check(response.error_code, response.error_message.as_deref(), what)
        };
        let target = RequestTarget::Coordinator(group);
        let asked = self.client.request(target, |_| request.clone(), check);
        let (_version, response) = asked.await?;
        check(&response)?;
        let results = response.responses.iter().map(|topic| {
            let name = &topic.topic_name;
            let what = || format!("delete the offsets of share group {group} in topic {name}");
            let checked = Error::check(topic.error_code, topic.error_message.as_deref(), what);
            (name.to_string(), checked)
        });
        Ok(results.collect())
    }
}

fn description(group: &DescribedGroup, coordinator: Option<i32>) -> GroupDescription {
    GroupDescription {
        group_id: group.group_id.to_string(),
        group_type: GroupType::Share,
        state: group.group_state.to_string(),
        protocol_type: GroupType::Share.to_string(),
        assignor: group.assignor_name.to_string(),
        group_epoch: Some(group.group_epoch),
        assignment_epoch: Some(group.assignment_epoch),
        coordinator,
        members: group.members.iter().map(member).collect(),
    }
}

fn member(member: &Member) -> GroupMember {
    let topics = member.assignment.topic_partitions.iter();
    let assignment = topics.flat_map(|topic| {
        let indexes = topic.partitions.iter();
        indexes.map(|index| TopicPartition::new(&*topic.topic_name, *index))
    });
    let mut assignment: Vec<_> = assignment.collect();
    assignment.sort_unstable();
    let subscribed = member.subscribed_topic_names.iter();
    GroupMember {
        member_id: member.member_id.to_string(),
        instance_id: None,
        rack: text(member.rack_id.as_ref()),
        client_id: member.client_id.to_string(),
        client_host: member.client_host.to_string(),
        epoch: Some(member.member_epoch),
        topics: subscribed.map(ToString::to_string).collect(),
        topic_regex: None,
        assignment,
        target: None,
        is_modern: None,
    }
}

fn offsets(group: &DescribeShareGroupOffsetsResponseGroup) -> Result<ByPartition<ShareOffset>> {
    let name = &group.group_id;
    let what = || format!("fetch offsets of share group {name}");
    Error::check(group.error_code, group.error_message.as_deref(), what)?;
    let results = group.topics.iter().flat_map(|topic| {
        topic.partitions.iter().map(|partition| {
            let key = TopicPartition::new(&*topic.topic_name, partition.partition_index);
            let what = || format!("fetch the offset of share group {name} in {key}");
            let message = partition.error_message.as_deref();
            let offset = Error::check(partition.error_code, message, what).map(|()| ShareOffset {
                start_offset: (partition.start_offset >= 0).then_some(partition.start_offset),
                leader_epoch: (partition.leader_epoch >= 0).then_some(partition.leader_epoch),
                lag: (partition.lag >= 0).then_some(partition.lag),
            });
            (key, offset)
        })
    });
    Ok(results.collect())
}

fn alter_request(
    group: &str,
    offsets: &[(TopicPartition, Offset)],
) -> AlterShareGroupOffsetsRequest {
    let mut topics: BTreeMap<&str, Vec<_>> = BTreeMap::new();
    for (key, start_offset) in offsets {
        let partition = AlterShareGroupOffsetsRequestPartition {
            partition_index: key.partition,
            start_offset: *start_offset,
        };
        topics.entry(&key.topic).or_default().push(partition);
    }
    let topics = topics
        .into_iter()
        .map(|(name, partitions)| AlterShareGroupOffsetsRequestTopic {
            topic_name: Str::from(name),
            partitions,
        });
    AlterShareGroupOffsetsRequest {
        group_id: Str::from(group),
        topics: topics.collect(),
    }
}
