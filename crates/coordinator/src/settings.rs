//! The group coordinator's configuration. Fields are named after Kafka's keys.

use std::time::Duration;

/// Which online migrations between the two protocols are allowed (`group.consumer.migration.policy`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MigrationPolicy {
    /// Classic groups may become consumer groups.
    pub upgrade: bool,
    /// Consumer groups may become classic groups.
    pub downgrade: bool,
}

/// The default and the bounds of a config that a group can override.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct GroupConfigBounds {
    /// The value for a group without an override.
    pub default: Duration,
    /// Smaller overrides are raised to this.
    pub min: Duration,
    /// Larger overrides are lowered to this.
    pub max: Duration,
}

impl GroupConfigBounds {
    pub(crate) const fn from_millis(default: u64, min: u64, max: u64) -> Self {
        Self {
            default: Duration::from_millis(default),
            min: Duration::from_millis(min),
            max: Duration::from_millis(max),
        }
    }

    /// The effective value for a group with the override `chosen`.
    #[must_use]
    pub fn of(&self, chosen: Option<Duration>) -> Duration {
        match chosen {
            Some(chosen) => chosen.max(self.min).min(self.max),
            None => self.default,
        }
    }
}

/// The keys below `group.share.` that the group coordinator reads.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShareGroupConfig {
    /// `group.share.max.size`.
    pub max_size: usize,
    /// `group.share.session.timeout.ms` with its limits.
    pub session_timeout: GroupConfigBounds,
    /// `group.share.heartbeat.interval.ms` with its limits.
    pub heartbeat_interval: GroupConfigBounds,
    /// `group.share.assignment.interval.ms` with its limits.
    pub assignment_interval: GroupConfigBounds,
    /// `group.share.initialize.retry.interval.ms`: how often a group with members verifies that its partitions have state.
    pub initialize_retry_interval: Duration,
}

impl Default for ShareGroupConfig {
    /// Kafka's defaults.
    fn default() -> Self {
        Self {
            max_size: 200,
            session_timeout: GroupConfigBounds::from_millis(45_000, 45_000, 60_000),
            heartbeat_interval: GroupConfigBounds::from_millis(5_000, 5_000, 15_000),
            assignment_interval: GroupConfigBounds::from_millis(1_000, 0, 15_000),
            initialize_retry_interval: Duration::from_secs(30),
        }
    }
}

/// The `group.streams.*` keys.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StreamsGroupConfig {
    /// `group.streams.max.size`.
    pub max_size: usize,
    /// `group.streams.session.timeout.ms` with its limits.
    pub session_timeout: GroupConfigBounds,
    /// `group.streams.heartbeat.interval.ms` with its limits.
    pub heartbeat_interval: GroupConfigBounds,
    /// `group.streams.assignment.interval.ms` with its limits.
    pub assignment_interval: GroupConfigBounds,
    /// `group.streams.initial.rebalance.delay.ms`.
    pub initial_rebalance_delay: Duration,
    /// `group.streams.num.standby.replicas`.
    pub standby_replicas: usize,
    /// `group.streams.max.standby.replicas`.
    pub standby_replicas_max: usize,
    /// `group.streams.task.offset.interval.ms`.
    pub task_offset_interval: Duration,
    /// `group.streams.acceptable.recovery.lag`, which is only passed on to members.
    pub acceptable_recovery_lag: i64,
}

impl Default for StreamsGroupConfig {
    /// Kafka's defaults.
    fn default() -> Self {
        Self {
            max_size: i32::MAX as usize,
            session_timeout: GroupConfigBounds::from_millis(45_000, 45_000, 60_000),
            heartbeat_interval: GroupConfigBounds::from_millis(5_000, 5_000, 15_000),
            assignment_interval: GroupConfigBounds::from_millis(1_000, 0, 15_000),
            initial_rebalance_delay: Duration::from_secs(3),
            standby_replicas: 0,
            standby_replicas_max: 2,
            task_offset_interval: Duration::from_mins(1),
            acceptable_recovery_lag: 10_000,
        }
    }
}

