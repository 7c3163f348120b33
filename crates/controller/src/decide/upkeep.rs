//! Decisions that no request asks for: moves leaderships to better replicas, and elects leaders for offline
//! partitions.

use std::sync::Arc;

use metadata::{
    AUTOMATIC_REPLICATION_FACTOR_MAX, ConfigResourceType, MetadataImage, MetadataRecord,
    PartitionRegistration, TopicImage, derive,
};
use types::{
    NodeId, OFFSETS_TOPIC, PartitionIndex, SCHEMAS_TOPIC, SHARE_STATE_TOPIC, TRANSACTIONS_TOPIC,
    TopicId, is_internal_topic,
};

use super::elect_leaders::{preferred, unclean};
use super::partition_change::with_accepted_loss;
use super::partition_change::{change, unclean_change};
use super::placement;
use super::reassignments::{completed, grown, settle_elr, with_replicas};

use super::{ControllerSettings, DamagedReplicas, LogReports};

/// How many partitions one round changes at most. The next round continues.
pub(super) const ROUND_MAX: usize = 10_000;

const UNCLEAN: &str = "unclean.leader.election.enable";

/// Moves leaderships away from draining brokers, to replicas that came into sync after the draining began. (Those
/// that are in sync at that moment take over by themselves, see `metadata::derive`.)
#[must_use]
pub fn relieve_draining(image: &MetadataImage) -> Vec<MetadataRecord> {
    let draining = image
        .brokers()
        .map(|broker| broker.id)
        .filter(|id| image.is_draining(*id));
    let led = draining.flat_map(|id| {
        image
            .partitions_of(id)
            .filter(move |(_, _, partition)| partition.leader == Some(id))
    });
    let context = derive::DerivationContext::of(image);
    changes(led, |partition| {
        derive::after_drain(context, partition, partition.leader?)
    })
}

/// Ends the maintenance of each broker whose time is up.
#[must_use]
pub fn end_maintenance(image: &MetadataImage, now_ms: types::TimestampMs) -> Vec<MetadataRecord> {
    let brokers = image.brokers().map(|broker| broker.id);
    let ended = brokers.filter(|id| {
        image
            .maintenance_end_ms(*id)
            .is_some_and(|end| end <= now_ms)
    });
    let deletions = ended.map(|id| metadata::v1::Config {
        resource_type: metadata::v1::ResourceType::Broker.into(),
        resource_name: id.to_string(),
        key: metadata::BROKER_MAINTENANCE.to_owned(),
        value: None,
    });
    deletions.map(Into::into).collect()
}

/// Gives leaderships back to preferred replicas that are in sync. Also returns whether another round is needed.
#[must_use]
pub fn balance_leaders(image: &MetadataImage) -> (Vec<MetadataRecord>, bool) {
    let records = changes(image.imbalanced_partitions(), |partition| {
        preferred(image, partition).ok()
    });
    let has_more = records.len() >= ROUND_MAX;
    (records, has_more)
}

/// Completes the reassignments that became ready without a change of their ISR, such as by a lower `min.insync.replicas`.
#[must_use]
pub fn complete_reassignments(
    image: &MetadataImage,
    damaged: &DamagedReplicas<'_>,
) -> Vec<MetadataRecord> {
    image
        .reassigning_partitions()
        .filter(|(_, _, partition)| partition.is_online())
        .filter_map(|(topic, index, partition)| {
            let next = completed(
                image,
                (topic, index),
                PartitionRegistration::clone(partition),
                damaged,
            );
            change(topic.id(), index, partition, &next)
        })
        .take(ROUND_MAX)
        .collect()
}

