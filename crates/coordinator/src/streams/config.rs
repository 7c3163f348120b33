//! A streams group's own configs, clamped to the broker's bounds.

use std::str::FromStr;
use std::time::Duration;

use metadata::ConfigResourceType;

use crate::consumer::group_config::choose;
use crate::env::GroupEnvironment;
use crate::record::GroupId;

pub(super) fn session_timeout(id: &GroupId, env: &GroupEnvironment<'_>) -> Duration {
    let bounds = env.settings.streams.session_timeout;
    choose(id, env, bounds, "streams.session.timeout.ms")
}

pub(super) fn heartbeat_interval(id: &GroupId, env: &GroupEnvironment<'_>) -> Duration {
    let bounds = env.settings.streams.heartbeat_interval;
    choose(id, env, bounds, "streams.heartbeat.interval.ms")
}

pub(super) fn assignment_interval(id: &GroupId, env: &GroupEnvironment<'_>) -> Duration {
    let bounds = env.settings.streams.assignment_interval;
    choose(id, env, bounds, "streams.assignment.interval.ms")
}

pub(super) fn initial_rebalance_delay(id: &GroupId, env: &GroupEnvironment<'_>) -> Duration {
    let default = env.settings.streams.initial_rebalance_delay;
    parsed(id, env, "streams.initial.rebalance.delay.ms").map_or(default, Duration::from_millis)
}

pub(super) fn task_offset_interval(id: &GroupId, env: &GroupEnvironment<'_>) -> Duration {
    let default = env.settings.streams.task_offset_interval;
    parsed(id, env, "streams.task.offset.interval.ms").map_or(default, Duration::from_millis)
}

pub(super) fn standby_replicas(id: &GroupId, env: &GroupEnvironment<'_>) -> usize {
    let settings = &env.settings.streams;
    let replicas = parsed(id, env, "streams.num.standby.replicas");
    let replicas = replicas.unwrap_or(settings.standby_replicas);
    replicas.min(settings.standby_replicas_max)
}

pub(super) fn acceptable_recovery_lag(id: &GroupId, env: &GroupEnvironment<'_>) -> i64 {
    let default = env.settings.streams.acceptable_recovery_lag;
    parsed(id, env, "streams.acceptable.recovery.lag").unwrap_or(default)
}

fn parsed<T: FromStr>(id: &GroupId, env: &GroupEnvironment<'_>, key: &str) -> Option<T> {
    let value = env.image.config(ConfigResourceType::Group, id, key)?;
    value.trim().parse().ok()
}
