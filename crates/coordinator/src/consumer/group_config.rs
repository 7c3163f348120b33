//! A group's own configs (resource type GROUP), clamped to the broker's bounds.

use std::time::Duration;

use metadata::ConfigResourceType;

use crate::env::GroupEnvironment;
use crate::record::GroupId;
use crate::settings::GroupConfigBounds;

/// How long a member may be silent.
pub(crate) fn session_timeout(id: &GroupId, env: &GroupEnvironment<'_>) -> Duration {
    let choice = env.settings.consumer_session_timeout;
    choose(id, env, choice, "consumer.session.timeout.ms")
}

/// How often a member is to be heard of.
pub(crate) fn heartbeat_interval(id: &GroupId, env: &GroupEnvironment<'_>) -> Duration {
    let choice = env.settings.consumer_heartbeat_interval;
    choose(id, env, choice, "consumer.heartbeat.interval.ms")
}

/// How long one target assignment stands at least before the next is computed.
pub(crate) fn assignment_interval(id: &GroupId, env: &GroupEnvironment<'_>) -> Duration {
    let choice = env.settings.consumer_assignment_interval;
    choose(id, env, choice, "consumer.assignment.interval.ms")
}

pub(crate) fn choose(
    id: &GroupId,
    env: &GroupEnvironment<'_>,
    choice: GroupConfigBounds,
    key: &str,
) -> Duration {
    let value = env.image.config(ConfigResourceType::Group, id, key);
    choice.of(value
        .and_then(|value| value.trim().parse().ok())
        .map(Duration::from_millis))
}
