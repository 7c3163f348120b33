//! A share group's own configs, clamped to the broker's bounds.

use std::time::Duration;

use crate::consumer::group_config::choose;
use crate::env::GroupEnvironment;
use crate::record::GroupId;

pub(super) fn session_timeout(id: &GroupId, env: &GroupEnvironment<'_>) -> Duration {
    let bounds = env.settings.share.session_timeout;
    choose(id, env, bounds, "share.session.timeout.ms")
}

pub(super) fn heartbeat_interval(id: &GroupId, env: &GroupEnvironment<'_>) -> Duration {
    let bounds = env.settings.share.heartbeat_interval;
    choose(id, env, bounds, "share.heartbeat.interval.ms")
}

pub(super) fn assignment_interval(id: &GroupId, env: &GroupEnvironment<'_>) -> Duration {
    let bounds = env.settings.share.assignment_interval;
    choose(id, env, bounds, "share.assignment.interval.ms")
}
