//! Measures the progress of reassignments by the sizes of replicas on disk.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use client::admin::Reassignment;
use client::{Admin, Result};
use futures_util::future::join_all;
use tokio::time::timeout;
use types::TopicPartition;

/// How long a broker may take to report its sizes. A hanging broker must not delay the progress of the others.
const MEASURE_WITHIN: Duration = Duration::from_secs(1);

/// A reassignment in progress, and how much of it is done.
#[derive(Debug)]
pub struct ReassignmentProgress {
    /// The partition and its replicas.
    pub reassignment: Reassignment,
    /// The bytes that the new replicas have; `None` if one of their brokers does not respond, or the total is unknown.
    pub copied_bytes: Option<i64>,
    /// The bytes that the new replicas will have; `None` if no original replica reports its size.
    pub total_bytes: Option<i64>,
}

/// All reassignments in progress, ordered by partition.
///
/// # Errors
/// No broker responds, the controller does not, or the user may not describe the cluster.
pub async fn in_progress(admin: &Admin) -> Result<Vec<ReassignmentProgress>> {
    let moving = admin.list_reassignments(None).await?;
    if moving.is_empty() {
        return Ok(Vec::new());
    }
    let live = admin.client().all_topics().await?;
    let involved = moving.iter().flat_map(|moved| &moved.replicas).copied();
    let involved: BTreeSet<i32> = involved
        .filter(|id| live.brokers.contains_key(id))
        .collect();
    let sizes = ReplicaSizes::measure(admin, involved.into_iter()).await;
    let moving = moving.into_iter();
    Ok(moving.map(|moved| sizes.progress(moved)).collect())
}

/// Sizes of replicas on some brokers' disks, in bytes.
#[derive(Debug, Default)]
pub struct ReplicaSizes {
    bytes: BTreeMap<(TopicPartition, i32), i64>,
    /// The brokers that have responded.
    measured: BTreeSet<i32>,
}

impl ReplicaSizes {
    /// Queries each of these brokers once. Brokers that do not respond have no sizes.
    pub async fn measure(admin: &Admin, brokers: impl Iterator<Item = i32>) -> Self {
        let brokers: BTreeSet<i32> = brokers.collect();
        let queries = brokers.into_iter().map(|id| async move {
            let dirs = timeout(MEASURE_WITHIN, admin.describe_log_dirs(id)).await;
            (id, dirs.ok().and_then(Result::ok))
        });
        let mut sizes = Self::default();
        for (id, dirs) in join_all(queries).await {
            let Some(dirs) = dirs else { continue };
            sizes.measured.insert(id);
            for replica in dirs.into_iter().flat_map(|dir| dir.replicas) {
                if !replica.is_future {
                    sizes
                        .bytes
                        .insert((replica.partition, id), replica.size_bytes);
                }
            }
        }
        sizes
    }

    /// The size of a replica, if it exists.
    pub fn get(&self, partition: &TopicPartition, id: i32) -> Option<i64> {
        self.bytes.get(&(partition.clone(), id)).copied()
    }

    /// The size of the largest of these replicas, which is what each new replica has to copy.
    pub fn largest(&self, partition: &TopicPartition, replicas: &[i32]) -> Option<i64> {
        let sizes = replicas.iter().filter_map(|id| self.get(partition, *id));
        sizes.max()
    }

    fn progress(&self, reassignment: Reassignment) -> ReassignmentProgress {
        let (partition, adding) = (&reassignment.partition, &reassignment.adding);
        let size = self.largest(partition, &reassignment.origin());
        let copied = |id: &i32| {
            let own = self.get(partition, *id).unwrap_or(0).min(size?);
            self.measured.contains(id).then_some(own)
        };
        let count = i64::try_from(adding.len()).unwrap_or(i64::MAX);
        ReassignmentProgress {
            copied_bytes: adding.iter().map(copied).sum(),
            total_bytes: size.map(|size| size.saturating_mul(count)),
            reassignment,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_size_on_a_broker_that_does_not_respond_is_unknown() {
        let partition = TopicPartition::new("t", 0);
        let progress = |measured: &[i32]| {
            let mut sizes = ReplicaSizes::default();
            sizes.measured.extend(measured);
            if measured.contains(&1) {
                sizes.bytes.insert((partition.clone(), 1), 100);
            }
            let progress = sizes.progress(Reassignment {
                partition: partition.clone(),
                replicas: vec![2, 1],
                adding: vec![2],
                removing: vec![1],
            });
            (progress.copied_bytes, progress.total_bytes)
        };
        assert_eq!(progress(&[1, 2]), (Some(0), Some(100)));
        assert_eq!(progress(&[1]), (None, Some(100)));
        assert_eq!(progress(&[2]), (None, None));
    }
}