/// Adds replicas to partitions of internal topics, and of the schema registry's, that were created when there were fewer brokers.
#[must_use]
pub fn grow_internal_topics(
    image: &MetadataImage,
    random: &mut dyn rand::Rng,
) -> Vec<MetadataRecord> {
    let mut records = Vec::new();
    let names = [
        OFFSETS_TOPIC,
        SHARE_STATE_TOPIC,
        TRANSACTIONS_TOPIC,
        SCHEMAS_TOPIC,
    ];
    for topic in names.into_iter().filter_map(|name| image.topic(name)) {
        for (index, partition) in topic.partitions() {
            if let Some(mut next) = end_stalled_growth(image, partition) {
                settle_elr(image, topic.name(), &mut next);
                records.extend(change(topic.id(), index, partition, &next));
            }
            let is_small = partition.replicas.len() < AUTOMATIC_REPLICATION_FACTOR_MAX;
            // Without a leader, there is no replica to copy from.
            if !is_small || partition.is_reassigning() || !partition.is_online() {
                continue;
            }
            let wanted = AUTOMATIC_REPLICATION_FACTOR_MAX - partition.replicas.len();
            let more = placement::more_replicas(image, &partition.replicas, wanted, random);
            if !more.is_empty() {
                let next = grown(image, partition, &more);
                records.extend(change(topic.id(), index, partition, &next));
            }
            if records.len() >= ROUND_MAX {
                return records;
            }
        }
    }
    records
}

/// Ends a growth that waits only for replicas that are down or leaving, and keeps the new replicas that have caught up.
/// The next round chooses other brokers, and the balancer can move the partition again.
fn end_stalled_growth(
    image: &MetadataImage,
    partition: &PartitionRegistration,
) -> Option<PartitionRegistration> {
    // An operator's reassignment is pinned.
    let is_growing = partition.is_reassigning()
        && partition.removing_replicas.is_empty()
        && partition.replicas.len() <= AUTOMATIC_REPLICATION_FACTOR_MAX
        && !partition.is_pinned;
    let can_catch_up = |id: &NodeId| {
        !partition.isr.contains(id)
            && image.is_replica_live(partition, *id)
            && !image.is_leaving(*id)
    };
    if !is_growing || !partition.is_online() || partition.replicas.iter().any(can_catch_up) {
        return None;
    }
    let mut kept = partition.replicas.clone();
    kept.retain(|id| {
        !partition.adding_replicas.contains(id)
            || partition.isr.contains(id)
            || partition.elr.contains(id)
    });
    Some(with_replicas(image, partition, &kept))
}

/// Elects replicas that are not in sync, for partitions without a leader whose topics allow it. After a restore that
/// waits until all brokers are back, because any of them may have all records.
#[must_use]
pub fn elect_unclean(
    image: &MetadataImage,
    settings: &ControllerSettings,
    reports: &LogReports,
) -> Vec<MetadataRecord> {
    let is_true = |value: &str| value.trim().eq_ignore_ascii_case("true");
    let all = image.config(ConfigResourceType::Broker, "", UNCLEAN);
    let all = all
        .or_else(|| settings.file.get(UNCLEAN))
        .is_some_and(is_true);
    let may = |topic: &TopicImage| {
        let own = image.config(ConfigResourceType::Topic, topic.name(), UNCLEAN);
        own.map_or(all, is_true) && !is_internal_topic(topic.name())
    };
    let mut records = Vec::new();
    let may_be_missing = !reports.are_complete(image);
    let mut last: Option<(TopicId, bool)> = None;
    for (topic, index, partition) in image.offline_partitions() {
        let known = last.filter(|(id, _)| *id == topic.id());
        let (_, is_allowed) = *last.insert(known.unwrap_or_else(|| (topic.id(), may(topic))));
        if !is_allowed || (may_be_missing && partition.awaits_logs()) {
            continue;
        }
        let Ok(next) = unclean(image, reports, (topic, index), partition) else {
            continue;
        };
        tracing::error!(
            topic = &**topic.name(), index, leader = ?next.leader,
            "unclean election: acknowledged records may be lost"
        );
        let next = with_accepted_loss(image, next);
        records.extend(unclean_change(topic.id(), index, partition, &next));
        if records.len() >= ROUND_MAX {
            break;
        }
    }
    records
}

/// The partitions without a leader.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OfflinePartitions {
    /// The partitions that come back by themselves once a broker with all of their records returns.
    pub waiting_count: usize,
    /// The partitions for which no broker is known to have all records. An operator has to decide.
    pub lost_count: usize,
    /// The names of some of them, beginning with those that need an operator.
    pub examples: Vec<(String, PartitionIndex)>,
}

