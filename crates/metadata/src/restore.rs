//! Adjusts a backup's metadata when a new controller quorum is restored from it.
//!
//! The lost cluster kept running after the backup: it elected leaders, registered brokers and
//! allocated producer ids that the backup lacks. So three parts of a backup cannot be used as they
//! are:
//!
//! - **Counters that only grow** begin beyond whatever the lost cluster can have reached. They are set by the clock: no
//!   counter grows by as much as a step of the clock for long. So a backup that is restored twice gives two histories
//!   without a common epoch, too, whether it was taken before the first restore or after it.
//! - **Leaders and ISRs** are unknown. The brokers report their logs, and [`crate::recovery`]
//!   elects the leaders.
//! - **Configs** may delete records that later ones kept, so [`RESTORE_SUSPENDS_CLEANUP`] is set until an operator removes it.

mod bucket;

use std::sync::Arc;

use types::{BrokerEpoch, DirectoryId, LeaderEpoch, NodeId, PartitionEpoch, TimestampMs, Uuid};

use crate::{
    ActiveController, BrokerRegistration, ConfigResourceType, MetadataImage, MetadataOffset,
    PartitionRegistration, TopicImage,
};
pub use bucket::relocated;

/// The broker config that keeps retention and compaction away from [restored](TopicImage::may_be_restored) topics.
pub const RESTORE_SUSPENDS_CLEANUP: &str = "raudal.restore.cleanup.suspended";

/// Where the clock of 32-bit counters begins: 2026-01-01. They count its seconds, which lasts until 2094.
const CLOCK_BEGINS_MS: TimestampMs = 1_767_225_600_000;
/// A counter that is ahead of the clock leaps by so much at least: the clock was wrong, then or now.
const LEAP: i64 = 1 << 20;
/// The same for 64-bit counters, which count microseconds since 1970.
const LONG_LEAP: i64 = 1 << 40;
/// What a counter has left at least to grow after a restore.
const HEADROOM: i32 = 1 << 24;

/// A counter would overflow if it were advanced for a restore.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{counter} is {value} and cannot be increased far enough")]
pub struct CounterExhaustedError {
    /// The counter's name.
    pub counter: &'static str,
    /// Its value in the backup.
    pub value: i64,
}

/// The image with which `controller` founds the cluster anew, at its own offset.
///
/// # Errors
/// A counter would come too close to its maximum. That takes thousands of restores, or a clock that was set to a far
/// future.
pub fn restored(
    backup: &MetadataImage,
    controller: NodeId,
    now_ms: TimestampMs,
) -> Result<MetadataImage, CounterExhaustedError> {
    let offset = later_long("the metadata offset", backup.offset, now_ms)?;
    let epoch = backup.controller.map_or(0, |active| active.epoch);
    let mut image = backup.clone();
    image.offset = offset;
    image.controller = Some(ActiveController {
        node_id: controller,
        epoch: later("the controller epoch", epoch, now_ms)?,
    });
    image.next_producer_id = later_long("the next producer id", backup.next_producer_id, now_ms)?;
    for (id, broker) in &backup.brokers {
        let broker = Arc::new(unknown_process(broker, offset));
        image.brokers.insert(*id, broker);
    }
    for (id, topic) in &backup.topics {
        let partitions = topic.partitions.iter();
        let partitions = partitions.map(|it| Ok(Arc::new(leaderless(it, now_ms)?)));
        let topic = TopicImage {
            partitions: partitions.collect::<Result<_, CounterExhaustedError>>()?,
            ..topic.clone()
        };
        for (index, partition) in topic.partitions() {
            let before = backup.partition(*id, index).map(Arc::as_ref);
            image.index.on_change((*id, index), before, Some(partition));
        }
        image.topics.insert(*id, topic);
    }
    let brokers = image.configs.entry(ConfigResourceType::Broker).or_default();
    let defaults = brokers.entry("".into()).or_default();
    defaults.set(RESTORE_SUSPENDS_CLEANUP.into(), Some("true".into()));
    Ok(image)
}

/// The registration of a broker that has to register again: it gives way to any process, and none has its epoch.
fn unknown_process(broker: &BrokerRegistration, offset: MetadataOffset) -> BrokerRegistration {
    BrokerRegistration {
        incarnation: Uuid::ZERO,
        epoch: BrokerEpoch(offset),
        // Disks may have been replaced since.
        log_dirs: Vec::new(),
        cordoned_log_dirs: Vec::new(),
        fenced: true,
        in_controlled_shutdown: true,
        demotion: None,
        ..broker.clone()
    }
}

