//! Deletes groups, and single committed offsets.

use std::collections::BTreeMap;

use parking_lot::Mutex;
use protocol::Str;
use protocol::messages::delete_groups::{DeleteGroupsRequest, DeleteGroupsResponse};
use protocol::messages::offset_delete::{
    OffsetDeleteRequest, OffsetDeleteRequestPartition, OffsetDeleteRequestTopic,
    OffsetDeleteResponse,
};
use types::{ErrorCode, TopicPartition};

use super::super::Admin;
use super::super::by_coordinator::ByKey;
use super::offsets::ByPartition;
use crate::request::RequestTarget;
use crate::{Error, Result};

impl Admin {
    /// Deletes groups with all their offsets, with a result for each group. A group with members is refused with
    /// `NON_EMPTY_GROUP`, an unknown one with `GROUP_ID_NOT_FOUND`.
    ///
    /// # Errors
    /// No coordinator answered within `default.api.timeout.ms`.
    pub async fn delete_groups(&self, groups: &[&str]) -> Result<ByKey<()>> {
        // How often the deletion of each group was requested. If the answer to the first request was lost, the second
        // one says `GROUP_ID_NOT_FOUND`, which means success then.
        let open: Mutex<BTreeMap<String, usize>> = Mutex::default();
        let make = |groups: &[&str], _version| {
            for group in groups {
                *open.lock().entry((*group).to_owned()).or_default() += 1;
            }
            let names = groups.iter().map(|group| Str::from(*group));
            vec![DeleteGroupsRequest {
                groups_names: names.collect(),
            }]
        };
        let read = |_: &_, response: DeleteGroupsResponse, _| {
            let results = response.results.into_iter().map(|result| {
                let what = || format!("delete group {}", result.group_id);
                let is_repeated = {
                    let mut open = open.lock();
                    let unanswered = open.entry(result.group_id.to_string()).or_default();
                    *unanswered = unanswered.saturating_sub(1);
                    *unanswered > 0
                };
                let is_gone = result.error_code == ErrorCode::GroupIdNotFound.to_wire();
                let checked = match is_repeated && is_gone {
                    true => Ok(()),
                    false => Error::check(result.error_code, None, what),
                };
                (result.group_id.to_string(), checked)
            });
            results.collect()
        };
        self.by_coordinator(groups, i16::MAX, make, read).await
    }

    /// Deletes a group's committed offsets of these partitions, with a result for each partition:
    /// `GROUP_SUBSCRIBED_TO_TOPIC` if the group still reads the topic.
    ///
    /// # Errors
    /// There is no such group, or its coordinator did not answer within `default.api.timeout.ms`.
    pub async fn delete_offsets(
        &self,
        group: &str,
        partitions: &[TopicPartition],
    ) -> Result<ByPartition<()>> {
        let request = delete_request(group, partitions);
        let check = |response: &OffsetDeleteResponse| {
            let what = || format!("delete offsets of group {group}");
            Error::check(response.error_code, None, what)
        };
        let make = |_version| request.clone();
        let asked = self
            .client
            .request(RequestTarget::Coordinator(group), make, check);
        let (_version, response) = asked.await?;
        check(&response)?;
        let topics = response.topics.into_iter();
        let results = topics.flat_map(|topic| {
            let name = topic.name;
            topic.partitions.into_iter().map(move |partition| {
                let key = TopicPartition::new(&*name, partition.partition_index);
                let what = || format!("delete the offset of group {group} in {key}");
                let checked = Error::check(partition.error_code, None, what);
                (key, checked)
            })
        });
        Ok(results.collect())
    }
}

fn delete_request(group: &str, partitions: &[TopicPartition]) -> OffsetDeleteRequest {
    let mut topics: BTreeMap<&str, Vec<OffsetDeleteRequestPartition>> = BTreeMap::new();
    for key in partitions {
        let partition_index = key.partition;
        topics
            .entry(&key.topic)
            .or_default()
            .push(OffsetDeleteRequestPartition { partition_index });
    }
    let topics = topics
        .into_iter()
        .map(|(name, partitions)| OffsetDeleteRequestTopic {
            name: Str::from(name),
            partitions,
        });
    OffsetDeleteRequest {
        group_id: Str::from(group),
        topics: topics.collect(),
    }
}
