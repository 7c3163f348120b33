//! Returns partitions that an operator has assigned to the balancer.

use std::collections::BTreeSet;

use balance::queries::UnpinRequest;
use metadata::{MetadataImage, PartitionRegistration};
use protocol::Str;
use types::PartitionIndex;

use super::partition_change::change;
use super::{ControllerResult, ReassignmentError};

/// Unpins partitions, and responds with those that were pinned. An operator's ongoing reassignment remains the
/// operator's.
///
/// # Errors
/// The topic or one of the partitions does not exist. Nothing changes.
pub fn unpin(
    image: &MetadataImage,
    request: &UnpinRequest,
) -> Result<ControllerResult<Vec<PartitionIndex>>, ReassignmentError> {
    let name = Str::from(request.topic.as_str());
    let Some(topic) = image.topic(&name) else {
        return Err(ReassignmentError::UnknownTopic(name));
    };
    let indexes: BTreeSet<_> = match &request.partitions {
        Some(indexes) => indexes.iter().copied().collect(),
        None => topic.partitions().map(|(index, _)| index).collect(),
    };
    let mut decision = ControllerResult::only(Vec::new());
    for index in indexes {
        let Some(partition) = topic.partition(index) else {
            return Err(ReassignmentError::UnknownPartition { topic: name, index });
        };
        if !partition.is_pinned {
            continue;
        }
        decision.response.push(index);
        if !request.validate_only {
            let next = PartitionRegistration {
                is_pinned: false,
                ..(**partition).clone()
            };
            decision
                .records
                .extend(change(topic.id(), index, partition, &next));
        }
    }
    Ok(decision)
}