/// Counts the partitions without a leader.
#[must_use]
pub fn offline(image: &MetadataImage) -> OfflinePartitions {
    const EXAMPLES: usize = 5;
    let mut found = OfflinePartitions::default();
    let mut waiting = Vec::new();
    for (topic, index, partition) in image.offline_partitions() {
        let is_lost = partition.lacks_complete_replica() && !partition.awaits_logs();
        let (count, examples) = match is_lost {
            true => (&mut found.lost_count, &mut found.examples),
            false => (&mut found.waiting_count, &mut waiting),
        };
        *count += 1;
        if examples.len() < EXAMPLES {
            examples.push((topic.name().to_string(), index));
        }
    }
    let room = EXAMPLES.saturating_sub(found.examples.len());
    found.examples.extend(waiting.into_iter().take(room));
    found
}

/// The records of one round. `next` returns the new state of a partition, if it changes.
pub(super) fn changes<'a>(
    partitions: impl Iterator<
        Item = (
            &'a TopicImage,
            PartitionIndex,
            &'a Arc<PartitionRegistration>,
        ),
    >,
    next: impl Fn(&PartitionRegistration) -> Option<PartitionRegistration>,
) -> Vec<MetadataRecord> {
    partitions
        .filter_map(|(topic, index, partition)| {
            change(topic.id(), index, partition, &next(partition)?)
        })
        .take(ROUND_MAX)
        .collect()
}

#[cfg(test)]
mod tests {
    use metadata::v1::{self, Restart};

    use super::*;
    use crate::decide::testing::{Cluster, registration, restarted};

    const ONE: NodeId = NodeId(1);
    const TWO: NodeId = NodeId(2);

    fn cluster() -> Cluster {
        let mut cluster = Cluster::of(3);
        cluster.create("t", &[&[1, 2, 3], &[2, 3, 1]]);
        cluster
    }

    fn set(cluster: &mut Cluster, kind: v1::ResourceType, name: &str, key: &str, value: &str) {
        let config = v1::Config {
            resource_type: kind.into(),
            resource_name: name.to_owned(),
            key: key.to_owned(),
            value: Some(value.to_owned()),
        };
        cluster.commit(&[config.into()]);
    }

    fn back_in_sync(cluster: &mut Cluster, isr: &[i32]) {
        for index in 0..2 {
            cluster.set_isr("t", index, isr);
        }
    }

    #[test]
    fn leaderships_go_back_to_preferred_replicas_that_are_in_sync_again() {
        let mut cluster = cluster();
        cluster.fence(1);
        cluster.beat(ONE, |_| {});
        assert_eq!(cluster.partition("t", 0).leader, Some(TWO));
        assert_eq!(balance_leaders(&cluster.image), (vec![], false));
        back_in_sync(&mut cluster, &[1, 2, 3]);
        let (records, has_more) = balance_leaders(&cluster.image);
        cluster.commit(&records);
        assert!(!has_more);
        assert_eq!(cluster.partition("t", 0).leader, Some(ONE));
        assert_eq!(balance_leaders(&cluster.image), (vec![], false));
    }

    #[test]
    fn a_draining_broker_leads_only_what_no_other_broker_can() {
        let mut cluster = cluster();
        let drain = |cluster: &mut Cluster, value| {
            set(
                cluster,
                v1::ResourceType::Broker,
                "1",
                metadata::BROKER_DRAIN,
                value,
            );
        };
        drain(&mut cluster, "true");
        assert_eq!(cluster.partition("t", 0).leader, Some(TWO));
        assert_eq!(cluster.partition("t", 0).isr.len(), 3);
        assert_eq!(balance_leaders(&cluster.image).0, []);
        cluster.fence(2);
        assert_eq!(cluster.partition("t", 0).leader, Some(NodeId(3)));
        cluster.fence(3);
        assert_eq!(cluster.partition("t", 0).leader, Some(ONE));
        assert_eq!(relieve_draining(&cluster.image), []);
        cluster.beat(TWO, |_| {});
        back_in_sync(&mut cluster, &[1, 2]);
        let records = relieve_draining(&cluster.image);
        cluster.commit(&records);
        assert_eq!(cluster.partition("t", 0).leader, Some(TWO));
        drain(&mut cluster, "false");
        let (records, _) = balance_leaders(&cluster.image);
        cluster.commit(&records);
        assert_eq!(cluster.partition("t", 0).leader, Some(ONE));
    }