/// Configuration of all groups of a broker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupCoordinatorConfig {
    /// Whether heartbeats carry a [`DescribableTopics`](crate::DescribableTopics).
    pub has_authorizer: bool,
    /// `group.min.session.timeout.ms`.
    pub min_session_timeout: Duration,
    /// `group.max.session.timeout.ms`.
    pub max_session_timeout: Duration,
    /// `group.initial.rebalance.delay.ms`.
    pub initial_rebalance_delay: Duration,
    /// `group.max.size`: members of a classic group, those that are about to join included.
    pub max_size: usize,
    /// `group.consumer.max.size`.
    pub consumer_max_size: usize,
    /// `group.consumer.session.timeout.ms` with its limits.
    pub consumer_session_timeout: GroupConfigBounds,
    /// `group.consumer.heartbeat.interval.ms` with its limits.
    pub consumer_heartbeat_interval: GroupConfigBounds,
    /// `group.consumer.assignment.interval.ms` with its limits.
    pub consumer_assignment_interval: GroupConfigBounds,
    /// `group.consumer.regex.refresh.interval.ms`.
    pub consumer_regex_refresh_interval: Duration,
    /// `group.consumer.assignors`, the first of which is the default.
    pub consumer_assignors: Vec<String>,
    /// `group.consumer.migration.policy`.
    pub consumer_migration: MigrationPolicy,
    /// `group.share.*`.
    pub share: ShareGroupConfig,
    /// `group.streams.*`.
    pub streams: StreamsGroupConfig,
    /// `offset.metadata.max.bytes`.
    pub offset_metadata_max_bytes: usize,
    /// `offsets.commit.timeout.ms`: how long an answer waits for the high watermark.
    pub commit_timeout: Duration,
    /// `offsets.retention.minutes`.
    pub offsets_retention: Duration,
    /// `raudal.offsets.idle.groups.max`. `None` if `offsets.retention.minutes` is set: offsets then expire even if they
    /// are within the log.
    pub idle_groups_max: Option<usize>,
    /// `offsets.retention.check.interval.ms`.
    pub offsets_retention_check_interval: Duration,
    /// Largest batch, in bytes, that one step may write. Larger ones are refused before they are decided.
    pub batch_bytes_max: usize,
    /// How long timers stay paused after the partition has become writable again. Members could not be served until
    /// then, and need this time to send a heartbeat.
    pub pause_grace: Duration,
    /// How often a paused shard checks whether its partition is writable.
    pub pause_poll_interval: Duration,
}

impl Default for GroupCoordinatorConfig {
    /// Kafka's defaults.
    fn default() -> Self {
        let choice = GroupConfigBounds::from_millis;
        Self {
            min_session_timeout: Duration::from_secs(6),
            max_session_timeout: Duration::from_mins(30),
            initial_rebalance_delay: Duration::from_secs(3),
            max_size: i32::MAX as usize,
            consumer_max_size: i32::MAX as usize,
            consumer_session_timeout: choice(45_000, 45_000, 60_000),
            consumer_heartbeat_interval: choice(5_000, 5_000, 15_000),
            consumer_assignment_interval: choice(1_000, 0, 15_000),
            consumer_regex_refresh_interval: Duration::from_mins(10),
            consumer_assignors: vec!["uniform".to_owned(), "range".to_owned()],
            consumer_migration: MigrationPolicy {
                upgrade: true,
                downgrade: true,
            },
            share: ShareGroupConfig::default(),
            streams: StreamsGroupConfig::default(),
            has_authorizer: false,
            offset_metadata_max_bytes: 4096,
            commit_timeout: Duration::from_secs(5),
            offsets_retention: Duration::from_hours(24 * 7),
            idle_groups_max: None,
            offsets_retention_check_interval: Duration::from_mins(10),
            batch_bytes_max: 16 * 1024 * 1024,
            pause_grace: Duration::from_secs(5),
            pause_poll_interval: Duration::from_millis(200),
        }
    }
}
