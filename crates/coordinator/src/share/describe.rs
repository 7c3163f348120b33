//! A share group in `ShareGroupDescribe`, `ListGroups` and metrics.

use metadata::MetadataImage;
use protocol::messages::list_groups::ListedGroup;
use protocol::messages::share_group_describe::{
    Assignment, DescribedGroup, Member, TopicPartitions,
};

use super::state::{ShareGroup, ShareGroupMember};
use super::{assignor, not_found};
use crate::consumer::member::word;
use crate::group::CoordinatedGroup;
use crate::record::GroupId;

/// The group type, and also the protocol type.
const SHARE: &str = "share";

impl ShareGroup {
    fn state_name(&self) -> &'static str {
        if self.members.is_empty() {
            "Empty"
        } else {
            "Stable"
        }
    }

    pub(crate) fn describe(&self, id: &GroupId, image: &MetadataImage) -> DescribedGroup {
        let members = self.members.iter();
        DescribedGroup {
            group_id: word(id),
            group_state: self.state_name().into(),
            group_epoch: self.epoch,
            assignment_epoch: self.target_epoch,
            assignor_name: assignor::NAME.into(),
            members: members
                .map(|(id, member)| Member {
                    member_id: word(id),
                    rack_id: member.rack_id.as_ref().map(word),
                    member_epoch: member.epoch,
                    client_id: word(&member.client_id),
                    client_host: word(&member.client_host),
                    subscribed_topic_names: member.topics.iter().map(word).collect(),
                    assignment: describe_assignment(member, image),
                })
                .collect(),
            ..DescribedGroup::default()
        }
    }

    pub(crate) fn list(&self) -> ListedGroup {
        ListedGroup {
            protocol_type: SHARE.into(),
            group_state: self.state_name().into(),
            group_type: SHARE.into(),
            ..ListedGroup::default()
        }
    }

    pub(crate) fn state_and_size(&self) -> (&'static str, usize) {
        (self.state_name(), self.members.len())
    }
}

fn describe_assignment(member: &ShareGroupMember, image: &MetadataImage) -> Assignment {
    let topics = member.assigned.topics().filter_map(|(id, partitions)| {
        Some(TopicPartitions {
            topic_id: id.0,
            topic_name: word(image.topic_by_id(id)?.name()),
            partitions: partitions.to_vec(),
        })
    });
    Assignment {
        topic_partitions: topics.collect(),
    }
}

/// The response for an id that has no share group.
pub(crate) fn describe_missing(slot: &CoordinatedGroup, id: &GroupId) -> DescribedGroup {
    let error = not_found(slot, id);
    DescribedGroup {
        error_code: error.code.to_wire(),
        error_message: Some(error.message.into()),
        group_id: word(id),
        ..DescribedGroup::default()
    }
}
