//! `controller_mutation_rate`: how many partitions a client may create and delete in a second.

use std::time::Duration;

use metadata::{Kind, MetadataImage, MetadataRecord};
use security::quota::TokenBucket;
use types::TopicId;

/// A client's controller mutation quota. As in Kafka, the topic that exceeds it is the last one of
/// a request to be changed.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct ControllerMutationQuota {
    /// The client's usage.
    pub bucket: TokenBucket,
    /// The limit, in partition mutations per second.
    pub limit: f64,
    /// The burst size, in seconds at the limit.
    pub saved_seconds: f64,
    /// The monotonic time.
    pub now: Duration,
}

impl ControllerMutationQuota {
    /// How long until the client may change something again.
    pub(super) fn pause(&mut self) -> Duration {
        self.take(0)
    }

    /// Counts the records topic by topic, and drops those after the topic that exceeds the quota. Returns how many topics
    /// are kept, if any was dropped.
    pub(super) fn take_by_topic(
        &mut self,
        image: &MetadataImage,
        records: &mut Vec<MetadataRecord>,
    ) -> Option<usize> {
        let (mut current, mut topic_count) = (None, 0);
        let first_dropped = records.iter().position(|record| {
            if let Some(topic) = topic_id(record).filter(|topic| current != Some(*topic)) {
                if !self.pause().is_zero() {
                    return true;
                }
                current = Some(topic);
                topic_count += 1;
            }
            self.take(mutations(image, std::slice::from_ref(record)));
            false
        })?;
        records.truncate(first_dropped);
        Some(topic_count)
    }

    /// Counts partitions. Returns how long the client has to pause.
    pub(super) fn take(&mut self, count: usize) -> Duration {
        #[expect(
            clippy::cast_precision_loss,
            reason = "there are no such numbers of partitions"
        )]
        let used = count as f64;
        self.bucket
            .take(self.now, used, self.limit, self.saved_seconds)
    }
}

fn topic_id(record: &MetadataRecord) -> Option<&[u8]> {
    match &record.kind {
        Some(Kind::Topic(topic)) => Some(&topic.topic_id),
        Some(Kind::Partition(partition)) => Some(&partition.topic_id),
        Some(Kind::RetainRemoteTopic(retained)) => Some(&retained.topic_id),
        Some(Kind::RemoveTopic(removed)) => Some(&removed.topic_id),
        _ => None,
    }
}

/// How many partitions the records create and delete.
pub(super) fn mutations(image: &MetadataImage, records: &[MetadataRecord]) -> usize {
    let counts = records.iter().map(|record| match &record.kind {
        Some(Kind::Partition(_)) => 1,
        Some(Kind::RemoveTopic(removed)) => {
            let id = <[u8; 16]>::try_from(&*removed.topic_id).map(types::Uuid::from_bytes);
            let topic = id.ok().and_then(|id| image.topic_by_id(TopicId(id)));
            topic.map_or(0, metadata::TopicImage::partition_count)
        }
        _ => 0,
    });
    counts.sum()
}