fn leaderless(
    partition: &PartitionRegistration,
    now_ms: TimestampMs,
) -> Result<PartitionRegistration, CounterExhaustedError> {
    let leader_epoch = later("a leader epoch", partition.leader_epoch.0, now_ms)?;
    let partition_epoch = later("a partition epoch", partition.partition_epoch.0, now_ms)?;
    // Version 0.2.0 recognizes a restored partition by this list.
    let last_known_elr = match &partition.replicas[..] {
        [_only] => Vec::new(),
        all => all.to_vec(),
    };
    Ok(PartitionRegistration {
        directories: vec![DirectoryId::ZERO; partition.replicas.len()],
        isr: Vec::new(),
        elr: Vec::new(),
        last_known_elr,
        fallback_replica: None,
        leader: None,
        leader_epoch: LeaderEpoch(leader_epoch),
        partition_epoch: PartitionEpoch(partition_epoch),
        ..partition.clone()
    })
}

fn later(
    counter: &'static str,
    value: i32,
    now_ms: TimestampMs,
) -> Result<i32, CounterExhaustedError> {
    let clock = now_ms.saturating_sub(CLOCK_BEGINS_MS) / 1000;
    let value = i64::from(value);
    let next = i32::try_from(beyond(value, clock, LEAP)).ok();
    let next = next.filter(|next| *next <= i32::MAX - HEADROOM);
    next.ok_or(CounterExhaustedError { counter, value })
}

fn later_long(
    counter: &'static str,
    value: i64,
    now_ms: TimestampMs,
) -> Result<i64, CounterExhaustedError> {
    let next = beyond(value, now_ms.saturating_mul(1000), LONG_LEAP);
    match next <= i64::MAX / 2 {
        true => Ok(next),
        false => Err(CounterExhaustedError { counter, value }),
    }
}

/// The clock, if it is ahead of the value. A leap also grows with the clock, so that the next one from the same value
/// goes further; by a part of it, so that there is room for many.
fn beyond(value: i64, clock: i64, leap: i64) -> i64 {
    match clock > value {
        true => clock,
        false => value.saturating_add(leap).saturating_add(clock.max(0) / 8),
    }
}

impl MetadataImage {
    /// When the metadata were last restored, which set their offset by the clock. Each entry since adds a microsecond.
    /// The time is in 1970 without a restore, and in the future after one with a wrong clock.
    #[must_use]
    pub const fn last_restore_ms(&self) -> TimestampMs {
        self.offset / 1000
    }
}

impl BrokerRegistration {
    /// Whether no process of the broker has registered since the metadata were restored.
    #[must_use]
    pub fn is_of_backup(&self) -> bool {
        self.incarnation.is_zero()
    }
}

impl TopicImage {
    /// Whether the topic comes from a backup, and was not created since.
    #[must_use]
    pub fn may_be_restored(&self) -> bool {
        self.partition(0)
            .is_some_and(|first| first.may_be_restored())
    }
}

impl PartitionRegistration {
    /// Whether the leader epoch is as high as a restore sets it. Elections alone hardly ever get that far.
    #[must_use]
    pub fn may_be_restored(&self) -> bool {
        i64::from(self.leader_epoch.0) >= LEAP
    }

    /// Whether the partition has had no leader since a restore, so that any broker may have its records.
    #[must_use]
    pub fn awaits_logs(&self) -> bool {
        self.lacks_complete_replica() && self.last_complete_replica().is_none()
    }

    /// The replica that was the last to leave the ISR and ELR. It had all acknowledged records before its loss.
    ///
    /// After a restore `last_known_elr` lists all replicas, or none if there is only one.
    #[must_use]
    pub fn last_complete_replica(&self) -> Option<NodeId> {
        match self.last_known_elr[..] {
            [last] => Some(last),
            _ => None,
        }
    }

    /// Whether no replica is known to have all records, so that none leads.
    #[must_use]
    pub const fn lacks_complete_replica(&self) -> bool {
        self.leader.is_none() && self.isr.is_empty() && self.elr.is_empty()
    }
}

impl MetadataImage {
    /// Whether the offset is as high as a restore sets it.
    pub(crate) const fn may_be_restored(&self) -> bool {
        self.offset >= LONG_LEAP
    }