    #[test]
    fn a_partition_that_lost_records_waits_for_an_operator_unless_its_topic_allows_unclean_elections()
     {
        let mut cluster = Cluster::of(2);
        cluster.create("t", &[&[1, 2]]);
        cluster.set_min_isr("t", "1");
        cluster.fence(2);
        cluster.fence(1);
        let epoch = cluster.epoch(ONE);
        assert_eq!(offline(&cluster.image).waiting_count, 1);
        cluster.join(&restarted(1, epoch, Restart::Lossy));
        cluster.beat(TWO, |_| {});
        let lost = offline(&cluster.image);
        assert_eq!((lost.waiting_count, lost.lost_count), (0, 1));
        assert_eq!(lost.examples, [("t".to_owned(), 0)]);
        assert_eq!(
            elect_unclean(&cluster.image, &cluster.settings, &cluster.reports),
            []
        );
        set(&mut cluster, v1::ResourceType::Topic, "t", UNCLEAN, "true");
        let records = elect_unclean(&cluster.image, &cluster.settings, &cluster.reports);
        cluster.commit(&records);
        // The last leader is elected first.
        assert_eq!(cluster.partition("t", 0).leader, Some(ONE));
        assert_eq!(offline(&cluster.image), OfflinePartitions::default());
    }

    #[test]
    fn internal_topics_grow_with_the_cluster() {
        let mut cluster = Cluster::of(1);
        cluster.create("__consumer_offsets", &[&[1]]);
        cluster.create("t", &[&[1]]);
        let grow = |cluster: &mut Cluster| {
            let records = grow_internal_topics(&cluster.image, &mut cluster.random);
            cluster.commit(&records);
            records.len()
        };
        assert_eq!(grow(&mut cluster), 0);
        cluster.join(&registration(2));
        assert_eq!(grow(&mut cluster), 1);
        let growing = cluster.partition("__consumer_offsets", 0);
        assert_eq!(
            (&*growing.replicas, &*growing.adding_replicas),
            (&[ONE, TWO][..], &[TWO][..])
        );
        cluster.join(&registration(3));
        cluster.join(&registration(4));
        assert_eq!(grow(&mut cluster), 0, "one after the other");
        cluster.set_isr("__consumer_offsets", 0, &[1, 2]);
        assert!(!cluster.partition("__consumer_offsets", 0).is_reassigning());
        assert_eq!(grow(&mut cluster), 1);
        assert_eq!(cluster.partition("__consumer_offsets", 0).replicas.len(), 3);
        assert_eq!(cluster.partition("t", 0).replicas, [ONE]);
    }

    #[test]
    fn the_topic_of_the_schema_registry_grows_too() {
        let mut cluster = Cluster::of(1);
        cluster.create(SCHEMAS_TOPIC, &[&[1]]);
        cluster.join(&registration(2));
        let records = grow_internal_topics(&cluster.image, &mut cluster.random);
        cluster.commit(&records);
        assert_eq!(cluster.partition(SCHEMAS_TOPIC, 0).replicas, [ONE, TWO]);
    }

    #[test]
    fn internal_topics_are_never_elected_uncleanly() {
        let mut cluster = Cluster::of(1);
        cluster.create("__consumer_offsets", &[&[1]]);
        set(&mut cluster, v1::ResourceType::Broker, "", UNCLEAN, "true");
        cluster.fence(1);
        let mut wiped = restarted(1, cluster.epoch(ONE), Restart::ProcessCrash);
        wiped.log_dirs = vec![types::DirectoryId(types::Uuid::from_bytes([9; 16]))];
        cluster.join(&wiped);
        assert_eq!(offline(&cluster.image).lost_count, 1);
        assert_eq!(
            elect_unclean(&cluster.image, &cluster.settings, &cluster.reports),
            []
        );
    }
}
