//! Deletes a group's offsets in some of its topics.

use std::collections::{BTreeMap, BTreeSet};

use client::admin::ShareOffset;
use client::{Admin, Result};
use types::{Offset, TopicPartition};

use super::GroupOffsetKind;
use super::describe::take;

impl GroupOffsetKind {
    /// The partitions whose offsets can be deleted. A start offset is `None` if it is not set or cannot be read.
    ///
    /// # Errors
    /// The group may not be described, or its coordinator did not answer.
    pub async fn deletable(
        self,
        admin: &Admin,
        group: &str,
    ) -> Result<BTreeMap<TopicPartition, Option<Offset>>> {
        Ok(match self {
            Self::Committed => {
                let offsets = self.read(admin, group).await?.into_iter();
                offsets.map(|(key, offset)| (key, Some(offset))).collect()
            }
            Self::ShareStart => {
                let offsets = take(&mut admin.share_offsets(&[group]).await?, group)?.into_iter();
                let start = |found: Result<ShareOffset>| found.ok()?.start_offset;
                offsets.map(|(key, found)| (key, start(found))).collect()
            }
        })
    }

    /// Deletes offsets, with a result for each partition. A share group loses its start offsets and its delivery state
    /// in all partitions of their topics.
    ///
    /// # Errors
    /// The request failed as a whole, for example because a share group has members.
    pub async fn delete(
        self,
        admin: &Admin,
        group: &str,
        partitions: &[TopicPartition],
    ) -> Result<BTreeMap<TopicPartition, Result<()>>> {
        if self == Self::Committed {
            return admin.delete_offsets(group, partitions).await;
        }
        let topics: BTreeSet<&str> = partitions.iter().map(|key| &*key.topic).collect();
        let by_topic = admin
            .delete_share_offsets(group, &Vec::from_iter(topics))
            .await?;
        let results = partitions
            .iter()
            .filter_map(|key| Some((key.clone(), by_topic.get(&*key.topic)?.clone())));
        Ok(results.collect())
    }
}
