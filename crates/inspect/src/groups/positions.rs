//! Reads and sets where a group resumes: its committed offsets or, for a share group, its start offsets.

use std::collections::BTreeMap;

use client::admin::{GroupType, NewOffset};
use client::{Admin, Error, Result};
use types::{ErrorCode, Offset, TopicPartition};

use super::describe::{is_of_other_type, take};
use super::lag::committed;

/// The offsets that a reset changes. They have different APIs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum GroupOffsetKind {
    /// The committed offsets of a classic, consumer or streams group.
    Committed,
    /// The start offsets of a share group.
    ShareStart,
}

impl GroupOffsetKind {
    /// The kind of offsets that groups of a type have.
    pub fn of_type(group_type: &GroupType) -> Self {
        match group_type {
            GroupType::Share => Self::ShareStart,
            _ => Self::Committed,
        }
    }

    /// The kind of offsets that a group has; committed offsets if it does not exist.
    ///
    /// # Errors
    /// The group may not be described, or its coordinator did not answer.
    pub async fn of_group(admin: &Admin, group: &str) -> Result<Self> {
        match take(&mut admin.describe_share_groups(&[group]).await?, group) {
            Ok(_) => Ok(Self::ShareStart),
            Err(error) if is_of_other_type(&error) => Ok(Self::Committed),
            Err(error) => Err(error),
        }
    }

    /// The group's offsets. A group that does not exist has none.
    ///
    /// # Errors
    /// The offset of any partition is unknown. A reset must not mistake that for a partition without an offset.
    pub async fn read(
        self,
        admin: &Admin,
        group: &str,
    ) -> Result<BTreeMap<TopicPartition, Offset>> {
        let mut offsets = BTreeMap::new();
        match self {
            Self::Committed => {
                let found = committed(admin, &[group]).await?.remove(group);
                let found = found.transpose()?.into_iter().flatten();
                offsets.extend(found.map(|(partition, found)| (partition, found.offset)));
            }
            Self::ShareStart => {
                let found = match take(&mut admin.share_offsets(&[group]).await?, group) {
                    Err(error) if error.code() == Some(ErrorCode::GroupIdNotFound) => {
                        BTreeMap::new()
                    }
                    found => found?,
                };
                for (partition, found) in found {
                    offsets.extend(found?.start_offset.map(|offset| (partition, offset)));
                }
            }
        }
        Ok(offsets)
    }

    /// Sets offsets of a group without members, with a result for each partition.
    ///
    /// # Errors
    /// The request failed as a whole.
    pub async fn write(
        self,
        admin: &Admin,
        group: &str,
        offsets: &[(TopicPartition, Offset)],
    ) -> Result<BTreeMap<TopicPartition, Result<()>>> {
        match self {
            Self::Committed => {
                let new = offsets.iter();
                let new = new.map(|(key, offset)| (key.clone(), NewOffset::from(*offset)));
                let new: Vec<_> = new.collect();
                admin.alter_offsets(group, &new).await
            }
            Self::ShareStart => admin.alter_share_offsets(group, offsets).await,
        }
    }
}

/// Whether [`GroupOffsetKind::write`] failed because the group has members.
pub fn is_due_to_members(error: &Error) -> bool {
    matches!(
        error.code(),
        Some(ErrorCode::UnknownMemberId | ErrorCode::NonEmptyGroup)
    )
}
