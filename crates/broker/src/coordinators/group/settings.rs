//! Derives the group coordinator's settings from the broker's configuration.

use std::time::Duration;

use config::server::ServerConfig;
use coordinator::{
    GroupConfigBounds, GroupCoordinatorConfig, MigrationPolicy, OFFSETS_TOPIC, ShareGroupConfig,
    StreamsGroupConfig,
};
use metadata::{ConfigResourceType, MetadataDelta, MetadataImage};

use crate::metadata_cache::configs;

/// Whether the delta may change the settings.
pub(super) fn are_concerned(delta: &MetadataDelta) -> bool {
    delta.configs.keys().any(|resource| match resource.kind {
        ConfigResourceType::Broker => true,
        ConfigResourceType::Topic => *resource.name == *OFFSETS_TOPIC,
        _ => false,
    })
}

/// The settings with the image's dynamic configs.
pub(super) fn of(config: &ServerConfig, image: &MetadataImage) -> GroupCoordinatorConfig {
    let mut settings = of_file(config);
    // A batch has to fit into a segment, and an operator may have made those small.
    let segment_bytes = count(configs::of_topic(config, image, OFFSETS_TOPIC).segment_bytes);
    settings.batch_bytes_max = settings.batch_bytes_max.min(segment_bytes);
    // The only keys that change while the broker runs, for all brokers at once.
    for (key, bounds) in [
        (
            "group.consumer.assignment.interval.ms",
            &mut settings.consumer_assignment_interval,
        ),
        (
            "group.share.assignment.interval.ms",
            &mut settings.share.assignment_interval,
        ),
        (
            "group.streams.assignment.interval.ms",
            &mut settings.streams.assignment_interval,
        ),
    ] {
        let dynamic = image.config(ConfigResourceType::Broker, "", key);
        if let Some(ms) = dynamic.and_then(|text| text.trim().parse().ok()) {
            bounds.default = Duration::from_millis(ms);
        }
    }
    settings
}

/// The settings from the node's properties file alone.
pub(super) fn of_file(config: &ServerConfig) -> GroupCoordinatorConfig {
    let (groups, offsets) = (&config.groups, &config.offsets);
    let minutes = u64::try_from(offsets.offsets_retention_minutes).unwrap_or_default();
    GroupCoordinatorConfig {
        min_session_timeout: groups.group_min_session_timeout,
        max_session_timeout: groups.group_max_session_timeout,
        initial_rebalance_delay: groups.group_initial_rebalance_delay,
        max_size: count(groups.group_max_size),
        consumer_max_size: count(groups.group_consumer_max_size),
        consumer_session_timeout: GroupConfigBounds {
            default: groups.group_consumer_session_timeout,
            min: groups.group_consumer_min_session_timeout,
            max: groups.group_consumer_max_session_timeout,
        },
        consumer_heartbeat_interval: GroupConfigBounds {
            default: groups.group_consumer_heartbeat_interval,
            min: groups.group_consumer_min_heartbeat_interval,
            max: groups.group_consumer_max_heartbeat_interval,
        },
        consumer_assignment_interval: GroupConfigBounds {
            default: groups.group_consumer_assignment_interval,
            min: groups.group_consumer_min_assignment_interval,
            max: groups.group_consumer_max_assignment_interval,
        },
        consumer_regex_refresh_interval: groups.group_consumer_regex_refresh_interval,
        consumer_assignors: groups.group_consumer_assignors.clone(),
        consumer_migration: migration(groups.group_consumer_migration_policy.as_deref()),
        share: share(config),
        streams: streams(config),
        offset_metadata_max_bytes: count(offsets.offset_metadata_max_bytes),
        commit_timeout: offsets.offsets_commit_timeout,
        offsets_retention: Duration::from_secs(minutes.saturating_mul(60)),
        idle_groups_max: (config.properties.get("offsets.retention.minutes").is_none())
            .then(|| count(offsets.idle_groups_max)),
        offsets_retention_check_interval: offsets.offsets_retention_check_interval,
        has_authorizer: config.access.is_some(),
        ..GroupCoordinatorConfig::default()
    }
}

fn share(config: &ServerConfig) -> ShareGroupConfig {
    let share = &config.share_groups;
    ShareGroupConfig {
        max_size: count(share.group_share_max_size),
        session_timeout: GroupConfigBounds {
            default: share.group_share_session_timeout,
            min: share.group_share_min_session_timeout,
            max: share.group_share_max_session_timeout,
        },
        heartbeat_interval: GroupConfigBounds {
            default: share.group_share_heartbeat_interval,
            min: share.group_share_min_heartbeat_interval,
            max: share.group_share_max_heartbeat_interval,
        },
        assignment_interval: GroupConfigBounds {
            default: share.group_share_assignment_interval,
            min: share.group_share_min_assignment_interval,
            max: share.group_share_max_assignment_interval,
        },
        initialize_retry_interval: share.group_share_initialize_retry_interval,
    }
}

fn streams(config: &ServerConfig) -> StreamsGroupConfig {
    let streams = &config.streams_groups;
    StreamsGroupConfig {
        max_size: count(streams.group_streams_max_size),
        session_timeout: GroupConfigBounds {
            default: streams.group_streams_session_timeout,
            min: streams.group_streams_min_session_timeout,
            max: streams.group_streams_max_session_timeout,
        },
        heartbeat_interval: GroupConfigBounds {
            default: streams.group_streams_heartbeat_interval,
            min: streams.group_streams_min_heartbeat_interval,
            max: streams.group_streams_max_heartbeat_interval,
        },
        assignment_interval: GroupConfigBounds {
            default: streams.group_streams_assignment_interval,
            min: streams.group_streams_min_assignment_interval,
            max: streams.group_streams_max_assignment_interval,
        },
        initial_rebalance_delay: streams.group_streams_initial_rebalance_delay,
        standby_replicas: count(streams.group_streams_num_standby_replicas),
        standby_replicas_max: count(streams.group_streams_max_standby_replicas),
        task_offset_interval: streams.group_streams_task_offset_interval,
        acceptable_recovery_lag: streams.group_streams_acceptable_recovery_lag,
    }
}

fn migration(policy: Option<&str>) -> MigrationPolicy {
    let is = |name: &str| policy.is_some_and(|policy| policy.eq_ignore_ascii_case(name));
    let both = is("bidirectional");
    MigrationPolicy {
        upgrade: both || is("upgrade"),
        downgrade: both || is("downgrade"),
    }
}

fn count(value: i32) -> usize {
    usize::try_from(value).unwrap_or_default()
}
