//! The real client's member of a classic group, with times that suit a run of some seconds.

use std::time::Duration;

use client::GroupConfig;
use client::group::Assignor;
use client::group::member::{Classic, Member, Patience};

use crate::random::ms;

/// A member that is in no group yet. `timeouts`: of its session and of a rebalance, in milliseconds.
pub(super) fn machine(
    group_id: String,
    instance_id: Option<String>,
    timeouts: (i32, i32),
    is_cooperative: bool,
) -> Member {
    let config = GroupConfig {
        group_id,
        instance_id,
        assignors: match is_cooperative {
            true => vec![Assignor::CooperativeSticky],
            false => vec![Assignor::Range, Assignor::CooperativeSticky],
        },
        session_timeout: duration(timeouts.0),
        heartbeat_interval: ms(200),
        poll_interval_max: duration(timeouts.1),
        ..GroupConfig::default()
    };
    let timeout = Patience::new(ms(30), ms(200));
    Member::Classic(Classic::new(config, String::new(), timeout))
}

/// Milliseconds as the plan and the protocol count them.
pub(super) fn duration(ms: i32) -> Duration {
    Duration::from_millis(u64::try_from(ms).unwrap_or(0))
}