    /// Whether any partition still [waits for its logs](PartitionRegistration::awaits_logs).
    #[must_use]
    pub fn is_restore_pending(&self) -> bool {
        self.offline_partitions()
            .any(|(_, _, partition)| partition.awaits_logs())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{acl, cluster, config, partition, password_of, then, token, topic};
    use crate::{content_hash, replay, snapshot};

    const NOW: TimestampMs = 1_800_000_000_000;

    fn backup() -> MetadataImage {
        let image = then(
            &cluster(3),
            &[
                topic(1, "t"),
                partition(1, 0, &[1, 2, 3]).into(),
                partition(1, 1, &[2]).into(),
                config("t", "retention.ms", Some("5")),
                acl("alice", "t").into(),
                password_of("alice", 1, 7).into(),
                token("a", 9).into(),
            ],
        );
        assert_eq!(image.partition_count(), 2);
        image
    }

    #[test]
    fn topics_configs_and_users_come_back_as_they_were() {
        let backup = backup();
        let restored = restored(&backup, NodeId(9), NOW).expect("there is room");
        assert_eq!(restored.cluster_id(), backup.cluster_id());
        let (then, now) = (backup.topic("t"), restored.topic("t"));
        assert_eq!(then.map(TopicImage::id), now.map(TopicImage::id));
        let topics = ConfigResourceType::Topic;
        assert_eq!(restored.configs.get(&topics), backup.configs.get(&topics));
        assert_eq!(restored.acls, backup.acls);
        assert_eq!(restored.scram, backup.scram);
        assert_eq!(restored.tokens, backup.tokens);
        assert_eq!(restored.features, backup.features);
    }

    #[test]
    fn a_restored_image_survives_its_own_snapshot() {
        let restored = restored(&backup(), NodeId(9), NOW).expect("there is room");
        let empty = MetadataImage::empty();
        let (read, _) = replay(&empty, restored.offset(), &snapshot(&restored)).expect("fits");
        assert_eq!(content_hash(&read), content_hash(&restored));
        assert_eq!(read, restored);
    }

    #[test]
    fn every_counter_is_beyond_the_backup_and_beyond_an_earlier_restore_of_it() {
        let backup = backup();
        let at = |backup: &MetadataImage, seconds: TimestampMs| {
            restored(backup, NodeId(9), NOW + seconds * 1000).expect("there is room")
        };
        let first = at(&backup, 0);
        // The first one is backed up, and that backup is restored twice, then the former one again.
        let (second, third, fourth) = (at(&first, 60), at(&first, 120), at(&backup, 180));
        // A clock that was far ahead once, and is right again.
        let future = at(&backup, 1 << 28);
        let (after, again) = (at(&future, 60), at(&future, 120));
        for (earlier, later) in [
            (&backup, &first),
            (&first, &second),
            (&second, &third),
            (&third, &fourth),
            (&future, &after),
            (&after, &again),
        ] {
            assert!(later.offset() > earlier.offset());
            assert!(later.next_producer_id() > earlier.next_producer_id());
            let epoch = |it: &MetadataImage| it.controller().map(|active| active.epoch);
            assert!(epoch(later) > epoch(earlier));
            for broker in earlier.brokers() {
                let known = later.broker(broker.id).expect("still registered");
                assert!(known.epoch > broker.epoch);
            }
            let partitions = |it: &MetadataImage| {
                let partitions = it.topic("t").expect("there").partitions();
                let epochs = partitions.map(|(_, it)| (it.leader_epoch, it.partition_epoch));
                epochs.collect::<Vec<_>>()
            };
            for (then, now) in partitions(earlier).into_iter().zip(partitions(later)) {
                assert!(now.0 > then.0 && now.1 > then.1);
            }
        }
    }

    #[test]
    fn thousands_of_restores_have_room_and_then_there_is_an_error_instead_of_an_overflow() {
        let mut image = backup();
        let mut count = 0;
        // A clock that stands still costs most.
        let exhausted = loop {
            match restored(&image, NodeId(9), CLOCK_BEGINS_MS) {
                Ok(next) => image = next,
                Err(exhausted) => break exhausted,
            }
            count += 1;
        };
        assert!(count > 2_000, "{count}");
        assert!(exhausted.value < i64::from(i32::MAX));
    }

    #[test]
    fn restored_partitions_wait_for_their_logs_and_no_registration_is_in_force() {
        let restored = restored(&backup(), NodeId(9), NOW).expect("there is room");
        let mut partitions = restored.topic("t").expect("there").partitions();
        assert!(partitions.all(|(_, it)| it.awaits_logs() && it.validate() == Ok(())));
        assert!(
            restored
                .brokers()
                .all(|it| !it.is_live() && it.is_of_backup())
        );
        assert!(restored.is_restore_pending() && !backup().is_restore_pending());
    }
}
